// The part of RedisSource that reads lists of more than a page.
//
// A list has no cursor: each LPOP shifts the indexes, so pages would skip elements. One command
// reads a consistent value, but blocks the server. So a long list is read twice in pages, and with
// one command only if it has changed meanwhile.
#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "client/kvctl/redis/redis_source.h"
#include "common/try.h"
#include "wire/rdb/payload.h"

namespace starling::migration {
namespace {

// With few pages, both passes over a changing list could have the same error.
constexpr std::int64_t shortest_paged_list = 20 * page_items;
constexpr std::uint64_t largest_dumped_list_bytes = 256u << 20;

std::unexpected<RedisError> busy_list_error(const std::string& key, const std::string& cause) {
  return std::unexpected(
      RedisError("the list \"" + key + "\" changes while it is read, and " + cause,
                 RedisError::Reason::busy_list));
}

}  // namespace

struct RedisSource::ListDigest {
  std::uint64_t hash = 0;
  std::uint64_t bytes = 0;

  void add(const std::string& element) {
    hash = hash * 0x9E3779B97F4A7C15u + std::hash<std::string>()(element);
    bytes += element.size();
  }
};

RedisSource::Done RedisSource::long_list(Key& key) {
  key.cursor.clear();
  ask({"LLEN", key.name});
  const auto length = TRY(answer_about(key));
  if (length.integer < shortest_paged_list) {
    return list_at_once(key);
  }
  const auto copied = TRY(list_pages(key, length.integer, true));
  const auto again = TRY(list_pages(key, length.integer, false));
  const auto beyond = TRY(list_range(key, length.integer, length.integer));
  if (again.hash == copied.hash && beyond.items.empty()) {
    return {};
  }
  if (again.bytes > largest_dumped_list_bytes) {
    return busy_list_error(key.name, "a DUMP of more than 256 MiB would block the server");
  }
  return list_by_dump(key);
}

RedisResult<RedisPart> RedisSource::list_range(const Key& key, std::int64_t first,
                                               std::int64_t last) {
  ask({"LRANGE", key.name, std::to_string(first), std::to_string(last)});
  auto reply = TRY(answer_about(key));
  RedisPart part{
      .db = db_, .key = key.name, .type = RedisType::list, .expires_at_ms = key.expires_at_ms};
  for (RedisReply& element : reply.parts) {
    part.items.push_back(std::move(element.text));
  }
  return part;
}

// Reads the first `length` elements, so it ends however fast the list grows.
RedisResult<RedisSource::ListDigest> RedisSource::list_pages(Key& key, std::int64_t length,
                                                             bool passes_on) {
  constexpr std::int64_t step = page_items;
  ListDigest digest;
  for (std::int64_t first = 0; first < length; first += step) {
    auto page = TRY(list_range(key, first, std::min(first + step, length) - 1));
    if (page.items.empty()) {
      break;
    }
    for (const std::string& element : page.items) {
      digest.add(element);
    }
    TRY(passes_on ? pass_on(key, std::move(page)) : Done());
  }
  return digest;
}

RedisSource::Done RedisSource::list_at_once(Key& key) {
  auto part = TRY(list_range(key, 0, -1));
  std::vector<std::string> elements = std::exchange(part.items, {});
  Done passed;
  for (std::span rest(elements); !rest.empty() && passed; rest = rest.subspan(part.items.size())) {
    const auto page = rest.first(std::min<std::size_t>(page_items, rest.size()));
    part.items.assign(page.begin(), page.end());
    passed = pass_on(key, part);
  }
  return passed;
}

// Replaces the pages that were passed on, also if the list is gone.
RedisSource::Done RedisSource::list_by_dump(Key& key) {
  ask({"DUMP", key.name});
  const auto dump = answer_about(key);
  if (!dump) {
    return busy_list_error(key.name, "DUMP fails: " + dump.error().message);
  }
  const RedisPart head{
      .db = db_, .key = key.name, .type = RedisType::list, .expires_at_ms = key.expires_at_ms};
  key.begun = false;
  Done passed = pass_on(key, head);
  const auto take = [&](RedisPart part) {
    passed = pass_on(key, std::move(part));
    return passed.has_value();
  };
  const auto leave_out = [this](const std::string& kind, const std::string& name) {
    left_out_.note_skipped(kind, name);
  };
  if (passed && dump->kind == RedisReply::Kind::text &&
      !rdb::read_payload(dump->text, head, take, leave_out)) {
    return busy_list_error(key.name, "its DUMP has an unknown format");
  }
  return passed;
}

}  // namespace starling::migration
