#include "server/replica/objects/lost_values.h"

#include <algorithm>
#include <set>
#include <utility>

#include "crdt/types/mv_register.h"
#include "server/replica/conflicts/conflict_finder.h"
#include "server/replica/objects/types/bitmap.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/hyperloglog.h"
#include "server/replica/objects/types/json.h"
#include "server/replica/objects/types/list.h"
#include "server/replica/objects/types/remove_wins.h"
#include "wire/json/parse.h"

namespace starling::replica {
namespace {

// Both entries under one ID of a stream are read, and so are all values of a multi-value register.
bool has_one_winner(const CellName& name) {
  return register_of(name) == name && name.kind() != CellKind::stream_entry;
}

// Scores that were all raised (GT) or all lowered (LT) merge without a loser.
bool has_lost(const Sibling& sibling, const DottedCell& cell, ObjectType type) {
  if (type != ObjectType::sorted_set) {
    return std::string_view(sibling.bytes) != std::string_view(cell.winner()->bytes);
  }
  const Score score = decode_score(sibling.bytes);
  return score.value != ScoreView(cell, OriginTotals()).score() &&
         (score.rule == ScoreRule::plain || score.rule != decode_score(cell.winner()->bytes).rule);
}

void find_overwritten(const Object& object, std::vector<LostValue>& found) {
  Transaction& tx = object.transaction();
  const ObjectType type = object.stored_type();
  std::size_t index = 0;
  tx.for_each(object.key(), [&](const CellName& name, const CellValue& value) {
    if (object_type(name.kind()) != type || !has_one_winner(name)) {
      return MemTable::Walk::next_kind;
    }
    const auto& cell = std::get<DottedCell>(value);
    for (const Sibling& sibling : cell.siblings()) {
      if (has_lost(sibling, cell, type) &&
          tx.charge(sizeof(LostValue) + 2 * name.subkey().size())) {
        found.push_back(
            {ConflictKind::overwritten, type, sibling.dot, name,
             type == ObjectType::list ? std::to_string(index) : std::string(name.subkey())});
      }
    }
    index += cell.empty() ? 0U : 1U;
    return MemTable::Walk::on;
  });
}

// Finds whole documents only. The values inside a document are in the conflict journal.
void find_overwritten_documents(const Object& object, std::vector<LostValue>& found) {
  JsonCells cells(object);
  const DottedCell roots = cells.read({});
  if (object.stored_type() != ObjectType::json || roots.siblings().size() < 2) {
    return;
  }
  json::Reader reader(cells, SIZE_MAX);
  const std::string won = json::document_text(cells);
  for (const Sibling& root : roots.siblings()) {
    if (&root != roots.winner() && reader.text_of(reader.node_of({}, root, 0)) != won) {
      found.push_back({ConflictKind::overwritten, ObjectType::json, root.dot, json::cell_name({})});
    }
  }
}

std::string text_of_lost_document(const Object& object, const LostValue& lost) {
  JsonCells cells(object);
  const DottedCell roots = cells.read({});
  const auto& siblings = roots.siblings();
  const auto root = std::ranges::find(siblings, lost.dot, &Sibling::dot);
  json::Reader reader(cells, SIZE_MAX);
  return root == siblings.end() ? std::string() : reader.text_of(reader.node_of({}, *root, 0));
}

void promote_document(Object& object, const LostValue& lost) {
  Transaction& tx = object.transaction();
  const auto value = json::parse(text_of_lost_document(object, lost),
                                 [&](std::size_t bytes) { return tx.charge(bytes); });
  if (tx.error()) {
    return;
  }
  if (!value) {
    tx.fail({StoreError::Code::refused, value.error().message});
  } else if (const auto set = set_document(object, *value); !set) {
    tx.fail({StoreError::Code::refused, json::message(set.error())});
  }
}

// The names of the visible cells for which `is_wanted` is true.
std::vector<CellName> cells_where(const Object& object, const auto& is_wanted) {
  Transaction& tx = object.transaction();
  std::vector<CellName> names;
  tx.for_each(object.key(), [&](const CellName& name, const CellValue& value) {
    if (is_present(value) && is_wanted(name) && tx.charge(name.subkey().size())) {
      names.push_back(name);
    }
    return MemTable::Walk::on;
  });
  return names;
}

CountedRegister register_at(const Object& object, const CellName& name) {
  switch (object_type(name.kind())) {
    case ObjectType::hash:
      return CountedRegister::field(object, name.subkey());
    case ObjectType::sorted_set:
      return CountedRegister::member(object, name.subkey());
    default:
      return CountedRegister::plain_string(object);
  }
}

void find_hidden_increments(const Object& object, std::vector<LostValue>& found) {
  const ObjectType type = object.stored_type();
  if (type != ObjectType::string && type != ObjectType::hash) {
    return;
  }
  const CellKind kind = type == ObjectType::hash ? CellKind::hash_totals : CellKind::string_totals;
  for (const CellName& name :
       cells_where(object, [&](const CellName& cell) { return cell.kind() == kind; })) {
    if (!register_at(object, name).view().hides_increments()) {
      continue;
    }
    const auto& parts = object.transaction().totals(object.key(), name).parts();
    if (const auto first = std::ranges::find_if(parts, &TotalPart::live); first != parts.end()) {
      found.push_back({ConflictKind::hidden,
                       type,
                       {first->origin, first->life},
                       *register_of(name),
                       std::string(name.subkey())});
    }
  }
}

// The value as a register stores it.
std::string payload_of(const Object& object, const LostValue& lost) {
  Transaction& tx = object.transaction();
  if (lost.kind == ConflictKind::hidden) {
    return StringView(DottedCell(), tx.totals(object.key(), *increments_of(lost.cell)))
        .text()
        .value_or("0");
  }
  const auto& siblings = tx.dotted(object.key(), lost.cell).siblings();
  const auto found = std::ranges::find(siblings, lost.dot, &Sibling::dot);
  return found == siblings.end() ? std::string() : std::string(found->bytes);  // after a read error
}

std::vector<std::string> texts_of_entries(const CellName& name, const DottedCell& cell) {
  std::vector<std::string> texts;
  for (const StreamEntry& entry : stream_entries(cell)) {
    const auto fields = stream_fields(entry.fields);
    texts.push_back(stream_id_text(stream_id(name.subkey())));
    texts.push_back(std::to_string(fields.size() / 2));
    texts.insert(texts.end(), fields.begin(), fields.end());
  }
  return texts;
}

std::vector<std::string> texts_of_cell(Object& object, const CellName& name) {
  const std::string subkey(name.subkey());
  switch (name.kind()) {
    case CellKind::string_register:
      return {register_at(object, name).text().value_or("")};
    case CellKind::hash_field:
      return {subkey, register_at(object, name).text().value_or("")};
    case CellKind::scored_member:
      return {subkey, format_score(register_at(object, name).score().value_or(0))};
    case CellKind::set_element:
      return {subkey};
    case CellKind::rw_element:
      return RemoveWins(object, ObjectType::rw_set).contains(subkey) ? std::vector{subkey}
                                                                     : std::vector<std::string>();
    case CellKind::dw_flag:
      return {RemoveWins(object, ObjectType::dw_flag).contains() ? "on" : "off"};
    case CellKind::list_element:
      return {List(object).value(subkey)};
    case CellKind::stream_entry:
      return texts_of_entries(name, object.transaction().dotted(object.key(), name));
    case CellKind::mv_register:
      return mv_values(object.transaction().dotted(object.key(), name));
    case CellKind::hyperloglog_root:
      return {read_hyperloglog(object).redis_string()};
    case CellKind::bitmap_root:
      return {read_bitmap(object)};
    case CellKind::json_root:
      return {document_text(object)};
    case CellKind::flag:
      return {"on"};
    default:
      return {};
  }
}

std::vector<std::string> read_hidden_type(Object& object, ObjectType type) {
  std::set<CellName> registers;  // a field with increments has two cells
  for (const CellName& name : cells_where(
           object, [&](const CellName& cell) { return object_type(cell.kind()) == type; })) {
    registers.insert(register_of(name).value_or(name));
  }
  std::vector<std::string> texts;
  for (const CellName& name : registers) {
    for (std::string& text : texts_of_cell(object, name)) {
      if (!object.transaction().charge(text.size())) {
        return {};
      }
      texts.push_back(std::move(text));
    }
  }
  return texts;
}

bool belongs_to(const CellName& name, ObjectType type) {
  switch (name.kind()) {
    case CellKind::deadline:
      return true;
    case CellKind::header:
      return name.subkey().starts_with(static_cast<char>(type));
    case CellKind::field_deadline:
      return type == ObjectType::hash;
    default:
      return object_type(name.kind()) == type;
  }
}

// A new header would not do: the winner may have its time from a clock that is ahead.
void remove_other_types(const Object& object, ObjectType kept) {
  Transaction& tx = object.transaction();
  tx.keep_in_one_entry();
  for (const CellName& name :
       cells_where(object, [&](const CellName& cell) { return !belongs_to(cell, kept); })) {
    if (std::holds_alternative<OriginTotals>(tx.read(object.key(), name))) {
      tx.reset({object.key(), name});
    } else {
      tx.remove({object.key(), name});
    }
  }
}

}  // namespace

std::vector<LostValue> find_lost_values(const Object& object) {
  std::vector<LostValue> found;
  if (!object.exists()) {
    return found;
  }
  find_overwritten(object, found);
  find_overwritten_documents(object, found);
  find_hidden_increments(object, found);
  for (const Creation& creation : object.types()) {
    if (creation.type != object.stored_type()) {
      found.push_back({ConflictKind::hidden_type, creation.type, creation.dot});
    }
  }
  return found;
}

std::vector<std::string> read_lost_value(Object& object, const LostValue& lost) {
  if (lost.kind == ConflictKind::hidden_type) {
    return read_hidden_type(object, lost.type);
  }
  if (lost.type == ObjectType::json) {
    return {text_of_lost_document(object, lost)};
  }
  const std::string payload = payload_of(object, lost);
  return {lost.type == ObjectType::sorted_set ? format_score(decode_score(payload).value)
                                              : payload};
}

void promote(Object& object, const LostValue& lost) {
  object.create(object.stored_type());  // removes a deadline that the key has outlived
  if (lost.kind == ConflictKind::hidden_type) {
    remove_other_types(object, lost.type);
    return;
  }
  if (lost.type == ObjectType::json) {
    promote_document(object, lost);
    return;
  }
  const std::string payload = payload_of(object, lost);
  if (lost.type == ObjectType::list) {
    List(object).set(std::string(lost.cell.subkey()), payload);
    return;
  }
  register_at(object, lost.cell).assign_keeping_ttl(payload);
}

}  // namespace starling::replica
