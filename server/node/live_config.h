// The configuration of a running node, which SIGHUP and CONFIG SET change.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "common/error.h"
#include "server/config/config.h"
#include "server/resp/backend.h"
#include "server/runtime/host.h"
#include "server/telemetry/log.h"

namespace starling {

// Runs on: main thread.
class LiveConfig {
 public:
  LiveConfig(Config config, Log& log) : config_(std::move(config)), log_(log) {}

  [[nodiscard]] const Config& get() const { return config_; }
  [[nodiscard]] std::uint64_t system_memory_bytes() const { return system_memory_bytes_; }
  // A sentence if the file names other security files than the node uses; otherwise empty.
  [[nodiscard]] const std::string& security_file_problem() const { return security_file_problem_; }
  void on_change(std::function<void()> apply) { apply_ = std::move(apply); }

  // Reads the configuration file again, if there is one. An invalid file changes nothing.
  void reload();
  // Changes all of these options or none.
  [[nodiscard]] Expected<void> set(const resp::Backend::NewOptions& options);
  // Writes the changes of `set` to the configuration file.
  [[nodiscard]] Expected<void> save();

 private:
  void adopt(Config wanted);

  Config config_;
  Log& log_;
  const std::uint64_t system_memory_bytes_ = usable_memory_bytes();
  GivenValues unsaved_;  // since the file was last read or written
  std::string security_file_problem_;
  std::function<void()> apply_;
};

}  // namespace starling
