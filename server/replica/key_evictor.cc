#include "server/replica/key_evictor.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <span>
#include <string>
#include <tuple>
#include <utility>

#include "common/try.h"
#include "crdt/mutants.h"
#include "server/replica/base/splitmix.h"

namespace starling::replica {
namespace {

// Of so many keys in a sample at most one is evicted.
constexpr std::size_t keys_per_victim = 8;
constexpr std::size_t smallest_sample = 64;
constexpr std::size_t volatile_sample = 256;

// A bound with a policy that this program does not know counts as none.
DataBound bound_of(const Link& link) {
  const wire::Usage::Bound& reported = link.usage.bound;
  return reported.max_bytes == 0 || reported.policy >= eviction_policy_names.size()
             ? DataBound()
             : DataBound{std::min(reported.max_bytes, DataBound::max_allowed),
                         EvictionPolicy{reported.policy}};
}

std::string bound_text(const DataBound& bound) {
  return bound.max_bytes == 0 ? "no --max-data"
                              : "--max-data " + std::to_string(bound.max_bytes) + " with " +
                                    std::string(policy_name(bound.policy));
}

// The halves of a split still replicate, but each has keys of its own.
bool shares_keys(const Group& group, const Link& link) {
  const ShardHalf* const half = group.shard().half();
  return half == nullptr || half->has(link.node);
}

}  // namespace

void KeyEvictor::run_with_bound(Now now) {
  const bool has_delayed = delays_writes();
  elect(now);
  share_uses(now);
  forget_removed_ttls(now);
  may_delay_ = false;
  if (size_.is_on() && !readiness_.cannot_serve()) {
    size_.advance(group_.deadline_clocks().now_ms(now));
    if (const auto measured = survey_.measure_new_keys(bound_.policy); !measured) {
      pause_after(measured.error(), now);
    }
    watch_evictor(now);
    const bool is_elected = evictor_ == group_.self().node || mutant("every_member_evicts");
    const bool stands_in = is_evictor_late_ && bound_ == config_.data_bound;
    const bool evicts = can_evict(now) && (is_elected || stands_in);
    work(evicts, now);
    may_delay_ = now.monotonic_us >= retry_us_ && (evicts || (!is_elected && !is_evictor_late_));
    allow_writes();
  }
  if (has_delayed && !delays_writes()) {
    pending_.want_tick();
  }
}

// ---------------------------------------------------------------- the members

// Of the members with the smallest bound, the one that has had a bound for the longest time knows
// most about the uses of keys. So a node that restarts does not take over (R12.4).
void KeyEvictor::elect(Now now) {
  const DataBound& own = config_.data_bound;
  if (std::exchange(own_, own) != own && replicator_.members().size() > 1) {
    constexpr std::uint64_t margin_us = 100'000;
    own_is_known_us_ = now.monotonic_us + 2 * replicator_.round_trip_us() + margin_us;
  }
  since_ms_ = own.max_bytes == 0 ? 0 : since_ms_ != 0 ? since_ms_ : group_.stamp_ms(now);
  const auto order = [](const DataBound& bound, std::uint64_t since_ms, std::uint64_t node) {
    return std::tuple(bound.max_bytes == 0, bound.max_bytes,
                      bound.policy == EvictionPolicy::noeviction, since_ms, node);
  };
  DataBound bound = own;
  evictor_ = group_.self().node;
  auto first = order(own, since_ms_, evictor_);
  members_ = 1;
  for (const Link* link : replicator_.links()) {
    if (!link->ready || !shares_keys(group_, *link)) {
      continue;
    }
    ++members_;
    if (const auto place = order(bound_of(*link), link->usage.bound.since_ms, link->node);
        place < first) {
      first = place;
      bound = bound_of(*link);
      evictor_ = link->node;
    }
  }
  if (bound != bound_) {
    adopt(bound);
  }
}

void KeyEvictor::adopt(const DataBound& bound) {
  if (bound.max_bytes == 0 || !size_.is_on() || bound.policy != bound_.policy) {
    group_.evictions().set_bound(bound);
  }
  bound_ = bound;
  sample_ = {};
  victims_.clear();
  const bool ranks = is_lru(bound.policy) || is_lfu(bound.policy);
  group_.evictions().key_uses().reserve(ranks ? std::min(bound.max_bytes, config_.memory_bytes) / 8
                                              : 0);
  group_.evictions().key_uses().set_ranks_by_frequency(is_lfu(bound.policy));
}

void KeyEvictor::share_uses(Now now) {
  constexpr std::uint64_t report_interval_us = 5'000;
  KeyUses& uses = group_.evictions().key_uses();
  uses.expect_keys(static_cast<std::uint64_t>(size_.measured().keys));
  std::string report;
  if (uses.has_report() && (now.monotonic_us >= report_due_us_ || members_ == 1)) {
    report = uses.take_report();
    report_due_us_ = now.monotonic_us + report_interval_us;
  } else if (uses.has_report()) {
    pending_.wake_at(report_due_us_);
  }
  const DataBound own = since_ms_ != 0 ? config_.data_bound : DataBound();
  replicator_.usage().share({own.max_bytes, std::to_underlying(own.policy), since_ms_},
                            mutant("uses_not_reported") ? std::string() : report);
}

// Once a delete is stable, every eviction that has not seen it has arrived.
void KeyEvictor::forget_removed_ttls(Now now) {
  constexpr std::uint64_t interval_us = 100'000;
  RemovedTtls& removed = group_.evictions().removed_ttls();
  if (!removed.empty() && now.monotonic_us >= forget_due_us_) {
    forget_due_us_ = now.monotonic_us + interval_us;
    removed.forget_stable(
        mutant("removed_ttl_forgotten") ? group_.applied() : replicator_.progress().stable(),
        group_.applied());
  }
}

// The evictor may be frozen, or have a full disk. It is late until its next eviction.
void KeyEvictor::watch_evictor(Now now) {
  const bool has_evicted = std::exchange(peer_evictions_, group_.evictions().peer_evictions()) !=
                           group_.evictions().peer_evictions();
  const bool is_awaited =
      evictor_ != group_.self().node && exceeds_limit() && exceeds_bound() && !is_full();
  if (has_evicted || !is_awaited || evictor_seen_us_ == 0) {
    evictor_seen_us_ = now.monotonic_us;
  }
  is_evictor_late_ =
      !has_evicted && (is_evictor_late_ || now.monotonic_us >= evictor_seen_us_ + second_us);
  if (is_awaited && !is_evictor_late_) {
    pending_.wake_at(evictor_seen_us_ + second_us);
  }
}

// A node that has just started knows no uses. So it first hears whether another member evicts.
// And if an operator lowers the bound at all members at once, each seems to have the smallest.
bool KeyEvictor::can_evict(Now now) {
  constexpr std::size_t entry_bytes = 1u << 20;
  has_met_members_ =
      has_met_members_ || (replicator_.clocks().knows_clocks(now) &&
                           std::ranges::all_of(replicator_.links(), &Link::has_heartbeat));
  if (now.monotonic_us < own_is_known_us_) {
    pending_.wake_at(own_is_known_us_);
    return false;
  }
  return has_met_members_ && group_.has_room_to_delete(entry_bytes);
}

// ---------------------------------------------------------------- the work

// Takes a step in every tick while writes wait or are refused, and otherwise leaves the main thread
// to the clients for most of the time.
void KeyEvictor::work(bool evicts, Now now) {
  constexpr std::uint64_t soon_us = 50;
  const auto pause_us = [&]() -> std::optional<std::uint64_t> {
    const bool must_evict =
        !victims_.empty() || (evicts && exceeds_bound() && has_evictable_keys());
    if (group_.full() || (!must_evict && !survey_.has_work())) {
      return std::nullopt;
    }
    if (exceeds_limit() || is_full()) {
      return 0;
    }
    return must_evict || is_size_uncertain() ? 500 : 100'000;
  };
  if (const auto pause = pause_us();
      pause && now.monotonic_us >= std::max(stepped_us_ + *pause, retry_us_)) {
    stepped_us_ = now.monotonic_us;
    if (const auto stepped = step(evicts, now); !stepped) {
      pause_after(stepped.error(), now);
    }
  }
  if (const auto pause = pause_us()) {
    pending_.wake_at(std::max({stepped_us_ + *pause, now.monotonic_us + soon_us, retry_us_}));
  }
}

void KeyEvictor::pause_after(const StoreError& error, Now now) {
  if (now.monotonic_us >= retry_us_) {
    pending_.report(Severity::error, "keys could not be measured or evicted: " + error.message);
    retry_us_ = now.monotonic_us + 10 * second_us;
  }
}

StoreResult<void> KeyEvictor::step(bool evicts, Now now) {
  if (!evicts) {
    victims_.clear();
  }
  if (!victims_.empty()) {
    return evict_victims(now);
  }
  const bool samples = evicts && size_.estimate() > bound() && has_evictable_keys();
  const bool reads_sample = samples && !volatile_keys_.is_on();
  if (!samples || reads_sample || !exceeds_bound() || is_size_uncertain()) {
    auto stepped = survey_.step(bound_.policy, slack() / 16, reads_sample ? &sample_ : nullptr);
    if (!stepped || !samples) {
      sample_ = {};
      return stepped;
    }
  }
  if (volatile_keys_.is_on()) {
    for (const auto& [hash, deadline_ms] : volatile_keys_.sample(volatile_sample)) {
      sample_.keys.push_back({.key = {}, .hash = hash, .deadline = deadline_ms});
    }
  } else if (sample_.keys.size() < smallest_sample && sample_.segments < DataSize::segments) {
    return {};
  }
  const auto chosen = choose_victims();
  return !chosen || victims_.empty() ? chosen : evict_victims(now);
}

// Takes the lowest ranks of the sample, as far as the data exceeds the bound.
StoreResult<void> KeyEvictor::choose_victims() {
  std::vector<MeasuredKey> keys = std::exchange(sample_, {}).keys;
  std::vector<std::pair<std::uint64_t, MeasuredKey*>> ranked;
  std::int64_t excess = size_.confirmed() - bound();
  if (excess > 0) {
    ranked.reserve(keys.size());
    for (MeasuredKey& key : keys) {
      ranked.emplace_back(rank_of(key), &key);
    }
  }
  const std::size_t count = (ranked.size() + keys_per_victim - 1) / keys_per_victim;
  std::ranges::partial_sort(ranked, ranked.begin() + static_cast<std::ptrdiff_t>(count));
  for (std::size_t i = 0; i < count && excess > 0; ++i) {
    MeasuredKey& key = *ranked[i].second;
    if (key.bytes == 0) {  // of `volatile_keys_`
      auto found = TRY(survey_.find(bound_.policy, key.hash));
      if (!found) {
        volatile_keys_.erase(key.hash);
        continue;
      }
      key = std::move(*found);
    }
    excess -= key.bytes;
    victims_.push_back(std::move(key));
  }
  return {};
}

// The rest of a copy would make a new key, without the earlier parts.
std::uint64_t KeyEvictor::rank_of(const MeasuredKey& key) {
  if (size_.is_written_in_bulk(key.hash)) {
    return std::numeric_limits<std::uint64_t>::max();
  }
  if (group_.evictions().key_uses().is_on()) {
    return group_.evictions().key_uses().rank(key.hash);
  }
  if (bound_.policy == EvictionPolicy::volatile_ttl) {
    return static_cast<std::uint64_t>(std::max<std::int64_t>(key.deadline.value_or(0), 0));
  }
  return random_ = splitmix64(random_);
}

// The sample may be some ticks old, and may have a key twice.
bool KeyEvictor::is_still_evictable(Transaction& transaction, const ObjectKey& key) {
  if (transaction.has_touched(key) || !group_.memtable().exists(key).value_or(false)) {
    return false;
  }
  const auto deadline =
      deadline_of(transaction.dotted(key, {CellKind::deadline, ""}), group_.memtable().offsets());
  return deadline.value_or(never_expires) > transaction.now_ms() &&
         group_.evictions().is_evictable(bound_.policy, key, deadline);
}

// Writes one entry. A delete would leave the concurrent writes of other members, without the rest
// of their key. So only a node without members deletes, and only small keys (R12.2).
StoreResult<void> KeyEvictor::evict_victims(Now now) {
  constexpr std::size_t ops_per_entry = 1000;
  constexpr std::size_t bytes_per_entry = 256u << 10;
  constexpr std::int64_t max_deleted_cells = 512;
  const auto evict = [&](Transaction& transaction) {
    const bool may_delete = transaction.alone() || mutant("evicts_by_delete");
    for (; !victims_.empty() && transaction.op_count() < ops_per_entry &&
           transaction.bytes() < bytes_per_entry;
         victims_.pop_front()) {
      const MeasuredKey& victim = victims_.front();
      const ObjectKey& key = victim.key;
      if (!group_.locks().allows(key.db, key.key, KeyLocks::Use::write) ||
          !is_still_evictable(transaction, key)) {
        continue;
      }
      if (may_delete && victim.cells <= max_deleted_cells &&
          std::cmp_less(victim.bytes, bytes_per_entry)) {
        transaction.kill(key);
      } else {
        transaction.expire_now(key);
      }
      transaction.count_evicted(static_cast<std::uint64_t>(victim.bytes));
    }
  };
  const auto ran = group_.run(evict, group_.stamp_ms(now), group_.deadline_clocks().now_ms(now));
  if (!ran) {
    victims_.clear();
    return std::unexpected(StoreError{StoreError::Code::io, ran.error().message});
  }
  return {};
}

// Protects the elements that have survived the removal of their key's PERSIST (R12.2).
void KeyEvictor::write_persists(Now now) {
  constexpr std::size_t keys_per_entry = 100;
  std::vector<ObjectKey>& keys = group_.evictions().lost_persists();
  const auto is_locked = [&](const ObjectKey& key) {
    return !group_.locks().allows(key.db, key.key, KeyLocks::Use::write);
  };
  std::size_t free_keys = std::ranges::partition(keys, is_locked).size();
  while (free_keys > 0 && !readiness_.cannot_serve() && !group_.admission().is_paused()) {
    const std::size_t count = std::min(free_keys, keys_per_entry);
    const auto persist = [&](Transaction& transaction) {
      for (const ObjectKey& key : std::span(keys).last(count)) {
        const CellKey deadline{key, {CellKind::deadline, {}}};
        if (group_.evictions().is_evictable(bound_.policy, key, never_expires) &&
            group_.memtable().exists(key).value_or(false) &&
            (transaction.dotted(deadline).empty() || transaction.is_evicted(key)) &&
            !mutant("persist_not_renewed")) {
          transaction.assign(deadline, encode_deadline(never_expires));
        }
      }
    };
    const auto ran =
        group_.run(persist, group_.stamp_ms(now), group_.deadline_clocks().now_ms(now));
    if (!ran) {
      pause_after({StoreError::Code::io, ran.error().message}, now);
    }
    keys.resize(keys.size() - count);
    free_keys -= count;
  }
}

// Beyond the limit the members together may add half as much as is evicted. So writes go on while a
// bound is lowered, or after a partition has doubled the data.
void KeyEvictor::allow_writes() {
  const std::int64_t evicted = size_.evicted() - std::exchange(evicted_bytes_, size_.evicted());
  allowed_bytes_ = exceeds_limit() && may_delay_ ? allowed_bytes_ + evicted / (2 * members_)
                                                 : size_.added_here();
}

// ---------------------------------------------------------------- status

DataView KeyEvictor::view() const {
  DataView view{bound_, static_cast<std::uint64_t>(size_.estimate()),
                group_.evictions().evicted_keys()};
  if (const wire::Member* member = replicator_.members().find(evictor_);
      member != nullptr && size_.is_on() && bound_.policy != EvictionPolicy::noeviction) {
    view.evictor = member->name;
  }
  return view;
}

std::vector<Problem> KeyEvictor::problems() const {
  std::vector<Problem> found;
  if (is_full()) {
    found.push_back({Problem::Code::data_full,
                     "writes are refused: the data exceeds " + bound_text(bound_) +
                         ", and no key can be evicted; delete keys, or change these settings"});
  }
  const DataBound own = config_.data_bound.max_bytes > 0 ? config_.data_bound : DataBound();
  for (const Link* link : replicator_.links()) {
    if (link->has_heartbeat && bound_of(*link) != own && shares_keys(group_, *link)) {
      found.push_back({Problem::Code::bounds_differ,
                       link->name + " has " + bound_text(bound_of(*link)) + ", but this node has " +
                           bound_text(own) +
                           ": the smallest bound applies; give all members the same settings",
                       link->name});
    }
  }
  return found;
}

}  // namespace starling::replica
