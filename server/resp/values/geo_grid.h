// Converts places on earth to scores of a sorted set, and finds the grid cells around a place.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

namespace starling::resp {

// A place in degrees. As in Redis, places beyond 85.05 degrees north or south have no score.
struct GeoPlace {
  double longitude = 0;
  double latitude = 0;
};
inline constexpr double max_longitude = 180;
inline constexpr double max_latitude = 85.05112878;

// A cell of a grid that halves longitude and latitude `depth` times. The bits of row and column
// alternate in the score (geohash: Niemeyer 2008; Morton 1966), so all places of a cell have
// adjacent scores.
struct GeoCell {
  static constexpr unsigned max_depth = 26;  // 52 bits, which a double holds
  std::uint32_t row = 0;                     // from the south
  std::uint32_t column = 0;                  // from the west
  unsigned depth = max_depth;

  [[nodiscard]] std::uint64_t first_score() const;
  [[nodiscard]] std::uint64_t end_score() const;  // the first score behind the cell
  friend bool operator==(const GeoCell&, const GeoCell&) = default;
};

// All arithmetic follows the order of Redis 7, so that even the last digits are equal.
[[nodiscard]] std::uint64_t geo_score(const GeoPlace& place);
// Accepts any number, because a sorted set may hold scores that are no places.
[[nodiscard]] std::uint64_t geo_bits(double score);
[[nodiscard]] GeoPlace geo_place(double score);
[[nodiscard]] std::string geohash(const GeoPlace& place);  // the usual text of 11 characters
[[nodiscard]] double geo_distance_m(const GeoPlace& a, const GeoPlace& b);

// The area of a search: a circle, or a box with sides along the compass directions.
struct GeoArea {
  GeoPlace center;
  bool is_box = false;
  double unit_m = 1;  // metres in one unit of the numbers below
  double radius = 0;
  double width = 0;
  double height = 0;

  [[nodiscard]] bool holds(const GeoPlace& place) const;
};
// Up to nine cells that together cover the area, in Redis's order.
[[nodiscard]] std::vector<GeoCell> cells_around(const GeoArea& area);

}  // namespace starling::resp
