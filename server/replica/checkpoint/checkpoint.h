// The rows that a checkpoint file has besides cells: the checkpoint row, the answers for retries
// and the places of runs in the log (R5.2).
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/cell.h"
#include "crdt/entry.h"
#include "server/replica/base/linear_hash_map.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/conflicts/conflict_journal.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// The record in the log whose run of this origin ends with dot `last`. The first place with
// last >= n names the record that has dot n.
// Example: the places of origin a are (last 40, position 7) and (last 55, position 9). So the dots
// from (a, 41) to (a, 55) are in the record at position 9.
struct LogPlace {
  Origin origin;
  std::uint64_t last = 0;
  std::uint64_t position = 0;
};

// The stored answer for retries of an applied request (R6.3).
struct OpOutcome {
  Hlc hlc = 0;
  std::string outcome;
};
struct OpIdHash {
  [[nodiscard]] std::size_t operator()(const OpId& id) const {
    return static_cast<std::size_t>(id.session ^ (id.sequence * 0x9E3779B97F4A7C15ULL));
  }
};
// Invariant: the first answer that was added for an id is kept.
class OpOutcomes {
 public:
  void add(const OpId& id, const OpOutcome& outcome) {
    constexpr std::size_t node = 96;
    if (by_id_.try_emplace(id, outcome).second) {
      bytes_ += node + outcome.outcome.size();
    }
  }
  void add(const OpOutcomes& older) {
    for (const auto& [id, outcome] : older.by_id_) {
      add(id, outcome);
    }
  }
  [[nodiscard]] const OpOutcome* find(const OpId& id) const {
    const auto found = by_id_.find(id);
    return found == by_id_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] const auto& by_id() const { return by_id_; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  LinearHashMap<OpId, OpOutcome, OpIdHash> by_id_;
  std::size_t bytes_ = 0;
};

// The checkpoint row. A start reads from it V and everything that belongs to V, as they were at W.
struct CheckpointRow {
  Streams streams;  // for each origin: n, rolling hash, dictionary, last dependencies
  std::vector<VersionVector::Seal> seals;
  std::vector<Origin> origins;   // the origin table: a cell names an origin by its index
  Hlc hlc = 0;                   // the latest timestamp of the clock
  VersionVector stable;          // the ops that every member had on its disk (R9.2)
  std::vector<CellKey> orphans;  // the places that OrphanSweep has yet to look at

  [[nodiscard]] VersionVector applied() const;  // V at W

  [[nodiscard]] std::string encode() const;
  [[nodiscard]] static std::optional<CheckpointRow> decode(std::string_view bytes);
};

// Everything that a checkpoint writes besides the frozen cells, and what it needs to delete old
// rows.
struct CheckpointMeta {
  CheckpointRow row;
  std::vector<LogPlace> places;                // of the records since the last checkpoint
  std::shared_ptr<const OpOutcomes> outcomes;  // of the entries since the last checkpoint
  ConflictRows conflicts;                      // rows that changed since the last checkpoint
  ConflictJournal::Limits conflict_limits;
  std::size_t sort_bytes = 0;  // see Config
  std::string gc_from;         // the cell key where the search for counter tombstones continues
  std::int64_t index_passed_ms = -1;  // ExpiryQueue::passed_ms
  std::uint64_t log_first = 1;  // the first record in the log; places of older records are deleted
  std::uint64_t now_hour = 0;   // answers that are older than `outcome_hours_kept` are deleted
};

// Row keys under meta_prefix.
[[nodiscard]] std::string checkpoint_key();
[[nodiscard]] std::string place_key(const Origin& origin, std::uint64_t last);
[[nodiscard]] std::string places_end(const Origin& origin);
[[nodiscard]] std::string outcome_key(std::uint64_t hour, const OpId& id);
[[nodiscard]] inline std::string outcomes_begin() { return meta_key('r'); }
[[nodiscard]] inline std::string outcomes_end() { return meta_key('r' + 1); }
[[nodiscard]] std::string encode_outcome(const OpOutcome& outcome);
[[nodiscard]] std::optional<OpOutcome> decode_outcome(std::string_view bytes);

// Answers for retries are kept for at least one whole hour. Their rows are grouped by the hour of
// the entry.
[[nodiscard]] constexpr std::uint64_t hour_of(Hlc hlc) { return hlc_unix_ms(hlc) / 3'600'000; }
inline constexpr std::uint64_t outcome_hours_kept = 2;

}  // namespace starling::replica
