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
std::vector<const CommandFacts*> existing(const Call& call) {
  std::vector<const CommandFacts*> commands;
  for (const CommandFacts& facts : command_table()) {
    if (call.server.registry().find(facts.name) != nullptr) {
      commands.push_back(&facts);
    }
  }
  return commands;
}

std::vector<const CommandFacts*> existing_subcommands(const Call& call, const CommandFacts& facts) {
  std::vector<const CommandFacts*> commands;
  const Command* container = call.server.registry().find(facts.name);
  for (const CommandFacts& sub : facts.subcommands) {
    const std::string_view word = sub.name.substr(facts.name.size() + 1);
    if (container != nullptr &&
        call.server.registry().find_subcommand(*container, word) != nullptr) {
      commands.push_back(&sub);
    }
  }
  return commands;
}

// Finds a command by its full name: "get", "config|get".
const CommandFacts* facts_by_name(const Call& call, std::string_view name) {
  const std::size_t bar = name.find('|');
  const Command* command = call.server.registry().find(name.substr(0, bar));
  if (command != nullptr && bar != std::string_view::npos) {
    command = call.server.registry().find_subcommand(*command, name.substr(bar + 1));
  }
  return command == nullptr ? nullptr : command->facts;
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

void write_counted_spec(ReplyWriter& reply, std::string_view flags, std::size_t count_place) {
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
    reply.integer(1);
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
void write_key_specs(ReplyWriter& reply, const CommandFacts& facts) {
  const std::size_t count_place = key_count_place(facts);
  const KeyFlags flags = key_flags(facts);
  const std::int64_t begin = facts.first_key;
  if (names_stored_keys(facts)) {
    reply.set(3);
    write_range_spec(reply, flags.first, begin, 0, 1);
    write_option_spec(reply, flags.others, "STORE", -facts.arity);
    write_option_spec(reply, flags.others, "STOREDIST", -facts.arity);
    return;
  }
  if (const std::size_t from = streams_word_from(facts); from > 0) {
    reply.set(1);
    write_option_spec(reply, flags.first, "STREAMS", static_cast<std::int64_t>(from), true);
    return;
  }
  if (names_keys_by_patterns(facts)) {
    reply.set(facts.has(flag::write) ? 3 : 2);
    write_range_spec(reply, flags.first, begin, 0, 1);
    write_unknown_spec(reply, flags.first);
    if (facts.has(flag::write)) {
      write_unknown_spec(reply, flags.others);
    }
    return;
  }
  const bool split = !flags.others.empty();
  reply.set((begin > 0 ? 1 : 0) + (split || count_place > 0 ? 1 : 0));
  if (begin > 0) {
    const std::int64_t last = split ? 0 : facts.last_key - (facts.last_key < 0 ? 0 : begin);
    write_range_spec(reply, flags.first, begin, last, split ? 1 : facts.key_step);
  }
  if (count_place > 0) {
    write_counted_spec(reply, split ? flags.others : flags.first, count_place);
  } else if (split) {
    const std::int64_t last = facts.last_key < 0 ? facts.last_key : facts.last_key - begin - 1;
    write_range_spec(reply, flags.others, begin + 1, last, facts.key_step);
  }
}

void write_info(const Call& call, const CommandFacts& facts) {
  ReplyWriter& reply = call.reply;
  reply.array(10);
  reply.bulk(facts.name);
  reply.integer(facts.arity);
  std::vector<std::string_view> flags;
  for (const FlagName& named : flag_names) {
    if (facts.has(named.flag)) {
      flags.push_back(named.name);
    }
  }
  write_words(reply, flags);
  reply.integer(facts.first_key);
  reply.integer(facts.last_key);
  reply.integer(facts.key_step);
  write_words(reply, categories_of(facts));
  reply.set(0);  // tips for proxies in front of several servers: there are none
  write_key_specs(reply, facts);
  const auto subcommands = existing_subcommands(call, facts);
  reply.array(subcommands.size());
  for (const CommandFacts* sub : subcommands) {
    write_info(call, *sub);
  }
}

void command(Call& call) {
  const auto all = existing(call);
  call.reply.array(all.size());
  for (const CommandFacts* facts : all) {
    write_info(call, *facts);
  }
}

void command_info(Call& call) {
  if (call.size() == 2) {
    command(call);
    return;
  }
  call.reply.array(call.size() - 2);
  for (std::size_t i = 2; i < call.size(); ++i) {
    const CommandFacts* facts = facts_by_name(call, call[i]);
    if (facts == nullptr) {
      call.reply.nil();
    } else {
      write_info(call, *facts);
    }
  }
}

void count(Call& call) { call.reply.integer(static_cast<std::int64_t>(existing(call).size())); }

// ---------------------------------------------------------------- DOCS

void write_docs(const Call& call, const CommandFacts& facts) {
  ReplyWriter& reply = call.reply;
  const auto subcommands = existing_subcommands(call, facts);
  reply.bulk(facts.name);
  reply.map(subcommands.empty() ? 4 : 5);
  reply.bulk("summary");
  reply.bulk(facts.summary);
  reply.bulk("since");
  reply.bulk(facts.since);
  reply.bulk("group");
  reply.bulk(group_name(facts.group));
  reply.bulk("complexity");
  reply.bulk(notes_of(facts).complexity);
  if (!subcommands.empty()) {
    reply.bulk("subcommands");
    reply.map(subcommands.size());
    for (const CommandFacts* sub : subcommands) {
      write_docs(call, *sub);
    }
  }
}

void docs(Call& call) {
  std::vector<const CommandFacts*> wanted;
  if (call.size() == 2) {
    wanted = existing(call);
  }
  for (std::size_t i = 2; i < call.size(); ++i) {
    if (const CommandFacts* facts = facts_by_name(call, call[i])) {
      wanted.push_back(facts);
    }
  }
  call.reply.map(wanted.size());
  for (const CommandFacts* facts : wanted) {
    write_docs(call, *facts);
  }
}

// ---------------------------------------------------------------- LIST

bool has_category(const CommandFacts& facts, std::string_view category) {
  const auto categories = categories_of(facts);
  return std::ranges::find(categories, category) != categories.end();
}

using Filter = std::function<bool(const CommandFacts&)>;

std::optional<Filter> filter(const Call& call) {
  if (call.size() == 2) {
    return [](const CommandFacts&) { return true; };
  }
  if (call.size() != 5 || !is_word(call[2], "FILTERBY")) {
    call.syntax_error();
    return std::nullopt;
  }
  if (is_word(call[3], "MODULE")) {
    return [](const CommandFacts&) { return false; };
  }
  if (is_word(call[3], "ACLCAT")) {
    return [category = "@" + lower(call[4])](const CommandFacts& facts) {
      return has_category(facts, category);
    };
  }
  if (is_word(call[3], "PATTERN")) {
    if (!call.pattern_fits(call[4])) {
      return std::nullopt;
    }
    return [glob = Glob(lower(call[4]))](const CommandFacts& facts) {
      return glob.matches(facts.name);
    };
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
  const auto add_if_wanted = [&](const CommandFacts& facts) {
    if ((*wanted)(facts)) {
      names.push_back(facts.name);
    }
  };
  for (const CommandFacts* facts : existing(call)) {
    add_if_wanted(*facts);
    for (const CommandFacts* sub : existing_subcommands(call, *facts)) {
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
  const CommandFacts* facts = nullptr;
  std::span<const std::string_view> args;
  std::vector<std::size_t> keys;
};

std::optional<Request> request(const Call& call) {
  Request parsed;
  parsed.args = call.args.subspan(2);
  const Command* command = call.server.registry().find(parsed.args[0]);
  if (command != nullptr && !command->facts->subcommands.empty() && parsed.args.size() > 1) {
    command = call.server.registry().find_subcommand(*command, parsed.args[1]);
  }
  if (command == nullptr) {
    call.reply.error("ERR Invalid command specified");
    return std::nullopt;
  }
  parsed.facts = command->facts;
  if (!takes_keys(*parsed.facts)) {
    call.reply.error("ERR The command has no key arguments");
    return std::nullopt;
  }
  if (!parsed.facts->takes(parsed.args.size())) {
    call.reply.error("ERR Invalid number of arguments specified for command");
    return std::nullopt;
  }
  auto keys = keys_of(*parsed.facts, parsed.args);
  if (!keys && !parsed.facts->has(flag::no_mandatory_keys)) {
    call.reply.error("ERR Invalid arguments specified for command");
    return std::nullopt;
  }
  parsed.keys = std::move(keys).value_or(std::vector<std::size_t>{});
  // Redis then searches in another way and lists the destination last.
  const std::size_t count_place = key_count_place(*parsed.facts);
  if (count_place > 0 && parsed.facts->first_key > 0 && !parsed.keys.empty() &&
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
  const std::size_t count_place = key_count_place(*request.facts);
  if (count_place > 0 && !parse_integer(request.args[count_place])) {
    return "";
  }
  if (const auto flags = key_flags_by_options(*request.facts, request.args)) {
    return *flags;
  }
  const KeyFlags flags = key_flags(*request.facts);
  const bool is_first = std::cmp_equal(place, request.facts->first_key);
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
