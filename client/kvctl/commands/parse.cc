#include "client/kvctl/commands/parse.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>
#include <cstdlib>

#include <CLI/CLI.hpp>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/password.h"
#include "client/kvctl/base/trace.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/profiles.h"
#include "common/text/nearest.h"
#include "common/try.h"

namespace starling::cli {
namespace {

// The prefix of arguments that CLI11 must not take for options, whatever they look like.
constexpr char marker = '\x01';

bool is_negative_number(std::string_view arg) {
  return arg.size() > 1 && arg[0] == '-' && std::isdigit(static_cast<unsigned char>(arg[1])) != 0;
}

std::vector<std::string_view> spellings(std::string_view name) {
  const auto comma = name.find(',');
  if (comma == std::string_view::npos) {
    return {name};
  }
  return {name.substr(0, comma), name.substr(comma + 1)};
}

std::string long_name(const OptionSpec& option) {
  return std::string(spellings(option.name).back());
}

const OptionSpec* find_option(std::span<const OptionSpec> options, std::string_view arg) {
  for (const OptionSpec& option : options) {
    for (const std::string_view spelling : spellings(option.name)) {
      if (arg == spelling) {
        return &option;
      }
    }
  }
  return nullptr;
}

// Returns the index of the first word that is neither an option nor the value of one.
std::optional<std::size_t> find_command_word(const std::vector<std::string>& args) {
  for (std::size_t i = 0; i < args.size(); ++i) {
    if (args[i].empty() || args[i][0] != '-') {
      return i;
    }
    const OptionSpec* option = find_option(global_options(), args[i]);
    if (option != nullptr && !option->value.empty()) {
      ++i;
    }
  }
  return std::nullopt;
}

std::vector<std::string> split(const std::string& text) {
  std::vector<std::string> parts;
  std::size_t begin = 0;
  while (begin <= text.size()) {
    const std::size_t end = std::min(text.find(',', begin), text.size());
    if (end > begin) {
      parts.push_back(text.substr(begin, end - begin));
    }
    begin = end + 1;
  }
  return parts;
}

// Any of the three files turns TLS on.
std::optional<std::string> fill_tls(const Invocation& call, std::optional<Tls>& tls) {
  const auto file = [&](const char* option, const char* variable) {
    const char* from_environment = std::getenv(variable);
    return call.option(option, from_environment == nullptr ? "" : from_environment);
  };
  Tls files{.authority = file("--tls-ca", "KVCTL_TLS_CA"),
            .certificate = file("--tls-cert", "KVCTL_TLS_CERT"),
            .key = file("--tls-key", "KVCTL_TLS_KEY")};
  if (files.certificate.empty() != files.key.empty()) {
    return "--tls-cert and --tls-key must be given together";
  }
  if (!files.authority.empty() || !files.certificate.empty()) {
    warn_of_open_file(files.key);
    tls = std::move(files);
  }
  return std::nullopt;
}

bool needs_no_node(const CommandSpec& command) {
  constexpr auto local =
      std::to_array<std::string_view>({"cert", "completion", "demo", "help", "profile", "version"});
  return std::ranges::count(local, command.name) > 0;
}

// Adds the options that the command line lacks. The profile "default" stays away from a node that
// the user names, which may be of another cluster.
std::optional<std::string> add_profile(Invocation& call) {
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    return std::string(value == nullptr ? "" : value);
  };
  const std::string name = call.option("--profile", variable("KVCTL_PROFILE"));
  const bool is_named = !name.empty() || call.has("--profile");
  if (needs_no_node(*call.command) ||
      (!is_named && (call.has("--node") || !variable("KVCTL_NODE").empty()))) {
    return std::nullopt;
  }
  const auto profiles = read_profiles();
  if (!profiles) {
    return profiles.error().message;
  }
  if (const auto found = profiles->find(is_named ? name : "default"); found != profiles->end()) {
    Profile profile = found->second;
    if (call.has("--user") && call.option("--user") != profile["--user"]) {
      profile.erase("--password-file");  // of another user
    }
    call.options.merge(profile);
  } else if (is_named) {
    return "there is no profile '" + name + "'; `kvctl profile list` shows all";
  }
  return std::nullopt;
}

std::optional<std::string> fill_user(const Invocation& call, Globals& globals) {
  if (needs_no_node(*call.command)) {
    return std::nullopt;
  }
  const auto given = [&](const char* option, const char* variable) {
    const char* from_environment = std::getenv(variable);
    return call.option(option, from_environment == nullptr ? "" : from_environment);
  };
  globals.user = given("--user", "KVCTL_USER");
  const std::string file = given("--password-file", "KVCTL_PASSWORD_FILE");
  if (globals.user.empty()) {
    if (file.empty()) {
      return std::nullopt;
    }
    globals.user = "default";
  }
  auto password = read_password(file, globals.user);
  if (!password) {
    return std::move(password.error().message);
  }
  globals.password = std::move(*password);
  return std::nullopt;
}

std::optional<std::string> fill_output(const Invocation& call, Globals& globals) {
  if (call.has("--output")) {
    const std::string output = call.option("--output");
    if (output != "text" && output != "json") {
      return "--output is text or json, not '" + output + "'";
    }
    globals.json = output == "json";
  }
  globals.raw = globals.raw || call.has("--raw");
  if (!call.has("--db")) {
    return std::nullopt;
  }
  const std::string db = call.option("--db");
  if (call.command->name == "import" && db.contains(':')) {
    return std::nullopt;  // `--db 3:0` is a choice of the import
  }
  const auto [end, error] = std::from_chars(db.data(), db.data() + db.size(), globals.db);
  if (error != std::errc{} || end != db.data() + db.size()) {
    return "--db requires a number from 0 to 255, not '" + db + "'";
  }
  return std::nullopt;
}

// The options for a line of a shell.
std::optional<std::string> fill_from_shell(const Invocation& call, const Globals& shell,
                                           Globals& globals) {
  for (const char* option : {"--node", "--profile", "--timeout", "--user", "--password-file",
                             "--tls-ca", "--tls-cert", "--tls-key"}) {
    if (call.has(option)) {
      return std::string(option) +
             " must be given to `kvctl shell` itself, which keeps its connection";
    }
  }
  globals = shell;
  return fill_output(call, globals);
}

std::optional<std::string> fill_globals(const Invocation& call, Globals& globals) {
  const char* from_environment = std::getenv("KVCTL_NODE");
  const std::string of_environment = from_environment == nullptr ? "" : from_environment;
  const std::string nodes = call.option("--node", of_environment);
  const std::string source = call.has("--node") ? "--node" : "KVCTL_NODE";
  globals.nodes = split(nodes);
  if (globals.nodes.empty() && !call.has("--node") && nodes.empty()) {
    globals.nodes = {"127.0.0.1:7001"};
  }
  if (globals.nodes.empty()) {  // probably an environment variable that is not set
    return source + " requires host:port, as 127.0.0.1:7001, not '" + nodes + "'";
  }
  for (const std::string& node : globals.nodes) {
    const auto colon = node.rfind(':');
    const auto port = colon == std::string::npos
                          ? std::nullopt
                          : parse_count(std::string_view(node).substr(colon + 1));
    if (colon == 0 || !port || *port < 1 || *port > 65'535) {
      return source + " requires host:port, as 127.0.0.1:7001, not '" + node + "'";
    }
    const std::string_view host = std::string_view(node).substr(0, colon);
    if (host.contains(':') && !(host.starts_with('[') && host.ends_with(']'))) {
      return source + " requires brackets around an IPv6 address, as [::1]:7001, not '" + node +
             "'";
    }
  }
  if (auto wrong = fill_output(call, globals)) {
    return wrong;
  }
  if (call.has("--timeout")) {
    globals.timeout = parse_duration(call.option("--timeout"));
    if (!globals.timeout) {
      return "--timeout requires a time such as 10s or 500ms, not '" + call.option("--timeout") +
             "'";
    }
  }
  if (auto wrong = fill_tls(call, globals.tls)) {
    return wrong;
  }
  if (call.has("--trace")) {
    auto trace = trace_of_command();
    if (!trace) {
      return std::move(trace.error().message);
    }
    globals.trace = std::move(*trace);
  }
  return fill_user(call, globals);
}

// Users of redis-cli and of databases try these.
bool is_password_option(std::string_view arg) {
  const std::string_view name = arg.substr(0, arg.find('='));
  return name == "--password" || name == "--pass";
}

bool is_address_option(std::string_view arg) {
  static constexpr std::array<std::string_view, 6> names{"-s",     "--server", "-p",
                                                         "--port", "--host",   "--addr"};
  return std::ranges::find(names, arg.substr(0, arg.find('='))) != names.end();
}

// True for `-x` and `--xyz`, but not for a short option with its value, as `-nhost:7001`.
bool is_unknown_option(const std::string& arg) {
  const std::string name = arg.substr(0, arg.find('='));
  return arg.starts_with('-') && (arg.starts_with("--") || arg.size() == 2) &&
         find_option(global_options(), name) == nullptr;
}

std::string unknown_option(const std::string& arg, const CommandSpec* command) {
  if (is_password_option(arg)) {
    return "a password on the command line could be read by others: use --password-file or "
           "$KVCTL_PASSWORD, or type it when kvctl asks";
  }
  if (is_address_option(arg)) {
    return "unknown option '" + arg +
           "'; --node HOST:PORT names the node, with its port for "
           "native clients";
  }
  std::vector<std::string> names;
  for (const OptionSpec& option : global_options()) {
    names.push_back(long_name(option));
  }
  if (command != nullptr) {
    for (const OptionSpec& option : command->options) {
      names.push_back(long_name(option));
    }
  }
  const std::string near = nearest(arg.substr(0, arg.find('=')), names);
  return "unknown option '" + arg + "'" +
         (near.empty() ? "; put -- before arguments that begin with a dash"
                       : "; did you mean " + near + "?");
}

// True for an option that chooses what the command works on, so that a dropped value would go
// unnoticed. Options of the connection may still override those of an alias.
bool must_be_given_once(const CommandSpec* command, const std::string& name) {
  if (command == nullptr || !command->takes_options_once) {
    return false;
  }
  const OptionSpec* own = find_option(command->options, name);
  return own == nullptr ? name == "--db" : !own->value.empty();
}

// The functions named `take_` fill a part of `call`, and return the problem if there is one.

// Removes the name of the command from `args`.
std::optional<std::string> take_command(std::vector<std::string>& args, Invocation& call) {
  const auto word = find_command_word(args);
  if (!word) {
    return std::nullopt;
  }
  const std::string name = args[*word];
  call.command = find_command(name);
  if (call.command == nullptr && *word > 0 && is_unknown_option(args[*word - 1])) {
    return unknown_option(args[*word - 1], nullptr);
  }
  if (call.command == nullptr) {
    const std::string near = likely_command(name);
    return "there is no command '" + name + "'; " +
           (near.empty() ? "" : "did you mean " + near + "? ") + "`kvctl redis " + name +
           " ...` sends a Redis command";
  }
  args.erase(args.begin() + static_cast<std::ptrdiff_t>(*word));
  if (call.command->takes_all && *word < args.size() && args[*word] != "--help" &&
      args[*word] != "-h") {
    args.insert(args.begin() + static_cast<std::ptrdiff_t>(*word), "--");
  }
  return std::nullopt;
}

// CLI11 parses only the options. All other arguments get the marker, so that it never looks for
// options in them.
std::vector<std::string> with_markers(std::vector<std::string> args) {
  std::vector<std::string> marked;
  bool only_arguments = false;
  for (std::string& arg : args) {
    if (!only_arguments && arg == "--") {
      only_arguments = true;
    } else if (only_arguments || is_negative_number(arg) || (!arg.empty() && arg[0] == marker)) {
      marked.push_back(marker + arg);
    } else {
      marked.push_back(std::move(arg));
    }
  }
  return marked;
}

Expected<void> take_arguments(std::vector<std::string> marked, Invocation& call) {
  for (std::string& arg : marked) {
    if (!arg.empty() && arg[0] == marker) {
      call.args.push_back(arg.substr(1));
    } else if (arg.size() > 1 && arg[0] == '-') {
      const auto error = is_password_option(arg) ? errors::invalid : errors::unknown;
      return error(unknown_option(arg, call.command));
    } else {
      call.args.push_back(std::move(arg));
    }
  }
  return {};
}

// Also takes the arguments between the options.
Expected<void> take_options(std::vector<std::string> args, Invocation& call) {
  const CommandSpec* command = call.command;
  CLI::App app;
  app.set_help_flag();
  app.allow_extras();
  std::map<std::string, std::string> values;
  std::vector<std::pair<std::string, CLI::Option*>> known;
  const auto add = [&](const OptionSpec& option) {
    const std::string name = long_name(option);
    CLI::Option* added = option.value.empty()
                             ? app.add_flag(std::string(option.name))
                             : app.add_option(std::string(option.name), values[name]);
    added->take_last();
    known.emplace_back(name, added);
  };
  for (const OptionSpec& option : global_options()) {
    add(option);
  }
  if (command != nullptr) {
    for (const OptionSpec& option : command->options) {
      add(option);
    }
  }

  const std::vector<std::string> marked = with_markers(std::move(args));
  try {
    app.parse(std::vector<std::string>(marked.rbegin(), marked.rend()));
  } catch (const CLI::ParseError& error) {
    return errors::invalid(error.what());
  }
  for (const auto& [name, option] : known) {
    if (option->count() > 1 && must_be_given_once(command, name)) {
      return errors::invalid(std::string(command->name) + ": " + name +
                             " is given more than once; run the command once for each value");
    }
    if (option->count() > 0) {
      std::string value = values[name];
      if (!value.empty() && value[0] == marker) {
        value.erase(0, 1);
      }
      call.options[name] = std::move(value);
    }
  }
  return take_arguments(app.remaining(), call);
}

}  // namespace

std::optional<bool> asks_for_json(const std::vector<std::string>& args) {
  const auto word = find_command_word(args);
  const CommandSpec* command = word ? find_command(args[*word]) : nullptr;
  const std::size_t end = command != nullptr && command->takes_all ? *word : args.size();
  std::optional<bool> json;
  for (std::size_t i = 0; i < end && args[i] != "--"; ++i) {
    if (args[i] == "-o" || args[i] == "--output") {
      json = i + 1 < end && args[i + 1] == "json";
    } else if (args[i].starts_with("-o") || args[i].starts_with("--output=")) {
      json = args[i] == "-ojson" || args[i] == "--output=json";
    }
  }
  return json;
}

Expected<Parsed> parse(std::vector<std::string> args, const std::optional<Globals>& shell) {
  Parsed parsed;
  if (args == std::vector<std::string>{"--version"}) {
    args = {"version"};  // users try `kvctl --version` first
  }
  if (auto wrong = take_command(args, parsed.call)) {
    return errors::invalid(*wrong);
  }
  TRY(take_options(std::move(args), parsed.call));
  const CommandSpec* command = parsed.call.command;
  parsed.help = parsed.call.has("--help");
  if (parsed.help || command == nullptr) {
    return parsed;
  }
  if (auto wrong = shell ? std::nullopt : add_profile(parsed.call)) {
    return errors::invalid(*wrong);
  }
  if (auto wrong = shell ? fill_from_shell(parsed.call, *shell, parsed.globals)
                         : fill_globals(parsed.call, parsed.globals)) {
    return errors::invalid(*wrong);
  }
  const bool value_from_file = parsed.call.has("--file");
  if (auto wrong = check_arguments(*command, parsed.call.args)) {
    return errors::invalid(std::string(command->name) + ": " + *wrong);
  }
  if (command->needs_value() && parsed.call.args.size() + (value_from_file ? 1 : 0) != 2) {
    return errors::invalid(
        std::string(command->name) +
        (value_from_file ? ": give a VALUE or a --file, not both" : ": VALUE is missing"));
  }
  return parsed;
}

}  // namespace starling::cli
