// The messages of guest links: see "Guest links" in docs/internals/peer-protocol.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "server/replica/shards/member_report.h"
#include "server/replica/shards/slot_map.h"
#include "wire/messages.h"

namespace starling::replica {

// Hashes by which shards compare their users and functions; 0: not known yet.
struct AccessDigest {
  std::uint64_t users = 0;
  std::uint64_t functions = 0;
  friend bool operator==(const AccessDigest&, const AccessDigest&) = default;
};

// The first message of both sides. It is sent again when it changes.
struct GuestHello {
  std::uint64_t revision = 0;  // grows with every change
  std::string cluster;
  Origin process;
  shard::Member sender;
  wire::ShardTag tag;
  std::optional<shard::Route> shard{};  // empty until the sender has a claim
  bool has_parted = false;              // every member has the claim on its disk
  AccessDigest access{};
  shard::Routes halves{};  // of the sender's plan; only a SplitHello has them
  friend bool operator==(const GuestHello&, const GuestHello&) = default;
};

// Replaces the GuestHello during a split. Nodes before 0.4.0 do not know it.
struct SplitHello {
  GuestHello hello;
};

struct GuestHeartbeat {
  std::uint64_t heard = 0;  // the revision of the receiver's GuestHello
  std::uint64_t map_hash = 0;
  bool wants_map = false;
  std::optional<MemberReport> report{};
};

using MapCopy = std::vector<SlotMap::Entry>;
using GuestMessage = std::variant<GuestHello, GuestHeartbeat, MapCopy, SplitHello>;

[[nodiscard]] std::string encode_guest_message(const GuestMessage& message);
[[nodiscard]] std::optional<GuestMessage> decode_guest_message(std::string_view bytes);
// A MapCopy, which is also the value of `fact_slot_map`.
[[nodiscard]] std::string encode_map(const SlotMap& map);
[[nodiscard]] SlotMap decode_map(std::string_view bytes);  // empty if they are corrupt

}  // namespace starling::replica
