// The command profile: saves, lists and removes connection profiles.
#include <algorithm>
#include <filesystem>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/profiles.h"

namespace starling::cli {
namespace {

void list_profiles(const Globals& globals, const Profiles& profiles) {
  for (const auto& [name, profile] : profiles) {
    nlohmann::ordered_json json{{"name", name}};
    std::string line = styled(Style::bold, escaped(name));
    for (const auto& [option, value] : profile) {
      json[option.substr(2)] = value;
      line += fmt::format(" {} {}", option, escaped(value));
    }
    print_line(globals.json ? json_line(json) : line);
  }
}

// Paths become absolute, so that the profile works in every directory.
Profile profile_of_call(const Invocation& call) {
  Profile profile;
  for (const std::string_view option : profile_options) {
    if (const std::string value = call.option(option); !value.empty()) {
      const bool is_path = option != "--node" && option != "--user";
      profile.emplace(
          option, is_path ? std::filesystem::absolute(value).lexically_normal().string() : value);
    }
  }
  return profile;
}

}  // namespace

int run_profile(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto refuse = [&](int exit, const std::string& what) {
    Failure failure = usage_failure("profile: " + what, "kvctl help profile");
    failure.exit = exit;
    return fail(globals, failure);
  };
  const std::string& action = call.args.front();
  const bool has_name = call.args.size() == 2 && !call.args.back().empty();
  if (has_name ? action != "save" && action != "remove" : action != "list") {
    return refuse(exit_usage, "requires list, save NAME or remove NAME");
  }
  auto profiles = read_profiles();
  if (!profiles) {
    return refuse(exit_failed, profiles.error().message);
  }
  if (action == "list") {
    list_profiles(globals, *profiles);
    return exit_ok;
  }
  const std::string& name = call.args.back();
  if (action == "save" && !call.has("--node")) {
    return refuse(exit_usage, "save requires --node, and the options of TLS and login");
  }
  for (const auto& [option, value] : call.options) {
    if (action == "save" && option != "--output" &&
        std::ranges::count(profile_options, option) == 0) {
      return refuse(exit_usage, "a profile cannot hold " + option);
    }
  }
  if (action == "save") {
    (*profiles)[name] = profile_of_call(call);
  } else if (profiles->erase(name) == 0) {
    return refuse(exit_not_found, fmt::format("there is no profile '{}'", name));
  }
  const auto written = write_profiles(*profiles);
  return written ? exit_ok : refuse(exit_failed, written.error().message);
}

}  // namespace starling::cli
