// Writes entries of streams as replies.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "server/replica/objects/types/stream.h"
#include "server/replica/state_machine/observers/stream_arrivals.h"
#include "server/resp/call.h"
#include "server/resp/values/stream_reader.h"

namespace starling::resp {

// Writes [ID, [field, value, …]].
void reply_entry(ReplyWriter& reply, const StreamId& id, const StreamEntry& entry);

// Gathers entries, because the header of their array needs their number.
class EntryList {
 public:
  // `max`: the number of IDs to take; 0: all.
  EntryList(const Call& call, std::uint64_t max);
  EntryList(const EntryList&) = delete;
  EntryList& operator=(const EntryList&) = delete;
  ~EntryList() = default;

  // Adds all entries under this ID. Returns false if no more are wanted.
  bool add(const StreamId& id, const DottedCell& cell);
  // For a client that goes on reading: first the entries that came late, then those behind the last
  // one. Returns where the next read begins.
  [[nodiscard]] StreamReader add_next(const ObjectKey& key, const replica::Stream& stream,
                                      const replica::StreamArrivals& arrivals, StreamReader reader);
  void add_id(const StreamId& id);       // without the entry
  void add_removed(const StreamId& id);  // an ID whose entry is gone
  [[nodiscard]] std::size_t size() const { return entries_; }
  void write(ReplyWriter& reply) const;

 private:
  replica::Transaction& tx_;
  std::string bytes_;
  ReplyWriter writer_;
  std::uint64_t max_count_;
  std::uint64_t ids_ = 0;
  std::size_t entries_ = 0;
};

}  // namespace starling::resp
