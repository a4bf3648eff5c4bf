// The working memory of a command (docs/reference/memory.md).
#include <algorithm>
#include <string>
#include <utility>

#include "server/replica/objects/transaction.h"

namespace starling::replica {
namespace {

constexpr std::size_t copy_overhead = 96;  // a place in a growing vector, and an allocation

}  // namespace

// The bytes of an op are in the overlay, the entry and the record, too. The parts of a long command
// are small, and do not count.
bool Transaction::fits_memory() const {
  constexpr std::size_t copies_of_op = 3;
  constexpr std::size_t op_overhead = 160;
  if (!request_.is_limited || !written_in_parts().empty()) {
    return true;
  }
  const std::size_t of_ops = writes_parts() ? 0 : copies_of_op * bytes_ + op_overhead * ops_.size();
  return charged_bytes_ + of_ops <= memtable_.limits().command_bytes;
}

StoreError Transaction::too_large() const {
  if (ops_.size() > max_ops_per_entry) {
    return {StoreError::Code::too_large, "the request would write more than " +
                                             std::to_string(max_ops_per_entry) +
                                             " cells at once; split it"};
  }
  if (bytes_ <= max_entry_payload && !fits_memory()) {
    return out_of_command_memory(memtable_.limits().command_bytes);
  }
  return {StoreError::Code::too_large,
          "the request would write an entry of more than 64 MiB; split it"};
}

bool Transaction::charge(std::size_t bytes) {
  charged_bytes_ += bytes + copy_overhead;
  if (!error_ && !fits_memory()) {
    fail(out_of_command_memory(memtable_.limits().command_bytes));
  }
  return !error_;
}

void Transaction::uncharge(std::size_t bytes) {
  charged_bytes_ -= std::min(charged_bytes_, bytes + copy_overhead);
}

bool Transaction::index_fits(std::size_t bytes) {
  if (request_.is_limited && bytes > memtable_.limits().max_index_bytes()) {
    fail(out_of_command_memory(memtable_.limits().command_bytes));
  }
  return !error_;
}

// Discarded copies would add up until the end of the tick.
void Transaction::end_copies() {
  if (std::exchange(charged_bytes_, 0) >= LazyFree::many * copy_overhead) {
    (void)memtable_.garbage().take();
  }
}

// An entry is applied as a whole, so nobody reads a value that a later op of it replaces. The
// earlier op stays, because the dots of the others must not move. Without this, each BITFIELD or
// APPEND of a transaction would log the whole string.
void Transaction::drop_overwritten_value(const CellKey& key) {
  constexpr std::size_t min_bytes = 1024;
  const CellKind kind = key.cell.kind();
  const Overlay::Object* const object = overlay_.find(key.object);
  if (object == nullptr || (kind != CellKind::string_register && kind != CellKind::hash_field &&
                            kind != CellKind::list_element)) {
    return;
  }
  const auto cell = object->cells.find(key.cell);
  const Sibling* const old =
      cell == object->cells.end() ? nullptr : std::get<DottedCell>(cell->second).winner();
  if (old != nullptr && old->bytes.size() >= min_bytes && !error_ &&
      old->dot.n - first_ >= kept_ops_) {
    Payload& bytes = std::get<Assign>(ops_[old->dot.n - first_].change).bytes;
    bytes_ -= std::exchange(bytes, {}).size();
  }
}

}  // namespace starling::replica
