// Finds the shards of a cluster, and gives a session for each of them.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/base/command.h"
#include "wire/shard/routes.h"

namespace starling::cli {

// The slot map of the node. Empty without shards, also for a node before 0.3.0.
[[nodiscard]] Result<shard::Routes> ask_routes(Client& client);
// The route that lists a member of this name; null unless there is exactly one.
[[nodiscard]] const shard::Route* route_of_member(const shard::Routes& routes,
                                                  std::string_view name);

// A session that stays at the nodes of `globals`, whatever the keys are.
[[nodiscard]] Session direct_session(Globals globals);

struct Shard {
  shard::Route route;
  Session session;  // direct, with the nodes of -n if they are members
};
using Shards = std::vector<Shard>;

// One shard without a name and with all slots, or else that of a direct session.
[[nodiscard]] Shards single_shard(const Session& session);
// In the order of their slots; `single_shard` without shards. A shard that is being split counts as
// its two halves. `client` asks the nodes of -n.
[[nodiscard]] Result<Shards> known_shards(const Session& session, Client& client);
// Fails if some slots have no owner.
[[nodiscard]] Result<void> check_coverage(const Shards& shards);
// Both of these.
[[nodiscard]] Result<Shards> all_shards(const Session& session, Client& client);
[[nodiscard]] Result<Shards> all_shards(Session& session);

// Requires that one of the shards owns the key.
[[nodiscard]] std::size_t owner_index(const Shards& shards, std::string_view key);
// Fails if the shard has been split since it was found.
[[nodiscard]] Result<void> check_unchanged(Shard& shard);
// A hash tag such as "{3}" that puts a key into the session's shard. Empty if that has all slots.
[[nodiscard]] std::string hash_tag_of(const Session& session);

void note_single_shard(const Globals& globals, std::string_view command, std::string_view shard);

}  // namespace starling::cli
