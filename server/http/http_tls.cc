#include "server/http/http_tls.h"

#include <span>
#include <string>

#include <gnutls/gnutls.h>

namespace starling::http {

// The library asks clients for a certificate, but does not check it.
bool is_certified(MHD_Connection* connection, const std::optional<HttpTls>& tls) {
  if (!tls || tls->clients == tls::Ask::never) {
    return true;
  }
  const auto* info = MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
  if (info == nullptr || info->tls_session == nullptr) {
    return tls->allow_plain;
  }
  auto* const session = static_cast<gnutls_session_t>(info->tls_session);
  unsigned shown = 0;
  const gnutls_datum_t* const links = gnutls_certificate_get_peers(session, &shown);
  if (links == nullptr || shown == 0) {
    return tls->clients == tls::Ask::optional;
  }
  std::string chain;
  for (const gnutls_datum_t& link : std::span(links, shown)) {
    gnutls_datum_t pem{};
    if (gnutls_pem_base64_encode2("CERTIFICATE", &link, &pem) < 0) {
      return false;
    }
    chain.append(reinterpret_cast<const char*>(pem.data), pem.size);
    gnutls_free(pem.data);
  }
  const tls::Verification result = tls->verifier.verify(chain, tls::Role::client);
  return result.has_trusted_ca && result.problem.empty();
}

}  // namespace starling::http
