// The rows of one object, gathered by type. Exports and backups are written from them.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "crdt/types/stream.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/visibility.h"

namespace starling::replica {

class ObjectRows {
 public:
  explicit ObjectRows(const VisibleType& shown)
      : shown_(shown),
        field_deadlines_(std::make_shared<FieldDeadlineCells>()),
        masked_(std::make_shared<std::set<CellName>>()) {}
  // For a part of a large object, of which this one has seen the other rows.
  [[nodiscard]] ObjectRows for_a_part() const {
    ObjectRows part(shown_);
    part.field_deadlines_ = field_deadlines_;
    part.masked_ = masked_;
    part.last_id_ = last_id_;
    return part;
  }

  // Adds a row of the object. The rows come in the order of their keys.
  void add(const CellKey& key, const CellValue& value);
  // Uses a row only to find the visible type and the last ID of a stream.
  MemTable::Walk look_at(const CellKey& key, const CellValue& value);
  [[nodiscard]] const VisibleType& shown() const { return shown_; }
  // The items of this type among the added rows, as Counts has them.
  [[nodiscard]] std::uint64_t item_count(ObjectType type) const;

 protected:
  struct Row {
    CellName name;
    CellValue value;
  };
  using Rows = std::vector<Row>;
  // A register and the increments over it: a string, a hash field or a scored member.
  struct Counted {
    DottedCell base;
    OriginTotals increments;
  };
  using FieldDeadlineCells = std::map<std::string, DottedCell, std::less<>>;

  // By field or member.
  [[nodiscard]] static std::map<std::string_view, Counted> counted(const Rows& rows);
  // On the clock of this process. nullopt if the field has no deadline, or outlives it (R4.4).
  [[nodiscard]] std::optional<std::int64_t> field_deadline(std::string_view name,
                                                           const Counted& field,
                                                           std::int64_t now_ms) const;
  // The string that Redis has for a HyperLogLog.
  [[nodiscard]] static std::string registers(const Rows& rows);
  [[nodiscard]] static std::string bitmap_text(const Rows& rows);
  [[nodiscard]] static std::string json_text(const Rows& rows);

  std::map<ObjectType, Rows> rows_;
  VisibleType shown_;
  std::shared_ptr<FieldDeadlineCells> field_deadlines_;
  std::shared_ptr<std::set<CellName>> masked_;  // by tombstones; these cells get no row
  StreamId last_id_;  // as the state of a stream has it; an entry may have a greater one

 private:
  Counts cells_;  // an item with a register and totals counts twice
};

}  // namespace starling::replica
