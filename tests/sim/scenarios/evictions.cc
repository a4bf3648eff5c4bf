// The members keep their data within --max-data (R12).
#include <array>
#include <cstdint>
#include <string>
#include <variant>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"
#include "tests/sim/scenarios/state_transfers.h"
#include "tests/sim/scenarios/strong_stage.h"

namespace starling::sim {
namespace {

using replica::EvictionPolicy;

constexpr std::uint64_t cached_key_size = 100;  // of each key that `cache_keys` writes

replica::DataBound room_for(std::uint64_t keys, EvictionPolicy policy) {
  return {keys * cached_key_size, policy};
}

// n0 has had its bound for the longest time, so it is the evictor.
void start_cache(Stage& stage, std::size_t nodes, const replica::DataBound& bound) {
  for (std::size_t i = 0; i < nodes; ++i) {
    stage.node([&](replica::Config& config) { config.data_bound = bound; });
    stage.run(second);
  }
  stage.settle();
}

std::string cached_key(int number) { return "k" + std::to_string(1000 + number); }
std::string cached_value() { return std::string(cached_key_size - 32 - 5 - 16, 'v'); }

void cache_keys(Stage& stage, NodeIndex node, int first, int count) {
  for (int i = first; i < first + count; ++i) {
    stage.set(node, cached_key(i), cached_value());
    stage.run(2 * ms);
  }
}

void expect_cached(Stage& stage, std::size_t nodes, std::uint64_t keys, std::uint64_t written) {
  stage.run(2 * second);
  stage.settle();
  for (NodeIndex node = 0; node < nodes; ++node) {
    const replica::DataView data = stage.view(node).data;
    stage.expect(data.bytes == keys * cached_key_size && data.evicted_keys == written - keys,
                 "R12.4",
                 stage.cluster().name(node) + " has " + std::to_string(data.bytes) +
                     " bytes after " + std::to_string(data.evicted_keys) + " evictions, and not " +
                     std::to_string(keys) + " of " + std::to_string(written) + " keys");
  }
}

void bound_is_halved(Stage& stage) {
  start_cache(stage, 3, room_for(200, EvictionPolicy::allkeys_random));
  cache_keys(stage, 2, 0, 200);
  expect_cached(stage, 3, 200, 200);
  for (NodeIndex node = 0; node < 3; ++node) {
    stage.cluster().replica(node).change(
        {.data_bound = room_for(100, EvictionPolicy::allkeys_random)});
  }
  expect_cached(stage, 3, 100, 200);
}

void key_is_hot_elsewhere(Stage& stage) {
  start_cache(stage, 2, room_for(100, EvictionPolicy::allkeys_lru));
  cache_keys(stage, 0, 0, 1);
  stage.settle();
  for (int first = 1; first < 300; first += 10) {
    stage.expect_value(1, cached_key(0), cached_value());
    cache_keys(stage, 0, first, 10);
  }
  stage.expect_redis(0, "EXISTS " + cached_key(0), wire::Result(std::int64_t{1}));
  stage.expect_redis(0, "EXISTS " + cached_key(1), wire::Result(std::int64_t{0}));
  expect_cached(stage, 2, 100, 301);
}

void only_keys_with_ttl_go(Stage& stage) {
  start_cache(stage, 1, room_for(50, EvictionPolicy::volatile_lru));
  cache_keys(stage, 0, 0, 20);
  for (int i = 20; i < 120; ++i) {
    (void)stage.redis(0, "SET " + cached_key(i) + " " + cached_value() + " EX 1000");
    stage.run(2 * ms);
  }
  expect_cached(stage, 1, 50, 120);
  for (int i = 0; i < 20; ++i) {
    stage.expect_value(0, cached_key(i), cached_value());
  }
}

void both_sides_evict(Stage& stage) {
  start_cache(stage, 2, room_for(50, EvictionPolicy::allkeys_lru));
  cache_keys(stage, 0, 0, 50);
  stage.settle();
  stage.isolate(1);
  stage.run(10 * second);
  cache_keys(stage, 0, 50, 40);
  cache_keys(stage, 1, 90, 40);
  stage.run(second);
  stage.expect(stage.view(1).data.evicted_keys == 40, "R12.4", "n1 does not evict on its side");
  stage.heal();
  stage.settle();
  expect_cached(stage, 2, 50, 130);
}

void evictor_is_frozen(Stage& stage) {
  start_cache(stage, 2, room_for(50, EvictionPolicy::allkeys_lru));
  cache_keys(stage, 1, 0, 50);
  stage.cluster().pause(0, 4 * second);
  const std::uint64_t start_us = stage.cluster().now_us();
  for (int i = 50; i < 100; ++i) {
    cache_keys(stage, 1, i, 1);
    stage.expect(stage.view(1).data.bytes <= 55 * cached_key_size, "R12.5",
                 "writes do not wait for eviction");
  }
  stage.expect(stage.cluster().now_us() < start_us + 3 * second, "R12.5",
               "n1 does not stand in for the evictor");
  stage.run(4 * second);
  stage.settle();
}

void set_bound(Stage& stage, std::size_t nodes, const replica::DataBound& bound) {
  for (NodeIndex node = 0; node < nodes; ++node) {
    stage.cluster().replica(node).change({.data_bound = bound});
  }
}

// The link stays connected, but carries no entries in this direction.
void hold_back_entries(Stage& stage, NodeIndex from) {
  stage.cluster().network.drop([=](std::size_t sender, std::size_t, const wire::PeerMessage& one) {
    return sender == from && !std::holds_alternative<wire::Heartbeat>(one) &&
           !std::holds_alternative<wire::Usage>(one);
  });
}

// n0 evicts the only key, and n1 does not hear of that for three seconds.
void eviction_meets_writes(Stage& stage) {
  start_cache(stage, 2, room_for(50, EvictionPolicy::allkeys_lru));
  (void)stage.redis(1, "HSET session user ann token " + cached_value());
  (void)stage.redis(1, "PEXPIRE session 3600000");
  stage.settle();
  hold_back_entries(stage, 0);
  set_bound(stage, 2, room_for(1, EvictionPolicy::allkeys_lru));
  for (int turn = 0; turn < 30; ++turn) {
    (void)stage.redis(1, "HSET session seen " + std::to_string(turn));
    stage.run(100 * ms);
  }
  stage.expect(stage.view(0).data.evicted_keys > 0, "R12.2", "n0 has evicted nothing");
  drop_nothing(stage);
  stage.run(5 * second);
  stage.settle();
  for (NodeIndex node = 0; node < 2; ++node) {
    stage.expect_redis(node, "HLEN session", wire::Result(std::int64_t{0}));
  }
}

void eviction_passes_restart(Stage& stage) {
  start_cache(stage, 2, room_for(50, EvictionPolicy::allkeys_lru));
  (void)stage.redis(1, "HSET session user ann token " + cached_value());
  stage.settle();
  stage.cluster().stop(1);
  stage.run(second);
  set_bound(stage, 1, room_for(1, EvictionPolicy::allkeys_lru));
  stage.run(5 * second);
  set_bound(stage, 1, room_for(50, EvictionPolicy::allkeys_lru));
  hold_back_entries(stage, 0);
  stage.start(1);
  stage.run(second);
  stage.expect_redis(1, "HSET session seen 1", wire::Result(std::int64_t{1}));
  drop_nothing(stage);
  stage.run(5 * second);
  stage.settle();
  stage.expect_redis(0, "HLEN session", wire::Result(std::int64_t{0}));
}

void set_meets_eviction(Stage& stage) {
  stage.cluster().judge().leave_data_unjudged();  // the oracle knows no policy
  start_cache(stage, 2, room_for(50, EvictionPolicy::volatile_lru));
  (void)stage.redis(1, "SET " + cached_key(0) + " " + cached_value() + " EX 1000");
  cache_keys(stage, 1, 1, 1);
  stage.settle();
  stage.cluster().network.drop([](std::size_t, std::size_t, const wire::PeerMessage& one) {
    return std::holds_alternative<wire::Push>(one);
  });
  stage.set(1, cached_key(0), "lasting");
  set_bound(stage, 2, room_for(1, EvictionPolicy::volatile_lru));
  stage.run(second);
  stage.expect(stage.view(0).data.evicted_keys == 1, "R12.2", "n0 has evicted nothing");
  set_bound(stage, 2, room_for(50, EvictionPolicy::volatile_lru));
  drop_entries(stage, 0, std::nullopt);
  stage.run(5 * second);
  stage.expect_value(0, cached_key(0), "lasting");
  drop_nothing(stage);
  stage.settle();
  stage.expect_value(1, cached_key(0), "lasting");
}

// Two members have the key `token` with a TTL, and one key without. Then n1 is isolated.
void isolate_with_token(Stage& stage) {
  stage.cluster().judge().leave_data_unjudged();  // the oracle knows no policy
  start_cache(stage, 2, room_for(50, EvictionPolicy::volatile_lru));
  (void)stage.redis(1, "SET token " + cached_value() + " EX 1000");
  cache_keys(stage, 1, 1, 1);
  stage.run(10 * second);
  stage.isolate(1);
}

void evict_token(Stage& stage) {
  set_bound(stage, 1, room_for(1, EvictionPolicy::volatile_lru));
  stage.run(5 * second);
  stage.expect(stage.view(0).data.evicted_keys == 1, "R12.2", "n0 has not evicted one key");
  set_bound(stage, 1, room_for(50, EvictionPolicy::volatile_lru));
}

void expect_lasting_token(Stage& stage) {
  stage.heal();
  stage.run(5 * second);
  stage.settle();
  for (NodeIndex node = 0; node < 2; ++node) {
    stage.expect_redis(node, "PEXPIRETIME token", wire::Result(std::int64_t{-1}));
  }
}

void refill_meets_eviction(Stage& stage) {
  isolate_with_token(stage);
  (void)stage.redis(1, "DEL token");
  stage.run(5 * second);
  (void)stage.redis(1, "RPUSH token lasting");
  evict_token(stage);
  expect_lasting_token(stage);
}

void flush_meets_eviction(Stage& stage) {
  isolate_with_token(stage);
  (void)stage.redis(1, "FLUSHALL");
  (void)stage.redis(1, "INCR token");
  evict_token(stage);
  expect_lasting_token(stage);
}

void refill_in_one_entry_is_transferred(Stage& stage) {
  isolate_with_token(stage);
  (void)stage.redis(1, 1, {"DEL token", "SET token lasting"});
  evict_token(stage);
  for (NodeIndex node = 0; node < 2; ++node) {
    stage.cluster().replica(node).change(
        {.log_budget_bytes = 0, .data_bound = room_for(50, EvictionPolicy::volatile_lru)});
    cut_log(stage, node);
  }
  expect_lasting_token(stage);
  expect_taken_over(stage, 1);
}

// n0 evicts the old value while n1 and n2 use the key as a queue.
void pop_removes_persist(Stage& stage) {
  stage.cluster().judge().leave_data_unjudged();  // the oracle knows no policy
  start_cache(stage, 3, room_for(50, EvictionPolicy::volatile_lru));
  (void)stage.redis(1, "SET token " + cached_value() + " EX 1000");
  cache_keys(stage, 1, 1, 1);
  stage.run(10 * second);
  stage.isolate(0);
  (void)stage.redis(1, "DEL token");
  (void)stage.redis(1, "RPUSH token first");
  stage.run(10 * second);
  stage.expect_redis(2, "LLEN token", wire::Result(std::int64_t{1}));
  hold_back_entries(stage, 1);
  (void)stage.redis(1, "RPUSH token second");
  (void)stage.redis(2, "LPOP token");
  drop_nothing(stage);
  evict_token(stage);
  expect_lasting_token(stage);
}

void ttl_meets_late_refill(Stage& stage) {
  isolate_with_token(stage);
  (void)stage.redis(1, "DEL token");
  stage.heal();
  stage.run(20 * second);
  stage.isolate(1);
  (void)stage.redis(1, "HSET token user ann");
  (void)stage.redis(0, "HSET token user bob");
  (void)stage.redis(0, "PEXPIRE token 1000");
  stage.heal();
  stage.run(10 * second);
  stage.settle();
  stage.expect_redis(1, "EXISTS token", wire::Result(std::int64_t{0}));
}

// The delete at n1 has not seen the TTL that the eviction replaces.
void delete_meets_eviction(Stage& stage) {
  stage.cluster().judge().leave_data_unjudged();  // the oracle knows no policy
  start_cache(stage, 2, room_for(50, EvictionPolicy::volatile_lru));
  (void)stage.redis(0, "SET token old EX 1000");
  cache_keys(stage, 0, 1, 1);
  stage.settle();
  hold_back_entries(stage, 1);
  (void)stage.redis(1, "DEL token");
  (void)stage.redis(0, "SET token " + cached_value() + " EX 1000");
  set_bound(stage, 2, room_for(1, EvictionPolicy::volatile_lru));
  stage.run(second);
  set_bound(stage, 2, room_for(50, EvictionPolicy::volatile_lru));
  drop_nothing(stage);
  stage.run(5 * second);
  stage.settle();
  stage.expect_redis(0, "TTL token", wire::Result(std::int64_t{-2}));
}

// The isolated n1 evicts so much that evicted keys no longer wait for n0.
void cache_is_renewed_beyond_a_cut(Stage& stage) {
  stage.cluster().judge().leave_data_unjudged();  // the oracle knows no policy
  start_cache(stage, 2, room_for(50, EvictionPolicy::volatile_lru));
  (void)stage.redis(0, "SET session ann EX 5");
  stage.settle();
  stage.isolate(1);
  (void)stage.redis(0, "PERSIST session");
  stage.run(10 * second);
  for (int i = 0; i < 2000; ++i) {
    (void)stage.redis(1, "SET " + cached_key(i) + " " + cached_value() + " EX 1000");
  }
  stage.run(20 * second);
  stage.heal();
  stage.settle();
  stage.expect_value(0, "session", "ann");
}

void append_meets_eviction(Stage& stage) {
  stage.cluster().judge().leave_data_unjudged();  // the oracle knows no marks of evictions
  start_cache(stage, 2, room_for(50, EvictionPolicy::allkeys_lru));
  (void)stage.redis(1, "SET session " + cached_value() + " EX 1000");
  stage.settle();
  hold_back_entries(stage, 0);
  set_bound(stage, 2, room_for(1, EvictionPolicy::allkeys_lru));
  stage.run(500 * ms);
  set_bound(stage, 2, room_for(50, EvictionPolicy::allkeys_lru));
  stage.run(3 * second);
  (void)stage.redis(1, "APPEND session x");
  drop_nothing(stage);
  stage.run(5 * second);
  stage.settle();
  stage.expect_redis(1, "TTL session", wire::Result(std::int64_t{-2}));
}

void keys_expire_while_member_is_down(Stage& stage) {
  start_cache(stage, 2, room_for(50, EvictionPolicy::allkeys_lru));
  cache_keys(stage, 0, 0, 20);
  stage.settle();
  stage.kill(1);
  for (int i = 20; i < 220; ++i) {
    (void)stage.redis(0, "SET " + cached_key(i) + " " + cached_value() + " PX 200");
    stage.run(20 * ms);
  }
  stage.expect(stage.view(0).data.evicted_keys == 0, "R12.1", "expired keys displace live ones");
  stage.start(1);
  stage.settle();
}

void large_key_comes_and_goes(Stage& stage) {
  start_cache(stage, 1, room_for(4000, EvictionPolicy::allkeys_lru));
  cache_keys(stage, 0, 0, 2000);
  for (int turn = 0; turn < 6; ++turn) {
    const std::string key = "report" + std::to_string(turn);
    stage.set(0, key, std::string(1500 * cached_key_size, 'x'));
    stage.run(second);
    for (int i = 0; i < 150; ++i) {  // so that the survey has other segments to visit first
      stage.set(0, cached_key(i), cached_value());
    }
    (void)stage.redis(0, "DEL " + key);
  }
  expect_cached(stage, 1, 2000, 2000);
}

void root_is_set_beside_persist(Stage& stage) {
  add_nodes(stage, 2);
  (void)stage.redis(0, "JSON.SET doc . {}");
  (void)stage.redis(0, "PEXPIRE doc 3600000");
  stage.settle();
  stage.isolate(1);
  (void)stage.redis(0, "PERSIST doc");
  (void)stage.redis(0, "JSON.SET doc . [1]");
  (void)stage.redis(1, "JSON.SET doc . [2]");
  stage.heal();
  stage.settle();
  stage.expect_redis(1, "PEXPIRETIME doc", wire::Result(std::int64_t{-1}));
}

constexpr std::array of_evictions{
    Scenario{"bound_is_halved", "three members together evict only the excess", bound_is_halved},
    Scenario{"key_is_hot_elsewhere", "the evictor keeps a key that only another member reads",
             key_is_hot_elsewhere},
    Scenario{"only_keys_with_ttl_go", "a volatile policy evicts no key without a TTL",
             only_keys_with_ttl_go},
    Scenario{"both_sides_evict",
             "each side of a partition keeps the bound, and so does their merge", both_sides_evict},
    Scenario{"evictor_is_frozen", "writes wait for a frozen evictor only until a member stands in",
             evictor_is_frozen},
    Scenario{"eviction_meets_writes",
             "an eviction also takes the writes of a member that hears of it late",
             eviction_meets_writes},
    Scenario{"eviction_passes_restart",
             "an eviction also takes the first writes of a member that had stopped gracefully",
             eviction_passes_restart},
    Scenario{"set_meets_eviction",
             "under a volatile policy, a SET that clears the TTL survives a concurrent eviction",
             set_meets_eviction},
    Scenario{"refill_meets_eviction",
             "under a volatile policy, a key that is deleted and set again survives its eviction",
             refill_meets_eviction},
    Scenario{"flush_meets_eviction", "so does a key that is set again after a flush",
             flush_meets_eviction},
    Scenario{"refill_in_one_entry_is_transferred",
             "so does a key that one transaction deletes and sets, even in a state transfer",
             refill_in_one_entry_is_transferred},
    Scenario{"pop_removes_persist",
             "so does an element that is pushed while the last one is popped", pop_removes_persist},
    Scenario{"ttl_meets_late_refill",
             "once its delete is stable, a new key no longer wins over a concurrent TTL",
             ttl_meets_late_refill},
    Scenario{"delete_meets_eviction", "a concurrent delete brings no evicted value back",
             delete_meets_eviction},
    Scenario{"cache_is_renewed_beyond_a_cut",
             "many evicted keys do not end the wait for a member that may have renewed a key",
             cache_is_renewed_beyond_a_cut},
    Scenario{"append_meets_eviction", "a late write that keeps the TTL is evicted with its key",
             append_meets_eviction},
    Scenario{"keys_expire_while_member_is_down",
             "expired keys that wait for their delete displace no live key",
             keys_expire_while_member_is_down},
    Scenario{"large_key_comes_and_goes", "the delete of a large key makes room at once",
             large_key_comes_and_goes},
    Scenario{"root_is_set_beside_persist", "a new JSON document undoes no concurrent PERSIST",
             root_is_set_beside_persist},
};

}  // namespace

std::span<const Scenario> scenarios_of_evictions() { return of_evictions; }

}  // namespace starling::sim
