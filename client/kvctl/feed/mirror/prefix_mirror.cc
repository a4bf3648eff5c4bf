#include "client/kvctl/feed/mirror/prefix_mirror.h"

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <iterator>
#include <set>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/self_check.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/feed/mirror/change_copier.h"
#include "client/kvctl/feed/mirror/mirror_start.h"
#include "client/kvctl/feed/mirror/postponed_keys.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

// Follows the feeds of both sides. That of the copy shows writes of others, and late writes of an
// earlier mirror. The cursors are stored together, after the writes.
// After an error, a new one continues from the stored cursors, as after a kill. It also needs new
// sessions: no node would ever cover the token of a side that has lost its disk.
class PrefixMirror {
 public:
  // Keeps references to all. `report` may be null.
  PrefixMirror(const Globals& globals, const MirrorPlan& plan, MirrorLink& link,
               PostponedKeys& postponed, ServiceReport* report)
      : globals_(globals), plan_(plan), link_(link), postponed_(postponed), report_(report) {}

  [[nodiscard]] Result<void> follow(const std::stop_token& stop);
  [[nodiscard]] const std::optional<Failure>& refusal() const { return start_.refusal(); }

 private:
  using Clock = std::chrono::steady_clock;
  using Keys = std::set<std::string>;

  [[nodiscard]] Result<void> begin();
  [[nodiscard]] Result<void> compare_all();
  [[nodiscard]] Result<void> round();
  [[nodiscard]] Result<void> follow_owner(std::vector<KeyChange> changes, bool is_scan);
  [[nodiscard]] Result<void> follow_copy();
  [[nodiscard]] Result<void> compare_keys(const Keys& keys);
  [[nodiscard]] Result<void> follow_clocks();
  [[nodiscard]] Result<void> store_cursors();
  [[nodiscard]] Result<void> before_write();
  [[nodiscard]] bool is_scanning() const { return owner_.is_scanning() || copy_.is_scanning(); }
  void report_unread();

  const Globals& globals_;
  const MirrorPlan& plan_;
  MirrorLink& link_;
  PostponedKeys& postponed_;
  ServiceReport* report_;

  const WatchOptions scope_{.prefix = plan_.prefix, .db = plan_.db};
  MirrorSide edge_{MirrorSide::Role::edge, plan_.edge, scope_, link_};
  MirrorSide hub_{MirrorSide::Role::hub, plan_.hub, scope_, link_};
  MirrorSide& owner_ = plan_.is_up ? edge_ : hub_;
  MirrorSide& copy_ = plan_.is_up ? hub_ : edge_;
  CopySides sides_{owner_, copy_, link_, CopyMode::equalize, [this] { return before_write(); }};
  StoredMirrorState state_{edge_.client(), plan_};
  UploadGuard guard_{plan_, edge_, hub_, state_};
  MirrorStart start_{globals_, plan_, edge_, hub_, link_, state_, guard_};

  std::set<std::size_t> compared_streams_;  // hashes of the keys, during a scan
  bool has_unseen_writes_ = false;          // the feed of the copy has not been read since
  Clock::time_point copy_read_at_;
  Clock::time_point stored_at_;
  Clock::time_point clocks_read_at_ = Clock::now();
};

Result<void> PrefixMirror::follow(const std::stop_token& stop) {
  TRY(begin());
  if (plan_.is_up && is_scanning()) {  // the comparison would delete a lost row at the hub
    TRY(await_self_check(edge_.client(), {.repeats = true}));
  }
  do {
    TRY(round());
  } while (!(plan_.is_once || stop.stop_requested()) || !owner_.is_caught_up() ||
           !copy_.is_caught_up() || has_unseen_writes_);
  return {};
}

// After a large step of a clock, the expiry times at the copy are wrong.
Result<void> PrefixMirror::begin() {
  constexpr std::int64_t max_clock_step_ms = 10'000;
  TRY(state_.load());
  report_unread();
  const auto way = TRY(start_.prepare());
  TRY(postponed_.load(edge_.client()));
  const std::int64_t skew_ms = hub_.clock_skew_ms();
  const bool has_stepped =
      std::abs(std::exchange(state_->clock_skew_ms, skew_ms) - skew_ms) > max_clock_step_ms;
  if (has_stepped) {
    print_note(globals_, mirror_subject(plan_),
               fmt::format("the clock of the hub is {} s {} that of the edge; TTLs are converted",
                           std::abs(skew_ms) / 1000, skew_ms < 0 ? "behind" : "ahead of"));
  }
  if (way == MirrorStart::Way::resume && !has_stepped) {
    return {};
  }
  TRY(compare_all());
  // The state is stored now, so of two mirrors that start together at least one sees the other.
  return start_.exclude_other_direction();
}

// Each side names all of its keys, so the mirror needs no list of them.
Result<void> PrefixMirror::compare_all() {
  TRY(owner_.restart());
  TRY(copy_.restart());
  state_->is_adopting = false;
  return store_cursors();
}

// ---------------------------------------------------------------- a round

// While nothing changes, the hub gets one request in five seconds.
Result<void> PrefixMirror::round() {
  const bool was_scanning = is_scanning();
  const bool owner_was_scanning = owner_.is_scanning();
  const bool may_wait = owner_.is_caught_up() && copy_.is_caught_up() && !plan_.is_once;
  auto changes = TRY(owner_.next(!may_wait ? 0s : plan_.is_up ? 1s : 5s));
  const auto read_at = Clock::now();
  const bool has_changes = !changes.empty();
  TRY(follow_owner(std::move(changes), owner_was_scanning));
  if (report_ != nullptr) {
    report_->set_backlog(0);
    if (owner_.is_caught_up()) {
      report_->note_caught_up(read_at);
    }
  }
  const bool has_written = has_unseen_writes_;
  if (has_written || !may_wait || !plan_.is_up || read_at > copy_read_at_ + 5s) {
    TRY(follow_copy());
  }
  TRY(guard_.end_round());
  if (has_changes || has_written || !may_wait || Clock::now() > stored_at_ + 4s) {
    TRY(store_cursors());
  }
  TRY(follow_clocks());
  link_.note_success();
  // The cursors cover the round. A side with a new disk would let a request with a token time out.
  edge_.client().reset_session();
  hub_.client().reset_session();
  if (was_scanning && !is_scanning()) {
    compared_streams_.clear();
    print_note(globals_, mirror_subject(plan_), "all keys are compared");
  }
  if ((has_changes || has_unseen_writes_) && owner_.is_caught_up() && !was_scanning &&
      !plan_.is_once) {
    std::this_thread::sleep_until(read_at + plan_.interval);
  }
  return {};
}

// During a scan, a string of the copy may be equal already. And a stream is compared before it gets
// new entries, which would overtake older ones that it lacks.
Result<void> PrefixMirror::follow_owner(std::vector<KeyChange> changes, bool is_scan) {
  if (report_ != nullptr && !plan_.is_up) {
    report_->set_backlog(changes.size());
  }
  Keys whole_keys;
  std::vector<KeyChange> strings;
  std::vector<KeyChange> others;
  for (KeyChange& change : changes) {
    postponed_.note_change_of_owner(change.key);
    if (is_scan && is_stream_entry(change) &&
        compared_streams_.insert(std::hash<std::string>()(change.key)).second) {
      whole_keys.insert(change.key);
    }
    (is_scan && change.kind == KeyChange::Kind::set ? strings : others)
        .push_back(std::move(change));
  }
  TRY(copy_changes(sides_, std::move(others), whole_keys));
  TRY(compare_changes(sides_, owner_, std::move(strings), whole_keys));
  std::erase_if(whole_keys, [&](const std::string& key) { return postponed_.contains(key); });
  whole_keys.merge(postponed_.due());
  return compare_keys(whole_keys);
}

// Reads until the end of the feed or the first repair, so that the echoes keep up with the writes.
Result<void> PrefixMirror::follow_copy() {
  constexpr int max_pages = 64;
  for (int page = 0; page < max_pages; ++page) {
    const bool is_scan = is_scanning();
    const bool is_old = copy_.has_old_page();
    auto changes = TRY(copy_.next());
    copy_read_at_ = Clock::now();
    sides_.echoes.remove_from(changes);
    std::erase_if(changes, [&](const auto& change) { return postponed_.contains(change.key); });
    const bool is_last = copy_.is_caught_up() && !is_old;
    if (is_last) {
      sides_.echoes.clear();
      has_unseen_writes_ = false;
    }
    Keys whole_keys;
    sides_.written_keys.clear();
    TRY(compare_changes(sides_, copy_, std::move(changes), whole_keys));
    Keys repaired = sides_.written_keys;
    TRY(compare_keys(whole_keys));
    repaired.merge(sides_.written_keys);
    for (auto key = repaired.begin(); !is_scan && key != repaired.end(); ++key) {
      TRY(postponed_.note_repaired(edge_.client(), *key));
    }
    if (is_last || is_scan || !repaired.empty()) {
      break;
    }
  }
  return {};
}

Result<void> PrefixMirror::compare_keys(const Keys& keys) {
  sides_.written_keys.clear();
  const auto refused = TRY(copy_keys(sides_, keys));
  return postponed_.note_compared(edge_.client(), keys, refused, sides_.written_keys);
}

// Storing the state fails after a flush of the edge, or an --overwrite in the other direction.
Result<void> PrefixMirror::before_write() {
  has_unseen_writes_ = true;
  return plan_.is_up ? guard_.before_upload() : state_.store();
}

// ---------------------------------------------------------------- the state

Result<void> PrefixMirror::follow_clocks() {
  if (Clock::now() < clocks_read_at_ + 1min) {
    return {};
  }
  clocks_read_at_ = Clock::now();
  const std::int64_t skew_ms = TRY(measure_clock_skew(edge_, hub_, hub_.clock_skew_ms()));
  if (skew_ms != hub_.clock_skew_ms()) {
    return std::unexpected(Error{ErrorCode::behind, "a clock has changed"});
  }
  return {};
}

Result<void> PrefixMirror::store_cursors() {
  state_->owner_cursor = owner_.cursor();
  state_->copy_cursor = copy_.cursor();
  state_->hub = plan_.hub_addresses;
  stored_at_ = Clock::now();
  report_unread();
  return state_.store();
}

void PrefixMirror::report_unread() {
  if (report_ != nullptr && plan_.is_up) {
    report_->set_unread({.prefix = plan_.prefix, .db = plan_.db, .cursor = state_->owner_cursor});
  }
}

Failure postponed_failure(const MirrorPlan& plan, std::size_t keys) {
  return {exit_refused,
          "keys_refused",
          fmt::format("{}: keys that were not copied: {}", mirror_subject(plan), keys),
          {},
          "they exceed a limit of one side, or another client writes them, as named above",
          "remove that cause, and run the mirror again"};
}

Failure final_failure(const MirrorPlan& plan, const Error& error) {
  Failure failure = describe(error, mirror_subject(plan), {});
  failure.cause.clear();
  failure.advice = "--hub and the --hub-… options are for the hub, all others for the edge";
  return failure;
}

}  // namespace

std::optional<Failure> mirror_prefix(const Globals& globals, MirrorPlan plan,
                                     const std::stop_token& stop) {
  std::optional<ServiceReport> reporter;
  if (!plan.is_once) {
    const std::string name = plan.prefix + (plan.hub_name.empty() ? "" : "@" + plan.hub_name);
    reporter.emplace(plan.edge, plan.db, ServiceReport::Name{"mirror", plan.direction(), name},
                     globals);
  }
  ServiceReport* const report = reporter ? &*reporter : nullptr;
  MirrorLink link(Outage(globals, mirror_subject(plan)), report);
  PostponedKeys postponed(globals, plan, report);
  for (;;) {
    PrefixMirror mirror(globals, plan, link, postponed, report);
    const auto followed = mirror.follow(stop);
    if (followed) {
      return postponed.size() == 0 ? std::optional<Failure>()
                                   : postponed_failure(plan, postponed.size());
    }
    const Error& error = followed.error();
    if (error.reason == ErrorReason::cursor_expired) {
      print_note(globals, mirror_subject(plan), "a feed has expired or was flushed");
      continue;  // the next start compares all keys
    }
    if (mirror.refusal() || !may_pass(error) || plan.is_once) {
      Failure failure = mirror.refusal().value_or(final_failure(plan, error));
      if (report != nullptr) {
        report->set_problem(failure.what + "; " + failure.advice);
      }
      return failure;
    }
    link.note_failure(error);
    // A node that lags is no reason for the library to leave it.
    std::ranges::rotate(plan.hub.endpoints, plan.hub.endpoints.begin() + 1);
  }
}

}  // namespace starling::cli
