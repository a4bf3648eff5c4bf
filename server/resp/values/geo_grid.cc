#include "server/resp/values/geo_grid.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <limits>
#include <numbers>

namespace starling::resp {
namespace {

constexpr double earth_radius_m = 6372797.560856;
constexpr double degree = std::numbers::pi / 180.0;

double radians(double degrees) { return degrees * degree; }
double degrees(double radians) { return radians / degree; }

// Alternates the bits of both numbers, beginning with the lowest of `even`.
std::uint64_t interleaved(std::uint32_t even, std::uint32_t odd) {
  std::uint64_t bits = 0;
  for (unsigned i = 0; i < 32; ++i) {
    bits |= std::uint64_t{even >> i & 1U} << (2 * i) | std::uint64_t{odd >> i & 1U} << (2 * i + 1);
  }
  return bits;
}

std::uint32_t every_second(std::uint64_t bits) {
  std::uint32_t found = 0;
  for (unsigned i = 0; i < 32; ++i) {
    found |= static_cast<std::uint32_t>(bits >> (2 * i) & 1U) << i;
  }
  return found;
}

struct Degrees {
  double min;
  double max;
};
constexpr Degrees longitudes{-max_longitude, max_longitude};
constexpr Degrees latitudes{-max_latitude, max_latitude};

// The upper end of the range gives a line outside the grid, as in Redis.
std::uint32_t line_of(double degrees, const Degrees& range, unsigned depth) {
  const double share = (degrees - range.min) / (range.max - range.min) * (1U << depth);
  return share > 0 ? static_cast<std::uint32_t>(share) : 0;
}
Degrees range_of(std::uint32_t line, const Degrees& range, unsigned depth) {
  const auto lines = static_cast<double>(std::uint64_t{1} << depth);
  const double span = range.max - range.min;
  return {range.min + line * 1.0 / lines * span, range.min + (line + 1U) * 1.0 / lines * span};
}

struct Edges {
  Degrees longitude;
  Degrees latitude;
};
Edges edges_of(const GeoCell& cell) {
  return {range_of(cell.column, longitudes, cell.depth), range_of(cell.row, latitudes, cell.depth)};
}

GeoCell cell_at(const GeoPlace& place, unsigned depth) {
  return {line_of(place.latitude, latitudes, depth), line_of(place.longitude, longitudes, depth),
          depth};
}

// The neighbour of a cell. Rows and columns wrap around.
GeoCell beside(GeoCell cell, int north, int east) {
  const std::uint32_t last = (1U << cell.depth) - 1;
  if (north != 0) {
    cell.row = (cell.row + static_cast<std::uint32_t>(north)) & last;
  }
  if (east != 0) {
    cell.column = (cell.column + static_cast<std::uint32_t>(east)) & last;
  }
  return cell;
}

// Half the height of a box, or the radius of a circle.
double half_height_m(const GeoArea& area) {
  return area.unit_m * (area.is_box ? area.height / 2 : area.radius);
}
double half_width_m(const GeoArea& area) {
  return area.unit_m * (area.is_box ? area.width / 2 : area.radius);
}

// A distance spans more degrees of longitude near a pole, so the side of the area nearer to it
// counts.
Edges edges_of(const GeoArea& area) {
  const auto& [longitude, latitude] = area.center;
  const double height = degrees(half_height_m(area) / earth_radius_m);
  const double widest = latitude < 0 ? latitude - height : latitude + height;
  const double width = degrees(half_width_m(area) / earth_radius_m / std::cos(radians(widest)));
  return {{longitude - width, longitude + width}, {latitude - height, latitude + height}};
}

// The depth at which the cells around the center probably cover the area.
unsigned depth_for(const GeoArea& area) {
  constexpr double half_equator_m = 20037726.37;
  double reach_m =
      area.is_box
          ? std::sqrt(area.width / 2 * (area.width / 2) + area.height / 2 * (area.height / 2))
          : area.radius;
  reach_m *= area.unit_m;
  if (reach_m == 0) {
    return GeoCell::max_depth;
  }
  int depth = -1;
  for (; reach_m < half_equator_m; reach_m *= 2) {
    ++depth;
  }
  const double latitude = std::fabs(area.center.latitude);
  depth -= latitude > 80 ? 2 : latitude > 66 ? 1 : 0;
  return static_cast<unsigned>(std::clamp(depth, 1, static_cast<int>(GeoCell::max_depth)));
}

double latitude_distance_m(double a, double b) {
  return earth_radius_m * std::fabs(radians(b) - radians(a));
}

}  // namespace

std::uint64_t GeoCell::first_score() const {
  return interleaved(row, column) << (2 * (max_depth - depth));
}
std::uint64_t GeoCell::end_score() const {
  return (interleaved(row, column) + 1) << (2 * (max_depth - depth));
}

std::uint64_t geo_score(const GeoPlace& place) {
  return cell_at(place, GeoCell::max_depth).first_score();
}

// Numbers beyond 64 bits convert as on the x86 machines of Redis.
std::uint64_t geo_bits(double score) {
  constexpr double limit = 0x1p63;
  constexpr std::uint64_t none = std::uint64_t{1} << 63U;
  const auto whole = [](double number) {
    return number >= -limit && number < limit
               ? static_cast<std::uint64_t>(static_cast<std::int64_t>(number))
               : none;
  };
  return score < limit ? whole(score) : whole(score - limit) ^ none;
}

GeoPlace geo_place(double score) {
  const std::uint64_t bits = geo_bits(score);
  const Edges edges = edges_of(GeoCell{every_second(bits), every_second(bits >> 1U)});
  const auto within = [](const Degrees& middle_of, const Degrees& all) {
    return std::clamp((middle_of.min + middle_of.max) / 2, all.min, all.max);
  };
  return {within(edges.longitude, longitudes), within(edges.latitude, latitudes)};
}

// Geohashes count latitudes up to the poles, unlike the scores.
std::string geohash(const GeoPlace& place) {
  constexpr std::string_view alphabet = "0123456789bcdefghjkmnpqrstuvwxyz";
  constexpr Degrees up_to_the_poles{-90, 90};
  const std::uint64_t bits =
      interleaved(line_of(place.latitude, up_to_the_poles, GeoCell::max_depth),
                  line_of(place.longitude, longitudes, GeoCell::max_depth));
  std::string text;
  for (unsigned left = 52; left >= 5; left -= 5) {
    text.push_back(alphabet[bits >> (left - 5) & 31U]);
  }
  text.push_back(alphabet[0]);  // Redis writes the last two bits as 0
  return text;
}

// Haversine formula.
double geo_distance_m(const GeoPlace& a, const GeoPlace& b) {
  const double east = std::sin((radians(b.longitude) - radians(a.longitude)) / 2);
  if (east == 0) {
    return latitude_distance_m(a.latitude, b.latitude);
  }
  const double from = radians(a.latitude);
  const double to = radians(b.latitude);
  const double north = std::sin((to - from) / 2);
  const double chord = north * north + std::cos(from) * std::cos(to) * east * east;
  return 2.0 * earth_radius_m * std::asin(std::sqrt(chord));
}

bool GeoArea::holds(const GeoPlace& place) const {
  if (!is_box) {
    return geo_distance_m(center, place) <= radius * unit_m;
  }
  return latitude_distance_m(place.latitude, center.latitude) <= height * unit_m / 2 &&
         geo_distance_m(place, {center.longitude, place.latitude}) <= width * unit_m / 2;
}

std::vector<GeoCell> cells_around(const GeoArea& area) {
  const Edges wanted = edges_of(area);
  GeoCell center = cell_at(area.center, depth_for(area));
  const bool too_small = edges_of(beside(center, 1, 0)).latitude.max < wanted.latitude.max ||
                         edges_of(beside(center, -1, 0)).latitude.min > wanted.latitude.min ||
                         edges_of(beside(center, 0, 1)).longitude.max < wanted.longitude.max ||
                         edges_of(beside(center, 0, -1)).longitude.min > wanted.longitude.min;
  if (too_small && center.depth > 1) {
    center = cell_at(area.center, center.depth - 1);
  }
  const Edges edges = edges_of(center);
  const bool choose = center.depth >= 2;
  const bool north = !choose || edges.latitude.max <= wanted.latitude.max;
  const bool south = !choose || edges.latitude.min >= wanted.latitude.min;
  const bool east = !choose || edges.longitude.max <= wanted.longitude.max;
  const bool west = !choose || edges.longitude.min >= wanted.longitude.min;
  struct Neighbor {
    int north;
    int east;
    bool wanted;
  };
  const std::array neighbors{Neighbor{1, 0, north},          Neighbor{-1, 0, south},
                             Neighbor{0, 1, east},           Neighbor{0, -1, west},
                             Neighbor{1, 1, north && east},  Neighbor{1, -1, north && west},
                             Neighbor{-1, 1, south && east}, Neighbor{-1, -1, south && west}};
  std::vector<GeoCell> cells{center};
  for (const Neighbor& neighbor : neighbors) {
    // On a grid of 2 × 2 cells the left and the right neighbour are the same cell.
    const GeoCell cell = beside(center, neighbor.north, neighbor.east);
    if (neighbor.wanted && (cells.size() == 1 || cells.back() != cell)) {
      cells.push_back(cell);
    }
  }
  return cells;
}

}  // namespace starling::resp
