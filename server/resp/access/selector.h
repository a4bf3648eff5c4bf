// One set of permissions of a user: commands, and the keys and channels for which they hold.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"
#include "common/text/glob.h"
#include "server/resp/access/command_catalog.h"

namespace starling::resp {

// The reason why a request is refused. If several selectors refuse it, the greatest reason is told.
enum class Denial : std::uint8_t { none, command, key, channel };
struct Verdict {
  Denial denial = Denial::none;
  std::size_t place = 0;  // of the key or channel in the request
};

// The arguments of a request, with its keys once a selector has asked for them.
class AccessRequest {
 public:
  AccessRequest(const CommandInfo& info, std::span<const std::string_view> args)
      : info(info), args(args) {}
  struct Key {
    std::size_t place;
    KeyUse use;
  };
  [[nodiscard]] const std::vector<Key>& keys();

  const CommandInfo& info;
  std::span<const std::string_view> args;

 private:
  bool looked_ = false;
  std::vector<Key> keys_;
};

class Selector {
 public:
  [[nodiscard]] static Selector everything();

  // Applies one rule, for example "+@read", "~user:*" or "resetchannels". The error has the words
  // of Redis.
  [[nodiscard]] Expected<void> apply(std::string_view rule);

  [[nodiscard]] Verdict check(AccessRequest& request) const;
  [[nodiscard]] bool allows_everything() const {
    return all_commands_ && all_keys_ && all_channels_;
  }
  [[nodiscard]] bool allows_all_keys(KeyUse use) const;  // by ~*, %R~* or %W~*
  [[nodiscard]] bool allows_key(std::string_view key, KeyUse use) const;
  // True if the command is allowed only with some first arguments, as by "+select|0".
  [[nodiscard]] bool limits_first_argument(const CommandInfo& info) const;
  // `is_pattern`: a pattern must be among the rules, letter by letter.
  [[nodiscard]] bool allows_channel(std::string_view channel, bool is_pattern) const;

  // Rules that make the same selector.
  [[nodiscard]] std::string describe_commands() const;  // "-@all +get"
  [[nodiscard]] std::string describe_keys() const;      // "~a:* %R~b:*"
  [[nodiscard]] std::string describe_channels() const;  // "&news"
  [[nodiscard]] std::string describe() const;           // all of them, as ACL LIST does

  // Allows at most what both allow. Of two patterns the narrower one stays; if neither contains the
  // other, none does.
  [[nodiscard]] static Selector common_part(const Selector& a, const Selector& b);
  friend bool operator==(const Selector& a, const Selector& b) {
    return a.describe() == b.describe();
  }

 private:
  struct Pattern {
    explicit Pattern(std::string_view rule) : text(rule), glob(rule) {}
    [[nodiscard]] bool allows(KeyUse use) const {
      return (reads || !use.reads) && (writes || !use.writes);
    }
    std::string text;
    Glob glob;
    bool reads = true;
    bool writes = true;
  };
  using Patterns = std::vector<Pattern>;
  using Result = Expected<void>;

  [[nodiscard]] Result add_keys(std::string_view rule);
  [[nodiscard]] Result add_channels(std::string_view rule);
  [[nodiscard]] Result change_commands(std::string_view rule);
  [[nodiscard]] Result allow_first_argument(std::string_view rule);
  void set(const CommandSet& commands, bool allowed);
  [[nodiscard]] bool allows_command(const AccessRequest& request) const;
  [[nodiscard]] bool allows_first_argument(std::size_t command, std::string_view argument) const;
  [[nodiscard]] static Patterns common_part(const Patterns& a, bool all_a, const Patterns& b,
                                            bool all_b);

  bool all_commands_ = false;
  bool all_keys_ = false;
  bool all_channels_ = false;
  CommandSet commands_;
  // "+select|0" allows a command only with this first argument. No such command is in `commands_`.
  std::map<std::size_t, std::vector<std::string>> first_arguments_;
  Patterns keys_;
  Patterns channels_;
};

}  // namespace starling::resp
