#include "wire/shard/routes.h"

#include <cctype>

namespace starling::shard {

void Route::keep_fittest_ready() {
  const auto serves_redis = [](const Member& one) { return !one.resp_address.empty(); };
  const bool has_redis = std::ranges::any_of(members, serves_redis);
  Fitness best = Fitness::silent;
  for (const Member& member : members) {
    if (member.is_ready && serves_redis(member) == has_redis) {
      best = std::min(best, member.fitness);
    }
  }
  for (Member& member : members) {
    member.is_ready = member.is_ready && member.fitness <= best;
  }
}

bool Route::awaits_member(Fitness fitness) const {
  return std::ranges::none_of(members, &Member::is_ready) &&
         std::ranges::any_of(members, [&](const Member& one) { return one.fitness <= fitness; });
}

const Route* route_of(const Routes& routes, Slot slot) {
  const auto found = std::ranges::find_if(
      routes, [&](const Route& route) { return route.claim.slots.contains(slot); });
  return found == routes.end() ? nullptr : &*found;
}

Slots unowned_slots(const Routes& routes) {
  Slots unowned = Slots::all();
  for (const Route& route : routes) {
    unowned = unowned - route.claim.slots;
  }
  return unowned;
}

// The name also names files of backups.
std::string name_problem(std::string_view name) {
  const auto is_allowed = [](unsigned char c) {
    return c < 0x80 && (std::isalnum(c) != 0 || c == '-' || c == '_');
  };
  return !name.empty() && name.size() <= 63 && std::ranges::all_of(name, is_allowed)
             ? ""
             : "the name of a shard has 1 to 63 letters, digits, '-' and '_'";
}

std::string encode_routes(const Routes& routes) { return wire::encode_fields<RouteFields>(routes); }

std::optional<Routes> decode_routes(std::string_view bytes) {
  return wire::decode_fields<RouteFields, Routes>(bytes);
}

}  // namespace starling::shard
