// A streaming reader for the dump files of Redis, Valkey and KeyDB (RDB).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "client/kvctl/redis/redis_part.h"
#include "client/kvctl/redis/replication/slot_imports.h"
#include "common/error.h"
#include "wire/rdb/input.h"

namespace starling::migration {

using rdb::ReadBytes;

struct RdbSummary {
  std::uint64_t version = 0;
  std::string redis_version;    // of the server that wrote the file, according to the file
  std::string stream{};         // the replication id of that server, if it had replicas
  std::uint32_t stream_db = 0;  // selected in that stream; a replica sends no SELECT for it
  std::uint64_t keys = 0;       // keys that were passed on
  std::uint64_t expired = 0;    // keys that were skipped because they had expired
  std::uint64_t bytes = 0;
  std::uint64_t checksum = 0;            // of the content, also if the file stores none
  LeftOut left_out;                      // unsupported data that was skipped: modules, arrays, …
  std::vector<std::string> libraries{};  // the code of each function library
  std::string unread{};  // with `may_continue`: bytes behind the end that were read already
};

struct RdbOptions {
  std::int64_t now_ms = 0;    // Unix time; keys that expired before it are skipped
  bool may_continue = false;  // bytes may follow the end, as in an AOF that begins with a dump
  // Called before the first key if slots were on their way to the server. The file has only some
  // of their keys, perhaps with old values. If it is empty, these keys are left out and named.
  std::function<void(const SlotImportEvent& import)> importing{};
  // Only keys for which it is true are named as left out. Empty: all.
  std::function<bool(std::uint32_t db, const std::string& key)> is_wanted{};
};

// Reads versions 1 to 15 of Redis (2.4 to 8.10) and version 80 of Valkey (9). Valkey 7 and 8 and
// KeyDB write the versions of Redis. The file may be untrusted: the largest packed value in it
// bounds the memory, not the lengths that it claims. The checksum is at the end of the file. So
// read the file once to verify it, and a second time to load it. The error is a sentence with the
// position in the file.
[[nodiscard]] Expected<RdbSummary> read_rdb(const ReadBytes& read, const RdbOptions& options,
                                            const TakePart& take);

}  // namespace starling::migration
