// The keys that `kvctl mirror` keeps at the edge.
#pragma once

#include <string_view>

namespace starling::cli {

inline constexpr std::string_view mirror_state_prefix = "starling.mirror:";

// With such a key, a mirror deletes at the hub what the edge lacks.
[[nodiscard]] constexpr bool is_upload_state(std::string_view key) {
  return key.starts_with(mirror_state_prefix) &&
         key.substr(mirror_state_prefix.size()).starts_with("up");
}

}  // namespace starling::cli
