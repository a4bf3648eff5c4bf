// The text of an export: an object, or a part of a large one, as lines of NDJSON
// (docs/reference/import-details.md). Example:
// {"db":0,"key":"fruit","type":"set","value":["apple","pear"],"ttl_ms":5000} Deadlines of fields:
// {"db":0,"key":"h","type":"hash","value":{"f":"v"},"field_ttl_ms":{"f":5000}}
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "crdt/types/stream.h"
#include "server/replica/checkpoint/pages/object_rows.h"

namespace starling::replica {

// A collection that exceeds these limits spans several lines. An import joins them again.
inline constexpr std::size_t items_per_line = 4096;
inline constexpr std::size_t bytes_per_line = 1u << 20;

class ObjectLines : public ObjectRows {
 public:
  using ObjectRows::ObjectRows;
  // `first_free`: for a later part of a stream, as in CopiedIds.
  explicit ObjectLines(ObjectRows rows, const StreamId& first_free = {})
      : ObjectRows(std::move(rows)), first_free_(first_free) {}
  [[nodiscard]] StreamId next_free_id() const;  // for the part after this one

  // Appends the lines of the object. `type` is the visible type.
  void write(const ObjectKey& object, ObjectType type, std::int64_t now_ms,
             std::vector<std::string>& lines) const;
  // Call it after the last part of an object. Appends a line with the last ID of a stream, unless
  // the last entry has that ID.
  void finish(const ObjectKey& object, ObjectType type, std::int64_t now_ms,
              std::vector<std::string>& lines) const;

 private:
  struct Entry {  // of a stream
    StreamId id;
    std::string_view fields;  // encoded
  };
  static std::vector<std::string_view> elements_of(ObjectType type, const Rows& rows);
  static std::vector<std::pair<std::string, double>> members_of(const Rows& rows);
  [[nodiscard]] std::vector<Entry> entries() const;
  static std::string text_of(const Counted& value);

  [[nodiscard]] std::optional<std::int64_t> ttl_ms(std::int64_t now_ms) const;
  void write_hash(const ObjectKey& object, const Rows& rows, std::int64_t now_ms,
                  std::optional<std::int64_t> left, std::vector<std::string>& lines) const;

  StreamId first_free_;
};

}  // namespace starling::replica
