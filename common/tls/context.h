// The certificate of one end of a TLS connection, and its rules for the other end.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/error.h"

struct ssl_ctx_st;

namespace starling::tls {

// The texts of tls.crt, tls.key and ca.crt, as cert-manager and step-ca write them too.
struct Pems {
  std::string certificate{};  // that of this end, then the intermediate ones; may be empty
  std::string key{};
  std::string authority{};  // signs the certificates of other ends; empty: those that the system
                            // trusts
  friend bool operator==(const Pems&, const Pems&) = default;
};

// Reads the three files. An empty path gives an empty text. The error names the file.
[[nodiscard]] Expected<Pems> read_pems(const std::string& certificate, const std::string& key,
                                       const std::string& authority);

enum class Ask : std::uint8_t { never, optional, required };

struct Rules {
  Ask certificate = Ask::required;  // of the other end
  // If this is not empty, the certificate must have the DNS name CLUSTER or one that ends in
  // .CLUSTER.
  std::string cluster{};
  // Issues session tickets, with which a client skips most of its next handshake.
  bool resumption = false;
};

enum class Role : std::uint8_t { client, server };

struct Verification {
  bool has_trusted_ca = false;
  std::string problem{};  // any other reason for a refusal, such as "has expired"
};

// Copies share one immutable OpenSSL context, and any thread may use them.
class Context {
 public:
  // The error is a sentence that names the wrong part.
  [[nodiscard]] static Expected<Context> make(const Pems& pems, const Rules& rules);

  // Checks a chain in PEM form as a handshake would if the other end showed it in this role.
  [[nodiscard]] Verification verify(std::string_view chain, Role role) const;

  [[nodiscard]] ssl_ctx_st* get() const { return context_.get(); }
  [[nodiscard]] const std::string& cluster() const { return cluster_; }

 private:
  Context(std::shared_ptr<ssl_ctx_st> context, std::string cluster)
      : context_(std::move(context)), cluster_(std::move(cluster)) {}

  std::shared_ptr<ssl_ctx_st> context_;
  std::string cluster_;
};

}  // namespace starling::tls
