#include "client/kvctl/commands/health/member_comparison.h"

#include <algorithm>
#include <array>
#include <future>
#include <iterator>
#include <ranges>

#include "client/kvctl/base/node_redis.h"
#include "client/kvctl/base/terminal.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using Json = nlohmann::ordered_json;

struct KeyDifference {
  std::uint64_t hash = 0;
  std::array<std::string, 2> digests;  // at both members; empty: the key is missing there
  bool has_changed = false;            // since the first round
};
using KeyDifferences = std::map<std::string, KeyDifference>;  // by {"db":0,"key":"k"}

// Notes the keys whose lines only this side has.
void note_own_lines(std::size_t side, const std::vector<std::string>& lines,
                    const std::vector<std::string>& others, KeyDifferences& keys) {
  std::vector<std::string> own;
  std::ranges::set_difference(lines, others, std::back_inserter(own));
  for (const std::string& text : own) {
    Json line = Json::parse(text, nullptr, false);
    if (line.is_object() && line.contains("key") && line.contains("digest")) {
      KeyDifference& key = keys[Json{{"db", line["db"]}, {"key", line["key"]}}.dump()];
      key.hash = line.value("hash", std::uint64_t{0});
      key.digests.at(side) = line["digest"].dump();
    }
  }
}

// The keys of a bucket that differ. With `hashes`, only these keys.
std::expected<KeyDifferences, CheckError> different_keys(MemberCheck& one, MemberCheck& other,
                                                         unsigned bucket,
                                                         const std::set<std::uint64_t>& hashes) {
  auto reading = std::async([&] { return other.keys_in(bucket, hashes); });
  const auto here = one.keys_in(bucket, hashes);
  const auto there = reading.get();
  if (!here || !there) {
    return std::unexpected(!here ? CheckError{&one, here.error()}
                                 : CheckError{&other, there.error()});
  }
  KeyDifferences keys;
  note_own_lines(0, *here, *there, keys);
  note_own_lines(1, *there, *here, keys);
  return keys;
}

// Those of `suspects` that still differ.
std::expected<KeyDifferences, CheckError> still_different_keys(MemberCheck& one, MemberCheck& other,
                                                               unsigned bucket,
                                                               const KeyDifferences& suspects) {
  // Each hash costs a seek. For more of them a scan of the bucket is faster.
  constexpr std::size_t max_hashes = 1000;
  std::set<std::uint64_t> hashes;
  if (suspects.size() <= max_hashes) {
    for (const KeyDifference& key : std::views::values(suspects)) {
      hashes.insert(key.hash);
    }
  }
  KeyDifferences keys = TRY(different_keys(one, other, bucket, hashes));
  std::erase_if(keys, [&](const auto& key) { return !suspects.contains(key.first); });
  for (auto& [name, key] : keys) {
    const KeyDifference& before = suspects.at(name);
    key.has_changed = before.has_changed || before.digests != key.digests;
  }
  return keys;
}

std::map<unsigned, KeyDifferences> different_buckets(const MemberCheck& one,
                                                     const MemberCheck& other) {
  std::vector<std::pair<unsigned, std::string>> different;
  std::ranges::set_symmetric_difference(one.buckets(), other.buckets(),
                                        std::back_inserter(different));
  std::map<unsigned, KeyDifferences> buckets;
  for (const unsigned bucket : std::views::keys(different)) {
    buckets[bucket] = {};
  }
  return buckets;
}

// The pause ends by its timeout. CLIENT UNPAUSE would also end one that an operator has begun.
bool pause_writes(const std::vector<MemberCheck>& members) {
  return std::ranges::all_of(members, [](const MemberCheck& member) {
    auto redis = open_node_redis(member.session());
    const auto reply =
        redis ? redis->call({"CLIENT", "PAUSE", "3000", "WRITE"}) : migration::RedisReply();
    const bool is_paused = reply && reply->text == "OK";
    if (!is_paused) {
      print_note(member.session().globals(), "verify",
                 "cannot pause the writes of " + member.name() +
                     ", which needs its Redis port and the permission +client|pause");
    }
    return is_paused;
  });
}

// While no client writes, the snapshots have the same writes.
std::expected<void, CheckError> take_equal_snapshots(std::vector<MemberCheck>& members) {
  for (const MemberCheck& source : members) {
    TRY(members.front().catches_up_with(source));
  }
  for (const MemberCheck& member : members) {
    TRY(member.catches_up_with(members.front()));
  }
  std::vector<std::future<Result<void>>> snapshots;
  snapshots.reserve(members.size());
  for (MemberCheck& member : members) {
    snapshots.push_back(std::async([&] { return member.take_snapshot(); }));
  }
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (const auto taken = snapshots[i].get(); !taken) {
      return std::unexpected(CheckError{&members[i], taken.error()});
    }
  }
  return {};
}

}  // namespace

// Writes that are on their way make many keys differ. So each round first lets both members catch
// up with each other. A key has diverged if it has the same two digests in three rounds, which no
// sound key has. Assume that only A has some value in round 1. B has seen this value in round 2, so
// it lacks it only after a remove. A has seen that remove in round 3, and its digest changes.
std::expected<MemberComparison, CheckError> compare_members(MemberCheck& one, MemberCheck& other) {
  constexpr int rounds = 3;
  const std::string note = "compares " + one.name() + " with " + other.name();
  std::map<unsigned, KeyDifferences> suspects = different_buckets(one, other);
  for (int round = 0; round < rounds && !suspects.empty(); ++round) {
    for (const auto& [member, source] : {std::pair(&other, &one), std::pair(&one, &other)}) {
      const auto caught_up = TRY(member->catches_up_with(*source));
      if (!caught_up) {
        return MemberComparison{.lagging = member->name(), .diverged = {}};
      }
      member->release_snapshot();
    }
    Progress progress(one.cells(), Progress::Unit::keys);
    std::uint64_t done = 0;
    for (auto& [bucket, before] : suspects) {
      auto now = TRY(round == 0 ? different_keys(one, other, bucket, {})
                                : still_different_keys(one, other, bucket, before));
      before = std::move(now);
      done += one.cells() / suspects.size();
      progress.show(done, done, note);
    }
    std::erase_if(suspects, [](const auto& bucket) { return bucket.second.empty(); });
  }
  MemberComparison comparison;
  for (const auto& [bucket, keys] : suspects) {
    for (const auto& [name, key] : keys) {
      if (key.has_changed) {
        comparison.uncompared[name] = {bucket, key.hash};
      } else {
        comparison.diverged.insert(name);
      }
    }
  }
  return comparison;
}

std::expected<void, CheckError> compare_during_pause(std::vector<MemberCheck>& members,
                                                     std::vector<ComparedPair>& pairs) {
  if (std::ranges::all_of(pairs,
                          [](const ComparedPair& pair) { return pair.found.uncompared.empty(); }) ||
      !pause_writes(members)) {
    return {};
  }
  TRY(take_equal_snapshots(members));
  for (auto& [one, other, found] : pairs) {
    std::map<unsigned, std::set<std::uint64_t>> hashes;
    for (const KeyPlace& place : std::views::values(found.uncompared)) {
      hashes[place.bucket].insert(place.hash);
    }
    KeyDifferences different;
    for (const auto& [bucket, in_bucket] : hashes) {
      different.merge(TRY(different_keys(members[one], members[other], bucket, in_bucket)));
    }
    std::erase_if(found.uncompared,
                  [&](const auto& key) { return !different.contains(key.first); });
  }
  return {};
}

}  // namespace starling::cli
