#include "server/replica/state_machine/log_tail.h"

namespace starling::replica {

void LogTail::begin_replay(std::uint64_t position, const VersionVector& applied) {
  durable_.join(applied);
  position_ = position;
  index_.saved(position);
}

void LogTail::replayed(std::uint64_t position, const Record& record) {
  record_ = Record{};  // the record is on disk already
  index_.add(position, record);
  position_ = position;
}

void LogTail::end_replay(const VersionVector& applied) {
  unsynced_.clear();
  unsynced_.emplace_back(position_, applied);
}

LogTail::Written LogTail::take_record(const Origin& self, const VersionVector& applied) {
  Written written;
  written.position = ++position_;
  written.bytes = record_.encode();
  index_.add(written.position, record_);
  for (Run& run : std::exchange(record_, {}).take_runs()) {
    if (run.origin == self) {
      written.own.push_back(std::move(run));
    } else if (is_strong(run.origin)) {
      written.strong.push_back(std::move(run));
    }
  }
  // Limits the positions that wait for a sync. At the limit, D moves in larger steps.
  constexpr std::size_t max_unsynced = 4096;
  if (unsynced_.size() == max_unsynced) {
    unsynced_.pop_back();
  }
  unsynced_.emplace_back(written.position, applied);
  return written;
}

void LogTail::synced(std::uint64_t position) {
  while (!unsynced_.empty() && unsynced_.front().first <= position) {
    durable_.join(unsynced_.front().second);
    unsynced_.pop_front();
  }
}

}  // namespace starling::replica
