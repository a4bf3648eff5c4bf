#include "server/replica/memtable/cells/cell_op.h"

#include "crdt/mutants.h"

namespace starling::replica {

NewCell CellEncoder::apply(const CellName& name, const CellView& old, const CellOp& op) {
  const CellKind kind = name.kind();
  if (const auto* change = std::get_if<RegisterOp>(&op);
      change != nullptr && covers(change->context, old)) {
    if (change->value == nullptr) {
      return {name};
    }
    return {name, CellState{.is_visible = is_value(kind)},
            encode_head(head_, kind, *change->value, origins_),
            has_payload(kind) ? change->value->bytes : std::string_view()};
  }
  if (const auto* add = std::get_if<AddOp>(&op); add != nullptr && !old.state.is_partial) {
    bytes_.clear();
    if (append_counted(bytes_, old.bytes, add->part, origins_)) {
      return {name, CellState{.is_visible = true}, bytes_};
    }
  }
  return join(name, old, op);
}

// No context removes the sums of a counter.
bool CellEncoder::covers(const OpContext& context, const CellView& old) const {
  if (old.state.is_partial || is_totals(old.kind())) {
    return false;
  }
  if (context.saw_all || old.bytes.empty() || mutant("write_drops_unseen")) {
    return true;
  }
  const auto one = only_sibling(old.kind(), old.bytes, origins_);
  return one && context.seen.covers(one->dot);
}

NewCell CellEncoder::join(const CellName& name, const CellView& old, const CellOp& op) {
  CellDelta cell = decode_delta(old, origins_);
  if (const auto* add = std::get_if<AddOp>(&op)) {
    cell.add(add->part);
  } else if (const auto* reset = std::get_if<ResetOp>(&op)) {
    cell.reset(reset->observed, reset->dot);
  } else if (const auto& [context, value] = std::get<RegisterOp>(op); value == nullptr) {
    cell.kill(context.seen);
  } else {
    cell.assign({value->dot, value->hlc, value->bytes}, context.seen);
    if (mutant("lww_drop") && is_present(cell.value())) {
      DottedCell winner;
      winner.assign(*std::get<DottedCell>(cell.value()).winner());
      cell = CellDelta::whole(winner);
    }
  }
  bytes_ = encode_delta(name.kind(), cell, origins_);
  const bool is_visible = is_value(name.kind()) && presence_of(cell) == Presence::present;
  return {name, CellState{.is_visible = is_visible, .is_partial = !cell.is_whole()}, bytes_};
}

}  // namespace starling::replica
