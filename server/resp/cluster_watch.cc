#include "server/resp/cluster_watch.h"

#include <string>
#include <utility>

#include "server/replica/shards/shards.h"
#include "server/resp/cluster_nodes.h"
#include "server/resp/session/session.h"
#include "server/resp/values/internal_texts.h"

namespace starling::resp {
namespace {

// As in Redis, the client gets the reply of SUNSUBSCRIBE, and then subscribes at the new owner.
void end_moved_subscriptions(Session& session, const shard::Slots& served) {
  for (const std::string& channel :
       Subscriptions::Names(session.subscriptions().channels(Space::shard))) {
    if (served.has_key(channel)) {
      continue;
    }
    session.server().pubsub().unsubscribe(session, Space::shard, channel);
    std::string bytes;
    ReplyWriter reply(bytes);
    reply.set_protocol(session.protocol());
    reply.push(3);
    reply.bulk("sunsubscribe");
    reply.bulk(channel);
    reply.integer(static_cast<std::int64_t>(session.subscriptions().count(Space::shard)));
    session.push(bytes);
  }
}

// Each shard salts a password in its own way, so only their number can be compared.
std::uint64_t digest_of_users(const Users& users) {
  std::uint64_t hash = 0;
  for (const auto& [name, shared] : users.stored()) {
    User user = *shared;
    const std::size_t passwords = std::exchange(user.passwords, {}).size();
    hash = roll_hash(hash + passwords, name + " " + user.describe());
  }
  return hash | 1;
}

}  // namespace

void ClusterWatch::follow_slots() {
  const replica::ShardState& shard = server_.shard();
  if (std::exchange(shard_revision_, shard.revision()) != shard.revision() &&
      shard.served() != nullptr) {
    for (const auto& [id, session] : server_.sessions()) {
      end_moved_subscriptions(*session, shard.served()->slots);
    }
  }
}

void ClusterWatch::look() {
  if (server_.is_cluster()) {
    look_at_members();
  }
  if (server_.shard().id() != 0) {
    publish_access_digest();
  }
}

void ClusterWatch::look_at_members() {
  Backend& backend = server_.backend();
  std::vector<std::uint64_t> members;
  for (const shard::Member& member : members_of(backend.replica().view(backend.now()), server_)) {
    if (member.is_ready) {
      members.push_back(member.node);
    }
  }
  if (members != members_) {
    members_ = std::move(members);
    ++member_changes_;
    if (!backend.replica().has_room_to_grow()) {
      backend.replica().blocked_keys().wrote_everything();  // so that waiting clients get MOVED
    }
  }
}

void ClusterWatch::publish_access_digest() {
  replica::Replica& replica = server_.backend().replica();
  const std::uint64_t writes = replica.watched_keys().internal_writes();
  if (digested_writes_ == writes || replica.locks().any()) {
    return;
  }
  server_.users().refresh();
  replica::AccessDigest digest{digest_of_users(server_.users())};
  const auto read_functions = [&](replica::Transaction& transaction) {
    for (const auto& [name, code] : InternalTexts(transaction, InternalTexts::functions).all()) {
      digest.functions = roll_hash(digest.functions, code);
    }
  };
  if (!replica.run(read_functions, {}, server_.backend().now()).refusal) {
    digested_writes_ = writes;
    replica.shards().set_access_digest(digest);
  }
}

}  // namespace starling::resp
