// Reads every row of a state and reports the damage (`kvctl verify`).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/digest.h"
#include "server/replica/checkpoint/key_tally.h"
#include "server/replica/memtable/cells/counts.h"
#include "storage/store.h"

namespace starling::replica {

// Checks some buckets of a snapshot (crdt/cell_key.h) and reports lines of JSON
// (docs/internals/client-protocol.md): the digest of each bucket, and each problem. A problem is a
// row that cannot be read, a row that does not decode, or items or keys that differ from their
// stored count. The check continues behind unreadable rows. It also notes every problem as damage
// of the store. A read that fails for another reason than corruption ends the check. Example:
//   {"db":0,"key":"fruit","problem":"it has other items than were counted: rows are missing"}
//   {"bucket":17,"digest":"9f…","cells":240}
// Runs on: any background thread.
class StateCheck {
 public:
  struct Part {
    std::uint16_t first = 0;
    std::uint64_t bytes = 0;  // stop after the bucket that reaches this many bytes
    // Check only the bucket `first`, and report the digest of each of its objects.
    bool objects = false;
    // With `objects`: only those with these key hashes, 8 bytes each. Empty: all of the bucket.
    std::string_view key_hashes{};
  };
  static constexpr std::string_view missing_items =
      "it has other items than were counted: rows are missing";

  // True if the bytes are ascending key hashes of this bucket.
  [[nodiscard]] static bool are_key_hashes_of(std::uint16_t bucket, std::string_view bytes);

  // `damage`: the notes of the store to which the snapshot belongs. `keys`: those of the earlier
  // parts.
  StateCheck(const Snapshot& snapshot, const OriginTable& origins, DamageNotes& damage,
             KeyTally& keys)
      : snapshot_(snapshot), origins_(origins), damage_(damage), keys_(keys) {}

  [[nodiscard]] StoreResult<void> run(const Part& part);

  [[nodiscard]] std::vector<std::string> take_lines() { return std::move(lines_); }
  // The first bucket of the next part; nullopt after the last part.
  [[nodiscard]] std::optional<std::uint16_t> next() const { return next_; }

 private:
  struct Object {
    std::string prefix;
    ObjectKey key;
    Digest digest;
    Counts counts;
    std::optional<Counts> in_key_row{};
    bool whole = true;  // all its rows were read and decode
  };

  void check_bucket(std::uint16_t bucket);
  // The objects with key hashes in [place, end).
  void check_objects(std::uint64_t place, std::uint64_t end);
  void check_row(const RowIterator& row);
  void check_counts(const Object& object);
  [[nodiscard]] bool scan_confirms(const std::string& row, const Counts& counts);
  void end_object();
  [[nodiscard]] std::unique_ptr<RowIterator> rows_from(std::uint64_t place,
                                                       std::uint64_t end) const;
  // The first key hash behind `place` from which rows can be read again, or `end`.
  [[nodiscard]] std::uint64_t place_behind_damage(std::uint64_t place, std::uint64_t end) const;
  void report_failed_read(std::string_view row, const StoreError& error);
  void report_problem(std::string_view row, const std::string& problem);

  const Snapshot& snapshot_;
  const OriginTable& origins_;
  DamageNotes& damage_;
  KeyTally& keys_;
  bool counted_ = false;  // the stored counts are of our version, so they can be compared
  bool lists_objects_ = false;
  std::optional<Object> object_;  // the object whose rows are being read
  std::unique_ptr<RowIterator> counts_rows_;
  Digest digest_;  // of the bucket
  std::uint64_t cells_ = 0;
  std::uint64_t bytes_ = 0;
  std::vector<std::string> lines_;
  std::optional<std::uint16_t> next_;
  StoreResult<void> status_;  // the error that ends the check
};

}  // namespace starling::replica
