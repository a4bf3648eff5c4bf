#include "client/kvctl/redis/replication/rdb_reader.h"

#include <algorithm>
#include <charconv>
#include <limits>
#include <utility>
#include <vector>

#include "wire/rdb/value.h"

namespace starling::migration {
namespace {

constexpr std::uint64_t newest_of_redis = 15;
constexpr std::uint64_t only_of_valkey = 80;

// The bytes that can come in place of a value type.
enum Opcode : std::uint8_t {
  cron_of_keydb = 64,
  lru_of_enterprise = 107,
  hash_template = 242,
  key_metadata = 243,  // in Valkey: a slot that is being moved to the server
  slot_info = 244,
  function = 245,
  function_of_preview = 246,
  module_aux = 247,
  idle = 248,
  freq = 249,
  aux = 250,
  resize_db = 251,
  expire_ms = 252,
  expire_s = 253,
  select_db = 254,
  end_of_file = 255,
};

class DumpReader {
 public:
  DumpReader(const ReadBytes& read, const RdbOptions& options, const TakePart& take)
      : in_(read), options_(options), take_(take) {}

  Expected<RdbSummary> run() {
    if (auto wrong = header(); !wrong.empty()) {
      return errors::corrupt(std::move(wrong));
    }
    rdb::ValueReader values(in_, summary_.version, options_.now_ms, take_,
                            [this](const std::string& kind, const std::string& key) {
                              if (is_wanted()) {
                                summary_.left_out.note_skipped(kind, key);
                              }
                            });
    while (in_.good() && !ended_ && !values.enough()) {
      item(values);
    }
    if (!in_.good()) {
      return errors::corrupt(in_.error());
    }
    summary_.bytes = in_.position();
    summary_.unread = in_.unread();
    return std::move(summary_);
  }

 private:
  std::string header() {
    const std::string magic = in_.bytes(9);  // REDIS0012 or VALKEY080
    const bool is_valkey = magic.starts_with("VALKEY");
    const char* const end = magic.data() + magic.size();
    const char* const digits = magic.data() + (is_valkey ? 6 : 5);
    if (magic.size() != 9 || (!is_valkey && !magic.starts_with("REDIS")) ||
        std::from_chars(digits, end, summary_.version).ptr != end) {
      return "this is not a dump file of Redis";
    }
    const bool is_known = is_valkey ? summary_.version == only_of_valkey
                                    : summary_.version >= 1 && summary_.version <= newest_of_redis;
    return is_known ? ""
                    : "this is version " + std::to_string(summary_.version) + " of " +
                          (is_valkey ? "Valkey's" : "Redis's") + " dump files; known are 1 to " +
                          std::to_string(newest_of_redis) + " of Redis and " +
                          std::to_string(only_of_valkey) +
                          " of Valkey. Import from the running server with --from-redis, without "
                          "--follow";
  }

  void item(rdb::ValueReader& values) {
    const std::uint8_t type = in_.byte();
    switch (type) {
      case end_of_file:
        end();
        return;
      case select_db:
        part_.db = static_cast<std::uint32_t>(
            std::min<std::uint64_t>(in_.length(), std::numeric_limits<std::uint32_t>::max()));
        return;
      case resize_db:
        lengths(2);
        return;
      case slot_info:
        lengths(3);
        return;
      case aux:
        note_aux();
        return;
      case expire_ms:
        part_.expires_at_ms = static_cast<std::int64_t>(in_.little<8>());
        return;
      case expire_s:
        part_.expires_at_ms = std::int64_t{static_cast<std::int32_t>(in_.little<4>())} * 1000;
        return;
      case idle:
      case lru_of_enterprise:
        lengths(1);
        return;
      case freq:
        (void)in_.byte();
        return;
      case hash_template:
        values.read_hash_template();
        return;
      case function:
        summary_.libraries.push_back(in_.string());
        return;
      case function_of_preview:
        in_.fail("a function library has the form of a preview of Redis 7.0");
        return;
      case module_aux:
        lengths(3);
        values.skip_module_values();
        summary_.left_out.note("data of a module", "");
        return;
      case key_metadata:
        rdb::origin_of(summary_.version) == rdb::Origin::valkey ? slot_import()
                                                                : skip_metadata(values);
        return;
      case cron_of_keydb:
        skip_cron();
        return;
      default:
        break;
    }
    values.knows(type) ? key(type, values) : refuse(type);
  }

  void refuse(std::uint8_t type) {
    in_.fail("Redis has no type " + std::to_string(type) + " in this version: " +
             (is_of_dragonfly_ ? "the file uses an extension of Dragonfly"
                               : "the file uses an extension of another server, or is corrupt") +
             ". Import from the running server with --from-redis, without --follow");
  }

  void key(std::uint8_t type, rdb::ValueReader& values) {
    part_.key = in_.string();
    bool wanted = true;
    if (part_.expires_at_ms && *part_.expires_at_ms <= options_.now_ms) {
      wanted = false;
      ++summary_.expired;
    } else if (has_incomplete_slots_ && incomplete_slots_[resp::key_slot(part_.key)]) {
      wanted = false;
      leave_out(
          "key of a slot that was on its way to this server; the dump of the old master has it",
          part_.key);
    }
    passed_ = values.read(type, part_, wanted);
    summary_.keys += passed_ ? 1 : 0;
    part_.expires_at_ms.reset();
    constexpr std::uint8_t hashes[] = {4, 9, 13, 16};
    is_hash_ = std::ranges::find(hashes, type) != std::end(hashes);
  }

  [[nodiscard]] bool is_wanted() const {
    return !options_.is_wanted || options_.is_wanted(part_.db, part_.key);
  }
  void leave_out(const std::string& what, const std::string& key) {
    if (is_wanted()) {
      summary_.left_out.note(what, key);
    }
  }

  void lengths(std::size_t count) {
    for (; count > 0; --count) {
      (void)in_.length();
    }
  }

  // KeyDB writes the deadline of an element as two fields behind the key. The fields of a hash keep
  // theirs.
  void note_aux() {
    const std::string name = in_.string();
    std::string value = in_.string();
    if (name == "redis-ver" || name == "valkey-ver") {
      summary_.redis_version = value;
    } else if (name == "df-ver") {
      is_of_dragonfly_ = true;
    } else if (name == "repl-id") {
      summary_.stream = value;
    } else if (name == "repl-stream-db") {
      std::from_chars(value.data(), value.data() + value.size(), summary_.stream_db);
    } else if (name == "cluster-asm-task") {
      if (const auto task = slot_import_of_task(value);
          task && task->kind != SlotImportEvent::Kind::success) {
        note_import(*task);
      }
    } else if (name == "keydb-subexpire-key") {
      element_ = std::move(value);
    } else if (name == "keydb-subexpire-when" && passed_) {
      if (is_hash_) {
        (void)take_({.db = part_.db,
                     .key = part_.key,
                     .type = RedisType::hash,
                     .first = false,
                     .commands = {{"HPEXPIREAT", part_.key, value, "FIELDS", "1", element_}}});
      } else {
        leave_out("deadline of an element of a set (the element stays)", part_.key);
      }
    }
  }

  // The name of the import, and the first and the last slot of each range.
  void slot_import() {
    SlotImportEvent import{.name = in_.string()};
    for (std::uint64_t left = in_.length(); left > 0 && in_.good(); --left) {
      const std::uint64_t first = in_.length();
      add_slots(import.slots, first, in_.length());
    }
    note_import(import);
  }

  void note_import(const SlotImportEvent& import) {
    if (options_.importing) {
      options_.importing(import);
    } else {
      incomplete_slots_ |= import.slots;
      has_incomplete_slots_ = true;
    }
  }

  void skip_metadata(rdb::ValueReader& values) {
    for (std::uint64_t left = in_.length(); left > 0 && in_.good(); --left) {
      (void)in_.little<4>();
      values.skip_module_values();
    }
    summary_.left_out.note("what a module has attached to a key (the key stays)", "");
  }

  void skip_cron() {
    const std::string name = in_.string();
    (void)in_.string();  // the script
    (void)in_.little<8>();
    (void)in_.little<8>();
    for (int lists = 2; lists > 0; --lists) {
      for (std::uint64_t left = in_.length(); left > 0 && in_.good(); --left) {
        (void)in_.string();
      }
    }
    summary_.left_out.note("script of KeyDB that runs at times", name);
    part_.expires_at_ms.reset();
  }

  void end() {
    ended_ = true;
    constexpr std::uint64_t first_with_checksum = 5;
    if (summary_.version >= first_with_checksum) {
      summary_.checksum = in_.checksum();
      const std::uint64_t stored = in_.little<8>();  // 0: the server is configured to write none
      if (stored != 0 && stored != summary_.checksum) {
        in_.fail("the checksum is wrong: the file is corrupt");
      }
    }
    if (in_.good() && !in_.at_end() && !options_.may_continue) {
      in_.fail("something follows the end");
    }
  }

  rdb::Input in_;
  const RdbOptions& options_;
  const TakePart& take_;
  RdbSummary summary_;
  RedisPart part_;  // the database and the deadline of the next key
  std::string element_;
  SlotSet incomplete_slots_;
  bool has_incomplete_slots_ = false;
  bool passed_ = false;   // the last key was passed on
  bool is_hash_ = false;  // and is a hash
  bool is_of_dragonfly_ = false;
  bool ended_ = false;
};

}  // namespace

Expected<RdbSummary> read_rdb(const ReadBytes& read, const RdbOptions& options,
                              const TakePart& take) {
  return DumpReader(read, options, take).run();
}

}  // namespace starling::migration
