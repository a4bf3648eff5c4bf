// Writes keys from a Redis into a node. Each key replaces the node's key of the same name.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <future>
#include <optional>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include <boost/unordered/unordered_flat_set.hpp>
#include <starling/client.h>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/migrate/load/packed_commands.h"
#include "client/kvctl/redis/redis_part.h"

namespace starling::cli {

// The options of a client that waits while the node restarts.
[[nodiscard]] Options retrying_client(const Session& session, std::chrono::milliseconds retry_for);

// Waits for the answer of the node; after `is_stopped`, which may be empty, for 5 s at most.
[[nodiscard]] Result<Reply> await_reply(std::future<Result<Reply>> reply,
                                        const std::function<bool()>& is_stopped);

// Adds to the advice of a failure what the same command does after it. That a write may have been
// applied does not matter then.
void add_advice(Failure& failure, const Error& error, std::string_view next_run);

// True if the node will never take this request, because of the data in it.
[[nodiscard]] bool is_about_data(const Error& error);

// True if the command is one of Redis with this name, and the node has given this raw answer.
[[nodiscard]] bool has_answer(const Command& command, const Value& value, std::string_view name,
                              std::string_view answer);

// For a dry run: names a key or a value that a node with the usual limits would refuse.
void note_usual_limits(const std::string& key, std::span<const std::string> items,
                       migration::LeftOut& left_out);
void note_usual_limits(const std::string& key, const Command& command,
                       migration::LeftOut& left_out);

// The loader sends atomic batches, several at a time. Each batch has an operation id, so that a
// retry is applied once. Loading is idempotent: a second load of the same keys changes nothing. If
// the node refuses a batch because of its data, the loader sends its keys one by one, and leaves
// out those that are refused alone.
class KeyLoader {
 public:
  struct Options {
    std::chrono::milliseconds retry_for{60'000};
    bool ignore_ttl = false;
    bool is_strict = false;              // stop at the first key that is refused
    bool is_dry = false;                 // send nothing, and only count
    std::uint64_t keys_a_second = 0;     // at most; 0: as many as possible
    std::function<bool()> is_stopped{};  // by a signal; may be empty
  };
  // `pace` is called before each batch, and waits if the import is too fast.
  KeyLoader(Session& session, const Options& options, std::function<void()> pace);

  // False if the loader has failed. All later calls fail, too.
  bool add(migration::RedisPart part);
  // Calls `then` once the node has acknowledged everything that was added before.
  void when_loaded(std::function<void()> then);
  // Waits until everything is loaded. The loader can be used again afterwards.
  [[nodiscard]] std::optional<Failure> finish();

  [[nodiscard]] std::uint64_t refused_keys() const { return refused_.size(); }
  [[nodiscard]] const migration::LeftOut& left_out() const { return left_out_; }

 private:
  struct Batch {
    std::vector<Command> commands;
    std::vector<std::uint64_t> names;  // hashes of the keys in the batch
    std::size_t words = 0;
    std::size_t bytes = 0;
    std::vector<std::function<void()>> then;
  };
  struct UnderWay {
    Batch batch;  // without its commands
    PackedCommands commands;
    std::future<Result<Reply>> reply;
  };

  void add_commands(migration::RedisPart part, std::uint8_t db);
  void note_replies(const std::vector<Command>& commands, const Reply& reply);
  void send();
  void settle();
  void load_apart(std::vector<Command> commands);
  bool load_key(std::vector<Command> commands);
  bool load_items(Command command);
  // False if the node refuses the commands because of their data.
  bool load(const std::vector<Command>& commands);
  void fail(const std::vector<Command>& commands, const Error& error);

  Session& session_;
  Options options_;
  Client client_;
  std::unordered_set<std::uint64_t> refused_;  // hashes of keys
  migration::LeftOut left_out_;
  std::string reason_;               // why the node refused the last request
  std::uint64_t refused_items_ = 0;  // of the key that is loaded apart
  Batch batch_;
  std::deque<UnderWay> under_way_;
  boost::unordered_flat_set<std::uint64_t> names_;  // of all unanswered batches
  std::function<void()> pace_;
  std::optional<Failure> failure_;
};

}  // namespace starling::cli
