// Consumer groups of streams: which entries a group has delivered, and which wait for XACK
// (decision 0047). All of it lies in cells of the kind `stream_state`, beside the state of the
// stream.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/types/stream.h"
#include "crdt/version_vector.h"

namespace starling {

// Version 0.2.0 delivers the entries of a group by slots, and its cells must stay readable. A bit
// of a mask stands for a slot.
using StreamSlots = std::uint64_t;
inline constexpr StreamSlots all_stream_slots = std::numeric_limits<StreamSlots>::max();
[[nodiscard]] unsigned stream_slot(const StreamId& id);  // 0 to 63

// The entries of `slots` with an ID up to `upto` that a node knew when it had the version vector
// `seen`. So an entry that arrives later with a lower ID is not among them.
struct DeliveredEntries {
  StreamId upto;
  std::optional<VersionVector> seen;  // nullopt: also all entries that will ever come
  StreamSlots slots = all_stream_slots;

  friend bool operator==(const DeliveredEntries&, const DeliveredEntries&) = default;
};

// The entries that a group has delivered. Concurrent deliveries at several nodes leave siblings,
// which a read merges.
class StreamGroup {
 public:
  StreamGroup() = default;
  // Merges all siblings, except those whose writers had not seen the last XGROUP SETID.
  explicit StreamGroup(const DottedCell& cell);
  static StreamGroup begin_at(DeliveredEntries skipped, std::int64_t entries_read, Hlc now);
  // XGROUP SETID
  void set(DeliveredEntries skipped, std::int64_t entries_read, Hlc now);

  [[nodiscard]] bool has_delivered(const StreamId& id, const DottedCell& entry) const;
  void add(DeliveredEntries more);
  // The greatest ID that was delivered or skipped.
  [[nodiscard]] StreamId last() const;
  // Changes when entries may count as new again. Both times are needed, because an XGROUP SETID
  // wins over a concurrent creation, also over a later one.
  struct Era {
    Hlc set = 0;
    Hlc since = 0;
    friend bool operator==(const Era&, const Era&) = default;
  };
  [[nodiscard]] Era era() const { return {set_, since_}; }
  [[nodiscard]] const std::vector<DeliveredEntries>& delivered() const { return delivered_; }

  // The number of entries in the stream up to `last`, as Redis counts them; `unknown` if a removal
  // has left a gap.
  static constexpr std::int64_t unknown = -1;
  std::int64_t entries_read = unknown;

  // `by_reader`: a consumer has got entries. It tells other nodes that this node has a reader.
  [[nodiscard]] std::string encode(bool by_reader) const;

 private:
  [[nodiscard]] static std::optional<StreamGroup> decode(std::string_view payload);

  Hlc set_ = 0;    // time of the last XGROUP SETID; 0: none
  Hlc since_ = 0;  // the greatest time of a creation or XGROUP SETID
  std::vector<DeliveredEntries> delivered_;
};

// The node that wrote this payload has a consumer that reads the group.
[[nodiscard]] bool is_stream_delivery(std::string_view subkey, std::string_view payload);

// An entry that was delivered to a consumer, and that XACK has not removed yet.
struct PendingEntry {
  std::string consumer;
  std::uint64_t delivered_ms = 0;
  std::uint64_t deliveries = 0;

  friend bool operator==(const PendingEntry&, const PendingEntry&) = default;
};
[[nodiscard]] std::string encode_pending_entry(const PendingEntry& entry);
// A corrupt payload is read as far as possible.
[[nodiscard]] PendingEntry decode_pending_entry(std::string_view payload);
// Decodes the latest sibling. A corrupt payload, which only a faulty peer writes, is read as far as
// possible.
[[nodiscard]] PendingEntry pending_entry(const DottedCell& cell);

// In Unix ms.
struct ConsumerTimes {
  std::uint64_t seen_ms = 0;    // it was created, got entries, or read its pending ones
  std::uint64_t active_ms = 0;  // it got new or claimed entries; 0: never
};
[[nodiscard]] std::string encode_consumer(const ConsumerTimes& times, bool is_new);
[[nodiscard]] ConsumerTimes decode_consumer(std::string_view payload);
[[nodiscard]] ConsumerTimes consumer_times(const DottedCell& cell);  // the latest of all siblings

// ---------------------------------------------------------------- subkeys

// 'g' name. The state of the stream itself has the empty subkey.
inline constexpr char group_prefix = 'g';
[[nodiscard]] std::string group_subkey(std::string_view group);
// 'c' bytes(group) name, and 'p' bytes(group) ID in 16 bytes
[[nodiscard]] std::string consumers_prefix(std::string_view group);
[[nodiscard]] std::string pending_prefix(std::string_view group);
[[nodiscard]] std::string pending_subkey(std::string_view group, const StreamId& id);
struct PendingName {
  std::string_view group;
  StreamId id;
};
// nullopt for the subkey of any other cell.
[[nodiscard]] std::optional<PendingName> parse_pending_subkey(std::string_view subkey);
// For people: "Entry 5-1 was delivered to group g".
[[nodiscard]] std::string describe_group_cell(std::string_view subkey);

}  // namespace starling
