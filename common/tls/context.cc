#include "common/tls/context.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>
#include <utility>

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "common/tls/openssl.h"
#include "common/try.h"

namespace starling::tls {
namespace {

// AES-128 first: it needs less CPU than AES-256 and is as safe today.
constexpr const char* ciphers_of_1_3 =
    "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256";
constexpr const char* ciphers_of_1_2 =
    "ECDHE-ECDSA-AES128-GCM-SHA256:ECDHE-RSA-AES128-GCM-SHA256:ECDHE-ECDSA-AES256-GCM-SHA384:"
    "ECDHE-RSA-AES256-GCM-SHA384:ECDHE-ECDSA-CHACHA20-POLY1305:ECDHE-RSA-CHACHA20-POLY1305";

constexpr long longest_chain = 32 << 10;  // bytes of the certificates that another end may show
constexpr long ticket_life_s = 3600;

Expected<std::string> read_pem(const std::string& path) {
  if (path.empty()) {
    return {};
  }
  std::ifstream in(path, std::ios::binary);
  std::string text{std::istreambuf_iterator<char>(in), {}};
  if (!in.is_open() || in.bad()) {
    return errors::system(path + ": " + std::strerror(errno));
  }
  if (!text.contains("-----BEGIN ")) {
    return errors::invalid(path + ": is not a PEM file");
  }
  return text;
}

// Without this function OpenSSL would ask for the password of a key on the terminal.
int no_password(char*, int, int, void*) { return -1; }

Expected<void> use_certificate(SSL_CTX* context, const Pems& pems) {
  const std::vector<X509Owner> chain = read_x509s(pems.certificate);
  if (chain.empty()) {
    return errors::invalid("the certificate cannot be read: " + take_error());
  }
  if (SSL_CTX_use_certificate(context, chain.front().get()) != 1) {
    return errors::invalid("the certificate cannot be used: " + take_error());
  }
  for (std::size_t i = 1; i < chain.size(); ++i) {
    if (SSL_CTX_add1_chain_cert(context, chain[i].get()) != 1) {
      return errors::invalid("an intermediate certificate cannot be used: " + take_error());
    }
  }
  const BioOwner bio = read_from(pems.key);
  const KeyOwner key(PEM_read_bio_PrivateKey(bio.get(), nullptr, &no_password, nullptr));
  if (!key) {
    return errors::invalid("the key cannot be read (a key with a password is not supported): " +
                           take_error());
  }
  if (SSL_CTX_use_PrivateKey(context, key.get()) != 1 || SSL_CTX_check_private_key(context) != 1) {
    (void)take_error();
    return errors::invalid("the key does not belong to the certificate");
  }
  return {};
}

Expected<void> use_authority(SSL_CTX* context, const std::string& pem) {
  if (pem.empty()) {
    if (SSL_CTX_set_default_verify_paths(context) != 1) {
      return errors::system("the system's CA certificates cannot be read: " + take_error());
    }
    return {};
  }
  const std::vector<X509Owner> authorities = read_x509s(pem);
  if (authorities.empty()) {
    return errors::invalid("the CA certificate cannot be read: " + take_error());
  }
  for (const X509Owner& authority : authorities) {
    X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority.get());
    SSL_CTX_add_client_CA(context, authority.get());  // tells clients which certificate to show
  }
  return {};
}

int verify_mode(Ask ask) {
  switch (ask) {
    case Ask::never:
      return SSL_VERIFY_NONE;
    case Ask::optional:
      return SSL_VERIFY_PEER;
    case Ask::required:
      break;
  }
  return SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
}

// A resumption checks no certificate, so a ticket carries the time at which the client's chain
// expires. The tickets of a resumed session inherit it.
int write_expiry_to_ticket(SSL* ssl, void*) {
  const auto* const chain = SSL_get0_verified_chain(ssl);
  if (chain == nullptr) {
    return 1;
  }
  auto expiry = std::chrono::sys_seconds::max();
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    expiry = std::min(expiry, time_of(X509_get0_notAfter(sk_X509_value(chain, i))));
  }
  return SSL_SESSION_set1_ticket_appdata(SSL_get_session(ssl), &expiry, sizeof expiry);
}

SSL_TICKET_RETURN check_expiry_of_ticket(SSL*, SSL_SESSION* session, const unsigned char*,
                                         std::size_t, SSL_TICKET_STATUS status, void*) {
  if (status != SSL_TICKET_SUCCESS && status != SSL_TICKET_SUCCESS_RENEW) {
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  }
  auto expiry = std::chrono::sys_seconds::max();
  void* data = nullptr;
  std::size_t size = 0;
  if (SSL_SESSION_get0_ticket_appdata(session, &data, &size) == 1 && size == sizeof expiry) {
    std::memcpy(&expiry, data, size);
  }
  if (expiry <= std::chrono::floor<std::chrono::seconds>(std::chrono::system_clock::now())) {
    return SSL_TICKET_RETURN_IGNORE_RENEW;
  }
  return status == SSL_TICKET_SUCCESS ? SSL_TICKET_RETURN_USE : SSL_TICKET_RETURN_USE_RENEW;
}

void free_list(STACK_OF(X509) * list) { sk_X509_free(list); }  // a macro, which has no address

// Notes an unknown CA, and lets the verification continue with its other checks.
int note_unknown_issuer(int is_valid, X509_STORE_CTX* check) {
  if (is_valid == 0 && is_unknown_issuer(X509_STORE_CTX_get_error(check))) {
    static_cast<Verification*>(X509_STORE_CTX_get_app_data(check))->has_trusted_ca = false;
    return 1;
  }
  return is_valid;
}

void apply(SSL_CTX* context, const Rules& rules) {
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_options(context, SSL_OP_NO_COMPRESSION | SSL_OP_NO_RENEGOTIATION |
                                   SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);  // 34 KiB less for each idle connection
  SSL_CTX_set_read_ahead(context, 1);
  SSL_CTX_set_max_cert_list(context, longest_chain);
  SSL_CTX_set_verify(context, verify_mode(rules.certificate), nullptr);
  X509_VERIFY_PARAM* param = SSL_CTX_get0_param(context);
  X509_VERIFY_PARAM_set_flags(param, X509_V_FLAG_PARTIAL_CHAIN);  // ca.crt may be an intermediate
  // Only its DNS names count. The subject of a client's certificate may be any text, and
  // *.example is no node of the cluster db.example.
  X509_VERIFY_PARAM_set_hostflags(
      param, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_WILDCARDS);
  if (!rules.cluster.empty()) {
    X509_VERIFY_PARAM_set1_host(param, rules.cluster.c_str(), 0);
    X509_VERIFY_PARAM_add1_host(param, ("." + rules.cluster).c_str(), 0);
  }
  // Tickets carry the whole session, so the server needs no memory for sessions.
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, rules.resumption ? 1 : 0);
  if (rules.resumption) {
    constexpr unsigned char purpose[] = "starling";
    SSL_CTX_set_session_id_context(context, purpose, sizeof purpose);
    SSL_CTX_set_timeout(context, ticket_life_s);
    SSL_CTX_set_session_ticket_cb(context, &write_expiry_to_ticket, &check_expiry_of_ticket,
                                  nullptr);
  } else {
    SSL_CTX_set_options(context, SSL_OP_NO_TICKET);
  }
}

}  // namespace

Expected<Pems> read_pems(const std::string& certificate, const std::string& key,
                         const std::string& authority) {
  Pems pems;
  for (const auto& [path, text] :
       {std::pair{&certificate, &pems.certificate}, std::pair{&key, &pems.key},
        std::pair{&authority, &pems.authority}}) {
    auto found = TRY(read_pem(*path));
    *text = std::move(found);
  }
  return pems;
}

Expected<Context> Context::make(const Pems& pems, const Rules& rules) {
  std::shared_ptr<SSL_CTX> context(SSL_CTX_new(TLS_method()), &SSL_CTX_free);
  if (!context || SSL_CTX_set_ciphersuites(context.get(), ciphers_of_1_3) != 1 ||
      SSL_CTX_set_cipher_list(context.get(), ciphers_of_1_2) != 1) {
    return errors::system("OpenSSL cannot be used: " + take_error());
  }
  apply(context.get(), rules);
  if (!pems.certificate.empty() || !pems.key.empty()) {
    TRY(use_certificate(context.get(), pems));
  }
  if (rules.certificate != Ask::never) {
    TRY(use_authority(context.get(), pems.authority));
  }
  return Context(std::move(context), rules.cluster);
}

Verification Context::verify(std::string_view chain, Role role) const {
  const std::vector<X509Owner> links = read_x509s(chain);
  const std::unique_ptr<STACK_OF(X509), Freer<&free_list>> shown(sk_X509_new_null());
  const std::unique_ptr<X509_STORE_CTX, Freer<&X509_STORE_CTX_free>> check(X509_STORE_CTX_new());
  if (links.empty() || !shown || !check ||
      X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(get()), links.front().get(),
                          shown.get()) != 1) {
    return {.problem = "cannot be read: " + take_error()};
  }
  for (const X509Owner& link : links) {
    sk_X509_push(shown.get(), link.get());
  }
  X509_STORE_CTX_set_default(check.get(), role == Role::client ? "ssl_client" : "ssl_server");
  X509_VERIFY_PARAM* const param = X509_STORE_CTX_get0_param(check.get());
  X509_VERIFY_PARAM_set1(param, SSL_CTX_get0_param(get()));
  X509_VERIFY_PARAM_set_auth_level(param, SSL_CTX_get_security_level(get()));
  Verification result{.has_trusted_ca = true};
  X509_STORE_CTX_set_app_data(check.get(), &result);
  X509_STORE_CTX_set_verify_cb(check.get(), &note_unknown_issuer);
  if (X509_verify_cert(check.get()) != 1) {
    result.problem = (X509_STORE_CTX_get_error_depth(check.get()) > 0 ? "has a CA that " : "") +
                     certificate_problem(X509_STORE_CTX_get_error(check.get()), cluster_);
  }
  ERR_clear_error();
  return result;
}

}  // namespace starling::tls
