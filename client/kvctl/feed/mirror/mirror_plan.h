// The options of the mirror of one prefix, and the names that follow from them.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include <starling/options.h>

#include "client/kvctl/base/mirror_keys.h"

namespace starling::cli {

struct MirrorPlan {
  std::string prefix;
  bool is_up = false;           // the edge owns the prefix
  std::string hub_addresses{};  // as given
  std::string hub_name{};       // empty for the first hub of an edge
  std::uint8_t db = 0;
  bool adopts = false;
  bool overwrites = false;
  bool is_once = false;
  std::chrono::milliseconds interval{};
  Options edge{};
  Options hub{};

  [[nodiscard]] std::string direction() const { return is_up ? "up" : "down"; }
  // "up:shop17:", or "up@spare:shop17:"
  [[nodiscard]] std::string id() const {
    return direction() + (hub_name.empty() ? "" : "@" + hub_name) + ":" + prefix;
  }
  [[nodiscard]] std::string state_key() const { return std::string(mirror_state_prefix) + id(); }
};

}  // namespace starling::cli
