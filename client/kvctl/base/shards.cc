#include "client/kvctl/base/shards.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "common/try.h"

namespace starling::cli {
namespace {

std::unexpected<Error> slot_map_error(std::string message) {
  return std::unexpected(Error{.code = ErrorCode::not_ready,
                               .message = std::move(message),
                               .reason = ErrorReason::no_slots});
}

// The members among `named`, or else all members with the ready ones first.
std::vector<std::string> client_addresses(std::vector<shard::Member> members,
                                          std::vector<std::string> named) {
  std::erase_if(named, [&](const std::string& address) {
    return std::ranges::count(members, address, &shard::Member::client_address) == 0;
  });
  if (named.empty()) {
    std::ranges::sort(members, {}, &shard::Member::name);
    std::ranges::stable_partition(members, &shard::Member::is_ready);
    for (shard::Member& member : members) {
      if (!member.client_address.empty()) {
        named.push_back(std::move(member.client_address));
      }
    }
  }
  return named;
}

Result<Shard> shard_of_route(Globals globals, const shard::Route& route, bool is_addressed) {
  if (!is_addressed) {
    globals.nodes = client_addresses(route.members, globals.nodes);
  }
  if (globals.nodes.empty()) {
    return slot_map_error(
        fmt::format("no member of shard {} has a known client address; start one with --client",
                    route.claim.name));
  }
  globals.shard = route.claim;
  return Shard{route, Session(std::move(globals))};
}

// Other shards learn of a split only when the halves have parted.
shard::Routes halves_of(Shard& shard) {
  if (std::ranges::none_of(shard.route.members, &shard::Member::is_ready)) {
    return {};
  }
  shard::Routes halves = ask_routes(shard.session.client()).value_or(shard::Routes());
  std::erase_if(halves, [&](const shard::Route& route) {
    return !route.claim.descends_from(shard.route.claim.id) ||
           (route.claim.slots & shard.route.claim.slots).empty();
  });
  return halves;
}

}  // namespace

Result<shard::Routes> ask_routes(Client& client) {
  const auto bytes = client.call<std::string>({.code = CommandCode::shard_routes});
  if (bytes) {
    auto routes = shard::decode_routes(*bytes);
    return routes ? Result<shard::Routes>(std::move(*routes))
                  : std::unexpected(Error{ErrorCode::protocol, "the slot map is malformed"});
  }
  // An older node refuses an unknown command to a user with few permissions.
  const ErrorCode code = bytes.error().code;
  const bool is_older = code == ErrorCode::unsupported ||
                        (code == ErrorCode::refused && !client.connected_to().empty());
  return is_older ? Result<shard::Routes>() : std::unexpected(bytes.error());
}

const shard::Route* route_of_member(const shard::Routes& routes, std::string_view name) {
  const auto has_it = [&](const shard::Route& route) {
    return std::ranges::count(route.members, name, &shard::Member::name) > 0;
  };
  return std::ranges::count_if(routes, has_it) == 1 ? &*std::ranges::find_if(routes, has_it)
                                                    : nullptr;
}

Session direct_session(Globals globals) {
  if (!globals.shard) {
    globals.shard.emplace().slots = shard::Slots::all();
  }
  return Session(std::move(globals));
}

Shards single_shard(const Session& session) {
  Session direct = direct_session(session.globals());
  shard::Route route{*direct.globals().shard, {}};
  Shards shards;
  shards.push_back({std::move(route), std::move(direct)});
  return shards;
}

Result<Shards> known_shards(const Session& session, Client& client) {
  const Globals& globals = session.globals();
  auto routes = TRY(globals.shard ? shard::Routes() : ask_routes(client));
  if (routes.empty()) {
    return single_shard(session);
  }
  // The address of -n may be the only one that works from here, as behind a forwarded port.
  const shard::Route* const own = route_of_member(routes, client.connected_to());
  const shard::ShardId addressed =
      own != nullptr && (globals.nodes.size() == 1 || routes.size() == 1) ? own->claim.id : 0;
  Shards shards;
  std::ranges::reverse(routes);
  while (!routes.empty()) {
    auto shard = shard_of_route(globals, routes.back(), routes.back().claim.id == addressed);
    routes.pop_back();
    if (!shard) {
      return std::unexpected(shard.error());
    }
    const shard::Routes halves = halves_of(*shard);
    routes.insert(routes.end(), halves.rbegin(), halves.rend());
    if (halves.empty()) {
      shards.push_back(std::move(*shard));
    }
  }
  return shards;
}

Result<void> check_coverage(const Shards& shards) {
  shard::Slots unowned = shard::Slots::all();
  for (const Shard& shard : shards) {
    unowned = unowned - shard.route.claim.slots;
  }
  return unowned.empty()
             ? Result<void>()
             : slot_map_error(fmt::format(
                   "no shard owns the slots {}; start one with --shard, --slots and --meet",
                   unowned.text()));
}

Result<Shards> all_shards(const Session& session, Client& client) {
  auto shards = known_shards(session, client);
  if (shards && !session.globals().shard) {
    TRY(check_coverage(*shards));
  }
  return shards;
}

Result<Shards> all_shards(Session& session) { return all_shards(session, session.client()); }

std::size_t owner_index(const Shards& shards, std::string_view key) {
  const shard::Slot slot = shards.size() > 1 ? resp::key_slot(key) : shard::Slot{0};
  std::size_t index = 0;
  while (index + 1 < shards.size() && !shards[index].route.claim.slots.contains(slot)) {
    ++index;
  }
  return index;
}

Result<void> check_unchanged(Shard& shard) {
  const shard::Claim& claim = shard.route.claim;
  if (claim.id == 0) {
    return {};
  }
  Client& client = shard.session.client();
  const auto routes = TRY(ask_routes(client));
  const auto route = std::ranges::find(routes, claim, &shard::Route::claim);
  if (route == routes.end() ||
      std::ranges::count(route->members, client.connected_to(), &shard::Member::name) == 0) {
    return slot_map_error(
        fmt::format("shard {} has changed meanwhile; run the command again", claim.name));
  }
  return {};
}

std::string hash_tag_of(const Session& session) {
  const shard::Slots& slots = session.slots();
  if (slots.empty() || slots == shard::Slots::all()) {
    return {};
  }
  unsigned number = 0;
  while (!slots.has_key(std::to_string(number))) {
    ++number;
  }
  return fmt::format("{{{}}}", number);
}

void note_single_shard(const Globals& globals, std::string_view command, std::string_view shard) {
  print_note(globals, command,
             fmt::format("this covers only shard {}; `kvctl --all-shards {} ...` covers all", shard,
                         command));
}

}  // namespace starling::cli
