#include "server/replica/recovery.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/try.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/raft/raft_engine.h"
#include "server/replica/base/epoch_time.h"
#include "server/replica/base/facts.h"
#include "server/replica/base/splitmix.h"
#include "server/replica/replication/seals/salvage.h"

namespace starling::replica {
namespace {

// Returns an epoch later than that of every known process of this node. On a restored directory, V
// may have origins that the node wrote after the backup and that peers have sent back. Only a later
// process can seal them (R8.1).
std::uint32_t next_epoch(std::uint64_t node, const std::optional<Origin>& previous,
                         const VersionVector& applied, std::uint64_t unix_ms) {
  const std::uint64_t seconds = (std::max(unix_ms, epoch_birth_ms) - epoch_birth_ms) / 1000;
  std::uint32_t epoch = std::max(previous ? previous->epoch + 1 : salvaged_epoch + 1,
                                 static_cast<std::uint32_t>(seconds));
  for (const auto& c : applied.components()) {
    if (c.origin.node == node) {
      epoch = std::max(epoch, c.origin.epoch + 1);
    }
  }
  return epoch;
}

std::unique_ptr<Group> make_group(const Store& store, const Config& config) {
  return std::make_unique<Group>(
      store, Group::Limits{.memtable = {.memory_bytes = config.memory_bytes,
                                        .whole_object_rows = config.whole_object_rows,
                                        .wholesale_cells = config.wholesale_cells,
                                        .backfill_cells = config.backfill_cells,
                                        .command_bytes = config.command_memory_bytes,
                                        .page_cells = config.page_cells},
                           .commands = {.max_value_bytes = config.max_value_bytes},
                           .conflicts = ConflictJournal::Limits::of_lines(config.conflict_lines),
                           .hold_bytes = config.hold_capacity(),
                           .sort_bytes = config.sort_bytes()});
}

// Stores a new origin for this start before the first write (R1.2). So no dot is used twice, even
// after a crash or on a restored directory.
StoreResult<void> begin_origin(Store& store, const Config& config,
                               const std::optional<Origin>& previous, std::uint64_t node,
                               Group& group, Now now) {
  Origin self;
  self.node = node;
  self.epoch = next_epoch(node, previous, group.applied(), now.unix_ms);
  self.nonce = static_cast<std::uint32_t>(splitmix64(config.random_seed ^ 0x6E6F6E6365ULL) >> 32);
  if (mutant("no_nonce")) {
    self.nonce = 0;
  }
  if (mutant("reuse_dots") && previous) {
    self = *previous;
  }
  std::string bytes;
  put_origin(bytes, self);
  TRY(store.put_fact(fact_origin, bytes));
  group.begin(self, now.unix_ms);
  group.deadline_clocks().begin(self);
  return {};
}

// In a directory of format 1, the keys of users and functions belong to an application. Read as
// users, they could lock everybody out. A read error does not refuse the start, because a corrupt
// node has to run in order to heal.
StoreResult<void> check_internal_keys(Group& group) {
  for (const std::string_view key : {users_key, functions_key}) {
    if (group.disk_format().of_data() < format_2 &&
        group.memtable().exists({internal_db, key}).value_or(false)) {
      return std::unexpected(StoreError{
          StoreError::Code::refused,
          "database 255 has the key `" + std::string(key) +
              "`, under which this version keeps its own data; start the older program again, "
              "and move the key to another name or database"});
    }
  }
  return {};
}

// Each is nullopt if it was never stored (facts.h).
struct StoredFacts {
  std::optional<std::string> cluster, node, origin, members, features, joined, promises, ends,
      fence, clocks, slow_clocks, damage, predecessors, shard;
};

StoreResult<StoredFacts> read_facts(const Store& store) {
  StoredFacts facts;
  for (const auto& [name, value] : {std::pair(fact_cluster, &facts.cluster),
                                    {fact_node, &facts.node},
                                    {fact_origin, &facts.origin},
                                    {fact_members, &facts.members},
                                    {fact_features, &facts.features},
                                    {fact_joined, &facts.joined},
                                    {fact_promises, &facts.promises},
                                    {fact_ends, &facts.ends},
                                    {fact_fence, &facts.fence},
                                    {fact_clocks, &facts.clocks},
                                    {fact_slow_clocks, &facts.slow_clocks},
                                    {fact_damage, &facts.damage},
                                    {fact_shard, &facts.shard},
                                    {fact_predecessors, &facts.predecessors}}) {
    auto stored = TRY(store.get_fact(name));
    *value = std::move(stored);
  }
  return facts;
}

StoreError of_other_cluster(const std::string& stored, const Config& config) {
  return {StoreError::Code::refused, "this directory belongs to cluster \"" + stored +
                                         "\", not \"" + config.cluster +
                                         "\"; check --cluster and --data. If its first start had "
                                         "a wrong --cluster, and it has never joined, empty it"};
}

// The first start chooses the id.
StoreResult<std::uint64_t> node_id(Store& store, const Config& config, const StoredFacts& facts) {
  if (facts.node) {
    return ByteReader(*facts.node).be<std::uint64_t>();
  }
  const std::uint64_t node = splitmix64(config.random_seed) | 1;
  std::string bytes;
  put_be(bytes, node);
  TRY(store.put_fact(fact_node, bytes));
  return node;
}

// True if the node has all entries that it needed when it joined; a power cut may have taken some.
// The first node of a cluster needs none, and its first start stores that.
StoreResult<bool> has_joined(Store& store, const Config& config, const StoredFacts& facts,
                             const VersionVector& applied) {
  if (facts.joined) {
    ByteReader in(*facts.joined);
    return (read_version_vector(in).leq(applied) && in.ok()) || mutant("joined_volatile");
  }
  if (facts.cluster || !config.join.empty()) {
    return false;
  }
  std::string bytes;
  put_version_vector(bytes, VersionVector());
  TRY(store.put_fact(fact_joined, bytes));
  return true;
}

Replicator::Known known_in(const StoredFacts& facts) {
  std::optional<Origin> previous;
  if (facts.origin) {
    ByteReader in(*facts.origin);
    previous = read_origin(in);
  }
  return {previous,
          Members::decode(facts.members.value_or("")).value_or(Members()),
          decode_features(facts.features.value_or("")),
          SealPromises::decode(facts.promises.value_or("")).value_or(SealPromises()),
          facts.fence.value_or(""),
          decode_node_ids(facts.predecessors.value_or(""))};
}

}  // namespace

StoreResult<RecoveredNode> recover_node(Store& store, const Config& config, Now now) {
  auto facts = TRY(read_facts(store));
  if (facts.cluster && *facts.cluster != config.cluster) {
    return std::unexpected(of_other_cluster(*facts.cluster, config));
  }
  if (DiskFormat(store).of_data() >= strong_format && !strong::has_raft) {
    return std::unexpected(StoreError{StoreError::Code::refused, strong::lacks_raft});
  }
  const bool is_new = !facts.cluster && !config.creates_format_1;
  TRY(is_new ? DiskFormat::create(store, config.join.empty()) : DiskFormat::recover(store));
  if (!facts.cluster && !config.shard.empty()) {
    facts.shard = ShardState::fact_without_claim();
    TRY(store.put_fact(fact_shard, *facts.shard));
  }
  const bool damaged = facts.damage && !facts.damage->empty();
  if (damaged) {
    store.known_damage().note({}, *facts.damage);
  }
  const auto node = TRY(node_id(store, config, facts));
  RecoveredNode found{
      .node = node,
      .group = make_group(store, config),
      .known = known_in(facts),
      .ends = SealedOrigins::decode(facts.ends.value_or("")).value_or(SealedOrigins()),
      .damaged = damaged};
  Group& group = *found.group;
  group.shard().recover(node, facts.shard.value_or(""));
  group.deadline_clocks().recover(facts.clocks.value_or(""), now, facts.slow_clocks.value_or(""));
  TRY(group.recover(now.unix_ms));
  TRY(check_internal_keys(group));
  TRY(begin_origin(store, config, found.known.previous, node, group, now));
  const auto joined = TRY(has_joined(store, config, facts, group.applied()));
  found.known.joined = joined || mutant("join_unready");
  found.known.join_fact = facts.joined;
  // The name of the cluster comes last: a start that ends before it counts as the first one again.
  if (!facts.cluster) {
    TRY(store.put_fact(fact_cluster, config.cluster));
  }
  return found;
}

}  // namespace starling::replica
