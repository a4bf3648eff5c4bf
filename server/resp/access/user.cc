#include "server/resp/access/user.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/try.h"
#include "crdt/types/string.h"
#include "server/resp/call.h"

namespace starling::resp {
namespace {

constexpr std::size_t max_selectors = 64;  // of a common part

std::vector<std::string_view> split_at_spaces(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(' '), text.size());
    if (end > 0) {
      words.push_back(text.substr(0, end));
    }
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return words;
}

// The password that is right only where both are. None if one salt has two keys.
std::optional<Password> both_passwords(const Password& a, const Password& b) {
  Password both = a;
  for (const Password::Key& key : b.keys) {
    const auto same_salt = std::ranges::find(a.keys, key.salt, &Password::Key::salt);
    if (same_salt == a.keys.end()) {
      both.keys.push_back(key);
    } else if (same_salt->key != key.key) {
      return std::nullopt;
    }
  }
  std::ranges::sort(both.keys);
  return both;
}

std::vector<Password> common_passwords(const User& a, const User& b) {
  if (a.needs_no_password || b.needs_no_password) {
    return a.needs_no_password ? b.passwords : a.passwords;
  }
  std::vector<Password> common;
  for (const Password& one : a.passwords) {
    for (const Password& other : b.passwords) {
      const auto both = both_passwords(one, other);
      // Where one of them is known to be the other, no combination with a third one is possible.
      if (both && std::ranges::find(common, *both) == common.end()) {
        common.push_back(*both);
      }
    }
  }
  return common;
}

// A pattern that ends with ")" can stand outside of parentheses only: within them it would end the
// selector, and the rules behind it would count for the user.
bool fits_parentheses(const Selector& selector) {
  return !(selector.describe() + " ").contains(") ");
}

// COPY names its target database after the word DB, and MOVE as its last argument.
bool leaves_databases(const User& user, const CommandInfo& info,
                      std::span<const std::string_view> args) {
  if (!info.has(flag::other_db)) {
    return true;
  }
  for (std::size_t i = 2; i < args.size(); ++i) {
    const bool is_database = info.keys.last == 1 || (i > 3 && is_word(args[i - 1], "DB"));
    const auto db = is_database ? parse_integer(args[i]) : std::nullopt;
    if (db && !user.may_use_database(static_cast<std::uint8_t>(*db))) {
      return true;
    }
  }
  return false;
}

}  // namespace

User User::usual_default() {
  User user("default");
  user.enabled = user.needs_no_password = true;
  user.selectors = {Selector::everything()};
  return user;
}

// ---------------------------------------------------------------- rules

Expected<void> User::apply(std::string_view rule, const std::string& digest,
                           const KeyOfPassword& key_of) {
  const auto is = [&](std::string_view upper_case_word) { return is_word(rule, upper_case_word); };
  if (rule.empty()) {
    return {};
  }
  if (is("ON") || is("OFF")) {
    enabled = is("ON");
  } else if (is("SKIP-SANITIZE-PAYLOAD")) {
    sanitize = Sanitize::skip;
  } else if (is("SANITIZE-PAYLOAD")) {
    sanitize = Sanitize::check;
  } else if (is("NOPASS") || is("RESETPASS")) {
    needs_no_password = is("NOPASS");
    passwords.clear();
  } else if (std::string_view("><#!").contains(rule.front())) {
    return change_passwords(rule, digest, key_of);
  } else if (rule.starts_with('(') && rule.ends_with(')')) {
    Selector selector;
    for (const std::string_view word : split_at_spaces(rule.substr(1, rule.size() - 2))) {
      TRY(selector.apply(word));
    }
    if (!fits_parentheses(selector)) {
      return errors::invalid("Syntax error");
    }
    selectors.push_back(std::move(selector));
  } else if (is("CLEARSELECTORS")) {
    selectors.resize(1);
  } else if (is("RESET")) {
    *this = User(name);
    sanitize = Sanitize::check;
  } else {
    return selectors.front().apply(rule);
  }
  return {};
}

Expected<void> User::change_passwords(std::string_view rule, const std::string& digest,
                                      const KeyOfPassword& key_of) {
  const std::string_view text = rule.substr(1);
  const bool adds = rule.starts_with('>') || rule.starts_with('#');
  const bool is_plain = rule.starts_with('>') || rule.starts_with('<');
  std::optional<Password> stored = is_plain ? std::nullopt : Password::parse(text);
  if (!is_plain && !stored && !is_digest(text)) {
    return errors::invalid(
        "The password hash must be exactly 64 characters and contain only lowercase hexadecimal "
        "characters");
  }
  if (!stored && !key_of) {  // stored rules have neither plain passwords nor their digests
    return errors::invalid("Syntax error");
  }
  const std::string_view its_digest = is_plain ? std::string_view(digest) : text;
  const auto is_same = [&](const Password& known) {
    return stored ? known == *stored
                  : std::ranges::all_of(known.keys, [&](const Password::Key& key) {
                      return key_of(its_digest, key.salt) == key;
                    });
  };
  const auto found = std::ranges::find_if(passwords, is_same);
  if (adds) {
    needs_no_password = false;
    if (found == passwords.end()) {
      const std::string salt = passwords.empty() ? "" : passwords.front().keys.front().salt;
      passwords.push_back(stored ? *stored : Password{{key_of(its_digest, salt)}});
    }
  } else if (found == passwords.end()) {
    return errors::unknown("The password you are trying to remove from the user does not exist");
  } else {
    passwords.erase(found);
  }
  return {};
}

Expected<std::vector<std::string>> join_selectors(std::span<const std::string_view> words) {
  std::vector<std::string> rules;
  std::string_view open;
  for (const std::string_view word : words) {
    if (!open.empty()) {
      rules.back().append(" ").append(word);
    } else {
      rules.emplace_back(word);
      open = word.starts_with('(') ? word : std::string_view();
    }
    if (word.ends_with(')')) {
      open = {};
    }
  }
  if (!open.empty()) {
    return errors::invalid(std::string(open));
  }
  return rules;
}

// ---------------------------------------------------------------- checks

bool User::allows_everything() const {
  return std::ranges::any_of(selectors, &Selector::allows_everything);
}

Verdict User::check(const CommandInfo& info, std::span<const std::string_view> args) const {
  if (info.has_any(flag::other_db | flag::flushes_all | flag::reads_all_keys) &&
      is_limited_to_databases() && leaves_databases(*this, info, args)) {
    return {Denial::command, 0};
  }
  AccessRequest request(info, args);
  Verdict closest{Denial::command, 0};
  for (const Selector& selector : selectors) {
    const Verdict verdict = selector.check(request);
    if (verdict.denial == Denial::none) {
      return verdict;
    }
    if (verdict.denial > closest.denial ||
        (verdict.denial == closest.denial && verdict.place > closest.place)) {
      closest = verdict;
    }
  }
  return closest;
}

bool User::may_use_any_key(const CommandInfo& info, KeyUse use) const {
  const std::string_view name = info.name;
  return std::ranges::any_of(selectors, [&](const Selector& selector) {
    AccessRequest request(info, {&name, 1});
    return selector.allows_all_keys(use) && selector.check(request).denial == Denial::none;
  });
}

bool User::is_limited_to_databases() const {
  const CommandInfo& select = *find_command("select");
  const auto has_rule = [&](const Selector& one) { return one.limits_first_argument(select); };
  return std::ranges::any_of(selectors, has_rule) &&
         check(select, {&select.name, 1}).denial != Denial::none;
}

void User::keep_database_limit(const User& before) {
  const CommandInfo& select = *find_command("select");
  if (before.is_limited_to_databases() && !is_limited_to_databases() &&
      check(select, {&select.name, 1}).denial != Denial::none) {
    (void)selectors.front().apply("+select|none");
  }
}

bool User::may_use_database(std::uint8_t db) const {
  if (db == 0 || !is_limited_to_databases()) {
    return true;
  }
  const std::string number = std::to_string(db);
  const std::array<std::string_view, 2> words{"select", number};
  return check(*find_command(words[0]), words).denial == Denial::none;
}

bool User::may_read_key(const CommandInfo& info, std::string_view key) const {
  const std::string_view name = info.name;
  return std::ranges::any_of(selectors, [&](const Selector& selector) {
    AccessRequest request(info, {&name, 1});
    return selector.allows_key(key, {.reads = true}) &&
           selector.check(request).denial == Denial::none;
  });
}

bool User::allows_channel(std::string_view channel, bool is_pattern) const {
  return std::ranges::any_of(selectors, [&](const Selector& selector) {
    return selector.allows_channel(channel, is_pattern);
  });
}

// ---------------------------------------------------------------- descriptions

std::vector<std::string_view> User::flags() const {
  std::vector<std::string_view> flags{enabled ? "on" : "off"};
  if (needs_no_password) {
    flags.emplace_back("nopass");
  }
  if (sanitize != Sanitize::unset) {
    flags.emplace_back(sanitize == Sanitize::skip ? "skip-sanitize-payload" : "sanitize-payload");
  }
  return flags;
}

std::string User::describe() const {
  std::string text;
  for (const std::string_view flag : flags()) {
    text.append(flag).append(" ");
  }
  for (const Password& password : passwords) {
    text.append("#").append(password.text()).append(" ");
  }
  text += selectors.front().describe();
  for (std::size_t i = 1; i < selectors.size(); ++i) {
    text.append(" (").append(selectors[i].describe()).append(")");
  }
  return text;
}

User User::parse(std::string_view name, std::string_view rules) {
  User user{std::string(name)};
  const auto words = split_at_spaces(rules);
  const auto joined = join_selectors(words);
  for (const std::string& rule : joined.value_or(std::vector<std::string>{})) {
    if (rule.starts_with('(')) {
      Selector selector;
      const auto inner = std::string_view(rule).substr(1, rule.size() - 2);
      for (const std::string_view word : split_at_spaces(inner)) {
        (void)selector.apply(word);
      }
      if (fits_parentheses(selector)) {
        user.selectors.push_back(std::move(selector));
      }
    } else {
      (void)user.apply(rule, {}, {});
    }
  }
  return user;
}

// ---------------------------------------------------------------- the common part

User User::common_part(const User& a, const User& b) {
  User common(a.name);
  common.enabled = a.enabled && b.enabled;
  common.needs_no_password = a.needs_no_password && b.needs_no_password;
  common.sanitize = a.sanitize == b.sanitize ? a.sanitize : Sanitize::check;
  common.recreated_ms = std::max(a.recreated_ms, b.recreated_ms);
  common.passwords = common_passwords(a, b);
  common.selectors.clear();
  for (const Selector& one : a.selectors) {
    for (const Selector& other : b.selectors) {
      Selector both = Selector::common_part(one, other);
      const bool is_first = common.selectors.empty();
      if (is_first || (common.selectors.size() < max_selectors &&
                       std::ranges::find(common.selectors, both) == common.selectors.end() &&
                       fits_parentheses(both))) {
        common.selectors.push_back(std::move(both));
      }
    }
  }
  common.keep_database_limit(a);
  common.keep_database_limit(b);
  return common;
}

}  // namespace starling::resp
