// Derives the local rows of a state that is copied from a peer (R4.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/checkpoint/derived_rows.h"
#include "server/replica/memtable/counts.h"

namespace starling::replica {

// A peer sends only cells. The indexer sees each of them once, in the order of their keys, and
// makes the rows for counts, deadlines and counter tombstones. So no checkpoint has to read the
// copy again.
class CopyIndexer {
 public:
  // A field with a register and increments counts once, so the indexer remembers the registers of
  // the present object, up to this number. If a larger object has increments, too, the indexer
  // leaves all counts to the next checkpoint.
  static constexpr std::size_t most_registers = 100'000;

  void see(std::string_view row, CellKey key, const CellValue& value);
  // Call this once, after the last cell.
  [[nodiscard]] DerivedRows::Rows take_rows();

 private:
  void count(const CellName& name);
  void end_object();

  DerivedRows::Rows rows_;
  std::map<std::uint8_t, std::int64_t> keys_;  // by database
  bool is_exact_ = true;

  std::optional<ObjectKey> object_;  // the latest one with a visible value
  Counts counts_;
  std::vector<CellName> registers_;  // its visible fields and members, ascending
};

}  // namespace starling::replica
