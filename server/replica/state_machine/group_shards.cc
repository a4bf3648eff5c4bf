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
             stamp_ms(now), state_.deadline_clocks.now_ms(now));
}

void Group::read_shard_state() {
  observers_.feed_waits().wrote_everything(state_.applied);
  const auto served = [this] {
    return state_.shard.served() != nullptr ? state_.shard.served()->slots : shard::Slots::all();
  };
  const shard::Slots before = served();
  state_.shard.read(state_.memtable);
  if (!state_.shard.dots().empty()) {
    require_format_4();  // an older program would serve every slot
  }
  if (served() != before && !mutant("moved_clients_sleep")) {
    observers_.invalidate_all();
  }
}

// A batch begins after the one before it was applied, and so after its dependencies.
bool Group::plan_awaits_batch() const {
  return state_.shard.plan() != nullptr && state_.strong.settings() != nullptr &&
         !state_.shard.dots().leq(stream_of(state_.strong.settings()->instance.origin).deps);
}

bool Group::has_lost_voters() const {
  const strong::Settings* const settings = state_.strong.settings();
  return settings != nullptr && !settings->voters.empty() &&
         (state_.shard.has_departed(settings->voters.front()) ||
          (state_.shard.plan() != nullptr && state_.shard.plan()->moves.has(state_.self.node)));
}

}  // namespace starling::replica
