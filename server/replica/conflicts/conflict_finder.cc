#include "server/replica/conflicts/conflict_finder.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "common/try.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "crdt/types/sorted_set.h"
#include "crdt/types/stream.h"
#include "crdt/types/string.h"
#include "server/replica/memtable/cells/counts.h"

namespace starling::replica {
namespace {

bool is_member(const CellKey& key) { return key.cell.kind() == CellKind::scored_member; }

// The fields as in XADD: "name value name value".
std::string text_of(const StreamEntry& entry) {
  std::string text;
  for (const std::string_view part : stream_fields(entry.fields)) {
    text += (text.empty() ? "" : " ") + std::string(part);
  }
  return text;
}

// The value as people read it.
std::string text_of(const CellKey& key, const Sibling& sibling) {
  if (key.cell.kind() == CellKind::stream_entry) {
    return text_of(decode_stream_entry(sibling.bytes));
  }
  return is_member(key) ? format_score(decode_score(sibling.bytes).value)
                        : std::string(sibling.bytes);
}

// Writes that only raise or only lower a score merge: the greatest or smallest score is read, and
// no write has lost.
bool merges(const CellKey& key, const Sibling& a, const Sibling& b) {
  if (!is_member(key)) {
    return false;
  }
  const Score one = decode_score(a.bytes);
  return one.rule != ScoreRule::plain && one.rule == decode_score(b.bytes).rule;
}

// The hash in which the server keeps its users (decision 0049). The keys of passwords must not
// appear in the journal.
bool holds_users(const ObjectKey& object) {
  return object.db == internal_db && object.key.view() == users_key;
}

Total sum_of(const TotalPart& part) { return part.total - part.base; }

std::string text_of(const Total& total) {
  OriginTotals alone;
  TotalPart part;
  part.life = part.n = 1;
  part.total = total;
  alone.join(part);
  return StringView(DottedCell(), alone).text().value_or("0");
}

}  // namespace

std::optional<CellName> register_of(const CellName& name) {
  switch (name.kind()) {
    case CellKind::string_register:
    case CellKind::hash_field:
    case CellKind::scored_member:
    case CellKind::list_element:
    case CellKind::stream_entry:
      return name;
    case CellKind::string_totals:
      return CellName(CellKind::string_register, name.subkey());
    case CellKind::hash_totals:
    case CellKind::scored_totals:
      return twin_of(name);
    default:
      return std::nullopt;
  }
}

std::optional<CellName> increments_of(const CellName& register_name) {
  if (register_name.kind() == CellKind::string_register) {
    return CellName(CellKind::string_totals, register_name.subkey());
  }
  return has_twin(register_name.kind()) ? std::optional(twin_of(register_name)) : std::nullopt;
}

ConflictSide ConflictFinder::side_of(const TotalPart& part) const {
  // The stream of a sealed origin is gone. Then the next origin of the same node gives the time.
  const auto stream = streams_.lower_bound(part.origin);
  const bool known = stream != streams_.end() && stream->first.node == part.origin.node;
  const Hlc hlc = known ? stream->second.hlc : 0;
  return conflict_side({part.origin, part.life}, hlc, text_of(sum_of(part)));
}

void ConflictFinder::compare(const ObjectKey& object, const CellName& name, const DottedCell& base,
                             const OriginTotals& increments) const {
  if ((base.siblings().size() < 2 && !increments.exists()) || holds_users(object)) {
    return;
  }
  const CellKey key{object, name};
  compare_siblings(key, base);
  compare_increments(key, base, increments);
}

void ConflictFinder::compare_siblings(const CellKey& key, const DottedCell& base) const {
  const Sibling* winner = mutant("loser_blamed") ? base.siblings().data() : base.winner();
  const bool is_entry = key.cell.kind() == CellKind::stream_entry;
  const auto value = [&](const Sibling& sibling) {
    return is_entry ? decode_stream_entry(sibling.bytes).fields : std::string_view(sibling.bytes);
  };
  for (const Sibling& sibling : base.siblings()) {
    // A write of the same value has lost nothing.
    if (&sibling != winner && value(sibling) != value(*winner) && !merges(key, sibling, *winner)) {
      note_({is_entry ? ConflictKind::same_id : ConflictKind::overwritten, key,
             conflict_side(sibling.dot, sibling.hlc, text_of(key, sibling)),
             conflict_side(winner->dot, winner->hlc, text_of(key, *winner))});
    }
  }
}

void ConflictFinder::compare_increments(const CellKey& key, const DottedCell& base,
                                        const OriginTotals& increments) const {
  if (!increments.exists()) {
    return;
  }
  const Sibling* winner = base.winner();
  if (is_member(key) || winner == nullptr) {
    compare_sum(key, winner, 0, increments);
    return;
  }
  if (!StringView(base, increments).hides_increments()) {
    compare_sum(key, winner, parse_integer(winner->bytes).value_or(0), increments);
    return;
  }
  const CellKey totals{key.object, *increments_of(key.cell)};
  for (const TotalPart& part : increments.parts()) {
    if (part.live()) {
      note_({ConflictKind::hidden, totals, side_of(part),
             conflict_side(winner->dot, winner->hlc, winner->bytes)});
    }
  }
}

// Totals are added in the order of their origins. The last total that pushes the sum out of range
// has lost to the sum before it. This result is equal on every node with the same totals.
void ConflictFinder::compare_sum(const CellKey& key, const Sibling* winner, Int128 base,
                                 const OriginTotals& increments) const {
  const Int128 sum = wrapping_add(base, increments.value().units);
  const std::int64_t limit = saturate(sum);
  if (limit == sum) {
    return;
  }
  const bool upwards = limit > 0;
  const TotalPart* last = nullptr;
  const TotalPart* before = nullptr;
  for (const TotalPart& part : increments.parts()) {
    if (part.live() && (upwards ? sum_of(part).units > 0 : sum_of(part).units < 0)) {
      before = last;
      last = &part;
    }
  }
  if (last == nullptr) {
    return;  // the sum wrapped around, which only forged entries can cause
  }
  ConflictSide won;
  if (winner != nullptr) {
    won = conflict_side(winner->dot, winner->hlc, std::to_string(limit));
  } else {
    won = conflict_side(before != nullptr ? side_of(*before).dot : Dot{},
                        before != nullptr ? side_of(*before).hlc : 0, std::to_string(limit));
  }
  note_({ConflictKind::saturated,
         {key.object, *increments_of(key.cell)},
         side_of(*last),
         std::move(won)});
}

void ConflictFinder::compare(const ObjectKey& object, const VisibleType& shown) const {
  const auto types = shown.types();
  const auto side = [](const Creation& creation) {
    return conflict_side(creation.dot, creation.hlc, type_name(creation.type));
  };
  for (std::size_t i = 1; i < types.size(); ++i) {
    const CellName header(CellKind::header, std::string(1, static_cast<char>(types[i].type)));
    note_({ConflictKind::hidden_type, {object, header}, side(types[i]), side(types.front())});
  }
}

// ---------------------------------------------------------------- a frozen object

StoreResult<void> compare_register(const ConflictFinder& finder, const ObjectKey& object,
                                   const CellName& name, const ReadCell& read) {
  const auto base = TRY(read(name));
  static const std::optional<CellValue> no_increments = OriginTotals();
  const auto other = increments_of(name);
  const auto increments =
      TRY(other ? read(*other) : StoreResult<std::optional<CellValue>>(no_increments));
  if (base && increments) {
    finder.compare(object, name, std::get<DottedCell>(*base), std::get<OriginTotals>(*increments));
  }
  return {};
}

StoreResult<void> find_conflicts(const ConflictFinder& finder, const ObjectKey& object,
                                 const DirtyCells& cells, const ReadCell& read) {
  for (const CellView cell : cells) {
    const CellName name = cell.name();
    const auto base_name = register_of(name);
    if (!base_name || (name != *base_name && cells.find(*base_name))) {
      continue;  // it is compared at its register
    }
    TRY(compare_register(finder, object, *base_name, read));
  }
  return {};
}

}  // namespace starling::replica
