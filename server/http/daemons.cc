#include "server/http/daemons.h"

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <utility>

namespace starling::http {
namespace {

constexpr std::size_t memory_per_connection = 16 << 10;  // longer headers get a 431

// The versions and ciphers of the other listeners.
constexpr const char* tls_priorities =
    "NORMAL:-VERS-ALL:+VERS-TLS1.3:+VERS-TLS1.2:-KX-ALL:+ECDHE-ECDSA:+ECDHE-RSA:-CIPHER-ALL:"
    "+AES-128-GCM:+AES-256-GCM:+CHACHA20-POLY1305:-MAC-ALL:+AEAD";

// Disables the decoding of %XX in paths. No path of this server needs an escape.
size_t leave_escaped(void*, MHD_Connection*, char* text) { return std::strlen(text); }

}  // namespace

bool Daemons::start(std::optional<HttpTls> tls) {
  const auto idle_seconds =
      static_cast<unsigned>(std::max<std::int64_t>(1, options_.request_timeout.count() / 1000));
  auto daemon = std::make_unique<Daemon>();
  daemon->tls = std::move(tls);
  std::vector<MHD_OptionItem> more;
  if (daemon->tls) {
    const auto add_text = [&](MHD_OPTION option, const char* text) {
      more.push_back({option, 0, const_cast<char*>(text)});
    };
    add_text(MHD_OPTION_HTTPS_MEM_CERT, daemon->tls->pems.certificate.c_str());
    add_text(MHD_OPTION_HTTPS_MEM_KEY, daemon->tls->pems.key.c_str());
    add_text(MHD_OPTION_HTTPS_PRIORITIES, tls_priorities);
    if (daemon->tls->clients != tls::Ask::never) {
      add_text(MHD_OPTION_HTTPS_MEM_TRUST, daemon->tls->pems.authority.c_str());
    }
  }
  more.push_back({MHD_OPTION_END, 0, nullptr});
  const unsigned flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME |
                         (daemon->tls ? unsigned{MHD_USE_TLS} : 0U);
  void* const context = options_.context;
  daemon->handle =
      MHD_start_daemon(flags, 0, nullptr, nullptr, options_.on_request, context,       //
                       MHD_OPTION_ARRAY, more.data(),                                  //
                       MHD_OPTION_CONNECTION_LIMIT, options_.connections,              //
                       MHD_OPTION_CONNECTION_MEMORY_LIMIT, memory_per_connection,      //
                       MHD_OPTION_CONNECTION_TIMEOUT, idle_seconds,                    //
                       MHD_OPTION_STRICT_FOR_CLIENT, 1,                                //
                       MHD_OPTION_UNESCAPE_CALLBACK, &leave_escaped, nullptr,          //
                       MHD_OPTION_NOTIFY_COMPLETED, options_.on_completed, context,    //
                       MHD_OPTION_NOTIFY_CONNECTION, options_.on_connection, context,  //
                       MHD_OPTION_END);
  if (daemon->handle == nullptr) {
    return false;
  }
  daemons_.push_back(std::move(daemon));
  return true;
}

void Daemons::renew_certificates(HttpTls tls) {
  const std::size_t old = daemons_.size();
  if (start(std::move(tls))) {
    for (std::size_t i = 0; i < old; ++i) {
      daemons_[i]->retired = daemons_[i]->retired || daemons_[i]->tls;
    }
  }
}

void Daemons::stop() {
  for (const auto& daemon : std::exchange(daemons_, {})) {
    MHD_stop_daemon(daemon->handle);
  }
}

bool Daemons::add(const TlsDetector::Arrival& arrival) {
  for (const auto& daemon : daemons_) {
    if (!daemon->retired && daemon->tls.has_value() == arrival.speaks_tls) {
      MHD_add_connection(daemon->handle, arrival.socket,
                         reinterpret_cast<const sockaddr*>(&arrival.address), arrival.address_size);
      return true;
    }
  }
  return false;
}

void Daemons::add_events(std::vector<pollfd>& events) const {
  for (const auto& daemon : daemons_) {
    events.push_back(
        {MHD_get_daemon_info(daemon->handle, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd, POLLIN, 0});
  }
}

int Daemons::wait_ms(int longest_ms) const {
  int wait = longest_ms;
  for (const auto& daemon : daemons_) {
    MHD_UNSIGNED_LONG_LONG library_ms = 0;
    if (MHD_get_timeout(daemon->handle, &library_ms) == MHD_YES &&
        (wait < 0 || library_ms < static_cast<unsigned>(wait))) {
      wait = static_cast<int>(library_ms);
    }
  }
  return wait;
}

void Daemons::run() {
  for (const auto& daemon : daemons_) {
    MHD_run(daemon->handle);
  }
  end_retired();
}

void Daemons::end_retired() {
  std::erase_if(daemons_, [](const auto& daemon) {
    if (!daemon->retired ||
        MHD_get_daemon_info(daemon->handle, MHD_DAEMON_INFO_CURRENT_CONNECTIONS)->num_connections >
            0) {
      return false;
    }
    MHD_stop_daemon(daemon->handle);
    return true;
  });
}

}  // namespace starling::http
