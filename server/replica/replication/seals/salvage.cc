#include "server/replica/replication/seals/salvage.h"

#include <algorithm>
#include <utility>

#include "common/try.h"
#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/raft/codec.h"
#include "server/replica/base/splitmix.h"
#include "server/replica/objects/key_guard.h"
#include "server/replica/state_machine/strong_state.h"

namespace starling::replica {
namespace {

constexpr std::uint8_t strong_settings_tag = 0xFF;  // the encoded ends never begin with it

// The name depends on the end, because members that agreed on different ends lack different entries
// of the origin.
Origin salvaged_name(const Origin& old, std::uint64_t end) {
  return {splitmix64(splitmix64(splitmix64(old.node) ^ old.start()) ^ end) | 1, salvaged_epoch,
          old.nonce};
}

}  // namespace

std::string MemberCoverage::encode() const {
  std::string out;
  put_version_vector(out, applied);
  if (strong) {
    put_u8(out, strong_settings_tag);
    put_bytes(out, strong::encode(*strong));
  }
  return out + ends.encode();
}

std::optional<MemberCoverage> MemberCoverage::decode(std::string_view bytes) {
  ByteReader in(bytes);
  MemberCoverage taken;
  taken.applied = read_version_vector(in);
  if (ByteReader(in).u8() == strong_settings_tag) {
    (void)in.u8();
    taken.strong = strong::decode<strong::Settings>(in.bytes());
    if (!taken.strong) {
      return std::nullopt;
    }
  }
  auto ends = in.ok() ? SealedOrigins::decode(in.rest()) : std::nullopt;
  if (!ends) {
    return std::nullopt;
  }
  taken.ends = std::move(*ends);
  return taken;
}

std::uint64_t Salvage::Renamed::n(std::uint64_t old) const {
  const auto after = places.upper_bound(old);
  if (after == places.begin()) {
    return 0;
  }
  const auto& [first, now] = *std::prev(after);
  // A seal between two entries has no new name.
  return now.first + std::min<std::uint64_t>(old - first, now.ops - 1);
}

// Leaves out the seals that only this node has, because the members have not seen what they cover.
// The salvaged writes then stay concurrent with writes of the members, and both survive.
VersionVector Salvage::renamed(const VersionVector& seen) const {
  VersionVector now;
  for (const auto& seal : seen.seals()) {
    if (seal.epoch <= there_.applied.sealed_epoch(seal.node)) {
      now.seal(seal.node, seal.epoch);
    }
  }
  for (const auto& c : seen.components()) {
    const auto end = there_.sealed(c.origin) ? there_.ends.of(c.origin) : std::nullopt;
    now.advance({c.origin, std::min(c.n, end.value_or(c.n))});
    if (const auto renamed = by_old_.find(c.origin); renamed != by_old_.end()) {
      now.advance({renamed->second.name, renamed->second.n(c.n)});
    }
  }
  return now;
}

Increment Salvage::renamed(Renamed& by, const CellKey& key, const Increment& increment,
                           std::uint64_t n) {
  const bool goes_on = increment.life <= by.end;
  const Life& life =
      by.lives
          .try_emplace({key, increment.life},
                       Life{n, goes_on ? increment.total - increment.delta : Total()})
          .first->second;
  return {life.name, increment.total - life.before, increment.delta};
}

// A total that continues behind the end of its origin becomes two totals.
Reset Salvage::renamed(const CellKey& key, const Reset& reset) const {
  Reset now;
  for (const ObservedTotal& seen : reset.observed) {
    const auto by = by_old_.find(seen.origin);
    if (by == by_old_.end() || seen.n <= by->second.end) {
      now.observed.push_back(seen);
      continue;
    }
    const Life& life = by->second.lives.at({key, seen.life});
    if (seen.life <= by->second.end) {
      now.observed.push_back({seen.origin, seen.life, by->second.end, life.before});
    }
    now.observed.push_back(
        {by->second.name, life.name, by->second.n(seen.n), seen.total - life.before});
  }
  std::ranges::sort(now.observed, {}, &ObservedTotal::origin);
  return now;
}

bool Salvage::wants(const Run& run) const {
  return there_.sealed(run.origin)
             ? run.last > there_.ends.of(run.origin).value_or(run.last)
             : is_salvaged_name(run.origin) && !there_.applied.covers({run.origin, run.last});
}

std::expected<void, EntryError> Salvage::take(const Run& run,
                                              const std::vector<Origin>& dictionary) {
  OriginStream stream{run.first - 1, run.hash_before, 0, run.deps_before, dictionary};
  for (RunReader reader(run); !reader.done();) {
    if (!reader.next()) {
      return std::unexpected(EntryError::damaged);
    }
    if (is_salvaged_name(run.origin)) {
      record_.begin_run(run.origin, reader.first(), stream);
      record_.add(reader.last(), reader.bytes());
    }
    const auto entry = TRY(decode_past_entry(reader.bytes(), run.origin, stream));
    if (!is_salvaged_name(run.origin)) {
      take(entry);
    }
  }
  return {};
}

bool Salvage::skips(const Op& op) {
  const ObjectKey& key = op.key.object;
  if (is_cluster_state(key.db, key.key.view())) {
    return true;
  }
  if (!there_.strong || there_.strong->rule_of(op) == nullptr || mutant("salvage_takes_strong")) {
    return false;
  }
  if (constexpr std::size_t max_listed = 1000; skipped_.size() < max_listed) {
    const auto* kill = std::get_if<Kill>(&op.change);
    skipped_.insert(kill != nullptr && kill->level != ScopeLevel::key ? "a flush"
                                                                      : key_for_people(key));
  }
  return true;
}

void Salvage::take(const Entry& entry) {
  const std::uint64_t end = *there_.ends.of(entry.origin);
  if (entry.last() <= end || std::holds_alternative<Seal>(entry.ops.front().change)) {
    return;
  }
  Entry now;
  now.hlc = entry.hlc;
  now.op_id = entry.op_id;
  now.outcome = entry.outcome;
  now.deps = renamed(entry.deps);
  Renamed& by = by_old_[entry.origin];
  by.name = salvaged_name(entry.origin, end);
  by.end = end;
  now.origin = by.name;
  now.first = by.stream.n + 1;
  now.deps.advance({by.name, by.stream.n});
  by.places[entry.first] = {now.first, entry.ops.size()};
  for (std::size_t i = 0; i < entry.ops.size(); ++i) {
    Op op = entry.ops[i];
    if (skips(op)) {
      op = {strong_mark_cell(), Remove{VersionVector()}};  // does nothing, and keeps the dot
    } else if (const auto* increment = std::get_if<Increment>(&op.change)) {
      op.change = renamed(by, op.key, *increment, now.first + i);
    } else if (const auto* reset = std::get_if<Reset>(&op.change)) {
      op.change = renamed(op.key, *reset);
    } else if (auto* remove = std::get_if<Remove>(&op.change); remove && remove->context) {
      remove->context = renamed(*remove->context);
    }
    now.ops.push_back(std::move(op));
  }
  record_.begin_run(now.origin, now.first, by.stream);
  record_.add(now.last(), encode_entry(now, by.stream));
}

}  // namespace starling::replica
