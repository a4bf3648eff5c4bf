// The certificate files of a node, and the rules that its listeners make of them.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "common/error.h"
#include "common/tls/certificate.h"
#include "common/tls/context.h"
#include "server/config/config.h"
#include "server/net/tls_connection.h"
#include "server/telemetry/log.h"
#include "server/telemetry/metrics.h"
#include "server/telemetry/node_status.h"

namespace starling {

// Reads the files again when they change. If a handshake would refuse the new ones, the node keeps
// the old ones and tries again: an owner may be corrected, or a certificate may become valid.
// Runs on: main thread.
class TlsFiles {
 public:
  struct Rules {
    std::shared_ptr<const net::TlsRules> client;
    std::shared_ptr<const net::TlsRules> resp;
    std::shared_ptr<const net::TlsRules> rest;
    std::shared_ptr<const net::TlsRules> peer;
    tls::Pems pems;  // for the HTTP listener
  };

  // The error names the file and the remedy. A node that `joins` needs a certificate that members
  // accept, while a single one may have a certificate for servers only.
  [[nodiscard]] static Expected<TlsFiles> open(const TlsConfig& config, const std::string& cluster,
                                               bool joins, Log& log, Rejections& rejections);

  [[nodiscard]] const Rules& rules() const { return rules_; }
  // Checks the files, and returns true if there are new rules. Call it once a second.
  [[nodiscard]] bool poll();
  // The same, but reads the files even if they look unchanged.
  [[nodiscard]] bool reload();

  // The certificate's file, and then that of the CAs if it is another one.
  [[nodiscard]] std::vector<NodeStatus::CertificateFile> expiries() const;
  // Sentences for /health: certificates that expire soon, and files that are not in force.
  [[nodiscard]] std::vector<std::string> warnings(std::chrono::sys_seconds now,
                                                  bool has_members) const;

 private:
  struct Stamp {
    std::filesystem::file_time_type time;
    std::uintmax_t size = 0;
    friend bool operator==(const Stamp&, const Stamp&) = default;
  };
  using Stamps = std::array<Stamp, 3>;

  TlsFiles(TlsConfig config, std::string cluster, bool joins, Log& log, Rejections& rejections);
  [[nodiscard]] Expected<void> load();
  [[nodiscard]] Expected<void> admit(const tls::Pems& pems, const tls::Context& peers);
  [[nodiscard]] Stamps stamps() const;

  TlsConfig config_;
  std::string cluster_;
  Log& log_;
  Rejections& rejections_;
  Rules rules_;
  struct Watched {
    std::string path;
    tls::Certificate certificate;
  };
  std::vector<Watched> watched_;
  bool must_suit_members_;
  std::string member_problem_;  // why members would refuse the certificate in use
  std::string refusal_;         // of the present files; empty if they are in force
  unsigned polls_ = 0;
  bool is_signed_ = false;  // a CA of --tls-ca has signed the certificate in use
  Stamps loaded_;           // of the files at the last attempt to load them
  Stamps seen_;
};

}  // namespace starling
