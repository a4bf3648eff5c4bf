#include "client/cli/member_check.h"

#include <algorithm>
#include <array>
#include <future>
#include <iterator>
#include <mutex>
#include <ranges>
#include <thread>

#include "client/cli/terminal.h"
#include "crdt/varint.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using Json = nlohmann::ordered_json;

struct KeyDifference {
  std::uint64_t hash = 0;
  std::array<std::string, 2> digests;  // at both members; empty: the key is missing there
  friend bool operator==(const KeyDifference&, const KeyDifference&) = default;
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

// Returns those of `suspects` that still differ in the same way. Without suspects it returns all
// keys of the bucket that differ.
std::expected<KeyDifferences, CheckError> different_keys(MemberCheck& one, MemberCheck& other,
                                                         unsigned bucket,
                                                         const KeyDifferences& suspects) {
  constexpr std::size_t most_hashes =
      1000;  // each costs a seek; with more, the node scans the bucket
  std::set<std::uint64_t> hashes;
  if (suspects.size() <= most_hashes) {
    for (const KeyDifference& key : std::views::values(suspects)) {
      hashes.insert(key.hash);
    }
  }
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
  if (!suspects.empty()) {
    std::erase_if(keys, [&](const auto& key) {
      const auto before = suspects.find(key.first);
      return before == suspects.end() || before->second != key.second;
    });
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

}  // namespace

Result<Page> MemberCheck::read_page(std::vector<std::string> args, std::int64_t bytes) {
  constexpr auto patience = 5min;  // the first page waits for a checkpoint
  return session_->client().call<Page>(
      {.code = CommandCode::verify, .db = 0, .key = {}, .args = std::move(args), .number = bytes},
      {.deadline = session_->globals().timeout_or(patience)});
}

// Reads the data of a quarter of a second at a time, so that clients can use the disk in between.
Result<void> MemberCheck::read_all(const std::function<void(std::uint64_t)>& count) {
  constexpr auto page_time = 250ms;
  std::string cursor;
  std::chrono::steady_clock::duration least_time{};
  do {
    const auto begin = std::chrono::steady_clock::now();
    const auto page = read_page({cursor}, bytes_per_second_ / (1s / page_time));
    if (!page) {
      return std::unexpected(page.error());
    }
    const std::uint64_t before = cells_;
    for (const std::string& text : page->items) {
      Json line = Json::parse(text, nullptr, false);
      if (!line.is_object()) {
        continue;
      }
      if (line.contains("problem")) {
        problems_.push_back(std::move(line));
      } else if (line.contains("bucket")) {
        buckets_[line["bucket"].get<unsigned>()] = line["digest"].dump();
        cells_ += line["cells"].get<std::uint64_t>();
      }
    }
    count(cells_ - before);
    cursor = page->cursor;
    if (!cursor.empty()) {
      least_time += page_time;
      std::this_thread::sleep_until(begin + page_time);
    }
  } while (!cursor.empty());
  bucket_time_ = least_time / std::max<std::int64_t>(std::ssize(buckets_), 1);
  return {};
}

Result<std::vector<std::string>> MemberCheck::keys_in(unsigned bucket,
                                                      const std::set<std::uint64_t>& hashes) {
  if (hashes.empty()) {
    std::this_thread::sleep_until(next_bucket_);
    next_bucket_ = std::chrono::steady_clock::now() + bucket_time_;
  }
  const bool had_snapshot = !cursor_.empty();
  if (!had_snapshot) {
    const auto first = read_page({""}, 1);
    if (!first) {
      return std::unexpected(first.error());
    }
    cursor_ = first->cursor;
  }
  std::string hash_bytes;
  for (const std::uint64_t hash : hashes) {
    put_be(hash_bytes, hash);
  }
  auto page = read_page({cursor_, std::to_string(bucket), std::move(hash_bytes)}, 1);
  if (!page && had_snapshot && page.error().code == ErrorCode::bad_request) {
    release_snapshot();  // the node has released it while the other member was slow
    return keys_in(bucket, hashes);
  }
  if (!page) {
    return std::unexpected(page.error());
  }
  std::ranges::sort(page->items);
  return std::move(page->items);
}

// A node waits for the writes that the token of a request names. `status` needs the same right as
// `verify`.
std::expected<bool, CheckError> MemberCheck::catches_up_with(const MemberCheck& source) const {
  const Command status{.code = CommandCode::status};
  Client& ahead = source.session_->client();
  if (const auto answer = ahead.execute({status}); !answer) {
    return std::unexpected(CheckError{&source, answer.error()});
  }
  Session reader(session_->globals());  // the token would make all later requests wait
  if (const auto joined = reader.client().join_token(ahead.token()); !joined) {
    return std::unexpected(CheckError{&source, joined.error()});
  }
  const auto answer = reader.client().execute({status});
  // The node says `behind` shortly before the deadline, so on a busy machine that comes too late.
  if (answer || answer.error().code == ErrorCode::behind ||
      answer.error().code == ErrorCode::timeout) {
    return answer.has_value();
  }
  return std::unexpected(CheckError{this, answer.error()});
}

std::expected<void, CheckError> read_members(std::vector<MemberCheck>& members) {
  Progress progress(0, Progress::Unit::keys);
  std::mutex mutex;
  std::uint64_t cells = 0;
  const auto count = [&](std::uint64_t more) {
    const std::lock_guard lock(mutex);
    cells += more;
    progress.show(cells, cells);
  };
  std::vector<std::future<Result<void>>> reads;
  reads.reserve(members.size());
  for (MemberCheck& member : members) {
    reads.push_back(std::async([&] { return member.read_all(count); }));
  }
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (const auto read = reads[i].get(); !read) {
      return std::unexpected(CheckError{&members[i], read.error()});
    }
  }
  return {};
}

// Writes that are on their way make many keys differ. So each round first lets both members catch
// up with each other, and keeps only the keys that have the same two digests as before. No sound
// key passes three rounds. Assume that only A has some value in round 1. B has seen this value in
// round 2, so it lacks it only after a remove. A has seen that remove in round 3, and its digest
// changes.
std::expected<MemberComparison, CheckError> compare_members(MemberCheck& one, MemberCheck& other) {
  constexpr int rounds = 3;
  const std::string note = "compares " + one.name() + " with " + other.name();
  std::map<unsigned, KeyDifferences> suspects = different_buckets(one, other);
  for (int round = 0; round < rounds && !suspects.empty(); ++round) {
    for (const auto& [member, source] : {std::pair(&other, &one), std::pair(&one, &other)}) {
      const auto caught_up = member->catches_up_with(*source);
      if (!caught_up) {
        return std::unexpected(caught_up.error());
      }
      if (!*caught_up) {
        return MemberComparison{.lagging = member->name(), .diverged = {}};
      }
      member->release_snapshot();
    }
    Progress progress(one.cells(), Progress::Unit::keys);
    std::uint64_t done = 0;
    for (auto& [bucket, before] : suspects) {
      auto now = different_keys(one, other, bucket, before);
      if (!now) {
        return std::unexpected(now.error());
      }
      before = std::move(*now);
      done += one.cells() / suspects.size();
      progress.show(done, done, note);
    }
    std::erase_if(suspects, [](const auto& bucket) { return bucket.second.empty(); });
  }
  MemberComparison comparison;
  for (const KeyDifferences& keys : std::views::values(suspects)) {
    std::ranges::copy(std::views::keys(keys),
                      std::inserter(comparison.diverged, comparison.diverged.end()));
  }
  return comparison;
}

}  // namespace starling::cli
