#include "server/resp/session/rows_ahead.h"

#include <optional>
#include <unordered_set>
#include <utility>

#include "crdt/cell_key.h"
#include "crdt/types/string.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/resp/protocol/lookahead.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

constexpr std::size_t max_rows = 1024;
constexpr std::size_t max_requests = 512;

class Rows {
 public:
  Rows(const replica::Replica& replica, std::string missing, std::uint8_t db)
      : replica_(replica), db_(db) {
    if (auto cell = decode_cell_key(missing)) {
      if (has_place(cell->cell.kind()) && !cell->cell.subkey().empty()) {
        large_ = std::move(*cell);
      }
    }
    missing_ = missing;
    add(std::move(missing));
  }

  void select(std::uint8_t db) { db_ = db; }
  [[nodiscard]] bool full() const { return rows_.size() >= max_rows; }
  [[nodiscard]] std::vector<std::string> take() { return std::move(rows_); }

  // False if the command itself waits for this object, which may turn out to be a large one.
  bool add_object(std::string_view key) {
    if (is_large(key)) {
      return true;
    }
    auto rows = replica_.missing_rows({db_, key});
    const bool is_other = rows != missing_;
    if (rows) {
      add(std::move(*rows));
    }
    return is_other;
  }
  void add_element(std::string_view key, std::string_view element) {
    if (is_large(key) && !element.empty() && element.size() <= max_key_size) {
      const CellKind kind = large_->cell.kind();
      for (const CellKind half : {kind, replica::twin_of(kind)}) {
        add(encode_cell_key(replica::only_group, {large_->object, CellName(half, element)}));
      }
    }
  }

 private:
  [[nodiscard]] bool is_large(std::string_view key) const {
    return large_ && large_->object.db == db_ && large_->object.key.view() == key;
  }
  void add(std::string row) {
    if (!full() && known_.insert(row).second) {
      rows_.push_back(std::move(row));
    }
  }

  const replica::Replica& replica_;
  std::uint8_t db_;
  std::optional<CellKey> large_;  // the missing cell, if the command asked for a single one
  std::string missing_;
  std::vector<std::string> rows_;
  std::unordered_set<std::string> known_;
};

void add_command(Rows& rows, const CommandInfo& info, std::span<const std::string_view> args) {
  for (const std::size_t place : key_positions(info, args)) {
    rows.add_object(args[place]);
  }
  for (std::size_t i = 2; i < args.size() && !rows.full(); ++i) {
    rows.add_element(args[1], args[i]);
  }
}

RowsAhead with_later_requests(Rows& rows, std::string_view behind) {
  const std::size_t size = behind.size();
  std::size_t requests = 0;
  bool all = true;  // true if `rows` has everything that these requests are known to need
  while (requests < max_requests && !rows.full()) {
    const Ahead ahead = look_ahead(behind);
    for (const auto& [key, element] : ahead.asked) {
      all = rows.add_object(key) && all;
      rows.add_element(key, element);
    }
    if (ahead.requests == 0) {
      break;
    }
    requests += ahead.requests;
    behind = ahead.rest;
  }
  return {rows.take(), all ? size - behind.size() : 0};
}

}  // namespace

RowsAhead rows_ahead(const replica::Replica& replica, std::string missing, std::uint8_t db,
                     const CommandInfo& info, std::span<const std::string_view> args,
                     std::string_view behind) {
  Rows rows(replica, std::move(missing), db);
  add_command(rows, info, args);
  return with_later_requests(rows, behind);
}

RowsAhead rows_ahead(const replica::Replica& replica, std::string missing, std::uint8_t db,
                     QueuedCommands commands, std::string_view behind) {
  Rows rows(replica, std::move(missing), db);
  for (std::size_t i = 0; i < commands.size() && !rows.full(); ++i) {
    const auto args = views(commands[i].args);
    if (commands[i].command->has(flag::selects_db)) {
      rows.select(static_cast<std::uint8_t>(parse_integer(args[1]).value_or(db)));
    }
    add_command(rows, *commands[i].command, args);
  }
  return with_later_requests(rows, behind);
}

}  // namespace starling::resp
