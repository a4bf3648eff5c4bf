// The entries of streams that have come from other nodes lately.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <unordered_map>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/entry.h"
#include "crdt/types/stream.h"
#include "server/replica/base/object_key_hash.h"
#include "server/replica/state_machine/observers/blocked_keys.h"

namespace starling::replica {

// An entry of another node may arrive behind entries with greater IDs that a client has read. So a
// client that goes on reading asks here which entries have come since. Only the newest ones are
// kept, and only of streams that clients read.
//
// A restore or a copy writes old entries again, and these are no arrivals. Its node first writes a
// state whose last ID covers them. XADD never gives an ID that is covered in this way.
// Runs on: main thread.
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
  // `node`: the other node that has written the op.
  void wrote(const Op& op, std::uint64_t node) {
    const auto* const assign = std::get_if<Assign>(&op.change);
    if (assign != nullptr && !streams_.empty() &&
        object_type(op.key.cell.kind()) == ObjectType::stream) {
      if (const auto stream = streams_.find(op.key.object); stream != streams_.end()) {
        note(stream->second, op.key.cell, *assign, node);
      }
    }
  }
  // After a delete or a flush by any node, IDs may begin anew.
  void killed(const ObjectKey& key, ScopeLevel level) {
    if (level != ScopeLevel::key) {
      for (auto& [name, stream] : streams_) {
        stream.last_ids.clear();
      }
    } else if (const auto stream = streams_.find(key); stream != streams_.end()) {
      stream->second.last_ids.clear();
    }
  }
  // Those after the arrival with this number, with an ID up to `max_id`, in the order of arrival.
  [[nodiscard]] std::vector<Arrival> since(const ObjectKey& stream, std::uint64_t number,
                                           const StreamId& max_id) const {
    std::vector<Arrival> found;
    if (const auto followed = streams_.find(stream); followed != streams_.end()) {
      const std::deque<Arrival>& arrivals = followed->second.arrivals;
      for (auto one = arrivals.rbegin(); one != arrivals.rend() && one->number > number; ++one) {
        if (one->id <= max_id) {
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
    std::uint64_t round = 0;                     // in which it was read last
    std::map<std::uint64_t, StreamId> last_ids;  // in the latest state that each node has written
  };

  void note(Stream& stream, const CellName& cell, const Assign& assign, std::uint64_t node) {
    constexpr std::size_t max_per_stream = 4096;
    if (cell.kind() == CellKind::stream_state && cell.subkey().empty()) {
      stream.last_ids[node] = decode_stream_state(assign.bytes).value_or(StreamState{}).last;
    } else if (cell.kind() == CellKind::stream_entry &&
               stream_id(cell.subkey()) > stream.last_ids[node]) {
      stream.arrivals.push_back({++last_, stream_id(cell.subkey())});
      if (stream.arrivals.size() > max_per_stream) {
        stream.arrivals.pop_front();
      }
    }
  }

  std::unordered_map<ObjectKey, Stream, ObjectKeyHash> streams_;
  std::uint64_t round_ = 1;  // ends when `recent_streams` streams have been read in it
  std::size_t read_in_round_ = 0;
  std::uint64_t last_ = 0;
};

}  // namespace starling::replica
