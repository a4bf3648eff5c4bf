#include "client/kvctl/feed/mirror/mirror_start.h"

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/feed/mirror/adoption.h"
#include "common/try.h"

namespace starling::cli {
namespace {

// "starling.mirror:up@spare:shop17:" gives "shop17:".
std::string prefix_of_mirror_state(const std::string& key) {
  return key.substr(key.find(':', mirror_state_prefix.size()) + 1);
}

}  // namespace

std::string mirror_subject(const MirrorPlan& plan) {
  return fmt::format("mirror --{} '{}'", plan.direction(), escaped(plan.prefix));
}

MirrorStart::MirrorStart(const Globals& globals, const MirrorPlan& plan, MirrorSide& edge,
                         MirrorSide& hub, MirrorLink& link, StoredMirrorState& state,
                         UploadGuard& guard)
    : globals_(globals),
      plan_(plan),
      edge_(edge),
      hub_(hub),
      link_(link),
      state_(state),
      guard_(guard) {}

// The count of the hub is read first, so it never exceeds that of an intact edge.
Result<MirrorStart::Way> MirrorStart::prepare() {
  const UploadGuard::Eviction eviction = TRY(guard_.eviction_at_edge());
  if (eviction.is_on) {
    return refuse("the edge evicts keys",
                  "the mirror would delete them at the hub, or download them again and again",
                  "start the edge without --max-data, or with --maxmemory-policy noeviction");
  }
  uploads_at_hub_ = TRY(plan_.is_up ? guard_.uploads_at_hub() : std::nullopt);
  TRY(state_.load());
  const bool has_state = !state_->owner_cursor.empty() || state_->is_adopting;
  if (has_state && guard_.is_of_other_edge(uploads_at_hub_) && !plan_.overwrites) {
    return refuse(
        "another edge uploads this prefix",
        "it has replaced this edge or has the same --up, or this edge was restored to a "
        "time before it lost its data",
        fmt::format("stop one of the mirrors, or give each edge its own prefix. To replace "
                    "the keys of the hub by those of this edge, {}. If the hub is newer, "
                    "first do the same with --down",
                    overwrite_with("up")));
  }
  TRY(plan_.overwrites ? Result<void>() : exclude_other_direction());
  const std::int64_t skew_ms = TRY(measure_clock_skew(edge_, hub_, state_->clock_skew_ms));
  hub_.set_clock_skew(skew_ms);
  Way way = Way::compare_all;
  if (!state_->owner_cursor.empty()) {
    way = TRY(begin_with_cursors());
  }
  if (plan_.is_up && has_state && eviction.periods != state_->eviction_periods) {
    *state_ = {.is_adopting = true, .edge_id = state_->edge_id};
    way = Way::compare_all;
  }
  state_->eviction_periods = eviction.periods;
  if (state_->owner_cursor.empty()) {
    TRY(begin_without_cursors());
  }
  TRY(plan_.is_up ? guard_.claim_prefix(uploads_at_hub_) : Result<void>());
  state_->uploads = std::max(state_->uploads, count_at_hub());
  return way;
}

// ---------------------------------------------------------------- other mirrors of the edge

Result<std::vector<KeyChange>> MirrorStart::overlapping_states(std::string_view direction) {
  MirrorSide states(MirrorSide::Role::edge, plan_.edge,
                    {.prefix = fmt::format("{}{}", mirror_state_prefix, direction), .db = plan_.db},
                    link_);
  std::vector<KeyChange> found;
  do {
    auto changes = TRY(states.next());
    for (KeyChange& state : changes) {
      if (state.kind == KeyChange::Kind::set && state.key != plan_.state_key() &&
          prefixes_overlap(prefix_of_mirror_state(state.key), plan_.prefix)) {
        found.push_back(std::move(state));
      }
    }
  } while (states.is_scanning());
  return found;
}

// An edge may pass keys from one hub on to another.
Result<bool> MirrorStart::has_same_hub(const KeyChange& opposite_state) {
  const MirrorState state = MirrorState::decode(opposite_state.value);
  MirrorSide hub(MirrorSide::Role::hub, plan_.hub,
                 {.prefix = prefix_of_mirror_state(opposite_state.key), .db = plan_.db}, link_);
  const CursorState cursor = TRY(hub.resume(plan_.is_up ? state.owner_cursor : state.copy_cursor));
  return cursor != CursorState::foreign;
}

Result<void> MirrorStart::exclude_other_direction() {
  const auto states = TRY(overlapping_states(plan_.is_up ? "down" : "up"));
  for (const KeyChange& state : states) {
    const bool conflicts = TRY(has_same_hub(state));
    if (conflicts && !plan_.overwrites) {
      return refuse("the edge copies keys of this prefix in the other direction, too",
                    "each mirror would undo the writes that the other one copies",
                    "choose prefixes that do not overlap. If the other mirror no longer runs, "
                    "delete its state at the edge, the key " +
                        escaped_key(state.key));
    }
    if (conflicts) {
      TRY(edge_.client().command({"DEL", state.key}, plan_.db));
    }
  }
  return {};
}

// ---------------------------------------------------------------- without cursors

// The owner may be an edge with a new disk, or the wrong hub.
Result<void> MirrorStart::begin_without_cursors() {
  TRY(check_new_hub());
  const bool copy_has_keys = TRY(has_keys(plan_.is_up ? hub_ : edge_));
  if (!copy_has_keys) {
    return {};
  }
  if (!plan_.is_up) {
    return plan_.overwrites
               ? Result<void>()
               : refuse("the edge has keys with this prefix, which the mirror might delete",
                        "the edge has no cursors for this prefix, so it may be their owner",
                        "check --hub and --down. To replace them by those of the hub, " +
                            overwrite_with("down"));
  }
  std::string doubt = TRY(other_upload());
  if (doubt.empty() && uploads_at_hub_ && !state_->is_adopting) {
    doubt = TRY(restore_without_state());
  }
  if (!doubt.empty()) {
    return plan_.overwrites ? Result<void>() : refuse_to_choose(doubt);
  }
  if (plan_.adopts) {
    return adopt_missing();
  }
  if (state_->is_adopting) {
    return refuse("the hub has keys with this prefix that the edge may lack",
                  "the edge was set to evict keys, or an adoption has not ended",
                  "--adopt downloads them");
  }
  return plan_.overwrites
             ? Result<void>()
             : refuse("the hub has keys with this prefix, which the mirror might delete",
                      "the edge has no cursors for this prefix: it is new, or has lost its data",
                      "--adopt downloads them first");
}

// An edge has one history. An adoption from a hub that lags would undo what another one has.
Result<std::string> MirrorStart::other_upload() {
  const auto states = TRY(overlapping_states("up"));
  return states.empty()
             ? ""
             : "the edge also uploads these keys by the state " + escaped_key(states.front().key);
}

// A merge would take the values of a backup for new ones.
Result<std::string> MirrorStart::restore_without_state() {
  const StatusView status = TRY(ask_overview(edge_.client()));
  const bool has_old_keys = TRY(!status.predecessors.empty() ? has_keys(edge_) : false);
  return has_old_keys ? "the edge was restored without the cursors of the mirror" : "";
}

Result<void> MirrorStart::check_new_hub() {
  MirrorSide of_edge(MirrorSide::Role::edge, plan_.edge, {.prefix = plan_.prefix, .db = plan_.db},
                     link_);
  TRY(of_edge.restart());
  const CursorState at_hub = TRY(hub_.resume(of_edge.cursor()));
  if (at_hub != CursorState::foreign) {
    return refuse("the edge is a member of the hub", "each write would be a new change",
                  "check -n and --hub");
  }
  return hub_.restart();
}

// A stream without entries does not count: a worker may have created it with its consumer group.
Result<bool> MirrorStart::has_keys(MirrorSide& side) {
  TRY(side.restart());
  while (side.is_scanning()) {
    const auto changes = TRY(side.next());
    std::vector<RedisCommand> lengths;
    for (const KeyChange& change : changes) {
      if (change.type != "stream") {
        return true;
      }
      lengths.push_back({"XLEN", change.key});
    }
    const auto replies = TRY(side.read(lengths));
    if (std::ranges::any_of(replies, [](const auto& length) { return length.number() != 0; })) {
      return true;
    }
  }
  return false;
}

Result<void> MirrorStart::adopt_missing() {
  TRY(guard_.claim_prefix(uploads_at_hub_));
  const bool has_begun = std::exchange(state_->is_adopting, true) && !state_->copy_cursor.empty();
  const auto cursor = TRY(has_begun ? hub_.resume(state_->copy_cursor) : CursorState::expired);
  if (cursor != CursorState::valid) {
    TRY(hub_.restart());
  }
  return check_adopted(adopt_missing_keys(hub_, edge_, link_, state_));
}

Result<void> MirrorStart::check_adopted(Result<RefusedKeys> outcome) {
  const RefusedKeys refused = TRY(std::move(outcome));
  if (refused.empty()) {
    return {};
  }
  const auto& [key, reason] = *refused.begin();
  return refuse(fmt::format("the edge cannot adopt {}: {}", escaped_key(key), escaped(reason)),
                "the mirror would then undo this key at the hub",
                "raise the limit at the edge, or shrink the key");
}

// ---------------------------------------------------------------- with cursors

Result<MirrorStart::Way> MirrorStart::begin_with_cursors() {
  const auto of_edge = TRY(edge_.resume(plan_.is_up ? state_->owner_cursor : state_->copy_cursor));
  const auto of_hub = TRY(hub_.resume(plan_.is_up ? state_->copy_cursor : state_->owner_cursor));
  const bool edge_is_older = plan_.is_up && (uploads_at_hub_ ? count_at_hub() > state_->uploads
                                                             : of_edge == CursorState::foreign);
  // Without the writes that it lacks, the side that is read would take the other one back in time.
  if ((!plan_.is_up || edge_is_older ? of_hub : of_edge) == CursorState::behind &&
      !plan_.overwrites) {
    return std::unexpected(Error{ErrorCode::behind,
                                 "no reachable node has all writes that the mirror has seen; a "
                                 "member that has them must return, or be forgotten"});
  }
  if (of_edge == CursorState::foreign) {
    state_->eviction_periods = 0;  // of a new directory
  }
  if (of_hub == CursorState::foreign) {
    TRY(check_new_hub());
  }
  if (edge_is_older) {
    TRY(catch_up_with_hub(of_hub));
  } else if (of_hub == CursorState::foreign && !plan_.overwrites) {
    TRY(accept_other_hub());
  }
  const bool resumes = of_edge == CursorState::valid && of_hub == CursorState::valid &&
                       !edge_is_older && !plan_.overwrites;
  return resumes ? Way::resume : Way::compare_all;
}

// A mirror that runs stores its cursors every few seconds.
Result<void> MirrorStart::check_no_other_mirror() {
  using namespace std::chrono_literals;
  for (auto waited = 0ms; state_->hub != plan_.hub_addresses && waited < 12s; waited += 200ms) {
    std::this_thread::sleep_for(200ms);
    const auto has_changed = TRY(state_.load());
    if (has_changed) {
      return refuse("another mirror copies this prefix, with another hub",
                    "both would keep their cursors in the same key",
                    "give this one a name with --hub-name");
    }
  }
  return {};
}

Result<void> MirrorStart::accept_other_hub() {
  const bool copy_has_keys = TRY(has_keys(plan_.is_up ? hub_ : edge_));
  if (!copy_has_keys) {
    return check_no_other_mirror();
  }
  return refuse(
      fmt::format("the {} has keys with this prefix, which the mirror might delete",
                  plan_.is_up ? "hub" : "edge"),
      "the hub is not the one of the cursors: it is new, restored from a backup, or a wrong one",
      plan_.is_up ? "check --hub. To replace its keys by those of the edge, " +
                        overwrite_with("up") + ", and with --hub-name if it is a second hub"
                  : "check --hub. The keys of the edge may be newer, so back them up. To replace "
                    "them by those of the hub, " +
                        overwrite_with("down"));
}

// The feed of the hub tells what the edge has uploaded since its state, if it still reaches back.
Result<void> MirrorStart::catch_up_with_hub(CursorState of_hub) {
  const std::string cause = "the edge was restored from a backup, or runs on an older disk";
  const std::string other = TRY(other_upload());
  const bool may_adopt =
      of_hub == CursorState::valid && other.empty() && !guard_.is_of_other_edge(uploads_at_hub_);
  if (may_adopt && plan_.adopts) {
    const std::string kept = fmt::format("{}replaced:{}:", mirror_state_prefix, count_at_hub());
    print_note(globals_, mirror_subject(plan_),
               fmt::format("{}; downloading its later uploads. The keys that they replace stay for "
                           "a week, with the prefix {}",
                           cause, kept));
    TRY(edge_.restart());
    auto adopted = check_adopted(adopt_later_uploads(hub_, edge_, link_, kept));
    if (adopted || adopted.error().reason != ErrorReason::cursor_expired) {
      return adopted;
    }
  } else if (may_adopt && !plan_.overwrites) {
    return refuse("the hub may have newer keys with this prefix than the edge", cause,
                  "--adopt downloads the later uploads first");
  }
  // A hub with a count but no keys has received their deletes.
  const bool may_be_newer = TRY(count_at_hub() > 0 ? true : has_keys(hub_));
  if (!may_be_newer || plan_.overwrites) {
    return {};
  }
  return refuse_to_choose(
      cause + ", and " +
      (other.empty() ? "the hub no longer knows the changes since then" : other));
}

// ---------------------------------------------------------------- refusals

std::unexpected<Error> MirrorStart::refuse_to_choose(std::string cause) {
  return refuse("either side may have the newer keys with this prefix", std::move(cause),
                fmt::format("check --hub, and back up both sides. If the edge is newer, {}. If the "
                            "hub is newer, first do the same with --down",
                            overwrite_with("up")));
}

std::string MirrorStart::overwrite_with(std::string_view direction) const {
  return fmt::format("run the mirror once with --overwrite and only --{} '{}'", direction,
                     escaped(plan_.prefix));
}

std::unexpected<Error> MirrorStart::refuse(std::string what, std::string cause,
                                           std::string advice) {
  refusal_ = {exit_refused, "refused",        mirror_subject(plan_) + ": " + what,
              {},           std::move(cause), std::move(advice)};
  return std::unexpected(Error{ErrorCode::refused, std::move(what)});
}

}  // namespace starling::cli
