#include "server/replica/strong/strong_keys.h"

#include <algorithm>
#include <memory>
#include <utility>
#include <variant>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t strong_heartbeat_us = 100'000;
constexpr std::size_t native_calls_per_batch = 512;

}  // namespace

StrongKeys::StrongKeys(const Parts& parts)
    : config_(parts.config),
      group_(parts.group),
      replicator_(parts.replicator),
      pending_(parts.pending),
      links_(parts.links),
      consensus_(parts.consensus),
      batches_(parts.batches),
      runner_(parts.runner),
      expiry_(parts.expiry),
      removals_(parts.removals),
      forwarder_(group_, links_, pending_, config_.window()),
      calls_(group_, batches_, links_),
      administration_(group_, replicator_, consensus_, batches_, config_.random_seed),
      rollback_check_(group_, replicator_, links_, pending_),
      placement_(group_.self().node) {}

// ---------------------------------------------------------------- native clients

void StrongKeys::forward(ClientRequest request, RunHere run_here, Now now) {
  if (forwarder_.bytes() > config_.max_waiting()) {
    pending_.refuse(request, {wire::ErrorCode::busy, "too many requests are waiting; retry later"});
    return;
  }
  strong::Call call;
  call.may_write = std::ranges::any_of(request.request.commands, [](const wire::Command& command) {
    return wire::is_write(command.code) || command.code == wire::CommandCode::strong;
  });
  call.body = request.request;
  auto done = [this, request = std::move(request),
               run_here = std::move(run_here)](Forwarder::Result result) mutable {
    if (!result) {
      pending_.refuse(request, std::move(result.error()));
    } else if (result->results.empty()) {
      run_here(std::move(request), now_);
    } else {
      pending_.reply(request.id, request.request.id, std::move(result->results), result->repeated);
    }
  };
  (void)forwarder_.forward(std::move(call), std::move(done), now);
}

void StrongKeys::administer(const ClientRequest& request, Now now) {
  if (auto result = administration_.run_here(request.request.commands.front(), now)) {
    pending_.sync_first();
    pending_.reply(request, std::move(*result));
  } else {
    forward(request, [](const ClientRequest&, Now) {}, now);
  }
}

// nullopt: it has to wait.
std::optional<strong::Answer> StrongKeys::run_native(const wire::Request& request, Now now) {
  if (request.commands.size() != 1 || request.commands.front().code != wire::CommandCode::strong) {
    return runner_.execute_in_batch(request, now);
  }
  strong::Answer answer;
  const auto run = [&](Transaction&) {
    answer.results = {administration_.run_as_leader(request.commands.front(), now)};
  };
  return batches_.run(run, now) ? std::optional(std::move(answer)) : std::nullopt;
}

// ---------------------------------------------------------------- the tick

void StrongKeys::run(Effects& effects, Now now) {
  if (group_.strong().settings() == nullptr) {
    for (const auto& [connection, sender, message] : links_.take()) {  // the others are repeated
      if (const auto* history = std::get_if<strong::VoterHistory>(&message)) {
        rollback_check_.check(connection, *history, consensus_.start());
      }
    }
    return;
  }
  now_ = now;
  administration_.follow_split(now);
  consensus_.follow_settings(now);
  rollback_check_.follow_voters();
  has_led_ = leads();
  receive(now);
  has_led_ = has_led_ || leads();
  consensus_.advance(now);
  replicator_.channels().heard({group_.strong().take_messages()});
  // The other voters and the leader wait for our own entries.
  if (batches_.end_tick(now)) {
    replicator_.pusher().hurry();
  }
  consensus_.check_progress(batches_.is_stalled() || !group_.has_room_to_grow(0), now);
  if (batches_.is_stopping() && batches_.is_idle() && !mutant("leader_just_stops")) {
    consensus_.hand_over(now);
  }
  place_leader(now);
  send_heartbeats(effects, now);
  receive(now);
  if (forwarder_.send(now)) {
    replicator_.pusher().hurry();
  }
  receive(now);
  calls_.update(batches_.is_stopping() ? std::nullopt : consensus_.leadership(), now);
  run_own_requests(now);
  receive(now);
  forwarder_.deliver(now);
  effects.sync_soon = consensus_.end_tick(now) || effects.sync_soon;
  pending_.wake_at(next_heartbeat_us_);
}

void StrongKeys::receive(Now now) {
  for (auto& [connection, sender, message] : links_.take()) {
    if (auto* raft = std::get_if<strong::RaftMessage>(&message)) {
      rollback_check_.note(sender, consensus_.receive(sender.node, std::move(*raft), now));
    } else if (const auto* history = std::get_if<strong::VoterHistory>(&message)) {
      rollback_check_.check(connection, *history, consensus_.start());
    } else if (std::holds_alternative<strong::Ineligible>(message)) {
      consensus_.succession().note_ineligible(sender.node, now);
    } else if (const auto* announcement = std::get_if<strong::Announcement>(&message)) {
      if (announcement->leadership.instance >= group_.strong().settings()->instance) {
        forwarder_.receive(connection, sender.node, *announcement, now);
      }
    } else if (auto* confirmation = std::get_if<strong::Confirmation>(&message)) {
      administration_.receive(sender.node, std::move(*confirmation));
    } else if (auto* call = std::get_if<strong::Call>(&message)) {
      placement_.note_call(sender.node);
      calls_.receive(connection, sender, std::move(*call), now);
    } else if (const auto* round_trips = std::get_if<strong::RoundTrips>(&message)) {
      placement_.note_round_trips(sender.node, *round_trips);
    } else {
      forwarder_.receive(connection, std::get<strong::CallAnswer>(std::move(message)), now);
    }
  }
}

void StrongKeys::send_heartbeats(Effects& effects, Now now) {
  const auto leadership = batches_.is_stopping() ? std::nullopt : consensus_.leadership();
  if (leadership == announced_ && now.monotonic_us < next_heartbeat_us_) {
    return;
  }
  next_heartbeat_us_ = (now.monotonic_us / strong_heartbeat_us + 1) * strong_heartbeat_us;
  if (std::exchange(announced_, leadership) != leadership) {
    announced_us_ = now.monotonic_us;
    pending_.report(Severity::info, leadership ? "this node leads the strong keys, in term " +
                                                     std::to_string(leadership->term)
                                               : "this node no longer leads the strong keys");
  }
  const bool is_eligible = consensus_.succession().is_eligible();
  if (!is_eligible) {
    links_.send_to_all(strong::Ineligible{});
  }
  if (leadership) {
    const bool is_stalled =
        !is_eligible ||
        (!batches_.is_idle() && now.monotonic_us >= batches_.opened_us() + strong_timeout_us);
    links_.send_to_all(
        strong::Announcement{*leadership, batches_.figures().recent_commit_us, is_stalled});
  }
  const bool abstains = !consensus_.abstention().empty();
  if (auto confirmation = administration_.confirmation(abstains);
      confirmation && forwarder_.leader()) {
    links_.send(forwarder_.leader()->connection, std::move(*confirmation));
  }
  effects.sync_soon = effects.sync_soon || !group_.durable().covers(group_.strong().settings_dot());
}

void StrongKeys::place_leader(Now now) {
  if (batches_.is_idle()) {
    consensus_.hand_over_as_planned(now);
  }
  if (now.monotonic_us < next_placement_us_) {
    return;
  }
  next_placement_us_ = now.monotonic_us + second_us;
  const strong::Settings& settings = *group_.strong().settings();
  const bool is_enabled = group_.strong().mark().follows_callers;
  if (is_enabled && settings.is_voter(group_.self().node) && forwarder_.leader()) {
    strong::RoundTrips report;
    for (const Link* link : replicator_.links()) {
      if (const auto us = link->timing.round_trip.min_us()) {
        report.members.push_back({link->node, *us});
      }
    }
    links_.send(forwarder_.leader()->connection, std::move(report));
  }
  const std::vector<std::uint64_t> candidates = administration_.possible_leaders();
  if (const auto better =
          placement_.choose({is_enabled, leads(), settings.voters, candidates}, now)) {
    pending_.report(Severity::info, "this node hands the strong keys over to " +
                                        replicator_.link_to(*better)->name +
                                        ", which is nearer to the callers");
    consensus_.plan_handover(*better, now);
  }
}

// A node that starts continues the clock of S from the last mark, so this bounds its error. No
// other node keeps the time for a sole voter. It begins with short intervals, so that TTLs end even
// if it crashes again and again.
std::uint64_t StrongKeys::idle_mark_us() const {
  constexpr std::uint64_t max_us = 10 * second_us;
  const std::uint64_t led_us = batches_.opened_us() - std::min(batches_.opened_us(), announced_us_);
  return group_.strong().settings()->voters.size() > 1 ? max_us
                                                       : std::clamp(led_us, second_us, max_us);
}

// The batch that these open stays open until the next tick, so that Redis clients get a share.
void StrongKeys::run_own_requests(Now now) {
  if (!batches_.can_run()) {
    return;
  }
  administration_.act_on_confirmations(now);
  // Callers of the last leader wait for the first mark of this one.
  if (group_.strong().mark().leadership != consensus_.leadership() || group_.plan_awaits_batch() ||
      now.monotonic_us >= batches_.opened_us() + idle_mark_us()) {
    (void)batches_.run([](Transaction&) {}, now);
  }
  while (expiry_.has_strong_due() && batches_.can_run()) {
    (void)batches_.run([&](Transaction& transaction) { expiry_.expire_strong(transaction); }, now);
  }
  while (removals_.has_strong_work() && batches_.can_run()) {
    (void)batches_.run([&](Transaction& batch) { removals_.collect_strong(batch); }, now);
  }
  auto& calls = calls_.of_native();
  for (std::size_t left = std::min(calls.size(), native_calls_per_batch);
       left > 0 && batches_.can_run(); --left) {
    auto answer = run_native(std::get<wire::Request>(calls.front().call.body), now);
    if (!answer) {
      return;
    }
    batches_.answer(calls.front().caller, std::move(*answer));
    calls.pop_front();
  }
}

// ---------------------------------------------------------------- the end

void StrongKeys::stop(Now now) {
  // The next process continues the clock of S from this mark.
  if (group_.strong().settings() != nullptr && batches_.can_run() && !mutant("no_mark_at_stop")) {
    (void)batches_.run([](Transaction&) {}, now);
  }
  batches_.stop();
  stopped_us_ = now.monotonic_us;
}

bool StrongKeys::may_disconnect(Now now) {
  const strong::Settings* const settings = group_.strong().settings();
  // Clients that are blocked at this leader are sent back between two ticks.
  constexpr std::uint64_t min_us = 10'000;
  const std::uint64_t passed_us = now.monotonic_us - stopped_us_;
  const bool is_busy = settings != nullptr &&
                       (passed_us < min_us || !batches_.is_idle() || forwarder_.awaits_answers() ||
                        (leads() && settings->voters.size() > 1 && !mutant("leader_just_stops")));
  pending_.wake_at(now.monotonic_us + min_us);
  return (!is_busy || passed_us >= second_us) && !forwarder_.awaits_element();
}

// ---------------------------------------------------------------- status

std::optional<StrongView> StrongKeys::view(Now now) const {
  const strong::Settings* const settings = group_.strong().settings();
  if (settings == nullptr) {
    return std::nullopt;
  }
  const auto name_of = [&](std::uint64_t node) {
    const wire::Member* member = replicator_.members().find(node);
    return member != nullptr ? member->name : std::to_string(node);
  };
  StrongView view;
  for (const std::uint64_t node : settings->voters) {
    view.voters.push_back(
        {node, name_of(node), node == group_.self().node || replicator_.link_to(node) != nullptr});
  }
  std::ranges::sort(view.voters, {}, &StrongView::Voter::name);
  view.rules = settings->rules;
  view.obstacle = settings->has_pending_rule() ? administration_.obstacle() : "";
  if (const auto& leader = forwarder_.leader()) {
    view.leader = name_of(leader->node);
    view.is_stalled = leader->announcement.is_stalled;
    view.term = leader->announcement.leadership.term;
    view.recent_commit_us = leader->announcement.commit_us;
  }
  view.leads = leads();
  view.follows_callers = group_.strong().mark().follows_callers;
  view.without_leader_us = forwarder_.without_leader_us(now);
  view.abstention = consensus_.abstention();
  view.commits = batches_.figures().commits;
  view.commit_us = batches_.figures().commit_us;
  view.calls_answered = forwarder_.figures().answered;
  view.calls_refused = forwarder_.figures().refused;
  view.calls_unknown = forwarder_.figures().unknown;
  return view;
}

}  // namespace starling::replica
