// XINFO: describes a stream, its groups and their consumers.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/types/stream_copy.h"
#include "server/replica/objects/types/consumer_group.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/take_or_wait.h"
#include "server/resp/values/named_group.h"
#include "server/resp/values/stream_ids.h"
#include "server/resp/values/stream_replies.h"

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
    call.reply.error("NOGROUP No such consumer group " + in_quotes(call[3]) + " for key name " +
                     in_quotes(call[2]));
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

  void add(const Call& call, const StreamId& id, const PendingEntry& entry, std::uint64_t max) {
    ++size;
    if ((max == 0 || first.size() < max) && call.tx->charge(entry.consumer.size())) {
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

void reply_groups_in_full(Call& call, Object& object, std::uint64_t count) {
  const auto names = ConsumerGroup::names(object);
  call.reply.array(names.size());
  for (const std::string& name : names) {
    reply_group_in_full(call, ConsumerGroup(object, name), count);
  }
}

// ---------------------------------------------------------------- the stream itself

void reply_first(Call& call, std::string_view name, const Stream& stream, bool from_end) {
  call.reply.bulk(name);
  bool found = false;
  const auto reply = [&](const StreamId& id, const DottedCell& cell) {
    found = true;
    reply_entry(call.reply, id, stream_entries(cell).front());
    return false;
  };
  from_end ? stream.for_each_back({}, last_stream_id, reply)
           : stream.for_each({}, last_stream_id, reply);
  if (!found) {
    call.reply.nil();
  }
}

StreamId first_entry(const Stream& stream) {
  StreamId first;
  stream.for_each({}, last_stream_id, [&](const StreamId& id, const DottedCell&) {
    first = id;
    return false;
  });
  return first;
}

void xinfo_stream(Call& call) {
  auto object = call.object(call[2], ObjectType::stream);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.error("ERR no such key");
    return;
  }
  const bool full = call.size() > 3;
  const bool has_count = call.size() == 6 && is_word(call[4], "COUNT");
  if (full && (!is_word(call[3], "FULL") || (call.size() != 4 && !has_count))) {
    call.wrong_subcommand();
    return;
  }
  constexpr std::int64_t usual_count = 10;
  auto count = has_count ? call.integer(5) : std::optional(usual_count);
  if (!count) {
    return;
  }
  const Stream stream(*object);
  const StreamState state = stream.counted_state();
  const auto integer = [&](std::string_view name, std::uint64_t value) {
    call.reply.bulk(name);
    call.reply.integer(static_cast<std::int64_t>(value));
  };
  const auto id = [&](std::string_view name, const StreamId& value) {
    call.reply.bulk(name);
    call.reply.bulk(stream_id_text(value));
  };
  // Redis keeps up to 100 entries in a node of its tree.
  constexpr std::uint64_t in_node = 100;
  const std::uint64_t nodes = (stream.size() + in_node - 1) / in_node;
  call.reply.map(full ? 9 : 10);
  integer("length", stream.size());
  integer("radix-tree-keys", nodes);
  integer("radix-tree-nodes", nodes + 1);
  id("last-generated-id", state.last);
  id("max-deleted-entry-id", state.deleted);
  integer("entries-added", state.added);
  id("recorded-first-entry-id", first_entry(stream));
  if (!full) {
    integer("groups", ConsumerGroup::names(*object).size());
    reply_first(call, "first-entry", stream, false);
    reply_first(call, "last-entry", stream, true);
    return;
  }
  const auto shown = static_cast<std::uint64_t>(*count < 0 ? usual_count : *count);
  EntryList entries(call, shown);
  stream.for_each({}, last_stream_id, [&](const StreamId& entry, const DottedCell& cell) {
    return entries.add(entry, cell);
  });
  call.reply.bulk("entries");
  entries.write(call.reply);
  call.reply.bulk("groups");
  reply_groups_in_full(call, *object, shown);
}

// Replies with the number of entries, each ID whose entries a copy renumbers with their number, and
// each group with its position in that copy: 3, ["6-0", 2, "6-1", 1], ["workers", "6-1"].
void copy_ids(Call& call) {
  auto object = call.object(call[1], ObjectType::stream);
  if (!object) {
    return;
  }
  CopiedIds ids;
  std::size_t entries = 0;
  std::vector<std::pair<StreamId, std::size_t>> moves;
  Stream(*object).for_each({}, last_stream_id, [&](const StreamId& id, const DottedCell& cell) {
    const std::size_t count = stream_entries(cell).size();
    entries += count;
    if (ids.add(id, count) != id || count > 1) {
      moves.emplace_back(id, count);
    }
    return true;
  });
  call.reply.array(3);
  call.reply.integer(static_cast<std::int64_t>(entries));
  call.reply.array(2 * moves.size());
  for (const auto& [id, count] : moves) {
    call.reply.bulk(stream_id_text(id));
    call.reply.integer(static_cast<std::int64_t>(count));
  }
  const auto names = ConsumerGroup::names(*object);
  call.reply.array(2 * names.size());
  for (const std::string& name : names) {
    call.reply.bulk(name);
    call.reply.bulk(stream_id_text(ids.position(ConsumerGroup(*object, name).delivered_upto())));
  }
}

}  // namespace

CommandRows stream_info_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"xinfo", nullptr, -2, no_flags, no_keys,
     Group::stream, "5.0.0", ReplyShape::mixed, "subcommand [argument ...]",
     "Information about streams", "that of the subcommand"},
    {"xinfo|consumers", xinfo_consumers, 4, readonly | on_data, key_range(2, 2, 1, "RO access"),
     Group::stream, "5.0.0", ReplyShape::array, "key group",
     "The consumers of a group",
     "O(C) for the consumers; O(N) for the pending entries until they have an index"},
    {"xinfo|groups", xinfo_groups, 3, readonly | on_data, key_range(2, 2, 1, "RO access"),
     Group::stream, "5.0.0", ReplyShape::array, "key",
     "The consumer groups of a stream",
     "O(C) for the consumers; O(N) for the pending entries until they have an index"},
    {"xinfo|help", container_help, 2, loading | stale | on_data, no_keys,
     Group::stream, "5.0.0", ReplyShape::text, "",
     "Explains the subcommands", "O(1)"},
    {"xinfo|stream", xinfo_stream, -3, readonly | on_data, key_range(2, 2, 1, "RO access"),
     Group::stream, "5.0.0", ReplyShape::map, "key [FULL [COUNT count]]",
     "Information about a stream; with FULL also its first entries",
     "O(log N); with FULL O(COUNT), and O(N) for the pending entries",
     "Shows the entries that this node has seen."},
    {"crdt.copyids", copy_ids, 2, readonly | on_data, one_key("RO access"),
     Group::starling, "0.4.0", ReplyShape::mixed, "key",
     "The IDs and the positions of groups that differ in a copy of a stream, for `kvctl export`",
     "O(N) for the entries"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
