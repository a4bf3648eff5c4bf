// Reads the configuration file of kvd. Its keys are the names of the flags:
//   data = "/var/lib/starling"
//   join = ["db1.example:7002", "db2.example:7002"]
//   max-clients = 500
//   allow-faults = true
#pragma once

#include <string>
#include <string_view>

#include "common/error.h"
#include "server/config/flags.h"

namespace starling {

// The error is a sentence that begins with the place of the mistake.
[[nodiscard]] Expected<GivenValues> read_config_file(const std::string& path);
// `path` is only for the places of values and errors.
[[nodiscard]] Expected<GivenValues> parse_config_text(std::string_view text,
                                                      const std::string& path);

}  // namespace starling
