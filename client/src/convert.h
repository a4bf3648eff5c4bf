// Conversion between the types of the public API and those of the wire protocol.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <starling/command.h>

#include "wire/messages.h"

namespace starling {

[[nodiscard]] std::vector<wire::Command> to_wire(std::vector<Command> commands);
[[nodiscard]] Reply from_wire(wire::Response response);  // requires that no result is an error
[[nodiscard]] Error from_wire(wire::Error error);
// The slot of the key that another shard owns; nullopt for other errors.
[[nodiscard]] std::optional<std::uint16_t> moved_slot(const wire::Error& error);

}  // namespace starling
