// Connections that speak TLS over another connection.
#pragma once

#include <memory>
#include <string>

#include "common/tls/context.h"
#include "server/net/connection.h"
#include "server/net/tls_loop.h"
#include "server/telemetry/metrics.h"

namespace starling::net {

// How a listener treats its connections. It never changes; a listener gets another one when the
// certificates change.
struct TlsRules {
  tls::Context context;
  Port port = Port::client;  // for the log
  // Connections without TLS are served as well, while TLS is turned on in a running cluster.
  bool allow_plain = false;
  std::string refusal;  // the answer to a connection without TLS, in the protocol of the listener
  Rejections& rejections;
};

// The accepting end. The handler hears nothing until the handshake is finished, and bytes that it
// writes meanwhile wait. A failed handshake is noted in `rejections`, and the handler gets
// `broken`.
[[nodiscard]] std::unique_ptr<Connection> tls_accepted(std::unique_ptr<Connection> connection,
                                                       TlsLoop& loop,
                                                       std::shared_ptr<const TlsRules> rules);

// The connecting end. Calls `secured` of its handler after the handshake. The certificate of the
// other end must fulfil the rules of the context.
[[nodiscard]] std::unique_ptr<Connection> tls_dialed(std::unique_ptr<Connection> connection,
                                                     TlsLoop& loop,
                                                     std::shared_ptr<const TlsRules> rules);

}  // namespace starling::net
