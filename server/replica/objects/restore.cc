#include "server/replica/objects/restore.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/error.h"
#include "crdt/deadline.h"
#include "crdt/internal_db.h"
#include "crdt/object_record.h"
#include "crdt/types/hyperloglog.h"
#include "crdt/types/list.h"
#include "crdt/types/sorted_set.h"
#include "crdt/types/stream_group.h"
#include "crdt/varint.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/objects/record_comparison.h"
#include "server/replica/objects/types/consumer_group.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/hyperloglog.h"
#include "server/replica/objects/types/json_copy.h"
#include "server/replica/objects/types/list.h"
#include "server/replica/objects/types/mv_register.h"
#include "server/replica/objects/types/remove_wins.h"
#include "server/replica/objects/types/set_elements.h"
#include "server/replica/objects/types/stream.h"

namespace starling::replica {
namespace {

class Restore {
 public:
  Restore(Object& object, const ObjectRecord& record, std::int64_t flags)
      : object_(object),
        tx_(object.transaction()),
        record_(record),
        items_(record.items),
        type_(object_type(record.kind)),
        writes_((flags & wire::restore_dry_run) == 0),
        replaces_((flags & wire::restore_replaces) != 0),
        existed_(object.exists()) {}

  std::int64_t run() {
    const std::int64_t ends = record_.expires_ms == 0 ? never_expires : local(record_.expires_ms);
    if (ends <= tx_.now_ms() || has_only_expired_fields()) {
      return wire::restore_expired;
    }
    if (!object_.is(type_)) {
      return wire::restore_other_type;
    }
    const std::int64_t restored = restore();
    if (writes_ && restored > 0 && !existed_ && ends != never_expires) {
      object_.expire_at(ends);
    }
    return restored;
  }

 private:
  [[nodiscard]] std::int64_t local(std::int64_t unix_ms) const {
    return from_wall(unix_ms, tx_.memtable().offsets());
  }

  [[nodiscard]] std::int64_t field_deadline(std::string_view item) const {
    return item.empty() ? never_expires : local(ByteReader(item).be<std::int64_t>());
  }

  [[nodiscard]] bool has_only_expired_fields() const {
    bool all = record_.kind == RecordKind::hash;
    for (std::size_t i = 2; all && i < items_.size(); i += 3) {
      all = field_deadline(items_[i]) <= tx_.now_ms();
    }
    return all;
  }

  std::int64_t restore() {
    switch (record_.kind) {
      case RecordKind::set:
        return elements();
      case RecordKind::rw_set:
        return remove_wins_elements(items_);
      case RecordKind::dw_flag:
        return remove_wins_elements({std::string_view()});
      case RecordKind::hash:
        return fields();
      case RecordKind::sorted_set:
        return members();
      case RecordKind::list:
        return list();
      case RecordKind::stream:
        return entries();
      case RecordKind::stream_state:
        return state();
      case RecordKind::stream_group:
        return group();
      case RecordKind::mv_register:
        return register_values();
      case RecordKind::json:
        if (items_.size() > 1) {
          return document_part(*json::PartPlace::decode(items_[1]));
        }
        break;
      case RecordKind::string:
      case RecordKind::flag:
      case RecordKind::hyperloglog:
        break;
    }
    if (!existed_ && writes_) {
      whole();
    }
    return existed_ ? 0 : 1;
  }

  void whole() {
    if (record_.kind == RecordKind::string) {
      object_.clear_for(ObjectType::string);
      CountedRegister::string(object_).assign(items_[0]);
    } else if (record_.kind == RecordKind::flag) {
      object_.create(type_);
      tx_.assign(object_.cell(CellKind::flag), {});
    } else if (record_.kind == RecordKind::json) {
      refuse_if_invalid(restore_document(object_, items_[0]));
    } else if (const auto registers = HyperLogLog::from_redis_string(items_[0])) {
      join_hyperloglog(object_, *registers);
    }
  }

  void refuse_if_invalid(const Expected<void>& document) {
    if (!document) {
      tx_.fail(
          {StoreError::Code::too_large, "the document is not valid: " + document.error().message});
    }
  }

  // Returns 1 also for a part that an unfinished copy has already, so that the client continues.
  std::int64_t document_part(const json::PartPlace& place) {
    const bool begins = place.number == 0 && (replaces_ || !existed_);
    const std::uint64_t copied = begins ? 0 : copied_parts(object_, place);
    if (!begins && copied == 0) {
      return place.number > 0 && is_unfinished_copy(object_) ? wire::restore_cut_short : 0;
    }
    if (writes_ && place.number == copied) {
      refuse_if_invalid(restore_document_part(object_, items_[0], place));
    }
    return place.number > copied ? wire::restore_cut_short : 1;
  }

  // A dry run returns 1 if a member cannot take several values in one write, as older nodes do.
  std::int64_t register_values() {
    if (existed_) {
      return 0;
    }
    if (writes_) {
      assign_register(object_, items_);
    }
    return may_assign_register(object_, items_) ? std::ssize(items_) : 1;
  }

  std::int64_t elements() {
    std::int64_t restored = 0;
    for (const std::string_view element : items_) {
      if (contains(object_, element)) {
        continue;
      }
      ++restored;
      if (writes_) {
        object_.create(type_);
        (void)add(object_, element);
      }
    }
    return restored;
  }

  std::int64_t remove_wins_elements(const std::vector<std::string_view>& elements) {
    RemoveWins set(object_, type_);
    std::int64_t restored = 0;
    for (const std::string_view element : elements) {
      if (!set.contains(element)) {
        ++restored;
        if (writes_) {
          set.add(element);
        }
      }
    }
    return restored;
  }

  // A member of an older version does not know users, and would let everybody in.
  std::int64_t fields() {
    std::int64_t restored = 0;
    if (writes_ && is_internal_of_format_2(record_.db, record_.key) && !tx_.may_write_format_2()) {
      return 0;
    }
    for (std::size_t i = 0; i < items_.size(); i += 3) {
      const std::string_view name = items_[i];
      const std::int64_t ends = field_deadline(items_[i + 2]);
      if (ends <= tx_.now_ms() || CountedRegister::field(object_, name).exists()) {
        continue;
      }
      ++restored;
      if (writes_) {
        object_.create(type_);
        CountedRegister::assign_field(object_, name, items_[i + 1]);
        if (ends != never_expires) {
          object_.expire_field_at(name, ends);
        }
      }
    }
    return restored;
  }

  std::int64_t members() {
    std::int64_t restored = 0;
    for (std::size_t i = 0; i < items_.size(); i += 2) {
      CountedRegister member = CountedRegister::member(object_, items_[i]);
      if (member.exists()) {
        continue;
      }
      ++restored;
      if (writes_) {
        object_.create(type_);
        member.assign(encode_score({.value = ByteReader(items_[i + 1]).real()}));
      }
    }
    return restored;
  }

  // A later part of a list follows only if the list is still as the parts before have left it. So
  // an interrupted restore can go on, and a list that somebody changes is left alone.
  std::int64_t list() {
    List list(object_);
    const std::size_t first = record_.before > 0 ? 1 : 0;  // behind the mark
    const auto last = list.ends(ListEnd::right, 1);
    const bool follows = list.size() == record_.before && !last.empty() &&
                         element_mark(last.front().value) == items_.front();
    if (record_.before == 0 ? existed_ : !follows && (writes_ || existed_)) {
      return has_only_earlier_parts() ? wire::restore_cut_short : 0;
    }
    if (writes_) {
      object_.create(type_);
      push(last.empty() ? std::string() : last.front().position, first);
    }
    return static_cast<std::int64_t>(items_.size() - first);
  }

  // Processes have greater epochs.
  [[nodiscard]] Origin origin_of_elements() const { return {hash_key(object_.key()), 1, 0}; }

  [[nodiscard]] bool has_only_earlier_parts() const {
    const auto has = [&](std::uint64_t number) {
      const std::string position = numbered_list_position({origin_of_elements(), number});
      return !tx_.dotted(object_.cell(CellKind::list_element, position)).empty();
    };
    return record_.before > 0 && existed_ && (has(1) || has(record_.before)) &&
           !has(record_.before + 1);
  }

  // The positions depend only on key and number. So two nodes that restore the list while they are
  // apart write the same cells, and it does not double when they meet.
  void push(std::string last, std::size_t first) {
    const Origin restored = origin_of_elements();
    for (std::size_t i = first; i < items_.size(); ++i) {
      const auto own = list_position({}, {}, {restored, record_.before + i - first + 1});
      auto position = own ? moved_list_position(*own, ListEnd::right, last) : std::nullopt;
      if (!position) {
        tx_.fail({StoreError::Code::too_large, "this list has no room at its end"});
        return;
      }
      tx_.assign(object_.cell(CellKind::list_element, *position), items_[i],
                 {.base = Presence::absent});
      last = std::move(*position);
    }
  }

  // Groups that are here have delivered the entries before they were removed, and do not deliver
  // them again.
  std::int64_t entries() {
    std::vector<std::pair<std::string, StreamId>> groups;
    if (writes_ && existed_) {
      for (const std::string& name : ConsumerGroup::names(object_)) {
        groups.emplace_back(name, ConsumerGroup(object_, name).delivered_upto());
      }
    }
    Stream stream(object_);
    std::map<StreamId, StreamEntry> missing;
    const std::map<StreamId, std::string> apart = entries_apart(object_, record_);
    for (std::size_t i = 0; i < items_.size(); i += 2) {
      const StreamId id = stream_id(items_[i]);
      const CellKey cell = object_.cell(CellKind::stream_entry, items_[i]);
      if (object_.holds(ObjectType::stream) && !tx_.dotted(cell).empty()) {
        continue;
      }
      if (const auto here = apart.find(id); here != apart.end() && here->second == items_[i + 1]) {
        continue;
      }
      missing.emplace(id, decode_stream_entry(items_[i + 1]));
    }
    if (writes_ && !missing.empty()) {
      put_entries(stream, missing);
    }
    for (const auto& [name, delivered] : groups) {
      if (!missing.empty() && missing.begin()->first <= delivered) {
        ConsumerGroup(object_, name).pass_over(delivered);
      }
    }
    return std::ssize(missing);
  }

  // The state comes first, so that other nodes do not take the entries for late ones of XADD
  // (StreamArrivals).
  static void put_entries(Stream& stream, const std::map<StreamId, StreamEntry>& entries) {
    StreamState state = stream.state();
    if (const auto& [id, entry] = *entries.rbegin(); id > state.last) {
      state.last = id;
      state.added = entry.number;
    }
    stream.set_state(state);
    for (const auto& [id, entry] : entries) {
      stream.put(id, entry, {.base = Presence::absent});
    }
  }

  std::int64_t state() {
    const auto saved = decode_stream_state(items_[0]);
    Stream stream(object_);
    const StreamState now = stream.state();
    if (!saved) {
      return 0;
    }
    const StreamState joined{std::max(saved->last, now.last), std::max(saved->added, now.added),
                             std::max(saved->deleted, now.deleted)};
    if (joined == now && object_.exists()) {
      return 0;
    }
    if (writes_) {
      stream.set_state(joined);
    }
    return 1;
  }

  std::int64_t group() {
    ConsumerGroup group(object_, std::string(items_[0]));
    std::uint64_t pending = 0;
    if (record_.before > 0 && group.exists()) {
      group.for_each_pending({}, last_stream_id, [&](const StreamId&, const PendingEntry&) {
        return ++pending <= record_.before;
      });
    }
    if (group.exists() != (record_.before > 0) || pending != record_.before) {
      return 0;
    }
    if (!writes_) {
      return 1;
    }
    if (record_.before == 0) {
      ByteReader read(items_[2]);
      const auto entries_read = static_cast<std::int64_t>(read.signed_varint());
      // A stream that was deleted and written again has begun to count anew.
      const bool is_counted =
          std::cmp_less_equal(entries_read, Stream(object_).counted_state().added);
      group.create(stream_id(items_[1]), is_counted ? entries_read : StreamGroup::unknown);
    }
    for (std::size_t i = 3; i < items_.size(); i += 2) {
      const std::string_view name = items_[i].substr(1);
      if (items_[i].front() == 'c') {
        group.put_consumer(name, decode_consumer(items_[i + 1]));
      } else {
        group.keep(stream_id(name), decode_pending_entry(items_[i + 1]));
      }
    }
    return 1;
  }

  Object& object_;
  Transaction& tx_;
  const ObjectRecord& record_;
  const std::vector<std::string_view>& items_;
  ObjectType type_;
  bool writes_;
  bool replaces_;
  bool existed_;
};

// False for names, and for data that the node builds by itself. A node stores these even if they
// are longer than --max-value, so it must take them back.
bool is_value_item(const ObjectRecord& record, std::size_t item) {
  switch (record.kind) {
    case RecordKind::string:
    case RecordKind::mv_register:
    case RecordKind::list:
      return true;
    case RecordKind::hash:
      return item % 3 == 1 && !is_internal(record.db, record.key);
    case RecordKind::stream:
      return item % 2 == 1;
    default:
      return false;
  }
}

}  // namespace

wire::Result restore_record(Object& object, const wire::Command& command,
                            const CommandLimits& limits) {
  const auto record = command.args.size() == 1 ? decode_record(command.args.front()) : std::nullopt;
  const bool is_part = record && record->kind == RecordKind::json && record->items.size() > 1;
  if (!record || record->db != command.db || record->key != command.key ||
      (is_part && !json::PartPlace::decode(record->items[1]))) {
    return wire::Error{wire::ErrorCode::bad_request,
                       "this is no record of a backup that this node can read; a newer version "
                       "may have written it"};
  }
  for (std::size_t i = 0; i < record->items.size(); ++i) {
    const std::string_view item = record->items[i];
    const bool is_entry = record->kind == RecordKind::stream && i % 2 == 1;
    const std::size_t bytes = is_entry ? stream_value_bytes(item) : item.size();
    // The name of a consumer has one byte in front.
    const bool may_be_longer = record->kind == RecordKind::json ||  // it has grown by edits
                               (!is_value_item(*record, i) && bytes <= limits.max_subkey_bytes + 1);
    if (bytes > limits.max_value_bytes && !may_be_longer) {
      return value_too_large(bytes, limits);
    }
  }
  if (is_part && (command.number & wire::restore_replaces) != 0 && !object.is(ObjectType::json)) {
    return wire::Error{wire::ErrorCode::wrong_type, "the key holds another type than a document"};
  }
  Restore restore(object, *record, command.number);
  if ((command.number & wire::restore_compares) == 0 ||
      object.type() != object_type(record->kind)) {
    return restore.run();
  }
  wire::RecordComparison comparison = compare_record(object, *record);
  comparison.result = restore.run();
  return comparison.encode();
}

}  // namespace starling::replica
