// The first line of a script or library: "#!lua flags=no-writes,allow-stale", "#!lua name=mylib".
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "common/error.h"

namespace starling::scripts {

namespace script_flag {
enum ScriptFlag : std::uint8_t {
  none = 0,
  no_writes = 1U << 0U,
  allow_oom = 1U << 1U,
  allow_stale = 1U << 2U,
  no_cluster = 1U << 3U,
  allow_cross_slot_keys = 1U << 4U,
  allow_key_locking = 1U << 5U,  // of Upstash, without effect here: every script is atomic
};
}  // namespace script_flag

struct ScriptFlagName {
  script_flag::ScriptFlag flag;
  std::string_view name;
};
inline constexpr std::array script_flag_names{
    ScriptFlagName{script_flag::no_writes, "no-writes"},
    ScriptFlagName{script_flag::allow_oom, "allow-oom"},
    ScriptFlagName{script_flag::allow_stale, "allow-stale"},
    ScriptFlagName{script_flag::no_cluster, "no-cluster"},
    ScriptFlagName{script_flag::allow_cross_slot_keys, "allow-cross-slot-keys"},
    ScriptFlagName{script_flag::allow_key_locking, "allow-key-locking"},
};

struct ScriptHead {
  bool declares = false;  // the line exists; without it a script has all permissions
  std::uint8_t flags = script_flag::none;
  std::size_t size = 0;  // of the line without its end, so that line numbers stay correct
};
// The error text is that of Redis.
[[nodiscard]] Expected<ScriptHead> script_head(std::string_view script);

// Returns the name of a library, for example "mylib". The error text is that of Redis.
[[nodiscard]] Expected<std::string> library_name(std::string_view code);

}  // namespace starling::scripts
