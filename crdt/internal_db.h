// The keys for the data of the cluster itself: scripts, functions, users, strong keys and the
// shard.
#pragma once

#include <cstdint>
#include <string_view>

namespace starling {

// The database of these keys. Redis clients cannot select it. Native clients may use its other
// keys.
inline constexpr std::uint8_t internal_db = 255;

inline constexpr std::string_view scripts_key = "scripts";
inline constexpr std::string_view functions_key = "functions";
inline constexpr std::string_view users_key = "users";
inline constexpr std::string_view strong_settings_key = "starling.strong.settings";
inline constexpr std::string_view strong_mark_key = "starling.strong.mark";
inline constexpr std::string_view shard_key = "starling.shard";

// True for keys that are valid in only one cluster. A backup leaves them out.
[[nodiscard]] constexpr bool is_cluster_state(std::uint8_t db, std::string_view key) {
  return db == internal_db &&
         (key == strong_settings_key || key == strong_mark_key || key == shard_key);
}

[[nodiscard]] constexpr bool is_internal(std::uint8_t db, std::string_view key) {
  return db == internal_db && (key == scripts_key || key == functions_key || key == users_key ||
                               is_cluster_state(db, key));
}

// A hub counts the uploads of each edge (decision 0070). The key begins with the prefix of the
// edge, so that its permissions cover it: "shop17:starling.mirror:0" for database 0.
inline constexpr std::string_view upload_count_infix = "starling.mirror:";
[[nodiscard]] constexpr bool is_upload_count(std::uint8_t db, std::string_view key) {
  const std::string_view name = key.substr(0, key.find_last_not_of("0123456789") + 1);
  return db == internal_db && name.ends_with(upload_count_infix);
}

// True for internal keys that a program of disk format 1 would misread as ordinary hashes.
[[nodiscard]] constexpr bool is_internal_of_format_2(std::uint8_t db, std::string_view key) {
  return db == internal_db && (key == functions_key || key == users_key);
}

}  // namespace starling
