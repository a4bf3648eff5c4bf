// Causal delivery: an entry of another node is applied once all its dependencies are.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "crdt/run.h"
#include "server/replica/state_machine/applied_state.h"
#include "server/replica/state_machine/hold_buffer.h"
#include "server/replica/state_machine/key_locks.h"

namespace starling::replica {

enum class Admission : std::uint8_t {
  applied,    // moved V
  duplicate,  // all of it was known
  held,       // waits for dependencies, for memory, or for a long command
  dropped,    // had to wait, but the hold buffer is full
  stalled,    // refused: corrupt, of a newer format, a fork, or against a seal
};
struct Admitted {
  Admission admission = Admission::duplicate;
  std::uint64_t entries = 0;  // applied, including held ones that became ready
  std::string problem;        // if stalled: the reason, for people
  bool is_locked = false;     // the rest waits for a long command
  bool breaks_rule = false;   // stalled at an ordinary write of a strong key
};

// Receives the entries that EntryAdmission has checked.
class EntrySink {
 public:
  // True if no entry may be applied until a checkpoint has freed memory (R5.2).
  [[nodiscard]] virtual bool full() const = 0;
  // Logs and applies the next entry of `stream`.
  virtual void accept(ParsedEntry& parsed, std::string_view bytes, OriginStream& stream,
                      std::uint64_t unix_ms) = 0;

 protected:
  ~EntrySink() = default;
};

// Checks the runs of peers and of the log, and holds those that have come too early.
// Invariant: the sink gets each entry at most once, in the order of its origin, and after its
// dependencies.
// Runs on: main thread.
class EntryAdmission {
 public:
  EntryAdmission(AppliedState& state, KeyLocks& locks, std::size_t hold_bytes)
      : state_(state), locks_(locks), hold_bytes_(hold_bytes), held_(hold_bytes) {}

  // Admits a run, and then the held entries that have waited for it.
  [[nodiscard]] Admitted admit(Run run, EntrySink& sink, std::uint64_t unix_ms);
  Admitted admit_one(Run run, EntrySink& sink, std::uint64_t unix_ms);
  // Applies the held entries that are ready now, and returns their number. Clients wait meanwhile,
  // so it stops after a part of the buffer. The next tick must then call it again.
  std::uint64_t admit_held(EntrySink& sink, std::uint64_t unix_ms);
  [[nodiscard]] bool has_more_to_admit() const { return has_more_to_admit_; }
  // While paused, all entries of peers are held. A state transfer needs this (R5.5).
  void set_paused(bool is_paused) { is_paused_ = is_paused; }
  [[nodiscard]] bool is_paused() const { return is_paused_; }
  // Drops the held entries of the origins of `node` up to `epoch`.
  void drop_held(std::uint64_t node, std::uint32_t epoch) { held_.drop(node, epoch); }
  // Forgets the origins that V has sealed.
  void drop_sealed();

  [[nodiscard]] const HoldBuffer& held() const { return held_; }
  // The dependencies of the next entry of each origin, if the entry has come and waits for them.
  [[nodiscard]] const std::map<Origin, VersionVector>& awaited() const { return awaited_; }
  // The origins whose next entry was refused, with the reason for people.
  [[nodiscard]] const std::map<Origin, std::string>& stalled() const { return stalled_; }
  // The latest seal since the last call that did not match the entries of this node.
  [[nodiscard]] std::optional<VersionVector::Seal> take_contradicted() {
    return std::exchange(contradicted_, std::nullopt);
  }
  [[nodiscard]] std::uint64_t duplicates() const { return duplicates_; }
  // Entries that a replay has applied do not count.
  [[nodiscard]] std::uint64_t entries_from_peers() const { return entries_from_peers_; }

 private:
  [[nodiscard]] bool contradicts(const Entry& entry) const;

  AppliedState& state_;
  KeyLocks& locks_;
  std::size_t hold_bytes_;
  HoldBuffer held_;
  std::map<Origin, VersionVector> awaited_;
  std::map<Origin, std::string> stalled_;
  std::optional<VersionVector::Seal> contradicted_;
  bool is_paused_ = false;
  bool has_more_to_admit_ = false;
  std::uint64_t duplicates_ = 0;
  std::uint64_t entries_from_peers_ = 0;
};

}  // namespace starling::replica
