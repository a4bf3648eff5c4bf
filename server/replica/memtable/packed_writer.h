// Changes strings and plain collections without unpacking them (decision 0046).
#pragma once

#include <cstdint>
#include <optional>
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

// A part of the memtable. It builds the new rows of an object from the old ones, and gives the
// memtable the result. Each public function returns false if the object cannot stay packed with the
// change. The memtable then changes it cell by cell. Runs on: core strand.
class PackedWriter {
 public:
  explicit PackedWriter(MemTable& table) : table_(table) {}

  [[nodiscard]] bool assign(const CellKey& key, const RegisterChange& assignment) {
    return assign_string(key, assignment) || change_collection(key, assignment);
  }
  [[nodiscard]] bool kill(const CellKey& key, const RegisterChange& removal) {
    return !is_totals(key.cell.kind()) &&
           (change_string(key, removal) || change_collection(key, removal));
  }
  [[nodiscard]] bool add(const CellKey& key, const TotalPart& part) {
    return add_to_string(key, part) || add_to_collection(key, part);
  }
  [[nodiscard]] bool reset(const CellKey& key, const ObservedTotal& observed, const Dot& reset_dot);
  // These remove all registers of the object.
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
  bool add_to_string(const CellKey& key, const TotalPart& part);
  void write_string(const ObjectKey& object, PackedObject* old, const StringCells& cells,
                    bool is_visible);
  void write_blindly(const ObjectKey& object, const RegisterChange& assignment);

  // -- plain collections (packed_writer_collections.cc) --
  template <typename Encode>
  bool edit_collection(const CellKey& key, const Encode& encode);
  bool change_collection(const CellKey& key, const RegisterChange& change);
  bool add_to_collection(const CellKey& key, const TotalPart& part);
  PackedObject& write_collection(const ObjectKey& object, PackedObject* old, bool is_visible);
  // Updates the expiry queue or the index of the collection.
  void follow_cell(const CellKey& key);

  MemTable& table_;
  // The changed cell, its row, and all rows of its collection. They keep their memory.
  std::string cell_;
  std::string row_;
  std::string rows_;
};

}  // namespace starling::replica
