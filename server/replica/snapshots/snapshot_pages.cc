#include "server/replica/snapshots/snapshot_pages.h"

#include <algorithm>
#include <charconv>
#include <iterator>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "crdt/entry.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/pages/state_check.h"

namespace starling::replica {
namespace {

template <typename Number>
std::optional<Number> number_in(const std::string& text) {
  Number number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  return error == std::errc() && stop == end ? std::optional(number) : std::nullopt;
}

std::optional<std::uint16_t> bucket_named(const std::string& text) {
  const auto bucket = number_in<std::uint16_t>(text);
  return bucket && *bucket < bucket_count ? bucket : std::nullopt;
}

// Times to live count from the moment at which the client has asked, so that it can compute the
// deadlines however long its request has waited. A time that is not plausible comes from a wrong
// clock, and is ignored.
void count_from(const std::string& unix_ms, SnapshotJob::Params& job) {
  constexpr std::int64_t longest_wait_ms = 60'000;
  const std::int64_t wall_ms = to_wall(job.now_ms, job.clocks.get());
  const auto asked_ms = number_in<std::int64_t>(unix_ms);
  if (asked_ms && *asked_ms <= wall_ms && *asked_ms >= wall_ms - longest_wait_ms) {
    job.now_ms -= wall_ms - *asked_ms;
  }
}

// `range`: the first key hash of the part, and the first one behind it; 0: the part has all the
// rest.
bool choose_part(std::string_view range, SnapshotJob::Params& job) {
  ByteReader in(range);
  const auto first = in.be<std::uint64_t>();
  const auto behind = in.be<std::uint64_t>();
  if (!in.complete() || std::max(first, behind) >> key_hash_bits != 0) {
    return false;
  }
  job.cursor = encode_key_hash(only_group, first);
  job.end = behind == 0 ? std::string() : encode_key_hash(only_group, behind);
  return true;
}

// An argument of the command; empty if it has none there.
std::string argument(const wire::Command& command, std::size_t i) {
  return i < command.args.size() ? command.args[i] : std::string();
}

// Arguments: the cursor, a bucket, and key hashes in it. Returns the problem; empty if there is
// none.
std::string_view choose_bucket(const wire::Command& command, SnapshotJob::Params& job) {
  job.bucket = bucket_named(command.args[1]);
  if (!job.bucket) {
    return "there is no such bucket";
  }
  job.key_hashes = argument(command, 2);
  return StateCheck::are_key_hashes_of(*job.bucket, job.key_hashes)
             ? ""
             : "the key hashes must be ascending and belong to the bucket";
}

// Reads the options that each page of a walk repeats. Returns the problem; empty if there is none.
std::string_view read_options(const wire::Command& command, SnapshotJob::Params& job) {
  constexpr std::uint64_t max_bytes = 16u << 20;
  const auto wanted = static_cast<std::uint64_t>(std::max<std::int64_t>(command.number, 1));
  job.db = command.db;
  job.prefix = command.key;
  if (command.code == wire::CommandCode::scan) {
    job.kind = SnapshotJobKind::scan;
    job.limit = std::min<std::uint64_t>(wanted, 100'000);
  } else if (command.code == wire::CommandCode::backup) {
    job.kind = SnapshotJobKind::backup;
    job.limit = command.number == 0 ? 0 : std::min(wanted, max_bytes);
    job.known = argument(command, 1);
  } else if (command.code == wire::CommandCode::export_) {
    job.kind = SnapshotJobKind::export_;
    job.limit = std::min(wanted, max_bytes);
    count_from(argument(command, 1), job);
  } else {
    job.kind = SnapshotJobKind::verify;
    job.limit = std::min<std::uint64_t>(wanted, 1u << 30);
    return command.args.size() > 1 ? choose_bucket(command, job) : "";
  }
  return {};
}

}  // namespace

// Continues behind the cursor of the command. Returns the problem; empty if there is none.
std::string_view SnapshotPages::go_on(const wire::Command& command, SnapshotJob::Params& job,
                                      Page& page, Now now) {
  const std::string& cursor = command.args.front();
  if (job.kind == SnapshotJobKind::scan) {
    job.cursor = cursor;
    job.snapshot = std::shared_ptr<const Snapshot>(store_.snapshot());
    return {};
  }
  ByteReader in(cursor);
  const auto pin = pinned_.find(in.be<std::uint64_t>());
  if (!in.ok() || pin == pinned_.end()) {
    return "this was not continued for too long, or the node has replaced its state; start it "
           "again";
  }
  pin->second.used_us = now.monotonic_us;
  job.snapshot = pin->second.snapshot;
  job.keys = pin->second.keys;
  job.slots = pin->second.slots;
  page.damaged_reads = pin->second.damaged_reads;
  job.cursor = in.rest();
  if (job.kind == SnapshotJobKind::backup) {
    job.now_ms = pin->second.cut_ms;
    job.end = pin->second.end;
    if (command.args.size() > 2 && !choose_part(command.args[2], job)) {
      return "there is no such part";
    }
  }
  return {};
}

void SnapshotPages::read(const ClientRequest& request, const wire::Command& command, Now now) {
  if (jobs_.full()) {
    pending_.refuse(request, {wire::ErrorCode::busy, "too many scans are running; retry later"});
    return;
  }
  Page page;
  page.client = request.id;
  page.request = request.request.id;
  page.damaged_reads = store_.known_damage().all().reads;
  SnapshotJob::Params job;
  job.now_ms = group_.deadline_clocks().now_ms(now);
  job.clocks = group_.deadline_clocks().shared_offsets();
  if (const ServedSlots* served = group_.shard().served()) {
    if (served->slots.empty() &&
        (command.code == wire::CommandCode::scan || command.code == wire::CommandCode::export_)) {
      pending_.refuse(request, served->refusal({}));
      return;
    }
    job.slots = served->slots;
  }
  std::string_view problem = read_options(command, job);
  if (problem.empty() && !argument(command, 0).empty()) {
    problem = go_on(command, job, page, now);
  }
  if (!problem.empty()) {
    pending_.refuse(request, {wire::ErrorCode::bad_request, std::string(problem)});
    return;
  }
  page.cut_ms = job.now_ms;
  page.end = job.end;
  page.slots = job.slots;
  page.kind = job.kind;
  page.bucket = job.bucket;
  jobs_.add(std::move(job),
            [this, page](SnapshotJobDone done, Now then) { answer(page, std::move(done), then); });
}

void SnapshotPages::answer(const Page& page, SnapshotJobDone done, Now now) {
  std::vector<wire::Result> results;
  if (done.error) {
    results.emplace_back(wire::Error{wire::ErrorCode::storage, done.error->message});
    pending_.reply(page.client, page.request, std::move(results));
    return;
  }
  std::string cursor = std::move(done.next_cursor);
  if (!cursor.empty() && page.kind != SnapshotJobKind::scan) {
    std::string pinned;
    put_be(pinned, ++last_pin_);
    pinned_[last_pin_] = {std::move(done.snapshot),
                          now.monotonic_us,
                          page.damaged_reads,
                          std::move(done.keys),
                          page.cut_ms,
                          page.end,
                          page.slots};
    cursor = pinned + cursor;
  } else if (page.kind == SnapshotJobKind::verify && !page.bucket && !awaits_repair_() &&
             store_.known_damage().all().reads == page.damaged_reads) {
    store_.known_damage().clear();  // all rows were read, and none was corrupt
  }
  std::vector<std::string> items{std::move(cursor)};
  if (page.kind == SnapshotJobKind::backup) {
    std::string& about = items.emplace_back();
    put_be(about,
           static_cast<std::uint64_t>(to_wall(page.cut_ms, group_.deadline_clocks().offsets())));
    put_varint(about, done.keys_seen);
    put_varint(about, done.keys_stored ? *done.keys_stored + 1 : 0);
    put_version_vector(about, done.applied);
  }
  items.insert(items.end(), std::make_move_iterator(done.items.begin()),
               std::make_move_iterator(done.items.end()));
  results.emplace_back(std::move(items));
  pending_.reply(page.client, page.request, std::move(results));
}

// Each page leaves a pin, so a backup has thousands. A look at all of them in each tick would delay
// every client.
void SnapshotPages::unpin_idle(Now now) {
  if (now.monotonic_us < next_sweep_us_) {
    return;
  }
  next_sweep_us_ = now.monotonic_us + 1'000'000;
  std::erase_if(pinned_, [&](const auto& pin) {
    return pin.second.used_us + longest_pause_us < now.monotonic_us;
  });
}

}  // namespace starling::replica
