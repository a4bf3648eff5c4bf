// A page of cells in compressed form.
#pragma once

#include <array>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>

#include "crdt/cell.h"
#include "crdt/cell_key.h"

namespace starling::replica {

// Neighbours in a list differ in a few bytes beside their values. So each row says how it differs
// from the one before, and LZ4 compresses the page:
//
//   page:   bytes(rows) | values
//   row:    kind u8 | varint(bytes shared with the last subkey) | bytes(rest of the subkey) | cell
//   cell:   0 | bytes(the cell as on disk)
//     or:   1 | signed(step of n) | signed(step of the clock) | varint(size of the value)
//
// The second form is for a cell with one sibling, whose origin is that of the last such cell. Kinds
// without a payload end behind the step of n. The values lie apart, because LZ4 hurries through
// random bytes only while it finds no match between them. The format never leaves the process.
class PackedPage {
 public:
  class Builder {
   public:
    // `origins` must live as long as the page is read.
    explicit Builder(const OriginTable& origins) : origins_(origins) {}

    void add(const CellName& name, const CellValue& value);
    [[nodiscard]] std::size_t bytes() const { return rows_.size() + values_.size(); }
    [[nodiscard]] PackedPage finish() &&;

   private:
    const OriginTable& origins_;
    std::string rows_;
    std::string values_;
    std::size_t size_ = 0;
    CellName last_name_;
    std::optional<Dot> last_dot_;
    Hlc last_hlc_ = 0;
  };

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] const CellName& last_name() const { return last_name_; }
  void for_each(const std::function<void(CellName&&, CellValue&&)>& visit) const;

 private:
  explicit PackedPage(const OriginTable& origins) : origins_(origins) {}

  const OriginTable& origins_;
  // The allocator rounds a size up by up to a quarter. So the first piece has one of its sizes.
  std::array<std::string, 2> pieces_;
  std::size_t size_ = 0;
  CellName last_name_;
};

}  // namespace starling::replica
