#include "server/replica/objects/object.h"

#include <algorithm>
#include <bit>
#include <vector>

#include "crdt/deadline.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "server/replica/objects/types/remove_wins.h"

namespace starling::replica {
namespace {

// True for types with several cells, which a new value does not replace one by one.
bool is_collection(ObjectType type) {
  return type == ObjectType::set || type == ObjectType::hash || type == ObjectType::sorted_set ||
         type == ObjectType::list || type == ObjectType::hyperloglog ||
         type == ObjectType::stream || type == ObjectType::bitmap || type == ObjectType::rw_set ||
         type == ObjectType::json;
}

}  // namespace

Object::Object(Transaction& transaction, ObjectKey key, Fields fields)
    : tx_(transaction), key_(std::move(key)) {
  tx_.touch(key_);
  look(fields);
  if (exists()) {
    tx_.note_use(key_);
  }
}

Object::Object(Transaction& transaction, ObjectKey key, NewText text)
    : tx_(transaction), key_(std::move(key)) {
  tx_.touch(key_);
  if (!tx_.memtable().writer().prefers_blind_write(key_, text.size) || tx_.has_changed(key_)) {
    look(Fields::named);
  }
}

void Object::look(Fields fields) {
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
  if (!first_field_ends_ || *first_field_ends_ > tx_.now_ms() || expired_ ||
      mutant("ended_fields_shown")) {
    return;
  }
  if (const auto through_ms = tx_.expires_through()) {
    delete_ended_fields(*through_ms);
  } else if (may_hide_by_name(fields)) {
    hides_by_name_ = true;
  } else {
    hide_ended_fields();
  }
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

// As VisibleType::deadline, but without a walk through the object. An eviction has replaced the
// key's own deadline, so a value that may have been written to keep that must not outlive it.
bool Object::outlives_deadline() const {
  constexpr std::uint16_t may_keep_ttl =
      MemTable::bit_of(ObjectType::string) | MemTable::bit_of(ObjectType::bitmap) |
      MemTable::bit_of(ObjectType::hyperloglog) | MemTable::bit_of(ObjectType::json);
  const bool is_evicted = tx_.is_evicted(key_) && !mutant("value_outlives_eviction");
  for (auto left = static_cast<std::uint16_t>(is_evicted ? types_ & ~may_keep_ttl : types_);
       left != 0; left &= static_cast<std::uint16_t>(left - 1)) {
    const auto type = static_cast<ObjectType>(std::countr_zero(left));
    const CellKey created =
        type == ObjectType::string ? cell(CellKind::string_register) : header(type);
    if (is_newer(created, cell(CellKind::deadline))) {
      return true;
    }
  }
  return false;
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
    kill();
  } else if (has_lone_deadline() || (outlived_ && has_deadline_cell_)) {
    tx_.remove(cell(CellKind::deadline));
    has_deadline_cell_ = false;
    deadline_.reset();
  }
}

// Only a PERSIST wins over the deadline of a concurrent eviction (R12.2).
bool Object::new_value_needs_persist() {
  return tx_.may_race_volatile_eviction() && key_.db != internal_db &&
         (has_deadline_cell_ || (tx_.may_have_lost_ttl(key_) && !mutant("refilled_key_evicted")));
}

void Object::create(ObjectType type) {
  const bool persists = !exists() && new_value_needs_persist();
  add_type(type);
  if (persists) {
    expire_at(never_expires);
  }
}

void Object::add_type(ObjectType type) {
  if (type == ObjectType::string && is_bitmap()) {
    clear_for(type, Ttl::keep);
    return;
  }
  if (type != ObjectType::hash && !exists() && tx_.has_hidden(key_)) {
    erase();  // a hash whose fields have all ended
  }
  kill_expired();
  if (!holds(type)) {
    if (type == ObjectType::hash && has_field_deadlines()) {
      clear_field_deadlines();
    }
    if (needs_level_6(type)) {
      tx_.may_write_level_6();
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
  if (tx_.is_batch() && has_many_counters()) {
    if (!std::exchange(expired_, true)) {
      tx_.expire_now(key_);
    }
    types_ = 0;
    visible_ = ObjectType::none;
    has_deadline_cell_ = true;
  } else {
    erase_at_once();
  }
}

// Strong keys have no concurrent adds, so they need no tombstones.
void Object::erase_at_once() {
  if ((holds_only(ObjectType::rw_set) || holds_only(ObjectType::dw_flag)) && !tx_.is_batch() &&
      !mutant("delete_forgets_removes")) {
    RemoveWins(*this, visible_).remove_all();
  } else if (exists() || expired_ || tx_.has_hidden(key_)) {
    kill();
  }
}

void Object::kill() {
  constexpr std::size_t copies_of_op = 3;
  if (tx_.is_batch() &&
      counters_exceed(std::min(max_entry_payload / 8 * 7,
                               tx_.memtable().limits().command_bytes / copies_of_op))) {
    tx_.fail(expired_ && !tx_.has_changed(key_)
                 ? StoreError{StoreError::Code::busy,
                              "the large old value of this strong key is still being deleted"}
                 : StoreError{StoreError::Code::too_large,
                              "this strong key has too many counters to replace it in one request; "
                              "delete it first, in a request of its own"});
  }
  tx_.kill(key_, expired_);
  first_field_ends_.reset();
  hides_by_name_ = false;
  types_ = 0;
  visible_ = ObjectType::none;
  expired_ = false;
  has_deadline_cell_ = false;
  deadline_.reset();
}

bool Object::has_many_counters() const { return counters_exceed(512U << 10U); }

// The number of counters often tells enough, and then none is read.
bool Object::counters_exceed(std::size_t max_bytes) const {
  if (!expired_ && !holds(ObjectType::hash) && !holds(ObjectType::sorted_set)) {
    return false;
  }
  constexpr std::size_t bytes_per_reset = 120;  // without the names of the key and of the counter
  const Counts counts = tx_.counts(key_);
  const auto counters = static_cast<std::size_t>(counts.field_totals + counts.member_totals);
  std::size_t bytes = counters * (bytes_per_reset + key_.key.size());
  if (counters > 0 && bytes <= max_bytes) {
    tx_.for_each(key_, [&](const CellName& name, const CellValue& value) {
      if (!is_totals(name.kind())) {
        return MemTable::Walk::next_kind;
      }
      bytes += is_present(value) ? name.subkey().size() : 0;
      return bytes > max_bytes ? MemTable::Walk::stop : MemTable::Walk::on;
    });
  }
  return bytes > max_bytes;
}

bool Object::has_many_cells() const {
  int cells_left = 1000;
  tx_.for_each(key_, [&](const CellName&, const CellValue&) {
    return --cells_left > 0 ? MemTable::Walk::on : MemTable::Walk::stop;
  });
  return cells_left == 0;
}

// ---------------------------------------------------------------- a new value

bool Object::is_in_the_way_of(ObjectType type) const {
  return exists() && (!holds_only(type) || is_collection(type));
}

void Object::clear_for(ObjectType type, Ttl ttl) {
  const bool is_replaced = is_in_the_way_of(type);
  if (is_replaced && ttl == Ttl::keep) {
    tx_.together([&] { replace_keeping_ttl(type, [] {}); });
    return;
  }
  const bool is_new = is_replaced || !exists();
  const bool persists = (is_new ? ttl != Ttl::replace : ttl == Ttl::clear && has_deadline_cell_) &&
                        new_value_needs_persist() && !mutant("set_loses_to_eviction");
  kill_expired();
  if (is_replaced) {
    erase_at_once();
  } else if (ttl == Ttl::clear && has_deadline_cell_ && !persists) {
    tx_.remove(cell(CellKind::deadline));
    has_deadline_cell_ = false;
    deadline_.reset();
  }
  add_type(type);
  if (persists && (deadline_ || !has_deadline_cell_)) {
    expire_at(never_expires);
  }
}

// A kill would take the deadline, too, and writing it again would undo a concurrent PERSIST or
// EXPIRE. So the old cells are removed by name, unless nothing can be concurrent. Members before
// 0.4.0 take quadratic time for many such removals.
void Object::replace_keeping_ttl(ObjectType type, const std::function<void()>& write) {
  kill_expired();
  const bool is_replaced = is_in_the_way_of(type);
  const std::optional<std::int64_t> deadline = deadline_;
  const bool removes_by_name =
      is_replaced && has_deadline_cell_ && !tx_.is_batch() &&
      !((tx_.alone() || !tx_.level_7_problem().empty()) && has_many_cells()) &&
      !mutant("ttl_written_again");
  if (!removes_by_name) {
    if (is_replaced) {
      erase_at_once();
    }
    tx_.keep_in_one_entry([&] {
      // First the value: a deadline without a value is no key.
      is_replaced ? add_type(type) : create(type);
      if (is_replaced && deadline) {
        expire_at(*deadline);
      }
      write();
    });
    return;
  }
  const VersionVector seen = tx_.causal_context();
  tx_.keep_in_one_entry([&] {
    types_ = 0;
    show(type);
    if (needs_level_6(type)) {
      tx_.may_write_level_6();
    }
    if (type != ObjectType::string) {
      tx_.assign(header(type), {});
    }
    write();
    remove_cells(CellKind::header, CellKind::header, seen);
  });
  remove_cells(CellKind::field_deadline, CellKind::field_deadline, seen);
  remove_cells(CellKind::string_register, CellKind{0xFF}, seen);
  first_field_ends_.reset();
  hides_by_name_ = has_increments_ = false;
}

// Removes the cells of these kinds that have a value within `seen`, and resets all their counters.
void Object::remove_cells(CellKind first, CellKind last, const VersionVector& seen) {
  constexpr std::size_t batch_bytes = 64U << 10U;
  const auto is_seen = [&](const Sibling& one) { return seen.covers(one.dot); };
  for (std::optional<CellName> next = CellName::first_at(first); next && !tx_.error();) {
    std::vector<CellName> names;
    std::size_t bytes = 0;
    tx_.for_each(key_, *std::exchange(next, std::nullopt), last,
                 [&](const CellName& name, const CellValue& value) {
                   bytes += sizeof name + name.subkey().size();
                   if (bytes > batch_bytes && !names.empty()) {
                     next = name;
                     return MemTable::Walk::stop;
                   }
                   const auto* const dotted = std::get_if<DottedCell>(&value);
                   if (dotted == nullptr || std::ranges::any_of(dotted->siblings(), is_seen)) {
                     names.push_back(name);
                   }
                   return MemTable::Walk::on;
                 });
    for (CellName& name : names) {
      is_totals(name.kind()) ? tx_.reset({key_, std::move(name)})
                             : tx_.remove({key_, std::move(name)});
    }
  }
}

void Object::expire_at(std::int64_t unix_ms) {
  tx_.assign(cell(CellKind::deadline), encode_deadline(tx_.stored_deadline(unix_ms)));
  has_deadline_cell_ = true;
  outlived_ = false;
  deadline_ = unix_ms == never_expires ? std::nullopt : std::optional(unix_ms);
}

}  // namespace starling::replica
