#include "server/resp/table/command_table.h"

#include <algorithm>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include "server/resp/commands/families.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

// Visits every command and subcommand. Also passes the container of a subcommand, else null.
template <typename Visit>
void for_each_command(const Visit& visit) {
  for (const CommandInfo& command : command_table()) {
    visit(command, nullptr);
    for (const CommandInfo& subcommand : command.subcommands) {
      visit(subcommand, &command);
    }
  }
}

const CommandInfo& command(std::string_view name) {
  const CommandInfo* found = find_command(name);
  REQUIRE_MESSAGE(found != nullptr, name);
  return *found;
}

TEST_CASE("every command is found by its name, in any case") {
  for (const CommandInfo& facts : command_table()) {
    std::string loud(facts.name);
    std::ranges::transform(loud, loud.begin(), [](char c) {
      return c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
    });
    CHECK(find_command(facts.name) == &facts);
    CHECK(find_command(loud) == &facts);
    for (const CommandInfo& subcommand : facts.subcommands) {
      CHECK(find_subcommand(facts, loud = subcommand.name.substr(facts.name.size() + 1)) ==
            &subcommand);
    }
  }
  CHECK(find_command("GeT") == find_command("get"));
  CHECK(find_subcommand(command("config"), "GeT") == find_subcommand(command("config"), "get"));
}

TEST_CASE("an unknown command is not found") {
  using std::string_view_literals::operator""sv;
  for (const std::string_view name : {""sv, "gett"sv, "ge"sv, "get "sv, "get\0"sv, "config|get"sv,
                                      "xad"sv, "crdt"sv, "\xc7\xc5\xd4"sv, "[get"sv, "{et"sv}) {
    CHECK_MESSAGE(find_command(name) == nullptr, name);
  }
  CHECK(find_command(std::string(1 << 20, 'g')) == nullptr);
  CHECK(find_subcommand(command("config"), "") == nullptr);
  CHECK(find_subcommand(command("get"), "get") == nullptr);
}

TEST_CASE("names are unique, in lower case, and a subcommand's begins with its container's") {
  std::set<std::string_view> names;
  for_each_command([&](const CommandInfo& facts, const CommandInfo* container) {
    CAPTURE(facts.name);
    CHECK(names.insert(facts.name).second);
    CHECK(std::ranges::none_of(facts.name, [](char c) { return c >= 'A' && c <= 'Z'; }));
    const std::string prefix = container == nullptr ? "" : std::string(container->name) + '|';
    CHECK(facts.name.starts_with(prefix));
    CHECK(facts.name.find('|', prefix.size()) == std::string_view::npos);
    CHECK((container == nullptr || facts.subcommands.empty()));
  });
}

TEST_CASE("the facts of one command agree with each other") {
  for_each_command([](const CommandInfo& facts, const CommandInfo* container) {
    CAPTURE(facts.name);
    const int min_parts = facts.arity < 0 ? -facts.arity : facts.arity;
    CHECK(min_parts >= (container == nullptr ? 1 : 2));
    CHECK_FALSE((facts.has(flag::write) && facts.has(flag::readonly)));
    CHECK((!facts.has(flag::denyoom) || facts.has(flag::write)));
    CHECK((facts.keys.first == 0) == (facts.keys.last == 0));
    CHECK((facts.keys.first == 0) == (facts.keys.step == 0));
    const bool may_have_none = facts.name == "sunsubscribe";
    CHECK((facts.keys.first < min_parts || may_have_none));
    CHECK(facts.keys.last < min_parts);
    CHECK_FALSE(facts.summary.empty());
    CHECK_FALSE(facts.summary.ends_with('.'));
    CHECK((facts.group == Group::starling || facts.since <= "7.0.15" || facts.since >= "7.2"));
    // The syntax line has at least as many words as the arity requires.
    if (facts.arity > 0) {
      const auto words = facts.arguments.empty() ? 0 : std::ranges::count(facts.arguments, ' ') + 1;
      CHECK(words + (container == nullptr ? 1 : 2) == facts.arity);
    }
  });
}

TEST_CASE("arity counts the name, and its sign says whether more may follow") {
  CHECK(command("get").takes(2));
  CHECK_FALSE(command("get").takes(1));
  CHECK_FALSE(command("get").takes(3));
  CHECK_FALSE(command("mget").takes(1));
  CHECK(command("mget").takes(2));
  CHECK(command("mget").takes(2000));
  CHECK_FALSE(command("get").takes(0));
}

// These facts come from the expectations of clients, not from the dump that gave the table its
// content.
TEST_CASE("facts that clients rely on") {
  const CommandInfo& mset = command("MSET");
  CHECK(mset.arity == -3);
  CHECK(mset.flags == (flag::write | flag::denyoom | flag::on_data | flag::one_entry));
  CHECK(mset.keys.first == 1);
  CHECK(mset.keys.last == -1);
  CHECK(mset.keys.step == 2);
  CHECK(mset.group == Group::string);
  CHECK(mset.since == "1.0.1");

  const CommandInfo& zunionstore = command("ZUNIONSTORE");
  CHECK(zunionstore.arity == -4);
  CHECK(zunionstore.keys.first == 1);
  CHECK(zunionstore.keys.last == 1);
  CHECK(zunionstore.has(flag::movablekeys));

  CHECK(command("EVAL").has(flag::movablekeys));
  CHECK(command("ZINTER").keys.first == 0);
  CHECK(command("WATCH").keys.last == -1);
  CHECK(command("SHUTDOWN").has(flag::no_multi));
  CHECK(command("HELLO").has(flag::no_auth));
  CHECK(command("SUBSCRIBE").has(flag::pubsub));
  CHECK(command("SMEMBERS").reply == ReplyShape::set);
  CHECK(command("CRDT.WHY").group == Group::starling);

  const CommandInfo* encoding = find_subcommand(command("OBJECT"), "ENCODING");
  REQUIRE(encoding != nullptr);
  CHECK(encoding->arity == 3);
  CHECK(encoding->keys.first == 2);
}

TEST_CASE("every row is in the table, and has a handler or subcommands") {
  for (const auto family : command_families) {
    for (const CommandInfo& row : family()) {
      CAPTURE(row.name);
      const CommandInfo* const found = find_by_full_name(row.name);
      REQUIRE(found != nullptr);
      CHECK((found->run == row.run));
      CHECK((found->run != nullptr || !found->subcommands.empty()));
      CHECK(takes_keys(row) == !row.keys.flags.empty());
      CHECK(row.has(flag::movablekeys) == (row.keys.search != KeySearch::none));
    }
  }
}

TEST_CASE("the table keeps the released order, on which the digest of users depends") {
  CHECK(find_command("zadd") < find_command("zrange"));  // their rows are in different files
  CHECK(find_command("zrange") < find_command("zrem"));
  CHECK(find_by_full_name("client|getredir") < find_by_full_name("client|getname"));
}

TEST_CASE("every command says what it costs") {
  for_each_command([](const CommandInfo& facts, const CommandInfo*) {
    CAPTURE(facts.name);
    CHECK_FALSE(facts.complexity.empty());
  });
}

TEST_CASE("flags, groups and shapes have names of their own") {
  std::set<std::string_view> names;
  std::uint64_t flags = 0;
  for (const FlagName& name : flag_names) {
    CHECK(names.insert(name.name).second);
    CHECK((flags & name.flag) == 0);
    flags |= name.flag;
  }
  CHECK(flags == flag::on_data - 1);  // all of Redis, and none of ours
  std::set<std::string_view> groups;
  for_each_command([&](const CommandInfo& facts, const CommandInfo*) {
    groups.insert(group_name(facts.group));
    CHECK_FALSE(reply_shape_name(facts.reply).empty());
  });
  CHECK(groups == std::set<std::string_view>{
                      "string", "generic", "hash", "set", "list", "sorted-set", "stream", "json",
                      "bitmap", "hyperloglog", "geo", "transactions", "pubsub", "connection",
                      "server", "scripting", "cluster", "starling"});
}

}  // namespace
}  // namespace starling::resp
