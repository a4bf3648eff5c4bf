// Finds the keys that get many of the commands.
#pragma once

#include <array>
#include <cstdint>

namespace starling::replica {

// Keys share slots by their hash. A slot counts the commands for one key, and begins again when
// another key comes. So a key among many equally popular ones never counts far.
// Runs on: main thread.
class HotKeys {
 public:
  static constexpr std::uint8_t commands_in_a_row = 64;

  // Counts a command. True if the key has had its slot for `commands_in_a_row` commands.
  [[nodiscard]] bool becomes_hot(std::uint64_t key_hash) {
    Slot& slot = slots_[key_hash % slots_.size()];
    const auto tag = static_cast<std::uint8_t>(key_hash / slots_.size());
    if (slot.tag != tag || slot.commands == commands_in_a_row) {
      slot = {tag, 0};
    }
    return ++slot.commands == commands_in_a_row;
  }

 private:
  struct Slot {
    std::uint8_t tag = 0;  // further bits of the hash
    std::uint8_t commands = 0;
  };
  std::array<Slot, 2048> slots_{};
};

}  // namespace starling::replica
