// Owners of OpenSSL's objects, and its errors. Only the .cc files of tls/ include this header.
#pragma once

#include <chrono>
#include <ctime>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <openssl/bio.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

namespace starling::tls {

template <auto free>
struct Freer {
  template <typename T>
  void operator()(T* object) const {
    free(object);
  }
};
using BioOwner = std::unique_ptr<BIO, Freer<&BIO_free>>;
using KeyOwner = std::unique_ptr<EVP_PKEY, Freer<&EVP_PKEY_free>>;
using X509Owner = std::unique_ptr<X509, Freer<&X509_free>>;

// Describes the first error of this thread's queue, and empties the queue.
[[nodiscard]] inline std::string take_error() {
  const unsigned long error = ERR_peek_error();
  const char* reason = error == 0 ? nullptr : ERR_reason_error_string(error);
  ERR_clear_error();
  return reason == nullptr ? "it has an unexpected format" : reason;
}

[[nodiscard]] inline std::chrono::sys_seconds time_of(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) {
    return {};
  }
  return std::chrono::sys_seconds(std::chrono::seconds(::timegm(&parts)));
}

// True for the results of a verification that has found no trusted CA.
[[nodiscard]] inline bool is_unknown_issuer(long result) {
  return result == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY ||
         result == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT ||
         result == X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE ||
         result == X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT ||
         result == X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN;
}

// Describes any other result. `name` is the one that the certificate must have.
[[nodiscard]] inline std::string certificate_problem(long result, const std::string& name) {
  switch (result) {
    case X509_V_ERR_HOSTNAME_MISMATCH:
    case X509_V_ERR_IP_ADDRESS_MISMATCH:
      return "does not name \"" + name + "\"";
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return "has expired";
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return "is not valid yet; compare the clocks";
    case X509_V_ERR_INVALID_PURPOSE:
      return "is not made for this purpose (a node needs client and server authentication)";
    default:
      return std::string("is refused: ") + X509_verify_cert_error_string(result);
  }
}

// `text` must live as long as the result.
[[nodiscard]] inline BioOwner read_from(std::string_view text) {
  return BioOwner(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

// The certificates in a PEM text, in their order.
[[nodiscard]] inline std::vector<X509Owner> read_x509s(std::string_view pem) {
  std::vector<X509Owner> found;
  const BioOwner bio = read_from(pem);
  while (X509* one = PEM_read_bio_X509(bio.get(), nullptr, nullptr, nullptr)) {
    found.emplace_back(one);
  }
  if (!found.empty()) {
    ERR_clear_error();  // the end of the text is an error, too
  }
  return found;
}

}  // namespace starling::tls
