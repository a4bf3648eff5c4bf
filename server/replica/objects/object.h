// One user key inside a transaction: its visible type, its deadline, its creation and its removal.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/memtable/visibility.h"
#include "server/replica/objects/transaction.h"

namespace starling::replica {

// The view of one key that the commands of all listeners share. Concurrent writers may create
// objects of several types under one key. Readers see the one that was created last; at the same
// time the rank of the type decides (R4.5). An expired key shows nothing. A write to it kills the
// expired object first, so that old and new values never mix. A store error sticks to the
// transaction (Transaction::error). Results after an error are empty. Valid while the transaction
// lives. Two Objects for one key must not be in use at the same time. Runs on: main thread, within
// one step.
class Object {
 public:
  // The fields of a hash that a command reads. Each field that has ended and must be hidden costs
  // time, and many may wait for expiry.
  enum class Fields : std::uint8_t {
    all,
    named,  // only through CountedRegister, or none
    // The same, and the command writes nothing. `exists` is then true even if all fields have
    // ended.
    named_reads,
  };
  Object(Transaction& transaction, ObjectKey key, Fields fields = Fields::all);
  // For a command that gives the key a new text, and whose answer does not depend on the old value.
  // An old text on the disk is perhaps not read, and the key then seems not to exist.
  struct NewText {
    std::size_t size;
  };
  Object(Transaction& transaction, ObjectKey key, NewText text);

  [[nodiscard]] Transaction& transaction() const { return tx_; }
  [[nodiscard]] const ObjectKey& key() const { return key_; }
  [[nodiscard]] bool exists() const { return types_ != 0; }
  // An object is stored, but its deadline has passed, so readers see nothing.
  [[nodiscard]] bool expired() const { return expired_; }
  // The visible type; `none` if the key does not exist. A bitmap shows as a string.
  [[nodiscard]] ObjectType type() const { return client_type(visible_); }
  [[nodiscard]] ObjectType stored_type() const { return visible_; }
  [[nodiscard]] bool is_bitmap() const { return visible_ == ObjectType::bitmap; }
  [[nodiscard]] bool holds(ObjectType type) const { return (types_ & MemTable::bit_of(type)) != 0; }
  [[nodiscard]] bool holds_only(ObjectType type) const { return types_ == MemTable::bit_of(type); }
  // All types under the key, the visible one first. Reads a few cells of each.
  [[nodiscard]] std::vector<Creation> types() const;
  // The string had increments when this Object was made.
  [[nodiscard]] bool has_increments() const { return has_increments_; }
  // True if the key does not exist or has the wanted type.
  [[nodiscard]] bool is(ObjectType wanted) const { return !exists() || type() == wanted; }
  // Unix ms; nullopt if the key does not expire.
  [[nodiscard]] std::optional<std::int64_t> deadline() const {
    return exists() ? deadline_ : std::nullopt;
  }
  // The number of elements, fields or members.
  [[nodiscard]] std::int64_t size(ObjectType type) const;
  // The number of list elements when this Object was made.
  [[nodiscard]] std::int64_t list_elements() const { return list_elements_; }

  [[nodiscard]] CellKey cell(CellKind kind, std::string_view subkey = {}) const {
    return {key_, {kind, subkey}};
  }

  // Call this before the first write into the object of this type. It kills an expired object, and
  // writes a header if the object is new. Strings have no header: the time of their register serves
  // as one. A string replaces a visible bitmap, so read the old value first.
  void create(ObjectType type);
  // Call this after items were removed. If none is left, it removes the rest of the object.
  void settle(ObjectType type);
  // Like `settle`, after `removed` elements of the list were removed. Usually the known length
  // shows that elements are left, and nothing is read.
  void settle_list(std::size_t removed);
  // DEL: removes every object under the key, and its deadline. It does so even if they are hidden,
  // because another node may have renewed them. A remove-wins set loses its elements one by one.
  // A strong key with many counters is only hidden, and expiry deletes it in parts.
  void erase();
  // True if the resets of the key's counters would make an entry slow to apply.
  [[nodiscard]] bool has_many_counters() const;
  enum class Ttl : std::uint8_t {
    clear,
    keep,
    replace,  // the caller sets another one next
  };
  // Removes the old objects under the key before a write that replaces the whole value (SET,
  // …STORE), and calls `create`.
  void clear_for(ObjectType type, Ttl ttl = Ttl::clear);
  // Like `clear_for` with `Ttl::keep`, and then `write` in the same entry. A long command removes a
  // large old value afterwards, in parts.
  void replace_keeping_ttl(ObjectType type, const std::function<void()>& write);

  void expire_at(std::int64_t unix_ms);  // never_expires: PERSIST

  // -- deadlines of the fields of a hash --
  static constexpr std::size_t fields_per_expiry = 500;  // that one entry of expiry deletes
  // False if surely no field has one.
  [[nodiscard]] bool has_field_deadlines() const { return first_field_ends_.has_value(); }
  // Unix ms; nullopt if the field does not expire. Requires that the field exists.
  [[nodiscard]] std::optional<std::int64_t> field_deadline(std::string_view field) const;
  // Of all fields that expire; none if the hash is hidden behind another type.
  [[nodiscard]] std::vector<std::pair<std::string, std::int64_t>> field_deadlines() const;
  // never_expires: HPERSIST. Does nothing but note an error if a member does not know such
  // deadlines.
  void expire_field_at(std::string_view field, std::int64_t unix_ms);
  // A new value has no deadline.
  void clear_field_deadline(std::string_view field) const;
  // CountedRegister calls this before it reads a field.
  void hide_if_ended(std::string_view field) const {
    if (hides_by_name_ && !tx_.is_hiding()) [[unlikely]] {
      tx_.hide([&] { remove_if_ended(field, tx_.now_ms()); });
    }
  }
  // HDEL: returns true if the field existed. Like `erase`, it also removes a field that is hidden.
  // Call `settle_fields` after the last one.
  bool erase_field(std::string_view field);
  void settle_fields();

 private:
  void look(Fields fields);
  // True if the latest write of the cell `value` outlives the deadline (R4.4).
  [[nodiscard]] bool is_newer(const CellKey& value, const CellKey& deadline) const;
  [[nodiscard]] bool outlives_deadline() const;
  void show(ObjectType created);
  void hide(ObjectType gone);
  void choose();
  [[nodiscard]] CellKey header(ObjectType type) const;
  [[nodiscard]] bool has_lone_deadline() const;
  void kill_expired();
  void erase_at_once();
  void kill();
  [[nodiscard]] bool counters_exceed(std::size_t max_bytes) const;
  [[nodiscard]] bool has_many_cells() const;
  [[nodiscard]] bool new_value_needs_persist();
  void add_type(ObjectType type);  // `create` without a PERSIST
  // True if a new value of this type does not replace all old cells by itself.
  [[nodiscard]] bool is_in_the_way_of(ObjectType type) const;
  void remove_cells(CellKind first, CellKind last, const VersionVector& seen);
  [[nodiscard]] bool may_hide_by_name(Fields fields) const;
  [[nodiscard]] bool surely_has_live_field() const;
  void hide_ended_fields();
  void delete_ended_fields(std::int64_t through_ms);
  void remove_ended(const StoreResult<std::vector<std::string>>& fields, std::int64_t through_ms);
  void remove_if_ended(std::string_view field, std::int64_t through_ms) const;
  void clear_field_deadlines();

  Transaction& tx_;
  ObjectKey key_;
  std::uint16_t types_ = 0;  // a bit for each type, as in MemTable::Look
  ObjectType visible_ = ObjectType::none;
  std::optional<std::int64_t> deadline_;  // of the visible object
  std::int64_t list_elements_ = 0;
  std::int64_t list_removed_ = 0;                 // through this Object
  std::optional<std::int64_t> first_field_ends_;  // as MemTable::Look
  bool hides_by_name_ = false;                    // fields have ended, and are not hidden yet
  bool has_erased_fields_ = false;
  bool has_increments_ = false;
  bool has_deadline_cell_ = false;
  bool expired_ = false;   // an object is stored, but its deadline has passed
  bool outlived_ = false;  // the object is newer than the stored deadline; a write removes that
};

}  // namespace starling::replica
