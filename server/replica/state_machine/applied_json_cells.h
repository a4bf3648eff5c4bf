// The cells of a JSON document in the memtable, without a transaction.
#pragma once

#include <string_view>
#include <variant>

#include "crdt/json/cells.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// A walk ends with its prefix. It does not pass the removed cells of other containers, of which a
// large delete leaves many until the next checkpoint. A cell that cannot be read appears empty.
// Keeps references to its arguments. Runs on: main thread.
class AppliedJsonCells final : public json::Cells {
 public:
  AppliedJsonCells(MemTable& table, const ObjectKey& key) : table_(table), key_(key) {}

  [[nodiscard]] const DottedCell& read(std::string_view name) override {
    const auto value = table_.read(key_, json::cell_name(name));
    has_failed_ = has_failed_ || !value;
    return std::get<DottedCell>(value ? **value : empty_cell(CellKind::json_node));
  }
  void walk(std::string_view prefix, const Visit& visit) override {
    const auto walked = table_.for_each_with_prefix(
        key_, CellKind::json_node, prefix, [&](const CellName& name, const CellValue& value) {
          return visit(name.subkey(), std::get<DottedCell>(value)) ? WalkOn::on : WalkOn::stop;
        });
    has_failed_ = has_failed_ || !walked;
  }

  [[nodiscard]] const ObjectKey& key() const { return key_; }
  [[nodiscard]] bool has_failed() const { return has_failed_; }

 private:
  MemTable& table_;
  const ObjectKey& key_;
  bool has_failed_ = false;
};

}  // namespace starling::replica
