// Names that no other run of a program has.
#pragma once

#include <random>
#include <string>

#include <fmt/format.h>

namespace starling {

// 16 hex digits.
[[nodiscard]] inline std::string random_hex_id() {
  std::random_device device;
  return fmt::format("{:08x}{:08x}", device(), device());
}

}  // namespace starling
