// Stores the names of the mirrors and bridges that report to this node in the file `services` of
// the data directory. A service that does not return after a restart of the node then shows as
// down.
#pragma once

#include <atomic>
#include <string>

#include "server/resp/server.h"
#include "server/runtime/loop.h"
#include "server/telemetry/log.h"

namespace starling {

// Writes only when a name is added or forgotten. Runs on: main thread; `worker` writes.
class ServiceFile {
 public:
  // Loads the names into `redis`.
  ServiceFile(std::string path, resp::Server& redis, Executor& worker, Log& log);

  void after_second();
  // For the end of the process. The worker must have stopped.
  void store_now();

 private:
  // True if the file needs a write.
  [[nodiscard]] bool take_names();
  void write();

  std::string path_;
  resp::ServiceReports& services_;
  Executor& worker_;
  Log& log_;
  // These three belong to the worker while `is_writing_`.
  std::string names_;
  bool is_stored_ = true;
  bool has_warned_ = false;
  std::atomic<bool> is_writing_ = false;
};

}  // namespace starling
