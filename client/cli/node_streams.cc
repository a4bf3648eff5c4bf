#include "client/cli/node_streams.h"

#include <utility>

#include "client/cli/import_options.h"
#include "client/cli/redis_door.h"

namespace starling::cli {
namespace {

// nullopt: the last entry tells the last ID, or the stream is gone.
std::optional<StreamEnd> end_of_stream(const migration::RedisReply& info) {
  StreamEnd end;
  std::string last_entry;
  for (std::size_t i = 0; i + 1 < info.parts.size(); i += 2) {
    const migration::RedisReply& value = info.parts[i + 1];
    if (info.parts[i].text == "last-generated-id") {
      end.last_id = value.text;
    } else if (info.parts[i].text == "last-entry" && !value.parts.empty()) {
      last_entry = value.parts.front().text;
    }
  }
  end.is_empty = last_entry.empty();
  return end.last_id == last_entry ? std::nullopt : std::optional(std::move(end));
}

std::expected<void, std::string> add_ends_of_database(migration::RedisConnection& door,
                                                      std::uint8_t db,
                                                      std::vector<StreamEnd>& ends) {
  std::string cursor = "0";
  do {
    const auto page = door.call({"SCAN", cursor, "COUNT", "1000", "TYPE", "stream"});
    if (!page || page->parts.size() != 2) {
      return std::unexpected(page ? "SCAN: this is no page of keys" : page.error());
    }
    for (const migration::RedisReply& key : page->parts[1].parts) {
      door.ask({"XINFO", "STREAM", key.text});
      door.ask({"PTTL", key.text});
      const auto info = door.read();
      const auto left = info ? door.read() : info;
      if (!left || info->is_error("NOPERM")) {
        return std::unexpected(left ? info->text : left.error());
      }
      if (auto end = end_of_stream(*info)) {
        end->db = db;
        end->key = key.text;
        end->ttl_ms = left->integer > 0 ? std::optional(left->integer) : std::nullopt;
        ends.push_back(std::move(*end));
      }
    }
    cursor = page->parts[0].text;
  } while (cursor != "0");
  return {};
}

}  // namespace

std::expected<std::vector<StreamEnd>, std::string> find_stream_ends(Session& session) {
  auto door = open_redis_door(session, redis_patience);
  if (!door) {
    return std::unexpected(door.error().what);
  }
  std::vector<StreamEnd> ends;
  constexpr std::uint8_t databases_of_door = 16;
  for (std::uint8_t db = 0; db < databases_of_door; ++db) {
    door->ask({"SELECT", std::to_string(db)});
    const auto selected = door->read();
    if (!selected) {
      return std::unexpected(selected.error());
    }
    if (selected->is_error() && db > 0) {  // with --redis-cluster the door has only database 0
      break;
    }
    if (auto added = add_ends_of_database(*door, db, ends); !added) {
      return std::unexpected(std::move(added.error()));
    }
  }
  return ends;
}

}  // namespace starling::cli
