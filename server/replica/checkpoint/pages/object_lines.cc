#include "server/replica/checkpoint/pages/object_lines.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>

#include "common/text/utf8.h"
#include "crdt/deadline.h"
#include "crdt/types/hyperloglog.h"
#include "crdt/types/list.h"
#include "crdt/types/mv_register.h"
#include "crdt/types/sorted_set.h"
#include "crdt/types/stream.h"
#include "crdt/types/stream_copy.h"
#include "crdt/types/string.h"
#include "server/replica/base/bytes_json.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/memtable/cells/counts.h"

namespace starling::replica {
namespace {

// Cuts items into spans that make lines of bounded size.
template <typename Item, typename Size>
std::vector<std::span<const Item>> cut_into_lines(const std::vector<Item>& items,
                                                  const Size& size) {
  std::vector<std::span<const Item>> parts;
  std::size_t begin = 0;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < items.size(); ++i) {
    bytes += size(items[i]);
    if (i + 1 == items.size() || i + 1 - begin == items_per_line || bytes >= bytes_per_line) {
      parts.push_back(std::span<const Item>(items).subspan(begin, i + 1 - begin));
      begin = i + 1;
      bytes = 0;
    }
  }
  return parts;
}

template <typename WriteValue>
std::string object_line(const ObjectKey& object, ObjectType type,
                        std::optional<std::int64_t> ttl_ms, const WriteValue& write_value) {
  JsonWriter json;
  json.begin_object();
  json.key("db").value(unsigned{object.db});
  json.key("key");
  write_bytes(json, object.key);
  json.key("type").value(type_name(type));
  json.key("value");
  write_value(json);
  if (ttl_ms) {
    json.key("ttl_ms").value(*ttl_ms);
  }
  json.end_object();
  return json.take();
}

// Writes a JSON object if every field name is valid UTF-8, and a list of pairs otherwise.
void write_hash_fields(JsonWriter& json,
                       std::span<const std::pair<std::string, std::string>> fields) {
  const bool plain = std::ranges::all_of(fields, [](const auto& f) { return is_utf8(f.first); });
  plain ? json.begin_object() : json.begin_array();
  for (const auto& [name, text] : fields) {
    if (plain) {
      json.key(name);
      write_bytes(json, text);
    } else {
      json.begin_array();
      write_bytes(json, name);
      write_bytes(json, text);
      json.end_array();
    }
  }
  plain ? json.end_object() : json.end_array();
}

// Writes [member, score]. Scores are strings, because JSON has no infinity.
void write_scored_member(JsonWriter& json, const std::pair<std::string, double>& member) {
  json.begin_array();
  write_bytes(json, member.first);
  json.value(format_score(member.second));
  json.end_array();
}

// Writes [ID, [field, value, …]].
void write_entry(JsonWriter& json, const StreamId& id, std::string_view fields) {
  json.begin_array();
  json.value(stream_id_text(id));
  json.begin_array();
  for (const std::string_view part : stream_fields(fields)) {
    write_bytes(json, part);
  }
  json.end_array();
  json.end_array();
}

}  // namespace

std::string ObjectLines::text_of(const Counted& value) {
  return StringView(value.base, value.increments).text().value_or("");
}

// The elements of a set, sorted; or those of a list, whose rows are in the order of positions.
std::vector<std::string_view> ObjectLines::elements_of(ObjectType type, const Rows& rows) {
  std::vector<std::string_view> elements;
  for (const Row& row : rows) {
    elements.push_back(type == ObjectType::list ? list_value(std::get<DottedCell>(row.value))
                                                : row.name.subkey());
  }
  if (type != ObjectType::list) {
    std::ranges::sort(elements);
  }
  return elements;
}

std::vector<std::pair<std::string, double>> ObjectLines::members_of(const Rows& rows) {
  std::vector<std::pair<std::string, double>> members;
  for (const auto& [name, cells] : counted(rows)) {
    members.emplace_back(name, ScoreView(cells.base, cells.increments).score().value_or(0));
  }
  return members;
}

// Where an ID has several entries, the others get the next free IDs, as in a copy.
std::vector<ObjectLines::Entry> ObjectLines::entries() const {
  std::vector<Entry> entries;
  const auto rows = rows_.find(ObjectType::stream);
  if (rows == rows_.end()) {
    return entries;
  }
  CopiedIds ids(first_free_);
  for (const Row& row : rows->second) {
    if (row.name.kind() == CellKind::stream_entry) {
      ids.add(stream_id(row.name.subkey()), std::get<DottedCell>(row.value),
              [&](const StreamId& id, const StreamEntry& entry) {
                entries.push_back({id, entry.fields});
              });
    }
  }
  return entries;
}

StreamId ObjectLines::next_free_id() const {
  const std::vector<Entry> all = entries();
  return all.empty() ? first_free_ : next_stream_id(all.back().id).value_or(last_stream_id);
}

// An object may expire between two pages. Then its later lines have the shortest TTL.
std::optional<std::int64_t> ObjectLines::ttl_ms(std::int64_t now_ms) const {
  const auto deadline = shown_.deadline();
  return deadline ? std::optional(std::max<std::int64_t>(1, *deadline - now_ms)) : std::nullopt;
}

// Fields that have ended are left out.
void ObjectLines::write_hash(const ObjectKey& object, const Rows& rows, std::int64_t now_ms,
                             std::optional<std::int64_t> left,
                             std::vector<std::string>& lines) const {
  std::vector<std::pair<std::string, std::string>> texts;
  std::map<std::string_view, std::int64_t> ttls_ms;
  for (const auto& [name, field] : counted(rows)) {
    const auto at = field_deadline(name, field, now_ms);
    if (at && *at <= now_ms) {
      continue;
    }
    texts.emplace_back(name, text_of(field));
    if (at) {
      ttls_ms.emplace(name, *at - now_ms);
    }
  }
  const auto size = [](const auto& f) { return f.first.size() + f.second.size(); };
  for (const auto part : cut_into_lines(texts, size)) {
    std::vector<std::pair<std::string, std::string>> times;
    for (const auto& [name, text] : part) {
      if (const auto ttl = ttls_ms.find(name); ttl != ttls_ms.end()) {
        times.emplace_back(name, std::to_string(ttl->second));
      }
    }
    lines.push_back(object_line(object, ObjectType::hash, left, [&](JsonWriter& json) {
      write_hash_fields(json, part);
      if (!times.empty()) {
        json.key("field_ttl_ms");
        write_hash_fields(json, times);
      }
    }));
  }
}

void ObjectLines::write(const ObjectKey& object, ObjectType type, std::int64_t now_ms,
                        std::vector<std::string>& lines) const {
  const auto found = rows_.find(type);
  if (found == rows_.end()) {
    return;
  }
  const Rows& rows = found->second;
  const auto left = ttl_ms(now_ms);
  const auto add_text = [&](std::string_view text) {
    lines.push_back(object_line(object, ObjectType::string, left,
                                [&](JsonWriter& json) { write_bytes(json, text); }));
  };
  const auto add_array = [&](const auto& items, const auto& write_item) {
    lines.push_back(object_line(object, type, left, [&](JsonWriter& json) {
      json.begin_array();
      for (const auto& item : items) {
        write_item(json, item);
      }
      json.end_array();
    }));
  };
  const auto add_arrays = [&](const auto& items, const auto& size, const auto& write_item) {
    for (const auto part : cut_into_lines(items, size)) {
      add_array(part, write_item);
    }
  };
  switch (type) {
    case ObjectType::string:
      return add_text(text_of(counted(rows).begin()->second));
    case ObjectType::bitmap:
      return add_text(bitmap_text(rows));
    case ObjectType::hyperloglog:  // exported as the string that it is in Redis
      return add_text(registers(rows));
    case ObjectType::json:
      return lines.push_back(
          object_line(object, type, left, [&](JsonWriter& json) { json.raw(json_text(rows)); }));
    case ObjectType::flag:
    case ObjectType::dw_flag:
      return lines.push_back(
          object_line(object, type, left, [](JsonWriter& json) { json.value(true); }));
    case ObjectType::mv_register:
      return add_array(mv_values(std::get<DottedCell>(rows.front().value)), write_bytes);
    case ObjectType::set:
    case ObjectType::rw_set:
    case ObjectType::list:
      return add_arrays(elements_of(type, rows), std::ranges::size, write_bytes);
    case ObjectType::hash:
      return write_hash(object, rows, now_ms, left, lines);
    case ObjectType::sorted_set:
      return add_arrays(
          members_of(rows), [](const auto& member) { return member.first.size() + 24; },
          write_scored_member);
    case ObjectType::stream:
      return add_arrays(
          entries(), [](const Entry& entry) { return entry.fields.size(); },
          [](JsonWriter& json, const Entry& entry) { write_entry(json, entry.id, entry.fields); });
    case ObjectType::none:
      return;
  }
}

void ObjectLines::finish(const ObjectKey& object, ObjectType type, std::int64_t now_ms,
                         std::vector<std::string>& lines) const {
  if (type != ObjectType::stream) {
    return;
  }
  if (const std::vector<Entry> all = entries(); all.empty() || all.back().id < last_id_) {
    lines.push_back(object_line(object, type, ttl_ms(now_ms), [&](JsonWriter& json) {
      json.begin_array();
      json.end_array();
      json.key("last_id").value(stream_id_text(last_id_));
    }));
  }
}

}  // namespace starling::replica
