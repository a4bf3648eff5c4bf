#include "tests/sim/world/cluster.h"

#include <algorithm>
#include <numeric>
#include <utility>

#include "tests/sim/base/describe.h"
#include "tests/sim/base/redis_command.h"

namespace starling::sim {
namespace {

using replica::Effects;
using replica::Now;

constexpr std::uint64_t birth_ms = 1'790'000'000'000;

}  // namespace

Cluster::Cluster(const Options& options)
    : random_(options.seed), trace_(options.keep_lines), talk_(options.seed) {}

Cluster::~Cluster() = default;

Now Cluster::now(const Node& node) const {
  const double wall = static_cast<double>(now_us()) / 1000.0 * node.clock.rate;
  return {now_us() + node.monotonic_offset_us,
          static_cast<std::uint64_t>(static_cast<std::int64_t>(birth_ms) + node.clock.skew_ms +
                                     static_cast<std::int64_t>(wall))};
}

// ---------------------------------------------------------------- nodes

std::size_t Cluster::add(replica::Config config, NodeClock clock) {
  auto node = std::make_unique<Node>();
  node->index = nodes_.size();
  node->config = std::move(config);
  node->clock = clock;
  judge_.added(node->index, node->config);
  nodes_.push_back(std::move(node));
  return nodes_.size() - 1;
}

std::size_t Cluster::find(const std::string& address) const {
  const auto node = std::ranges::find_if(
      nodes_, [&](const auto& one) { return one->config.peer_address == address; });
  return static_cast<std::size_t>(node - nodes_.begin());
}

replica::View Cluster::view(std::size_t node) const {
  return nodes_[node]->replica->view(now(*nodes_[node]));
}

void Cluster::start(std::size_t index) {
  Node& node = *nodes_[index];
  if (up(index) || failed()) {
    return;
  }
  ++node.lifetime;
  node.config.random_seed = random_.next();
  node.monotonic_offset_us = random_.between(1, 1000) * second;
  node.tick_pending = false;
  node.wake_us = 0;
  node.syncing = false;
  node.synced = 0;
  node.wanted = 0;
  node.paused_until_us = 0;
  node.last_sync_us = 0;
  node.appended = node.disk.bounds().last;
  node.duplicates = 0;
  node.dropped = 0;
  node.conflicts = UINT64_MAX;  // so that the next look reads its journal
  const Now then = now(node);
  judge_.clock(index, then.unix_ms);
  auto opened = replica::Replica::open(node.disk, node.config, then);
  if (!opened) {
    if (node.disk.dead()) {
      coverage_.hit("fault crash during a start");
      crash(node, node.crash_power);
    } else if (node.disk.damaged()) {
      note(name(index) + " does not start: " + opened.error().message);
    } else {
      judge_.complain("I3",
                      name(index) + " cannot open its own directory: " + opened.error().message);
    }
    return;
  }
  node.replica = std::move(*opened);
  node.redis = std::make_unique<RedisPort>(
      *node.replica,
      RedisPort::Shell{[this, &node] { return now(node); },
                       [this, &node](std::uint64_t delay_us) {
                         later(node, delay_us,
                               [this, &node] { feed(node.index, replica::TimerFired{}); });
                       }},
      in_turns, node.config.random_seed);
  talk_.started(index);
  const auto view = node.replica->view(then);
  note(name(index) + " starts at log position " + std::to_string(view.log_position) + ", state " +
       std::to_string(view.state_position) + ", V " + describe(view.applied));
  judge_.started(index, node.disk, view, now_us());
  schedule_tick(node);
}

void Cluster::kill(std::size_t node) {
  if (up(node)) {
    coverage_.hit("fault kill");
    crash(*nodes_[node], false);
  }
}

void Cluster::cut_power(std::size_t node) {
  if (up(node)) {
    coverage_.hit("fault power cut");
    crash(*nodes_[node], true);
  }
}

// Stops a node cleanly: it sends goodbyes, syncs the log and ends.
void Cluster::stop(std::size_t index) {
  if (!up(index)) {
    return;
  }
  coverage_.hit("fault graceful stop");
  note(name(index) + " is told to stop");
  feed(index, replica::StopRequested{});
  Node& node = *nodes_[index];
  later(node, 200 * ms, [this, &node] {
    if (sync(node)) {
      crash(node, false);
    }
  });
}

void Cluster::pause(std::size_t node, std::uint64_t for_us) {
  coverage_.hit("fault pause");
  note(name(node) + " is paused");
  nodes_[node]->paused_until_us = std::max(nodes_[node]->paused_until_us, now_us() + for_us);
}

void Cluster::restore(std::size_t index, std::unique_ptr<MemoryStore> backup) {
  note(name(index) + " is restored from a backup");
  nodes_[index]->disk.restore(std::move(backup));
  judge_.restored(index, nodes_[index]->disk);
}

void Cluster::wipe(std::size_t index) {
  Node& node = *nodes_[index];
  note(name(index) + " has lost its disk");
  node.disk.restore(std::make_unique<MemoryStore>());
  node.config.join.clear();  // join through any other node, because one of them may be new, too
  for (std::size_t other = 1; other < size(); ++other) {
    node.config.join.push_back(name((index + other) % size()) + ":7002");
  }
  judge_.added(index, node.config);
  judge_.restored(index, node.disk);
}

void Cluster::crash_at_step(std::size_t node, std::uint64_t steps, bool power) {
  nodes_[node]->crash_fuse.light(steps);
  nodes_[node]->crash_power = power;
}

void Cluster::keep_alive(std::size_t node) {
  nodes_[node]->crash_fuse.light(0);
  nodes_[node]->disk.revive();
}

bool Cluster::lives(Node& node) {
  if (failed() || node.replica == nullptr) {
    return false;
  }
  if (node.disk.dead()) {
    coverage_.hit("fault crash inside a disk write");
    crash(node, node.crash_power);
    return false;
  }
  if (node.crash_fuse.burns_down()) {
    coverage_.hit("fault crash between two effects");
    crash(node, node.crash_power);
    return false;
  }
  return true;
}

// A change of the disk fails if the simulated node dies in it. Any other failure is a bug.
bool Cluster::done(Node& node, const StoreResult<void>& change) {
  if (!change && !node.disk.dead()) {
    judge_.complain("R2.4", name(node.index) + ": " + change.error().message);
  }
  return lives(node);
}

void Cluster::crash(Node& node, bool power) {
  note(name(node.index) + (power ? " loses power" : " is killed"));
  // A due sync waits for the end of the running one and for the next tick.
  const std::uint64_t promise_us = second + 2 * sync_max_us + 50 * ms;
  judge_.crashed(node.index, {power, now_us(), node.config.sync, promise_us});
  if (works(node.index)) {
    coverage_.hit("fault crash within a long command");
  }
  node.redis.reset();
  node.replica.reset();
  node.crash_fuse.light(0);
  node.disk.revive();
  if (power) {
    node.disk.cut_power();
  }
  std::erase_if(waiting_, [&](const auto& w) { return w.second.node == node.index; });
  network.crashed(node.index, node.lifetime++, power);
  if (restart_within_us_ > 0) {
    after(1 + random_.below(restart_within_us_), [this, &node, lifetime = node.lifetime] {
      if (node.lifetime == lifetime) {
        start(node.index);
      }
    });
  }
}

// ---------------------------------------------------------------- the tick

void Cluster::feed(std::size_t index, replica::Input input) {
  Node& node = *nodes_[index];
  if (node.replica == nullptr || failed()) {
    return;
  }
  if (const std::uint64_t pause_us = pause_left_us(index); pause_us > 0) {
    later(node, pause_us, [this, index, held = std::make_shared<replica::Input>(std::move(input))] {
      feed(index, std::move(*held));
    });
    return;
  }
  const Now then = now(node);
  judge_.clock(index, then.unix_ms);
  node.replica->step(std::move(input), then);
  if (node.replica->tick_full()) {
    tick(node);
  } else {
    schedule_tick(node);
  }
}

// All input that arrives before the posted tick shares one record.
void Cluster::schedule_tick(Node& node) {
  if (node.tick_pending || node.replica == nullptr || !node.replica->wants_tick()) {
    return;
  }
  node.tick_pending = true;
  constexpr std::uint64_t within_us = 300;
  later(node, random_.below(within_us), [this, &node] {
    node.tick_pending = false;
    tick(node);
  });
}

void Cluster::tick(Node& node) {
  const Now then = now(node);
  judge_.clock(node.index, then.unix_ms);
  const auto answers = node.redis->take_answers();
  const ExpiryTime expiry{node.replica->expiry_ms(then), node.replica->deadline_offsets()};
  talk_.act(node.index, *node.replica);
  auto effects = node.replica->end_tick(then);
  judge_.ticked(node.index, {effects, answers, now_us(), then.unix_ms, expiry,
                             [&] { return node.replica->view(then); }});
  const std::uint64_t wake = effects.wake_at_us;
  if (!failed() && perform(node, effects, answers)) {
    sync_if_due(node);
    set_alarm(node, wake);
    constexpr std::uint64_t looks_every = 16;
    if (++node.ticks % looks_every == 0) {
      look(node);
    }
    node.redis->resume();
    if (!judge_.judges_data() && node.redis->has_answers()) {
      node.replica->step(replica::TimerFired{}, now(node));
    }
    ++talks_checked_;
    if (auto complaint = talk_.hear(node.index, *node.replica)) {
      judge_.complain("PUBLISH", std::move(*complaint), Talk::property);
    }
    schedule_tick(node);
  }
}

void Cluster::look(Node& node) {
  const auto view = node.replica->view(now(node));
  judge_.looked(node.index, view, node.config);
  const auto conflicts =
      std::accumulate(view.conflicts.begin(), view.conflicts.end(), std::uint64_t{0});
  if (std::exchange(node.conflicts, conflicts) != conflicts) {
    judge_.noted(node.index, node.replica->conflict_journal());
  }
  coverage_.hit("branch duplicate dropped",
                view.duplicates_dropped - std::exchange(node.duplicates, view.duplicates_dropped));
  coverage_.hit("branch entries dropped",
                view.runs_dropped - std::exchange(node.dropped, view.runs_dropped));
  coverage_.hit("branch entries held", view.held_bytes > 0 ? 1 : 0);
  coverage_.hit("branch marker active", view.range_tombstones > 0 ? 1 : 0);
}

// The order of the effects is part of the interface of the core.
bool Cluster::perform(Node& node, Effects& effects, const std::vector<RedisAnswer>& answers) {
  std::ranges::move(effects.traced, std::back_inserter(node.traced));
  if (!commit(node, effects) || !answer(node, effects, answers) || !talk(node, effects)) {
    return false;
  }
  begin_jobs(node, effects);
  return effects.install_state ? install_state(node) : lives(node);
}

bool Cluster::commit(Node& node, const Effects& effects) {
  if (!done(node, node.disk.raise_format(effects.format))) {
    return false;
  }
  for (const auto& fact : effects.facts) {
    if (!done(node, node.disk.put_fact(fact.name, fact.value))) {
      return false;
    }
  }
  if (effects.record) {
    if (!lives(node)) {
      return false;
    }
    const auto& [position, record] = *effects.record;
    const auto appended = node.disk.append(position, record);
    if (appended) {
      node.appended = position;
      trace_.mix(now_us(), node.index, roll_hash(position, record));
      judge_.committed(node.index, *effects.record);
    }
    if (!done(node, appended)) {
      return false;
    }
  }
  node.wanted = effects.sync_soon ? node.appended : node.wanted;
  return !effects.sync_first || sync(node);
}

bool Cluster::answer(Node& node, const Effects& effects, const std::vector<RedisAnswer>& answers) {
  for (const auto& event : effects.events) {
    note(name(node.index) + " says: " + event.text);
  }
  for (const auto& reply : effects.replies) {
    if (!deliver_reply(node, reply.id, reply.response)) {
      return false;
    }
  }
  for (const auto& reply : answers) {
    if (reply.is_part) {
      note(name(node.index) + " has written a part of what is under way");
    } else if (!deliver_reply(node, reply.id, reply.response)) {
      return false;
    }
  }
  return lives(node);
}

bool Cluster::deliver_reply(Node& node, replica::RequestId id, const wire::Response& response) {
  if (!lives(node)) {
    return false;
  }
  judge_.replied(node.index, response, now_us());
  const auto waiting = waiting_.find(id);
  if (waiting == waiting_.end()) {
    return true;  // the client has disconnected
  }
  std::string line = name(node.index) + " answers " + waiting->second.what + ":";
  for (const wire::Result& result : response.results) {
    line += " " + describe(result);
  }
  note(line + (response.repeated ? " (repeated)" : ""));
  const OnResponse done = std::move(waiting->second.done);
  const std::uint64_t lifetime = node.lifetime;
  waiting_.erase(waiting);
  if (done) {
    done(response);
  }
  return node.lifetime == lifetime;  // an operator may have replaced the node at once
}

bool Cluster::talk(Node& node, const Effects& effects) {
  judge_.sending(node.index, effects.sends, node.config);
  for (const auto& [connection, message] : effects.sends) {
    if (!lives(node)) {
      return false;
    }
    judge_.said(node.index, message);
    if (const auto* push = std::get_if<wire::Push>(&message);
        push != nullptr && push->answers_pull) {
      coverage_.hit("branch pull answered");
    } else if (std::holds_alternative<wire::PullNack>(message)) {
      coverage_.hit("branch pull refused below the floor");
    }
    network.send(node.index, connection, message);
    if (const auto bytes = network.unsent(connection)) {
      judge_.unsent(node.index, connection, *bytes);
    }
  }
  for (const auto& one : effects.dials) {
    const std::size_t to = find(one.address);
    const bool is_refused = separates_empty_nodes && to < size() && to != node.index && up(to) &&
                            !nodes_[to]->replica->has_joined() && !node.replica->has_joined();
    network.dial(node.index, is_refused ? size() : to, one.dial);
  }
  for (const auto& one : effects.closes) {
    network.close(node.index, one.connection);
  }
  return lives(node);
}

void Cluster::begin_jobs(Node& node, Effects& effects) {
  if (effects.checkpoint) {
    judge_.froze(node.index);
    run_checkpoint(node, std::move(effects.checkpoint));
  }
  for (auto& job : effects.snapshot_jobs) {
    run_cut_job(node, std::move(job));
  }
  for (const replica::RowFetch& fetch : effects.fetches) {
    later(node, random_.below(2 * ms),
          [this, &node, id = fetch.id] { feed(node.index, replica::RowsFetched{id}); });
  }
  if (effects.state_job) {
    run_state_job(node, std::move(effects.state_job));
  }
  if (effects.truncate_below) {
    const std::uint64_t below = *effects.truncate_below;
    judge_.truncating(node.index, below, node.replica->view(now(node)), node.disk);
    later(node, random_.below(20 * ms), [this, &node, below] {
      coverage_.hit("branch log truncated");
      done(node, node.disk.truncate(below));
    });
  }
}

void Cluster::set_alarm(Node& node, std::uint64_t core_wake_us) {
  std::uint64_t wake = core_wake_us - node.monotonic_offset_us;
  if (core_wake_us <= now(node).monotonic_us) {
    judge_.complain("liveness", name(node.index) +
                                    " waits, and wants to be woken at once: its processor would be "
                                    "busy until it need not wait any more");
    return;
  }
  if (node.config.sync == replica::SyncMode::everysec && !node.syncing &&
      node.synced < node.appended) {
    wake = std::min(wake, std::max(node.last_sync_us + second, now_us() + ms));
  }
  if (node.wake_us > now_us() && node.wake_us <= wake) {
    return;  // an earlier alarm is set, and will set the next one
  }
  node.wake_us = wake;
  later(node, wake - now_us(), [this, &node, wake] {
    if (node.wake_us == wake) {
      sync_if_due(node);
      feed(node.index, replica::TimerFired{});
    }
  });
}

// ---------------------------------------------------------------- clients

replica::RequestId Cluster::request(std::size_t index, wire::Request request, OnResponse done) {
  const replica::RequestId id = ++last_request_;
  std::string what;
  for (const wire::Command& command : request.commands) {
    what += (what.empty() ? "\"" : ", \"") + describe(command) + "\"";
  }
  note("client -> " + name(index) + ": " + what);
  judge_.requested(index, id, request, this->expiry(index));
  count_waiting(*nodes_[index], request);
  waiting_[id] = {index, now_us(), std::move(what), std::move(done)};
  if (!is_redis(request)) {
    std::string trace = request.trace ? request.trace->traceparent : std::string();
    feed(index, replica::ClientRequest{id, std::move(request), std::move(trace)});
    return id;
  }
  Node& node = *nodes_[index];
  judge_.clock(index, now(node).unix_ms);
  node.redis->ask(id, request);
  node.replica->tick_full() ? tick(node) : schedule_tick(node);
  return id;
}

std::vector<resp::Reply> Cluster::ask_at_once(std::size_t node, const std::vector<Words>& reads) {
  if (!up(node) || pause_left_us(node) > 0) {
    return {};
  }
  schedule_tick(*nodes_[node]);
  return nodes_[node]->redis->ask_at_once(reads);
}

void Cluster::give_up(std::size_t index, replica::RequestId id) {
  if (waiting_.erase(id) > 0 && up(index)) {
    coverage_.hit("client gone");
    if (nodes_[index]->redis->works_for(id)) {
      coverage_.hit("client gone within its long command");
    }
    nodes_[index]->redis->give_up(id);
    feed(index, replica::ClientGone{{id}});
  }
}

// Counts requests that wait for a key of a long command, at either port.
void Cluster::count_waiting(const Node& node, const wire::Request& request) {
  const replica::KeyLocks& locks = node.replica->locks();
  const bool waits =
      is_redis(request)
          ? node.redis->writes_locked_key(request)
          : locks.any() && std::ranges::any_of(request.commands, [&](const wire::Command& command) {
              return wire::is_write(command.code) &&
                     !locks.allows(command.db, command.key, replica::KeyLocks::Use::write);
            });
  if (waits) {
    coverage_.hit("branch write waits for a long command's key");
  }
}

void Cluster::count_waiting(const Node& node, const wire::PeerMessage& message) {
  const auto* push = std::get_if<wire::Push>(&message);
  if (node.replica == nullptr || push == nullptr || !judge_.judges_data() ||
      !node.replica->locks().any()) {
    return;
  }
  for (const Written* entry = judge_.history().beginning_at({push->run.origin, push->run.first});
       entry != nullptr && entry->last().n <= push->run.last;
       entry = judge_.history().beginning_at({push->run.origin, entry->last().n + 1})) {
    if (!node.replica->locks().allow(entry->entry)) {
      coverage_.hit("branch entry of a peer waits for a long command's key");
    }
  }
}

std::string Cluster::oldest_unanswered(std::uint64_t older_than_us) const {
  for (const auto& [id, waiting] : waiting_) {
    if (waiting.since_us + older_than_us < now_us()) {
      return name(waiting.node) + " has not answered " + waiting.what + " for " +
             std::to_string((now_us() - waiting.since_us) / second) + " s";
    }
  }
  return {};
}

}  // namespace starling::sim
