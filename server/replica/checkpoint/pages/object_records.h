// Turns the cells of an object into records of a backup (crdt/object_record.h).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/object_record.h"
#include "crdt/types/stream.h"
#include "server/replica/checkpoint/pages/object_rows.h"

namespace starling::replica {

// Writes the visible type of an object.
class ObjectRecords : public ObjectRows {
 public:
  using ObjectRows::ObjectRows;
  explicit ObjectRecords(ObjectRows rows) : ObjectRows(std::move(rows)) {}

  // Appends a record with the value or the elements of this type. `before`: the number of elements
  // in earlier records. `mark`: stands for the element of a list before this part, or is the first
  // free ID of a stream. Fields that have ended by `now_ms` are left out. Returns the number of
  // elements.
  std::uint64_t write(const ObjectKey& object, ObjectType type, std::int64_t now_ms,
                      std::uint64_t before, std::string& mark, std::string& out) const;

  // -- streams --
  using VisitEntry = std::function<bool(const StreamId& id, const DottedCell& entry)>;
  using ForEachEntry = std::function<void(const VisitEntry&)>;
  // Appends the state and the consumer groups of a stream, whose entries were written before. Their
  // cells were added; `entries` visits the entries in order.
  void write_groups(const ObjectKey& object, const ForEachEntry& entries, std::string& out) const;
  // The entries that were added.
  void for_each_entry(const VisitEntry& visit) const;

 private:
  [[nodiscard]] std::vector<std::string> items(const ObjectKey& object, ObjectType type,
                                               std::int64_t now_ms, std::string& mark) const;
  void add_fields(const ObjectKey& object, const Rows& cells, std::int64_t now_ms,
                  std::vector<std::string>& items) const;
  void append(const ObjectKey& object, RecordKind kind, std::uint64_t before,
              const std::vector<std::string>& items, std::string& out) const;
};

}  // namespace starling::replica
