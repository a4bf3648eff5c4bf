// The deadlines of the fields of a hash, and the fields that have ended (decision 0051).
#include <algorithm>
#include <vector>

#include "crdt/deadline.h"
#include "server/replica/objects/object.h"
#include "server/replica/objects/types/counted_register.h"

namespace starling::replica {

std::optional<std::int64_t> Object::field_deadline(std::string_view field) const {
  hide_if_ended(field);
  return has_field_deadlines() ? deadline_of(tx_.dotted(cell(CellKind::field_deadline, field)),
                                             tx_.memtable().offsets())
                               : std::nullopt;
}

std::vector<std::pair<std::string, std::int64_t>> Object::field_deadlines() const {
  std::vector<std::pair<std::string, std::int64_t>> found;
  if (!has_field_deadlines() || type() != ObjectType::hash) {
    return found;
  }
  tx_.for_each(
      key_, CellName::first_at(CellKind::field_deadline), CellKind::field_deadline,
      [&](const CellName& name, const CellValue& value) {
        if (const auto at = deadline_of(std::get<DottedCell>(value), tx_.memtable().offsets())) {
          found.emplace_back(name.subkey(), *at);
        }
        return tx_.charge(name.subkey().size()) ? MemTable::Walk::on : MemTable::Walk::stop;
      });
  std::erase_if(found, [&](const auto& one) {  // some may be left of deleted fields
    return !CountedRegister::field(*this, one.first).exists();
  });
  return found;
}

// A new hash must not inherit those of a deleted one.
void Object::clear_field_deadlines() {
  std::vector<CellName> names;
  tx_.for_each(key_, CellName::first_at(CellKind::field_deadline), CellKind::field_deadline,
               [&](const CellName& name, const CellValue&) {
                 names.push_back(name);
                 return MemTable::Walk::on;
               });
  for (const CellName& name : names) {
    tx_.remove({key_, name});
  }
  first_field_ends_.reset();
}

void Object::expire_field_at(std::string_view field, std::int64_t unix_ms) {
  if (tx_.may_write_format_2()) {
    tx_.assign(cell(CellKind::field_deadline, field),
               encode_deadline(tx_.stored_deadline(unix_ms)));
    first_field_ends_ = std::min(first_field_ends_.value_or(never_expires), unix_ms);
  }
}

void Object::clear_field_deadline(std::string_view field) const {
  if (has_field_deadlines()) {
    const CellKey deadline = cell(CellKind::field_deadline, field);
    if (!tx_.dotted(deadline).empty()) {
      tx_.remove(deadline);
    }
  }
}

// ---------------------------------------------------------------- fields that have ended

// A hash without fields is no key. A new field then makes a new key, without the old deadline.
bool Object::may_hide_by_name(Fields fields) const {
  return fields != Fields::all && holds_only(ObjectType::hash) &&
         (fields == Fields::named_reads || surely_has_live_field());
}

bool Object::surely_has_live_field() const {
  const auto outline = tx_.memtable().indexes().field_deadlines.outline(key_, tx_.now_ms());
  if (!outline) {
    return false;  // the next read reports the error
  }
  if (outline->max_ended < static_cast<std::uint64_t>(size(ObjectType::hash))) {
    return true;
  }
  return outline->last && field_deadline(*outline->last).value_or(never_expires) > tx_.now_ms() &&
         CountedRegister::field(*this, *outline->last).exists();
}

// The fields are deleted for this transaction, so that no command has to look at deadlines.
void Object::hide_ended_fields() {
  const auto ended = tx_.memtable().indexes().field_deadlines.all_ended(key_, tx_.now_ms());
  tx_.hide([&] { remove_ended(ended, tx_.now_ms()); });
}

void Object::delete_ended_fields(std::int64_t through_ms) {
  remove_ended(
      tx_.memtable().indexes().field_deadlines.some_ended(key_, through_ms, fields_per_expiry),
      through_ms);
}

void Object::remove_ended(const StoreResult<std::vector<std::string>>& fields,
                          std::int64_t through_ms) {
  if (!fields) {
    tx_.fail(fields.error());
    return;
  }
  for (const std::string& field : *fields) {
    remove_if_ended(field, through_ms);
  }
  if (holds(ObjectType::hash)) {
    settle(ObjectType::hash);
  }
}

void Object::remove_if_ended(std::string_view field, std::int64_t through_ms) const {
  const auto at = field_deadline(field);  // this transaction may have changed it
  if (at && *at <= through_ms) {
    if (!is_newer(cell(CellKind::hash_field, field), cell(CellKind::field_deadline, field))) {
      CountedRegister::field(*this, field).erase();
    }
    clear_field_deadline(field);  // also if it was left of a deleted field
  }
}

bool Object::erase_field(std::string_view field) {
  CountedRegister value = CountedRegister::field(*this, field);
  if (value.exists()) {
    value.erase();
  }
  has_erased_fields_ = value.exists() || tx_.write_hidden_field(key_, field) || has_erased_fields_;
  return value.exists();
}

void Object::settle_fields() {
  if (has_erased_fields_) {
    settle(ObjectType::hash);
  }
}

}  // namespace starling::replica
