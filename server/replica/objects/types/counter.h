// A string that is read and incremented as an integer.
#pragma once

#include <cstdint>
#include <optional>

#include "crdt/types/string.h"
#include "server/replica/objects/object.h"
#include "server/replica/objects/types/counted_register.h"

namespace starling::replica {

// Like CountedRegister::string, for commands that need only the integer. In nearly all counters
// all numbers are integers. Their value is read without a copy of the cells.
// Valid while the Object is.
// Runs on: main thread, within one step.
class Counter {
 public:
  explicit Counter(const Object& object)
      : object_(object),
        count_(object.exists() && !object.is_bitmap() ? plain_count(object) : std::nullopt) {
    if (count_ && (count_->value == INT64_MIN || count_->value == INT64_MAX)) {
      count_.reset();  // the exact sum may be out of range
    }
    if (!count_) {
      value_.emplace(CountedRegister::string(object));
    }
  }

  // 0 if there is no value; nullopt if the visible value is no 64-bit integer.
  [[nodiscard]] std::optional<std::int64_t> integer() const {
    return count_ ? count_->value : value_->integer();
  }
  // As CountedRegister::integer_after.
  [[nodiscard]] std::int64_t integer_after(std::int64_t delta) const {
    return count_ ? count_->value + delta : value_->integer_after(delta);
  }
  void add(const Total& delta) {
    if (count_) {
      Transaction& tx = object_.transaction();
      const TotalPart own = count_->own.of(tx.origin());
      tx.increment(object_.cell(CellKind::string_totals), delta, &own);
    } else {
      value_->add(delta);
    }
  }

 private:
  struct Count {
    std::int64_t value = 0;
    PlainPart own;  // n is 0 if this origin has no part
  };
  [[nodiscard]] static std::optional<Count> plain_count(const Object& object) {
    Transaction& tx = object.transaction();
    const auto totals = tx.stored(object.key(), {CellKind::string_totals, {}});
    const auto added =
        totals ? plain_totals(*totals, tx.origin(), tx.memtable().origins()) : std::nullopt;
    if (!added) {
      return std::nullopt;
    }
    const auto text = tx.payload(object.key(), {CellKind::string_register, {}});
    const auto base = text ? parse_integer(*text) : 0;
    return base ? std::optional(Count{saturate(wrapping_add(*base, added->sum)), added->own})
                : std::nullopt;
  }

  const Object& object_;
  std::optional<Count> count_;
  std::optional<CountedRegister> value_;  // set if `count_` is not
};

}  // namespace starling::replica
