// State transfer: compares the state of a peer with our own row by row, stores the differences in a
// side file, and writes the join of both states as one checkpoint file (R7.1, R5.5).
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "crdt/cell.h"
#include "crdt/coded_symbols.h"
#include "crdt/version_vector.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "storage/store.h"

namespace starling::replica {

class TransferIndexer;

// A decoded checkpoint row: the V of a state, and the table of the origin numbers in its cells.
struct StateMeaning {
  CheckpointRow row;
  OriginTable origins;
  VersionVector seen;  // V

  [[nodiscard]] static std::optional<StateMeaning> decode(std::string_view row);
};

inline constexpr std::uint32_t first_symbols = 256;  // enough for 180 different rows

// Hashes of rows. Equal cells have equal hashes, although their bytes on the two disks may differ.
struct RowNumbers {
  std::uint64_t salt = 0;
  std::unordered_set<std::uint64_t> numbers;

  // The format is that of wire::StatePull.
  [[nodiscard]] static std::optional<RowNumbers> decode(std::uint64_t salt, std::string_view bytes);
  [[nodiscard]] static std::string encode(const std::vector<std::uint64_t>& numbers);
};
[[nodiscard]] StoreResult<CodedSymbols> code_rows(const Snapshot& snapshot,
                                                  const OriginTable& origins, std::uint64_t salt,
                                                  std::size_t symbols);

// Both states are snapshots (R5.8). The rows of the peer arrive in slices, in the order of their
// keys, and are merged with our snapshot, so neither state has to fit into memory. A row is stored
// only if the join differs from our own row.
// From our snapshot to the end of `resolve`, this node may apply its own writes and nothing else
// (mutant install_no_barrier): an entry of another node may be one that the peer's state has seen
// and removed again. `resolve` joins the stored differences with our state at that time, so own
// checkpoints may continue meanwhile.
// Runs on: one thread at a time, off the main thread.
class StateComparison {
 public:
  // `about`: the checkpoint row of the peer. Takes our snapshot now.
  [[nodiscard]] static StoreResult<std::unique_ptr<StateComparison>> begin(Store& store,
                                                                           std::string_view about);

  // Call this before the first `take`: finds the rows of the peer that differ, from its coded
  // symbols. `take` then expects only these rows. nullopt: more symbols are needed.
  [[nodiscard]] StoreResult<std::optional<std::vector<std::uint64_t>>> reconcile(
      std::uint64_t salt, const CodedSymbols& theirs);
  // Takes the next rows of the peer, as in wire::StateRows. `last`: there are no more.
  [[nodiscard]] StoreResult<void> take(std::string_view rows, bool last);
  // Makes `resolve` fail if the peer has ordinary writes of these keys that we lack (R10.6).
  void guard(std::function<bool(const ObjectKey&)> is_strong) { is_strong_ = std::move(is_strong); }
  // Call this after the last row: writes the file that turns our present state, at its W, into the
  // join of both states. The file must be ingested while W is unchanged.
  [[nodiscard]] StoreResult<std::unique_ptr<CheckpointWriter>> resolve(Store& store,
                                                                       std::size_t sort_bytes);

  // -- progress; call these functions between two steps --
  // The number of rows that differ, after a `reconcile` that needs more symbols.
  [[nodiscard]] double estimate() const { return estimate_; }
  [[nodiscard]] bool complete() const { return own_rows_ == nullptr; }
  // The first thousand registers and totals to which both sides contributed. Valid after `resolve`.
  [[nodiscard]] const std::vector<CellKey>& met() const { return met_; }
  // The strong key at which `resolve` has failed.
  [[nodiscard]] const std::optional<ObjectKey>& broken_key() const { return broken_key_; }
  // The number of stored differences.
  [[nodiscard]] std::uint64_t different() const { return different_; }

 private:
  StateComparison(std::unique_ptr<Snapshot> own, std::unique_ptr<SideFile> kept, StateMeaning ours,
                  StateMeaning theirs);

  [[nodiscard]] StoreResult<void> take_row(std::string_view key, std::string_view value);
  // Compares the cells up to this key that only our state has.
  [[nodiscard]] StoreResult<void> pass_own(std::string_view key);
  // An empty value means that this side has no such cell.
  [[nodiscard]] StoreResult<void> compare(std::string_view key, std::string_view own,
                                          std::string_view other);
  [[nodiscard]] StoreResult<void> keep(std::string_view key, std::string_view other);
  [[nodiscard]] StoreResult<void> write_joins(TransferIndexer& indexer, const StateMeaning& now);

  std::unique_ptr<Snapshot> own_;
  std::unique_ptr<RowIterator> own_rows_;  // null: all rows were compared
  std::unique_ptr<SideFile> kept_;         // key -> row of the peer; empty if the peer has none
  StateMeaning ours_;
  StateMeaning theirs_;
  std::optional<RowNumbers> different_own_;  // our rows that differ, if coded symbols were used
  std::string last_key_;
  std::vector<CellKey> met_;
  std::function<bool(const ObjectKey&)> is_strong_;
  std::optional<ObjectKey> broken_key_;
  double estimate_ = 0;
  std::uint64_t different_ = 0;
};

// Reads the rows of a state that is sent to a peer: first the cells, then the stored answers to
// retries (R6.3). Appends about `bytes` of rows behind the key `after` to `rows`. Returns true if
// these were the last ones. `only`: if it names any rows, the rest is skipped.
[[nodiscard]] StoreResult<bool> read_state_rows(const Snapshot& snapshot,
                                                const OriginTable& origins,
                                                const std::string& after, const RowNumbers* only,
                                                std::size_t bytes, std::string& rows);
// The key at which the next slice continues. It means nothing if the rows do not decode.
[[nodiscard]] std::string_view last_key_of(std::string_view rows);

// The number of symbols to request if `asked` were too few for about so many differences. 0
// requests all `rows` of the peer instead.
[[nodiscard]] std::uint32_t more_symbols(std::size_t asked, double differences, std::uint64_t rows);

}  // namespace starling::replica
