// The bound on the size of the data, and the policies that choose the keys to evict (R12).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace starling::replica {

// These numbers are part of the peer protocol.
enum class EvictionPolicy : std::uint8_t {
  noeviction,
  allkeys_lru,
  allkeys_lfu,
  allkeys_random,
  volatile_lru,
  volatile_lfu,
  volatile_random,
  volatile_ttl,
};

inline constexpr std::array<std::string_view, 8> eviction_policy_names{
    "noeviction",   "allkeys-lru",  "allkeys-lfu",     "allkeys-random",
    "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl"};

[[nodiscard]] constexpr std::string_view policy_name(EvictionPolicy policy) {
  return eviction_policy_names[static_cast<std::size_t>(policy)];
}

[[nodiscard]] constexpr std::optional<EvictionPolicy> find_policy(std::string_view name) {
  const auto* const found = std::ranges::find(eviction_policy_names, name);
  return found == eviction_policy_names.end()
             ? std::nullopt
             : std::optional(static_cast<EvictionPolicy>(found - eviction_policy_names.begin()));
}

// For error messages.
[[nodiscard]] inline std::string policy_list() {
  std::string list;
  for (const std::string_view name : eviction_policy_names) {
    list.append(list.empty() ? "" : ", ").append(name);
  }
  return list;
}

// True if the policy evicts only keys with a TTL.
[[nodiscard]] constexpr bool is_volatile(EvictionPolicy policy) {
  return policy >= EvictionPolicy::volatile_lru;
}
[[nodiscard]] constexpr bool is_lru(EvictionPolicy policy) {
  return policy == EvictionPolicy::allkeys_lru || policy == EvictionPolicy::volatile_lru;
}
[[nodiscard]] constexpr bool is_lfu(EvictionPolicy policy) {
  return policy == EvictionPolicy::allkeys_lfu || policy == EvictionPolicy::volatile_lfu;
}

struct DataBound {
  // A smaller number is more likely a forgotten unit than a wish to evict nearly everything.
  static constexpr std::uint64_t min_allowed = 1u << 20;
  static constexpr std::uint64_t max_allowed = std::uint64_t{1} << 60;

  std::uint64_t max_bytes = 0;  // --max-data; 0: there is no bound
  EvictionPolicy policy = EvictionPolicy::noeviction;
  friend bool operator==(const DataBound&, const DataBound&) = default;
};

}  // namespace starling::replica
