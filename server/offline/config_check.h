// kvd --check-config: reads the files that a configuration names, as a start would.
#pragma once

#include <optional>
#include <string>

#include "server/config/config.h"

namespace starling {

// The first problem of the certificates, the password file and the file of users, as a sentence.
[[nodiscard]] std::optional<std::string> problem_of_files(const Config& config);

}  // namespace starling
