// The commands and categories that the rules of users name, as sets.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "server/resp/table/command_table.h"

namespace starling::resp {

// A set of commands and subcommands by their numbers in CommandCatalog.
using CommandSet = std::bitset<1024>;
// Only +@all adds this number: commands that later versions have.
inline constexpr std::size_t later_commands = 1023;

// How a command uses a key.
struct KeyUse {
  bool reads = false;
  bool writes = false;
  bool is_key = true;  // false: SPUBLISH names a channel in the place of a key
};

// Immutable.
class CommandCatalog {
 public:
  struct Category {
    std::string_view name;  // without "@"
    CommandSet members;
    CommandSet reach;  // the members and the subcommands of these
  };

  [[nodiscard]] static const CommandCatalog& get();

  // In the order of the table, each command before its subcommands.
  [[nodiscard]] std::span<const CommandInfo* const> commands() const { return commands_; }
  [[nodiscard]] std::size_t number(const CommandInfo& info) const;
  // The command and its subcommands.
  [[nodiscard]] CommandSet reach(const CommandInfo& info) const;

  // In the order of ACL CAT.
  [[nodiscard]] std::span<const Category> categories() const { return categories_; }
  [[nodiscard]] const Category* category(std::string_view name) const;

  // The use of the key at `place` in the request.
  [[nodiscard]] KeyUse use_of_key(const CommandInfo& info, std::span<const std::string_view> args,
                                  std::size_t place) const;

 private:
  CommandCatalog();

  struct Uses {
    KeyUse first;
    KeyUse others;
  };
  std::vector<const CommandInfo*> commands_;
  std::vector<std::size_t> tops_;  // the numbers of the table's commands, in its order
  std::vector<std::pair<const CommandInfo*, std::size_t>> subcommands_;  // sorted
  std::vector<Uses> uses_;                                               // by number
  std::vector<Category> categories_;
};

}  // namespace starling::resp
