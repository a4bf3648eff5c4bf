// Changes of a running node: its certificates, and settings from the configuration file or CONFIG
// SET.
#include <chrono>
#include <string_view>
#include <utility>
#include <vector>

#include "server/config/config_rewrite.h"
#include "server/http/pages.h"
#include "server/node/node_impl.h"
#include "server/runtime/service_manager.h"

namespace starling {
namespace {

std::string_view find_text(const GivenValues& given, std::string_view flag) {
  const auto found = given.find(flag);
  return found == given.end() ? std::string_view() : found->second.text;
}

std::vector<std::string> security_files_of(const Config& config) {
  const TlsConfig tls = config.tls.value_or(TlsConfig());
  return {config.acl_file, config.default_password_file, tls.certificate, tls.key, tls.authority};
}

}  // namespace

// ---------------------------------------------------------------- certificates

// Connections that are open keep the certificates with which they began.
void Node::Impl::use_certificates() {
  if (!tls_files) {
    return;
  }
  core->change(settings());
  const TlsFiles::Doors& ports = tls_files->ports();
  for (const auto& [acceptor, rules] :
       {std::pair{&client_acceptor, &ports.client}, std::pair{&resp_acceptor, &ports.resp},
        std::pair{&peer_acceptor, &ports.peer}}) {
    if (*acceptor) {
      (*acceptor)->set_tls(tls_loop, *rules);
    }
  }
}

void Node::Impl::check_certificates() {
  if (tls_files->look()) {
    renew_certificates();
  }
  const replica::Now now = loop.now();
  auto warnings =
      tls_files->warnings(std::chrono::sys_seconds(std::chrono::seconds(now.unix_ms / 1000)),
                          !core->view(now).peers.empty());
  if (warnings == certificate_warnings) {
    return;
  }
  for (const std::string& warning : warnings) {
    if (std::ranges::count(certificate_warnings, warning) == 0) {
      log.warning(warning);
    }
  }
  certificate_warnings = std::move(warnings);
  core->change(settings());
}

replica::RunningSettings Node::Impl::settings() const {
  replica::RunningSettings settings = running_settings(config);
  if (tls_files) {
    settings.certificate_warnings = certificate_warnings;
    const auto ends = tls_files->expiries().front().expiry.time_since_epoch();
    settings.certificate_ends_ms =
        static_cast<std::uint64_t>(std::chrono::milliseconds(ends).count());
  }
  return settings;
}

void Node::Impl::renew_certificates() {
  use_certificates();
  if (http) {
    http->set_tls(*http_tls());
  }
}

std::optional<http::HttpTls> Node::Impl::http_tls() const {
  if (!tls_files) {
    return std::nullopt;
  }
  return http::HttpTls{.pems = tls_files->ports().pems,
                       .verifier = tls_files->ports().client->context,
                       .clients = config.tls->clients,
                       .allow_plain = config.tls->allow_plain};
}

// ---------------------------------------------------------------- new settings

void Node::Impl::watch_reloads() {
  reloads.async_wait([this](std::error_code error, int) {
    if (!error) {
      reload();
      watch_reloads();
    }
  });
}

void Node::Impl::reload() {
  tell_service_manager("RELOADING=1");
  if (!config.file.empty()) {
    read_config_again();
  }
  if (tls_files && tls_files->reload()) {
    renew_certificates();
  }
  tell_service_manager("READY=1");
}

void Node::Impl::read_config_again() {
  auto wanted = parse_command_line(config.args, {host_name(), system_memory_bytes});
  if (wanted) {
    pending_security_files.clear();
    if (security_files_of(*wanted) != security_files_of(config)) {
      pending_security_files =
          config.file.string() +
          " names other files for users or TLS than this node uses; restart the node";
      log.warning("a security file is not in force", {{"problem", pending_security_files}});
    }
    unsaved_settings.clear();
    take_over(std::move(*wanted));
  } else {
    const std::string& text = wanted.error().text;  // the other lines are for the terminal
    log.error("the configuration file has a mistake; the node goes on with its present settings",
              {{"error", text.substr(0, text.find('\n'))}});
  }
}

std::expected<void, std::string> Node::Impl::change(const NewOptions& options) {
  auto wanted = configure(with_options(config.given, options), {host_name(), system_memory_bytes});
  if (!wanted) {
    return std::unexpected(wanted.error());
  }
  unsaved_settings = with_options(std::move(unsaved_settings), options);
  take_over(std::move(*wanted));
  return {};
}

std::expected<void, std::string> Node::Impl::rewrite_config() {
  if (config.file.empty()) {
    return resp::Backend::rewrite_config();
  }
  auto written = rewrite_config_file(config, {host_name(), system_memory_bytes}, unsaved_settings);
  if (written) {
    unsaved_settings.clear();
  }
  return written;
}

// Takes the settings that can change while the node runs, and names the others in the log.
void Node::Impl::take_over(Config wanted) {
  std::string changed;
  std::string after_restart;
  for (const Flag& flag : flags()) {
    const std::string_view text = find_text(wanted.given, flag.name);
    if (text == find_text(config.given, flag.name)) {
      continue;
    }
    std::string& list = flag.kind == Flag::Kind::while_running ? changed : after_restart;
    list += (list.empty() ? "" : " ") + std::string(flag.name.substr(2));
    if (flag.kind == Flag::Kind::while_running) {
      if (auto value = wanted.given.extract(std::string(flag.name))) {
        config.given.insert_or_assign(value.key(), std::move(value.mapped()));
      } else {
        config.given.erase(std::string(flag.name));
      }
    }
  }
  config.sync = wanted.sync;
  config.max_clients = wanted.max_clients;
  config.output_limit_bytes = wanted.output_limit_bytes;
  config.refuse_overload = wanted.refuse_overload;
  config.log_budget_bytes = wanted.log_budget_bytes;
  config.away_limit_hours = wanted.away_limit_hours;
  config.expiry_wait_seconds = wanted.expiry_wait_seconds;
  config.redis = std::move(wanted.redis);

  core->change(settings());
  driver->change_sync(config.sync);
  const std::size_t clients = share_files(open_files_limit, config.max_clients).clients;
  client_door->change_limits(clients, config.output_limit_bytes);
  resp_door->change_limits(clients, config.output_limit_bytes);
  resp::use_settings(resp_door->server(), config.redis);
  set_overload_mode();
  log.info("new settings", {{"changed", changed}, {"after_restart", after_restart}});
}

void Node::Impl::set_overload_mode() {
  client_door->load_shedder().allow(config.refuse_overload);
  resp_door->server().load_shedder().allow(config.refuse_overload);
}

}  // namespace starling
