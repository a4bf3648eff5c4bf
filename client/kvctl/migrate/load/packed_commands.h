// A copy of commands in one piece of memory.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include <starling/command.h>

#include "crdt/varint.h"

namespace starling::cli {

// The client takes the commands that it sends. A loader needs them again only if the node refuses
// them, and a copy of each word would cost more than to read it from the source.
class PackedCommands {
 public:
  // `bytes`: about the size of all words.
  PackedCommands(std::span<const Command> commands, std::size_t bytes) {
    bytes_.reserve(bytes);
    for (const Command& command : commands) {
      put_varint(bytes_, static_cast<std::uint64_t>(command.code));
      put_u8(bytes_, command.db);
      put_bytes(bytes_, command.key);
      put_varint(bytes_, static_cast<std::uint64_t>(command.number));
      put_varint(bytes_, command.args.size());
      for (const std::string& word : command.args) {
        put_bytes(bytes_, word);
      }
    }
  }

  [[nodiscard]] std::vector<Command> unpack() const {
    std::vector<Command> commands;
    for (ByteReader in(bytes_); !in.at_end();) {
      Command& command = commands.emplace_back();
      command.code = static_cast<CommandCode>(in.varint());
      command.db = in.u8();
      command.key = in.bytes();
      command.number = static_cast<std::int64_t>(in.varint());
      command.args.resize(in.varint());
      for (std::string& word : command.args) {
        word = in.bytes();
      }
    }
    return commands;
  }

 private:
  std::string bytes_;
};

}  // namespace starling::cli
