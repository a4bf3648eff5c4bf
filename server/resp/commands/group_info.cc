#include "server/resp/commands/group_info.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/objects/consumer_group.h"
#include "server/resp/commands/families.h"
#include "server/resp/commands/named_group.h"
#include "server/resp/session/take_or_wait.h"

namespace starling::resp {
namespace {

using replica::ConsumerGroup;
using replica::Object;
using replica::Stream;

void integer_or_nil(Call& call, std::optional<std::int64_t> value) {
  value ? call.reply.integer(*value) : call.reply.nil();
}

// Three fields of a group in the answer of XINFO.
void reply_progress(Call& call, const ConsumerGroup& group) {
  call.reply.bulk("last-delivered-id");
  call.reply.bulk(stream_id_text(group.last()));
  call.reply.bulk("entries-read");
  integer_or_nil(call, group.entries_read());
  call.reply.bulk("lag");
  integer_or_nil(call, group.lag());
}

void xinfo_groups(Call& call) {
  auto object = call.object(call[2], ObjectType::stream);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.error("ERR no such key");
    return;
  }
  const auto names = ConsumerGroup::names(*object);
  call.reply.array(names.size());
  for (const std::string& name : names) {
    const ConsumerGroup group(*object, name);
    const auto consumers = group.consumers();
    std::uint64_t pending = 0;
    for (const ConsumerGroup::Consumer& consumer : consumers) {
      pending += consumer.pending;
    }
    call.reply.map(6);
    call.reply.bulk("name");
    call.reply.bulk(name);
    call.reply.bulk("consumers");
    call.reply.integer(static_cast<std::int64_t>(consumers.size()));
    call.reply.bulk("pending");
    call.reply.integer(static_cast<std::int64_t>(pending));
    reply_progress(call, group);
  }
}

void xinfo_consumers(Call& call) {
  auto object = call.object(call[2], ObjectType::stream);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.error("ERR no such key");
    return;
  }
  const ConsumerGroup group(*object, std::string(call[3]));
  if (!group.exists()) {
    call.reply.error("NOGROUP No such consumer group " + quoted(call[3]) + " for key name " +
                     quoted(call[2]));
    return;
  }
  const auto consumers = group.consumers();
  call.reply.array(consumers.size());
  for (const ConsumerGroup::Consumer& consumer : consumers) {
    call.reply.map(4);
    call.reply.bulk("name");
    call.reply.bulk(consumer.name);
    call.reply.bulk("pending");
    call.reply.integer(static_cast<std::int64_t>(consumer.pending));
    call.reply.bulk("idle");
    call.reply.integer(idle_ms(now_ms(call), consumer.seen_ms));
    call.reply.bulk("inactive");
    call.reply.integer(consumer.active_ms == 0 ? -1 : idle_ms(now_ms(call), consumer.active_ms));
  }
}

// The number of some pending entries, and the first ones of them.
struct PendingSample {
  std::int64_t size = 0;
  std::vector<std::pair<StreamId, PendingEntry>> first;

  void add(const Call& call, const StreamId& id, const PendingEntry& entry, std::uint64_t most) {
    ++size;
    if ((most == 0 || first.size() < most) && call.tx->charge(entry.consumer.size())) {
      first.emplace_back(id, entry);
    }
  }
};

void reply_pending(Call& call, const PendingSample& sample, bool with_consumer) {
  call.reply.bulk("pel-count");
  call.reply.integer(sample.size);
  call.reply.bulk("pending");
  call.reply.array(sample.first.size());
  for (const auto& [id, entry] : sample.first) {
    call.reply.array(with_consumer ? 4 : 3);
    call.reply.bulk(stream_id_text(id));
    if (with_consumer) {
      call.reply.bulk(entry.consumer);
    }
    call.reply.integer(static_cast<std::int64_t>(entry.delivered_ms));
    call.reply.integer(static_cast<std::int64_t>(entry.deliveries));
  }
}

// `count`: the most pending entries in each list; 0: all.
void reply_group_in_full(Call& call, const ConsumerGroup& group, std::uint64_t count) {
  PendingSample of_group;
  std::map<std::string, PendingSample> of_consumers;
  const auto consumers = group.consumers();
  group.for_each_pending({}, last_stream_id, [&](const StreamId& id, const PendingEntry& entry) {
    of_group.add(call, id, entry, count);
    of_consumers[entry.consumer].add(call, id, entry, count);
    return true;
  });
  call.reply.map(7);
  call.reply.bulk("name");
  call.reply.bulk(group.name());
  reply_progress(call, group);
  reply_pending(call, of_group, true);
  call.reply.bulk("consumers");
  call.reply.array(consumers.size());
  for (const ConsumerGroup::Consumer& consumer : consumers) {
    call.reply.map(5);
    call.reply.bulk("name");
    call.reply.bulk(consumer.name);
    call.reply.bulk("seen-time");
    call.reply.integer(static_cast<std::int64_t>(consumer.seen_ms));
    call.reply.bulk("active-time");
    call.reply.integer(consumer.active_ms == 0 ? -1
                                               : static_cast<std::int64_t>(consumer.active_ms));
    reply_pending(call, of_consumers[consumer.name], false);
  }
}

}  // namespace

void reply_groups_in_full(Call& call, Object& object, std::uint64_t count) {
  const auto names = ConsumerGroup::names(object);
  call.reply.array(names.size());
  for (const std::string& name : names) {
    reply_group_in_full(call, ConsumerGroup(object, name), count);
  }
}

CommandRows group_info_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"xinfo|consumers", xinfo_consumers, 4, readonly | on_data, key_range(2, 2, 1, "RO access"),
     Group::stream, "5.0.0", ReplyShape::array, "key group",
     "The consumers of a group",
     "O(C) for the consumers; O(N) for the pending entries until they have an index"},
    {"xinfo|groups", xinfo_groups, 3, readonly | on_data, key_range(2, 2, 1, "RO access"),
     Group::stream, "5.0.0", ReplyShape::array, "key",
     "The consumer groups of a stream",
     "O(C) for the consumers; O(N) for the pending entries until they have an index"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
