#include "server/replica/objects/types/consumer_group.h"

#include <algorithm>
#include <map>
#include <utility>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

// The facts from which Redis derives how far a group has read.
struct Progress {
  explicit Progress(Object& object) {
    const Stream stream(object);
    state = stream.counted_state();
    size = stream.size();
    stream.for_each({}, last_stream_id, [this](const StreamId& id, const DottedCell&) {
      first = id;
      return false;
    });
  }

  // True if XDEL may have removed an entry from `id` on, so that numbers do not tell distances.
  [[nodiscard]] bool has_gaps_from(const StreamId& id) const {
    return size > 0 && state.deleted != StreamId{} && id <= state.deleted;
  }
  // The number of entries that were trimmed or deleted. A group counts a trimmed entry as read.
  [[nodiscard]] std::int64_t removed() const {
    return static_cast<std::int64_t>(state.added) - static_cast<std::int64_t>(size);
  }
  // How many entries were added up to this ID.
  [[nodiscard]] std::int64_t added_upto(const StreamId& id) const {
    const auto added = static_cast<std::int64_t>(state.added);
    if (added == 0 || id == state.last || (size == 0 && id < state.last)) {
      return added;
    }
    const bool is_before_gap = id != StreamId{} && id < state.deleted;
    if (is_before_gap || id > state.last || id > first ||
        (state.deleted != StreamId{} && state.deleted >= first)) {
      return StreamGroup::unknown;
    }
    return removed() + (id == first ? 1 : 0);
  }

  StreamState state;
  StreamId first;
  std::uint64_t size = 0;
};

}  // namespace

ConsumerGroup::ConsumerGroup(Object& object, std::string name)
    : object_(object), tx_(object.transaction()), name_(std::move(name)) {
  if (object.holds(ObjectType::stream)) {
    const DottedCell& stored = tx_.dotted(cell(group_subkey(name_)));
    exists_ = !stored.empty();
    group_ = StreamGroup(stored);
  }
}

std::vector<std::string> ConsumerGroup::names(Object& object) {
  std::vector<std::string> names;
  const ConsumerGroup any(object, {});
  any.for_each_cell(std::string(1, group_prefix), [&](std::string_view name, const DottedCell&) {
    names.emplace_back(name);
    return true;
  });
  return names;
}

// Visits the cells whose subkey begins with `prefix`, until the visitor returns false.
void ConsumerGroup::for_each_cell(
    const std::string& prefix,
    const std::function<bool(std::string_view rest, const DottedCell&)>& visit) const {
  if (!object_.holds(ObjectType::stream)) {
    return;
  }
  tx_.for_each(object_.key(), {CellKind::stream_state, prefix}, CellKind::stream_state,
               [&](const CellName& name, const CellValue& value) {
                 const std::string_view subkey = name.subkey();
                 if (!subkey.starts_with(prefix)) {
                   return MemTable::Walk::stop;
                 }
                 return !is_present(value) ||
                                visit(subkey.substr(prefix.size()), std::get<DottedCell>(value))
                            ? MemTable::Walk::on
                            : MemTable::Walk::stop;
               });
}

void ConsumerGroup::remove_all(const std::string& prefix) {
  std::vector<std::string> subkeys;
  for_each_cell(prefix, [&](std::string_view rest, const DottedCell&) {
    subkeys.push_back(std::string(prefix).append(rest));
    return true;
  });
  for (const std::string& subkey : subkeys) {
    tx_.remove(cell(subkey), {.base = Presence::present});
  }
}

// ---------------------------------------------------------------- the group

DeliveredEntries ConsumerGroup::known(const StreamId& upto) const {
  return {upto, tx_.causal_context()};
}

DeliveredEntries ConsumerGroup::skipped(const StreamId& last) const {
  return last > Stream(object_).state().last ? DeliveredEntries{last, std::nullopt} : known(last);
}

void ConsumerGroup::write(bool by_reader) {
  exists_ = true;
  tx_.assign(cell(group_subkey(name_)), group_.encode(by_reader));
}

// A consumer on another node may have written cells while the group was destroyed. They are of no
// use to the new group.
void ConsumerGroup::create(const StreamId& last, std::int64_t entries_read) {
  if (!tx_.may_write_format_2()) {
    return;
  }
  if (!object_.holds(ObjectType::stream)) {
    Stream(object_).set_state({});
  }
  remove_all(consumers_prefix(name_));
  remove_all(pending_prefix(name_));
  group_ = StreamGroup::begin_at(skipped(last), entries_read, tx_.hlc());
  note_new_start(last);
  write(false);
}

void ConsumerGroup::set(const StreamId& last, std::int64_t entries_read) {
  group_.set(skipped(last), entries_read, tx_.hlc());
  note_new_start(last);
  write(false);
}

void ConsumerGroup::skip(const StreamId& last) {
  if (last > group_.last()) {
    group_.add(skipped(last));
    write(false);
  }
}

void ConsumerGroup::destroy() {
  remove_all(consumers_prefix(name_));
  tx_.end_part();  // a walk can pause only if no op is left to write
  remove_all(pending_prefix(name_));
  tx_.remove(cell(group_subkey(name_)), {.base = Presence::present});
  exists_ = false;
}

std::optional<std::int64_t> ConsumerGroup::entries_read() const {
  return group_.entries_read == StreamGroup::unknown ? std::nullopt
                                                     : std::optional(group_.entries_read);
}

std::optional<std::int64_t> ConsumerGroup::lag() const {
  const Progress progress(object_);
  const auto added = static_cast<std::int64_t>(progress.state.added);
  const StreamId last = group_.last();
  const bool is_counted =
      group_.entries_read != StreamGroup::unknown && !progress.has_gaps_from(last);
  const std::int64_t read = is_counted && added > 0
                                ? std::max(group_.entries_read, progress.removed())
                                : progress.added_upto(last);
  if (read == StreamGroup::unknown) {
    return std::nullopt;
  }
  // A concurrent delete may have taken entries that the group has counted.
  return tx_.alone() ? added - read : std::max<std::int64_t>(added - read, 0);
}

// ---------------------------------------------------------------- consumers

// A consumer whose cell was removed on another node still has the entries that it got meanwhile.
std::vector<ConsumerGroup::Consumer> ConsumerGroup::consumers() const {
  std::map<std::string, Consumer, std::less<>> found;
  for_each_cell(consumers_prefix(name_), [&](std::string_view name, const DottedCell& cell) {
    const ConsumerTimes times = consumer_times(cell);
    Consumer& consumer = found[std::string(name)];
    consumer.seen_ms = times.seen_ms;
    consumer.active_ms = times.active_ms;
    return true;
  });
  if (const auto* const index = pending_by_consumer()) {
    for (const auto& [name, ids] : *index) {
      Consumer& consumer = found[name];
      consumer.pending = ids.size();
      consumer.first_pending = *ids.begin();
      consumer.last_pending = *ids.rbegin();
    }
  } else {
    for_each_pending({}, last_stream_id, [&](const StreamId& id, const PendingEntry& entry) {
      Consumer& consumer = found[entry.consumer];
      consumer.first_pending = consumer.pending++ == 0 ? id : consumer.first_pending;
      consumer.last_pending = id;
      return true;
    });
  }
  std::vector<Consumer> consumers;
  for (auto& [name, consumer] : found) {
    consumer.name = name;
    if (consumer.seen_ms == 0 && consumer.pending > 0) {
      consumer.seen_ms = pending(consumer.first_pending).value_or(PendingEntry()).delivered_ms;
      consumer.active_ms = consumer.seen_ms;
    }
    consumers.push_back(std::move(consumer));
  }
  return consumers;
}

bool ConsumerGroup::has_consumer(std::string_view consumer) const {
  return !tx_.dotted(cell(consumers_prefix(name_).append(consumer))).empty();
}

void ConsumerGroup::see_consumer(std::string_view consumer, bool got_entries) {
  const CellKey key = cell(consumers_prefix(name_).append(consumer));
  const std::uint64_t now_ms = hlc_unix_ms(tx_.hlc());
  const auto& before = tx_.dotted(key);
  tx_.assign(key, encode_consumer({now_ms, got_entries ? now_ms : consumer_times(before).active_ms},
                                  before.empty()));
}

void ConsumerGroup::ensure_consumer(std::string_view consumer) {
  if (!has_consumer(consumer)) {
    see_consumer(consumer, false);
  }
}

std::uint64_t ConsumerGroup::remove_consumer(std::string_view consumer) {
  std::vector<StreamId> ids;
  for_each_pending_of(consumer, {}, last_stream_id, [&](const StreamId& id, const PendingEntry&) {
    ids.push_back(id);
    return true;
  });
  for (const StreamId& id : ids) {
    acknowledge(id);
  }
  if (has_consumer(consumer)) {
    tx_.remove(cell(consumers_prefix(name_).append(consumer)), {.base = Presence::present});
  }
  return ids.size();
}

// ---------------------------------------------------------------- delivery

// No entry below this ID is left to deliver.
StreamId ConsumerGroup::start() const {
  const GroupStarts* const starts = tx_.group_starts();
  StreamId start =
      starts == nullptr ? StreamId{} : starts->find(object_.key(), name_, group_.era());
  for (const Op& op : tx_.ops()) {  // `starts` does not know these yet
    if (op.key.cell.kind() == CellKind::stream_entry && op.key.object == object_.key()) {
      start = std::min(start, stream_id(op.key.cell.subkey()));
    }
  }
  return start;
}

void ConsumerGroup::note_start(const StreamId& from) {
  if (!tx_.error() && tx_.group_starts() != nullptr) {
    tx_.group_starts()->note(object_.key(), name_, group_.era(), from);
  }
}

// If the transaction is discarded, the era of this note never begins. But the requests of a batch
// share a timestamp, and so an era, although one of them may be discarded alone.
void ConsumerGroup::note_new_start(const StreamId& from) {
  note_start(tx_.is_batch() && !mutant("refused_setid_moves_group") ? StreamId{} : from);
}

// False if this transaction has changed a group of the stream, or removed entries. It may still be
// discarded, and these entries would then be left to deliver.
bool ConsumerGroup::sees_committed_deliveries() const {
  return std::ranges::none_of(tx_.ops(), [&](const Op& op) {
    if (std::holds_alternative<Kill>(op.change)) {
      return true;
    }
    const CellName& name = op.key.cell;
    return op.key.object == object_.key() &&
           (name.kind() == CellKind::stream_entry ? std::holds_alternative<Remove>(op.change)
                                                  : name.subkey().starts_with(group_prefix));
  });
}

ConsumerGroup::Delivery ConsumerGroup::read(const Read& read, const Stream::Visit& visit) {
  constexpr std::size_t max_delivered_before = 4096;
  const bool committed = sees_committed_deliveries();
  const bool may_stop = read.may_stop && committed && tx_.group_starts() != nullptr;
  std::size_t delivered_before = 0;
  const StreamId from = start();
  std::optional<StreamId> first_new;
  StreamId reached = from;
  bool to_end = true;
  bool has_stopped = false;
  std::vector<StreamId> ids;
  Stream(object_).for_each(from, last_stream_id, [&](const StreamId& id, const DottedCell& entry) {
    reached = id;
    if (group_.has_delivered(id, entry)) {
      if (may_stop && ++delivered_before >= max_delivered_before) {
        has_stopped = true;
        to_end = false;
      }
      return to_end;
    }
    first_new = first_new.value_or(id);
    if (ids.empty() && read.may_deliver && !read.may_deliver(entry)) {
      return false;
    }
    ids.push_back(id);
    to_end = visit(id, entry) && ids.size() != read.count;
    return to_end;
  });
  if (committed) {
    note_start(first_new.value_or(reached));
  }
  if (ids.empty() || tx_.error()) {
    return {0, has_stopped};
  }
  const Progress progress(object_);
  StreamId last = group_.last();
  const PendingEntry delivered{std::string(read.consumer), hlc_unix_ms(tx_.hlc()), 1};
  for (const StreamId& id : ids) {
    if (read.keeps) {
      keep(id, delivered);
    }
    if (id > last) {
      last = id;
      const bool is_counted =
          group_.entries_read != StreamGroup::unknown && !progress.has_gaps_from(id);
      group_.entries_read = is_counted ? std::max(group_.entries_read, progress.removed()) + 1
                                       : progress.added_upto(id);
    }
  }
  // The count misses late entries and concurrent reads. It is exact again once nothing is left.
  if (!tx_.alone() && (to_end || reached == progress.state.last)) {
    group_.entries_read = static_cast<std::int64_t>(progress.state.added);
  }
  see_consumer(read.consumer, true);
  group_.add(known(to_end ? std::max(reached, last) : reached));
  write(true);
  return {ids.size(), has_stopped};
}

// ---------------------------------------------------------------- pending entries

void ConsumerGroup::for_each_pending(const StreamId& first, const StreamId& last,
                                     const VisitPending& visit) const {
  const std::string prefix = pending_prefix(name_);
  if (!object_.holds(ObjectType::stream)) {
    return;
  }
  tx_.for_each(object_.key(), {CellKind::stream_state, pending_subkey(name_, first)},
               CellKind::stream_state, [&](const CellName& name, const CellValue& value) {
                 const std::string_view subkey = name.subkey();
                 const StreamId id = subkey.starts_with(prefix)
                                         ? stream_id(subkey.substr(prefix.size()))
                                         : StreamId{};
                 if (!subkey.starts_with(prefix) || id > last) {
                   return MemTable::Walk::stop;
                 }
                 return !is_present(value) || visit(id, pending_entry(std::get<DottedCell>(value)))
                            ? MemTable::Walk::on
                            : MemTable::Walk::stop;
               });
}

const PendingIndex::Consumers* ConsumerGroup::pending_by_consumer() const {
  const PendingIndex* const index =
      object_.holds(ObjectType::stream) ? tx_.pending_index(object_.key()) : nullptr;
  return index == nullptr ? nullptr : &index->consumers(name_);
}

// The index names the first entries. Each of them costs a search, so a walk finds any further ones.
void ConsumerGroup::for_each_pending_of(std::string_view consumer, const StreamId& first,
                                        const StreamId& last, const VisitPending& visit) const {
  constexpr std::size_t max_searches = 256;
  StreamId walk_from = first;
  StreamId walk_to = last;
  if (const auto* const index = pending_by_consumer()) {
    const auto owner = index->find(consumer);
    if (owner == index->end()) {
      return;
    }
    const auto& all = owner->second;
    walk_to = std::min(last, *all.rbegin());
    std::vector<StreamId> ids;  // a copy, because the index may go while a long command pauses
    auto next = all.lower_bound(first);
    for (; next != all.end() && *next <= last && ids.size() < max_searches; ++next) {
      ids.push_back(*next);
    }
    const auto rest = next != all.end() && *next <= last ? std::optional(*next) : std::nullopt;
    const bool wants_more = std::ranges::all_of(ids, [&](const StreamId& id) {
      const auto entry = pending(id);
      return entry && visit(id, *entry);
    });
    if (!wants_more || !rest) {
      return;
    }
    walk_from = *rest;
  }
  for_each_pending(walk_from, walk_to, [&](const StreamId& id, const PendingEntry& entry) {
    return entry.consumer != consumer || visit(id, entry);
  });
}

bool ConsumerGroup::needs(const StreamId& id) const {
  const auto entry = Stream(object_).entry(id);
  return (entry ? !group_.has_delivered(id, *entry) : id > last()) || pending(id);
}

std::optional<PendingEntry> ConsumerGroup::pending(const StreamId& id) const {
  const DottedCell& stored = tx_.dotted(cell(pending_subkey(name_, id)));
  return stored.empty() ? std::nullopt : std::optional(pending_entry(stored));
}

void ConsumerGroup::keep(const StreamId& id, const PendingEntry& entry) {
  if (!tx_.error()) {  // each entry repeats the name of its consumer, which may be long
    tx_.assign(cell(pending_subkey(name_, id)), encode_pending_entry(entry));
  }
}

void ConsumerGroup::acknowledge(const StreamId& id) {
  tx_.remove(cell(pending_subkey(name_, id)), {.base = Presence::present});
}

// ---------------------------------------------------------------- restores and copies

StreamId ConsumerGroup::delivered_upto() const {
  StreamId last = this->last();
  Stream(object_).for_each(start(), last, [&](const StreamId& id, const DottedCell& entry) {
    if (group_.has_delivered(id, entry)) {
      return true;
    }
    last = previous_stream_id(id).value_or(StreamId{});
    return false;
  });
  return last;
}

void ConsumerGroup::pass_over(const StreamId& upto) {
  group_.add(known(upto));
  write(false);
}

void ConsumerGroup::put_consumer(std::string_view consumer, const ConsumerTimes& times) {
  tx_.assign(cell(consumers_prefix(name_).append(consumer)), encode_consumer(times, true));
}

// The entries of the copy have new dots, so the copy has delivered everything before the first
// entry that the group has not delivered yet.
void ConsumerGroup::copy(Object& from, Object& to, const CopiedIds& ids) {
  for (const std::string& name : names(from)) {
    const ConsumerGroup source(from, name);
    ConsumerGroup target(to, name);
    target.create(ids.position(source.delivered_upto()), source.group_.entries_read);
    std::vector<std::pair<StreamId, PendingEntry>> pending;
    source.for_each_pending({}, last_stream_id, [&](const StreamId& id, const PendingEntry& entry) {
      for (const StreamId& copied : ids.pending(id)) {
        pending.emplace_back(copied, entry);
      }
      return true;
    });
    for (const Consumer& consumer : source.consumers()) {
      target.put_consumer(consumer.name, {consumer.seen_ms, consumer.active_ms});
    }
    for (const auto& [id, entry] : pending) {
      target.keep(id, entry);
    }
  }
}

}  // namespace starling::replica
