#include <algorithm>
#include <cmath>
#include <limits>

#include "server/resp/values/geo_grid.h"
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

// These are the replies of Redis 7.0.15. The differential test compares many more.
TEST_CASE("places have the scores, hashes and distances of Redis") {
  TestServer redis;
  CHECK(redis.ask("GEOADD Sicily 13.361389 38.115556 Palermo 15.087269 37.502669 Catania") == "2");
  CHECK(redis.ask("ZSCORE Sicily Palermo") == "'3479099956230698'");
  CHECK(redis.ask("GEODIST Sicily Palermo Catania") == "'166274.1516'");
  CHECK(redis.ask("GEODIST Sicily Palermo Catania mi") == "'103.3182'");
  CHECK(redis.ask("GEODIST Sicily Palermo nowhere") == "nil");
  CHECK(redis.ask("GEOHASH Sicily Palermo Catania nowhere") ==
        "['sqc8b49rny0', 'sqdtr74hyu0', nil]");
  CHECK(redis.ask("GEOPOS Sicily Palermo nowhere") ==
        "[['13.36138933897018433', '38.11555639549629859'], nil]");
  CHECK(redis.ask("GEOADD Sicily XX CH 13.5 38.1 Palermo 1 1 Elsewhere") == "1");
}

TEST_CASE("a search finds what lies in a circle or a box, the nearest first") {
  TestServer redis;
  redis.ask(
      "GEOADD g 13.361389 38.115556 Palermo 15.087269 37.502669 Catania 12.758489 38.788135 a");
  CHECK(redis.ask("GEOSEARCH g FROMLONLAT 15 37 BYRADIUS 200 km ASC") == "['Catania', 'Palermo']");
  CHECK(redis.ask("GEOSEARCH g FROMLONLAT 15 37 BYBOX 400 400 km DESC WITHDIST COUNT 2") ==
        "[['a', '279.7405'], ['Palermo', '190.4424']]");
  CHECK(redis.ask("GEORADIUSBYMEMBER_RO g a 100 km COUNT 1 WITHHASH") ==
        "[['a', 3479273021651468]]");
  CHECK(redis.ask("GEOSEARCHSTORE near g FROMMEMBER a BYRADIUS 100 km STOREDIST") == "2");
  CHECK(redis.ask("ZRANGE near 0 -1") == "['a', 'Palermo']");
  CHECK(redis.ask("GEORADIUS g 15 37 200 km STORE near") == "2");
  CHECK(redis.ask("ZCARD near") == "2");
  CHECK(redis.ask("GEOSEARCHSTORE near none FROMLONLAT 1 1 BYRADIUS 100 km") == "0");
  CHECK(redis.ask("EXISTS near") == "0");
}

TEST_CASE("the cells around an area hold every place in it") {
  std::uint64_t state = 1;
  const auto random = [&](double max) {
    state = state * 6364136223846793005U + 1442695040888963407U;
    return (static_cast<double>(state >> 11U) * 0x1p-53 * 2 - 1) * max;
  };
  std::size_t inside = 0;
  for (int i = 0; i < 20'000; ++i) {
    resp::GeoArea area;
    area.center = {random(170), random(75)};
    area.radius = std::pow(10, 4 + random(2));
    const double reach = area.radius / 90'000;  // in degrees, roughly
    const resp::GeoPlace place{area.center.longitude + random(reach),
                               area.center.latitude + random(reach)};
    const auto score = resp::geo_score(place);
    if (!area.holds(resp::geo_place(static_cast<double>(score)))) {
      continue;
    }
    ++inside;
    const auto cells = resp::cells_around(area);
    REQUIRE(cells.size() <= 9);
    REQUIRE(std::ranges::any_of(cells, [&](const resp::GeoCell& cell) {
      return cell.first_score() <= score && score < cell.end_score();
    }));
  }
  CHECK(inside > 5'000);
}

TEST_CASE("scores that are no places are read as something, and nothing breaks") {
  constexpr double inf = std::numeric_limits<double>::infinity();
  for (const double score : {inf, -inf, -1.0, 1e300, -1e300, 0x1p63, 0x1p64, 0.5}) {
    CHECK(std::isfinite(resp::geo_place(score).latitude));
  }
  TestServer redis;
  redis.ask("ZADD g inf a -inf b -5 c 1e300 d");
  redis.ask("GEODIST g a b");
  redis.ask("GEOHASH g a b c d");
  CHECK(redis.ask("GEOSEARCH g FROMMEMBER a BYRADIUS 1 km").starts_with("["));
}

}  // namespace
}  // namespace starling::test
