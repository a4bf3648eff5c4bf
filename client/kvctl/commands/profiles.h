// Connection profiles: named sets of options in a file of the user.
#pragma once

#include <array>
#include <map>
#include <string>
#include <string_view>

#include "common/error.h"

namespace starling::cli {

inline constexpr auto profile_options = std::to_array<std::string_view>(
    {"--node", "--tls-ca", "--tls-cert", "--tls-key", "--user", "--password-file"});

using Profile = std::map<std::string, std::string, std::less<>>;  // "--user" -> "admin"
using Profiles = std::map<std::string, Profile>;

// Empty for a user without a home directory.
[[nodiscard]] std::string profiles_path();
// A missing file has none. Errors are sentences.
[[nodiscard]] Expected<Profiles> read_profiles();
[[nodiscard]] Expected<void> write_profiles(const Profiles& profiles);

}  // namespace starling::cli
