// Removes a file if a signal ends the program, which runs no destructors then.
#pragma once

#include <string>

namespace starling {

// While it lives, SIGINT, SIGTERM and SIGHUP first remove the file, and then end the program as
// usual. A signal that is ignored, as under `nohup`, stays so. A handler can reach only static
// data, so a second guard does nothing while the first one lives.
class RemovalOnSignal {
 public:
  explicit RemovalOnSignal(std::string path);
  RemovalOnSignal(const RemovalOnSignal&) = delete;
  RemovalOnSignal& operator=(const RemovalOnSignal&) = delete;
  ~RemovalOnSignal();

 private:
  const std::string path_;
};

}  // namespace starling
