// Restores values that nodes wrote while they were apart: registers with several values, and users
// whose changes hold together.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/base/command.h"
#include "client/kvctl/base/output.h"
#include "crdt/entry.h"
#include "crdt/object_record.h"

namespace starling::backup {

// One writer cannot leave two values in a cell, because its second write replaces the first. So
// each value is written as an entry of a writer of its own that has seen nothing. The node takes
// these entries like salvaged ones. Since 0.4.0 a node packs the values of a register into one
// write, which works for strong keys, too.
class ConcurrentValues {
 public:
  explicit ConcurrentValues(cli::Session& session) : session_(session) {}

  // False for most records: call `take` only for the others.
  [[nodiscard]] static bool may_hold(const ObjectRecord& record) {
    return record.kind == RecordKind::mv_register && record.items.size() > 1;
  }
  // Takes what needs several writers, and returns the rest of the record; empty: nothing is left.
  [[nodiscard]] std::string take(const ObjectRecord& record, std::string_view bytes);
  // Restores what was taken and does not exist.
  [[nodiscard]] std::optional<cli::Failure> restore();

 private:
  struct Value {
    std::string record;  // of a user with the first of the values, to ask whether it exists
    CellKey cell;
    std::int64_t expires_ms = 0;
    std::vector<std::string> values;
  };
  struct Writer {
    Origin origin;
    OriginStream stream;
  };
  void keep(const ObjectRecord& record, CellKey cell, std::vector<std::string> values,
            std::vector<std::string_view> items);
  [[nodiscard]] std::string run_of(std::size_t writer, const Value& value);

  cli::Session& session_;
  std::vector<Value> taken_;
  std::vector<Writer> writers_;
};

}  // namespace starling::backup
