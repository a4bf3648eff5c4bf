#include "server/replica/state_machine/entry_admission.h"

#include <algorithm>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

constexpr std::size_t prefetched_entries = 16;

// Prefetches for the entries after the one at which `reader` stands.
void prefetch_targets(RunReader reader, const MemTable& memtable) {
  SmallVector<MemTable::PrefetchHint, prefetched_entries> hints;
  for (std::size_t i = 0; i < prefetched_entries && !reader.done() && reader.next(); ++i) {
    if (const auto target = entry_target(reader.bytes())) {
      const auto& [db, key, element] = *target;
      hints.push_back(MemTable::PrefetchHint::of(db, key, element));
    }
  }
  memtable.prefetch({hints.data(), hints.size()});
}

}  // namespace

Admitted EntryAdmission::admit(Run run, EntrySink& sink, std::uint64_t unix_ms) {
  state_.memtable.eviction().evict();
  Admitted admitted = admit_one(std::move(run), sink, unix_ms);
  // A run that has to queue pays for a step, so that the buffer empties faster than it fills.
  if (admitted.admission == Admission::applied || has_more_to_admit_) {
    admitted.entries += admit_held(sink, unix_ms);
  }
  return admitted;
}

// Tries the first held run of every origin, until a round applies nothing.
std::uint64_t EntryAdmission::admit_held(EntrySink& sink, std::uint64_t unix_ms) {
  // A step takes a few milliseconds. The small buffers of tests also need many steps.
  const std::size_t step_bytes = std::min<std::size_t>(64u << 10, hold_bytes_ / 128);
  std::uint64_t entries = 0;
  const std::size_t bytes_before = held_.bytes();
  has_more_to_admit_ = false;
  bool is_locked = false;
  for (bool moved = true; moved;) {
    moved = false;
    for (const Origin& origin : held_.origins()) {
      while (auto next = held_.take(origin, state_.applied.at(origin) + 1)) {
        const Admitted admitted = admit_one(std::move(*next), sink, unix_ms);
        entries += admitted.entries;
        is_locked = is_locked || admitted.is_locked;
        if (admitted.admission == Admission::applied) {
          moved = true;
        } else if (admitted.admission != Admission::duplicate) {
          break;
        }
        if (held_.bytes() > 0 && held_.bytes() + step_bytes < bytes_before) {
          has_more_to_admit_ = true;
          return entries;
        }
      }
    }
  }
  locks_.set_entries_wait(is_locked);
  return entries;
}

Admitted EntryAdmission::admit_one(Run run, EntrySink& sink, std::uint64_t unix_ms) {
  const Origin origin = run.origin;
  Admitted admitted;
  if (run.last <= state_.applied.at(origin) || state_.applied.covers({origin, run.last})) {
    ++duplicates_;
    return admitted;
  }
  const auto hold = [&](Run rest) {
    const bool held = admitted.is_locked
                          ? held_.hold_ready(std::move(rest), state_.applied.at(origin) + 1)
                          : held_.hold(std::move(rest));
    admitted.admission = admitted.entries > 0 ? Admission::applied
                         : held               ? Admission::held
                                              : Admission::dropped;
    return admitted;
  };
  if (run.first > state_.applied.at(origin) + 1) {
    return hold(std::move(run));
  }
  OriginStream& stream = state_.streams[origin];
  const auto stall = [&](std::string problem) {
    stalled_[origin] = problem;
    admitted.admission = admitted.entries > 0 ? Admission::applied : Admission::stalled;
    admitted.problem = std::move(problem);
    return admitted;
  };
  if (run.first == stream.n + 1 && run.hash_before != stream.hash) {
    return stall("one origin has two histories (a fork): its entries are not accepted");
  }
  RunReader reader(run);
  ParsedEntry parsed = begin_parsing(origin, stream);
  while (!reader.done()) {
    if (!reader.next()) {
      return stall(std::string(message(EntryError::damaged)));
    }
    if (reader.last() <= stream.n) {
      continue;
    }
    if (!state_.is_recovering && (sink.full() || (is_paused_ && !mutant("install_no_barrier")))) {
      return hold(std::move(run));  // until memory is free (R5.2) or the state transfer ends (R5.5)
    }
    if (reader.first() != stream.n + 1) {
      return stall(std::string(message(EntryError::damaged)));
    }
    if (const auto done = parse_next_entry(reader.bytes(), stream, parsed); !done) {
      return stall(std::string(message(done.error())));
    }
    // The entry before this one was applied, so its dependencies are here.
    const VersionVector& unchecked = admitted.entries == 0 ? parsed.entry.deps : parsed.fresh_deps;
    if (!unchecked.leq(state_.applied) && !mutant("no_causal") &&
        (admitted.entries == 0 || !mutant("gate_trusts_run"))) {
      // Hold the rest of the run. If the hold buffer is full, the run is dropped, and pulled again
      // once its dependencies are here.
      awaited_[origin] = std::move(parsed.entry.deps);
      return hold(std::move(run));
    }
    awaited_.erase(origin);
    if (contradicts(parsed.entry)) {
      const Seal& seal = std::get<Seal>(parsed.entry.ops.front().change);
      contradicted_ = {seal.node, seal.epoch};
      return stall("this node has more of a process that has ended than the others agreed on");
    }
    // A restored directory may serve clients before it has the rules again (R10.6).
    if (const Op* op = state_.strong.rules() != nullptr && !is_strong(origin) &&
                               !state_.is_recovering && !mutant("gate_admits_strong_keys")
                           ? state_.first_strong_op(parsed.entry.ops, false)
                           : nullptr) {
      admitted.breaks_rule = true;
      return stall(wrote_strong_key(op->key.object));
    }
    if (!locks_.allow(parsed.entry)) {
      admitted.is_locked = true;
      locks_.set_entries_wait(true);
      return hold(std::move(run));
    }
    if (admitted.entries++ % prefetched_entries == 0) {
      prefetch_targets(reader, state_.memtable);
    }
    sink.accept(parsed, reader.bytes(), stream, unix_ms);
    entries_from_peers_ += state_.is_recovering ? 0 : 1;
  }
  stalled_.erase(origin);
  admitted.admission = admitted.entries > 0 ? Admission::applied : Admission::duplicate;
  return admitted;
}

// True if the entries that this node has of the sealed origins do not match the seal. Such entries
// come from a process that ran on unnoticed, or from a member that was forgotten.
bool EntryAdmission::contradicts(const Entry& entry) const {
  const auto* seal = std::get_if<Seal>(&entry.ops.front().change);
  return seal != nullptr && std::ranges::any_of(state_.streams, [&](const auto& of) {
           const auto& [origin, stream] = of;
           return origin.node == seal->node && origin.epoch <= seal->epoch && stream.n > 0 &&
                  std::ranges::find(seal->ends, End{origin, stream.n, stream.hash}) ==
                      seal->ends.end();
         });
}

void EntryAdmission::drop_sealed() {
  const auto sealed = [&](const auto& of) { return state_.applied.sealed(of.first); };
  std::erase_if(awaited_, sealed);
  std::erase_if(stalled_, sealed);
  for (const auto& seal : state_.applied.seals()) {
    held_.drop(seal.node, seal.epoch);
  }
}

}  // namespace starling::replica
