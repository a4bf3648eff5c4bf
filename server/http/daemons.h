// The daemons of libmicrohttpd behind the HTTP listener, without threads of their own.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <poll.h>
#include <vector>

#include <microhttpd.h>

#include "server/http/http_tls.h"
#include "server/http/tls_detector.h"

namespace starling::http {

// One daemon serves connections with TLS, another one those without. New certificates need a new
// daemon; the old one ends with its last connection.
// Runs on: the HTTP thread.
class Daemons {
 public:
  struct Options {
    std::chrono::milliseconds request_timeout{};
    unsigned connections = 0;  // of each daemon
    // The library calls these with `context`.
    void* context = nullptr;
    MHD_AccessHandlerCallback on_request = nullptr;
    MHD_RequestCompletedCallback on_completed = nullptr;
    MHD_NotifyConnectionCallback on_connection = nullptr;
  };

  explicit Daemons(const Options& options) : options_(options) {}
  Daemons(const Daemons&) = delete;
  Daemons& operator=(const Daemons&) = delete;
  ~Daemons() { stop(); }

  // False if the library refuses, for example because of the certificate.
  [[nodiscard]] bool start(std::optional<HttpTls> tls);
  // New connections use these certificates. If the library refuses them, the old ones stay.
  void renew_certificates(HttpTls tls);
  // Closes all connections.
  void stop();

  // False if no daemon speaks TLS, or if none speaks without, as this connection does.
  [[nodiscard]] bool add(const TlsDetector::Arrival& arrival);
  void add_events(std::vector<pollfd>& events) const;
  // The time after which `run` has to be called, if it is less than `longest_ms`; -1: no limit.
  [[nodiscard]] int wait_ms(int longest_ms) const;
  void run();

 private:
  struct Daemon {
    MHD_Daemon* handle = nullptr;
    std::optional<HttpTls> tls;  // the library keeps pointers to the certificates
    bool retired = false;        // its certificates are old
  };

  void end_retired();

  Options options_;
  std::vector<std::unique_ptr<Daemon>> daemons_;
};

}  // namespace starling::http
