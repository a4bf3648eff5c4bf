// The certificate files of a node, and the rules that its doors make of them.
#pragma once

#include <array>
#include <chrono>
#include <cstdint>
#include <expected>
#include <filesystem>
#include <memory>
#include <string>

#include "server/config.h"
#include "server/log.h"
#include "server/metrics.h"
#include "server/net/tls_connection.h"
#include "wire/tls/context.h"

namespace starling {

// Reads the files again when they change. If the new ones do not fit together, the node goes on
// with the old ones; the first file of a pair may have been replaced a moment before the second.
// Runs on: core strand.
class TlsFiles {
 public:
  struct Doors {
    std::shared_ptr<const net::TlsRules> client;
    std::shared_ptr<const net::TlsRules> resp;
    std::shared_ptr<const net::TlsRules> peer;
    tls::Pems pems;  // for the HTTP door
    std::chrono::sys_seconds certificate_ends{};
    std::chrono::sys_seconds authority_ends{};
  };

  // The error names the file and the remedy.
  [[nodiscard]] static std::expected<TlsFiles, std::string> open(const TlsConfig& config,
                                                                 const std::string& cluster,
                                                                 Log& log, Rejections& rejections);

  [[nodiscard]] const Doors& doors() const { return doors_; }
  // Looks at the files, and returns true if there are new doors. Call it once a second.
  [[nodiscard]] bool look();
  // The same, but reads the files even if they look unchanged.
  [[nodiscard]] bool reload();
  // The reason why the present files are not used; empty if they are.
  [[nodiscard]] const std::string& problem() const { return problem_; }

 private:
  struct Stamp {
    std::filesystem::file_time_type time;
    std::uintmax_t size = 0;
    friend bool operator==(const Stamp&, const Stamp&) = default;
  };
  using Stamps = std::array<Stamp, 3>;

  TlsFiles(TlsConfig config, std::string cluster, Log& log, Rejections& rejections);
  [[nodiscard]] std::expected<void, std::string> load();
  [[nodiscard]] Stamps stamps() const;

  TlsConfig config_;
  std::string cluster_;
  Log& log_;
  Rejections& rejections_;
  Doors doors_;
  std::string problem_;
  bool names_cluster_ = false;  // the certificate in use; a single node does not need it
  bool is_signed_ = false;      // an authority of --tls-ca has signed the certificate in use
  Stamps loaded_;               // of the files at the last attempt to load them
  Stamps seen_;
};

}  // namespace starling
