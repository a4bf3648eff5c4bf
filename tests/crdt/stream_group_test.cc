#include "crdt/types/stream_group.h"

#include <string>

#include <doctest/doctest.h>

namespace starling::test {
namespace {

const Origin on_a{1, 1, 1};
const Origin on_b{2, 1, 1};

VersionVector seen(std::uint64_t by_a, std::uint64_t by_b) {
  VersionVector vector;
  vector.advance({on_a, by_a});
  vector.advance({on_b, by_b});
  return vector;
}

DottedCell written(const Dot& dot) {
  DottedCell cell;
  cell.assign({dot, 1, encode_stream_entry(1, {})});
  return cell;
}

DottedCell siblings(const std::string& by_a, const std::string& by_b) {
  DottedCell cell;
  cell.assign({{on_a, 100}, 1, by_a});
  cell.assign({{on_b, 100}, 1, by_b});
  return cell;
}

TEST_CASE("an entry with a low ID counts as delivered only if the reader knew it") {
  StreamGroup group = StreamGroup::begin_at({{5, 0}, seen(3, 3)}, 0, 1);
  CHECK(group.has_delivered({5, 0}, written({on_a, 3})));
  CHECK_FALSE(group.has_delivered({6, 0}, written({on_a, 3})));
  CHECK_FALSE(group.has_delivered({4, 0}, written({on_a, 4})));
  group.add({{4, 0}, seen(4, 3)});
  CHECK(group.has_delivered({4, 0}, written({on_a, 4})));
  CHECK_FALSE(group.has_delivered({5, 0}, written({on_a, 4})));
  CHECK(group.delivered().size() == 2);
  group.add({{5, 0}, seen(4, 3)});  // says more than both
  CHECK(group.delivered().size() == 1);
  CHECK(group.last() == StreamId{5, 0});
}

TEST_CASE("an ID above all entries also skips those that come later") {
  StreamGroup group = StreamGroup::begin_at({{9, 0}, std::nullopt}, -1, 1);
  CHECK(group.has_delivered({4, 0}, written({on_b, 1000})));
  group.add({{10, 0}, seen(1, 1)});
  CHECK(group.has_delivered({4, 0}, written({on_b, 1000})));
}

TEST_CASE("the deliveries of two nodes merge slot by slot") {
  StreamGroup group = StreamGroup::begin_at({{1, 0}, seen(1, 0)}, 0, 7);
  StreamGroup at_a = group;
  StreamGroup at_b = group;
  const StreamId one{2, 0};
  const StreamId two{3, 0};
  REQUIRE(stream_slot(one) != stream_slot(two));
  at_a.add({two, seen(5, 0), StreamSlots{1} << stream_slot(one)});
  at_b.add({two, seen(5, 1), StreamSlots{1} << stream_slot(two)});
  const StreamGroup both(siblings(at_a.encode(true), at_b.encode(true)));
  CHECK(both.has_delivered(one, written({on_a, 2})));
  CHECK(both.has_delivered(two, written({on_a, 3})));
  CHECK_FALSE(at_a.has_delivered(two, written({on_a, 3})));
  CHECK(both.era().since == 7);
}

TEST_CASE("a group that was set back forgets what others delivered before") {
  const StreamGroup group = StreamGroup::begin_at({{5, 0}, seen(3, 3)}, 4, 1);
  StreamGroup back = group;
  back.set({{2, 0}, seen(3, 3)}, 2, 8);
  const StreamGroup both(siblings(group.encode(true), back.encode(false)));
  CHECK(both.last() == StreamId{2, 0});
  CHECK(both.entries_read == 2);
  CHECK(both.era().since == 8);
}

TEST_CASE("a damaged payload of a group is passed over") {
  const std::string good = StreamGroup::begin_at({{5, 0}, seen(3, 3)}, 4, 1).encode(false);
  for (std::size_t size = 0; size < good.size(); ++size) {
    CHECK(StreamGroup(siblings(good.substr(0, size), good)).last() == StreamId{5, 0});
  }
}

TEST_CASE("subkeys tell groups, consumers and pending entries apart") {
  CHECK(is_stream_delivery(group_subkey("g"), StreamGroup().encode(true)));
  CHECK_FALSE(is_stream_delivery(group_subkey("g"), StreamGroup().encode(false)));
  CHECK_FALSE(is_stream_delivery(pending_subkey("g", {1, 1}), encode_pending_entry({"c", 1, 1})));
  CHECK_FALSE(pending_subkey("gg", {1, 1}).starts_with(pending_prefix("g")));
  CHECK(describe_group_cell(pending_subkey("g", {5, 1})) == "Entry 5-1 of group g was given out");
}

}  // namespace
}  // namespace starling::test
