#include "server/replica/base/slow_clocks.h"

#include <algorithm>
#include <cstdlib>

#include "crdt/entry.h"
#include "crdt/varint.h"

namespace starling::replica {
namespace {

constexpr std::int64_t min_behind_ms = 1000;  // less can be the delay of a message
constexpr std::uint64_t max_behind_ms = std::uint64_t{1} << 48;

}  // namespace

void SlowClocks::recover(std::string_view bytes) {
  ByteReader in(bytes);
  for (std::uint64_t i = in.count(); i > 0 && in.ok(); --i) {
    (void)note_reported({read_origin(in), in.varint()});
  }
  if (!in.complete()) {
    behind_ms_.clear();
  }
}

std::string SlowClocks::encode() const {
  std::string out;
  put_varint(out, behind_ms_.size());
  for (const auto& [process, behind_ms] : to_send()) {
    put_origin(out, process);
    put_varint(out, behind_ms);
  }
  return out;
}

bool SlowClocks::note_measured(const Origin& process, std::int64_t behind_ms) {
  const auto known = behind_ms_.find(process);
  if (std::abs(behind_ms - (known == behind_ms_.end() ? 0 : known->second)) < min_behind_ms) {
    return false;
  }
  if (behind_ms < min_behind_ms) {
    return behind_ms_.erase(process) > 0;
  }
  if (known == behind_ms_.end() && behind_ms_.size() == wire::max_process_clocks) {
    behind_ms_.erase(
        std::ranges::min_element(behind_ms_, {}, [](const auto& one) { return one.first.epoch; }));
  }
  behind_ms_[process] = behind_ms;
  return true;
}

bool SlowClocks::note_reported(const wire::SlowClock& clock) {
  const auto behind_ms = static_cast<std::int64_t>(std::min(clock.behind_ms, max_behind_ms));
  const auto known = behind_ms_.find(clock.process);
  const bool is_news = known == behind_ms_.end() ? behind_ms_.size() < wire::max_process_clocks
                                                 : behind_ms > known->second;
  return is_news && note_measured(clock.process, behind_ms);
}

std::vector<wire::SlowClock> SlowClocks::to_send() const {
  std::vector<wire::SlowClock> clocks;
  clocks.reserve(behind_ms_.size());
  for (const auto& [process, behind_ms] : behind_ms_) {
    clocks.push_back({process, static_cast<std::uint64_t>(behind_ms)});
  }
  return clocks;
}

}  // namespace starling::replica
