#include "server/replica/objects/object.h"

#include <algorithm>
#include <bit>
#include <vector>

#include "crdt/deadline.h"
#include "crdt/mutants.h"
#include "server/replica/objects/counted_register.h"

namespace starling::replica {
namespace {

// True for types with several cells, which a new value does not replace one by one.
bool is_collection(ObjectType type) {
  return type == ObjectType::set || type == ObjectType::hash || type == ObjectType::sorted_set ||
         type == ObjectType::list || type == ObjectType::hyperloglog || type == ObjectType::stream;
}

}  // namespace

Object::Object(Transaction& transaction, ObjectKey key) : tx_(transaction), key_(std::move(key)) {
  look();
}

Object::Object(Transaction& transaction, ObjectKey key, NewText text)
    : tx_(transaction), key_(std::move(key)) {
  if (!tx_.memtable().prefers_blind_write(key_, text.size) || tx_.has_changed(key_)) {
    look();
  }
}

void Object::look() {
  const MemTable::Look look = tx_.look(key_);
  types_ = look.types;
  has_increments_ = look.has_increments;
  has_deadline_cell_ = look.has_deadline_cell;
  deadline_ = look.deadline;
  if (types_ != 0 && deadline_ && *deadline_ <= tx_.now_ms() && !mutant("shown_until_killed")) {
    if (outlives_deadline()) {
      deadline_.reset();
      outlived_ = true;
    } else {
      types_ = 0;
      expired_ = true;
    }
  }
  list_elements_ = types_ != 0 ? look.list_elements : 0;
  choose();
  first_field_ends_ = look.first_field_ends;
  if (first_field_ends_ && *first_field_ends_ <= tx_.now_ms() && !expired_) {
    hide_ended_fields();
  }
}

// Fields that have ended are deleted for this transaction, so that no command has to look at
// deadlines. A transaction that writes deletes them for all. Expiry deletes a bounded number.
void Object::hide_ended_fields() {
  FieldDeadlines& deadlines = tx_.memtable().field_deadlines();
  const auto ended = tx_.keeps_hidden()
                         ? deadlines.some_ended(key_, tx_.now_ms(), fields_per_expiry)
                         : deadlines.all_ended(key_, tx_.now_ms());
  if (!ended) {
    tx_.fail(ended.error());
    return;
  }
  if (mutant("ended_fields_shown")) {
    return;
  }
  tx_.hide([&] {
    for (const std::string& field : *ended) {
      const auto at = field_deadline(field);  // this transaction may have changed it
      if (at && *at <= tx_.now_ms()) {
        if (!is_newer(cell(CellKind::hash_field, field), cell(CellKind::field_deadline, field))) {
          CountedRegister::field(*this, field).erase();
        }
        clear_field_deadline(field);  // also if it was left of a deleted field
      }
    }
    if (holds(ObjectType::hash)) {
      settle(ObjectType::hash);
    }
  });
}

bool Object::is_newer(const CellKey& value, const CellKey& deadline) const {
  const Sibling* latest = tx_.dotted(value).winner();
  if (latest == nullptr) {
    return false;
  }
  const Hlc written = latest->hlc;  // the next read invalidates `latest`
  const std::uint64_t writer = latest->dot.origin.node;
  return outlives(written, writer, tx_.dotted(deadline), tx_.now_ms(), tx_.memtable().offsets());
}

// As VisibleType::deadline, but without a walk through the object.
bool Object::outlives_deadline() const {
  for (std::uint16_t left = types_; left != 0; left &= static_cast<std::uint16_t>(left - 1)) {
    const auto type = static_cast<ObjectType>(std::countr_zero(left));
    const CellKey created =
        type == ObjectType::string ? cell(CellKind::string_register) : header(type);
    if (is_newer(created, cell(CellKind::deadline))) {
      return true;
    }
  }
  return false;
}

std::optional<std::int64_t> Object::field_deadline(std::string_view field) const {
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
        return MemTable::Walk::on;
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
    tx_.assign(cell(CellKind::field_deadline, field), encode_deadline(unix_ms));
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

// The times of creation are only needed if the key has several types.
void Object::choose() {
  if (std::popcount(types_) > 1) {
    visible_ = types().front().type;
  } else {
    visible_ = types_ == 0 ? ObjectType::none : static_cast<ObjectType>(std::countr_zero(types_));
  }
}

void Object::show(ObjectType created) {
  types_ |= MemTable::bit_of(created);
  visible_ = created;
}

void Object::hide(ObjectType gone) {
  types_ &= static_cast<std::uint16_t>(~MemTable::bit_of(gone));
  choose();
}

std::vector<Creation> Object::types() const {
  VisibleType found;
  tx_.for_each(
      key_, [&](const CellName& name, const CellValue& value) { return found.see(name, value); });
  std::vector<Creation> types = found.types();
  std::erase_if(types, [&](const Creation& creation) { return !holds(creation.type); });
  if (types.empty() && exists()) {  // the cells could not be read
    types.push_back({static_cast<ObjectType>(std::countr_zero(types_)), 0, {}});
  }
  return types;
}

std::int64_t Object::size(ObjectType type) const {
  return holds(type) ? tx_.counts(key_).of(type) : 0;
}

CellKey Object::header(ObjectType type) const {
  return {key_, {CellKind::header, std::string(1, static_cast<char>(type))}};
}

// ---------------------------------------------------------------- creation and removal

// A deadline without a value is no key, and a new object must not inherit it (R4.4).
bool Object::has_lone_deadline() const { return types_ == 0 && has_deadline_cell_; }

void Object::kill_expired() {
  if (expired_ && !mutant("expired_mixes")) {
    tx_.kill(key_, true);
    first_field_ends_.reset();
    expired_ = false;
    has_deadline_cell_ = false;
    deadline_.reset();
  } else if (has_lone_deadline() || (outlived_ && has_deadline_cell_)) {
    tx_.remove(cell(CellKind::deadline));
    has_deadline_cell_ = false;
    deadline_.reset();
  }
}

void Object::create(ObjectType type) {
  kill_expired();
  if (!holds(type)) {
    if (type == ObjectType::hash && has_field_deadlines()) {
      clear_field_deadlines();
    }
    show(type);
    if (type != ObjectType::string) {
      tx_.assign(header(type), {});
    }
  }
}

void Object::settle(ObjectType type) {
  if (tx_.counts(key_).of(type) > 0) {
    return;
  }
  tx_.remove(header(type));
  hide(type);
  if (has_lone_deadline()) {
    kill_expired();
  }
}

void Object::settle_list(std::size_t removed) {
  list_removed_ += static_cast<std::int64_t>(removed);
  if (list_removed_ >= list_elements_) {
    settle(ObjectType::list);
  }
}

void Object::erase() {
  if (exists() || expired_) {
    tx_.kill(key_, expired_);
    first_field_ends_.reset();
    types_ = 0;
    visible_ = ObjectType::none;
    expired_ = false;
    has_deadline_cell_ = false;
    deadline_.reset();
  }
}

void Object::clear_for(ObjectType type, bool keep_deadline) {
  kill_expired();
  const auto kept = deadline_;
  const bool only_this = !exists() || holds_only(type);
  if (!only_this || (is_collection(type) && exists())) {
    erase();
    create(type);  // first the value: a deadline without a value is no key
    if (keep_deadline && kept) {
      expire_at(*kept);
    }
  } else if (!keep_deadline && has_deadline_cell_) {
    tx_.remove(cell(CellKind::deadline));
    has_deadline_cell_ = false;
    deadline_.reset();
  }
  create(type);
}

void Object::expire_at(std::int64_t unix_ms) {
  tx_.assign(cell(CellKind::deadline), encode_deadline(unix_ms));
  has_deadline_cell_ = true;
  outlived_ = false;
  deadline_ = unix_ms == never_expires ? std::nullopt : std::optional(unix_ms);
}

}  // namespace starling::replica
