// Sends each call of a client to the shard that owns its keys.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>

#include "client/src/router.h"
#include "client/src/routing.h"

namespace starling {

// All calls go to Options::endpoints until an answer or a token names a shard. The dispatcher then
// asks for the routes, and keeps a Router for each shard that it uses. No call waits for a shard
// that it was not sent to.
// Strand: its own. Every public function may be called from any thread.
class Dispatcher : public std::enable_shared_from_this<Dispatcher> {
 public:
  static std::shared_ptr<Dispatcher> start(const asio::any_io_executor& executor, Options options);
  // A dispatcher with the same options and session, and with connections of its own. It begins at
  // the node that this one uses.
  [[nodiscard]] std::shared_ptr<Dispatcher> sibling(const asio::any_io_executor& executor) const;

  void submit(std::vector<Command> commands, const CallOptions& options, Engine::Handler handler);
  void close();
  // Gets a stop request at `close`.
  [[nodiscard]] std::stop_token closing() const { return closing_.get_token(); }

  // A sibling within this strand, for a call that occupies its connection. Only on the strand.
  [[nodiscard]] std::shared_ptr<Dispatcher> take_spare();
  void keep_spare(std::shared_ptr<Dispatcher> spare);
  // Siblings within this strand that close with this dispatcher. Only on the strand.
  // A Redis session serves one database, because a node may refuse the SELECT that leaves it.
  [[nodiscard]] std::shared_ptr<Dispatcher> for_database(std::uint8_t db);
  // Answers to other calls would hide that a node does not answer the renewals of locks.
  [[nodiscard]] std::shared_ptr<Dispatcher> for_renewals();
  // Reaches only this node, and has no session. It closes with this dispatcher, too.
  [[nodiscard]] std::shared_ptr<Dispatcher> for_node(const std::string& address);

  [[nodiscard]] std::string token() const;
  Result<void> join_token(std::string_view bytes);
  void reset_session();
  [[nodiscard]] std::string connected_to() const;
  [[nodiscard]] ClientStatus status() const;
  [[nodiscard]] const Options& options() const { return options_; }
  [[nodiscard]] const Engine::Strand& strand() const { return strand_; }
  // A copy of the session, which all siblings share.
  [[nodiscard]] SessionTokens tokens() const;

 private:
  using Clock = Engine::Clock;
  using Call = Engine::Call;

  // The nodes of one shard, or those of Options::endpoints.
  struct Target {
    std::shared_ptr<Router> router;
    // These wait for the routes. Later calls queue behind them, so a pipeline keeps its order.
    std::vector<Call> held;
    std::size_t held_bytes = 0;
    bool awaits_routes = false;
  };
  using TargetPtr = std::shared_ptr<Target>;
  using Then = std::move_only_function<void(Dispatcher&, Result<Reply>)>;

  Dispatcher(const asio::any_io_executor& executor, Options options,
             std::shared_ptr<ClientState> state);
  [[nodiscard]] std::shared_ptr<Dispatcher> sibling(const asio::any_io_executor& executor,
                                                    Options options) const;

  // A call.
  void dispatch(Call call);
  [[nodiscard]] Result<TargetPtr> target_of(const Call& call);
  [[nodiscard]] Result<TargetPtr> owner_of(shard::Slot slot);
  [[nodiscard]] TargetPtr make_target(const shard::Claim& claim, Options options);
  void redirect(const TargetPtr& from, Call call, Error error);
  void hold(const TargetPtr& target, Call call);
  void ask_for_held(const TargetPtr& target);
  void schedule_tick();
  void tick();
  [[nodiscard]] std::vector<TargetPtr> targets() const;

  // The routes.
  [[nodiscard]] Call new_call(const CallOptions& options) const;
  void ask(Target& target, Call call, Then then);
  void ask_routes(Target& target, const CallOptions& options, Then then);
  void refresh_if_due(Target& used, Clock::time_point now);
  void adopt(const shard::Routes& told);
  [[nodiscard]] bool update_endpoints(shard::ShardId id, Target& target);
  [[nodiscard]] std::size_t unknown_shards() const;
  [[nodiscard]] bool is_routing() const;

  // A scan.
  [[nodiscard]] bool is_scan(const Call& call) const;
  void scan(const TargetPtr& target, Call call);
  void confirm_page(Target& target, Call call, ScanPosition position, Reply page);

  const Options options_;
  Engine::Strand strand_;
  asio::steady_timer tick_timer_;
  std::shared_ptr<ClientState> state_;
  const bool has_valid_token_;  // false if Options::token is corrupt

  TargetPtr seed_;                              // Options::endpoints
  std::map<shard::ShardId, TargetPtr> shards_;  // changes need ClientState::mutex
  std::vector<TargetPtr> retired_;              // they wait for answers to writes
  shard::Routes routes_;
  std::size_t explained_shards_ = 0;  // `unknown_shards` at the time of `routes_`
  Clock::time_point refreshed_at_;
  std::size_t refreshes_ = 0;
  bool is_ticking_ = false;
  bool closed_ = false;
  std::stop_source closing_;
  std::vector<std::shared_ptr<Dispatcher>> spares_;  // idle ones
  std::map<std::uint8_t, std::shared_ptr<Dispatcher>> databases_;
  std::shared_ptr<Dispatcher> renewals_;
  std::map<std::string, std::shared_ptr<Dispatcher>> nodes_;
};

}  // namespace starling
