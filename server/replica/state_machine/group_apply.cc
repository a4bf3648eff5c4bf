// An entry becomes state, whether it is an own write, came from another node, or is replayed.
#include <algorithm>
#include <span>
#include <utility>

#include "crdt/mutants.h"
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

// The memtable builds a small collection once for so many assignments. It unpacks one that gets all
// of them, because they exceed its packed form.
constexpr std::size_t most_assigned_together = 32;

// The number of ops from the first one on that the memtable takes in one call: assignments to one
// object, such as those of `HSET user name Ada city London` or `SET k v EX 60`, or else a single
// op.
std::size_t count_together(std::span<const Op> ops) {
  const CellKey& first = ops.front().key;
  const auto assigns = [](const Op& op) { return std::holds_alternative<Assign>(op.change); };
  const auto follows = [&](const Op& op) {
    return assigns(op) && op.key.object == first.object && is_plain_cell(op.key.cell);
  };
  if (!assigns(ops.front()) ||
      (first.cell.kind() != CellKind::string_register && !is_plain_cell(first.cell))) {
    return 1;
  }
  ops = ops.first(std::min(ops.size(), most_assigned_together));
  return static_cast<std::size_t>(std::ranges::find_if_not(ops.subspan(1), follows) - ops.begin());
}

Dot dot_of(const Entry& entry, std::size_t i) {
  return entry.dot(mutant("entry_single_dot") ? 0 : i);
}

// Moves the bytes out of an op that assigns.
Sibling take_value(Entry& entry, std::size_t i) {
  Op& op = entry.ops[i];
  return {dot_of(entry, i), has_payload(op.key.cell.kind()) ? entry.hlc : 0,
          std::move(std::get<Assign>(op.change).bytes)};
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
  if (kill != nullptr) {
    stream_arrivals_.killed(op.key.object, kill->level);
  } else if (entry.origin != self_ && !is_strong(entry.origin)) {
    stream_arrivals_.wrote(op, entry.origin.node);
  }
  group_starts_.wrote(op);
  if (!has_format_2_ && needs_format_2(op, entry.origin == self_ && !recovering_)) {
    note_format_2();
  }
  if (const CellKind kind = op.key.cell.kind();
      kind == CellKind::bitmap_root || kind == CellKind::bitmap_chunk) {
    require_format_4();
  }
}

[[gnu::always_inline]] inline void Group::apply_op(Entry& entry, std::size_t i,
                                                   const VersionVector& context, bool saw_all) {
  const Op& op = entry.ops[i];
  if (std::holds_alternative<Assign>(op.change)) {
    memtable_.assign(op.key, take_value(entry, i), context, saw_all);
  } else if (const auto* remove = std::get_if<Remove>(&op.change)) {
    VersionVector older;
    if (remove->context) {
      older = context;
      older.meet(*remove->context);  // an older context only makes the removal smaller (R3.1)
    }
    if (!mutant("remove_ignored") || entry.origin == self_) {
      memtable_.kill(op.key, remove->context ? older : context, saw_all && !remove->context);
    }
  } else if (const auto* increment = std::get_if<Increment>(&op.change)) {
    memtable_.add(op.key, part_of(*increment, dot_of(entry, i)));
  } else if (const auto* reset = std::get_if<Reset>(&op.change)) {
    for (const ObservedTotal& seen : reset->observed) {
      memtable_.reset(op.key, seen, dot_of(entry, i));
    }
  } else {
    memtable_.kill_scope(std::get<Kill>(op.change).level, op.key.object, context,
                         applied_.leq(context));
  }
}

void Group::apply_ops(Entry& entry, bool saw_all) {
  const std::span<const Op> ops = entry.ops;
  const CellKey& last = ops.back().key;
  const bool has_one_key = ops.front().key.object == last.object;  // probably
  if (has_one_key && is_element(last.cell.kind())) {
    memtable_.expect_changes(last.object, ops.size());
  }
  // The context grows with each op. Nobody reads the dependencies of a new own entry afterwards.
  VersionVector& context = &entry == &own_entry_ ? entry.deps : (op_context_ = entry.deps);
  for (std::size_t first = 0, end = 0; first < ops.size(); first = end) {
    end = first + count_together(ops.subspan(first));
    memtable_.evict_before_load(ops[first].key.object);
    for (std::size_t i = first; i < end; ++i) {
      if (!has_one_key) {
        memtable_.prefetch_at(i, ops, [](const Op& one) { return hash_key(one.key.object); });
      }
      announce(entry, ops[i]);
    }
    if (end - first == 1) {
      apply_op(entry, first, context, saw_all);
    } else {
      SmallVector<Assignment, most_assigned_together> assignments;
      for (std::size_t i = first; i < end; ++i) {
        assignments.push_back({&ops[i].key, take_value(entry, i)});
      }
      memtable_.assign({assignments.data(), assignments.size()}, context, saw_all);
    }
    if (end < ops.size() && !mutant("entry_single_dot")) {
      context.advance(entry.dot(end - 1));  // the next op has seen these
    }
  }
}

void Group::apply(Entry& entry) {
  if (std::holds_alternative<Seal>(entry.ops.front().change)) {
    apply_seal(entry);  // a seal is the only op of its entry
    return;
  }
  if (memtable_.any_undecided()) {
    note_conflicts_before(entry);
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
  }
  remember(entry);
  if (!entry.trace.empty() && !recovering_) {
    traced_.push_back({{entry.origin, entry.last()}, std::move(entry.trace)});
  }
  applied_.advance({entry.origin, entry.last()});
  if (const ObjectKey& last = entry.ops.back().key.object;
      is_internal_of_strong(last.db, last.key.view())) [[unlikely]] {
    read_strong_state(entry.hlc);
  }
}

void Group::read_strong_state(Hlc hlc) {
  for (const strong::RetryAnswer& answer :
       strong_.read(memtable_, self_, disk_format_.of_data() >= strong_format)) {
    answers_.add(answer.id, {hlc, answer.outcome});
  }
  if (strong_.settings() != nullptr) {
    note_format_2();
  }
}

const Op* Group::first_strong_op(std::span<const Op> ops, bool counts_pending) const {
  const auto found = std::ranges::find_if(ops, [&](const Op& op) {
    const strong::Rule* const rule = strong_.rules()->rule_of(op);
    return rule != nullptr && (counts_pending || !rule->is_pending);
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
  } else if (key.db != internal_db && tracked_keys_.wants(key) && !changes_nothing(entry, op)) {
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
