// The parameters of Redis 7.0 that are no settings of kvd. Most have no effect, because Starling
// stores, replicates and encodes in its own way. Tools and test suites set them, so CONFIG GET and
// CONFIG SET know them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/error.h"

namespace starling::resp {

// Parses like Redis: "100mb" is 100 * 1024 * 1024 bytes, "100m" is 100,000,000, an empty text is 0,
// and a number that is too large becomes the largest possible one.
[[nodiscard]] std::optional<std::uint64_t> parse_memory(std::string_view text);

struct Percentage {
  std::string_view text;  // as the user wrote it
  double value;
};
// Parses the value of latency-tracking-info-percentiles, such as "50 99.9".
[[nodiscard]] std::optional<std::vector<Percentage>> parse_percentages(std::string_view text);

// Runs on: main thread.
class RedisParameters {
 public:
  // Adds each parameter that `all` lacks, under each of its names, with the value that it was set
  // to or Redis's default.
  void add_to(std::vector<std::pair<std::string, std::string>>& all) const;
  // True if the parameter takes other values. All others are fixed as long as the node runs.
  [[nodiscard]] static bool takes_values(std::string_view name);
  // Returns the value as CONFIG GET will show it, or why Redis refuses it. Requires takes_values.
  [[nodiscard]] static Expected<std::string> check(std::string_view name, std::string_view value);
  // Requires that the parameter takes values.
  [[nodiscard]] std::string_view value(std::string_view name) const;
  // Requires that `check` accepts the value.
  void set(std::string_view name, std::string_view value);
  // Why a fixed parameter cannot change, and what to do instead.
  [[nodiscard]] static std::string_view reason(std::string_view name);

 private:
  std::map<std::string_view, std::string> changed_;  // by the first name of the parameter
};

}  // namespace starling::resp
