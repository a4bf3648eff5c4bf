// XREAD: how far a connection has read a stream.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "crdt/cell_key.h"
#include "crdt/types/stream.h"

namespace starling::resp {

// A client names the ID of the last entry that it got, and reads on behind it. Entries of other
// nodes with lesser IDs may arrive later. So the connection also remembers which arrivals it has
// seen, and the client gets the others, too (StreamArrivals).
struct StreamReader {
  StreamId answered;           // the last ID in the last reply, which may be one that came late
  StreamId last;               // the greatest ID that was read
  std::uint64_t arrivals = 0;  // the number of the last arrival that was looked at
};

class StreamReaders {
 public:
  // The reader of a client that asks for the entries behind `after`. `arrivals`: the present
  // number, for a client that does not go on where this connection has stopped.
  [[nodiscard]] StreamReader find(const ObjectKey& stream, const StreamId& after,
                                  std::uint64_t arrivals) const {
    for (const Readers* readers : {&newer_, &older_}) {
      if (const auto known = readers->find(stream); known != readers->end()) {
        const StreamReader& reader = known->second;
        return reader.answered == after || reader.last == after
                   ? reader
                   : StreamReader{after, after, arrivals};
      }
    }
    return {after, after, arrivals};
  }
  // Call it before the notes of a command. It keeps those of the last 1,000 streams at least.
  void make_room() {
    constexpr std::size_t recent_streams = 1000;
    if (newer_.size() >= recent_streams) {
      older_ = std::exchange(newer_, {});
    }
  }
  void note(const ObjectKey& stream, const StreamReader& reader) {
    newer_.insert_or_assign(stream, reader);
  }

 private:
  using Readers = std::map<ObjectKey, StreamReader>;
  Readers newer_;
  Readers older_;
};

}  // namespace starling::resp
