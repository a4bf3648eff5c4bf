// The part of RedisSource that reads what a stream has besides its entries.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

#include "client/kvctl/redis/redis_source.h"
#include "client/kvctl/redis/stream_ids.h"
#include "common/try.h"

namespace starling::migration {
namespace {

// The value behind a name in a reply such as that to XINFO: name, value, name, value, …
const RedisReply* value_of(const RedisReply& reply, std::string_view name) {
  for (std::size_t i = 0; i + 1 < reply.parts.size(); i += 2) {
    if (reply.parts[i].text == name) {
      return &reply.parts[i + 1];
    }
  }
  return nullptr;
}

}  // namespace

RedisSource::Done RedisSource::read_state_of_stream(const std::string& name) {
  Key key{.name = name, .type = "stream", .begun = true};
  return rest_of_stream(key);
}

void RedisSource::note_refusal(const RedisReply& reply, const std::string& key) {
  if (reply.is_error() && !has_moved(reply, key) && !reply.is_error("ERR no such key") &&
      !reply.is_error("NOGROUP") && !reply.is_error("WRONGTYPE")) {
    left_out_.note("consumer groups or last ID of a stream: " + reply.text, key);
  }
}

// The last ID and the consumer groups. A stream may exist without entries.
RedisSource::Done RedisSource::rest_of_stream(Key& key) {
  ask({"XINFO", "STREAM", key.name});
  const auto info = TRY(answer());
  const RedisReply* const last = value_of(info, "last-generated-id");
  if (info.is_error() || last == nullptr) {
    note_refusal(info, key.name);
    return {};
  }
  if (const RedisReply* const producers = value_of(info, "pids-tracked");
      producers != nullptr && producers->integer > 0) {
    left_out_.note(std::string(rdb::memory_of_producers), key.name);
  }
  RedisPart part{
      .db = db_, .key = key.name, .type = RedisType::stream, .expires_at_ms = key.expires_at_ms};
  if (!key.begun) {
    part.commands.push_back({"XADD", key.name, "MAXLEN", "0",
                             last->text == "0-0" ? "0-1" : last->text, "none", "none"});
  }
  std::vector<std::string> state{"XSETID", key.name, last->text};
  const RedisReply* const added = value_of(info, "entries-added");
  const RedisReply* const deleted = value_of(info, "max-deleted-entry-id");
  if (added != nullptr && deleted != nullptr) {
    state.insert(state.end(),
                 {"ENTRIESADDED", std::to_string(added->integer), "MAXDELETEDID", deleted->text});
  }
  part.commands.push_back(std::move(state));
  TRY(groups_of_stream(part));
  return pass_on(key, std::move(part));
}

// A consumer may have no pending entries.
RedisSource::Done RedisSource::consumers_of_group(RedisPart& part, const std::string& group) {
  ask({"XINFO", "CONSUMERS", part.key, group});
  const auto consumers = TRY(answer());
  note_refusal(consumers, part.key);
  for (const RedisReply& consumer : consumers.parts) {
    if (const RedisReply* const name = value_of(consumer, "name")) {
      part.commands.push_back({"XGROUP", "CREATECONSUMER", part.key, group, name->text});
    }
  }
  return {};
}

RedisSource::Done RedisSource::groups_of_stream(RedisPart& part) {
  ask({"XINFO", "GROUPS", part.key});
  const auto groups = TRY(answer());
  note_refusal(groups, part.key);
  for (const RedisReply& group : groups.parts) {
    const RedisReply* const name = value_of(group, "name");
    const RedisReply* const last = value_of(group, "last-delivered-id");
    if (name == nullptr || last == nullptr) {
      continue;
    }
    part.commands.push_back({"XGROUP", "CREATE", part.key, name->text, last->text, "MKSTREAM"});
    const RedisReply* const read = value_of(group, "entries-read");
    if (read != nullptr && read->kind == RedisReply::Kind::integer) {
      part.commands.back().insert(part.commands.back().end(),
                                  {"ENTRIESREAD", std::to_string(read->integer)});
    }
    TRY(consumers_of_group(part, name->text));
    std::string from = "-";
    while (!from.empty()) {
      ask({"XPENDING", part.key, name->text, from, "+", std::to_string(page_items)});
      const auto pending = TRY(answer());
      note_refusal(pending, part.key);
      from.clear();
      for (const RedisReply& one : pending.parts) {
        if (one.parts.size() == 4) {  // ID, consumer, ms since the delivery, number of deliveries
          const std::int64_t idle_ms = one.parts[2].integer;  // -1: XNACK has released it
          const std::string at = std::to_string(
              idle_ms < 0 ? 0 : std::max<std::int64_t>(options_.now_ms() - idle_ms, 0));
          part.commands.push_back({"XCLAIM", part.key, name->text, one.parts[1].text, "0",
                                   one.parts[0].text, "TIME", at, "RETRYCOUNT",
                                   std::to_string(one.parts[3].integer), "FORCE", "JUSTID"});
          from = id_after(one.parts[0].text);
        }
      }
      if (pending.parts.size() < page_items) {
        from.clear();
      }
    }
  }
  return {};
}

}  // namespace starling::migration
