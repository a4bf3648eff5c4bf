// TLS of the HTTP listener: its certificates, and its rules for those of clients.
#pragma once

#include <optional>

#include <microhttpd.h>

#include "common/tls/context.h"

namespace starling::http {

struct HttpTls {
  tls::Pems pems;
  tls::Context verifier;  // that of the other ports for clients, so that all have the same rules
  // `required`: /health and /metrics need the certificate of a client. Probes for /livez and
  // /readyz rarely have one.
  tls::Ask clients = tls::Ask::required;
  bool allow_plain = false;
};

// True if the other end has shown the certificate that the rules want. Without TLS there are none.
[[nodiscard]] bool is_certified(MHD_Connection* connection, const std::optional<HttpTls>& tls);

}  // namespace starling::http
