// A command of kvctl: its specification, its invocation, and the session in which it runs.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <starling/client.h>

#include "common/error.h"
#include "wire/shard/routes.h"

namespace starling::cli {

// docs/reference/kvctl.md documents these codes, and scripts depend on them.
enum ExitCode : int {
  exit_ok = 0,
  exit_failed = 1,
  exit_usage = 2,
  exit_not_found = 3,
  exit_cannot_connect = 4,
  exit_timeout = 5,
  exit_unhealthy = 6,  // or the members did not converge in time
  exit_refused = 7,    // by a policy or a limit
  exit_wrong_type = 8,
  exit_member_unreachable = 9,  // all reachable members agree, but some are not reachable
};

struct Globals {
  std::vector<std::string> nodes;
  bool json = false;
  bool raw = false;
  std::optional<std::chrono::milliseconds> timeout;  // the value of --timeout
  std::uint8_t db = 0;
  std::optional<Tls> tls;
  std::string user;  // empty: no login
  std::string password;
  std::optional<Trace> trace;         // --trace
  std::optional<shard::Claim> shard;  // the shard of `nodes`; if set, no request leaves them

  [[nodiscard]] std::chrono::milliseconds timeout_or(std::chrono::milliseconds usual) const {
    return timeout.value_or(usual);
  }
};

// A parsed command line.
struct Invocation {
  const struct CommandSpec* command = nullptr;
  std::vector<std::string> args;
  std::map<std::string, std::string, std::less<>> options;  // "--limit" -> "10"; flags -> ""

  [[nodiscard]] bool has(std::string_view option) const { return options.contains(option); }
  [[nodiscard]] std::string option(std::string_view name, std::string_view otherwise = "") const {
    const auto found = options.find(name);
    return found == options.end() ? std::string(otherwise) : found->second;
  }
};

// The program that --kvd names, or else the kvd beside this program.
[[nodiscard]] std::string find_kvd(const Invocation& call);

// The context of a command: the global options, and a client that is created at its first use.
class Session {
 public:
  explicit Session(Globals globals) : globals_(std::move(globals)) {}
  [[nodiscard]] const Globals& globals() const { return globals_; }
  // The client keeps the nodes, the timeout and the login with which it was created.
  void set_globals(Globals globals) { globals_ = std::move(globals); }
  // Later requests come from this user, over a new connection.
  void log_in(std::string user, std::string password);
  // The client uses only the nodes of -n, tries each once, and gives up after --timeout.
  [[nodiscard]] Options client_options() const;
  Client& client();
  // True if a Starling node has answered the handshake.
  [[nodiscard]] bool greeted() const { return client_ && !client_->connected_to().empty(); }
  // Those that the session reaches.
  [[nodiscard]] const shard::Slots& slots() const;
  // For messages, for example "127.0.0.1:7001".
  [[nodiscard]] std::string where() const;

  // The port for Redis clients, as the node has named it last. After AUTH the user may lack the
  // right to ask for it.
  std::string redis_address;
  std::string shard_name;  // from the same answer; empty if the node has all slots

 private:
  Globals globals_;
  std::unique_ptr<Client> client_;
};

enum class ArgKind : std::uint8_t { text, key, file, word };  // tells completion what to offer
struct Positional {
  std::string_view name;
  ArgKind kind = ArgKind::text;
  bool optional = false;
  bool repeated = false;     // only for the last argument
  std::string_view words{};  // for ArgKind::word: "on off"
};
struct OptionSpec {
  std::string_view name;   // "-o,--output" or "--limit"
  std::string_view value;  // the type of its value, for the help; empty for a flag
  std::string_view help;
};

// The form in which the answer of a data command is printed.
enum class Show : std::uint8_t { value, done, number, yes_no, on_off, list, fields, type };

// The part of a cluster with shards that a command covers.
enum class Scope : std::uint8_t {
  fixed,    // its keys, or the addressed node; --all-shards is refused
  node,     // the addressed node; --all-shards repeats the command at a member of each shard
  shard,    // the same, but without --all-shards a note says that other shards are left out
  cluster,  // the command itself reaches all shards
};

struct CommandSpec {
  std::string_view name;
  std::string_view group;
  std::string_view summary;
  std::vector<Positional> positionals;
  std::vector<OptionSpec> options;
  std::string_view details;   // in paragraphs
  std::string_view examples;  // one per line
  // Exactly one of these is set. `run` executes the command. `build` returns requests to send, so
  // that the command can also be part of a batch.
  int (*run)(Session&, const Invocation&) = nullptr;
  Expected<std::vector<Command>> (*build)(const std::vector<std::string>& args,
                                          std::uint8_t db) = nullptr;
  Show show = Show::done;
  bool hidden = false;
  bool takes_all = false;           // options behind its name are arguments, too
  bool takes_options_once = false;  // otherwise the last value of an option counts
  Scope scope = Scope::fixed;

  // Its VALUE is optional only because --file may give it.
  [[nodiscard]] bool needs_value() const { return name == "set" || name == "json-set"; }
};

}  // namespace starling::cli
