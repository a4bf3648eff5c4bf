// The cells of a JSON document (decision 0071; docs/internals/storage-format.md has the bytes).
// Example: {"n":5,"tags":["a"]} after one increment, where R and T are the IDs of the containers:
//   json_root                    { R
//   json_node  R head
//   json_node  R child n         5, with the tag t
//   json_node  R child tags      [ T
//   json_node  R sum n t origin  +1
//   json_node  R size origin     the bytes of the document
//   json_node  T head            "R child tags"
//   json_node  T child position  "a"
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "crdt/cell_key.h"
#include "crdt/dotted_cell.h"
#include "crdt/json/value.h"
#include "crdt/types/total.h"

namespace starling::json {

// The ID of a container (object or array), or the 32-bit tag of a number. 0 stands for the key,
// whose only child is the root.
using Id = std::uint64_t;
[[nodiscard]] Id id_of(const Dot& dot);

// The subkey of a `json_node` is: ID of a container | section | rest. The root has the empty name.
enum class Section : std::uint8_t {
  head = 0,   // payload: the name of the container's own cell
  child = 1,  // rest: the step, which is a member name or a position; payload: a `Stored`
  sum = 2,    // rest: bytes(step) | tag | origin; payload: a `Sum`
  size = 3,   // in the root container; rest: origin; payload: a signed varint
};
inline constexpr std::size_t id_bytes = sizeof(Id);
[[nodiscard]] std::string name_in(Id container, Section section, std::string_view rest = {});
[[nodiscard]] Id container_of(std::string_view name);
[[nodiscard]] inline Section section_of(std::string_view name) {
  return name.size() > id_bytes ? static_cast<Section>(name[id_bytes]) : Section::child;
}
[[nodiscard]] inline std::string_view step_of(std::string_view name) {
  return name.substr(std::min(name.size(), id_bytes + 1));
}
[[nodiscard]] inline CellName cell_name(std::string_view name) {
  return {name.empty() ? CellKind::json_root : CellKind::json_node, name};
}

// The common prefix of the sums of all numbers in a cell, and of those of one number.
[[nodiscard]] std::string sums_of(std::string_view cell);
[[nodiscard]] std::string sums_of(std::string_view cell, Id tag);
struct SumOwner {
  std::string cell;
  Id tag = 0;
};
[[nodiscard]] SumOwner owner_of_sum(std::string_view name);
// The name of the cell with this prefix that only `origin` writes.
[[nodiscard]] std::string own_name(std::string prefix, const Origin& origin);
// The names of the cells in which `origin` may keep increments of one number. Nearly all numbers
// need only slot 0. Each further slot is added after all lower slots of all origins, when their
// large values have cancelled out, so it keeps digits that these would round away.
[[nodiscard]] std::string own_sum_name(std::string prefix, const Origin& origin, std::uint8_t slot);

// Members are sorted by rank, and then by name. Those that came with their object have the time 0.
struct Rank {
  Hlc time = 0;
  std::uint64_t number = 0;
  friend auto operator<=>(const Rank&, const Rank&) = default;
};

// The payload of a value. Bytes that are no such payload decode as null.
struct Stored {
  Rank rank;
  std::string_view text;  // as in Value; a view into the payload
  Id id = 0;
};
[[nodiscard]] std::string encode(const Stored& stored);
[[nodiscard]] Stored decode_stored(std::string_view payload);

// A number, or the increments of one origin.
struct Sum {
  Total total;
  bool is_real = false;
  // A written number above the range of int64. `total.real` has it rounded, which is the base of
  // increments that are floats.
  std::uint64_t large = 0;

  [[nodiscard]] static Sum of(Number number);
  [[nodiscard]] static Sum decode(std::string_view payload);
  [[nodiscard]] std::string encode() const;
  [[nodiscard]] Number number() const;
  // The increment that turns this sum into `number`.
  [[nodiscard]] Sum distance_to(Number number) const;
  friend Sum operator+(const Sum& a, const Sum& b) {
    return {a.total + b.total, a.is_real || b.is_real, a.large + b.large};
  }
};

// Read access to the cells of one document, independent of their storage.
class Cells {
 public:
  // Returns false to stop. It must not use the cells.
  using Visit = std::function<bool(std::string_view name, const DottedCell& cell)>;

  Cells() = default;
  Cells(const Cells&) = delete;
  Cells& operator=(const Cells&) = delete;
  virtual ~Cells() = default;

  // Valid until the next call.
  [[nodiscard]] virtual const DottedCell& read(std::string_view name) = 0;
  // Visits the cells of kind `json_node` whose names have this prefix, in their order.
  virtual void walk(std::string_view prefix, const Visit& visit) = 0;
  // Called before a copy of so many bytes is kept. Returns false if the work must stop.
  virtual bool charge(std::size_t /*bytes*/) { return true; }
  // Called after some work; returns false to stop. Outside of a walk, other commands may run.
  virtual bool step(std::size_t /*steps*/) { return true; }
};

// Copies of cells, such as those of a snapshot.
class CopiedCells final : public Cells {
 public:
  void put(std::string_view name, DottedCell cell);
  [[nodiscard]] const DottedCell& read(std::string_view name) override;
  void walk(std::string_view prefix, const Visit& visit) override;
  [[nodiscard]] std::size_t size() const { return cells_.size(); }

 private:
  std::map<std::string, DottedCell, std::less<>> cells_;
};

}  // namespace starling::json
