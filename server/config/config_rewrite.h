// CONFIG REWRITE: puts settings that were changed while kvd runs into its configuration file.
#pragma once

#include <string>
#include <string_view>

#include "common/error.h"
#include "server/config/config.h"
#include "server/config/flags.h"

namespace starling {

// The text of the file with the values of `changes`. Comments, the order, the kind of line ends and
// all other lines stay. A setting that the file lacks follows its commented-out line or, if there
// is none, the last line.
[[nodiscard]] std::string rewritten_config(std::string_view text, const GivenValues& changes);

// The error is a sentence. The file is replaced as a whole by one with which kvd can start, or
// stays as it was.
[[nodiscard]] Expected<void> rewrite_config_file(const Config& config, const Host& host,
                                                 const GivenValues& changes);

}  // namespace starling
