#include "server/replica/objects/types/stream.h"

#include <algorithm>
#include <utility>

#include "server/replica/memtable/cells/list_ends.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t block_size = 100;  // entries in a node of Redis's streams

std::uint64_t number_of(const DottedCell& cell) {
  std::uint64_t number = 0;
  for (const Sibling& sibling : cell.siblings()) {
    number = std::max(number, decode_stream_entry(sibling.bytes).number);
  }
  return number;
}

// Entries are numbered from 1.
std::uint64_t block_of(std::uint64_t number) {
  return (number - std::min<std::uint64_t>(number, 1)) / block_size;
}

// Gathers the entries that a trim removes. It gets them in order.
class TrimmedEntries {
 public:
  TrimmedEntries(const StreamTrim& rule, std::uint64_t size) : rule_(rule), size_(size) {}

  // False if neither this entry nor a later one goes.
  bool see(const StreamId& id, const DottedCell& cell) {
    if (!rule_.in_blocks) {
      const bool goes = rule_.length ? size_ - ids_.size() > *rule_.length : id < rule_.min_id;
      if (goes) {
        ids_.push_back(id);
      }
      return goes;
    }
    const std::uint64_t number = number_of(cell);
    if (block_.empty() || block_of(number) != block_number_) {
      block_number_ = block_of(number);
      if (!take_block() || !may_begin(id, number)) {
        return false;
      }
    }
    block_.push_back(id);
    return true;
  }
  std::vector<StreamId> finish() {
    (void)take_block();
    return std::move(ids_);
  }

  // Looks ahead, so that an XADD does not visit a block that stays.
  [[nodiscard]] bool may_begin(const StreamId& id, std::uint64_t number) const {
    if (!rule_.length) {
      return id < rule_.min_id;
    }
    const std::uint64_t left = size_ - ids_.size();
    const std::uint64_t behind_block = (block_of(number) + 1) * block_size + 1;
    const std::uint64_t in_block = std::min(left, behind_block - number);
    return left - in_block >= *rule_.length;
  }

 private:
  // Removes the gathered block if all of it may go.
  bool take_block() {
    const std::vector<StreamId> block = std::exchange(block_, {});
    if (block.empty()) {
      return true;
    }
    const std::uint64_t after = ids_.size() + block.size();
    const bool goes = rule_.length ? size_ - after >= *rule_.length : block.back() < rule_.min_id;
    if (!goes || (rule_.limit > 0 && after > rule_.limit)) {
      return false;
    }
    ids_.insert(ids_.end(), block.begin(), block.end());
    return true;
  }

  const StreamTrim& rule_;
  std::uint64_t size_;
  std::vector<StreamId> ids_;
  std::vector<StreamId> block_;
  std::uint64_t block_number_ = 0;
};

}  // namespace

// ---------------------------------------------------------------- reading

Stream::Stream(Object& object)
    : object_(object),
      tx_(object.transaction()),
      begins_as_stored_(object.holds(ObjectType::stream) && !has_changed()) {
  const ListBounds* const bounds =
      begins_as_stored_ ? tx_.memtable().in_memory(object_.key()).bounds(CellKind::stream_entry)
                        : nullptr;
  if (bounds != nullptr) {
    begin_ = bounds->first;
  }
}

// Usually the memtable knows the end of the stream, and this reads one cell.
std::optional<Stream::Last> Stream::last(const std::optional<StreamId>& behind) const {
  if (!object_.holds(ObjectType::stream)) {
    return std::nullopt;
  }
  const bool has_changed = this->has_changed();
  const ListBounds* const bounds =
      tx_.memtable().in_memory(object_.key()).bounds(CellKind::stream_entry);
  std::string before;
  if (has_changed) {
    before = tx_.last_name(object_.key(), CellKind::stream_entry);
  }
  if (has_changed || (bounds != nullptr && bounds->last)) {
    const Subkey name = has_changed ? before : *bounds->last;
    if (name.empty() || (behind && stream_id(name) <= *behind)) {
      return std::nullopt;
    }
    const DottedCell& cell = tx_.dotted(object_.key(), {CellKind::stream_entry, name});
    if (!cell.empty()) {
      return Last{stream_id(name), number_of(cell)};
    }
    before = name;
  }
  std::string subkey;
  std::optional<Last> last;
  if (size() > 0) {
    tx_.for_each_back(object_.key(), CellKind::stream_entry, before,
                      [&](const CellName& name, const CellValue& value) {
                        subkey = name.subkey();
                        last = {stream_id(subkey), number_of(std::get<DottedCell>(value))};
                        return MemTable::Walk::stop;
                      });
  }
  if (!has_changed && !tx_.error()) {
    note_end(tx_.memtable().in_memory(object_.key()), CellKind::stream_entry, ListEnd::right,
             subkey);
  }
  return last;
}

std::optional<DottedCell> Stream::entry(const StreamId& id) const {
  if (!object_.holds(ObjectType::stream)) {
    return std::nullopt;
  }
  const DottedCell& cell = tx_.dotted(object_.key(), {CellKind::stream_entry, stream_subkey(id)});
  return cell.empty() ? std::nullopt : std::optional(cell);
}

std::optional<StreamId> Stream::last_entry() const {
  const auto last = this->last();
  return last ? std::optional(last->id) : std::nullopt;
}

StreamState Stream::state() const {
  if (!object_.holds(ObjectType::stream)) {
    return {};
  }
  StreamState state = stream_state(tx_.dotted(object_.key(), {CellKind::stream_state, {}}));
  if (const auto last = this->last(state.last); last && last->id > state.last) {
    state.last = last->id;
    state.added = last->number;
  }
  return state;
}

StreamState Stream::counted_state() const {
  StreamState state = this->state();
  state.added = std::max(state.added, size());
  return state;
}

// A queue leaves any number of removed entries around the few that it has. So both walks end as
// soon as they have seen all entries.
void Stream::for_each(const StreamId& first, const StreamId& last, const Visit& visit) const {
  std::uint64_t unseen = size();
  if (unseen == 0 || last < first) {
    return;
  }
  std::string from = stream_subkey(first);
  const bool from_begin = from <= begin_ || first == StreamId{};
  if (from_begin) {  // passes over removed entries
    from = std::max(
        from, begins_as_stored_ ? begin_ : tx_.first_name(object_.key(), CellKind::stream_entry));
  }
  std::string begin;
  tx_.for_each(object_.key(), {CellKind::stream_entry, from}, CellKind::stream_entry,
               [&](const CellName& name, const CellValue& value) {
                 if (!is_present(value)) {
                   return MemTable::Walk::on;
                 }
                 if (from_begin && begin.empty()) {
                   begin = name.subkey();
                 }
                 const StreamId id = stream_id(name.subkey());
                 const bool goes_on = id <= last && visit(id, std::get<DottedCell>(value)) &&
                                      --unseen > 0 && id < last;
                 return goes_on ? MemTable::Walk::on : MemTable::Walk::stop;
               });
  if (!begin.empty() && begin != from && begins_as_stored_ && !tx_.error()) {
    note_end(tx_.memtable().in_memory(object_.key()), CellKind::stream_entry, ListEnd::left, begin);
  }
}

void Stream::for_each_back(const StreamId& first, const StreamId& last, const Visit& visit) const {
  std::uint64_t unseen = size();
  const auto end = unseen == 0 || last < first ? std::nullopt : last_entry();
  if (!end) {
    return;
  }
  const auto behind = next_stream_id(std::min(last, *end));
  StreamId id;
  tx_.for_each_back(object_.key(), CellKind::stream_entry, behind ? stream_subkey(*behind) : "",
                    [&](const CellName& name, const CellValue& value) {
                      id = stream_id(name.subkey());
                      --unseen;
                      const bool goes_on = id >= first && visit(id, std::get<DottedCell>(value)) &&
                                           unseen > 0 && id > first;
                      return goes_on ? MemTable::Walk::on : MemTable::Walk::stop;
                    });
  if (unseen == 0 && !has_changed() && !tx_.error()) {
    note_end(tx_.memtable().in_memory(object_.key()), CellKind::stream_entry, ListEnd::left,
             stream_subkey(id));
  }
}

// ---------------------------------------------------------------- writing

void Stream::add(const StreamId& id, std::span<const std::string_view> fields,
                 const StreamState& before) {
  if (tx_.may_write_format_2()) {
    object_.create(ObjectType::stream);
    tx_.assign(object_.cell(CellKind::stream_entry, stream_subkey(id)),
               encode_stream_entry(before.added + 1, fields), {.base = Presence::absent});
  }
}

void Stream::put(const StreamId& id, const StreamEntry& entry, Seen seen) {
  if (tx_.may_write_format_2()) {
    begins_as_stored_ = false;
    begin_.clear();
    object_.create(ObjectType::stream);
    tx_.assign(object_.cell(CellKind::stream_entry, stream_subkey(id)), encode_stream_entry(entry),
               seen);
  }
}

void Stream::set_state(const StreamState& state) {
  if (tx_.may_write_format_2()) {
    object_.create(ObjectType::stream);
    tx_.assign(object_.cell(CellKind::stream_state), encode_stream_state(state));
  }
}

// The state comes first: a long command writes its changes as several entries, and the last ID must
// not be forgotten between two of them.
void Stream::remove_all(const std::vector<StreamId>& ids, const std::optional<StreamState>& state) {
  if (!tx_.may_write_format_2()) {
    return;
  }
  begins_as_stored_ = false;
  if (state) {
    set_state(*state);
  }
  for (const StreamId& id : ids) {
    tx_.remove(object_.cell(CellKind::stream_entry, stream_subkey(id)),
               {.base = Presence::present});
  }
}

std::uint64_t Stream::remove(std::span<const StreamId> ids) {
  std::vector<StreamId> found(ids.begin(), ids.end());
  std::ranges::sort(found);
  const auto repeated = std::ranges::unique(found);
  found.erase(repeated.begin(), repeated.end());
  std::erase_if(found, [&](const StreamId& id) {
    return tx_.dotted(object_.key(), {CellKind::stream_entry, stream_subkey(id)}).empty();
  });
  if (!found.empty()) {
    StreamState state = this->state();
    const bool changes = found.back() > state.deleted || found.back() == state.last;
    state.deleted = std::max(state.deleted, found.back());
    remove_all(found, changes ? std::optional(state) : std::nullopt);
  }
  return found.size();
}

std::uint64_t Stream::trim(const StreamTrim& rule) {
  const std::uint64_t size = this->size();
  TrimmedEntries trimmed(rule, size);
  if (rule.in_blocks && begins_as_stored_ && !begin_.empty()) {
    // Nearly each XADD keeps the first block. A walk would first merge the new entry with memory.
    const CellView first =
        tx_.memtable().in_memory(object_.key()).find({CellKind::stream_entry, begin_});
    const auto entry =
        first.presence() == Presence::present ? only_payload(first.bytes) : std::nullopt;
    if (entry && !trimmed.may_begin(stream_id(begin_), decode_stream_entry(*entry).number)) {
      return 0;
    }
  }
  if (!rule.length || size > *rule.length) {
    for_each({}, last_stream_id,
             [&](const StreamId& id, const DottedCell& cell) { return trimmed.see(id, cell); });
  }
  const std::vector<StreamId> ids = trimmed.finish();
  if (!ids.empty()) {
    remove_all(ids, ids.size() == size ? std::optional(state()) : std::nullopt);
  }
  return ids.size();
}

CopiedIds for_each_apart(
    const Stream& stream, const StreamId& first, const StreamId& last,
    const std::function<void(const StreamId& id, const StreamEntry& entry)>& visit) {
  CopiedIds ids;
  stream.for_each(first, last, [&](const StreamId& id, const DottedCell& cell) {
    ids.add(id, cell, visit);
    return !stream.has_failed();
  });
  return ids;
}

}  // namespace starling::replica
