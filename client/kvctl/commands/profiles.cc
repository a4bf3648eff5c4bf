#include "client/kvctl/commands/profiles.h"

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <sstream>
#include <sys/stat.h>
#include <system_error>

#include <fmt/format.h>
// The parser asserts that some wrong files do not occur, and then handles them all the same.
#define TOML_ASSERT(condition) static_assert(true)  // NOLINT(cppcoreguidelines-macro-usage)
#include <toml++/toml.h>

#include "common/file/atomic_file.h"

namespace starling::cli {
namespace {

Expected<Profile> profile_in(const toml::node& section) {
  const toml::table* const table = section.as_table();
  if (table == nullptr) {
    return errors::invalid("it is no section such as [production]");
  }
  Profile profile;
  for (const auto& [key, value] : *table) {
    const std::string option = fmt::format("--{}", key.str());
    if (std::ranges::count(profile_options, option) == 0 || !value.is_string()) {
      return errors::invalid(fmt::format(
          "{} is not allowed; allowed: node, tls-ca, tls-cert, tls-key, user and password-file, "
          "each with a text in quotes",
          key.str()));
    }
    profile[option] = value.as_string()->get();
  }
  return profile;
}

}  // namespace

std::string profiles_path() {
  const char* const config = std::getenv("XDG_CONFIG_HOME");
  const char* const home = std::getenv("HOME");
  const std::string folder = config != nullptr && *config != '\0' ? config
                             : home != nullptr && *home != '\0'   ? std::string(home) + "/.config"
                                                                  : "";
  return folder.empty() ? "" : folder + "/starling/profiles.toml";
}

Expected<Profiles> read_profiles() {
  const std::string path = profiles_path();
  Profiles profiles;
  if (std::error_code ignored; !std::filesystem::exists(path, ignored)) {
    return profiles;
  }
  try {
    for (const auto& [name, section] : toml::parse_file(path)) {
      auto profile = profile_in(section);
      if (!profile) {
        return errors::invalid(
            fmt::format("{}: profile {}: {}", path, name.str(), profile.error().message));
      }
      profiles.emplace(name.str(), std::move(*profile));
    }
  } catch (const toml::parse_error& error) {
    return errors::invalid(
        fmt::format("{}:{}: {}", path, error.source().begin.line, error.description()));
  }
  return profiles;
}

Expected<void> write_profiles(const Profiles& profiles) {
  const std::string path = profiles_path();
  if (path.empty()) {
    return errors::conflict("profiles need $HOME or $XDG_CONFIG_HOME");
  }
  toml::table file;
  for (const auto& [name, profile] : profiles) {
    toml::table section;
    for (const auto& [option, value] : profile) {
      section.insert(option.substr(2), value);
    }
    file.insert(name, std::move(section));
  }
  std::ostringstream text;
  text << file << '\n';
  std::error_code error;
  std::filesystem::create_directories(std::filesystem::path(path).parent_path(), error);
  if (!error) {
    const auto written = write_file_atomically(path, text.str(), S_IRUSR | S_IWUSR);
    error = written ? error : written.error();
  }
  if (error) {
    return errors::system(fmt::format("cannot write {}: {}", path, error.message()));
  }
  return {};
}

}  // namespace starling::cli
