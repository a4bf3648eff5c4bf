// A JSON document under the specification: the values that nobody has overwritten or deleted, each
// in its container. A delete takes one value, and all below it is out of reach.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "crdt/hybrid_clock.h"
#include "crdt/origin.h"

namespace starling::sim {

// The names that a real entry gave to one of its values. They have no meaning but identity and
// order.
struct Placement {
  std::uint64_t id = 0;  // of a container or a number
  std::string step{};
  std::pair<Hlc, std::uint64_t> rank{};  // of a member
};

class Document {
 public:
  struct Value {
    std::uint64_t container = 0;  // 0: the key
    Placement place;
    std::string text;  // of a scalar; otherwise "{" or "["
    std::tuple<Hlc, Origin, std::uint64_t> written{};
  };

  void add(Value value);
  void add_increment(std::uint64_t number, std::int64_t delta) { increments_[number] += delta; }

  [[nodiscard]] const Value* root() const { return child(0, {}); }
  [[nodiscard]] const Value* child(std::uint64_t container, const std::string& step) const;
  [[nodiscard]] std::vector<const Value*> children(const Value& value) const;
  // `by_name`: members are sorted by their names instead of their ranks.
  [[nodiscard]] std::string text_of(const Value& value, bool by_name = false) const;
  [[nodiscard]] Hlc oldest_root() const { return oldest_root_; }

 private:
  std::map<std::uint64_t, std::map<std::string, Value>> latest_;  // by container and step
  std::map<std::uint64_t, std::int64_t> increments_;
  Hlc oldest_root_ = UINT64_MAX;
};

}  // namespace starling::sim
