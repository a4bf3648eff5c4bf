// Reads certificates, and makes them for people without a PKI (`kvctl cert`).
#pragma once

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"

namespace starling::tls {

struct Certificate {
  std::string subject;
  std::string issuer;
  std::vector<std::string> names;  // DNS names and IP addresses
  std::chrono::sys_seconds begins{};
  std::chrono::sys_seconds ends{};
  bool is_authority = false;
};

// The certificates in a PEM text, in their order. The error is a sentence about the text.
[[nodiscard]] Expected<std::vector<Certificate>> read_certificates(std::string_view pem);

// Appends the intermediate certificates from `authorities` that the chain in a PEM text lacks.
[[nodiscard]] std::string complete_chain(std::string chain, std::string_view authorities);

// True if a certificate with these names is that of a node of the cluster: one of them is "shop" or
// ends in ".shop". As in DNS, capitals make no difference.
[[nodiscard]] bool names_cluster(const std::vector<std::string>& names, std::string_view cluster);

// A certificate and its key, as PEM texts. The key is on the curve P-256: its signatures need much
// less CPU than those of RSA.
struct Issued {
  std::string certificate;
  std::string key;
};

[[nodiscard]] Expected<Issued> make_authority(const std::string& name, std::chrono::days life);

struct Request {
  std::string name;                  // of the subject
  std::vector<std::string> names{};  // DNS names and IP addresses
  std::chrono::days life{};
};
// The certificate is valid for clients and servers. `authority` has the CA's certificate and key.
[[nodiscard]] Expected<Issued> issue(const Issued& authority, const Request& request);

// A certificate with its key in the format that browsers import (PKCS #12), encrypted.
[[nodiscard]] Expected<std::string> to_pkcs12(const Issued& issued, const std::string& name,
                                              const std::string& password);

}  // namespace starling::tls
