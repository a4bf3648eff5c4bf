#include "server/replica/state_machine/shard_state.h"

#include <utility>
#include <variant>

#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"

namespace starling::replica {
namespace {

std::string shard_fact(shard::ShardId id, std::uint32_t epoch) {
  std::string bytes;
  put_be(bytes, id);
  put_be(bytes, epoch);
  return bytes;
}

}  // namespace

CellKey shard_cell() { return {{internal_db, shard_key}, {CellKind::string_register, {}}}; }

bool is_same_shard(const wire::ShardTag& one, const wire::ShardTag& other) {
  return one.id == other.id || (one.half != 0 && one.half == other.id) ||
         (other.half != 0 && other.half == one.id) ||
         (mutant("parent_id_replicates") && one.epoch != other.epoch && one.half == other.half);
}

std::string ShardState::fact_without_claim() { return shard_fact(0, 1); }

void ShardState::recover(std::uint64_t node, std::string_view fact) {
  node_ = node;
  ByteReader in(fact);
  id_ = in.be<std::uint64_t>();
  epoch_ = in.be<std::uint32_t>();
  update();
}

std::optional<std::string> ShardState::take_fact() {
  return std::exchange(has_new_fact_, false) ? std::optional(shard_fact(id_, epoch_))
                                             : std::nullopt;
}

void ShardState::adopt(const wire::ShardTag& peer) {
  id_ = peer.id;
  epoch_ = peer.epoch;
  has_new_fact_ = true;
  update();
}

// If the cell is corrupt, the node keeps its id and serves no keys.
void ShardState::read(MemTable& memtable) {
  stored_.reset();
  dots_.clear();
  if (const auto cell = memtable.read(shard_cell())) {
    for (const Sibling& value : std::get<DottedCell>(**cell).siblings()) {
      if (auto settings = ShardSettings::decode(value.bytes)) {
        stored_ ? stored_->join(std::move(*settings)) : stored_.swap(settings);
        dots_.advance(value.dot);
      }
    }
  }
  if (stored_ && (id_ == 0 || stored_->claim.epoch() > epoch_)) {
    adopt({.id = stored_->claim.id, .epoch = stored_->claim.epoch()});
  } else {
    update();
  }
}

void ShardState::update() {
  if (epoch_ == 0) {
    return;
  }
  ++revision_;
  served_ = {.has_plan = plan() != nullptr};
  if (half() != nullptr && !mutant("plan_routes_nothing")) {
    served_.slots = half()->claim.slots;
  } else if (settings() != nullptr &&
             (plan() == nullptr || half() != nullptr || mutant("unassigned_member_serves"))) {
    served_.slots = settings()->claim.slots;
  }
  is_limited_ = served_.slots != shard::Slots::all() || mutant("init_changes_replies");
}

wire::ShardTag ShardState::tag(const VersionVector& applied) const {
  return {id_, half() != nullptr ? half()->claim.id : 0, epoch_,
          id_ == 0 && (awaits_claim() || applied.empty())};
}

bool ShardState::has_given_away(const ObjectKey& key) const {
  return stored_ && !is_internal(key.db, key.key.view()) &&
         !stored_->claim.slots.has_key(key.key.view());
}

std::optional<wire::Error> ShardState::refusal_of(std::span<const Op> ops) const {
  const auto changes_access = [](const Op& op) {
    return is_internal_of_format_2(op.key.object.db, op.key.object.key.view());
  };
  if (plan() == nullptr || std::ranges::none_of(ops, changes_access) ||
      mutant("users_change_in_split")) {
    return std::nullopt;
  }
  return splitting_error("a change of users or functions");
}

}  // namespace starling::replica
