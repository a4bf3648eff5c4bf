// Brings the counts and indexes of large objects up to date over many ticks (decision 0058).
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

#include "crdt/cell_key.h"
#include "server/replica/base/yielder.h"
#include "storage/store.h"

namespace starling::replica {

// Names the work for one object: one kind of its derived data.
struct Backfill {
  enum class Kind : std::uint8_t { counts, scores, positions, field_deadlines, pending_entries };
  ObjectKey object;
  Kind kind = Kind::counts;

  friend auto operator<=>(const Backfill&, const Backfill&) = default;
};

// The backfills for which one request has waited. It waits only a few times for each, so it ends
// even if an index is evicted again and again.
struct BackfillWaits {
  std::vector<Backfill> backfills;
  std::uint64_t ticket = 0;  // of the last one
};

// One step of a backfill. The object may change in any way between two steps.
struct BackfillStep {
  const ObjectKey& object;
  std::int64_t cells = 0;  // it may still read so many
};

// The place of a walk over the cells of one kind, between two steps.
struct CellCursor {
  CellKind kind{};
  std::optional<CellName> seen = {};  // the last cell so far
};

// A command does a little of this work itself. If more is left, the command fails with
// `would_block`, ticks do the rest, and the command runs again. No key is locked meanwhile.
// Runs on: main thread.
class Backfills {
 public:
  explicit Backfills(std::size_t step_cells) : step_cells_(static_cast<std::int64_t>(step_cells)) {}

  // Set while a command runs that can run again. With null, commands do all work themselves.
  void set_waits(BackfillWaits* waits) { waits_ = waits; }
  [[nodiscard]] bool may_defer(const ObjectKey& object, Backfill::Kind kind) const;
  // Calls `work` with steps until it is done, or keeps a copy of it for the ticks. With `turns`,
  // other commands may run between two steps.
  template <typename Work>
  [[nodiscard]] StoreResult<void> run(const ObjectKey& object, Backfill::Kind kind, Yielder* turns,
                                      const Work& work);

  // The next steps for this object are larger, so that they keep up with its writes.
  void note_change(const ObjectKey& object);
  // The running step, if there is one, looks up a single row on disk.
  void note_lookup() {
    constexpr std::int64_t cells_per_lookup = 5;
    if (step_ != nullptr) {
      step_->cells -= cells_per_lookup;
    }
  }

  [[nodiscard]] bool any_of(const ObjectKey& object) const;
  // True until the last backfill of this request has ended.
  [[nodiscard]] bool hold_up(const BackfillWaits& waits) const;
  // Does a step of a few backfills.
  void tick();
  // Lets the waiting commands go. The results so far stay.
  // Returns false if no command can have waited.
  [[nodiscard]] bool cancel();
  [[nodiscard]] bool empty() const { return tasks_.empty(); }

 private:
  using Function = std::function<StoreResult<bool>(BackfillStep&)>;  // true: it is done
  struct Task {
    Function work;
    std::uint64_t ticket = 0;
    std::int64_t steps = 0;
    std::int64_t changes = 0;  // of the object since the last step
  };

  [[nodiscard]] StoreError defer(Backfill backfill, Function work);
  [[nodiscard]] static StoreResult<void> pause(Yielder* turns);
  [[nodiscard]] bool advance(const ObjectKey& object, Task& task);
  template <typename Work>
  [[nodiscard]] StoreResult<bool> take(BackfillStep step, const Work& work) {
    step_ = &step;
    StoreResult<bool> is_done = work(step);
    step_ = nullptr;
    return is_done;
  }

  std::int64_t step_cells_;
  BackfillWaits* waits_ = nullptr;
  BackfillStep* step_ = nullptr;
  std::map<Backfill, Task> tasks_;
  Backfill last_;  // the next tick goes on behind it
  std::uint64_t tickets_ = 0;
};

template <typename Work>
StoreResult<void> Backfills::run(const ObjectKey& object, Backfill::Kind kind, Yielder* turns,
                                 const Work& work) {
  const bool defers = may_defer(object, kind);
  if (defers && !tasks_.empty() && tasks_.contains({object, kind})) {
    return std::unexpected(defer({object, kind}, work));
  }
  for (;;) {
    const auto is_done = take({object, step_cells_}, work);
    if (!is_done) {
      return std::unexpected(is_done.error());
    }
    if (*is_done) {
      return {};
    }
    if (defers) {
      return std::unexpected(defer({object, kind}, work));
    }
    if (auto paused = pause(turns); !paused) {
      return paused;
    }
  }
}

}  // namespace starling::replica
