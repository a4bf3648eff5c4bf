#include "server/replica/state_machine/shard_settings.h"

#include <tuple>
#include <utility>

#include "wire/fields.h"

namespace starling::replica {
namespace {

struct ShardSettingsFields : shard::RouteFields {
  using RouteFields::of;
  static auto of(wire::Is<ShardHalf> auto& x) { return std::tie(x.claim, x.members); }
  static auto of(wire::Is<SplitPlan> auto& x) { return std::tie(x.made, x.stays, x.moves); }
  static auto of(wire::Is<ShardSettings> auto& x) {
    return std::tie(x.claim, x.is_redis_cluster, x.plan, x.sibling, x.departed, x.swept);
  }
};

auto precedence(const ShardSettings& settings) {
  const auto& plan = settings.plan;
  return std::tuple(settings.claim.epoch(), plan ? plan->made : 0, plan ? plan->moves.claim.id : 0,
                    settings.claim.name, settings.claim.slots.text(), settings.is_redis_cluster);
}

void add_nodes(std::vector<std::uint64_t>& nodes, const std::vector<std::uint64_t>& more) {
  nodes.insert(nodes.end(), more.begin(), more.end());
  std::ranges::sort(nodes);
  nodes.erase(std::ranges::unique(nodes).begin(), nodes.end());
}

}  // namespace

ShardSettings ShardSettings::parted(const ShardHalf& half) const {
  ShardSettings next{.claim = half.claim, .sibling = plan->other(half).claim, .departed = departed};
  add_nodes(next.departed, plan->other(half).members);
  return next;
}

void ShardSettings::join(ShardSettings other) {
  if (precedence(*this) < precedence(other)) {
    std::swap(*this, other);
  }
  if (claim.id == other.claim.id) {
    add_nodes(departed, other.departed);
    swept.join(other.swept);
  }
  if (plan && other.plan && precedence(*this) == precedence(other)) {
    add_nodes(plan->stays.members, other.plan->stays.members);
    add_nodes(plan->moves.members, other.plan->moves.members);
  }
}

std::string ShardSettings::encode() const {
  return wire::encode_fields<ShardSettingsFields>(*this);
}

std::optional<ShardSettings> ShardSettings::decode(std::string_view bytes) {
  return wire::decode_fields<ShardSettingsFields, ShardSettings>(bytes);
}

}  // namespace starling::replica
