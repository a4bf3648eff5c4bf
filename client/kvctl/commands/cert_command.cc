// kvctl cert: a CA and certificates for people without a PKI.
#include <algorithm>
#include <chrono>
#include <filesystem>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/certificate_files.h"
#include "client/kvctl/commands/command_table.h"
#include "common/error.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using std::chrono::days;
using std::chrono::sys_seconds;

constexpr days ca_lifetime{3650};
constexpr const char* first_client = "client";  // of `kvctl cert setup`

int cert_failure(const Globals& globals, int exit, std::string what, std::string advice = {}) {
  return fail(globals, {.exit = exit,
                        .code = exit == exit_usage ? "usage" : "failed",
                        .what = "cert: " + std::move(what),
                        .where = {},
                        .cause = {},
                        .advice = std::move(advice)});
}

// The name is that of a directory, too.
bool is_owner_name(const std::string& name) {
  return !name.empty() && name.size() <= 64 && name.front() != '.' &&
         std::ranges::all_of(name, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  c == '.' || c == '-' || c == '_';
         });
}

std::string day(sys_seconds time) { return fmt::format("{:%F}", fmt::gmtime(time)); }

void print_certificate(const Globals& globals, const std::string& path,
                       const tls::Certificate& certificate) {
  const auto left = std::chrono::floor<days>(certificate.ends - std::chrono::system_clock::now());
  if (globals.json) {
    std::vector<std::string> names;
    for (const std::string& name : certificate.names) {
      names.push_back(json_bytes(name));
    }
    print_line(fmt::format(
        R"({{"file":{},"subject":{},"issuer":{},"names":[{}],"authority":{},"begins":"{}","ends":"{}","days_left":{}}})",
        json_bytes(path), json_bytes(certificate.subject), json_bytes(certificate.issuer),
        fmt::join(names, ","), certificate.is_authority, day(certificate.begins),
        day(certificate.ends), left.count()));
    return;
  }
  print_line(fmt::format("{}: {}{}", escaped(path), escaped(certificate.subject),
                         certificate.is_authority ? ", a CA" : ""));
  if (!certificate.names.empty()) {
    print_line(
        fmt::format("  names:  {}", escaped(fmt::format("{}", fmt::join(certificate.names, " ")))));
  }
  print_line(fmt::format("  signed: by {}", escaped(certificate.issuer)));
  print_line(fmt::format("  valid:  {} to {}, {}", day(certificate.begins), day(certificate.ends),
                         left.count() < 0 ? "expired" : fmt::format("{} days left", left.count())));
}

struct WrittenPath {
  std::string path;
  std::string_view purpose{};
};

// {"paths":["certs/ca.crt","certs/ca.key"]}, or a line for each path.
int print_paths(const Globals& globals, const std::vector<WrittenPath>& written) {
  std::vector<std::string> paths;
  for (const auto& [path, purpose] : written) {
    if (globals.json) {
      paths.push_back(json_bytes(path));
    } else {
      print_line(purpose.empty() ? path : fmt::format("{}  {}", path, purpose));
    }
  }
  if (globals.json) {
    print_line(fmt::format(R"({{"paths":[{}]}})", fmt::join(paths, ",")));
  }
  return exit_ok;
}

int show_certificates(const Globals& globals, const std::vector<std::string>& files) {
  if (files.empty()) {
    return cert_failure(globals, exit_usage, "FILE is missing", "kvctl cert show certs/a/tls.crt");
  }
  for (const std::string& path : files) {
    const auto text = read_whole(path);
    const auto found =
        text ? tls::read_certificates(*text) : Expected<std::vector<tls::Certificate>>{};
    if (!text || !found) {
      return cert_failure(globals, exit_failed,
                          text ? path + ": " + found.error().message : text.error().message);
    }
    for (const tls::Certificate& certificate : *found) {
      print_certificate(globals, path, certificate);
    }
  }
  return exit_ok;
}

// The files of a whole cluster and of its first client. An CA and a password that are there
// stay, so a container can run this at every start.
Expected<void> write_cluster(const std::filesystem::path& directory, const std::string& cluster,
                             days life, const std::vector<std::string>& nodes) {
  if (!std::filesystem::exists(directory / "ca.crt")) {
    TRY(write_ca(directory, cluster, ca_lifetime));
  }
  for (const std::string& node : nodes) {
    const tls::Request request{
        .name = node, .names = names_of_node(directory, node, cluster, {}), .life = life};
    TRY(write_certificate(directory, request));
  }
  const tls::Request client{.name = first_client, .names = {}, .life = life};
  TRY(write_certificate(directory, client));
  TRY(write_browser_file(directory / first_client));
  return write_password(directory / first_client / "password");
}

int set_up_cluster(const Globals& globals, const std::string& directory, const std::string& cluster,
                   days life, const std::vector<std::string>& nodes) {
  const auto is_node = [](const std::string& name) {
    return is_owner_name(name) && name != first_client;
  };
  if (nodes.empty() || !std::ranges::all_of(nodes, is_node)) {
    return cert_failure(globals, exit_usage,
                        "setup requires the --name of every node; 'client' is that of the client",
                        "kvctl cert setup a b c");
  }
  if (auto written = write_cluster(directory, cluster, life, nodes); !written) {
    return cert_failure(globals, exit_failed, written.error().message);
  }
  std::vector<WrittenPath> paths;
  for (const std::string& node : nodes) {
    paths.push_back({directory + "/" + node, "for this node"});
  }
  paths.push_back({directory + "/" + first_client, "for clients, with the password"});
  return print_paths(globals, paths);
}

int sign(const Globals& globals, const std::string& directory, const tls::Request& request,
         bool for_browser) {
  if (const auto written = write_certificate(directory, request); !written) {
    return cert_failure(globals, exit_failed, written.error().message);
  }
  const std::string own = directory + "/" + request.name;
  if (!for_browser) {
    return print_paths(globals, {{own + "/tls.crt"}, {own + "/tls.key"}, {own + "/ca.crt"}});
  }
  if (const auto written = write_browser_file(own); !written) {
    return cert_failure(globals, exit_failed, written.error().message);
  }
  return print_paths(globals, {{own + "/browser.p12", "import it as your certificate"},
                               {own + "/browser.password", "the import asks for this password"},
                               {own + "/ca.crt", "import it as a CA for web sites"}});
}

}  // namespace

int run_cert(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const std::string& action = call.args.front();
  const std::vector<std::string> rest(call.args.begin() + 1, call.args.end());
  if (action == "show") {
    return show_certificates(globals, rest);
  }
  const std::string directory = call.option("--dir", "certs");
  const std::string cluster = call.option("--cluster", cluster_of_ca(directory));
  const auto life = parse_count(
      call.option("--days", action == "new" ? std::to_string(ca_lifetime.count()) : "365"));
  if (!life || *life < 1 || *life > 36'500) {
    return cert_failure(globals, exit_usage, "--days requires a number from 1 to 36500");
  }
  if (!is_owner_name(cluster)) {
    return cert_failure(globals, exit_usage, "--cluster requires a cluster name, as for kvd");
  }
  if (action == "new") {
    if (!rest.empty()) {
      return cert_failure(globals, exit_usage, "new takes no name; it makes the CA",
                          "kvctl cert new, then kvctl cert sign NAME HOST");
    }
    if (auto made = write_ca(directory, cluster, days(*life)); !made) {
      return cert_failure(globals, exit_failed, made.error().message, "choose another --dir");
    }
    return print_paths(globals,
                       {{directory + "/ca.crt", "for every node and client"},
                        {directory + "/ca.key", "signs certificates: keep it off the nodes"}});
  }
  if (action == "setup") {
    return set_up_cluster(globals, directory, cluster, days(*life), rest);
  }
  if (action != "sign") {
    return cert_failure(globals, exit_usage, "there is no '" + action + "'",
                        "new, sign, setup or show");
  }
  if (rest.empty() || !is_owner_name(rest.front())) {
    return cert_failure(globals, exit_usage, "sign requires the --name of a node, or of a client",
                        "kvctl cert sign a 10.0.0.1");
  }
  tls::Request request{
      .name = rest.front(), .names = {rest.begin() + 1, rest.end()}, .life = days(*life)};
  if (!call.has("--client") && !call.has("--browser")) {
    if (request.names.empty() && !has_node(directory, request.name)) {
      print_note(
          globals, "cert",
          fmt::format("no host is named, so clients accept this certificate only at localhost "
                      "or under the name {0}; for another host: kvctl cert sign {0} HOST",
                      request.name));
    }
    request.names = names_of_node(directory, request.name, cluster, request.names);
  } else if (tls::names_cluster(rest, cluster)) {
    return cert_failure(
        globals, exit_usage,
        "a client must not have the name of the cluster, since it would pass for a node");
  } else if (has_node(directory, request.name)) {
    return cert_failure(globals, exit_usage,
                        fmt::format("{}/{} has the certificate of a node", directory, request.name),
                        "choose another name for the client");
  }
  return sign(globals, directory, request, call.has("--browser"));
}

}  // namespace starling::cli
