// The entries of streams that have come from other nodes lately.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/entry.h"
#include "crdt/stream.h"
#include "server/replica/base/object_key_hash.h"
#include "server/replica/state_machine/blocked_keys.h"

namespace starling::replica {

// An entry of another node may arrive behind entries with greater IDs that a client has read. So a
// client that goes on reading asks here which entries have come since. Only the newest ones are
// kept, and only of streams that clients read.
// Runs on: core strand.
class StreamArrivals {
 public:
  struct Arrival {
    std::uint64_t number = 0;  // counted over all streams
    StreamId id;
  };

  // The number of the last arrival.
  [[nodiscard]] std::uint64_t last() const { return last_; }
  // Keeps the arrivals of this stream from now on.
  void follow(const ObjectKey& stream) {
    read_in_round_ += std::exchange(streams_[stream].round, round_) != round_ ? 1 : 0;
  }
  // Call it before a command follows its streams. Forgets a stream only if no client waits for it,
  // and `recent_streams` others have been read since.
  void make_room(const BlockedKeys& blocked) {
    if (read_in_round_ >= recent_streams) {
      std::erase_if(streams_, [&](const auto& one) {
        return one.second.round != round_ && !blocked.is_awaited(one.first);
      });
      ++round_;
      read_in_round_ = 0;
    }
  }
  // `op`: of another node.
  void wrote(const Op& op) {
    if (op.key.cell.kind() != CellKind::stream_entry ||
        !std::holds_alternative<Assign>(op.change)) {
      return;
    }
    constexpr std::size_t most_each = 4096;
    if (const auto stream = streams_.find(op.key.object); stream != streams_.end()) {
      std::deque<Arrival>& arrivals = stream->second.arrivals;
      arrivals.push_back({++last_, stream_id(op.key.cell.subkey())});
      if (arrivals.size() > most_each) {
        arrivals.pop_front();
      }
    }
  }
  // Those after the arrival with this number, with an ID up to `most`, in the order of arrival.
  [[nodiscard]] std::vector<Arrival> since(const ObjectKey& stream, std::uint64_t number,
                                           const StreamId& most) const {
    std::vector<Arrival> found;
    if (const auto followed = streams_.find(stream); followed != streams_.end()) {
      const std::deque<Arrival>& arrivals = followed->second.arrivals;
      for (auto one = arrivals.rbegin(); one != arrivals.rend() && one->number > number; ++one) {
        if (one->id <= most) {
          found.push_back(*one);
        }
      }
    }
    return {found.rbegin(), found.rend()};
  }
  void clear() { streams_.clear(); }

 private:
  static constexpr std::size_t recent_streams = 10'000;
  struct Stream {
    std::deque<Arrival> arrivals;
    std::uint64_t round = 0;  // in which it was read last
  };
  std::unordered_map<ObjectKey, Stream, ObjectKeyHash> streams_;
  std::uint64_t round_ = 1;  // ends when `recent_streams` streams have been read in it
  std::size_t read_in_round_ = 0;
  std::uint64_t last_ = 0;
};

}  // namespace starling::replica
