// Reads all keys of a running Redis while its clients continue using it.
#pragma once

#include <cstdint>
#include <expected>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/kvctl/redis/redis_connection.h"
#include "client/kvctl/redis/redis_part.h"

namespace starling::migration {

inline constexpr std::uint64_t page_items = 1000;  // keys, or elements, that are read at a time

// The position of an import: the pages of SCAN before it are done. The position is valid only for
// the same process of the same server. After a restart of the server the import begins again.
struct ScanPosition {
  std::string server;  // the run id of the server process
  std::uint32_t db = 0;
  std::string cursor = "0";
};

struct ServerFacts {
  std::string run_id{};                        // empty: a restart cannot be detected
  std::uint64_t keys = 0;                      // the current number of keys in all databases
  std::map<std::uint32_t, std::uint64_t> dbs;  // and in each
};
[[nodiscard]] RedisResult<ServerFacts> ask_facts(RedisConnection& redis);
// One field of a section of INFO. Empty if the server does not tell it.
[[nodiscard]] std::string ask_info(RedisConnection& redis, std::string_view section,
                                   std::string_view name);

// Reads every key and element that exists throughout the import, as SCAN guarantees. A collection
// larger than a page may mix old and new elements if it changes meanwhile, but a list never does.
// For a consistent snapshot, read a dump file or follow the server instead.
class RedisSource {
 public:
  struct Options {
    std::function<bool(std::uint32_t db)> wants_db;
    std::string pattern;  // of the keys, as SCAN takes it; empty: all
    std::function<std::int64_t()> now_ms;
    TakePart take;
    std::function<void(const ScanPosition&)> page_done;    // `take` has got all keys before it
    std::function<void(const std::string& key)> key_done;  // `take` has got all of the key
  };
  RedisSource(RedisConnection& redis, Options options)
      : redis_(redis), options_(std::move(options)) {}

  [[nodiscard]] RedisResult<void> read(const ScanPosition& from);
  // Reads these keys of the selected database. `asks`: they are in a slot that is on its way to
  // this server.
  [[nodiscard]] RedisResult<void> read(std::uint32_t db, std::span<const std::string> names,
                                       bool asks);

  // Reads the last ID and the consumer groups of a stream, without its entries.
  [[nodiscard]] RedisResult<void> read_state_of_stream(const std::string& name);

  [[nodiscard]] const LeftOut& left_out() const { return left_out_; }
  // The slots of keys that were on their way to another master of the cluster.
  [[nodiscard]] const std::set<std::uint16_t>& moved_slots() const { return moved_slots_; }
  // True if `take` has stopped the import. It knows the reason.
  [[nodiscard]] bool is_stopped() const { return stopped_; }

 private:
  using Done = RedisResult<void>;
  struct Key {
    std::string name{};
    std::string type{};
    std::optional<std::int64_t> expires_at_ms{};
    std::string cursor = "0";  // the next page of the value; empty after the last page
    bool begun = false;        // `take` has got a part of the key
  };
  void ask(const std::vector<std::string_view>& words);
  [[nodiscard]] RedisResult<RedisReply> answer();
  [[nodiscard]] bool has_moved(const RedisReply& reply, const std::string& name);
  Done database(ScanPosition& at);
  Done page(std::span<const std::string> names);
  Done values(std::span<Key> keys);
  Done pages(std::span<Key*> keys);
  void ask_value(const Key& key);
  [[nodiscard]] RedisResult<std::optional<RedisPart>> value_page(Key& key);
  // The next reply about the key; nil if the key has moved or has another type now.
  [[nodiscard]] RedisResult<RedisReply> answer_about(const Key& key);
  struct ListDigest;
  Done long_list(Key& key);
  [[nodiscard]] RedisResult<RedisPart> list_range(const Key& key, std::int64_t first,
                                                  std::int64_t last);
  [[nodiscard]] RedisResult<ListDigest> list_pages(Key& key, std::int64_t length, bool passes_on);
  Done list_at_once(Key& key);
  Done list_by_dump(Key& key);
  Done try_deadlines(const std::string& name);
  Done add_field_deadlines(std::span<RedisPart*> hashes);
  Done rest_of_stream(Key& key);
  Done groups_of_stream(RedisPart& part);
  Done consumers_of_group(RedisPart& part, const std::string& group);
  // Names an error in the reply about a stream, unless the key has moved or is gone.
  void note_refusal(const RedisReply& reply, const std::string& key);
  Done pass_on(Key& key, RedisPart part);

  RedisConnection& redis_;
  Options options_;
  std::uint32_t db_ = 0;
  bool asks_ = false;
  std::optional<bool> has_deadlines_;  // the server answers PEXPIRETIME; unknown at first
  bool has_field_deadlines_ = true;    // until the server does not know HPEXPIRETIME
  bool stopped_ = false;
  std::set<std::uint16_t> moved_slots_;
  LeftOut left_out_;
};

}  // namespace starling::migration
