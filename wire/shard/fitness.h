// How well a node can serve clients (R14.1).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace starling {

// The best comes first. The numbers are part of the peer protocol.
enum class Fitness : std::uint8_t {
  fit = 1,
  behind = 2,               // it lacks writes of another member, or the leader of strong keys
  cannot_store = 3,         // its disk is full or hangs
  certificate_expired = 4,  // new connections fail
  silent = 5,               // it is connected, but sends nothing. Only another node can tell
  not_serving = 6,          // it refuses clients, or it is not connected
};

[[nodiscard]] constexpr std::string_view name_of(Fitness fitness) {
  constexpr std::array names{"fit",    "behind",     "cannot_store", "certificate_expired",
                             "silent", "not_serving"};
  return names[static_cast<std::size_t>(fitness) - 1];
}

}  // namespace starling
