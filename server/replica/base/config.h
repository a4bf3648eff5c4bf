// How one replica is set up. The shell fills it from the flags of `kvd`.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/base/eviction_policy.h"
#include "wire/shard/slots.h"

namespace starling::replica {

enum class SyncMode : std::uint8_t { os, everysec, always };

// The part of the configuration that can change while the replica runs.
struct RunningSettings {
  SyncMode sync = SyncMode::everysec;
  // Bytes of log that are kept for members that are away. A member that lacks more than that gets a
  // state transfer (R7.4).
  std::uint64_t log_budget_bytes = UINT64_MAX;
  // A member that is away for longer is forgotten (--away-limit). 0: never.
  std::chrono::seconds away_limit{0};
  // The maximum delay of the deletion of expired keys while writes of a member are missing (R4.4).
  std::chrono::seconds expiry_wait{300};
  std::chrono::seconds feed_retention{0};  // of the log, within its budget (R13.5)
  DataBound data_bound{};
  std::uint64_t certificate_ends_ms = 0;            // Unix time; 0: the node has none
  std::vector<std::string> certificate_warnings{};  // for `status`
};

struct Config : RunningSettings {
  std::string cluster = "starling";
  std::string name;            // unique in the cluster
  std::string peer_address;    // the address for other nodes (--advertise)
  std::string client_address;  // the address for clients
  std::string resp_address;    // the address for Redis clients; empty: none
  std::vector<std::string> join;
  std::string zone;  // empty: none
  bool compresses_zones = false;
  // A new directory with a `shard` serves no keys without a claim. Without `join`, it claims
  // `slots`.
  std::string shard;
  shard::Slots slots;
  std::vector<std::string> meet;            // peer addresses of other shards
  std::uint64_t memory_bytes = 256u << 20;  // limit of the memtable (--memory)
  bool preloads = false;  // reads small objects into memory after a start (decision 0060)
  // Limits on the work of one step. Tests set smaller values.
  std::size_t wholesale_cells = 1000;      // a kill of more cells does not look at each of them
  std::size_t whole_object_rows = 4096;    // an object with more is read cell by cell
  std::size_t thawed_per_tick = 256;       // cells that turn clean in one tick after a checkpoint
  std::size_t backfill_cells = 1024;       // cells that one step reads for counts or an index
  std::size_t digest_rows = 100'000;       // rows that one job reads for the audit digest
  std::size_t filter_rows = 100'000;       // rows that one job reads to know the keys after a start
  std::size_t preload_bytes = 512u << 10;  // of the rows that one job reads for the memtable
  std::size_t page_cells = 128;            // of one page in memory
  // The Bloom filter is rebuilt only when it has more stale keys than this. With 0, for tests, any
  // new key causes a rebuild.
  std::uint64_t stale_filter_keys = 1u << 20;
  // A new member gets a state of at least this size as files (decision 0057).
  std::uint64_t file_copy_bytes = 32u << 20;
  std::uint64_t max_value_bytes = 8u << 20;
  std::size_t command_memory_bytes = 1u << 30;  // --command-memory
  std::optional<std::size_t> hold_bytes;        // for tests; see `hold_capacity`
  std::uint64_t window_bytes = 0;               // entries in flight to one peer; 0: see `window`
  std::size_t waiting_bytes = 0;                // waiting requests; 0: see `max_waiting`
  std::size_t conflict_lines = 10'000;          // lines in the conflict journal (--conflict-lines)
  bool creates_format_1 = false;  // for tests: a new directory is like one of an older program
  bool allow_faults = false;
  // The source of the node id of a new directory, and of the nonce and the jitter of each start.
  std::uint64_t random_seed = 0;
  // A checkpoint begins when the dirty data reaches this size or this age (R5.2).
  std::uint64_t checkpoint_bytes = 64u << 20;
  std::chrono::milliseconds checkpoint_age{60'000};
  // A checkpoint also begins when a start would have to replay this many bytes of the log.
  std::uint64_t replay_bytes = 256u << 20;
  std::chrono::milliseconds heartbeat_interval{100};
  std::chrono::milliseconds peer_timeout{5'000};

  // The bytes of rows that a checkpoint or state transfer sorts in memory. The rest goes to the
  // disk.
  [[nodiscard]] std::size_t sort_bytes() const {
    return std::min(checkpoint_bytes, memory_bytes / 8);
  }

  // The following limits bound memory for each peer and for waiting clients (I8).
  // Bytes of entries in flight to one peer. A larger run is sent alone (R6.1).
  [[nodiscard]] std::uint64_t window() const {
    return window_bytes > 0 ? window_bytes
                            : std::clamp(memory_bytes / 16, smallest_window, largest_window);
  }
  // Bytes of entries that wait for their dependencies (R2.1).
  [[nodiscard]] std::size_t hold_capacity() const {
    return hold_bytes.value_or(std::max(2 * largest_pull_answer, window()));
  }
  // Bytes that one answer to a pull may add to the window.
  [[nodiscard]] std::uint64_t pull_answer() const {
    return std::min(largest_pull_answer, 2 * window());
  }
  [[nodiscard]] std::size_t max_waiting() const {
    return waiting_bytes > 0 ? waiting_bytes : std::max<std::size_t>(memory_bytes / 8, 1u << 20);
  }

  static constexpr std::uint64_t smallest_window = 2u << 20;
  static constexpr std::uint64_t largest_window = 72u << 20;
  static constexpr std::uint64_t largest_pull_answer = 4u << 20;
};

}  // namespace starling::replica
