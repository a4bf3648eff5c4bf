// The names of the facts: small values that the store keeps across restarts.
#pragma once

#include <string_view>

namespace starling::replica {

inline constexpr std::string_view fact_cluster = "cluster";
inline constexpr std::string_view fact_node = "node";
inline constexpr std::string_view fact_origin = "origin";
inline constexpr std::string_view fact_members = "members";
inline constexpr std::string_view fact_features = "features";  // the feature level of each member
inline constexpr std::string_view fact_promises = "closings";  // seal promises (R8.1)
inline constexpr std::string_view fact_ends = "ends";          // where sealed origins end
inline constexpr std::string_view fact_fence = "fence";        // why all others refuse this node
inline constexpr std::string_view fact_clocks = "clocks";  // how clocks of processes differ (R4.4)
inline constexpr std::string_view fact_slow_clocks = "slow_clocks";  // see SlowClocks
// The V that this node had to reach to serve, and the hash of the --join that led to it. Empty: the
// node has learned that it was wiped, and has not caught up yet.
inline constexpr std::string_view fact_joined = "joined";
inline constexpr std::string_view fact_repair_source = "source";  // its node id; empty: any member
inline constexpr std::string_view fact_repaired = "repaired";     // see RepairAnnouncement
inline constexpr std::string_view fact_predecessors = "predecessors";  // node ids (R8.3)
inline constexpr std::string_view fact_format = "format";              // see DiskFormat
inline constexpr std::string_view fact_shard = "shard";                // its id and epoch (R11.2)
inline constexpr std::string_view fact_slot_map = "slots";             // see SlotMap
inline constexpr std::string_view fact_backup = "backup";              // see LastBackup
// Describes the damage of the state; empty if there is none.
inline constexpr std::string_view fact_damage = "damage";
inline constexpr std::string_view fact_damage_time = "damage_time";  // see StateDamage::found_ms
inline constexpr std::string_view fact_verify = "verify";            // see LastVerify

}  // namespace starling::replica
