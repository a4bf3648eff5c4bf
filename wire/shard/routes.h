// The shards of a cluster and their members, as nodes tell them to each other and to clients (R11).
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "wire/fields.h"
#include "wire/shard/fitness.h"
#include "wire/shard/slots.h"

namespace starling::shard {

using ShardId = std::uint64_t;  // 0: no shard

// The slots that a shard owns. A claim never changes: a split replaces it by two new ones.
struct Claim {
  ShardId id = 0;
  std::string name;
  Slots slots;
  std::vector<ShardId> ancestors{};  // the shards from which it was split, the oldest first

  [[nodiscard]] std::uint32_t epoch() const {
    return static_cast<std::uint32_t>(ancestors.size() + 1);
  }
  [[nodiscard]] bool descends_from(ShardId other) const {
    return std::ranges::count(ancestors, other) > 0;
  }
  [[nodiscard]] bool is_or_descends_from(ShardId other) const {
    return id == other || descends_from(other);
  }
  friend bool operator==(const Claim&, const Claim&) = default;
};

// The addresses are host:port, or empty if the node has no such listener.
struct Member {
  std::uint64_t node = 0;
  std::string name;
  std::string peer_address;
  std::string client_address;
  std::string resp_address;
  bool is_ready = false;                   // it is one of the members to which clients should go
  Fitness fitness = Fitness::not_serving;  // as this node sees it; not encoded
  friend bool operator==(const Member&, const Member&) = default;
};

// The members to which requests for some slots go.
struct Route {
  Claim claim;
  std::vector<Member> members;

  // Of the ready members, only the fittest stay ready (R14.3). A member without a RESP listener
  // never displaces one that has it.
  void keep_fittest_ready();
  // True if no member is ready, although one is at least as fit as `fitness`. That happens only in
  // a split, until the member has the plan (R11.5).
  [[nodiscard]] bool awaits_member(Fitness fitness) const;
  friend bool operator==(const Route&, const Route&) = default;
};

// In the order of their first slots. No slot has two routes, so a claim here may lack slots that a
// later one has taken. The members of a shard that is being split already list its two halves.
using Routes = std::vector<Route>;

// Null if no shard owns the slot.
[[nodiscard]] const Route* route_of(const Routes& routes, Slot slot);
[[nodiscard]] Slots unowned_slots(const Routes& routes);
// Empty if `name` is a valid name of a shard.
[[nodiscard]] std::string name_problem(std::string_view name);

// See "Shards" in docs/internals/client-protocol.md.
[[nodiscard]] std::string encode_routes(const Routes& routes);
[[nodiscard]] std::optional<Routes> decode_routes(std::string_view bytes);

struct RouteFields {
  static auto of(wire::Is<Claim> auto& x) { return std::tie(x.id, x.name, x.slots, x.ancestors); }
  static auto of(wire::Is<Member> auto& x) {
    return std::tie(x.node, x.name, x.peer_address, x.client_address, x.resp_address, x.is_ready);
  }
  static auto of(wire::Is<Route> auto& x) { return std::tie(x.claim, x.members); }
};

}  // namespace starling::shard
