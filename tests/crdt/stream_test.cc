#include "crdt/types/stream.h"

#include <algorithm>
#include <array>
#include <limits>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "crdt/version_vector.h"

namespace starling::test {
namespace {

constexpr std::uint64_t greatest = std::numeric_limits<std::uint64_t>::max();
const Origin first_node{1, 1, 1};
const Origin second_node{2, 1, 1};

std::string entry_of(std::uint64_t number, const std::vector<std::string_view>& fields) {
  return encode_stream_entry(number, fields);
}

TEST_CASE("IDs sort as their subkeys do, and come back from subkeys and from text") {
  const std::vector<StreamId> ids{{},
                                  {0, 1},
                                  {0, greatest},
                                  {1, 0},
                                  {255, 7},
                                  {256, 0},
                                  {1'797'799'580'364, 3},
                                  {greatest, 0},
                                  last_stream_id};
  for (std::size_t i = 0; i < ids.size(); ++i) {
    CHECK(stream_id(stream_subkey(ids[i])) == ids[i]);
    CHECK(parse_stream_id(stream_id_text(ids[i])) == ids[i]);
    if (i > 0) {
      CHECK(ids[i - 1] < ids[i]);
      CHECK(stream_subkey(ids[i - 1]) < stream_subkey(ids[i]));
      CHECK(previous_stream_id(*next_stream_id(ids[i - 1])) == ids[i - 1]);
    }
  }
  CHECK_FALSE(next_stream_id(last_stream_id));
  CHECK_FALSE(previous_stream_id({}));
  for (const char* text : {"", "5", "5-", "-5", "5-x", "5-1 ", " 5-1", "5-1-1", "+5-1", "*"}) {
    CAPTURE(text);
    CHECK_FALSE(parse_stream_id(text));
  }
  CHECK(stream_id("short") < stream_id(std::string(40, '\xFF')));  // of a faulty peer
}

TEST_CASE("a node without others numbers entries as Redis does") {
  CHECK(new_stream_id({}, 5, 0) == StreamId{5, 0});
  CHECK(new_stream_id({5, 0}, 5, 0) == StreamId{5, 1});
  CHECK(new_stream_id({9, 3}, 5, 0) == StreamId{9, 4});
  CHECK(new_stream_id({9, greatest}, 5, 0) == StreamId{10, 0});
  CHECK_FALSE(new_stream_id(last_stream_id, 5, 0));
  CHECK(new_stream_id_within(0, {}, 0) == StreamId{0, 1});
  CHECK(new_stream_id_within(7, {5, 2}, 0) == StreamId{7, 0});
  CHECK(new_stream_id_within(5, {5, 2}, 0) == StreamId{5, 3});
  CHECK_FALSE(new_stream_id_within(4, {5, 2}, 0));
  CHECK_FALSE(new_stream_id_within(5, {5, greatest}, 0));
}

TEST_CASE("nodes with different tags never make the same ID, whatever they have seen") {
  std::mt19937 random(1);
  const std::array<StreamTag, 3> tags{1, 2, greatest & 0xFFFF'FFFF};
  std::array<StreamId, 3> last{};
  std::set<StreamId> made;
  for (int i = 0; i < 3000; ++i) {
    const std::size_t node = random() % 3;
    if (random() % 4 == 0) {  // it sees the entries of another one
      last[node] = std::max(last[node], last[random() % 3]);
    }
    const auto id =
        new_stream_id(last[node], 100 + static_cast<std::uint64_t>(i) / 200, tags[node]);
    REQUIRE(id);
    REQUIRE(*id > last[node]);
    REQUIRE(id->seq < std::uint64_t{1} << 63);
    REQUIRE(made.insert(*id).second);
    last[node] = *id;
  }
  CHECK(last[0].ms < 200);  // taking turns does not run ahead of the clock
}

TEST_CASE("the fields of an entry come back; damaged ones show nothing") {
  const std::string payload = entry_of(300, {"name", "ann", "", std::string_view("\0\xFF", 2)});
  const StreamEntry entry = decode_stream_entry(payload);
  CHECK(entry.number == 300);
  CHECK(stream_fields(entry.fields) ==
        std::vector<std::string_view>{"name", "ann", "", std::string_view("\0\xFF", 2)});
  CHECK(encode_stream_entry(entry) == payload);
  for (std::size_t size = 0; size < entry.fields.size(); ++size) {
    const auto parts = stream_fields(entry.fields.substr(0, size));
    CHECK(parts.size() % 2 == 0);
    CHECK(parts.size() < 4);
  }
  CHECK(stream_fields(decode_stream_entry(entry_of(1, {"odd"})).fields).empty());
}

TEST_CASE("entries under one ID are shown in the order of their dots, equal ones once") {
  DottedCell cell;
  cell.assign({{second_node, 1}, 5, entry_of(2, {"f", "x"})});
  cell.assign({{first_node, 9}, 9, entry_of(1, {"f", "y"})});
  const auto both = stream_entries(cell);
  REQUIRE(both.size() == 2);
  CHECK(stream_fields(both[0].fields)[1] == "y");
  CHECK(stream_fields(both[1].fields)[1] == "x");
  cell.assign({{first_node, 10}, 10, entry_of(7, {"f", "x"})});
  CHECK(stream_entries(cell).size() == 1);
}

TEST_CASE("the greatest facts of all siblings are the state of a stream") {
  DottedCell cell;
  CHECK(stream_state(cell) == StreamState{});
  cell.assign({{first_node, 1}, 1, encode_stream_state({{5, 1}, 10, {2, 0}})});
  cell.assign({{second_node, 1}, 9, encode_stream_state({{4, 0}, 90, {3, 0}})});
  CHECK(stream_state(cell) == StreamState{{5, 1}, 10, {3, 0}});
  cell.assign({{second_node, 2}, 9, "damaged"});
  CHECK(stream_state(cell) == StreamState{{5, 1}, 10, {2, 0}});
  CHECK_FALSE(decode_stream_state(encode_stream_state({}) + "x"));
}

}  // namespace
}  // namespace starling::test
