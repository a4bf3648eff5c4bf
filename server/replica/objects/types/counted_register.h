// A register and the increments over it, read and written as one value: a string, a hash field, a
// member of a sorted set.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "crdt/types/sorted_set.h"
#include "crdt/types/string.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

// A copy of the two cells, and the functions that write them. A write does not change the copy: to
// read the new value, make a new CountedRegister. Call Object::create before the first write to a
// field or member.
// Valid while the Object is.
// Runs on: main thread, within one step.
class CountedRegister {
 public:
  // A visible bitmap reads as a register with its text.
  static CountedRegister string(const Object& object) {
    return object.is_bitmap() ? of_bitmap(object) : plain_string(object);
  }
  static CountedRegister plain_string(const Object& object) {
    return {object, CellKind::string_register, CellKind::string_totals, {}};
  }
  static CountedRegister field(const Object& object, std::string_view name) {
    object.hide_if_ended(name);
    return {object, CellKind::hash_field, CellKind::hash_totals, name};
  }
  static CountedRegister member(const Object& object, std::string_view name) {
    return {object, CellKind::scored_member, CellKind::scored_totals, name};
  }

  [[nodiscard]] bool exists() const { return !base_.empty() || increments_.exists(); }
  [[nodiscard]] StringView view() const { return {base_, increments_}; }
  [[nodiscard]] std::optional<std::string> text() const { return view().text(); }
  // The value for INCR: 0 if there is none, nullopt if the visible value is no 64-bit integer.
  [[nodiscard]] std::optional<std::int64_t> integer() const {
    return view().hides_increments() ? std::nullopt : view().integer();
  }
  // The answer of INCRBY: the visible value after the increment. Requires that `integer` has a
  // value.
  [[nodiscard]] std::int64_t integer_after(std::int64_t delta) const {
    return view().integer_after(delta);
  }
  [[nodiscard]] std::optional<double> score() const {
    return ScoreView(base_, increments_).score();
  }

  // Replaces the register and resets the visible increments.
  void assign(Payload bytes);
  void assign_keeping_ttl(Payload bytes);  // of a field
  // The same for a string, without a read of its register. Not allowed after an `add` in the same
  // command, because the Object does not know these increments.
  static void assign_string(const Object& object, Payload bytes);
  // The same for a key that is a string, a bitmap or absent. It keeps its TTL.
  static void rewrite_string(Object& object, Payload bytes);
  // The same for a field. Returns true if the field existed.
  static bool assign_field(const Object& object, std::string_view name, Payload bytes);
  // The text of a plain string without increments, not copied; nullopt for other strings. Not
  // allowed after an `add` in the same command. Valid until the next read.
  [[nodiscard]] static std::optional<std::string_view> plain_text(const Object& object);
  // The same for a field.
  [[nodiscard]] static std::optional<std::string_view> plain_field(const Object& object,
                                                                   std::string_view name);
  void add(const Total& delta) {
    Transaction& tx = object_.transaction();
    if (name_.kind() == CellKind::hash_field && !exists()) {
      object_.clear_field_deadline(name_.subkey());  // of a deleted value
    }
    if (std::exchange(is_of_bitmap_, false)) {
      tx.assign(base_key(), base_.winner()->bytes);
    }
    tx.increment(increments_key(), delta, increments_.find(tx.origin()));
  }
  void erase();

 private:
  CountedRegister(const Object& object, CellKind base, CellKind increments, std::string_view name);
  static CountedRegister of_bitmap(const Object& object);

  [[nodiscard]] CellKey base_key() const { return {object_.key(), name_}; }
  [[nodiscard]] CellKey increments_key() const {
    return {object_.key(), name_.as(increments_kind_)};
  }

  const Object& object_;
  CellName name_;  // of the register
  CellKind increments_kind_;
  bool is_of_bitmap_ = false;  // no cell has `base_` yet
  DottedCell base_;
  OriginTotals increments_;
};

}  // namespace starling::replica
