// An entry becomes state, whether it is an own write, came from another node, or is replayed.
#include <algorithm>
#include <span>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/memtable/kills.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {
namespace {

// A program that knows only format 1 cannot decode streams and deadlines of fields. It would store
// users and functions, but let everybody in, and delete them with FLUSHALL.
// An application may have used their keys with such a program. So only own writes of these keys
// count; a peer that sends users or functions says so in its message.
bool needs_format_2(const Op& op, bool is_own) {
  const auto& [db, key] = op.key.object;
  return object_type(op.key.cell.kind()) == ObjectType::stream ||
         op.key.cell.kind() == CellKind::field_deadline ||
         (is_own && is_internal_of_format_2(db, key.view()) &&
          std::holds_alternative<Assign>(op.change));
}

// Programs from before format 4 know neither bitmaps nor the types of feature level 6. The first op
// on any object of these types writes its header, or a tombstone.
bool needs_format_4(const CellName& cell) {
  if (cell.kind() != CellKind::header) {
    return cell.kind() == CellKind::bitmap_root || cell.kind() == CellKind::bitmap_chunk ||
           is_removal(cell.kind());
  }
  return !cell.subkey().empty() && needs_level_6(static_cast<ObjectType>(cell.subkey()[0]));
}

Dot dot_of(const Entry& entry, std::size_t i) {
  return entry.dot(mutant("entry_single_dot") ? 0 : i);
}

}  // namespace

// These two are inline because calls would add 1 % to the instructions of a SET.
[[gnu::always_inline]] inline void Group::announce(const Entry& entry, const Op& op) {
  const auto* kill = std::get_if<Kill>(&op.change);
  if (kill != nullptr && kill->level != ScopeLevel::key) {
    watched_keys_.emptied(
        op, [&](const ObjectKey& key) { return memtable_.exists(key).value_or(true); });
    blocked_keys_.wrote_everything();  // readers of a consumer group learn that it is gone
  } else if (!watched_keys_.is_watched(op.key.object) || !changes_nothing(entry, op)) {
    watched_keys_.wrote(op);
  }
  if (tracked_keys_.any()) {
    track(entry, op);
  }
  blocked_keys_.wrote(entry, op);
  if (feed_waits_.any()) [[unlikely]] {
    feed_waits_.wrote(op, applied_);
  }
  if (kill != nullptr) {
    stream_arrivals_.killed(op.key.object, kill->level);
  } else if (entry.origin != self_ && !is_strong(entry.origin)) {
    stream_arrivals_.wrote(op, entry.origin.node);
  }
  group_starts_.wrote(op);
  if (!has_format_2_ && needs_format_2(op, entry.origin == self_ && !recovering_)) {
    note_format_2();
  }
  if (needs_format_4(op.key.cell)) {
    require_format_4();
  }
}

[[gnu::always_inline]] inline void Group::apply_op(Entry& entry, std::size_t i,
                                                   const VersionVector& context, bool saw_all) {
  const Op& op = entry.ops[i];
  Writer& writer = memtable_.writer();
  if (const auto* assign = std::get_if<Assign>(&op.change)) {
    const SiblingView value{dot_of(entry, i), has_payload(op.key.cell.kind()) ? entry.hlc : 0,
                            assign->bytes};
    writer.apply(op.key, RegisterOp{{context, saw_all}, &value});
  } else if (const auto* remove = std::get_if<Remove>(&op.change)) {
    VersionVector older;
    if (remove->context) {
      older = context;
      older.meet(*remove->context);  // an older context only makes the removal smaller (R3.1)
    }
    if (!mutant("remove_ignored") || entry.origin == self_) {
      writer.apply(op.key,
                   RegisterOp{{remove->context ? older : context, saw_all && !remove->context}});
    }
  } else if (const auto* increment = std::get_if<Increment>(&op.change)) {
    writer.apply(op.key, AddOp{part_of(*increment, dot_of(entry, i))});
  } else if (const auto* reset = std::get_if<Reset>(&op.change)) {
    for (const ObservedTotal& seen : reset->observed) {
      writer.apply(op.key, ResetOp{seen, dot_of(entry, i)});
    }
  } else {
    kill_scope(memtable_, std::get<Kill>(op.change).level, op.key.object,
               {context, applied_.leq(context)});
  }
}

void Group::apply_ops(Entry& entry, bool saw_all) {
  const std::span<const Op> ops = entry.ops;
  const bool has_one_key = ops.front().key.object == ops.back().key.object;  // probably
  // The context grows with each op. Nobody reads the dependencies of a new own entry afterwards.
  VersionVector& context = &entry == &own_entry_ ? entry.deps : (op_context_ = entry.deps);
  for (std::size_t i = 0; i < ops.size(); ++i) {
    if (!has_one_key) {
      memtable_.prefetch_at(i, ops, [](const Op& one) { return hash_key(one.key.object); });
    }
    announce(entry, ops[i]);
    apply_op(entry, i, context, saw_all);
    if (i + 1 < ops.size() && !mutant("entry_single_dot")) {
      context.advance(entry.dot(i));  // the next op has seen this one
    }
  }
}

void Group::apply(Entry& entry) {
  if (std::holds_alternative<Seal>(entry.ops.front().change)) {
    apply_seal(entry);  // a seal is the only op of its entry
    return;
  }
  if (memtable_.generations().any_undecided()) {
    note_conflicts_before(entry);
  }
  if (entry.evicted_bytes > 0) [[unlikely]] {
    note_evictions(entry);
  } else if (data_size_.is_on()) [[unlikely]] {
    note_sizes_and_uses(entry);
  }
  const bool may_meet = entry.origin != self_ && is_concurrent(entry);
  if (entry.ops.size() == 1) {
    announce(entry, entry.ops.front());
    apply_op(entry, 0, entry.deps, !may_meet);
  } else {
    apply_ops(entry, !may_meet);
  }
  if (may_meet) {
    note_conflicts_of(entry);
    look_at_json(entry);
  } else if (!json_cache_.array_steps.empty() || !json_cache_.container_texts.empty()) {
    json_cache_ = {};
  }
  remember(entry);
  if (!entry.trace.empty() && !recovering_) {
    traced_.push_back({{entry.origin, entry.last()}, std::move(entry.trace)});
  }
  applied_.advance({entry.origin, entry.last()});
  if (const ObjectKey& last = entry.ops.back().key.object;
      is_cluster_state(last.db, last.key.view())) [[unlikely]] {
    last.key.view() == shard_key ? read_shard_state() : read_strong_state(entry.hlc);
  }
}

void Group::read_strong_state(Hlc hlc) {
  for (const strong::RetryAnswer& answer :
       strong_.read(memtable_, self_, disk_format_.of_data() >= strong_format)) {
    answers_.add(answer.id, {hlc, answer.outcome});
  }
  if (recovering_ && !mutant("replay_publishes")) {
    strong_.drop_messages();
  }
  if (strong_.settings() != nullptr) {
    note_format_2();
  }
}

const Op* Group::first_strong_op(std::span<const Op> ops, bool counts_pending) const {
  const auto found = std::ranges::find_if(ops, [&](const Op& op) {
    const strong::Rule* const rule = strong_.rules()->rule_of(op);
    const auto* const kill = std::get_if<Kill>(&op.change);
    const bool is_flush = kill != nullptr && kill->level != ScopeLevel::key;
    return rule != nullptr && (counts_pending || !rule->is_pending) &&
           (is_flush || !shard_.has_given_away(op.key.object));
  });
  return found == ops.end() ? nullptr : &*found;
}

void Group::set_feature_rules(FeatureRules rules) {
  feature_rules_ = std::move(rules);
  if (has_format_2_) {
    feature_rules_.problem.clear();
  }
}

void Group::apply_seal(const Entry& entry) {
  newest_ = std::max(newest_, entry.hlc);
  const Seal& seal = std::get<Seal>(entry.ops.front().change);
  ended_.push_back({seal, applied_.sealed_epoch(seal.node)});
  move_past(entry, applied_);
  drop_sealed();
}

// Forgets everything about sealed origins, because no more entries of them are accepted.
void Group::drop_sealed() {
  const auto sealed = [&](const auto& of) { return applied_.sealed(of.first); };
  std::erase_if(streams_, sealed);
  std::erase_if(awaited_, sealed);
  std::erase_if(stalled_, sealed);
  eviction_marks_.drop_sealed(applied_);
  for (const auto& seal : applied_.seals()) {
    held_.drop(seal.node, seal.epoch);
  }
}

// Invalidates client-side caches (CLIENT TRACKING).
void Group::track(const Entry& entry, const Op& op) {
  const ObjectKey& key = op.key.object;
  const auto* kill = std::get_if<Kill>(&op.change);
  if (mutant("copy_stays_old") && entry.origin != self_) {
    return;
  }
  if (kill != nullptr && kill->level != ScopeLevel::key) {
    tracked_keys_.wrote_everything();
  } else if (key.db != internal_db && tracked_keys_.wants(key) && shard_.serves(key) &&
             !changes_nothing(entry, op)) {
    tracked_keys_.wrote(key);
  }
}

bool Group::changes_nothing(const Entry& entry, const Op& op) {
  const auto* assign = std::get_if<Assign>(&op.change);
  const CellKind kind = op.key.cell.kind();
  if (kind == CellKind::stream_state) {
    return true;  // readers of a group change no entry; XADD, XDEL and XTRIM write other cells, too
  }
  if (assign == nullptr || (kind != CellKind::set_element && kind != CellKind::scored_member)) {
    return false;
  }
  const auto now = memtable_.read(op.key);
  if (!now || !is_present(**now)) {
    return false;
  }
  const auto& cell = std::get<DottedCell>(**now);
  return kind == CellKind::set_element || ((entry.origin == self_ || is_strong(entry.origin)) &&
                                           cell.winner()->bytes == assign->bytes);
}

void Group::remember(const Entry& entry) {
  newest_ = std::max(newest_, entry.hlc);
  if (entry.op_id) {
    answers_.add(*entry.op_id, {entry.hlc, entry.outcome});
  }
}

}  // namespace starling::replica
