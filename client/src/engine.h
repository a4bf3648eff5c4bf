// The engine behind Client and AsyncClient: one connection, with many requests in flight.
#pragma once

#include <atomic>
#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <random>
#include <set>
#include <stop_token>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <asio/any_io_executor.hpp>
#include <asio/awaitable.hpp>
#include <asio/ip/tcp.hpp>
#include <asio/steady_timer.hpp>
#include <asio/strand.hpp>
#include <starling/command.h>
#include <starling/options.h>

#include "client/src/endpoints.h"
#include "client/src/session_tokens.h"
#include "common/tls/channel.h"
#include "wire/frame.h"
#include "wire/messages.h"

namespace starling {

inline constexpr std::string_view default_port = "7001";  // of an address that names none

// Between two rounds of failed attempts.
inline constexpr std::chrono::seconds longest_round_pause{2};

// False for an address that a node can listen on but no client can connect to, such as 0.0.0.0.
[[nodiscard]] bool is_callable(const std::string& address);

[[nodiscard]] inline Error closed_error() { return {ErrorCode::closed, "the client was closed"}; }
[[nodiscard]] inline Error cancelled_error() {
  return {ErrorCode::closed, "the call was cancelled", false, ErrorReason::cancelled};
}

// All engines of a client have this in common. Any thread may use it.
struct ClientState {
  std::atomic<std::uint64_t> requests = 0;
  std::atomic<std::uint64_t> retries = 0;
  std::atomic<std::uint64_t> probes = 0;
  std::atomic<std::uint64_t> bytes_sent = 0;
  std::atomic<std::uint64_t> bytes_received = 0;

  std::mutex mutex;  // for the members below
  SessionTokens tokens;
  std::string peer_name;
};

struct EngineSession;

// The engine keeps a connection while there are calls. It sends the calls in the order of
// submission and matches the answers by id. When the connection breaks:
//   - A read, and a write that was not sent, go to the next node.
//   - A write that was sent goes back to the node that may have applied it (its home node), with
//     the same op id; see Options::home_patience.
// Invariant: every submitted call is answered exactly once, at its deadline at the latest
// (see Options::deadline_limits_silence).
// Bounds: up to Options::window requests in flight and Options::queue_bytes in the queue. Further
// calls fail with `busy`. Strand: that of its router, for all functions.
class Engine : public std::enable_shared_from_this<Engine> {
 public:
  using Handler = std::move_only_function<void(Result<Reply>)>;  // called on the strand
  using Clock = std::chrono::steady_clock;
  using Strand = asio::strand<asio::any_io_executor>;

  struct Call {
    wire::Request request;
    Handler handler;
    Clock::time_point submitted;
    Clock::time_point deadline;
    Clock::time_point retry_until;
    Clock::time_point sent_at;
    std::size_t bytes = 0;
    bool writes = false;
    bool retry_elsewhere = false;
    bool keeps_session = true;              // it carries the token
    bool sent = false;                      // on the current connection
    bool delayed = false;                   // the call is sent again when its alarm fires
    bool was_sent = false;                  // to any node
    bool retry_is_paid = false;             // the retry budget covers the next attempt
    std::optional<std::uint64_t> home;      // the node that may have applied the write
    std::optional<Error> refusal;           // the latest one of a node that asked for a retry
    std::optional<shard::Slot> slot;        // of its keys, if a node has named it
    std::optional<shard::Slot> moved_slot;  // that the latest redirection has named
    unsigned redirections = 0;
    bool is_internal = false;   // the library asks this very shard
    std::stop_token stop;       // after a stop request the call is not sent any more
    std::uint8_t db = 0;        // of a pipeline, which begins with its SELECT unless it is 0
    bool only_selects = false;  // the current attempt consists of that SELECT
    bool has_selected = false;  // the previous attempt did, and has succeeded

    // Its commands may wait at the node, and no op id keeps them from running twice.
    [[nodiscard]] bool is_pipeline() const {
      return request.commands.front().code == wire::CommandCode::pipeline;
    }
    [[nodiscard]] bool must_not_repeat() const {
      return sent && is_pipeline() && !retry_elsewhere && !only_selects;
    }
  };

  // `first`: the index of the endpoint to begin with.
  static std::shared_ptr<Engine> start(const Strand& strand, Options options,
                                       std::shared_ptr<EngineSession> session, std::size_t first);

  void accept(Call call);
  void close();

  // Gives up the calls that another node may serve: those that were not sent, and reads. The engine
  // keeps writes that its node may have applied, until they are answered.
  [[nodiscard]] std::vector<Call> release();
  [[nodiscard]] bool is_idle() const { return calls_.empty(); }
  [[nodiscard]] bool is_failing() const { return failures_ > 0; }
  // True while the engine waits for the node that may have applied a write, and another node could
  // serve other calls.
  [[nodiscard]] bool delays_calls(Clock::time_point now) const;
  [[nodiscard]] std::size_t endpoint() const { return current_; }
  // The average latency of the latest answers, or the time that the oldest request has been waiting
  // for, whichever is longer. 0 without a connection.
  [[nodiscard]] Clock::duration latency(Clock::time_point now) const;

 private:
  using Id = std::uint64_t;
  using Calls = std::map<Id, Call>;

  Engine(const Strand& strand, Options options, std::shared_ptr<EngineSession> session,
         std::size_t first);

  // The life of the connection.
  asio::awaitable<void> run();
  asio::awaitable<std::optional<Error>> connect();
  void begin_attempt(const std::string& address);
  asio::awaitable<std::optional<Error>> dial(std::string address);
  asio::awaitable<std::optional<Error>> read_greeting(std::string address);
  asio::awaitable<std::optional<Error>> secure(std::string host);
  asio::awaitable<Error> receive();
  asio::awaitable<std::optional<Error>> read_some();
  asio::awaitable<void> pause(Clock::duration time);
  void greet();
  [[nodiscard]] std::string no_greeting() const;
  std::optional<Error> greeted(const wire::ServerHello& hello);
  void connection_lost(const Error& why);
  [[nodiscard]] Clock::duration attempt_failed(const Error& why);
  void drop_connection(Error why);
  [[nodiscard]] Clock::duration backoff(Clock::duration cap);
  [[nodiscard]] bool has_logged_in() const;
  void next_endpoint();
  [[nodiscard]] std::string address() const;  // with the port

  // The life of a call.
  void pump();
  void send(Call& call);
  void count_attempt(Call& call);
  void flush();
  void answered(wire::Response response);
  void pipeline_answered(Calls::iterator call, Reply reply);
  void note_token(const wire::Response& response, const Call* call);
  void serves();
  [[nodiscard]] std::size_t window() const { return static_cast<std::size_t>(window_); }
  void rejected(Calls::iterator call, Error error, bool repeated);
  void refused(Calls::iterator call, Error error);
  void fail(Calls::iterator call, Error error);
  void finish(Calls::iterator call, Result<Reply> result);
  [[nodiscard]] Call take(Calls::iterator call);
  void set_alarm(Clock::time_point when, Id id);
  void alarm();
  [[nodiscard]] bool extend_deadline(Calls::iterator call, Clock::time_point now);
  void expired(Calls::iterator call);
  [[nodiscard]] Error why_expired(const Call& call) const;
  [[nodiscard]] bool has_calls_bound_home() const;
  void fail_calls_bound_home(const Error& why);

  const Options options_;
  std::shared_ptr<EngineSession> session_;
  ClientState& client_;
  Endpoints& endpoints_;
  Strand strand_;
  asio::ip::tcp::resolver resolver_;
  asio::ip::tcp::socket socket_;
  asio::steady_timer guard_;        // the timeout of a connection attempt
  asio::steady_timer pause_timer_;  // between attempts, and while there is nothing to do
  asio::steady_timer alarm_timer_;  // for the earliest of alarms_
  std::mt19937_64 random_;

  std::size_t current_;
  // Requests in flight: halved when the node is busy, and one more for each round of answers, up to
  // Options::window. So the clients of an overloaded node queue their requests themselves.
  double window_;
  Clock::time_point window_cut_at_;
  bool closed_ = false;
  bool idle_ = false;             // run() waits for a call
  bool attempting_ = false;       // connect() is under way
  bool accepted_ = false;         // TCP is connected, the handshake is not finished
  bool connected_ = false;        // the handshake is finished, requests may be sent
  bool draining_ = false;         // send no more requests; disconnect after the last answer
  bool served_ = false;           // the node has served a request on this connection
  bool selected_ = false;         // the latest SELECT on this connection has succeeded
  std::uint64_t node_ = 0;        // the id of the connected node
  std::uint64_t connection_ = 0;  // number of attempts; a handler of an older one does nothing
  std::optional<Error> drop_reason_;
  std::string node_name_;
  // A node slows down all clients of an address after wrong logins, so calls fail at once until
  // then.
  Clock::time_point next_login_;
  Error last_error_{ErrorCode::unreachable, "not connected yet"};
  // The latest answer `behind` or `not_ready`, until a node serves or this endpoint fails. It says
  // more about a call that no node serves than the failure of another endpoint.
  struct Refusal {
    Error error;
    std::size_t endpoint = 0;
    Clock::time_point at;
  };
  std::optional<Refusal> refusal_;
  Clock::time_point last_heard_;
  Clock::time_point home_until_;
  unsigned failures_ = 0;  // consecutive failed attempts
  Clock::time_point round_began_;
  std::size_t tried_ = 0;  // endpoints that failed in this round

  wire::FrameReader reader_;
  std::vector<char> input_;
  std::optional<tls::Channel> channel_;  // of the current connection, if it speaks TLS
  std::vector<char> plain_;              // the bytes of `input_`, decrypted
  std::string output_;                   // encoded requests for the next write to the socket
  std::string writing_;                  // the bytes of the current write
  bool write_under_way_ = false;

  const std::uint64_t operation_session_;
  Id next_id_ = 1;
  Calls calls_;  // in the order of submission
  std::deque<Id> to_send_;
  std::size_t in_flight_ = 0;
  std::size_t queued_bytes_ = 0;
  std::set<std::pair<Clock::time_point, Id>> alarms_;
  std::optional<Clock::time_point> armed_;
  Clock::duration latency_{};  // moving average
};

// The engines of a router have this in common. Strand: that of the router.
struct EngineSession {
  std::shared_ptr<ClientState> client;
  Endpoints endpoints;
  shard::ShardId shard = 0;  // whose token the requests carry
  std::string shard_name{};  // empty for Options::endpoints
  // Takes over a call that has reached the wrong shard. Empty: the call fails.
  std::function<void(Engine::Call, Error)> redirect{};
  RetryBudget retry_budget{};
  std::map<std::uint64_t, std::string> addresses{};  // at which nodes have answered, by node id
};

}  // namespace starling
