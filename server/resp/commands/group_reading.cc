// Consumers read the entries of their group: XREADGROUP.
#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/objects/consumer_group.h"
#include "server/resp/commands/families.h"
#include "server/resp/commands/named_group.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"
#include "server/resp/session/take_or_wait.h"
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
      return again.size() != options.count;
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
  group.see_consumer(call[options.consumer]);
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

// A client that waits shares the entries with the clients of other nodes, slot by slot.
ConsumerGroup::Delivery read_share(ConsumerGroup& group, ConsumerGroup::Read read,
                                   Waiters::Turn& turn, const Stream::Visit& visit) {
  std::optional<unsigned> slot_of_others;
  read.may_stop = true;  // a command that may wait is never a long command
  read.may_deliver = [&](const StreamId& id, const DottedCell& entry) {
    const Sibling& written = entry.siblings().front();
    const auto patience = turn.patience({group.name() + stream_subkey(id), written.dot.origin.node,
                                         written.hlc, std::to_string(stream_slot(id))});
    const bool is_ours = patience == 0u;
    if (patience && !is_ours) {
      slot_of_others = stream_slot(id);
    }
    return is_ours;
  };
  const ConsumerGroup::Delivery ours = group.read(read, visit);
  if (ours.entries > 0 || !slot_of_others) {
    return ours;
  }
  // This node has delivered all of its entries. It takes over one slot, since a node that was
  // only late for a moment is about to deliver the rest itself: the last slot, which that node
  // reaches last.
  read.may_deliver = [&](const StreamId& id, const DottedCell&) {
    return stream_slot(id) == *slot_of_others;
  };
  const ConsumerGroup::Delivery theirs = group.read(read, visit);
  return {theirs.entries, ours.has_stopped || theirs.has_stopped};
}

// The entries that the group has not delivered yet.
ConsumerGroup::Delivery read_new(Waiters& waiters, const ObjectKey& key, ConsumerGroup& group,
                                 const ConsumerGroup::Read& read, bool waits, EntryList& entries) {
  const auto add = [&](const StreamId& id, const DottedCell& cell) {
    return entries.add(id, cell);
  };
  Waiters::Turn turn(waiters, key);
  const auto delivery = waits ? read_share(group, read, turn, add) : group.read(read, add);
  if (delivery.entries == 0) {
    turn.pass();
  } else if (waits) {
    waiters.took(key);
  }
  return delivery;
}

// The one stream that is offered to a waiting client. Answers the error if its group is gone.
std::optional<std::vector<GroupRead>> offered_read(Call& call, const ObjectKey& key,
                                                   const std::string& group) {
  Object object = call.object(key.key);
  if (!ConsumerGroup(object, group).exists()) {
    answer_gone(call, object);
    return std::nullopt;
  }
  return std::vector<GroupRead>{{key.key, std::nullopt}};
}

void xreadgroup(Call& call) {
  const auto options = stream_read_options(call);
  if (!options || !call.elements_fit(options->consumer, call.size())) {
    return;
  }
  const std::string group_name(call[options->group]);
  const bool waits = options->timeout_ms && call.may_wait;
  Waiters& waiters = call.server.waiters();
  const bool has_waited = waiters.offered() != nullptr;
  const ObjectKey offered = has_waited ? *waiters.offered() : ObjectKey{};
  const auto reads =
      has_waited ? offered_read(call, offered, group_name) : group_reads(call, *options);
  if (!reads) {
    return;
  }
  constexpr std::uint64_t most_after_waiting = 1000;
  const std::uint64_t count =
      options->count == 0 && has_waited ? most_after_waiting : options->count;
  StreamReadReply found(call);
  bool is_unfinished = false;
  for (const GroupRead& read : *reads) {
    Object object = call.object(read.key);
    ConsumerGroup group(object, group_name);
    EntryList entries(call, count);
    if (read.after) {
      read_history(call, group, Stream(object), *options, *read.after, entries);
      found.add(read.key, entries);
      continue;
    }
    const auto delivery =
        read_new(waiters, object.key(), group, {call[options->consumer], count, options->keeps, {}},
                 waits, entries);
    is_unfinished = is_unfinished || delivery.has_stopped;
    if (delivery.entries > 0) {
      found.add(read.key, entries);
    }
  }
  if (!found.empty()) {
    found.write(call.reply);
  } else if (is_unfinished) {
    call.session.ask_again(Session::Awaits::turn);
  } else if (waits) {
    std::vector<ObjectKey> keys;
    for (std::size_t i = 0; i < options->streams; ++i) {
      keys.push_back({call.db, call[options->keys + i]});
    }
    wait_for_keys(call, keys, ObjectType::stream, *options->timeout_ms, {.group = group_name});
  } else {
    call.reply.nil_array();
  }
}

}  // namespace

std::span<const Binding> group_reading_commands() {
  static constexpr std::array bindings{
      Binding{"xreadgroup", xreadgroup},
  };
  return bindings;
}

}  // namespace starling::resp
