// Reports damage of the state: stored rows that differ from the rows that were written.
#pragma once

#include <cstdint>
#include <string>

#include "server/replica/base/clock.h"
#include "server/replica/effects.h"
#include "server/replica/pending_effects.h"
#include "storage/store.h"

namespace starling::replica {

// When damage is found, tells the operator and stores a fact. When the damage is repaired, clears
// the fact. So the next process knows of the damage before it reads the same rows, and tells the
// operator again.
// Runs on: main thread.
class StateDamage {
 public:
  // `noted`: the fact of an earlier process says that the state is corrupt.
  StateDamage(const Store& store, PendingEffects& pending, bool noted);

  // Call this in each tick.
  void update(Effects& effects, Now now);
  [[nodiscard]] bool is_noted() const { return noted_; }
  // The Unix time at which an intact state was last found corrupt; 0: never. It outlasts repairs
  // and restarts, so a client can tell that it may have written to a state that lacked rows.
  [[nodiscard]] std::uint64_t found_ms() const { return found_ms_; }
  // Describes the damage for status and health checks, without names of keys. Requires that there
  // is damage.
  [[nodiscard]] std::string text() const;

 private:
  [[nodiscard]] std::string text_with_keys() const;  // for the log

  const Store& store_;
  PendingEffects& pending_;
  bool noted_;
  std::uint64_t found_ms_;
  bool has_logged_keys_ = false;
};

}  // namespace starling::replica
