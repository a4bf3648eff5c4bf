// A string that is read and incremented as an integer.
#pragma once

#include <cstdint>
#include <optional>

#include "server/replica/objects/counted_register.h"
#include "server/replica/objects/object.h"

namespace starling::replica {

// Like CountedRegister::string, for commands that need only the integer. Nearly all counters are
// packed objects in which all numbers are integers. Their value is read without a copy of the
// cells.
// Valid while the Object is.
// Runs on: main thread, within one step.
class Counter {
 public:
  explicit Counter(const Object& object)
      : object_(object),
        count_(object.exists() && !object.is_bitmap() ? object.transaction().count(object.key())
                                                      : std::nullopt) {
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
  const Object& object_;
  std::optional<MemTable::Count> count_;
  std::optional<CountedRegister> value_;  // set if `count_` is not
};

}  // namespace starling::replica
