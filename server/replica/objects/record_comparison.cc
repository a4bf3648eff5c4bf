#include "server/replica/objects/record_comparison.h"

#include <algorithm>
#include <optional>
#include <span>
#include <string_view>

#include "crdt/types/mv_register.h"
#include "server/replica/base/deadline_clocks.h"
#include "server/replica/objects/types/consumer_group.h"
#include "server/replica/objects/types/counted_register.h"
#include "server/replica/objects/types/hyperloglog.h"
#include "server/replica/objects/types/json.h"
#include "server/replica/objects/types/list.h"
#include "server/replica/objects/types/remove_wins.h"
#include "server/replica/objects/types/set_elements.h"
#include "server/replica/objects/types/stream.h"
#include "wire/json/parts.h"

namespace starling::replica {
namespace {

class RecordComparer {
 public:
  RecordComparer(Object& object, const ObjectRecord& record)
      : object_(object), tx_(object.transaction()), record_(record), items_(record.items) {}

  wire::RecordComparison run() {
    compare_items();
    found_.size = record_.before == 0 && record_.kind != RecordKind::stream_group ? size() : 0;
    found_.has_other_ttl = !is_same_deadline(object_.deadline(), record_.expires_ms);
    return found_;
  }

 private:
  void count(bool exists, bool is_equal) {
    ++(!exists ? found_.missing : is_equal ? found_.equal : found_.changed);
  }

  [[nodiscard]] std::int64_t local(std::int64_t unix_ms) const {
    return from_wall(unix_ms, tx_.memtable().offsets());
  }

  // `saved_ms` is 0 for no TTL. The offsets between clocks are estimates.
  [[nodiscard]] bool is_same_deadline(std::optional<std::int64_t> at, std::int64_t saved_ms) const {
    if (!at || saved_ms == 0) {
      return !at && saved_ms == 0;
    }
    const Int128 tolerance_ms = tx_.memtable().offsets() == nullptr ? 0 : 1000;
    return local(saved_ms) >= *at - tolerance_ms && local(saved_ms) <= *at + tolerance_ms;
  }

  std::int64_t size() {
    if (object_.type() == ObjectType::rw_set) {
      return RemoveWins(object_, ObjectType::rw_set).size();
    }
    std::int64_t size = kind_of_elements(object_.type()) ? object_.size(object_.type()) : 1;
    if (object_.type() == ObjectType::stream) {
      for (const std::string& name : ConsumerGroup::names(object_)) {
        ++size;
        for (const auto& consumer : ConsumerGroup(object_, name).consumers()) {
          size += static_cast<std::int64_t>(consumer.pending);
        }
      }
    }
    return size;
  }

  void compare_items() {
    switch (record_.kind) {
      case RecordKind::string:
        count(true, CountedRegister::string(object_).text() == items_[0]);
        break;
      case RecordKind::flag:
        count(true, true);
        break;
      case RecordKind::mv_register:
        count(true, std::ranges::is_permutation(
                        mv_values(tx_.dotted(object_.cell(CellKind::mv_register))), items_));
        break;
      case RecordKind::hyperloglog:
        count(true, HyperLogLog::from_redis_string(items_[0]) == read_hyperloglog(object_));
        break;
      case RecordKind::json:
        count(true, is_same_document());
        break;
      case RecordKind::set:
        for (const std::string_view element : items_) {
          count(contains(object_, element), true);
        }
        break;
      case RecordKind::rw_set:
        for (const std::string_view element : items_) {
          count(RemoveWins(object_, ObjectType::rw_set).contains(element), true);
        }
        break;
      case RecordKind::dw_flag:
        count(RemoveWins(object_, ObjectType::dw_flag).contains(), true);
        break;
      case RecordKind::hash:
        fields();
        break;
      case RecordKind::sorted_set:
        members();
        break;
      case RecordKind::list:
        list();
        break;
      case RecordKind::stream:
        entries();
        break;
      case RecordKind::stream_group:
        group();
        break;
      case RecordKind::stream_state:  // the last ID only grows, and is no data
        break;
    }
  }

  // Any part stands for its whole document.
  [[nodiscard]] bool is_same_document() const {
    const std::string text = document_text(object_);
    const auto place = items_.size() > 1 ? json::PartPlace::decode(items_[1]) : std::nullopt;
    return place ? json::hash_of_document(text) == place->document_hash : text == items_[0];
  }

  void fields() {
    for (std::size_t i = 0; i < items_.size(); i += 3) {
      const std::int64_t at =
          items_[i + 2].empty() ? 0 : ByteReader(items_[i + 2]).be<std::int64_t>();
      if (at == 0 || local(at) > tx_.now_ms()) {
        const auto text = CountedRegister::field(object_, items_[i]).text();
        count(text.has_value(),
              text == items_[i + 1] && is_same_deadline(object_.field_deadline(items_[i]), at));
      }
    }
  }

  void members() {
    for (std::size_t i = 0; i < items_.size(); i += 2) {
      const auto score = CountedRegister::member(object_, items_[i]).score();
      count(score.has_value(), score == ByteReader(items_[i + 1]).real());
    }
  }

  void list() {
    auto saved = items_.subspan(record_.before > 0 ? 1 : 0);  // behind the mark
    if (const List list(object_); record_.before < list.size()) {
      list.for_each(record_.before, saved.size(), [&](std::string_view, std::string_view value) {
        count(true, value == saved.front());
        saved = saved.subspan(1);
        return true;
      });
    }
    found_.missing = std::ssize(saved);
  }

  void entries() {
    const auto apart = entries_apart(object_, record_);
    for (std::size_t i = 0; i < items_.size(); i += 2) {
      const auto here = apart.find(stream_id(items_[i]));
      const bool exists = here != apart.end();
      count(exists, exists && decode_stream_entry(here->second).fields ==
                                  decode_stream_entry(items_[i + 1]).fields);
    }
  }

  // The map for the IDs that the record of a group names. Entries move within their millisecond.
  CopiedIds ids_of_group() {
    StreamId first = stream_id(items_[1]);
    StreamId last = first;
    for (std::size_t i = 3; i < items_.size(); i += 2) {
      if (items_[i].front() == 'p') {
        first = std::min(first, stream_id(items_[i].substr(1)));
        last = std::max(last, stream_id(items_[i].substr(1)));
      }
    }
    return for_each_apart(Stream(object_), {first.ms, 0}, last, [](const auto&, const auto&) {});
  }

  void group() {
    const ConsumerGroup group(object_, std::string(items_[0]));
    const CopiedIds ids = group.exists() ? ids_of_group() : CopiedIds();
    if (record_.before == 0) {
      count(group.exists(),
            group.exists() && ids.position(group.delivered_upto()) == stream_id(items_[1]));
    }
    for (std::size_t i = 3; group.exists() && i < items_.size(); i += 2) {
      if (items_[i].front() == 'p') {
        const auto pending = group.pending(ids.original(stream_id(items_[i].substr(1))));
        count(pending.has_value(),
              pending && pending->consumer == decode_pending_entry(items_[i + 1]).consumer);
      }
    }
  }

  Object& object_;
  Transaction& tx_;
  const ObjectRecord& record_;
  std::span<const std::string_view> items_;
  wire::RecordComparison found_;
};

}  // namespace

wire::RecordComparison compare_record(Object& object, const ObjectRecord& record) {
  return RecordComparer(object, record).run();
}

std::map<StreamId, std::string> entries_apart(Object& object, const ObjectRecord& record) {
  std::map<StreamId, std::string> apart;
  if (!object.exists() || record.items.size() < 2) {
    return apart;
  }
  StreamId from = stream_id(record.items.front());
  const Stream stream(object);
  const auto cell = stream.entry(from);
  const bool is_in_place =
      cell && stream_entries(*cell).front().fields == decode_stream_entry(record.items[1]).fields;
  const bool has_only_earlier_records = stream.size() == record.before;
  if (!is_in_place && !has_only_earlier_records) {
    from.seq = 0;  // any earlier entry of this millisecond may have moved it
  }
  for_each_apart(stream, from, stream_id(record.items[record.items.size() - 2]),
                 [&](const StreamId& id, const StreamEntry& entry) {
                   apart.emplace(id, encode_stream_entry(entry));
                 });
  return apart;
}

}  // namespace starling::replica
