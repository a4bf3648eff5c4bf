// Reports damage of the state: stored rows that differ from the rows that were written.
#pragma once

#include <string>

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
  void update(Effects& effects);
  [[nodiscard]] bool is_noted() const { return noted_; }
  // Describes the damage for status and health checks, without names of keys. Requires that there
  // is damage.
  [[nodiscard]] std::string text() const;

 private:
  [[nodiscard]] std::string text_with_keys() const;  // for the log

  const Store& store_;
  PendingEffects& pending_;
  bool noted_;
  bool has_logged_keys_ = false;
};

}  // namespace starling::replica
