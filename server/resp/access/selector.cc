#include "server/resp/access/selector.h"

#include <algorithm>
#include <cctype>
#include <optional>

#include "server/resp/call.h"
#include "server/resp/table/command_keys.h"
#include "server/resp/table/refusals.h"

namespace starling::resp {
namespace {

constexpr const char* syntax_error_of_rule = "Syntax error";
constexpr const char* unknown_in_rule = "Unknown command or category name in ACL";

bool has_spaces(std::string_view text) {
  return std::ranges::any_of(text,
                             [](unsigned char c) { return std::isspace(c) != 0 || c == '\0'; });
}

bool has_argument(const std::vector<std::string>& arguments, std::string_view wanted) {
  return std::ranges::any_of(arguments,
                             [&](const auto& known) { return lower(known) == lower(wanted); });
}

void add_word(std::string& text, std::string_view word) {
  text.append(text.empty() ? "" : " ").append(word);
}

}  // namespace

const std::vector<AccessRequest::Key>& AccessRequest::keys() {
  if (!looked_) {
    looked_ = true;
    // If the arguments do not tell the keys, the command refuses them, as in Redis.
    for (const std::size_t place : key_positions(info, args)) {
      if (const KeyUse use = CommandCatalog::get().use_of_key(info, args, place); use.is_key) {
        keys_.push_back({place, use});
      }
    }
  }
  return keys_;
}

Selector Selector::everything() {
  Selector selector;
  selector.all_commands_ = selector.all_keys_ = selector.all_channels_ = true;
  selector.commands_.set();
  return selector;
}

// ---------------------------------------------------------------- rules

Expected<void> Selector::apply(std::string_view rule) {
  const auto is = [&](std::string_view upper_case_word) { return is_word(rule, upper_case_word); };
  if (is("ALLKEYS") || rule == "~*") {
    all_keys_ = true;
    keys_.clear();
  } else if (is("RESETKEYS")) {
    all_keys_ = false;
    keys_.clear();
  } else if (is("ALLCHANNELS") || rule == "&*") {
    all_channels_ = true;
    channels_.clear();
  } else if (is("RESETCHANNELS")) {
    all_channels_ = false;
    channels_.clear();
  } else if (is("ALLCOMMANDS") || is("+@ALL")) {
    all_commands_ = true;
    commands_.set();
    first_arguments_.clear();
  } else if (is("NOCOMMANDS") || is("-@ALL")) {
    all_commands_ = false;
    commands_.reset();
    first_arguments_.clear();
  } else if (rule.starts_with('~') || rule.starts_with('%')) {
    return add_keys(rule);
  } else if (rule.starts_with('&')) {
    return add_channels(rule.substr(1));
  } else if (rule.starts_with('+') || rule.starts_with('-')) {
    return change_commands(rule);
  } else if (!is("ALLDBS")) {  // Valkey 9.1 lists it for each user; here all users have it
    return errors::invalid(syntax_error_of_rule);
  }
  return {};
}

Selector::Result Selector::add_keys(std::string_view rule) {
  if (all_keys_) {
    return errors::invalid(
        "Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not "
        "have any effect. Try 'resetkeys' to start with an empty list of patterns");
  }
  bool reads = rule.starts_with('~');
  bool writes = reads;
  std::size_t at = 1;
  for (bool ends = reads; !ends && at < rule.size(); ++at) {
    const int letter = std::toupper(static_cast<unsigned char>(rule[at]));
    if (letter == 'R' && !reads) {
      reads = true;
    } else if (letter == 'W' && !writes) {
      writes = true;
    } else if (letter == '~' && (reads || writes)) {
      ends = true;
    } else {
      return errors::invalid(syntax_error_of_rule);
    }
  }
  const std::string_view text = rule.substr(at);
  if (has_spaces(text) || text.size() > max_pattern_bytes || (!reads && !writes)) {
    return errors::invalid(syntax_error_of_rule);
  }
  auto found = std::ranges::find(keys_, text, &Pattern::text);
  if (found == keys_.end()) {
    found = keys_.insert(found, Pattern(text));
    found->reads = found->writes = false;
  }
  found->reads = found->reads || reads;
  found->writes = found->writes || writes;
  return {};
}

Selector::Result Selector::add_channels(std::string_view text) {
  if (all_channels_) {
    return errors::invalid(
        "Adding a pattern after the * pattern (or the 'allchannels' flag) is not valid and does "
        "not have any effect. Try 'resetchannels' to start with an empty list of channels");
  }
  if (has_spaces(text) || text.size() > max_pattern_bytes) {
    return errors::invalid(syntax_error_of_rule);
  }
  if (std::ranges::find(channels_, text, &Pattern::text) == channels_.end()) {
    channels_.emplace_back(text);
  }
  return {};
}

Selector::Result Selector::change_commands(std::string_view rule) {
  const CommandCatalog& catalog = CommandCatalog::get();
  const bool allowed = rule.starts_with('+');
  const std::string_view name = rule.substr(1);
  if (name.starts_with('@')) {
    const auto* const category = catalog.category(name.substr(1));
    if (category == nullptr) {
      return is_refused_category(name.substr(1)) ? Result() : errors::unknown(unknown_in_rule);
    }
    set(category->reach, allowed);
    return {};
  }
  if (const CommandInfo* const info = find_by_full_name(name)) {
    set(catalog.reach(*info), allowed);
    return {};
  }
  if (is_refused_command(name)) {
    return {};  // users that were made for Redis name them: +psync +replconf
  }
  return allowed ? allow_first_argument(name) : errors::unknown(unknown_in_rule);
}

Selector::Result Selector::allow_first_argument(std::string_view name) {
  const std::size_t bar = name.rfind('|');
  const CommandInfo* const info =
      bar == std::string_view::npos ? nullptr : find_by_full_name(name.substr(0, bar));
  if (info == nullptr) {
    return errors::unknown(unknown_in_rule);
  }
  if (info->name.contains('|')) {
    return errors::invalid("Allowing first-arg of a subcommand is not supported");
  }
  const std::string_view argument = name.substr(bar + 1);
  if (argument.empty() || has_spaces(argument)) {
    return errors::invalid(syntax_error_of_rule);
  }
  if (!info->subcommands.empty()) {
    return errors::unknown(unknown_in_rule);
  }
  const std::size_t number = CommandCatalog::get().number(*info);
  if (!allows_first_argument(number, argument)) {
    first_arguments_[number].emplace_back(argument);
  }
  return {};
}

void Selector::set(const CommandSet& commands, bool allowed) {
  commands_ = allowed ? commands_ | commands : commands_ & ~commands;
  all_commands_ = all_commands_ && allowed;
  std::erase_if(first_arguments_, [&](const auto& entry) { return commands.test(entry.first); });
}

// ---------------------------------------------------------------- checks

bool Selector::allows_command(const AccessRequest& request) const {
  if (all_commands_ || request.info.has(flag::no_auth)) {
    return true;
  }
  const std::size_t number = CommandCatalog::get().number(request.info);
  return request.args.size() > 1 ? allows_first_argument(number, request.args[1])
                                 : commands_.test(number);
}

bool Selector::allows_first_argument(std::size_t command, std::string_view argument) const {
  if (commands_.test(command)) {
    return true;
  }
  const auto found = first_arguments_.find(command);
  return found != first_arguments_.end() && has_argument(found->second, argument);
}

bool Selector::limits_first_argument(const CommandInfo& info) const {
  return first_arguments_.contains(CommandCatalog::get().number(info));
}

bool Selector::allows_all_keys(KeyUse use) const {
  return all_keys_ || std::ranges::any_of(keys_, [&](const Pattern& pattern) {
           return pattern.allows(use) && pattern.text == "*";
         });
}

bool Selector::allows_key(std::string_view key, KeyUse use) const {
  return all_keys_ || std::ranges::any_of(keys_, [&](const Pattern& pattern) {
           return pattern.allows(use) && pattern.glob.matches(key);
         });
}

bool Selector::allows_channel(std::string_view channel, bool is_pattern) const {
  return all_channels_ || std::ranges::any_of(channels_, [&](const Pattern& pattern) {
           return is_pattern ? pattern.text == channel : pattern.glob.matches(channel);
         });
}

Verdict Selector::check(AccessRequest& request) const {
  const CommandInfo& info = request.info;
  if (!allows_command(request)) {
    return {Denial::command, 0};
  }
  const bool has_one_key =
      info.keys.first > 0 && info.keys.first == info.keys.last && !info.has(flag::movablekeys);
  const auto first = static_cast<std::size_t>(info.keys.first);
  if (!all_keys_ && has_one_key && first < request.args.size()) {  // the usual case, without a list
    const KeyUse use = CommandCatalog::get().use_of_key(info, request.args, first);
    if (use.is_key && !allows_key(request.args[first], use)) {
      return {Denial::key, first};
    }
  } else if (!all_keys_ && takes_keys(info)) {
    for (const auto& [place, use] : request.keys()) {
      if (!allows_key(request.args[place], use)) {
        return {Denial::key, place};
      }
    }
  }
  if (!all_channels_ && info.has_any(flag::one_channel | flag::channel_list | flag::pattern_list)) {
    // A script may ask about a request that lacks its arguments (redis.acl_check_cmd).
    const std::size_t end =
        std::min(info.has(flag::one_channel) ? 2 : SIZE_MAX, request.args.size());
    for (std::size_t i = 1; i < end; ++i) {
      if (!allows_channel(request.args[i], info.has(flag::pattern_list))) {
        return {Denial::channel, i};
      }
    }
  }
  return {};
}

// ---------------------------------------------------------------- descriptions

// Begins with +@all or -@all. Then names the categories of which most commands differ, the best fit
// first, and at last single commands.
std::string Selector::describe_commands() const {
  const CommandCatalog& catalog = CommandCatalog::get();
  const bool adds = !commands_.test(later_commands);
  std::string text = adds ? "-@all" : "+@all";
  CommandSet described = adds ? CommandSet() : ~CommandSet();
  CommandSet left = commands_;  // without what is described
  std::vector<const CommandCatalog::Category*> categories;
  for (const auto& category : catalog.categories()) {
    categories.push_back(&category);
  }
  for (;;) {
    const CommandCatalog::Category* best = nullptr;
    std::size_t min_wrong = 0;
    std::size_t max_right = 0;
    for (const auto* category : categories) {
      const std::size_t allowed = (left & category->members).count();
      const std::size_t refused = category->members.count() - allowed;
      const std::size_t right = adds ? allowed : refused;
      const std::size_t wrong = adds ? refused : allowed;
      if (right > wrong &&
          (best == nullptr || wrong < min_wrong || (wrong == min_wrong && right > max_right))) {
        best = category;
        min_wrong = wrong;
        max_right = right;
      }
    }
    if (best == nullptr) {
      break;
    }
    described = adds ? described | best->reach : described & ~best->reach;
    left = adds ? left & ~best->reach : left | best->reach;
    std::erase(categories, best);
    add_word(text, (adds ? "+@" : "-@") + std::string(best->name));
  }
  for (std::size_t number = 0; number < catalog.commands().size(); ++number) {
    const CommandInfo& info = *catalog.commands()[number];
    const bool allowed = commands_.test(number);
    if (allowed != described.test(number)) {
      add_word(text, (allowed ? "+" : "-") + std::string(info.name));
      const CommandSet reach = catalog.reach(info);
      described = allowed ? described | reach : described & ~reach;
    }
    const auto arguments = first_arguments_.find(number);
    if (arguments != first_arguments_.end()) {
      for (const std::string& argument : arguments->second) {
        add_word(text, "+" + std::string(info.name) + "|" + argument);
      }
    }
  }
  return text;
}

std::string Selector::describe_keys() const {
  std::string text = all_keys_ ? "~*" : "";
  for (const Pattern& pattern : keys_) {
    if (pattern.text == "*" && pattern.reads && pattern.writes) {
      return "~*";  // no other pattern may follow this word
    }
    add_word(text, (pattern.reads && pattern.writes ? "~"
                    : pattern.reads                 ? "%R~"
                                                    : "%W~") +
                       pattern.text);
  }
  return text;
}

std::string Selector::describe_channels() const {
  std::string text = all_channels_ ? "&*" : "";
  for (const Pattern& pattern : channels_) {
    add_word(text, "&" + pattern.text);
  }
  return text;
}

std::string Selector::describe() const {
  std::string text = describe_keys();
  if (!all_channels_) {
    add_word(text, "resetchannels");
  }
  if (const std::string channels = describe_channels(); !channels.empty()) {
    add_word(text, channels);
  }
  add_word(text, describe_commands());
  return text;
}

// ---------------------------------------------------------------- the common part

Selector::Patterns Selector::common_part(const Patterns& a, bool all_a, const Patterns& b,
                                         bool all_b) {
  if (all_a || all_b) {
    return all_a ? b : a;
  }
  Patterns common;
  for (const Pattern& one : a) {
    for (const Pattern& other : b) {
      const bool other_is_narrower = one.glob.covers(other.glob);
      if (!other_is_narrower && !other.glob.covers(one.glob)) {
        continue;
      }
      Pattern narrow = other_is_narrower ? other : one;
      narrow.reads = one.reads && other.reads;
      narrow.writes = one.writes && other.writes;
      const auto known = std::ranges::find(common, narrow.text, &Pattern::text);
      if (known != common.end()) {
        // A command that reads and writes a key needs one pattern for both.
        if (narrow.reads && narrow.writes) {
          known->reads = known->writes = true;
        }
      } else if (narrow.reads || narrow.writes) {
        common.push_back(std::move(narrow));
      }
    }
  }
  return common;
}

Selector Selector::common_part(const Selector& a, const Selector& b) {
  Selector both;
  both.all_commands_ = a.all_commands_ && b.all_commands_;
  both.all_keys_ = a.all_keys_ && b.all_keys_;
  both.all_channels_ = a.all_channels_ && b.all_channels_;
  both.commands_ = a.commands_ & b.commands_;
  for (const auto& [one, other] : {std::pair{&a, &b}, std::pair{&b, &a}}) {
    for (const auto& [number, arguments] : one->first_arguments_) {
      for (const std::string& argument : arguments) {
        if (other->allows_first_argument(number, argument) &&
            !both.allows_first_argument(number, argument)) {
          both.first_arguments_[number].push_back(argument);
        }
      }
    }
  }
  both.keys_ = common_part(a.keys_, a.all_keys_, b.keys_, b.all_keys_);
  both.channels_ = common_part(a.channels_, a.all_channels_, b.channels_, b.all_channels_);
  return both;
}

}  // namespace starling::resp
