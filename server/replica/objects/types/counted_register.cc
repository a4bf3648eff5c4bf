#include "server/replica/objects/types/counted_register.h"

#include "server/replica/objects/types/bitmap.h"

namespace starling::replica {
namespace {

// False if the object surely has no increments of this kind. Nearly no field or member has any, and
// the known counts tell that without a read.
bool may_have(const Object& object, CellKind increments) {
  return !is_element(increments) ||
         object.transaction().has_totals_beside(object.key(), twin_of(increments));
}

}  // namespace

// An expired object shows nothing, although its cells are still there.
CountedRegister::CountedRegister(const Object& object, CellKind base, CellKind increments,
                                 std::string_view name)
    : object_(object), name_(base, name), increments_kind_(increments) {
  if (object.holds(object_type(base))) {
    Transaction& tx = object.transaction();
    if (may_have(object, increments)) {
      name_ = std::move(name_).as(increments);
      increments_ = tx.totals(object.key(), name_);
      name_ = std::move(name_).as(base);
    }
    base_ = tx.dotted(object.key(), name_);
  }
}

CountedRegister CountedRegister::of_bitmap(const Object& object) {
  CountedRegister value = plain_string(object);
  value.is_of_bitmap_ = true;
  value.increments_ = {};
  value.base_ = {};
  value.base_.assign({{}, 0, read_bitmap(object)});
  return value;
}

void CountedRegister::assign(Payload bytes) {
  if (name_.kind() == CellKind::hash_field) {
    object_.clear_field_deadline(name_.subkey());
  }
  assign_keeping_ttl(std::move(bytes));
}

void CountedRegister::assign_keeping_ttl(Payload bytes) {
  Transaction& tx = object_.transaction();
  if (name_.kind() == CellKind::hash_field && object_.has_field_deadlines()) {
    const auto at =
        deadline_of(tx.dotted(object_.key(), {CellKind::field_deadline, name_.subkey()}),
                    tx.memtable().offsets());
    if (at && *at <= tx.now_ms()) {  // the old value has outlived it (R4.4)
      object_.clear_field_deadline(name_.subkey());
    }
  }
  if (increments_.exists()) {
    tx.reset(increments_key());
  }
  // After the reset no visible increments are left.
  const Seen seen{.base = presence(!base_.empty()), .totals = Presence::absent};
  tx.assign(base_key(), std::move(bytes), is_element(name_.kind()) ? seen : Seen{});
}

void CountedRegister::assign_string(const Object& object, Payload bytes) {
  Transaction& tx = object.transaction();
  if (object.has_increments()) {
    tx.reset(object.cell(CellKind::string_totals));
  }
  tx.assign(object.cell(CellKind::string_register), std::move(bytes));
}

// The chunks of a bitmap may go in several entries, so the new text must come first.
void CountedRegister::rewrite_string(Object& object, Payload bytes) {
  const auto write = [&] { assign_string(object, std::move(bytes)); };
  if (object.is_bitmap()) {
    object.replace_keeping_ttl(ObjectType::string, write);
  } else {
    object.create(ObjectType::string);
    write();
  }
}

bool CountedRegister::assign_field(const Object& object, std::string_view name, Payload bytes) {
  Transaction& tx = object.transaction();
  object.hide_if_ended(name);
  if (object.holds(ObjectType::hash) && may_have(object, CellKind::hash_totals)) {
    CountedRegister field = CountedRegister::field(object, name);
    field.assign(std::move(bytes));
    return field.exists();
  }
  object.clear_field_deadline(name);
  CellName cell(CellKind::hash_field, name);
  const bool had_base = object.holds(ObjectType::hash) && tx.has(object.key(), cell);
  tx.assign({object.key(), std::move(cell)}, std::move(bytes),
            {.base = presence(had_base), .totals = Presence::absent});
  return had_base;
}

std::optional<std::string_view> CountedRegister::plain_text(const Object& object) {
  Transaction& tx = object.transaction();
  if (!object.holds(ObjectType::string) || object.is_bitmap()) {
    return std::nullopt;
  }
  if (object.has_increments() && tx.totals(object.key(), {CellKind::string_totals, {}}).exists()) {
    return std::nullopt;
  }
  return tx.payload(object.key(), {CellKind::string_register, {}});
}

std::optional<std::string_view> CountedRegister::plain_field(const Object& object,
                                                             std::string_view name) {
  object.hide_if_ended(name);
  if (!object.holds(ObjectType::hash) || may_have(object, CellKind::hash_totals)) {
    return std::nullopt;
  }
  return object.transaction().payload(object.key(), {CellKind::hash_field, name});
}

void CountedRegister::erase() {
  Transaction& tx = object_.transaction();
  if (name_.kind() == CellKind::hash_field) {
    object_.clear_field_deadline(name_.subkey());
  }
  if (!base_.empty()) {
    const Seen seen{.base = Presence::present, .totals = presence(increments_.exists())};
    tx.remove(base_key(), is_element(name_.kind()) ? seen : Seen{});
  }
  if (increments_.exists()) {
    tx.reset(increments_key());
  }
}

}  // namespace starling::replica
