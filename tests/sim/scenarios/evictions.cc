// The members keep their data within --max-data (R12).
#include <array>
#include <cstdint>
#include <string>

#include "tests/sim/scenarios/scenarios.h"
#include "tests/sim/scenarios/stage.h"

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
};

}  // namespace

std::span<const Scenario> scenarios_of_evictions() { return of_evictions; }

}  // namespace starling::sim
