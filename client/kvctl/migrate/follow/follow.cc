#include "client/kvctl/migrate/follow/follow.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/migrate/follow/follow_report.h"
#include "client/kvctl/migrate/follow/followed_server.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using migration::ClusterMap;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

std::atomic<bool> stop_asked = false;  // by a signal, or by a follower that has failed

// The first signal ends the import in good order, the second one at once.
class StopSignals {
 public:
  StopSignals() {
    stop_asked = false;
    struct sigaction action{};
    action.sa_handler = [](int) { stop_asked = true; };
    action.sa_flags = static_cast<int>(SA_RESETHAND | SA_RESTART);
    (void)sigaction(SIGINT, &action, &interrupt_);
    (void)sigaction(SIGTERM, &action, &terminate_);
  }
  ~StopSignals() {
    (void)sigaction(SIGINT, &interrupt_, nullptr);
    (void)sigaction(SIGTERM, &terminate_, nullptr);
  }
  StopSignals(const StopSignals&) = delete;
  StopSignals& operator=(const StopSignals&) = delete;

 private:
  struct sigaction interrupt_{};
  struct sigaction terminate_{};
};

// Follows the servers for the keys of one shard, the only one of `options`.
class Follower {
 public:
  using Ended = FollowedServer::Ended;

  Follower(const Invocation& call, const ImportOptions& options,
           const migration::RedisServer& server, std::optional<migration::RedisCluster> cluster,
           FollowReport& report, std::size_t shard)
      : server_(server),
        cluster_(std::move(cluster)),
        is_fresh_(call.has("--fresh")),
        until_caught_up_(call.has("--until-caught-up")),
        report_(report),
        shard_(shard),
        lease_(options.shards->front().session, options.selection.name()),
        context_{.session = options.shards->front().session,
                 .options = options,
                 .notify = [this](const std::string& what) { report_.notify(shard_, what); },
                 .is_stopped = [] { return stop_asked.load(); },
                 .copied = [this](std::uint64_t keys) { report_.show_copy(shard_, keys); },
                 .apply_earlier_changes =
                     [this](const std::string& name) {
                       for (const auto& one : servers_) {
                         if (one->name() != name) {
                           one->settle();
                         }
                       }
                     },
                 .lease = lease_} {}

  void run() {
    Ended ended = begin();
    while (!ended && !is_done()) {
      ended = round();
      ended = ended ? ended : give_up();
      if (!ended && cluster_ && is_done()) {
        ended = watch_cluster();  // a last look
      }
    }
    if (ended && context_.holders && context_.holders->has_doubts()) {
      ended->advice =
          "keys whose slots have moved may be wrong here; run the command again with --fresh";
    }
    for (const auto& server : servers_) {
      ended = ended ? ended : server->save();
    }
    FollowState last = ended ? FollowState() : state();
    last.left_out.add(unread_);
    report_.end(shard_, std::move(last), ended);
    if (ended) {
      stop_asked = true;
    }
  }

 private:
  Ended begin() {
    std::vector<migration::RedisServer> servers{server_};
    if (cluster_) {
      if (auto ended = await_masters()) {
        return ended;
      }
      context_.notify(
          "warning: a cluster does not replicate PUBLISH; move subscribers together with the "
          "writers");
      servers.clear();
      for (const std::string& master : map_.masters()) {
        servers.push_back(cluster_->server_at(master));
      }
      context_.holders = std::make_unique<migration::KeyHolders>([this] {
        check_slots();
        return map_;
      });
    }
    Ended ended;
    for (migration::RedisServer& server : servers) {
      servers_.push_back(std::make_unique<FollowedServer>(context_, std::move(server)));
      ended = ended ? ended : servers_.back()->start(is_fresh_);
    }
    for (const auto& server : servers_) {
      ended = ended || !cluster_ ? ended : server->await_copy();
    }
    if (ended) {
      return ended;  // a server that could not be reached has no stream
    }
    if (context_.holders) {
      check_slots();
      context_.holders->begin(map_, std::ranges::any_of(servers_, [](const auto& server) {
                                return server->is_resumed();
                              }));
      watched_map_ = map_;
    }
    for (const auto& server : servers_) {
      ended = ended ? ended : server->load(false);
    }
    if (!ended) {
      const std::uint64_t keys = state().keys;
      context_.notify(keys == 0 ? "following the changes"
                                : fmt::format("copied {} keys; following the changes", keys));
    }
    return ended;
  }

  // A replica may be about to take the place of a dead master.
  Ended await_masters() {
    const auto end = Clock::now() + context_.options.loader.retry_for;
    for (bool is_first = true;; is_first = false) {
      auto map = cluster_->map();
      if (map) {
        map_ = std::move(*map);
        return std::nullopt;
      }
      const std::string problem = "a master of the cluster does not answer: " + map.error().message;
      if (map.error().is_about_access() || stop_asked || Clock::now() > end) {
        return import_failure("import: " + problem,
                              "`redis-cli --cluster check` lists the masters; run the same command "
                              "again when all of them accept this user");
      }
      if (is_first) {
        context_.notify(problem + "; trying again");
      }
      std::this_thread::sleep_for(200ms);
    }
  }

  // Copies a server while others are followed already.
  static Ended copy_late(FollowedServer& server) {
    const Ended ended = server.start(true);
    return ended ? ended : server.load(true);
  }

  [[nodiscard]] bool has_no_slots(const FollowedServer& server) const {
    return cluster_ && std::ranges::find(map_.owners, server.name()) == map_.owners.end();
  }
  [[nodiscard]] bool has_given_slots_away(const FollowedServer& server) {
    if (cluster_) {
      check_slots();
    }
    return has_no_slots(server);
  }

  // A master that has given its last slot away becomes a replica or is shut down. Both end its
  // stream.
  Ended retire_masters() {
    const auto found = std::ranges::find_if(servers_, [this](const auto& server) {
      return !server->is_connected() && has_no_slots(*server);
    });
    if (found == servers_.end()) {
      return std::nullopt;
    }
    context_.notify((*found)->address() + " has no slots any more");
    Ended ended = (*found)->retire();
    add_counts(retired_, **found);
    servers_.erase(found);
    has_goal_ = false;
    return ended;
  }

  Ended round() {
    if (auto lost = lease_.lost()) {
      return lost;
    }
    if (auto ended = retire_masters()) {
      return ended;
    }
    bool is_idle = true;
    for (const auto& server : servers_) {
      const std::uint64_t before = server->changes();
      const auto timeout = servers_.size() == 1 || is_idle_ ? 5ms : 0ms;
      if (auto ended = server->apply(timeout)) {
        return ended;
      }
      is_idle = is_idle && server->changes() == before;
      if (server->needs_copy() && !has_given_slots_away(*server)) {
        context_.notify(
            "the server's backlog no longer has the missed changes; copying everything again");
        if (auto ended = copy_late(*server)) {
          return ended;
        }
        context_.notify(fmt::format("copied {} keys; following the changes", server->keys()));
        has_goal_ = false;
      }
    }
    is_idle_ = is_idle;
    return watch();
  }

  // Asks the servers how far they are, for the progress and for the end.
  Ended watch() {
    const bool ends = (until_caught_up_ || stop_asked) && !has_goal_;
    const auto now = Clock::now();
    if (now - looked_ < (ends ? 50ms : 1s)) {
      return std::nullopt;
    }
    looked_ = now;
    bool has_goals = true;
    for (const auto& server : servers_) {
      has_goals = (ends ? server->set_goal() : server->look()) && has_goals;
      if (ends && server->is_unresponsive()) {
        return server->incomplete();
      }
    }
    has_goal_ = has_goal_ || (ends && has_goals);
    FollowState current = state();
    if (auto failure = strict_failure(context_.options, current.left_out)) {
      return failure;
    }
    report_.show_changes(shard_, std::move(current));
    return cluster_ ? watch_cluster() : std::nullopt;
  }

  // After a signal nobody waits for a server that sends nothing more, or for the retries of a lost
  // connection.
  Ended give_up() {
    std::uint64_t received = 0;
    for (const auto& server : servers_) {
      received += server->received();
    }
    const auto now = Clock::now();
    if (!stop_asked || std::exchange(received_, received) != received) {
      silent_since_ = now;
      return std::nullopt;
    }
    for (const auto& server : servers_) {
      if (server->waits_for_bytes() && now - silent_since_ > (server->is_connected() ? 5s : 2s)) {
        return server->incomplete();
      }
    }
    return std::nullopt;
  }

  // Follows masters that have joined. While slots move, the end has to wait: the old master of a
  // key may have deleted it, and the new one not yet sent it.
  Ended watch_cluster() {
    check_slots();
    const ClusterMap before = std::exchange(watched_map_, map_);
    const bool rests = map_.fingerprint == before.fingerprint && map_.owners == before.owners &&
                       before.moves.empty() && map_.moves.empty();
    looks_at_rest_ = rests ? looks_at_rest_ + 1 : 0;
    if (has_goal_ && !rests) {
      has_goal_ = false;
      if (!std::exchange(waits_for_slots_, true)) {
        context_.notify(
            "slots of the cluster are moving; the import ends when they stop. If they do not, "
            "`redis-cli --cluster check` names them");
      }
    }
    if (!returned_.empty()) {
      return import_failure("import: " + returned_ + " has come back with other slots",
                            "run the same command again");
    }
    for (const std::string& master : map_.masters()) {
      if (!has_name(master)) {
        for (const auto& server : servers_) {  // their changes are older than the copy
          if (auto ended = server->catch_up()) {
            return ended;
          }
        }
        servers_.push_back(std::make_unique<FollowedServer>(context_, cluster_->server_at(master)));
        if (auto ended = copy_late(*servers_.back())) {
          return ended;
        }
        context_.notify("following " + master + ", too");
      }
    }
    // `is_caught_up` is about the look before this one, so the slots must have rested since the
    // look before that. A goal is set while they rest.
    if (is_done() || (looks_at_rest_ >= 2 && is_caught_up())) {
      return settle_slots();
    }
    return std::nullopt;
  }

  // All streams have been read beyond the last move of a slot.
  Ended settle_slots() {
    auto doubtful = context_.holders->settle(watched_map_);
    Ended ended;
    for (const auto& server : servers_) {
      if (const auto keys = doubtful.find(server->name()); keys != doubtful.end() && !ended) {
        if (constexpr std::size_t many = 1000; keys->second.size() >= many) {
          context_.notify(fmt::format("reading {} keys again whose slots have moved to {}",
                                      keys->second.size(), server->address()));
        }
        context_.apply_earlier_changes(server->name());
        ended = server->read_moved_keys(keys->second);
      }
    }
    unread_ = {};
    for (const auto& [master, keys] : doubtful) {  // the masters disagree about their slots
      for (const migration::KeyName& key : keys) {
        context_.holders->doubt(key);
        unread_.note(std::string(migration::doubtful_after_move) + ", and no master gives it out",
                     key.key);
      }
    }
    return ended;
  }

  void check_slots() {
    if (auto map = cluster_->map(); map && follow_promotions(*map)) {
      map_ = std::move(*map);
    }
  }

  // If a replica takes the place of a master, the server keeps its name, because the keys and the
  // stream are the same. Returns false if a new master does not answer.
  bool follow_promotions(ClusterMap& map) {
    std::map<std::string, std::string> names;
    for (const std::string& master : map.masters()) {
      const auto server = server_of(master, map);
      if (!server) {
        return false;
      }
      if (*server == nullptr) {
        returned_ = has_name(master) ? master : returned_;
        continue;
      }
      names[master] = (*server)->name();
      if ((*server)->address() != master) {
        context_.notify(master + " has replaced " + (*server)->address());
        (*server)->move_to(cluster_->server_at(master));
      }
    }
    map.rename(names);
    return true;
  }

  // The server whose changes this master writes; nullptr: a master that we do not follow yet. A
  // replica that was promoted knows the stream of its old master, another new master does not.
  [[nodiscard]] migration::RedisResult<FollowedServer*> server_of(const std::string& master,
                                                                  const ClusterMap& map) {
    const auto find = [&](const auto& is_it) {
      const auto found = std::ranges::find_if(servers_, is_it);
      return found == servers_.end() ? nullptr : found->get();
    };
    if (auto* const same = find([&](const auto& one) { return one->address() == master; })) {
      return same;
    }
    const auto slot =
        static_cast<std::size_t>(std::ranges::find(map.owners, master) - map.owners.begin());
    auto* const before = find([&](const auto& one) { return one->name() == map_.owners[slot]; });
    if (before == nullptr) {
      return nullptr;
    }
    const auto redis = cluster_->node(master);
    const auto info =
        TRY(redis ? (*redis)->call({"INFO", "replication"})
                  : migration::RedisResult<migration::RedisReply>(std::unexpect, redis.error()));
    return info.text.contains(before->stream()) ? before : nullptr;
  }
  [[nodiscard]] bool has_name(const std::string& master) const {
    return std::ranges::any_of(servers_, [&](const auto& one) { return one->name() == master; });
  }

  [[nodiscard]] bool is_caught_up() const {
    return std::ranges::all_of(servers_, [](const auto& server) { return server->is_caught_up(); });
  }
  [[nodiscard]] bool is_done() const {
    return has_goal_ &&
           std::ranges::all_of(servers_, [](const auto& server) { return server->is_done(); });
  }
  [[nodiscard]] FollowState state() const {
    FollowState state = retired_;
    state.is_caught_up = is_caught_up();
    for (const auto& server : servers_) {
      add_counts(state, *server);
      state.bytes_behind += server->bytes_behind();
      state.is_connected = state.is_connected && server->is_connected();
      state.misses_keys = state.misses_keys || !server->missing().empty();
    }
    return state;
  }
  static void add_counts(FollowState& state, const FollowedServer& server) {
    state.keys += server.keys();
    state.changes += server.changes();
    state.left_out.add(server.left_out());
  }

  const migration::RedisServer& server_;
  std::optional<migration::RedisCluster> cluster_;
  bool is_fresh_;
  bool until_caught_up_;
  FollowReport& report_;
  std::size_t shard_;
  FollowLease lease_;
  FollowContext context_;
  ClusterMap map_;             // with the names of the servers
  ClusterMap watched_map_;     // as `watch_cluster` saw it last
  FollowState retired_;        // of the masters that are followed no more
  migration::LeftOut unread_;  // by the last `settle_slots`
  std::string returned_;       // a master that has failed before, and has other slots now
  std::vector<std::unique_ptr<FollowedServer>> servers_;
  Clock::time_point looked_{};
  std::uint64_t received_ = 0;        // bytes of all servers
  Clock::time_point silent_since_{};  // after a signal
  std::uint64_t looks_at_rest_ = 0;   // in a row, at which no slot has moved
  bool has_goal_ = false;
  bool is_idle_ = false;
  bool waits_for_slots_ = false;
};

}  // namespace

// The shards have resume points of their own, so each is a replica of its own, on its own thread.
int follow_redis(const Globals& globals, const Invocation& call, const ImportOptions& options,
                 const migration::RedisServer& server,
                 const std::optional<migration::RedisCluster>& cluster) {
  const StopSignals signals;
  FollowReport report(globals, options);
  std::vector<std::jthread> followers;
  for (const Shard& shard : *options.shards) {
    followers.emplace_back([&, index = followers.size()] {
      const ImportOptions own{options.selection.within(shard.session.slots()), options.loader,
                              std::make_shared<Shards>(single_shard(shard.session))};
      Follower(call, own, server, cluster ? std::optional(cluster->unconnected()) : std::nullopt,
               report, index)
          .run();
    });
  }
  followers.clear();
  return report.finish();
}

}  // namespace starling::cli
