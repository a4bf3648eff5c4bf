#include "server/replica/state_machine/log_index.h"

#include <algorithm>

#include "common/try.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"

namespace starling::replica {

void LogIndex::add(std::uint64_t position, const Record& record) {
  for (const Run& run : record.runs()) {
    std::deque<Place>& runs = recent_[run.origin];
    while (!runs.empty() && runs.back().last >= run.last) {
      runs.pop_back();  // the log is replayed after a state transfer
    }
    runs.push_back({run.last, position});
  }
  last_added_ = position;
}

std::vector<LogPlace> LogIndex::take_unsaved() {
  std::vector<LogPlace> places;
  for (const auto& [origin, runs] : recent_) {
    for (const auto& [last, position] : runs) {
      if (position >= first_unsaved_) {
        places.push_back({origin, last, position});
      }
    }
  }
  first_unsaved_ = last_added_ + 1;
  return places;
}

void LogIndex::saved(std::uint64_t position) {
  saved_position_ = position;
  for (auto it = recent_.begin(); it != recent_.end();) {
    auto& runs = it->second;
    runs.erase(runs.begin(), std::ranges::upper_bound(runs, position, {}, &Place::position));
    it = runs.empty() ? recent_.erase(it) : std::next(it);
  }
}

StoreResult<std::optional<std::uint64_t>> LogIndex::position_of(const Dot& dot,
                                                                RowIterator& rows) const {
  // Rows have smaller dots than the positions in memory, so search them first.
  for (const std::string key = place_key(dot.origin, dot.n); rows.valid() && rows.key() < key;) {
    rows.next();
  }
  TRY(rows.status());
  if (rows.valid()) {
    ByteReader in(rows.value());
    const std::uint64_t position = in.varint();
    if (in.complete()) {
      return position;
    }
  }
  const auto runs = recent_.find(dot.origin);
  if (runs == recent_.end()) {
    return std::nullopt;
  }
  const auto run = std::ranges::lower_bound(runs->second, dot.n, {}, &Place::last);
  return run == runs->second.end() ? std::nullopt : std::optional(run->position);
}

StoreResult<std::optional<std::uint64_t>> LogIndex::find(const Dot& dot) const {
  // A reader of the feed is usually in the last runs, and a seek would cost more than its read.
  if (const auto runs = recent_.find(dot.origin);
      runs != recent_.end() && runs->second.front().last < dot.n) {
    const auto run = std::ranges::lower_bound(runs->second, dot.n, {}, &Place::last);
    return run == runs->second.end() ? std::nullopt : std::optional(run->position);
  }
  const auto snapshot = store_.snapshot();
  return position_of(dot, *snapshot->scan(place_key(dot.origin, dot.n), places_end(dot.origin)));
}

StoreResult<LogIndex::Found> LogIndex::read(const Origin& origin, std::uint64_t after,
                                            std::uint64_t upto, std::size_t max_bytes) const {
  Found found;
  std::size_t bytes = 0;
  // A seek takes far longer than the read of a small record, so all records share one.
  const auto snapshot = store_.snapshot();
  const auto rows = snapshot->scan(place_key(origin, after + 1), places_end(origin));
  while (after < upto && bytes < max_bytes && found.runs.size() < max_runs) {
    const auto position = TRY(position_of({origin, after + 1}, *rows));
    if (!position) {
      found.below_floor = found.runs.empty();
      return found;
    }
    const auto bytes_read = TRY(store_.read_record(*position));
    const auto record = bytes_read ? Record::decode(*bytes_read) : std::nullopt;
    if (!record) {
      found.below_floor = found.runs.empty();
      return found;
    }
    const std::uint64_t before = after;
    for (const Run& run : record->runs()) {
      if (run.origin == origin && run.last > after && run.first <= after + 1) {
        if (!found.runs.empty() && bytes + run.entries.size() > max_bytes) {
          return found;
        }
        bytes += run.entries.size();
        after = run.last;
        found.runs.push_back(run);
      }
    }
    if (after == before) {
      // Positions of truncated records are forgotten, so the found run lies behind a gap (scenario
      // joiner_below_floor).
      found.below_floor = found.runs.empty() && !mutant("silent_floor");
      return found;
    }
  }
  return found;
}

}  // namespace starling::replica
