#include "client/src/routing.h"

#include <doctest/doctest.h>

#include "client/src/session_tokens.h"

namespace starling {
namespace {

const shard::Route whole_route{{1, "s1", shard::Slots::all()}, {}};
const shard::Route lower_route{{2, "s1", {0, 8191}, {1}}, {}};
const shard::Route upper_route{{3, "s2", {8192, shard::last_slot}, {1}}, {}};

VersionVector writes_of_node(std::uint64_t node) {
  VersionVector vector;
  vector.advance({{node, 1, 1}, 5});
  return vector;
}

TEST_CASE(
    "a token that another client has joined gives each shard its own writes and its parent's") {
  SessionTokens writer;
  writer.join(whole_route.claim.id, writes_of_node(10));
  writer.join(lower_route.claim.id, writes_of_node(20));
  SessionTokens reader;
  REQUIRE(reader.join(writer.encode()));
  CHECK(reader.unknown_shards() == 2);
  reader.learn_ancestors({lower_route, upper_route});

  wire::Request request;
  reader.attach(request, upper_route.claim.id);
  CHECK(request.shard == whole_route.claim.id);
  CHECK(request.token == writes_of_node(10));
  reader.attach(request, lower_route.claim.id);
  CHECK(request.shard == lower_route.claim.id);
  CHECK(writes_of_node(10).leq(request.token));
  CHECK(writes_of_node(20).leq(request.token));
}

TEST_CASE(
    "a wait for replicas goes to the shards with writes of the session, and to their halves") {
  const auto first_slot = [](const shard::Route& route) {
    return route.claim.slots.ranges().front().first;
  };
  SessionTokens tokens;
  tokens.join(lower_route.claim.id, {});
  tokens.join(upper_route.claim.id, writes_of_node(10));
  CHECK(tokens.slots_with_writes({lower_route, upper_route}) ==
        std::vector{first_slot(upper_route)});
  CHECK_FALSE(tokens.slots_with_writes({lower_route}).has_value());
  tokens.join(whole_route.claim.id, writes_of_node(20));
  CHECK(tokens.slots_with_writes({lower_route, upper_route}) ==
        std::vector{first_slot(lower_route), first_slot(upper_route)});
}

TEST_CASE("a token that is cut off changes nothing") {
  SessionTokens writer;
  writer.join(lower_route.claim.id, writes_of_node(20));
  const std::string token = writer.encode();
  SessionTokens reader;
  CHECK_FALSE(reader.join(token.substr(0, token.size() - 1)));
  CHECK(reader.encode() == SessionTokens().encode());
}

TEST_CASE("a node that lags takes back no split, and the parent keeps the half that is not named") {
  CHECK(merge_routes({lower_route, upper_route}, {whole_route}) ==
        shard::Routes{lower_route, upper_route});
  const shard::Routes merged = merge_routes({whole_route}, {lower_route});
  CHECK(shard::route_of(merged, 0)->claim.id == lower_route.claim.id);
  CHECK(shard::route_of(merged, shard::last_slot)->claim.id == whole_route.claim.id);
}

TEST_CASE("both halves of a shard continue a scan behind the cursor from before their split") {
  auto position = *ScanPosition::decode("cursor");
  position.narrow(lower_route.claim.slots);
  position.advance("");
  position = *ScanPosition::decode(position.encode());
  CHECK(position.current().slots == upper_route.claim.slots);
  CHECK(position.current().cursor == "cursor");
  position.advance("");
  CHECK(position.encode().empty());
}

TEST_CASE("a client prefers the member that it names, and then the ready one with the first name") {
  shard::Route route = lower_route;
  route.members = {{1, "c", "", "c:1", "", true},
                   {2, "a", "", "a:1", "", false},
                   {3, "d", "", "d:1", "", true},
                   {4, "b", "", "b:1", "", true}};
  CHECK(endpoints_of(route, {.endpoints = {"d:1"}}, {}) ==
        std::vector<std::string>{"d:1", "b:1", "c:1", "a:1"});
}

}  // namespace
}  // namespace starling
