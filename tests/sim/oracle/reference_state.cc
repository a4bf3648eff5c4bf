#include "tests/sim/oracle/reference_state.h"

namespace starling::sim {

void ReferenceState::apply(const Entry& entry) {
  if (std::holds_alternative<Seal>(entry.ops.front().change)) {
    return;
  }
  VersionVector context = entry.deps;
  for (std::size_t i = 0; i < entry.ops.size(); ++i) {
    const Op& op = entry.ops[i];
    const Dot dot = entry.dot(i);
    if (const auto* kill = std::get_if<Kill>(&op.change)) {
      kill_within(op.key.object, kill->level, context);
      context.advance(dot);
      continue;
    }
    const auto it = cells_.try_emplace(op.key, Cell{empty_cell(op.key.cell.kind())}).first;
    CellValue& value = it->second.value;
    it->second.digest.reset();
    if (const auto* assign = std::get_if<Assign>(&op.change)) {
      auto& cell = std::get<DottedCell>(value);
      cell.kill(context);
      cell.assign({dot, has_payload(op.key.cell.kind()) ? entry.hlc : 0, assign->bytes});
    } else if (const auto* remove = std::get_if<Remove>(&op.change)) {
      VersionVector killed = context;
      if (remove->context) {
        killed.meet(*remove->context);
      }
      std::get<DottedCell>(value).kill(killed);
    } else if (const auto* increment = std::get_if<Increment>(&op.change)) {
      TotalPart part;
      part.origin = entry.origin;
      part.life = increment->life;
      part.n = dot.n;
      part.total = increment->total;
      std::get<OriginTotals>(value).join(part);
    } else {
      for (const ObservedTotal& seen : std::get<Reset>(op.change).observed) {
        std::get<OriginTotals>(value).reset(seen, dot);
      }
    }
    if (is_empty(value)) {
      cells_.erase(it);
    }
    context.advance(dot);
  }
}

void ReferenceState::kill_within(const ObjectKey& scope, ScopeLevel level,
                                 const VersionVector& context) {
  const bool of_a_key = level == ScopeLevel::key;
  auto it =
      of_a_key ? cells_.lower_bound({scope, CellName::first_at(CellKind{0})}) : cells_.begin();
  while (it != cells_.end() && (!of_a_key || it->first.object == scope)) {
    auto* dotted = std::get_if<DottedCell>(&it->second.value);
    if (dotted != nullptr && (level != ScopeLevel::database || it->first.object.db == scope.db)) {
      dotted->kill(context);
      it->second.digest.reset();
    }
    it = is_empty(it->second.value) ? cells_.erase(it) : std::next(it);
  }
}

Digest ReferenceState::digest() {
  Digest sum;
  for (auto& [key, cell] : cells_) {
    if (!cell.digest) {
      cell.digest = digest_of(key, cell.value);
    }
    sum += *cell.digest;
  }
  return sum;
}

}  // namespace starling::sim
