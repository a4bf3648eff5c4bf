#include "client/kvctl/migrate/load/packed_commands.h"

#include <cstdint>
#include <limits>
#include <string>
#include <tuple>
#include <vector>

#include <doctest/doctest.h>

namespace starling::cli {
namespace {

TEST_CASE("packed commands come back with every field") {
  const std::vector<Command> commands{
      {CommandCode::set, 15, std::string("a\0b", 3), {std::string(300, 'v'), ""}, 0},
      {CommandCode::incr, 0, "", {}, std::numeric_limits<std::int64_t>::min()},
  };
  const std::vector<Command> unpacked = PackedCommands(commands, 0).unpack();
  REQUIRE(unpacked.size() == commands.size());
  const auto fields = [](const Command& c) {
    return std::tie(c.code, c.db, c.key, c.args, c.number);
  };
  CHECK(fields(unpacked[0]) == fields(commands[0]));
  CHECK(fields(unpacked[1]) == fields(commands[1]));
}

}  // namespace
}  // namespace starling::cli
