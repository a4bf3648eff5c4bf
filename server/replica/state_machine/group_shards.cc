// The settings of the shard are written and applied (R11.1).
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

std::expected<void, wire::Error> Group::write_shard(const ShardSettings& settings, Now now) {
  if (!locks_.allows(internal_db, shard_key, KeyLocks::Use::write)) {
    return std::unexpected(
        wire::Error{wire::ErrorCode::busy, "a script that takes long is running; retry later"});
  }
  const std::string bytes = settings.encode();
  if (!has_room_to_delete(bytes.size())) {
    return std::unexpected(wire::Error{wire::ErrorCode::no_space, "the disk is full; make room"});
  }
  return run([&](Transaction& transaction) { transaction.assign(shard_cell(), Payload(bytes)); },
             stamp_ms(now), deadline_clocks_.now_ms(now));
}

void Group::read_shard_state() {
  feed_waits_.wrote_everything(applied_);
  const auto served = [this] {
    return shard_.served() != nullptr ? shard_.served()->slots : shard::Slots::all();
  };
  const shard::Slots before = served();
  shard_.read(memtable_);
  if (!shard_.dots().empty()) {
    require_format_4();  // an older program would serve every slot
  }
  if (served() != before && !mutant("moved_clients_sleep")) {
    watched_keys_.wrote_everything();
    tracked_keys_.wrote_everything();
    blocked_keys_.wrote_everything();
  }
}

// A batch begins after the one before it was applied, and so after its dependencies.
bool Group::plan_awaits_batch() const {
  return shard_.plan() != nullptr && strong_.settings() != nullptr &&
         !shard_.dots().leq(stream_of(strong_.settings()->instance.origin).deps);
}

bool Group::has_lost_voters() const {
  const strong::Settings* const settings = strong_.settings();
  return settings != nullptr && !settings->voters.empty() &&
         (shard_.has_departed(settings->voters.front()) ||
          (shard_.plan() != nullptr && shard_.plan()->moves.has(self_.node)));
}

}  // namespace starling::replica
