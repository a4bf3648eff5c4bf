#include "client/kvctl/follow/follow.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <expected>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/follow/followed_server.h"
#include "client/kvctl/load/import_messages.h"

namespace starling::cli {
namespace {

using migration::ClusterMap;
using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

volatile std::sig_atomic_t stop_asked = 0;

// The first signal ends the import in good order, the second one at once.
class StopSignals {
 public:
  StopSignals() {
    stop_asked = 0;
    struct sigaction action{};
    action.sa_handler = [](int) { stop_asked = 1; };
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

class Follower {
 public:
  using Ended = FollowedServer::Ended;

  Follower(Session& session, const Invocation& call, const ImportOptions& options,
           const migration::RedisServer& server, std::optional<migration::RedisCluster>& cluster)
      : server_(server),
        cluster_(cluster),
        is_fresh_(call.has("--fresh")),
        until_caught_up_(call.has("--until-caught-up")),
        lease_(session, options.selection.name()),
        context_{.session = session,
                 .options = options,
                 .notify =
                     [this](const std::string& what) {
                       progress_.clear();
                       print_import_note(what);
                     },
                 .is_stopped = [] { return stop_asked != 0; },
                 .copied = [this](std::uint64_t keys) { progress_.show(keys, keys, "full copy"); },
                 .apply_earlier_changes =
                     [this](const std::string& name) {
                       for (const auto& one : servers_) {
                         if (one->name() != name) {
                           one->settle();
                         }
                       }
                     },
                 .lease = lease_} {}

  int run() {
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
    progress_.clear();
    return ended ? fail(context_.session.globals(), *ended) : summary();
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
      context_.notify(keys() == 0 ? "following the changes"
                                  : fmt::format("copied {} keys; following the changes", keys()));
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
      if (map.error().is_about_access() || stop_asked != 0 || Clock::now() > end) {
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
    retired_.keys += (*found)->keys();
    retired_.left_out.add((*found)->left_out());
    retired_changes_ += (*found)->changes();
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
    const bool ends = (until_caught_up_ || stop_asked != 0) && !has_goal_;
    const auto now = Clock::now();
    if (now - looked_ < (ends ? 50ms : 1s)) {
      return std::nullopt;
    }
    looked_ = now;
    std::uint64_t behind = 0;
    bool has_goals = true;
    for (const auto& server : servers_) {
      has_goals = (ends ? server->set_goal() : server->look()) && has_goals;
      if (ends && server->is_unresponsive()) {
        return server->incomplete();
      }
      behind += server->bytes_behind();
    }
    has_goal_ = has_goal_ || (ends && has_goals);
    const migration::LeftOut losses = left_out();
    if (auto failure = strict_failure(context_.options, losses)) {
      return failure;
    }
    report_new_kinds(losses);
    if (is_caught_up() && !std::exchange(caught_up_, true)) {
      context_.notify(fmt::format(
          "caught up{}; stop the writers of the old server, and then this command with Ctrl-C",
          losses.empty() ? "" : ", except for the data listed above"));
    }
    progress_.show(changes(), changes(),
                   !is_connected() ? "changes; no connection"
                   : behind == 0   ? "changes; up to date"
                                   : "changes; " + human_bytes(behind) + " behind");
    return cluster_ ? watch_cluster() : std::nullopt;
  }

  // The operator has to know of a loss before the switch. The summary has the numbers.
  void report_new_kinds(const migration::LeftOut& losses) {
    for (const auto& [what, kind] : losses.kinds()) {
      if (reported_kinds_.insert(what).second) {
        context_.notify("warning: leaving out: " + what +
                        (kind.examples.empty() ? "" : ": \"" + kind.examples.front() + '"'));
      }
    }
  }

  // After a signal nobody waits for a server that sends nothing more, or for the retries of a lost
  // connection.
  Ended give_up() {
    std::uint64_t received = 0;
    for (const auto& server : servers_) {
      received += server->received();
    }
    const auto now = Clock::now();
    if (stop_asked == 0 || std::exchange(received_, received) != received) {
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
                                                                  const ClusterMap& map) const {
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
        redis ? (*redis)->call({"INFO", "replication"})
              : migration::RedisResult<migration::RedisReply>(std::unexpect, redis.error());
    if (!info) {
      return std::unexpected(info.error());
    }
    return info->text.contains(before->stream()) ? before : nullptr;
  }
  [[nodiscard]] bool has_name(const std::string& master) const {
    return std::ranges::any_of(servers_, [&](const auto& one) { return one->name() == master; });
  }

  [[nodiscard]] bool is_connected() const {
    return std::ranges::all_of(servers_, [](const auto& server) { return server->is_connected(); });
  }
  [[nodiscard]] bool is_caught_up() const {
    return std::ranges::all_of(servers_, [](const auto& server) { return server->is_caught_up(); });
  }
  [[nodiscard]] bool is_done() const {
    return has_goal_ &&
           std::ranges::all_of(servers_, [](const auto& server) { return server->is_done(); });
  }
  [[nodiscard]] std::uint64_t keys() const {
    std::uint64_t keys = retired_.keys;
    for (const auto& server : servers_) {
      keys += server->keys();
    }
    return keys;
  }
  [[nodiscard]] std::uint64_t changes() const {
    std::uint64_t changes = retired_changes_;
    for (const auto& server : servers_) {
      changes += server->changes();
    }
    return changes;
  }

  [[nodiscard]] migration::LeftOut left_out() const {
    migration::LeftOut all = retired_.left_out;
    for (const auto& server : servers_) {
      all.add(server->left_out());
    }
    return all;
  }

  int summary() {
    migration::LeftOut left_out = this->left_out();
    left_out.add(unread_);
    if (const auto failure = strict_failure(context_.options, left_out)) {
      return fail(context_.session.globals(), *failure);
    }
    const bool is_missing = std::ranges::any_of(
        servers_, [](const auto& server) { return !server->missing().empty(); });
    if (!context_.session.globals().json) {
      fmt::print(stderr, "followed {} changes; {}\n", changes(),
                 is_missing ? "but some keys of the source are not here"
                 : left_out.empty()
                     ? "all that the source had is here"
                     : "all that the source had is here, except for the data listed below");
    }
    return report(context_.session.globals(), {.keys = keys(), .left_out = std::move(left_out)});
  }

  const migration::RedisServer& server_;
  std::optional<migration::RedisCluster>& cluster_;
  bool is_fresh_;
  bool until_caught_up_;
  Progress progress_{0, Progress::Unit::keys};
  FollowLease lease_;
  FollowContext context_;
  ClusterMap map_;          // with the names of the servers
  ClusterMap watched_map_;  // as `watch_cluster` saw it last
  Summary retired_;         // of the masters that are followed no more
  std::uint64_t retired_changes_ = 0;
  migration::LeftOut unread_;  // by the last `settle_slots`
  std::string returned_;       // a master that has failed before, and has other slots now
  std::vector<std::unique_ptr<FollowedServer>> servers_;
  std::set<std::string> reported_kinds_;  // of data that is left out
  Clock::time_point looked_{};
  std::uint64_t received_ = 0;        // bytes of all servers
  Clock::time_point silent_since_{};  // after a signal
  std::uint64_t looks_at_rest_ = 0;   // in a row, at which no slot has moved
  bool has_goal_ = false;
  bool caught_up_ = false;
  bool is_idle_ = false;
  bool waits_for_slots_ = false;
};

}  // namespace

int follow_redis(Session& session, const Invocation& call, const ImportOptions& options,
                 const migration::RedisServer& server,
                 std::optional<migration::RedisCluster>& cluster) {
  const StopSignals signals;
  return Follower(session, call, options, server, cluster).run();
}

}  // namespace starling::cli
