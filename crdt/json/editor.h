// Turns edits of a JSON document into changes of its cells.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/json/reader.h"

namespace starling::json {

// The size of a document is the sum over its values and heads of name, payload and `cell_overhead`.
// A document of the largest size fits into one entry.
inline constexpr std::int64_t max_size = 32 << 20;
inline constexpr std::int64_t cell_overhead = 32;

struct Change {
  std::string name;
  std::optional<std::string> payload;  // nullopt: the cell is removed
};

enum class EditError : std::uint8_t { too_deep, too_large, too_much_work, no_position };
[[nodiscard]] std::string message(EditError error);

// Collects the edits of one command, and changes no cell. So each edit sees the document as it was
// before the command, and a refused command writes nothing. An edit of a value that an earlier edit
// has removed or replaced does nothing; so edit outer values first.
// Keeps a reference to the reader.
class Editor {
 public:
  // Each change must become one op, and no op may have a dot before `first`. `time` is that of the
  // entry.
  Editor(Reader& reader, const Dot& first, Hlc time)
      : reader_(reader), first_(first), time_(time) {}

  // Writes a new document, and does not look at the cells. The caller removes them.
  void create(const Value& value, std::int64_t size_limit = max_size);
  // Continues a copy: adds the children of `part` to the container, numbered from the first index.
  // With further indexes, the first child continues a container, too. Lifts the size limit.
  void extend(const Node& container, const Value& part,
              std::span<const std::uint64_t> first_indexes);
  void replace(const Node& node, const Value& value);
  void add_member(const Node& object, std::string_view escaped_name, const Value& value);
  // `length` is that of the array.
  void insert(const Node& array, std::size_t index, std::size_t length,
              std::span<const Value> values);
  // Returns false if the value is gone already.
  bool remove(const Node& node);
  // Changes a number by an increment, which adds up with concurrent ones.
  void add_up_to(const Node& number, Number result);
  // A JSON merge patch (RFC 7396).
  void merge(const Node& node, const Value& patch);
  // Removes an unreachable cell with everything below it.
  void remove_orphan(std::string_view name);

  [[nodiscard]] bool is_gone(const Node& node) const {
    return removed_.contains(container_of(node.cell)) || rewritten_.contains(node.cell.view());
  }
  [[nodiscard]] std::size_t change_count() const { return changes_.size(); }
  [[nodiscard]] std::expected<std::vector<Change>, EditError> finish();
  // Removed containers with too many cells to list in the changes. The caller removes their cells.
  [[nodiscard]] const std::vector<Id>& containers_to_empty() const { return to_empty_; }

 private:
  [[nodiscard]] Dot next_dot() const { return {first_.origin, first_.n + changes_.size()}; }
  void add(Change change);
  void put(const std::string& cell, Rank rank, const Value& value, std::size_t depth);
  void drop_values(std::string_view cell);
  void drop_container(Id container);
  void update_size();

  Reader& reader_;
  Dot first_;
  Hlc time_;
  std::vector<Change> changes_;
  std::set<Id> removed_;                          // containers
  std::set<std::string, std::less<>> rewritten_;  // cells that are replaced or removed
  std::vector<Id> to_empty_;
  std::int64_t added_bytes_ = 0;
  std::int64_t removed_bytes_ = 0;
  std::int64_t size_limit_ = max_size;
  std::optional<Id> new_root_;  // 0: a scalar
  std::optional<EditError> error_;
};

// The size of a value and everything below it, as `max_size` counts.
[[nodiscard]] std::int64_t size_of(Reader& reader, const Node& node);

// The orphans among the cells with this prefix: cells of a container that is gone, and increments
// of a number that is gone. Stops after about `max` of them.
[[nodiscard]] std::vector<std::string> find_orphans(Cells& cells, std::string_view prefix,
                                                    std::size_t max);

}  // namespace starling::json
