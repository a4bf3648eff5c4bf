// One op on the bytes of one cell (R2.3).
#pragma once

#include <string>
#include <variant>

#include "common/free_buffer.h"
#include "crdt/cell.h"
#include "server/replica/memtable/cells/page.h"

namespace starling::replica {

// The ops that the writer of an op had seen.
struct OpContext {
  const VersionVector& seen;
  bool saw_all = false;  // `seen` covers every op that was applied here
};

// Removes the siblings that its writer had seen, and may add one.
struct RegisterOp {
  OpContext context;
  const SiblingView* value = nullptr;
};
struct AddOp {
  const TotalPart& part;
};
struct ResetOp {
  const ObservedTotal& observed;
  Dot dot;
};
using CellOp = std::variant<RegisterOp, AddOp, ResetOp>;

// Nearly every op replaces the only sibling or one sum, and needs no decoded cell. Any other takes
// the joins of `CellDelta`. Keeps a reference to `origins`.
class CellEncoder {
 public:
  explicit CellEncoder(const OriginTable& origins) : origins_(origins) {}

  // The cell after the op, with `is_visible` and `is_partial`. Valid until the next call, and as
  // long as the op.
  [[nodiscard]] NewCell apply(const CellName& name, const CellView& old, const CellOp& op);
  void free_buffer() { starling::free_buffer(bytes_); }

 private:
  [[nodiscard]] bool covers(const OpContext& context, const CellView& old) const;
  [[nodiscard]] NewCell join(const CellName& name, const CellView& old, const CellOp& op);

  const OriginTable& origins_;
  SiblingHead head_{};
  std::string bytes_;
};

}  // namespace starling::replica
