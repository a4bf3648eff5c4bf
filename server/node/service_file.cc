#include "server/node/service_file.h"

#include <utility>

#include "common/file/atomic_file.h"
#include "server/config/text_file.h"

namespace starling {

ServiceFile::ServiceFile(std::string path, resp::Server& redis, Executor& worker, Log& log)
    : path_(std::move(path)), services_(redis.services()), worker_(worker), log_(log) {
  services_.load_names(read_text_file(path_).value_or(""), redis.backend().now().monotonic_us);
}

void ServiceFile::after_second() {
  if (!is_writing_ && take_names()) {
    is_writing_ = true;
    worker_.run([this] {
      write();
      is_writing_ = false;
    });
  }
}

void ServiceFile::store_now() {
  if (take_names()) {
    write();
  }
}

bool ServiceFile::take_names() {
  if (auto names = services_.take_changed_names()) {
    names_ = std::move(*names);
    is_stored_ = false;
  }
  return !is_stored_;
}

void ServiceFile::write() {
  const FileResult written = write_file_atomically(path_, names_, 0600);
  is_stored_ = written.has_value();
  if (!std::exchange(has_warned_, !is_stored_) && !is_stored_) {
    log_.warning("the names of mirrors and bridges cannot be stored",
                 {{"file", path_}, {"error", written.error().message()}});
  }
}

}  // namespace starling
