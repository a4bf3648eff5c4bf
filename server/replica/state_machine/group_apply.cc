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
  observers_.before_apply(entry, op);
  if (!has_format_2_ && needs_format_2(op, entry.origin == state_.self && !state_.is_recovering)) {
    note_format_2();
  }
  if (needs_format_4(op.key.cell)) {
    require_format_4();
  }
}

[[gnu::always_inline]] inline void Group::apply_op(Entry& entry, std::size_t i,
                                                   const VersionVector& context, bool saw_all) {
  const Op& op = entry.ops[i];
  Writer& writer = state_.memtable.writer();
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
    if (!mutant("remove_ignored") || entry.origin == state_.self) {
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
    kill_scope(state_.memtable, std::get<Kill>(op.change).level, op.key.object,
               {context, state_.applied.leq(context)});
  }
}

void Group::apply_ops(Entry& entry, bool saw_all) {
  const std::span<const Op> ops = entry.ops;
  const bool has_one_key = ops.front().key.object == ops.back().key.object;  // probably
  // The context grows with each op. Nobody reads the dependencies of a new own entry afterwards.
  VersionVector& context = &entry == &own_entry_ ? entry.deps : (op_context_ = entry.deps);
  for (std::size_t i = 0; i < ops.size(); ++i) {
    if (!has_one_key) {
      state_.memtable.prefetch_at(i, ops, [](const Op& one) { return hash_key(one.key.object); });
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
  conflicts_.before_apply(entry);
  evictions_.before_apply(entry);
  const bool may_conflict = entry.origin != state_.self && state_.is_concurrent(entry);
  if (entry.ops.size() == 1) {
    announce(entry, entry.ops.front());
    apply_op(entry, 0, entry.deps, !may_conflict);
  } else {
    apply_ops(entry, !may_conflict);
  }
  conflicts_.after_apply(entry, may_conflict);
  remember(entry);
  if (!entry.trace.empty() && !state_.is_recovering) {
    traced_.push_back({{entry.origin, entry.last()}, std::move(entry.trace)});
  }
  state_.applied.advance({entry.origin, entry.last()});
  if (const ObjectKey& last = entry.ops.back().key.object;
      is_cluster_state(last.db, last.key.view())) [[unlikely]] {
    last.key.view() == shard_key ? read_shard_state() : read_strong_state(entry.hlc);
  }
}

void Group::accept(ParsedEntry& parsed, std::string_view bytes, OriginStream& stream,
                   std::uint64_t unix_ms) {
  Entry& entry = parsed.entry;
  log_.record().begin_run(entry.origin, entry.first, stream);
  log_.record().add(entry.last(), bytes);
  advance_stream(stream, parsed, bytes);
  state_.origins.intern(entry.origin);
  clock_.observe(entry.hlc, unix_ms);
  const std::vector<ObjectKey> expired = observers_.emit_keyspace_events(entry, /*is_own=*/false);
  apply(entry);
  observers_.emit_expired(expired);
}

void Group::read_strong_state(Hlc hlc) {
  for (const strong::RetryAnswer& answer :
       state_.strong.read(state_.memtable, state_.self, disk_format_.of_data() >= strong_format)) {
    answers_.add(answer.id, {hlc, answer.outcome});
  }
  if (state_.is_recovering && !mutant("replay_publishes")) {
    state_.strong.drop_messages();
  }
  if (state_.strong.settings() != nullptr) {
    note_format_2();
  }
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
  ended_.push_back({seal, state_.applied.sealed_epoch(seal.node)});
  move_past(entry, state_.applied);
  drop_sealed();
}

// Forgets everything about sealed origins, because no more entries of them are accepted.
void Group::drop_sealed() {
  std::erase_if(state_.streams, [&](const auto& of) { return state_.applied.sealed(of.first); });
  admission_.drop_sealed();
  evictions_.drop_sealed();
}

void Group::remember(const Entry& entry) {
  newest_ = std::max(newest_, entry.hlc);
  if (entry.op_id) {
    answers_.add(*entry.op_id, {entry.hlc, entry.outcome});
  }
}

}  // namespace starling::replica
