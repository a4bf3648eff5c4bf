// Prints docs/reference/commands.md from the command table. With --check FILE it reports whether
// the file is up to date.
#include <algorithm>
#include <array>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/resp/call.h"
#include "server/resp/table/command_notes.h"
#include "server/resp/table/command_table.h"
#include "tests/server/resp/generated_text.h"

namespace {

using starling::resp::CommandInfo;
using starling::resp::Group;

constexpr std::array groups{
    std::pair{Group::string, "Strings and counters"},
    std::pair{Group::generic, "Keys"},
    std::pair{Group::hash, "Hashes"},
    std::pair{Group::set, "Sets"},
    std::pair{Group::list, "Lists"},
    std::pair{Group::sorted_set, "Sorted sets"},
    std::pair{Group::stream, "Streams"},
    std::pair{Group::bitmap, "Bitmaps"},
    std::pair{Group::hyperloglog, "HyperLogLogs"},
    std::pair{Group::geo, "Geo"},
    std::pair{Group::transactions, "Transactions"},
    std::pair{Group::pubsub, "Pub/sub"},
    std::pair{Group::connection, "Connections"},
    std::pair{Group::server, "Server"},
    std::pair{Group::scripting, "Scripting"},
    std::pair{Group::cluster, "Redis Cluster"},
    std::pair{Group::starling, "Commands of Starling"},
};

constexpr std::string_view introduction =
    R"(# Redis commands

`build/bin/command_docs` makes this page from the command table (`server/resp/command_rows/`, `command_notes.cc`); do not edit it. Names, arguments and
*since* are those of Redis 7.0.15, or of Starling for its own commands. [redis-compatibility.md](redis-compatibility.md) lists the differences from Redis.

A node that is cut off from others answers every command. The last column says what that means for the result; [merge-rules.md](merge-rules.md) has the rules for
each pair of concurrent commands.

Arguments in square brackets are optional, and `|` separates alternatives. A unit is `M`, `KM`, `FT` or `MI`.

Costs: N is the number of given or stored elements, C of returned or changed ones, and M the size of the sorted set or of the other value. A sorted set builds its
order, in O(M log M), when a command first needs it, and keeps it while it is used.
)";

// Escapes text for a cell of a Markdown table.
std::string escaped(std::string_view text) {
  std::string out;
  for (const char c : text) {
    out += c == '|' ? "\\|" : std::string(1, c);
  }
  return out;
}

std::string row(const CommandInfo& facts) {
  std::string call = starling::resp::upper_case(facts.name);
  std::ranges::replace(call, '|', ' ');
  if (!facts.arguments.empty()) {
    call += " " + std::string(facts.arguments);
  }
  const auto& notes = starling::resp::notes_of(facts);
  return "| `" + escaped(call) + "` | " + std::string(facts.since) + " | " +
         std::string(facts.summary) + " | " + escaped(notes.complexity) + " | " +
         std::string(notes.when_cut_off) + " |\n";
}

std::string document() {
  std::string text(introduction);
  for (const auto& [group, title] : groups) {
    text += "\n## " + std::string(title) + "\n\n";
    text += "| Command | Since | Summary | Cost | When cut off |\n|---|---|---|---|---|\n";
    std::vector<const CommandInfo*> commands;
    for (const CommandInfo& facts : starling::resp::command_table()) {
      if (facts.group != group) {
        continue;
      }
      if (facts.subcommands.empty()) {
        commands.push_back(&facts);
      }
      for (const CommandInfo& subcommand : facts.subcommands) {
        commands.push_back(&subcommand);
      }
    }
    std::ranges::sort(commands, {}, [](const CommandInfo* facts) { return facts->name; });
    for (const CommandInfo* facts : commands) {
      text += row(*facts);
    }
  }
  return text;
}

// A group without a title would be missing on the page without a word.
bool every_group_has_a_title() {
  return std::ranges::all_of(starling::resp::command_table(), [](const CommandInfo& facts) {
    return std::ranges::any_of(groups, [&](const auto& one) { return one.first == facts.group; });
  });
}

}  // namespace

int main(int count, char** words) {
  if (!every_group_has_a_title()) {
    std::fputs("a group of commands has no title in tests/server/resp/command_docs.cc\n", stderr);
    return 2;
  }
  return starling::test::print_or_check(
      count, words, document(),
      "`build/bin/command_docs > docs/reference/commands.md` makes it anew");
}
