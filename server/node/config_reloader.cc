#include "server/node/config_reloader.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <utility>

#include "server/runtime/host.h"
#include "server/runtime/service_manager.h"

namespace starling {

ConfigReloader::ConfigReloader(NodeResources& node, Driver& driver, Listeners& listeners)
    : node_(node), listeners_(listeners) {
  node.live_config.on_change([this, &driver] {
    update_core();
    driver.change_sync(node_.config.sync);
    listeners_.apply_config();
  });
  update_core();
}

void ConfigReloader::watch_signal() {
  if (node_.tls || !node_.config.file.empty()) {
    signal_.add(SIGHUP);
    await_signal();
    hold_back_signal(SIGHUP, false);
  }
}

void ConfigReloader::await_signal() {
  signal_.async_wait([this](std::error_code error, int) {
    if (error) {
      return;
    }
    tell_service_manager("RELOADING=1");
    node_.live_config.reload();
    if (node_.tls && node_.tls->reload()) {
      apply_certificates();
    }
    tell_service_manager("READY=1");
    await_signal();
  });
}

void ConfigReloader::after_second() {
  if (!node_.tls) {
    return;
  }
  if (node_.tls->poll()) {
    apply_certificates();
  }
  const std::chrono::seconds unix_time(node_.events.loop.now().unix_ms / 1000);
  auto warnings =
      node_.tls->warnings(std::chrono::sys_seconds(unix_time), !node_.view().peers.empty());
  if (warnings == certificate_warnings_) {
    return;
  }
  for (const std::string& warning : warnings) {
    if (std::ranges::count(certificate_warnings_, warning) == 0) {
      node_.log.warning(warning);
    }
  }
  certificate_warnings_ = std::move(warnings);
  update_core();
}

void ConfigReloader::apply_certificates() {
  update_core();
  listeners_.apply_certificates();
  if (node_.http) {
    node_.http->set_tls(*node_.http_tls());
  }
}

void ConfigReloader::update_core() {
  replica::RunningSettings settings = running_settings(node_.config);
  if (node_.tls) {
    settings.certificate_warnings = certificate_warnings_;
    const auto ends = node_.tls->expiries().front().expiry.time_since_epoch();
    settings.certificate_ends_ms =
        static_cast<std::uint64_t>(std::chrono::milliseconds(ends).count());
  }
  node_.core->change(settings);
}

}  // namespace starling
