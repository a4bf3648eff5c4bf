// A consumer group of a stream, for the commands of all listeners.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "crdt/types/stream_group.h"
#include "server/replica/objects/types/stream.h"

namespace starling::replica {

// A read delivers the entry with the lowest ID that the group has not delivered yet. So an entry
// that arrives late from another node is delivered like a new one. The consumer keeps it as pending
// until XACK.
// Valid while the Object is. Runs on: main thread, within one step.
class ConsumerGroup {
 public:
  ConsumerGroup(Object& object, std::string name);

  // All groups of a stream, by name.
  [[nodiscard]] static std::vector<std::string> names(Object& object);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] bool exists() const { return exists_; }
  // The greatest ID that was delivered or skipped.
  [[nodiscard]] StreamId last() const { return group_.last(); }
  // As Redis counts them: the entries up to `last`, and those behind it. nullopt if it is not
  // known.
  [[nodiscard]] std::optional<std::int64_t> entries_read() const;
  [[nodiscard]] std::optional<std::int64_t> lag() const;

  // The first read gets the entries behind `last`. An ID above all entries also skips those that
  // get a lower ID later, as in Redis.
  void create(const StreamId& last, std::int64_t entries_read);
  void set(const StreamId& last, std::int64_t entries_read);
  void skip(const StreamId& last);  // XCLAIM LASTID: only forwards
  void destroy();

  // -- for restores and copies, whose entries have new dots --
  // The last ID before the first entry that the group has not delivered.
  [[nodiscard]] StreamId delivered_upto() const;
  // Counts all entries that are here now as delivered, up to this ID.
  void pass_over(const StreamId& upto);
  void put_consumer(std::string_view consumer, const ConsumerTimes& times);

  // -- consumers --
  struct Consumer {
    std::string name;
    std::uint64_t seen_ms = 0;  // both as in ConsumerTimes
    std::uint64_t active_ms = 0;
    std::uint64_t pending = 0;
    StreamId first_pending;  // 0-0 if it has none
    StreamId last_pending;
  };
  [[nodiscard]] std::vector<Consumer> consumers() const;  // by name
  [[nodiscard]] bool has_consumer(std::string_view consumer) const;
  // Both create a consumer that is new.
  void see_consumer(std::string_view consumer, bool got_entries);
  // For a read that finds nothing. A write for each would bring back a stream that another node
  // deletes meanwhile.
  void ensure_consumer(std::string_view consumer);
  // Returns the number of its pending entries, which are removed.
  std::uint64_t remove_consumer(std::string_view consumer);

  // -- delivery --
  struct Read {
    std::string_view consumer;
    std::uint64_t count = 0;  // 0: all
    bool keeps = true;        // the entries become pending; false: NOACK
    // Gets the first new entry. False: the read delivers nothing, because it is not this node's
    // turn.
    std::function<bool(const DottedCell& entry)> may_deliver;
    // The read may end after some thousand entries that were delivered before. Later reads go on
    // behind these entries.
    bool may_stop = false;
  };
  struct Delivery {
    std::uint64_t entries = 0;  // that `visit` got
    bool has_stopped = false;   // by `may_stop`
  };
  Delivery read(const Read& read, const Stream::Visit& visit);

  // -- pending entries --
  using VisitPending = std::function<bool(const StreamId& id, const PendingEntry& entry)>;
  void for_each_pending(const StreamId& first, const StreamId& last,
                        const VisitPending& visit) const;
  void for_each_pending_of(std::string_view consumer, const StreamId& first, const StreamId& last,
                           const VisitPending& visit) const;
  [[nodiscard]] std::optional<PendingEntry> pending(const StreamId& id) const;
  void keep(const StreamId& id, const PendingEntry& entry);
  void acknowledge(const StreamId& id);
  // True if the entry is pending, or not delivered yet.
  [[nodiscard]] bool needs(const StreamId& id) const;

  // Writes the groups of `from` for the copy of a stream whose entries are written already.
  static void copy(Object& from, Object& to, const CopiedIds& ids);

 private:
  [[nodiscard]] CellKey cell(std::string_view subkey) const {
    return object_.cell(CellKind::stream_state, subkey);
  }
  void for_each_cell(
      const std::string& prefix,
      const std::function<bool(std::string_view rest, const DottedCell&)>& visit) const;
  // Like Transaction::pending_index, for this group.
  [[nodiscard]] const PendingIndex::Consumers* pending_by_consumer() const;
  void remove_all(const std::string& prefix);
  void write(bool by_reader);
  // The entries up to `upto` that this node knows now.
  [[nodiscard]] DeliveredEntries known(const StreamId& upto) const;
  [[nodiscard]] DeliveredEntries skipped(const StreamId& last) const;
  [[nodiscard]] StreamId start() const;
  void note_start(const StreamId& from);
  void note_new_start(const StreamId& from);  // of the era that this transaction begins
  [[nodiscard]] bool sees_committed_deliveries() const;

  Object& object_;
  Transaction& tx_;
  std::string name_;
  bool exists_ = false;
  StreamGroup group_;
};

}  // namespace starling::replica
