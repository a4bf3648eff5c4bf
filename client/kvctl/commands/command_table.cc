#include "client/kvctl/commands/command_table.h"

#include <algorithm>
#include <array>
#include <limits>

#include "client/kvctl/commands/command_lists.h"
#include "common/text/nearest.h"

namespace starling::cli {
namespace {

const std::array<OptionSpec, 14>& globals() {
  static const std::array<OptionSpec, 14> table{{
      {"-n,--node", "ADDR[,ADDR]",
       "node to talk to, host:port (127.0.0.1:7001, or $KVCTL_NODE); "
       "the next one if it does not answer"},
      {"--profile", "NAME",
       "take the node, TLS files and login from this profile ($KVCTL_PROFILE)"},
      {"-o,--output", "text|json", "output format; json prints one document per line"},
      {"-t,--timeout", "TIME", "timeout, such as 10s or 500ms (5s)"},
      {"--db", "N", "database 0 to 255 (0)"},
      {"--all-shards", "", "run the command for every shard, and fail if one is missed"},
      {"--tls-ca", "FILE", "ca.crt of the cluster; turns TLS on ($KVCTL_TLS_CA)"},
      {"--tls-cert", "FILE", "client certificate for mutual TLS ($KVCTL_TLS_CERT)"},
      {"--tls-key", "FILE", "its private key ($KVCTL_TLS_KEY)"},
      {"--user", "NAME",
       "log in as this user, with the password from $KVCTL_PASSWORD or a prompt ($KVCTL_USER)"},
      {"--password-file", "FILE",
       "file with the password in its first line; without --user, for the default user "
       "($KVCTL_PASSWORD_FILE)"},
      {"--trace", "",
       "record this command as a trace and print its id; it continues that of $TRACEPARENT, with "
       "$BAGGAGE"},
      {"--raw", "", "do not escape bytes on a terminal"},
      {"-h,--help", "", "explain this command"},
  }};
  return table;
}

const std::vector<CommandSpec>& table() {
  static const std::vector<CommandSpec> commands = [] {
    std::vector<CommandSpec> all;
    for (const auto& list : {value_commands(), bulk_commands(), backup_commands(), feed_commands(),
                             cluster_commands(), learning_commands()}) {
      all.insert(all.end(), list.begin(), list.end());
    }
    return all;
  }();
  return commands;
}

}  // namespace

std::span<const CommandSpec> command_table() { return table(); }
std::span<const OptionSpec> global_options() { return globals(); }

const CommandSpec* find_command(std::string_view name) {
  const auto found = std::ranges::find(table(), name, &CommandSpec::name);
  return found == table().end() ? nullptr : &*found;
}

std::vector<std::string> command_names() {
  std::vector<std::string> names;
  for (const CommandSpec& command : table()) {
    if (!command.hidden) {
      names.emplace_back(command.name);
    }
  }
  return names;
}

// `ttl` and `hlen` are commands of Redis, not misspellings of `del` and `hdel`.
std::string likely_command(const std::string& word) {
  constexpr auto removing = std::to_array<std::string_view>({"del", "hdel", "set-rem", "forget"});
  std::string near = nearest(word, command_names());
  const bool is_evident =
      word.starts_with(near) || near.starts_with(word) || std::ranges::is_permutation(word, near);
  return is_evident || std::ranges::count(removing, near) == 0 ? near : "";
}

std::optional<std::string> check_arguments(const CommandSpec& command,
                                           const std::vector<std::string>& args) {
  std::size_t min = 0;
  std::size_t max = command.positionals.size();
  for (const Positional& positional : command.positionals) {
    min += positional.optional ? 0 : 1;
    if (positional.repeated) {
      max = std::numeric_limits<std::size_t>::max();
    }
  }
  if (args.size() < min) {
    return std::string(command.positionals[args.size()].name) + " is missing";
  }
  if (args.size() > max) {
    return "'" + args[max] + "' is one argument too many; quote values that contain spaces";
  }
  return std::nullopt;
}

}  // namespace starling::cli
