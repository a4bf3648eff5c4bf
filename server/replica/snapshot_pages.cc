#include "server/replica/snapshot_pages.h"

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
#include "server/replica/checkpoint/state_check.h"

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

SnapshotJobKind kind_of(wire::CommandCode code) {
  return code == wire::CommandCode::export_  ? SnapshotJobKind::export_
         : code == wire::CommandCode::backup ? SnapshotJobKind::backup
                                             : SnapshotJobKind::verify;
}

}  // namespace

void SnapshotPages::read(const ClientRequest& request, const wire::Command& command, Now now) {
  if (jobs_.full()) {
    pending_.refuse(request, {wire::ErrorCode::busy, "too many scans are running; retry later"});
    return;
  }
  Page page;
  page.client = request.id;
  page.request = request.request.id;
  SnapshotJob::Params job;
  job.db = command.db;
  job.prefix = command.key;
  job.now_ms = group_.deadline_clocks().now_ms(now);
  job.clocks = group_.deadline_clocks().shared_offsets();
  std::string cursor = command.args.empty() ? std::string() : command.args[0];
  const std::uint64_t wanted = command.number > 0 ? static_cast<std::uint64_t>(command.number) : 1;
  if (command.code == wire::CommandCode::scan) {
    job.kind = SnapshotJobKind::scan;
    job.limit = std::min<std::uint64_t>(wanted, 100'000);
    job.cursor = std::move(cursor);
    if (!job.cursor.empty()) {
      job.snapshot = std::shared_ptr<const Snapshot>(store_.snapshot());
    }
  } else {
    const bool verifies = command.code == wire::CommandCode::verify;
    job.kind = kind_of(command.code);
    job.limit = std::min<std::uint64_t>(wanted, verifies ? 1u << 30 : 16u << 20);
    page.damaged_reads = store_.known_damage().all().reads;
    if (job.kind == SnapshotJobKind::backup) {
      job.limit = std::min<std::uint64_t>(job.limit, static_cast<std::uint64_t>(command.number));
      job.known = command.args.size() > 1 ? command.args[1] : std::string();
    }
    if (job.kind == SnapshotJobKind::export_ && command.args.size() > 1) {
      count_from(command.args[1], job);
    }
    if (verifies && command.args.size() > 1) {
      job.bucket = bucket_named(command.args[1]);
      if (!job.bucket) {
        pending_.refuse(request, {wire::ErrorCode::bad_request, "there is no such bucket"});
        return;
      }
      job.key_hashes = command.args.size() > 2 ? command.args[2] : std::string();
      if (!StateCheck::are_key_hashes_of(*job.bucket, job.key_hashes)) {
        pending_.refuse(request, {wire::ErrorCode::bad_request,
                                  "the key hashes must be ascending and belong to the bucket"});
        return;
      }
    }
    if (!cursor.empty()) {
      ByteReader in(cursor);
      const auto pin = pinned_.find(in.be<std::uint64_t>());
      if (!in.ok() || pin == pinned_.end()) {
        pending_.refuse(request, {wire::ErrorCode::bad_request,
                                  "this was not continued for too long, or the node has replaced "
                                  "its state; start it again"});
        return;
      }
      pin->second.used_us = now.monotonic_us;
      job.snapshot = pin->second.snapshot;
      job.keys = pin->second.keys;
      page.damaged_reads = pin->second.damaged_reads;
      job.cursor = in.rest();
      if (job.kind == SnapshotJobKind::backup) {
        job.now_ms = pin->second.cut_ms;
        job.end = pin->second.end;
        if (command.args.size() > 2 && !choose_part(command.args[2], job)) {
          pending_.refuse(request, {wire::ErrorCode::bad_request, "there is no such part"});
          return;
        }
      }
    }
  }
  page.cut_ms = job.now_ms;
  page.end = job.end;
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
    pinned_[last_pin_] = {std::move(done.snapshot), now.monotonic_us, page.damaged_reads,
                          std::move(done.keys),     page.cut_ms,      page.end};
    cursor = pinned + cursor;
  } else if (page.kind == SnapshotJobKind::verify && !page.bucket &&
             store_.known_damage().all().reads == page.damaged_reads) {
    store_.known_damage().clear();  // all rows were read, and none was damaged
  }
  std::vector<std::string> items{std::move(cursor)};
  if (page.kind == SnapshotJobKind::backup) {
    std::string& about = items.emplace_back();
    put_be(about, static_cast<std::uint64_t>(page.cut_ms));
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
