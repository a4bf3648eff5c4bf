// Runs kvd processes on this machine, on free ports and in a temporary directory.
#pragma once

#include <filesystem>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <sys/types.h>
#include <utility>
#include <vector>

#include <starling/options.h>

#include "common/error.h"

namespace starling::cli {

struct LocalNode {
  std::string name;
  pid_t process = -1;
  std::string client{};
  std::string peer{};
  std::string resp{};

  // "kvctl -n 127.0.0.1:7001   redis-cli -p 6380"
  [[nodiscard]] std::string commands(std::string_view redis_cli) const;
};

// The destructor removes the processes and their directory, and so do SIGINT, SIGTERM and SIGHUP.
// Errors are sentences.
class LocalCluster {
 public:
  using Done = Expected<void>;

  explicit LocalCluster(std::string kvd);
  ~LocalCluster() { clear(); }
  LocalCluster(const LocalCluster&) = delete;
  LocalCluster& operator=(const LocalCluster&) = delete;

  [[nodiscard]] Done open();
  // Nodes that are started from now on speak TLS.
  [[nodiscard]] Done make_certificates();
  [[nodiscard]] const std::optional<Tls>& tls() const { return tls_; }
  void print_tls_advice() const;

  // Starts the first node with `flags`, and lets the others join it. Fills in their addresses.
  [[nodiscard]] Done start(std::span<LocalNode> nodes, const std::vector<std::string>& flags);
  void clear();

 private:
  [[nodiscard]] Done spawn(LocalNode& node, const std::vector<std::string>& flags);
  [[nodiscard]] Done await(LocalNode& node) const;
  void clear_locked();
  [[nodiscard]] std::string output_file(const LocalNode& node) const {
    return directory_ / (node.name + ".out");
  }
  [[nodiscard]] std::string log_file(const LocalNode& node) const {
    return directory_ / (node.name + ".log");
  }
  [[nodiscard]] std::string exit_message(const LocalNode& node) const;

  std::string kvd_;
  std::optional<Tls> tls_;
  std::mutex mutex_;  // guards changes of the rest, which the signal thread reads
  std::filesystem::path directory_;
  std::vector<pid_t> processes_;
};

}  // namespace starling::cli
