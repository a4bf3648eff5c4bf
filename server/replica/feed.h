// The change feed: the ops of the log that a cursor has not passed yet (R13).
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>

#include "server/replica/feed_cursor.h"
#include "server/replica/log_truncation.h"
#include "server/replica/replication/replicator.h"
#include "server/replica/replication/seals/sealed_origins.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// It keeps nothing for a reader, and no floor of the log: a gap shows while the log is read,
// because the dots of an origin are consecutive.
// Runs on: main thread.
class Feed {
 public:
  struct Refusal {
    enum class Kind : std::uint8_t { behind, expired, foreign, storage };
    Kind kind;
    std::string message;
  };
  // Gets each op in the scope. After a false result the read ends behind this op.
  using Visit = std::function<bool(const Op&)>;

  Feed(const Store& store, Group& group, const Replicator& replicator, const SealedOrigins& ends,
       LogTruncation& truncation)
      : store_(store),
        group_(group),
        replicator_(replicator),
        ends_(ends),
        truncation_(truncation) {}

  // A cursor behind all present changes.
  [[nodiscard]] FeedCursor end(Now now);
  // Makes the cursor one of this node, with V as `seen`, if this node may continue from it (R13.2).
  [[nodiscard]] std::expected<void, Refusal> adopt(FeedCursor& cursor, Now now);
  // Advances an adopted cursor, by a bounded part of the log (R13.3).
  [[nodiscard]] std::expected<void, Refusal> read(FeedCursor& cursor, const FeedScope& scope,
                                                  const Visit& visit) const;
  // If so, no reader may learn about keys here: it would take a lost key for a deleted one (R13.2).
  [[nodiscard]] bool is_state_corrupt() const;
  [[nodiscard]] FeedWaits& waits() { return group_.observers().feed_waits(); }

  // The log position of the first entry that `position` lacks.
  [[nodiscard]] StoreResult<std::uint64_t> first_record(const VersionVector& position) const;
  // True if the log still has the next entry of each origin. It may have a later gap.
  [[nodiscard]] StoreResult<bool> reaches(const VersionVector& position) const;

 private:
  [[nodiscard]] const shard::Claim* claim() const;
  [[nodiscard]] bool knows_writers(const FeedCursor& cursor) const;
  [[nodiscard]] std::optional<Refusal> check_shard(const FeedCursor& cursor) const;
  [[nodiscard]] bool has_ended(const Origin& origin) const;
  [[nodiscard]] bool has_lost_writes(const VersionVector& seen) const;
  [[nodiscard]] std::optional<Refusal> check_seen(const VersionVector& seen) const;
  [[nodiscard]] VersionVector last_ops() const;
  [[nodiscard]] StoreResult<std::optional<Record>> record_at(std::uint64_t position) const;

  const Store& store_;
  Group& group_;
  const Replicator& replicator_;
  const SealedOrigins& ends_;
  LogTruncation& truncation_;
};

}  // namespace starling::replica
