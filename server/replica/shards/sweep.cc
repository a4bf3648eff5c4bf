#include "server/replica/shards/sweep.h"

#include <cstddef>

#include "crdt/mutants.h"
#include "server/replica/memtable/object_walk.h"
#include "server/replica/objects/flush.h"

namespace starling::replica {

StoreResult<void> Sweep::find_keys() {
  constexpr std::size_t keys_per_walk = 400;
  const ShardState& shard = group_.shard();
  ObjectWalk walk(group_.memtable(), *place_);
  for (std::size_t seen = 0; walk.valid() && (seen < keys_per_walk || walk.place() == place_);
       ++seen, walk.next()) {
    place_ = walk.place();
    if (mutant("sweep_before_part") ? !shard.serves(walk.object())
                                    : shard.has_given_away(walk.object())) {
      found_.push_back(walk.object());
    }
  }
  if (!walk.status()) {
    return walk.status();
  }
  place_ = walk.valid() ? std::optional(walk.place()) : std::nullopt;
  if (place_) {
    walk.suspend(*place_);
  }
  return {};
}

std::expected<void, wire::Error> Sweep::step(Now now) {
  constexpr std::size_t ops_per_entry = 1000;
  constexpr std::size_t bytes_per_entry = 256u << 10;
  if (group_.full() || !group_.has_room_to_delete(4 * bytes_per_entry)) {
    return std::unexpected(wire::Error{wire::ErrorCode::busy, "memory or the disk is full"});
  }
  if (auto found = found_.empty() && place_ ? find_keys() : StoreResult<void>(); !found) {
    return std::unexpected(client_error(found.error()));
  }
  auto key = found_.begin();
  std::optional<CellName> rest = rest_;
  const auto delete_keys = [&](Transaction& transaction) {
    while (key != found_.end() && transaction.op_count() < ops_per_entry &&
           transaction.bytes() < bytes_per_entry &&
           group_.locks().allows(key->db, key->key, KeyLocks::Use::write)) {
      if (rest || group_.memtable().exists(*key).value_or(true)) {
        rest = delete_part(transaction, *key, rest, /*expired=*/false);
      }
      if (rest) {
        return;
      }
      ++key;
    }
  };
  auto ran = group_.run(delete_keys, group_.stamp_ms(now), group_.deadline_clocks().now_ms(now));
  if (ran) {
    found_.erase(found_.begin(), key);
    rest_ = rest;
  }
  return ran;
}

unsigned Sweep::permille() const {
  return place_ ? static_cast<unsigned>((*place_ >> (key_hash_bits - 16)) * 1000 >> 16) : 1000;
}

}  // namespace starling::replica
