// The options that all kinds of imports have in common.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <memory>
#include <optional>
#include <string>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/migrate/load/cluster_loader.h"
#include "client/kvctl/migrate/load/selection.h"
#include "client/kvctl/redis/redis_connection.h"
#include "client/kvctl/redis/redis_part.h"

namespace starling::cli {

struct ImportOptions {
  Selection selection;
  KeyLoader::Options loader;
  std::shared_ptr<Shards> shards;  // that get the keys
};

// The overview of the addressed node; empty if it does not answer, or refuses it.
[[nodiscard]] StatusView status_of_node(Session& session);
// True if the server is a member of the session's cluster or shard.
[[nodiscard]] bool is_member(migration::RedisConnection& redis, Session& session);
// The setting of a journal. Another node, or this one with a new directory, may lack the earlier
// keys.
[[nodiscard]] std::string journal_setting(const Invocation& call, const ImportOptions& options);

enum class ImportSource : std::uint8_t { server, followed, dump, commands, text };
// The failure for an option that an import from this source would not use. `commands` is an
// append-only file, and `text` has lines of an export, JSON or a table.
[[nodiscard]] std::optional<Failure> unused_option(const Invocation& call, ImportSource source);

// Asks the node for the shards, unless it is a dry run.
[[nodiscard]] std::expected<ImportOptions, Failure> import_options(Session& session,
                                                                   const Invocation& call);
[[nodiscard]] std::expected<migration::RedisServer, Failure> redis_server(const Invocation& call,
                                                                          std::string_view option);

inline constexpr std::chrono::milliseconds redis_timeout{60'000};  // for one reply of a Redis
[[nodiscard]] std::int64_t unix_ms();

[[nodiscard]] Failure import_usage(std::string what);
[[nodiscard]] Failure import_failure(std::string what, std::string advice = {});

// Puts the parts of wanted keys into the loader.
class Intake {
 public:
  Intake(const Selection& selection, ClusterLoader& loader)
      : selection_(selection), loader_(loader) {}

  // False if the loader has failed.
  bool take(migration::RedisPart part);
  [[nodiscard]] const migration::LeftOut& left_out() const { return left_out_; }

 private:
  const Selection& selection_;
  ClusterLoader& loader_;
  migration::LeftOut left_out_;
};

// The result of an import or export, for people and for scripts.
struct Summary {
  std::string_view done = "imported";         // or "exported"
  std::uint64_t keys = 0;                     // that were written
  std::optional<std::uint64_t> keys_there{};  // that the source has, as far as they were wanted
  migration::LeftOut left_out{};
};
int report(const Globals& globals, const Summary& summary);
// The same for an import, which fails if --strict is given and data was left out.
int report(const Globals& globals, const ImportOptions& options, const Summary& summary);
[[nodiscard]] std::optional<Failure> strict_failure(const ImportOptions& options,
                                                    const migration::LeftOut& left_out);
inline constexpr const char* expired_key = "key whose time is over";  // is no loss
inline constexpr const char* refused_earlier =
    "refusal in an earlier run, perhaps of a key that this run counts, too; an import without "
    "--journal names all";
// The exit code of an import that has come to its end: not 0 if a key was not written.
[[nodiscard]] int exit_after(const Globals& globals, const migration::LeftOut& left_out);
void print_left_out(const migration::LeftOut& left_out);                // a line for each reason
[[nodiscard]] std::string json_of(const migration::LeftOut& left_out);  // "left_out":{"reason":2}

}  // namespace starling::cli
