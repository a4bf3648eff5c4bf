#include "server/replica/checkpoint/pages/object_records.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "crdt/internal_db.h"
#include "crdt/types/hyperloglog.h"
#include "crdt/types/list.h"
#include "crdt/types/mv_register.h"
#include "crdt/types/sorted_set.h"
#include "crdt/types/stream_copy.h"
#include "crdt/types/stream_group.h"
#include "crdt/types/string.h"
#include "crdt/varint.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/memtable/cells/counts.h"

namespace starling::replica {
namespace {

std::string deadline_item(std::int64_t unix_ms) {
  std::string item;
  put_be(item, static_cast<std::uint64_t>(unix_ms));
  return item;
}

std::string score_item(double score) {
  std::string item;
  put_double(item, score);
  return item;
}

// A group as a copy has it.
struct CopiedGroup {
  CopiedIds ids;
  StreamId delivered;
};

// Reads the entries up to `last_pending` at least, because XCLAIM and XGROUP SETID leave pending
// entries behind the last delivered one.
CopiedGroup copy_of_group(const StreamGroup& group, const StreamId& last_pending,
                          const ObjectRecords::ForEachEntry& entries) {
  CopiedIds ids;
  StreamId delivered = group.last();
  entries([&](const StreamId& id, const DottedCell& entry) {
    if (id <= delivered && !group.has_delivered(id, entry)) {
      delivered = previous_stream_id(id).value_or(StreamId{});
    }
    ids.add(id, entry);
    return id < std::max(delivered, last_pending);
  });
  delivered = ids.position(delivered);
  return {std::move(ids), delivered};
}

}  // namespace

// The texts of the cluster's users may have several siblings, which hold together (decision 0049).
// So all of them are written, each under the same name.
void ObjectRecords::add_fields(const ObjectKey& object, const Rows& cells, std::int64_t now_ms,
                               std::vector<std::string>& items) const {
  for (const auto& [name, field] : counted(cells)) {
    const auto at = field_deadline(name, field, now_ms);
    if (at && *at <= now_ms) {
      continue;
    }
    std::vector<std::string> texts;
    if (object.db == internal_db && object.key.view() == users_key) {
      texts = mv_values(field.base);
    } else if (auto text = StringView(field.base, field.increments).text()) {
      texts.push_back(std::move(*text));
    }
    for (std::string& text : texts) {
      items.emplace_back(name);
      items.push_back(std::move(text));
      items.push_back(at ? deadline_item(to_wall(*at, shown_.offsets())) : "");
    }
  }
}

std::vector<std::string> ObjectRecords::items(const ObjectKey& object, ObjectType type,
                                              std::int64_t now_ms, std::string& mark) const {
  std::vector<std::string> items;
  const Rows& cells = rows_.at(type);
  switch (type) {
    case ObjectType::string: {
      const Counted value = counted(cells).begin()->second;
      items.push_back(StringView(value.base, value.increments).text().value_or(""));
      break;
    }
    case ObjectType::bitmap:
      items.push_back(bitmap_text(cells));
      break;
    case ObjectType::hyperloglog:
      items.push_back(registers(cells));
      break;
    case ObjectType::json:
      items.push_back(json_text(cells));
      break;
    case ObjectType::mv_register:
      items = mv_values(std::get<DottedCell>(cells.front().value));
      break;
    case ObjectType::set:
    case ObjectType::rw_set:
      for (const Row& cell : cells) {
        items.emplace_back(cell.name.subkey());
      }
      break;
    case ObjectType::hash:
      add_fields(object, cells, now_ms, items);
      break;
    case ObjectType::sorted_set:
      for (const auto& [name, member] : counted(cells)) {
        items.emplace_back(name);
        items.push_back(score_item(ScoreView(member.base, member.increments).score().value_or(0)));
      }
      break;
    case ObjectType::list:
      for (const Row& cell : cells) {
        items.emplace_back(list_value(std::get<DottedCell>(cell.value)));
      }
      break;
    case ObjectType::stream: {
      CopiedIds ids(stream_id(mark));
      for_each_entry([&](const StreamId& id, const DottedCell& cell) {
        ids.add(id, cell, [&](const StreamId& copied, const StreamEntry& entry) {
          items.push_back(stream_subkey(copied));
          items.push_back(encode_stream_entry(entry));
        });
        return true;
      });
      mark = stream_subkey(ids.first_free());
      break;
    }
    case ObjectType::flag:
    case ObjectType::dw_flag:
    case ObjectType::none:
      break;
  }
  return items;
}

void ObjectRecords::append(const ObjectKey& object, RecordKind kind, std::uint64_t before,
                           const std::vector<std::string>& items, std::string& out) const {
  ObjectRecord record;
  record.kind = kind;
  record.db = object.db;
  record.key = object.key.view();
  if (const auto deadline = shown_.deadline()) {
    record.expires_ms = std::max<std::int64_t>(1, to_wall(*deadline, shown_.offsets()));
  }
  record.before = before;
  record.items.assign(items.begin(), items.end());
  append_record(out, record);
}

std::uint64_t ObjectRecords::write(const ObjectKey& object, ObjectType type, std::int64_t now_ms,
                                   std::uint64_t before, std::string& mark,
                                   std::string& out) const {
  const auto found = rows_.find(type);
  if (found == rows_.end()) {
    return 0;
  }
  std::vector<std::string> items = this->items(object, type, now_ms, mark);
  if (items.empty() && type != ObjectType::flag && type != ObjectType::dw_flag) {
    return 0;  // a stream without entries, or a hash whose fields have ended
  }
  if (type == ObjectType::list) {
    std::string next = element_mark(items.back());
    if (before > 0) {
      items.insert(items.begin(), std::move(mark));
    }
    mark = std::move(next);
  }
  append(object, static_cast<RecordKind>(client_type(type)), before, items, out);
  return found->second.size();
}

void ObjectRecords::for_each_entry(const VisitEntry& visit) const {
  const auto found = rows_.find(ObjectType::stream);
  if (found == rows_.end()) {
    return;
  }
  for (const Row& cell : found->second) {
    if (cell.name.kind() == CellKind::stream_entry &&
        !visit(stream_id(cell.name.subkey()), std::get<DottedCell>(cell.value))) {
      return;
    }
  }
}

// The entries of a restored stream have new dots. So a group is written as if it had delivered
// everything before the first entry that it has not delivered yet, as in a copy.
void ObjectRecords::write_groups(const ObjectKey& object, const ForEachEntry& entries,
                                 std::string& out) const {
  constexpr std::size_t record_bytes = 2u << 20;
  const auto found = rows_.find(ObjectType::stream);
  if (found == rows_.end()) {
    return;
  }
  const Rows& cells = found->second;
  const auto cells_with = [&](const std::string& prefix) {
    const auto first =
        std::ranges::lower_bound(cells, CellName(CellKind::stream_state, prefix), {}, &Row::name);
    return std::span(first, std::find_if_not(first, cells.end(), [&](const Row& row) {
                       return row.name.kind() == CellKind::stream_state &&
                              row.name.subkey().starts_with(prefix);
                     }));
  };
  for (const auto& [name, value] : cells) {
    if (name.kind() != CellKind::stream_state) {
      break;  // the entries follow
    }
    const auto& cell = std::get<DottedCell>(value);
    if (name.subkey().empty()) {
      append(object, RecordKind::stream_state, 0, {encode_stream_state(stream_state(cell))}, out);
      continue;
    }
    if (!name.subkey().starts_with(group_prefix)) {
      continue;
    }
    const std::string_view group_name = name.subkey().substr(1);
    const StreamGroup group(cell);
    const std::string consumers = consumers_prefix(group_name);
    const std::string pendings = pending_prefix(group_name);
    const auto pending_cells = cells_with(pendings);
    const auto id_of = [&](const Row& row) {
      return stream_id(row.name.subkey().substr(pendings.size()));
    };
    const auto [ids, delivered] = copy_of_group(
        group, pending_cells.empty() ? StreamId{} : id_of(pending_cells.back()), entries);
    std::vector<std::string> head{std::string(group_name), stream_subkey(delivered), ""};
    put_signed(head.back(), group.entries_read);
    std::vector<std::string> items = head;
    std::uint64_t written = 0;
    std::uint64_t pending = 0;
    std::size_t bytes = 0;
    const auto add = [&](const Row& row, std::string item, std::string payload) {
      if (pending > written && bytes >= record_bytes) {  // only the first record has `before` 0
        append(object, RecordKind::stream_group, std::exchange(written, pending), items, out);
        items = head;
        bytes = 0;
      }
      // A restore writes the key and the name of the group again with each of these cells.
      bytes += object.key.size() + row.name.subkey().size() + payload.size();
      items.push_back(std::move(item));
      items.push_back(std::move(payload));
    };
    for (const Row& row : cells_with(consumers)) {
      add(row, std::string("c").append(row.name.subkey().substr(consumers.size())),
          encode_consumer(consumer_times(std::get<DottedCell>(row.value)), true));
    }
    for (const Row& row : pending_cells) {
      for (const StreamId& id : ids.pending(id_of(row))) {
        add(row, std::string("p").append(stream_subkey(id)),
            encode_pending_entry(pending_entry(std::get<DottedCell>(row.value))));
        ++pending;
      }
    }
    append(object, RecordKind::stream_group, written, items, out);
  }
}

}  // namespace starling::replica
