#include "server/resp/access/denial_log.h"

#include <algorithm>
#include <utility>

namespace starling::resp {
namespace {

constexpr std::uint64_t same_event_ms = 60'000;
constexpr std::ptrdiff_t compared_entries = 10;
constexpr std::size_t longest_object = 1024;  // keys may be larger

}  // namespace

void DenialLog::note(Entry entry) {
  entry.object.resize(std::min(entry.object.size(), longest_object));
  entry.user.resize(std::min(entry.user.size(), longest_object));
  const auto end =
      entries_.begin() + std::min<std::ptrdiff_t>(compared_entries, std::ssize(entries_));
  const auto same = std::find_if(entries_.begin(), end, [&](const Entry& known) {
    return known.reason == entry.reason && known.context == entry.context &&
           known.object == entry.object && known.user == entry.user &&
           entry.unix_ms - std::min(entry.unix_ms, known.unix_ms) <= same_event_ms;
  });
  entry.first_ms = same != end ? same->first_ms : entry.unix_ms;
  entry.id = same != end ? same->id : next_id_++;
  if (same != end) {
    entry.count += same->count;
    entries_.erase(same);
  }
  entries_.push_front(std::move(entry));
  set_max_size(max_size_);
}

void DenialLog::set_max_size(std::size_t max) {
  max_size_ = max;
  entries_.resize(std::min(entries_.size(), max_size_));
}

}  // namespace starling::resp
