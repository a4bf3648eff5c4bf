#include "server/node/eviction_periods.h"

#include <cstdlib>
#include <utility>

#include "common/file/atomic_file.h"
#include "server/config/text_file.h"

namespace starling {

EvictionPeriods::EvictionPeriods(std::string path, Log& log)
    : path_(std::move(path)),
      log_(log),
      count_(std::strtoull(read_text_file(path_).value_or("").c_str(), nullptr, 10)) {}

void EvictionPeriods::follow(const replica::DataBound& bound) {
  const bool evicts = bound.max_bytes > 0 && bound.policy != replica::EvictionPolicy::noeviction;
  if (std::exchange(evicts_, evicts) || !evicts) {
    return;
  }
  const FileResult written = write_file_atomically(path_, std::to_string(++count_) + "\n", 0600);
  if (!written) {
    log_.warning("the start of eviction cannot be stored",
                 {{"file", path_}, {"error", written.error().message()}});
  }
}

}  // namespace starling
