#include "crdt/types/stream_group.h"

#include <algorithm>
#include <utility>

#include "crdt/entry.h"
#include "crdt/varint.h"

namespace starling {
namespace {

constexpr std::uint8_t by_reader_bit = 1;
constexpr char consumer_prefix = 'c';
constexpr char pending_entry_prefix = 'p';
constexpr std::size_t id_size = 16;

// True if `more` has seen every entry that `less` has seen.
bool covers(const std::optional<VersionVector>& more, const std::optional<VersionVector>& less) {
  return !more || (less && less->leq(*more));
}

std::string prefix(char kind, std::string_view group) {
  std::string subkey(1, kind);
  put_bytes(subkey, group);
  return subkey;
}

}  // namespace

unsigned stream_slot(const StreamId& id) {
  constexpr std::uint64_t odd_1 = 0x9E3779B97F4A7C15;
  constexpr std::uint64_t odd_2 = 0xC2B2AE3D27D4EB4F;
  std::uint64_t hash = (id.ms * odd_1) ^ (id.seq * odd_2);
  hash = (hash ^ (hash >> 32)) * odd_1;
  return static_cast<unsigned>(hash >> 58);
}

// ---------------------------------------------------------------- groups

// Payload: u8 flags, varint set, varint since, signed entries_read, varint number of
// DeliveredEntries; each: ID as in a subkey, u64 slots, u8 1 and version vector, or u8 0.
std::string StreamGroup::encode(bool by_reader) const {
  std::string payload;
  put_u8(payload, by_reader ? by_reader_bit : 0);
  put_varint(payload, set_);
  put_varint(payload, since_);
  put_signed(payload, entries_read);
  put_varint(payload, delivered_.size());
  for (const DeliveredEntries& part : delivered_) {
    payload.append(stream_subkey(part.upto));
    put_be(payload, part.slots);
    put_u8(payload, part.seen ? 1 : 0);
    if (part.seen) {
      put_version_vector(payload, *part.seen);
    }
  }
  return payload;
}

std::optional<StreamGroup> StreamGroup::decode(std::string_view payload) {
  ByteReader in(payload);
  StreamGroup group;
  (void)in.u8();
  group.set_ = in.varint();
  group.since_ = in.varint();
  group.entries_read = static_cast<std::int64_t>(in.signed_varint());
  for (std::uint64_t left = in.count(); left > 0 && in.ok(); --left) {
    DeliveredEntries part;
    part.upto = stream_id(in.take(id_size));
    part.slots = in.be<StreamSlots>();
    if (in.u8() != 0) {
      part.seen = read_version_vector(in);
    }
    group.delivered_.push_back(std::move(part));
  }
  return in.complete() ? std::optional(std::move(group)) : std::nullopt;
}

StreamGroup::StreamGroup(const DottedCell& cell) {
  for (const Sibling& sibling : cell.siblings()) {
    auto one = decode(sibling.bytes);
    if (!one || one->set_ < set_) {
      continue;
    }
    if (one->set_ > set_) {
      const Hlc since = std::max(since_, one->since_);
      *this = std::move(*one);
      since_ = since;
      continue;
    }
    since_ = std::max(since_, one->since_);
    entries_read = std::max(entries_read, one->entries_read);
    for (DeliveredEntries& part : one->delivered_) {
      add(std::move(part));
    }
  }
}

StreamGroup StreamGroup::begin_at(DeliveredEntries skipped, std::int64_t entries_read, Hlc now) {
  StreamGroup group;
  group.since_ = now;
  group.entries_read = entries_read;
  group.add(std::move(skipped));
  return group;
}

void StreamGroup::set(DeliveredEntries skipped, std::int64_t read, Hlc now) {
  set_ = now;
  since_ = now;
  entries_read = read;
  delivered_.clear();
  add(std::move(skipped));
}

void StreamGroup::add(DeliveredEntries more) {
  if (more.upto == StreamId{}) {
    return;
  }
  for (DeliveredEntries& part : delivered_) {
    if (part.upto == more.upto && part.seen == more.seen) {
      more.slots |= std::exchange(part.slots, 0);
    } else if (part.upto <= more.upto && covers(more.seen, part.seen)) {
      part.slots &= ~more.slots;
    } else if (more.upto <= part.upto && covers(part.seen, more.seen)) {
      more.slots &= ~part.slots;
    }
  }
  std::erase_if(delivered_, [](const DeliveredEntries& part) { return part.slots == 0; });
  if (more.slots != 0) {
    delivered_.push_back(std::move(more));
  }
}

bool StreamGroup::has_delivered(const StreamId& id, const DottedCell& entry) const {
  const StreamSlots slot = StreamSlots{1} << stream_slot(id);
  return std::ranges::all_of(entry.siblings(), [&](const Sibling& sibling) {
    return std::ranges::any_of(delivered_, [&](const DeliveredEntries& part) {
      return id <= part.upto && (part.slots & slot) != 0 &&
             (!part.seen || part.seen->covers(sibling.dot));
    });
  });
}

StreamId StreamGroup::last() const {
  StreamId last;
  for (const DeliveredEntries& part : delivered_) {
    last = std::max(last, part.upto);
  }
  return last;
}

bool is_stream_delivery(std::string_view subkey, std::string_view payload) {
  return subkey.starts_with(group_prefix) && !payload.empty() &&
         (static_cast<std::uint8_t>(payload.front()) & by_reader_bit) != 0;
}

// ---------------------------------------------------------------- pending entries, consumers

std::string encode_pending_entry(const PendingEntry& entry) {
  std::string payload;
  put_varint(payload, entry.delivered_ms);
  put_varint(payload, entry.deliveries);
  return payload.append(entry.consumer);
}

PendingEntry decode_pending_entry(std::string_view payload) {
  ByteReader in(payload);
  PendingEntry entry;
  entry.delivered_ms = in.varint();
  entry.deliveries = in.varint();
  entry.consumer = in.rest();
  return entry;
}

PendingEntry pending_entry(const DottedCell& cell) {
  const Sibling* const latest = cell.winner();
  return decode_pending_entry(latest == nullptr ? std::string_view() : latest->bytes.view());
}

std::string encode_consumer(const ConsumerTimes& times, bool is_new) {
  std::string payload;
  put_varint(payload, times.seen_ms);
  if (times.active_ms != times.seen_ms) {
    put_varint(payload, times.active_ms);
  }
  put_u8(payload, is_new ? 1 : 0);
  return payload;
}

ConsumerTimes decode_consumer(std::string_view payload) {
  ByteReader in(payload);
  const std::uint64_t seen_ms = in.varint();
  return {seen_ms, in.remaining() > 1 ? in.varint() : seen_ms};
}

ConsumerTimes consumer_times(const DottedCell& cell) {
  ConsumerTimes latest;
  for (const Sibling& sibling : cell.siblings()) {
    const ConsumerTimes times = decode_consumer(sibling.bytes);
    latest.seen_ms = std::max(latest.seen_ms, times.seen_ms);
    latest.active_ms = std::max(latest.active_ms, times.active_ms);
  }
  return latest;
}

// ---------------------------------------------------------------- subkeys

std::string group_subkey(std::string_view group) {
  return std::string(1, group_prefix).append(group);
}

std::string consumers_prefix(std::string_view group) { return prefix(consumer_prefix, group); }
std::string pending_prefix(std::string_view group) { return prefix(pending_entry_prefix, group); }

std::string pending_subkey(std::string_view group, const StreamId& id) {
  return pending_prefix(group).append(stream_subkey(id));
}

std::optional<PendingName> parse_pending_subkey(std::string_view subkey) {
  if (!subkey.starts_with(pending_entry_prefix)) {
    return std::nullopt;
  }
  ByteReader in(subkey.substr(1));
  const PendingName name{in.bytes(), stream_id(in.take(id_size))};
  return in.complete() ? std::optional(name) : std::nullopt;
}

std::string describe_group_cell(std::string_view subkey) {
  if (subkey.starts_with(group_prefix)) {
    return "Consumer group " + std::string(subkey.substr(1)) + " was moved on";
  }
  ByteReader in(subkey.substr(1));
  const std::string group = " of group " + std::string(in.bytes());
  return subkey.starts_with(consumer_prefix)
             ? "Consumer " + std::string(in.rest()) + group + " was seen"
             : "Entry " + stream_id_text(stream_id(in.rest())) + group + " was given out";
}

}  // namespace starling
