// Reads any bytes as a dump file of Redis. They must be refused, or give the same parts for every
// size of the reads.
#include <algorithm>
#include <vector>

#include "client/kvctl/redis/replication/rdb_reader.h"
#include "tests/fuzz/fuzz.h"

namespace {

using namespace starling::migration;

struct Found {
  bool good = false;
  std::uint64_t items = 0;
  std::uint64_t bytes = 0;
  friend bool operator==(const Found&, const Found&) = default;
};

Found read(std::string_view file, std::size_t step) {
  Found found;
  const auto next = [&](char* to, std::size_t size) {
    const std::size_t part = std::min({size, step, file.size()});
    file.copy(to, part);
    file.remove_prefix(part);
    return part;
  };
  const auto summary = read_rdb(next, {.now_ms = 0}, [&](const RedisPart& part) {
    // A stream without entries has its state and its groups as commands.
    starling::fuzz::require(!part.items.empty() || !part.commands.empty());
    const bool pairs = part.type == RedisType::hash || part.type == RedisType::sorted_set;
    starling::fuzz::require(!pairs || part.items.size() % 2 == 0);
    found.items += part.items.size();
    for (const std::string& item : part.items) {
      found.bytes += item.size();
    }
    return true;
  });
  found.good = summary.has_value();
  return found;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input = starling::fuzz::as_bytes(data, size);
  starling::fuzz::require(read(input, size + 1) == read(input, 7));
  return 0;
}
