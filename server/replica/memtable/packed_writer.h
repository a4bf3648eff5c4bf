// Changes strings and plain collections without unpacking them (decision 0046).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "crdt/cell.h"
#include "crdt/cell_key.h"
#include "server/replica/memtable/packed_object.h"

namespace starling::replica {

class MemTable;

// An assignment to a register, or its removal.
struct RegisterChange {
  const Sibling* value;  // null for a removal
  const VersionVector& context;
  bool saw_all;  // the context covers every op that was applied here
};

// One of several assignments to the cells of an object.
struct Assignment {
  const CellKey* key;
  Sibling value;
};

// A part of the memtable. It builds the new rows of an object from the old ones, and gives the
// memtable the result. Each public function returns false if the object cannot stay packed with the
// change. The memtable then changes it cell by cell. Runs on: main thread.
class PackedWriter {
 public:
  explicit PackedWriter(MemTable& table) : table_(table) {}

  [[nodiscard]] bool assign(const CellKey& key, const RegisterChange& assignment) {
    return assign_string(key, assignment) || change_collection(key, assignment);
  }
  // Builds the object once for two or more assignments. Returns how many of the first ones have
  // fit.
  [[nodiscard]] std::size_t assign(std::span<const Assignment> assignments,
                                   const VersionVector& context, bool saw_all) {
    if (assign_with_deadline(assignments[0], assignments[1], context, saw_all)) {
      return 2;
    }
    return assign_to_collection(assignments, context, saw_all);
  }
  [[nodiscard]] bool kill(const CellKey& key, const RegisterChange& removal) {
    return !is_totals(key.cell.kind()) &&
           (change_string(key, removal) || change_collection(key, removal));
  }
  [[nodiscard]] bool add(const CellKey& key, const TotalPart& part) {
    return add_to_string(key, part) || add_to_collection(key, part);
  }
  [[nodiscard]] bool reset(const CellKey& key, const ObservedTotal& observed, const Dot& reset_dot);
  // These remove all registers of the object. The caller drops its indexes.
  [[nodiscard]] bool kill_string(const ObjectKey& object, const RegisterChange& removal);
  [[nodiscard]] bool kill_collection(const ObjectKey& object, const RegisterChange& removal);

 private:
  // -- both forms (packed_writer.cc) --
  // Returns the packed object to change. Null if the key has nothing stored; nullopt if the object
  // must be changed cell by cell. A loaded object is packed first if it has this form.
  enum class Form : std::uint8_t { string, collection };
  [[nodiscard]] std::optional<PackedObject*> object_to_change(const ObjectKey& object, Form form);
  // These get the encoding of a cell, and put that of the changed cell into `cell_`: nothing if the
  // cell is empty now. They return true if it has a visible value.
  bool encode_changed(CellKind kind, std::string_view before, const RegisterChange& change);
  bool encode_added(std::string_view before, const TotalPart& part);
  bool encode_reset(std::string_view before, const ObservedTotal& observed, const Dot& reset_dot);
  bool encode_totals(const CellValue& totals);

  // -- strings (packed_writer_strings.cc) --
  // `encode` calls one of the functions above.
  template <typename Encode>
  bool edit_string(const CellKey& key, const Encode& encode);
  bool change_string(const CellKey& key, const RegisterChange& change);
  bool assign_string(const CellKey& key, const RegisterChange& assignment);
  bool assign_with_deadline(const Assignment& text, const Assignment& deadline,
                            const VersionVector& context, bool saw_all);
  bool add_to_string(const CellKey& key, const TotalPart& part);
  void write_string(const ObjectKey& object, PackedObject* old, const StringCells& cells,
                    bool is_visible);
  void write_blindly(const ObjectKey& object, const RegisterChange& assignment);

  // -- plain collections (packed_writer_collections.cc) --
  // An edit copies the rows of a collection to `rows_`, changes some there, and writes them once.
  struct Edit {
    PackedObject* old = nullptr;
    bool has_changed = false;
    bool is_visible = false;
    bool has_new_counts = false;
  };
  [[nodiscard]] std::optional<Edit> begin_edit(const ObjectKey& object);
  // Returns false, and changes nothing, if the new row does not fit.
  template <typename Encode>
  bool edit_row(Edit& edit, const CellKey& key, const Encode& encode);
  bool change_row(Edit& edit, const CellKey& key, const RegisterChange& change);
  void finish_edit(const Edit& edit, const ObjectKey& object);
  // An edit of one row.
  template <typename Encode>
  bool edit_collection(const CellKey& key, const Encode& encode);
  bool change_collection(const CellKey& key, const RegisterChange& change);
  std::size_t assign_to_collection(std::span<const Assignment> assignments,
                                   const VersionVector& context, bool saw_all);
  bool add_to_collection(const CellKey& key, const TotalPart& part);
  PackedObject& write_collection(const ObjectKey& object, PackedObject* old, bool is_visible);
  // Updates the expiry queue or the index of a list, for the cell in `cell_`.
  void follow_cell(const CellKey& key);
  // The index of a sorted set may read the cell, so call this after `finish_edit`.
  void follow_score(const CellKey& key);
  // False if no plain collection can have this cell or this value.
  [[nodiscard]] static bool may_be_plain(const CellName& name, const Sibling* value = nullptr);

  MemTable& table_;
  // The changed cell, its row, and all rows of its collection. They keep their memory.
  std::string cell_;
  std::string text_;  // the cell of a text, while `cell_` has its deadline
  std::string row_;
  std::string rows_;
};

}  // namespace starling::replica
