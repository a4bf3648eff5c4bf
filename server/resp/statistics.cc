#include "server/resp/statistics.h"

namespace starling::resp {

void ErrorCounts::note(std::string_view text, std::uint64_t times) {
  total_ += times;
  const std::string_view code = text.substr(0, text.find(' '));
  if (const auto found = by_code_.find(code); found != by_code_.end()) {
    found->second += times;
  } else if (by_code_.size() < max_codes) {
    by_code_.emplace(code, times);
  }
}

}  // namespace starling::resp
