#include "common/tls/channel.h"

#include <algorithm>
#include <climits>
#include <cstring>
#include <new>
#include <utility>

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "common/tls/openssl.h"

namespace starling::tls {

struct Channel::Impl {
  Impl(const Context& context, std::string expected_name);

  // OpenSSL reads and writes through a BIO with these functions. It has no buffers of its own.
  static int take_input(BIO* bio, char* out, int size);
  static int add_output(BIO* bio, const char* bytes, int size);
  static BIO_METHOD* make_method();

  bool shake_hands();
  void fail();
  [[nodiscard]] std::string reason() const;
  [[nodiscard]] std::string refusal_of_certificate() const;

  std::unique_ptr<SSL, Freer<&SSL_free>> ssl;
  std::string name;        // that the certificate of the other end must have; for messages
  std::string_view input;  // bytes of the current `read` that OpenSSL has not taken yet
  std::string output;
  std::string error;
  State state = State::greeting;
  bool heard_tls = false;
};

namespace {

bool is_record(char first) { return first >= '\x14' && first <= '\x17'; }

std::string text_of_alert(int reason) {
  switch (reason) {
    case SSL_R_TLSV1_ALERT_UNKNOWN_CA:
      return "refuses our certificate: it does not trust the CA that signed it";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED:
      return "refuses our certificate: it has expired";
    case SSL_R_SSLV3_ALERT_CERTIFICATE_REVOKED:
      return "refuses our certificate: it was revoked";
    case SSL_R_SSLV3_ALERT_BAD_CERTIFICATE:
      return "refuses our certificate: it is not valid yet, or does not have the name of the "
             "cluster or host";
    case SSL_R_SSLV3_ALERT_UNSUPPORTED_CERTIFICATE:
      return "refuses our certificate: it is not made for this purpose (a node needs client and "
             "server authentication)";
    case SSL_R_TLSV13_ALERT_CERTIFICATE_REQUIRED:
    case SSL_R_SSLV3_ALERT_HANDSHAKE_FAILURE:
      return "refuses the handshake: it requires a client certificate, or another cipher";
    case SSL_R_TLSV1_ALERT_PROTOCOL_VERSION:
      return "refuses TLS 1.2 and 1.3";
    default:
      return {};
  }
}

}  // namespace

int Channel::Impl::take_input(BIO* bio, char* out, int size) {
  auto& channel = *static_cast<Impl*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (channel.input.empty() || size <= 0) {
    BIO_set_retry_read(bio);
    return -1;
  }
  const std::size_t taken = std::min(channel.input.size(), static_cast<std::size_t>(size));
  std::memcpy(out, channel.input.data(), taken);
  channel.input.remove_prefix(taken);
  return static_cast<int>(taken);
}

int Channel::Impl::add_output(BIO* bio, const char* bytes, int size) {
  static_cast<Impl*>(BIO_get_data(bio))->output.append(bytes, static_cast<std::size_t>(size));
  return size;
}

BIO_METHOD* Channel::Impl::make_method() {
  constexpr auto control = [](BIO*, int command, long, void*) -> long {
    return command == BIO_CTRL_FLUSH ? 1 : 0;
  };
  BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "starling");
  if (method == nullptr || BIO_meth_set_read(method, &take_input) != 1 ||
      BIO_meth_set_write(method, &add_output) != 1 || BIO_meth_set_ctrl(method, control) != 1) {
    throw std::bad_alloc();
  }
  return method;
}

Channel::Impl::Impl(const Context& context, std::string expected_name)
    : ssl(SSL_new(context.get())), name(std::move(expected_name)) {
  static BIO_METHOD* const method = make_method();
  BIO* bio = BIO_new(method);
  if (!ssl || bio == nullptr) {
    BIO_free(bio);
    throw std::bad_alloc();
  }
  BIO_set_data(bio, this);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl.get(), bio, bio);
}

// Returns true when the handshake is finished.
bool Channel::Impl::shake_hands() {
  const int result = SSL_do_handshake(ssl.get());
  if (result == 1) {
    state = State::open;
    return true;
  }
  if (SSL_get_error(ssl.get(), result) != SSL_ERROR_WANT_READ) {
    fail();
  }
  return false;
}

void Channel::Impl::fail() {
  error = reason();
  state = State::failed;
  ERR_clear_error();
}

std::string Channel::Impl::refusal_of_certificate() const {
  const long result = SSL_get_verify_result(ssl.get());
  return is_unknown_issuer(result) ? "has a certificate from an unknown CA"
                                   : "has a certificate that " + certificate_problem(result, name);
}

std::string Channel::Impl::reason() const {
  const unsigned long first = ERR_peek_error();
  const int code = ERR_GET_REASON(first);
  if (ERR_GET_LIB(first) == ERR_LIB_SSL) {
    switch (code) {
      case SSL_R_CERTIFICATE_VERIFY_FAILED:
        return refusal_of_certificate();
      case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
        return "has shown no certificate, which this end requires";
      case SSL_R_UNSUPPORTED_PROTOCOL:
      case SSL_R_VERSION_TOO_LOW:
        return "speaks neither TLS 1.2 nor 1.3";
      case SSL_R_NO_SHARED_CIPHER:
        return "knows none of the ciphers that are allowed here";
      default:
        if (std::string text = text_of_alert(code); !text.empty()) {
          return text;
        }
    }
  }
  const char* text = first == 0 ? nullptr : ERR_reason_error_string(first);
  return std::string("broke the TLS protocol: ") + (text == nullptr ? "unknown error" : text);
}

Channel::Channel(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Channel::Channel(Channel&&) noexcept = default;
Channel& Channel::operator=(Channel&&) noexcept = default;
Channel::~Channel() = default;

Channel Channel::accept(const Context& context) {
  auto impl = std::make_unique<Impl>(context, context.cluster());
  SSL_set_accept_state(impl->ssl.get());
  return Channel(std::move(impl));
}

Channel Channel::connect(const Context& context, const std::string& host) {
  auto impl = std::make_unique<Impl>(context, host.empty() ? context.cluster() : host);
  SSL* ssl = impl->ssl.get();
  SSL_set_connect_state(ssl);
  if (!host.empty()) {
    X509_VERIFY_PARAM* param = SSL_get0_param(ssl);
    X509_VERIFY_PARAM_set_hostflags(param, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    if (X509_VERIFY_PARAM_set1_ip_asc(param, host.c_str()) != 1) {  // it is a name
      ERR_clear_error();
      X509_VERIFY_PARAM_set1_host(param, host.c_str(), 0);
      SSL_set_tlsext_host_name(ssl, host.c_str());
    }
  }
  (void)impl->shake_hands();
  return Channel(std::move(impl));
}

std::size_t Channel::read(std::string_view bytes, std::span<char> plain) {
  Impl& self = *impl_;
  if (self.state == State::failed || bytes.empty()) {
    return 0;
  }
  if (!self.heard_tls) {
    if (!is_record(bytes.front())) {
      self.state = State::failed;
      self.error = "does not speak TLS";
      return 0;
    }
    self.heard_tls = true;
  }
  self.input = bytes;
  std::size_t size = 0;
  if (self.state != State::greeting || self.shake_hands()) {
    while (self.state == State::open && size < plain.size() &&
           (!self.input.empty() || SSL_has_pending(self.ssl.get()) == 1)) {
      const int room = static_cast<int>(std::min<std::size_t>(plain.size() - size, INT_MAX));
      const int n = SSL_read(self.ssl.get(), plain.data() + size, room);
      if (n > 0) {
        size += static_cast<std::size_t>(n);
        continue;
      }
      const int error = SSL_get_error(self.ssl.get(), n);
      if (error == SSL_ERROR_ZERO_RETURN) {
        self.state = State::ended;
      } else if (error != SSL_ERROR_WANT_READ) {
        self.fail();
      }
      break;
    }
  }
  self.input = {};
  return size;
}

void Channel::write(std::string_view plain) {
  Impl& self = *impl_;
  std::size_t written = 0;
  if ((self.state == State::open || self.state == State::ended) && !plain.empty() &&
      SSL_write_ex(self.ssl.get(), plain.data(), plain.size(), &written) != 1) {
    self.fail();
  }
}

void Channel::finish() {
  if (impl_->state == State::open || impl_->state == State::ended) {
    (void)SSL_shutdown(impl_->ssl.get());
    ERR_clear_error();
  }
}

Channel::State Channel::state() const { return impl_->state; }
std::string& Channel::output() { return impl_->output; }
const std::string& Channel::error() const { return impl_->error; }
bool Channel::heard_tls() const { return impl_->heard_tls; }

bool Channel::has_unknown_ca() const {
  return is_unknown_issuer(SSL_get_verify_result(impl_->ssl.get()));
}

bool Channel::has_hostname_mismatch() const {
  const long result = SSL_get_verify_result(impl_->ssl.get());
  return result == X509_V_ERR_HOSTNAME_MISMATCH || result == X509_V_ERR_IP_ADDRESS_MISMATCH;
}

}  // namespace starling::tls
