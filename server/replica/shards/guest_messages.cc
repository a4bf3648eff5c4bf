#include "server/replica/shards/guest_messages.h"

#include <tuple>
#include <utility>

#include "wire/fields.h"

namespace starling::replica {
namespace {

struct GuestFields : shard::RouteFields {
  using RouteFields::of;
  static auto of(wire::Is<Origin> auto& x) { return std::tie(x.node, x.epoch, x.nonce); }
  static auto of(wire::Is<wire::ShardTag> auto& x) { return std::tie(x.id, x.half); }
  static auto of(wire::Is<AccessDigest> auto& x) { return std::tie(x.users, x.functions); }
  static auto of(wire::Is<GuestHello> auto& x) {
    return std::tie(x.revision, x.cluster, x.process, x.sender, x.tag, x.shard, x.has_parted,
                    x.access);
  }
  static auto of(wire::Is<SplitHello> auto& x) { return std::tie(x.hello, x.hello.halves); }
  static auto of(wire::Is<GuestHeartbeat> auto& x) {
    return std::tie(x.heard, x.map_hash, x.wants_map, x.report);
  }
  static auto of(wire::Is<MemberReport> auto& x) {
    return std::tie(x.linked, x.leads, x.lag_ms, x.keys);
  }
  static auto of(wire::Is<SlotMap::Entry> auto& x) { return std::tie(x.route, x.is_forgotten); }
};

}  // namespace

std::string encode_guest_message(const GuestMessage& message) {
  return wire::encode_fields<GuestFields>(message);
}

std::optional<GuestMessage> decode_guest_message(std::string_view bytes) {
  return wire::decode_fields<GuestFields, GuestMessage>(bytes);
}

std::string encode_map(const SlotMap& map) { return encode_guest_message(map.oldest_first()); }

SlotMap decode_map(std::string_view bytes) {
  SlotMap map;
  auto message = decode_guest_message(bytes);
  if (auto* const entries = message ? std::get_if<MapCopy>(&*message) : nullptr) {
    for (SlotMap::Entry& entry : *entries) {
      map.learn(std::move(entry));
    }
  }
  return map;
}

}  // namespace starling::replica
