// COMMAND: describes the commands of the table. Clients read key positions and flags from it.
#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/text/glob.h"
#include "crdt/types/string.h"
#include "server/resp/commands/families.h"
#include "server/resp/server.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

// ---------------------------------------------------------------- INFO

// Splits "RW access update" into its words.
std::vector<std::string_view> words_of(std::string_view line) {
  std::vector<std::string_view> words;
  while (!line.empty()) {
    const std::size_t end = std::min(line.find(' '), line.size());
    words.push_back(line.substr(0, end));
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return words;
}

void write_words(ReplyWriter& reply, std::span<const std::string_view> words) {
  reply.set(words.size());
  for (const std::string_view word : words) {
    reply.simple(word);
  }
}

void write_key_spec(ReplyWriter& reply, std::string_view flags, std::int64_t begin,
                    const std::function<void()>& find_keys) {
  reply.map(3);
  reply.bulk("flags");
  write_words(reply, words_of(flags));
  reply.bulk("begin_search");
  reply.map(2);
  reply.bulk("type");
  reply.bulk("index");
  reply.bulk("spec");
  reply.map(1);
  reply.bulk("index");
  reply.integer(begin);
  reply.bulk("find_keys");
  reply.map(2);
  find_keys();
}

void write_range(ReplyWriter& reply, std::int64_t last, std::int64_t step, std::int64_t limit = 0) {
  reply.bulk("type");
  reply.bulk("range");
  reply.bulk("spec");
  reply.map(3);
  reply.bulk("lastkey");
  reply.integer(last);
  reply.bulk("keystep");
  reply.integer(step);
  reply.bulk("limit");
  reply.integer(limit);
}

// `last` is relative to `begin`; -1 means the last word.
void write_range_spec(ReplyWriter& reply, std::string_view flags, std::int64_t begin,
                      std::int64_t last, std::int64_t step) {
  write_key_spec(reply, flags, begin, [&] { write_range(reply, last, step); });
}

void write_counted_spec(ReplyWriter& reply, std::string_view flags, std::size_t count_place,
                        std::size_t step) {
  write_key_spec(reply, flags, static_cast<std::int64_t>(count_place), [&] {
    reply.bulk("type");
    reply.bulk("keynum");
    reply.bulk("spec");
    reply.map(3);
    reply.bulk("keynumidx");
    reply.integer(0);
    reply.bulk("firstkey");
    reply.integer(1);
    reply.bulk("keystep");
    reply.integer(static_cast<std::int64_t>(step));
  });
}

// The keys follow the word `word`, which may be anywhere behind argument `from`. They are the next
// word, or of all others the first half.
void write_option_spec(ReplyWriter& reply, std::string_view flags, std::string_view word,
                       std::int64_t from, bool half = false) {
  reply.map(3);
  reply.bulk("flags");
  write_words(reply, words_of(flags));
  reply.bulk("begin_search");
  reply.map(2);
  reply.bulk("type");
  reply.bulk("keyword");
  reply.bulk("spec");
  reply.map(2);
  reply.bulk("keyword");
  reply.bulk(word);
  reply.bulk("startfrom");
  reply.integer(from);
  reply.bulk("find_keys");
  reply.map(2);
  half ? write_range(reply, -1, 1, 2) : write_range(reply, 0, 1);
}

// The position of the keys cannot be described.
void write_unknown_spec(ReplyWriter& reply, std::string_view flags) {
  reply.map(3);
  reply.bulk("flags");
  write_words(reply, words_of(flags));
  for (const std::string_view part : {"begin_search", "find_keys"}) {
    reply.bulk(part);
    reply.map(2);
    reply.bulk("type");
    reply.bulk("unknown");
    reply.bulk("spec");
    reply.map(0);
  }
}

// Writes one specification if all keys are used alike, and two if the first key is used
// differently.
void write_key_specs(ReplyWriter& reply, const CommandInfo& info) {
  const std::size_t count_place = key_count_place(info);
  const KeySpec& keys = info.keys;
  const std::int64_t begin = keys.first;
  const auto from = static_cast<std::int64_t>(keys.search_from);
  if (keys.search == KeySearch::store_option) {
    reply.set(3);
    write_range_spec(reply, keys.flags, begin, 0, 1);
    write_option_spec(reply, keys.other_flags, "STORE", from);
    write_option_spec(reply, keys.other_flags, "STOREDIST", from);
    return;
  }
  if (keys.search == KeySearch::streams) {
    reply.set(1);
    write_option_spec(reply, keys.flags, "STREAMS", from, true);
    return;
  }
  if (keys.search == KeySearch::sort_options) {
    reply.set(info.has(flag::write) ? 3 : 2);
    write_range_spec(reply, keys.flags, begin, 0, 1);
    write_unknown_spec(reply, keys.flags);
    if (info.has(flag::write)) {
      write_unknown_spec(reply, keys.other_flags);
    }
    return;
  }
  const bool split = !keys.other_flags.empty();
  reply.set((begin > 0 ? 1 : 0) + (split || count_place > 0 ? 1 : 0));
  if (begin > 0) {
    const std::int64_t last = split ? 0 : keys.last - (keys.last < 0 ? 0 : begin);
    write_range_spec(reply, keys.flags, begin, last, split ? 1 : keys.step);
  }
  if (count_place > 0) {
    write_counted_spec(reply, split ? keys.other_flags : keys.flags, count_place,
                       counted_key_step(info));
  } else if (split) {
    const std::int64_t last = keys.last < 0 ? keys.last : keys.last - begin - 1;
    write_range_spec(reply, keys.other_flags, begin + 1, last, keys.step);
  }
}

void write_info(const Call& call, const CommandInfo& info) {
  ReplyWriter& reply = call.reply;
  reply.array(10);
  reply.bulk(info.name);
  reply.integer(info.arity);
  std::vector<std::string_view> flags;
  for (const FlagName& named : flag_names) {
    if (info.has(named.flag)) {
      flags.push_back(named.name);
    }
  }
  write_words(reply, flags);
  reply.integer(info.keys.first);
  reply.integer(info.keys.last);
  reply.integer(info.keys.step);
  write_words(reply, categories_of(info));
  reply.set(0);  // tips for proxies in front of several servers: there are none
  write_key_specs(reply, info);
  reply.array(info.subcommands.size());
  for (const CommandInfo& sub : info.subcommands) {
    write_info(call, sub);
  }
}

void command(Call& call) {
  call.reply.array(command_table().size());
  for (const CommandInfo& info : command_table()) {
    write_info(call, info);
  }
}

void command_info(Call& call) {
  if (call.size() == 2) {
    command(call);
    return;
  }
  call.reply.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    const CommandInfo* info = find_by_full_name(call[i]);
    if (info == nullptr) {
      call.reply.nil();
    } else {
      write_info(call, *info);
    }
  }
}

void count(Call& call) { call.reply.integer(std::ssize(command_table())); }

// ---------------------------------------------------------------- DOCS

void write_docs(const Call& call, const CommandInfo& info) {
  ReplyWriter& reply = call.reply;
  const auto subcommands = info.subcommands;
  reply.bulk(info.name);
  reply.map(subcommands.empty() ? 4 : 5);
  reply.bulk("summary");
  reply.bulk(info.summary);
  reply.bulk("since");
  reply.bulk(info.since);
  reply.bulk("group");
  reply.bulk(group_name(info.group));
  reply.bulk("complexity");
  reply.bulk(info.complexity);
  if (!subcommands.empty()) {
    reply.bulk("subcommands");
    reply.map(subcommands.size());
    for (const CommandInfo& sub : subcommands) {
      write_docs(call, sub);
    }
  }
}

void docs(Call& call) {
  std::vector<const CommandInfo*> wanted;
  if (call.size() == 2) {
    for (const CommandInfo& info : command_table()) {
      wanted.push_back(&info);
    }
  }
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (const CommandInfo* info = find_by_full_name(call[i])) {
      wanted.push_back(info);
    }
  }
  call.reply.map(wanted.size());
  for (const CommandInfo* info : wanted) {
    write_docs(call, *info);
  }
}

// ---------------------------------------------------------------- LIST

bool has_category(const CommandInfo& info, std::string_view category) {
  const auto categories = categories_of(info);
  return std::ranges::find(categories, category) != categories.end();
}

using Filter = std::function<bool(const CommandInfo&)>;

std::optional<Filter> filter(const Call& call) {
  if (call.size() == 2) {
    return [](const CommandInfo&) { return true; };
  }
  if (call.size() != 5 || !is_word(call[2], "FILTERBY")) {
    call.syntax_error();
    return std::nullopt;
  }
  if (is_word(call[3], "MODULE")) {
    return [](const CommandInfo&) { return false; };
  }
  if (is_word(call[3], "ACLCAT")) {
    return [category = "@" + lower(call[4])](const CommandInfo& info) {
      return has_category(info, category);
    };
  }
  if (is_word(call[3], "PATTERN")) {
    if (!call.pattern_fits(call[4])) {
      return std::nullopt;
    }
    return
        [glob = Glob(lower(call[4]))](const CommandInfo& info) { return glob.matches(info.name); };
  }
  call.syntax_error();
  return std::nullopt;
}

void command_list(Call& call) {
  const auto wanted = filter(call);
  if (!wanted) {
    return;
  }
  std::vector<std::string_view> names;
  const auto add_if_wanted = [&](const CommandInfo& info) {
    if ((*wanted)(info)) {
      names.push_back(info.name);
    }
  };
  for (const CommandInfo& info : command_table()) {
    add_if_wanted(info);
    std::ranges::for_each(info.subcommands, add_if_wanted);
  }
  call.reply.array(names.size());
  for (const std::string_view name : names) {
    call.reply.bulk(name);
  }
}

// ---------------------------------------------------------------- GETKEYS

struct Request {
  const CommandInfo* info = nullptr;
  std::span<const std::string_view> args;
  std::vector<std::size_t> keys;
};

std::optional<Request> request(const Call& call) {
  Request parsed;
  parsed.args = call.args.subspan(2);
  parsed.info = command_of(parsed.args);
  if (parsed.info == nullptr) {
    call.reply.error("ERR Invalid command specified");
    return std::nullopt;
  }
  if (!takes_keys(*parsed.info) || parsed.info->keys.flags == "not_key") {
    call.reply.error("ERR The command has no key arguments");
    return std::nullopt;
  }
  if (!parsed.info->takes(parsed.args.size())) {
    call.reply.error("ERR Invalid number of arguments specified for command");
    return std::nullopt;
  }
  auto keys = keys_of(*parsed.info, parsed.args);
  if (!keys && !parsed.info->has(flag::no_mandatory_keys)) {
    call.reply.error("ERR Invalid arguments specified for command");
    return std::nullopt;
  }
  parsed.keys = std::move(keys).value_or(std::vector<std::size_t>{});
  // Redis then searches in another way and lists the destination last.
  const std::size_t count_place = key_count_place(*parsed.info);
  if (count_place > 0 && parsed.info->keys.first > 0 && !parsed.keys.empty() &&
      !parse_integer(parsed.args[count_place])) {
    std::ranges::rotate(parsed.keys, parsed.keys.begin() + 1);
  }
  return parsed;
}

void getkeys(Call& call) {
  if (const auto parsed = request(call)) {
    call.reply.array(parsed->keys.size());
    for (const std::size_t place : parsed->keys) {
      call.reply.bulk(parsed->args[place]);
    }
  }
}

// If the count of keys is a number that only the search for keys accepts ("1 "), Redis lists no
// flags.
std::string_view flags_of_key(const Request& request, std::size_t place) {
  const std::size_t count_place = key_count_place(*request.info);
  if (count_place > 0 && !parse_integer(request.args[count_place])) {
    return "";
  }
  return key_flags(*request.info, request.args, place);
}

void getkeysandflags(Call& call) {
  if (const auto parsed = request(call)) {
    call.reply.array(parsed->keys.size());
    for (const std::size_t place : parsed->keys) {
      call.reply.array(2);
      call.reply.bulk(parsed->args[place]);
      write_words(call.reply, words_of(flags_of_key(*parsed, place)));
    }
  }
}

}  // namespace

void container_help(Call& call) {
  const std::string_view container = call.info.name.substr(0, call.info.name.find('|'));
  std::vector<std::string> lines{upper_case(container) +
                                 " <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"};
  for (const CommandInfo& sub : find_command(container)->subcommands) {
    std::string line = upper_case(sub.name.substr(container.size() + 1));
    if (!sub.arguments.empty()) {
      line.append(" ").append(sub.arguments);
    }
    lines.push_back(std::move(line));
    lines.push_back("    " + std::string(sub.summary) + ".");
  }
  call.reply.array(lines.size());
  for (const std::string& line : lines) {
    call.reply.simple(line);
  }
}

CommandRows table_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"command", command, -1, loading | stale | acl_connection, no_keys,
     Group::server, "2.8.13", ReplyShape::mixed, "[subcommand ...]",
     "The commands and their metadata", "O(N) for all commands"},
    {"command|count", count, 2, loading | stale | acl_connection, no_keys,
     Group::server, "2.8.13", ReplyShape::integer, "",
     "The number of commands", "O(1)"},
    {"command|docs", docs, -2, loading | stale | acl_connection, no_keys,
     Group::server, "7.0.0", ReplyShape::map, "[command [command ...]]",
     "Summaries of commands", "O(N) for the given commands"},
    {"command|getkeys", getkeys, -4, loading | stale | acl_connection, no_keys,
     Group::server, "2.8.13", ReplyShape::array, "command [argument ...]",
     "The keys among the arguments of a command", "O(N) for the arguments"},
    {"command|getkeysandflags", getkeysandflags, -4, loading | stale | acl_connection, no_keys,
     Group::server, "7.0.0", ReplyShape::array, "command [argument ...]",
     "The keys among the arguments of a command, and how it uses them", "O(N) for the arguments"},
    {"command|help", container_help, 2, loading | stale | acl_connection, no_keys,
     Group::server, "5.0.0", ReplyShape::array, "",
     "Help on COMMAND", "O(1)"},
    {"command|info", command_info, -2, loading | stale | acl_connection, no_keys,
     Group::server, "2.8.13", ReplyShape::array, "[command [command ...]]",
     "Arity, flags and key positions of commands", "O(N) for the given commands"},
    {"command|list", command_list, -2, loading | stale | acl_connection, no_keys,
     Group::server, "7.0.0", ReplyShape::set,
     "[FILTERBY MODULE module|ACLCAT category|PATTERN pattern]",
     "The names of commands", "O(N) for all commands"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
