// Consumers read the entries of their group: XREADGROUP.
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/objects/types/consumer_group.h"
#include "server/resp/commands/families.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"
#include "server/resp/session/take_or_wait.h"
#include "server/resp/strong/proxy.h"
#include "server/resp/values/named_group.h"
#include "server/resp/values/stream_ids.h"
#include "server/resp/values/stream_reading.h"
#include "server/resp/values/stream_replies.h"

namespace starling::resp {
namespace {

using replica::ConsumerGroup;
using replica::Object;
using replica::Stream;

// The entries that a consumer has got before and not acknowledged. They count as delivered once
// more.
void read_history(const Call& call, ConsumerGroup& group, const Stream& stream,
                  const StreamReadOptions& options, const StreamId& after, EntryList& entries) {
  std::vector<std::pair<StreamId, PendingEntry>> again;
  if (const auto first = next_stream_id(after)) {
    const auto add = [&](const StreamId& id, const PendingEntry& entry) {
      again.emplace_back(id, entry);
      return call.tx->charge(entry.consumer.size()) && again.size() != options.count;
    };
    group.for_each_pending_of(call[options.consumer], *first, last_stream_id, add);
  }
  for (auto& [id, pending] : again) {
    const auto entry = stream.entry(id);
    if (!entry) {
      entries.add_removed(id);
      continue;
    }
    (void)entries.add(id, *entry);
    pending.delivered_ms = now_ms(call);
    ++pending.deliveries;
    group.keep(id, pending);
  }
  group.see_consumer(call[options.consumer], false);
}

// The answer to a waiting client whose group or stream is gone.
void answer_gone(const Call& call, const Object& object) {
  call.reply.error(object.exists() && object.is(ObjectType::stream)
                       ? "NOGROUP the consumer group this client was blocked on no longer exists"
                       : "UNBLOCKED the stream key no longer exists");
}

// The stream of an XREADGROUP, and the ID behind which the client reads its history; nullopt: `>`.
struct GroupRead {
  std::string_view key;
  std::optional<StreamId> after;
};

// Answers the error if a stream, its group or its ID is not there.
std::optional<std::vector<GroupRead>> group_reads(Call& call, const StreamReadOptions& options) {
  std::vector<GroupRead> reads;
  for (std::size_t i = 0; i < options.streams; ++i) {
    GroupRead read{call[options.keys + i], std::nullopt};
    Object object = call.object(read.key);
    if (!object.is(ObjectType::stream)) {
      call.wrong_type();
      return std::nullopt;
    }
    if (!ConsumerGroup(object, std::string(call[options.group])).exists()) {
      no_such_group(call, read.key, call[options.group], " in XREADGROUP with GROUP option");
      return std::nullopt;
    }
    const std::size_t id = options.keys + options.streams + i;
    if (call[id] == "$") {
      call.reply.error(
          "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history "
          "of this consumer by specifying a proper ID, or use the > ID to get new messages. The $ "
          "ID would just return an empty result set.");
      return std::nullopt;
    }
    if (call[id] != ">") {
      read.after = stream_id_at(call, id);
      if (!read.after) {
        return std::nullopt;
      }
    }
    reads.push_back(read);
  }
  return reads;
}

// The entries that the group has not delivered yet. A client that may wait gets them in the turn of
// this node; `deferral` is the earliest one of its streams.
ConsumerGroup::Delivery read_new(const Call& call, const ObjectKey& key, ConsumerGroup& group,
                                 ConsumerGroup::Read read, bool waits, EntryList& entries,
                                 std::optional<Deferral>& deferral) {
  const auto add = [&](const StreamId& id, const DottedCell& cell) {
    return entries.add(id, cell);
  };
  if (!waits) {
    return group.read(read, add);
  }
  Waiters& waiters = call.server.waiters();
  const QueueName queue{key, group.name()};
  std::optional<Deferral> later;
  read.may_stop = true;  // a command that may wait is never a long command
  read.may_deliver = [&](const DottedCell& entry) {
    later = waiters.ask_for_turn(call.session, queue, [&] { return entry.winner(); });
    return !later;
  };
  const ConsumerGroup::Delivery delivery = group.read(read, add);
  if (later) {
    deferral = deferral && deferral->until_us < later->until_us ? deferral : later;
  } else if (delivery.entries > 0) {
    waiters.took(queue);
  } else if (!delivery.has_stopped && !call.tx->must_retry()) {
    waiters.found_empty(queue);
  }
  return delivery;
}

// A waiting client reads the stream that it is offered, or all if it has waited for the turn of
// this node. Answers the error if a group is gone.
std::optional<std::vector<GroupRead>> offered_reads(Call& call, const StreamReadOptions& options) {
  const Waiters& waiters = call.server.waiters();
  std::vector<GroupRead> reads;
  if (waiters.is_deferred(call.session)) {
    for (const std::string_view key : call.args.subspan(options.keys, options.streams)) {
      reads.push_back({key, std::nullopt});
    }
  } else {
    reads.push_back({waiters.offered()->key, std::nullopt});
  }
  for (const GroupRead& read : reads) {
    Object object = call.object(read.key);
    if (!ConsumerGroup(object, std::string(call[options.group])).exists()) {
      answer_gone(call, object);
      return std::nullopt;
    }
  }
  return reads;
}

void wait_for_group(Call& call, const StreamReadOptions& options,
                    std::optional<Deferral> deferral) {
  std::vector<ObjectKey> keys;
  for (const std::string_view key : call.args.subspan(options.keys, options.streams)) {
    keys.push_back({call.db, key});
  }
  wait_for_keys(call, keys, ObjectType::stream, options.timeout_ms.value_or(0),
                {.group = std::string(call[options.group])}, std::move(deferral));
}

// The same as in take_or_wait, for the local copy of a strong stream.
void try_or_wait(Call& call, const StreamReadOptions& options) {
  Waiters& waiters = call.server.waiters();
  if (const ObjectKey* const offered = waiters.offered()) {
    Object object = call.object(offered->key.view());
    ConsumerGroup group(object, std::string(call[options.group]));
    if (!group.exists()) {
      answer_gone(call, object);
      return;
    }
    bool has_entry = false;
    ConsumerGroup::Read read{call[options.consumer], 1, options.keeps, {}};
    read.may_stop = true;
    read.may_deliver = [&](const DottedCell&) {
      has_entry = true;
      return false;
    };
    if (group.read(read, {}).has_stopped) {
      call.session.block(BlockReason::time_slice);
      return;
    }
    const auto entries = static_cast<std::uint64_t>(group.lag().value_or(0));
    const std::uint64_t readers = options.count == 0 ? 1 : entries / options.count;
    if (has_entry && !call.tx->error() &&
        waiters.begin_try(call.session, std::max<std::uint64_t>(readers, 1))) {
      return;
    }
  }
  wait_for_group(call, options, std::nullopt);
}

void xreadgroup(Call& call) {
  const auto options = stream_read_options(call, /*in_group=*/true);
  if (!options || !call.elements_fit(options->consumer, call.size())) {
    return;
  }
  if (call.reads_copy) {
    try_or_wait(call, *options);
    return;
  }
  if (Proxy* const proxy = call.session.proxy(); proxy != nullptr && options->keeps) {
    proxy->note_pending_entries();
  }
  const std::string group_name(call[options->group]);
  const bool waits = options->timeout_ms && call.may_wait;
  const bool has_waited = call.server.waiters().offered() != nullptr;
  const auto reads = has_waited ? offered_reads(call, *options) : group_reads(call, *options);
  if (!reads) {
    return;
  }
  constexpr std::uint64_t max_after_waiting = 1000;
  const std::uint64_t count =
      options->count == 0 && has_waited ? max_after_waiting : options->count;
  StreamReadReply found(call);
  bool is_unfinished = false;
  std::optional<Deferral> deferral;
  for (const GroupRead& read : *reads) {
    Object object = call.object(read.key);
    ConsumerGroup group(object, group_name);
    notify_if_new_consumer(call, object, group, call[options->consumer]);
    EntryList entries(call, count);
    if (read.after) {
      read_history(call, group, Stream(object), *options, *read.after, entries);
      found.add(read.key, entries);
      continue;
    }
    const auto delivery =
        read_new(call, object.key(), group, {call[options->consumer], count, options->keeps, {}},
                 waits, entries, deferral);
    is_unfinished = is_unfinished || delivery.has_stopped;
    if (delivery.entries > 0) {
      found.add(read.key, entries);
    } else if (!has_waited) {
      group.ensure_consumer(call[options->consumer]);
    }
  }
  if (!found.empty()) {
    found.write(call.reply);
  } else if (is_unfinished) {
    call.session.block(BlockReason::time_slice);
  } else if (waits) {
    wait_for_group(call, *options, std::move(deferral));
  } else {
    call.reply.nil_array();
  }
}

}  // namespace

CommandRows group_reading_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"xreadgroup", xreadgroup, -7, write | blocking | movablekeys | on_data | replies_late,
     found_keys(KeySearch::streams, 4, "RO access"),
     Group::stream, "5.0.0", ReplyShape::mixed,
     "GROUP group consumer [COUNT count] [BLOCK milliseconds] [NOACK] STREAMS key [key ...] id "
     "[id ...]",
     "The next entries of a consumer group, or those that a consumer has not acknowledged",
     "O(C log N) for the returned entries; with an ID, like XPENDING",
     "Every entry is delivered, also one that arrives late. Nodes that were partitioned may both "
     "deliver it."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
