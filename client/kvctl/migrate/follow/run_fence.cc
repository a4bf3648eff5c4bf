#include "client/kvctl/migrate/follow/run_fence.h"

#include <chrono>

#include "client/kvctl/base/shards.h"
#include "client/kvctl/migrate/follow/follow_notes.h"
#include "client/kvctl/migrate/follow/redis_batches.h"
#include "client/kvctl/os/random_id.h"

namespace starling::cli {
namespace {

constexpr std::string_view fence_prefix = "follow fence ";

std::string fence_key(const Session& session, const std::string& run) {
  return std::string(fence_prefix) + run + hash_tag_of(session);
}

}  // namespace

const std::string& id_of_this_run() {
  static const std::string id = random_hex_id();
  return id;
}

bool is_fence_key(std::string_view key) { return key.starts_with(fence_prefix); }

Command set_fence(const Session& session, const std::string& run) {
  const std::string ms = std::to_string(std::chrono::milliseconds(follow_notes_time).count());
  return redis_args(CommandCode::redis, follow_notes_db,
                    {"SET", fence_key(session, run), "", "PX", ms});
}

// The size of a missing set is 0, and a string has none.
Command check_own_fence(const Session& session) {
  return {.code = CommandCode::set_size,
          .db = follow_notes_db,
          .key = fence_key(session, id_of_this_run())};
}

}  // namespace starling::cli
