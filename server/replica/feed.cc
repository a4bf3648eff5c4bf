#include "server/replica/feed.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/replication/seals/salvage.h"

namespace starling::replica {
namespace {

using FeedRefusal = Feed::Refusal;

FeedRefusal feed_expired(std::string why) { return {FeedRefusal::Kind::expired, std::move(why)}; }

FeedRefusal feed_gap() {
  return feed_expired("the log of this node lacks changes behind the cursor (--feed-retention)");
}

FeedRefusal feed_lost_writes() {
  return feed_expired("the reader may have seen writes that the cluster has lost");
}

FeedRefusal feed_behind() {
  return {FeedRefusal::Kind::behind, "this node lacks writes that the reader has seen"};
}

// False if the position lacks ops of the sealed origins.
bool pass_seal(const Seal& seal, VersionVector& position) {
  const bool has_all = std::ranges::all_of(
      seal.ends, [&](const End& end) { return position.covers({end.origin, end.n}); });
  position.seal(seal.node, seal.epoch);
  return has_all;
}

// The result is false if the visitor has ended the read.
std::expected<bool, FeedRefusal> read_feed_run(const Run& run, VersionVector& position,
                                               const FeedScope& scope, const Feed::Visit& visit) {
  if (position.covers({run.origin, run.last})) {
    return true;
  }
  if (run.first > position.at(run.origin) + 1 && !mutant("feed_ignores_transfer")) {
    return std::unexpected(feed_gap());
  }
  for (RunReader entries(run); !entries.done();) {
    const bool is_whole = entries.next();
    if (is_whole && position.covers({run.origin, entries.last()})) {
      continue;
    }
    const auto ops = decode_changes(entries.bytes());
    if (!is_whole || !ops) {
      return std::unexpected(feed_expired("an entry in the log of this node is corrupt"));
    }
    for (std::uint64_t n = std::max(entries.first(), position.at(run.origin) + 1);
         n <= entries.last(); ++n) {
      const Op& op = (*ops)[n - entries.first()];
      position.advance({run.origin, n});
      if (const auto* seal = std::get_if<Seal>(&op.change);
          seal != nullptr && !pass_seal(*seal, position)) {
        return std::unexpected(feed_gap());
      }
      if (announces_repair(op)) {
        return std::unexpected(
            feed_expired("a member was repaired, and may have delivered wrong values before"));
      }
      if (scope.has(op) && !visit(op)) {
        return false;
      }
    }
  }
  return true;
}

}  // namespace

// From the plan of a split on, a node serves only the slots of its half (R11.5).
const shard::Claim* Feed::claim() const {
  const ShardState& state = group_.shard();
  return state.half() != nullptr       ? &state.half()->claim
         : state.settings() != nullptr ? &state.settings()->claim
                                       : nullptr;
}

FeedCursor Feed::end(Now now) {
  truncation_.note_reader(now);
  return {group_.self().node, claim() != nullptr ? claim()->id : 0, group_.applied(),
          group_.applied()};
}

bool Feed::knows_writers(const FeedCursor& cursor) const {
  const auto knows = [&](std::uint64_t node) {
    return replicator_.members().find(node) != nullptr || group_.shard().has_departed(node);
  };
  return knows(cursor.issuer) ||
         std::ranges::any_of(cursor.seen.seals(), knows, &VersionVector::Seal::node) ||
         std::ranges::any_of(cursor.seen.components(),
                             [&](const auto& one) { return knows(one.origin.node); });
}

std::optional<FeedRefusal> Feed::check_shard(const FeedCursor& cursor) const {
  const shard::Claim* const own = claim();
  const bool is_own = cursor.shard == (own != nullptr ? own->id : 0);
  if (is_own && (own != nullptr || knows_writers(cursor))) {
    return std::nullopt;
  }
  if (own != nullptr &&
      (cursor.shard == 0 ? knows_writers(cursor) : own->descends_from(cursor.shard))) {
    return feed_expired("the shard has changed since this cursor");
  }
  if (const SplitPlan* const plan = group_.shard().plan();
      plan == nullptr && replicator_.members().find(cursor.issuer) != nullptr) {
    return feed_behind();  // the issuer has a later claim or plan
  }
  return FeedRefusal{FeedRefusal::Kind::foreign, "this cursor is of another cluster or shard"};
}

// Requires a link to every member. False for the origin S, and for a node that is not known yet.
bool Feed::has_ended(const Origin& origin) const {
  const Link* const link = replicator_.link_to(origin.node);
  return is_salvaged_name(origin) || (replicator_.members().find(origin.node) != nullptr &&
                                      (link == nullptr || link->origin != origin));
}

// No seal covers a salvaged origin, or a process that has left no entry, as after a power cut or
// with an older copy of the directory. Their writes are lost once every member has reported that it
// lacks them.
bool Feed::has_lost_writes(const VersionVector& seen) const {
  const std::uint64_t self = group_.self().node;
  const Members& members = replicator_.members();
  const MemberProgress& progress = replicator_.progress();
  const auto peers = std::ranges::count_if(members.all(), [&](const wire::Member& member) {
    return member.node != self && !members.has_left(member.node);
  });
  if (std::cmp_not_equal(progress.members_with({}), peers) ||
      mutant("feed_waits_for_lost_process")) {
    return false;
  }
  const auto is_nowhere = [&](const VersionVector& writes) {
    return !writes.leq(group_.applied()) && progress.members_with(writes) == 0;
  };
  VersionVector own_seal;
  own_seal.seal(self, seen.sealed_epoch(self));
  return is_nowhere(own_seal) || std::ranges::any_of(seen.components(), [&](const auto& last) {
           VersionVector writes;
           writes.advance({last.origin, last.n});
           return has_ended(last.origin) && is_nowhere(writes);
         });
}

// A seal covers all ops of an origin, even those that a power cut has destroyed.
std::optional<FeedRefusal> Feed::check_seen(const VersionVector& seen) const {
  const VersionVector& applied = group_.applied();
  if (!seen.leq(applied) || group_.has_new_ends()) {
    return has_lost_writes(seen) ? feed_lost_writes() : feed_behind();
  }
  for (const auto& [origin, n] : seen.components()) {
    if (applied.sealed(origin) && ends_.of(origin).value_or(0) < n) {
      return feed_lost_writes();
    }
  }
  return std::nullopt;
}

std::expected<void, FeedRefusal> Feed::adopt(FeedCursor& cursor, Now now) {
  auto refusal = check_shard(cursor);
  if (!refusal) {
    refusal = check_seen(mutant("feed_one_vector") ? cursor.position : cursor.seen);
  }
  if (refusal) {
    return std::unexpected(std::move(*refusal));
  }
  truncation_.note_reader(now);
  cursor.issuer = group_.self().node;
  cursor.seen = group_.applied();
  return {};
}

bool Feed::is_state_corrupt() const {
  return store_.known_damage().any() && !mutant("corrupt_state_feeds");
}

// Of all origins, also of those that were sealed recently.
VersionVector Feed::last_ops() const {
  VersionVector written = ends_.all();
  for (const auto& [origin, n] : group_.applied().components()) {
    written.advance({origin, n});
  }
  return written;
}

StoreResult<bool> Feed::reaches(const VersionVector& position) const {
  for (const auto& [origin, n] : last_ops().components()) {
    if (group_.applied().covers({origin, n}) && !position.covers({origin, n})) {
      const std::uint64_t next = position.at(origin) + 1;
      const auto found = TRY(group_.log().read(origin, next - 1, next, 1));
      const auto begins_there = [&](const Run& run) {
        return run.origin == origin && run.first == next;
      };
      if (found.runs.empty() && std::ranges::none_of(group_.open_record().runs(), begins_there)) {
        return false;
      }
    }
  }
  return true;
}

// The record of the current tick follows the log. Dots that the index lacks are in that record, or
// else they are a gap.
StoreResult<std::uint64_t> Feed::first_record(const VersionVector& position) const {
  std::uint64_t first = group_.log_position() + 1;
  for (const auto& [origin, n] : last_ops().components()) {
    if (group_.applied().covers({origin, n}) && !position.covers({origin, n})) {
      const auto found = TRY(group_.log().find({origin, position.at(origin) + 1}));
      first = std::min(first, found.value_or(first));
    }
  }
  return first;
}

StoreResult<std::optional<Record>> Feed::record_at(std::uint64_t position) const {
  if (position > group_.log_position()) {
    return group_.open_record();
  }
  const auto bytes = TRY(store_.read_record(position));
  return bytes ? Record::decode(*bytes) : std::nullopt;
}

std::expected<void, FeedRefusal> Feed::read(FeedCursor& cursor, const FeedScope& scope,
                                            const Visit& visit) const {
  constexpr std::size_t max_bytes = 256u << 10;  // a few milliseconds
  const auto unreadable = [](const StoreError& error) {
    return std::unexpected(FeedRefusal{FeedRefusal::Kind::storage, error.message});
  };
  if (cursor.position == cursor.seen) {
    return {};
  }
  const auto first = first_record(cursor.position);
  if (!first) {
    return unreadable(first.error());
  }
  const VersionVector before = cursor.position;
  std::size_t bytes = 0;
  for (std::uint64_t at = *first; at <= group_.log_position() + 1; ++at) {
    const auto record = record_at(at);
    if (!record) {
      return unreadable(record.error());
    }
    if (!*record) {
      return std::unexpected(feed_gap());
    }
    for (const Run& run : (*record)->runs()) {
      const auto goes_on = TRY(read_feed_run(run, cursor.position, scope, visit));
      if (!goes_on) {
        cursor.position = mutant("feed_jumps_to_v") ? cursor.seen : cursor.position;
        return {};
      }
    }
    bytes += (*record)->bytes();
    if (bytes > max_bytes && cursor.position != before) {
      return {};
    }
  }
  if (mutant("feed_ignores_transfer")) {
    cursor.position = cursor.seen;
  }
  // The rest has come with a state transfer.
  return cursor.position == cursor.seen ? std::expected<void, FeedRefusal>()
                                        : std::unexpected(feed_gap());
}

}  // namespace starling::replica
