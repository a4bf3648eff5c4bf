// The flags of kvd as data. The command line, the keys of the configuration file, the help, the
// manual page and the completion come from this table.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>

namespace starling {

struct Flag {
  enum class Kind : std::uint8_t {
    at_start,
    while_running,  // SIGHUP and CONFIG SET can change it
    command_line,   // no key of the configuration file
    test,
  };
  std::string_view name;   // "--memory"
  std::string_view value;  // the type of its value, for the help; empty: true or false
  std::string_view help;
  Kind kind = Kind::at_start;
};
[[nodiscard]] std::span<const Flag> flags();

// The values of flags as somebody wrote them.
struct GivenValue {
  std::string text;   // of a flag without a value: "true" or "false"
  std::string place;  // for errors: "--memory", or "/etc/starling/kvd.toml, line 3: memory"
};
using GivenValues = std::map<std::string, GivenValue, std::less<>>;  // "--memory" -> ...

}  // namespace starling
