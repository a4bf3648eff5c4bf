// COMMAND: describes the commands of the table. Clients read key positions and flags from it.
#include <algorithm>
#include <array>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/string.h"
#include "server/resp/commands/families.h"
#include "server/resp/commands/help.h"
#include "server/resp/server.h"
#include "server/resp/table/command_categories.h"
#include "server/resp/table/command_keys.h"
#include "server/resp/table/command_notes.h"
#include "server/resp/table/key_flags.h"
#include "wire/text/glob.h"

namespace starling::resp {
namespace {

// The commands of the table that have a function.
std::vector<const CommandInfo*> existing(const Call& call) {
  std::vector<const CommandInfo*> commands;
  for (const CommandInfo& info : command_table()) {
    if (call.server.registry().find(info.name) != nullptr) {
      commands.push_back(&info);
    }
  }
  return commands;
}

std::vector<const CommandInfo*> existing_subcommands(const Call& call, const CommandInfo& info) {
  std::vector<const CommandInfo*> commands;
  const Command* container = call.server.registry().find(info.name);
  for (const CommandInfo& sub : info.subcommands) {
    const std::string_view word = sub.name.substr(info.name.size() + 1);
    if (container != nullptr &&
        call.server.registry().find_subcommand(*container, word) != nullptr) {
      commands.push_back(&sub);
    }
  }
  return commands;
}

// Finds a command by its full name: "get", "config|get".
const CommandInfo* info_by_name(const Call& call, std::string_view name) {
  const std::size_t bar = name.find('|');
  const Command* command = call.server.registry().find(name.substr(0, bar));
  if (command != nullptr && bar != std::string_view::npos) {
    command = call.server.registry().find_subcommand(*command, name.substr(bar + 1));
  }
  return command == nullptr ? nullptr : command->info;
}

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
  const KeyFlags flags = key_flags(info);
  const std::int64_t begin = info.first_key;
  if (names_stored_keys(info)) {
    reply.set(3);
    write_range_spec(reply, flags.first, begin, 0, 1);
    write_option_spec(reply, flags.others, "STORE", -info.arity);
    write_option_spec(reply, flags.others, "STOREDIST", -info.arity);
    return;
  }
  if (const std::size_t from = streams_word_from(info); from > 0) {
    reply.set(1);
    write_option_spec(reply, flags.first, "STREAMS", static_cast<std::int64_t>(from), true);
    return;
  }
  if (names_keys_by_patterns(info)) {
    reply.set(info.has(flag::write) ? 3 : 2);
    write_range_spec(reply, flags.first, begin, 0, 1);
    write_unknown_spec(reply, flags.first);
    if (info.has(flag::write)) {
      write_unknown_spec(reply, flags.others);
    }
    return;
  }
  const bool split = !flags.others.empty();
  reply.set((begin > 0 ? 1 : 0) + (split || count_place > 0 ? 1 : 0));
  if (begin > 0) {
    const std::int64_t last = split ? 0 : info.last_key - (info.last_key < 0 ? 0 : begin);
    write_range_spec(reply, flags.first, begin, last, split ? 1 : info.key_step);
  }
  if (count_place > 0) {
    write_counted_spec(reply, split ? flags.others : flags.first, count_place,
                       counted_key_step(info));
  } else if (split) {
    const std::int64_t last = info.last_key < 0 ? info.last_key : info.last_key - begin - 1;
    write_range_spec(reply, flags.others, begin + 1, last, info.key_step);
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
  reply.integer(info.first_key);
  reply.integer(info.last_key);
  reply.integer(info.key_step);
  write_words(reply, categories_of(info));
  reply.set(0);  // tips for proxies in front of several servers: there are none
  write_key_specs(reply, info);
  const auto subcommands = existing_subcommands(call, info);
  reply.array(subcommands.size());
  for (const CommandInfo* sub : subcommands) {
    write_info(call, *sub);
  }
}

void command(Call& call) {
  const auto all = existing(call);
  call.reply.array(all.size());
  for (const CommandInfo* info : all) {
    write_info(call, *info);
  }
}

void command_info(Call& call) {
  if (call.size() == 2) {
    command(call);
    return;
  }
  call.reply.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    const CommandInfo* info = info_by_name(call, call[i]);
    if (info == nullptr) {
      call.reply.nil();
    } else {
      write_info(call, *info);
    }
  }
}

void count(Call& call) { call.reply.integer(static_cast<std::int64_t>(existing(call).size())); }

// ---------------------------------------------------------------- DOCS

void write_docs(const Call& call, const CommandInfo& info) {
  ReplyWriter& reply = call.reply;
  const auto subcommands = existing_subcommands(call, info);
  reply.bulk(info.name);
  reply.map(subcommands.empty() ? 4 : 5);
  reply.bulk("summary");
  reply.bulk(info.summary);
  reply.bulk("since");
  reply.bulk(info.since);
  reply.bulk("group");
  reply.bulk(group_name(info.group));
  reply.bulk("complexity");
  reply.bulk(notes_of(info).complexity);
  if (!subcommands.empty()) {
    reply.bulk("subcommands");
    reply.map(subcommands.size());
    for (const CommandInfo* sub : subcommands) {
      write_docs(call, *sub);
    }
  }
}

void docs(Call& call) {
  std::vector<const CommandInfo*> wanted;
  if (call.size() == 2) {
    wanted = existing(call);
  }
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (const CommandInfo* info = info_by_name(call, call[i])) {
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
  for (const CommandInfo* info : existing(call)) {
    add_if_wanted(*info);
    for (const CommandInfo* sub : existing_subcommands(call, *info)) {
      add_if_wanted(*sub);
    }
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
  const Command* command = call.server.registry().find(parsed.args[0]);
  if (command != nullptr && !command->info->subcommands.empty() && parsed.args.size() > 1) {
    command = call.server.registry().find_subcommand(*command, parsed.args[1]);
  }
  if (command == nullptr) {
    call.reply.error("ERR Invalid command specified");
    return std::nullopt;
  }
  parsed.info = command->info;
  if (!takes_keys(*parsed.info)) {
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
  if (count_place > 0 && parsed.info->first_key > 0 && !parsed.keys.empty() &&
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

// SET is the only command whose key flags depend on its options. If the count of keys is a number
// that only the search for keys accepts ("1 "), Redis lists no flags.
std::string_view flags_of_key(const Request& request, std::size_t place) {
  const std::size_t count_place = key_count_place(*request.info);
  if (count_place > 0 && !parse_integer(request.args[count_place])) {
    return "";
  }
  if (const auto flags = key_flags_by_options(*request.info, request.args)) {
    return *flags;
  }
  const KeyFlags flags = key_flags(*request.info);
  const bool is_first = std::cmp_equal(place, request.info->first_key);
  return flags.others.empty() || is_first ? flags.first : flags.others;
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

std::span<const Binding> table_commands() {
  static constexpr std::array bindings{
      Binding{"command", command},
      Binding{"command|count", count},
      Binding{"command|docs", docs},
      Binding{"command|getkeys", getkeys},
      Binding{"command|getkeysandflags", getkeysandflags},
      Binding{"command|help", container_help},
      Binding{"command|info", command_info},
      Binding{"command|list", command_list},
  };
  return bindings;
}

}  // namespace starling::resp
