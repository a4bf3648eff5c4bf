// The connection of a Redis client.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "server/resp/call.h"
#include "server/resp/server.h"
#include "server/resp/session/auth_state.h"
#include "server/resp/session/blocked_state.h"
#include "server/resp/session/executor.h"
#include "server/resp/session/multi_state.h"
#include "server/resp/session/pending_effects.h"
#include "server/resp/session/reply_buffer.h"
#include "server/resp/session/request_reader.h"
#include "server/resp/session/request_state.h"
#include "server/resp/session/subscriptions.h"
#include "server/resp/strong/forwarding.h"
#include "server/resp/values/stream_reader.h"

namespace starling::resp {

// The settings that a client chooses for its connection.
struct ClientSettings {
  std::string name;
  std::string library;  // CLIENT SETINFO
  std::string library_version;
  bool no_evict = false;
  bool no_touch = false;
  bool awaits_shutdown = false;  // it has sent SHUTDOWN
  // After READONLY: Server::member_changes() when the client learned the nodes of the cluster.
  std::optional<std::uint64_t> known_member_changes;
  // After a MOVED for a full disk: its address, which the rest of the pipeline gets, too.
  std::string moved_to;
  std::uint64_t moved_until_us = 0;
};

enum class ProtocolError : std::uint8_t { none, malformed, http, tls };

// Runs the requests of one client in the order of their arrival:
//
//   RequestReader -> dispatch() -> Executor -> ReplyBuffer
//                        ^             |
//                        BlockedState <+   a request that must wait runs again later
//
// Does no I/O: the listener passes in the bytes that it has read, and sends `output` after the
// record of its tick was committed (R2.2).
// Runs on: main thread, with all its parts.
class Session {
 public:
  // With `proxy` the session has no connection, and its commands run in batches.
  Session(Server& server, std::string remote, std::string local, Proxy* proxy = nullptr);
  ~Session();
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  [[nodiscard]] Server& server() { return server_; }
  [[nodiscard]] std::uint64_t id() const { return id_; }
  [[nodiscard]] const std::string& remote() const { return remote_; }
  // A proxy uses one connection for the requests of many clients.
  void set_remote(std::string remote) { remote_ = std::move(remote); }
  [[nodiscard]] const std::string& local() const { return local_; }
  [[nodiscard]] std::uint64_t connected_us() const { return connected_us_; }  // monotonic

  // -- parts --
  [[nodiscard]] RequestReader& input() { return input_; }
  [[nodiscard]] const RequestReader& input() const { return input_; }
  [[nodiscard]] ReplyBuffer& replies() { return replies_; }
  [[nodiscard]] const ReplyBuffer& replies() const { return replies_; }
  [[nodiscard]] RequestState& request() { return request_; }
  [[nodiscard]] const RequestState& request() const { return request_; }
  [[nodiscard]] BlockedState& blocked() { return blocked_; }
  [[nodiscard]] const BlockedState& blocked() const { return blocked_; }
  [[nodiscard]] AuthState& auth() { return auth_; }
  [[nodiscard]] const AuthState& auth() const { return auth_; }
  [[nodiscard]] MultiState& multi() { return multi_; }
  [[nodiscard]] const MultiState& multi() const { return multi_; }
  [[nodiscard]] Subscriptions& subscriptions() { return subscriptions_; }
  [[nodiscard]] const Subscriptions& subscriptions() const { return subscriptions_; }
  [[nodiscard]] PendingEffects& effects() { return effects_; }
  [[nodiscard]] Executor& executor() { return executor_; }
  [[nodiscard]] LoadShedder::Client& load() { return load_; }
  [[nodiscard]] Forwarding& forwarding() { return forwarding_; }
  [[nodiscard]] Proxy* proxy() const { return proxy_; }  // null: a client of this node

  // -- for the listener --
  // `ready_since_us`: the bytes have waited since then at the longest (monotonic; 0: unknown).
  void received(std::string_view bytes, std::uint64_t ready_since_us = 0) {
    input_.append(bytes);
    serve_input(ready_since_us);
  }
  void serve_input(std::uint64_t ready_since_us);
  // The requests that `serve_input` would begin.
  [[nodiscard]] std::string_view new_requests() const {
    return is_blocked() ? std::string_view() : input_.upcoming();
  }
  [[nodiscard]] std::string& output() { return replies_.bytes(); }
  void set_backpressure(bool is_on);
  [[nodiscard]] bool is_blocked() const { return blocked_.is_blocked(); }
  [[nodiscard]] bool runs_long_command() const { return executor_.long_request() != nullptr; }
  // True if destroying the session now would keep only a part of a command's writes, or lose an
  // element that the leader of strong keys has taken for it.
  [[nodiscard]] bool has_unfinished_write() const;
  [[nodiscard]] std::size_t memory_bytes() const;
  void trim_buffers();

  // -- the end of the connection --
  // The client has closed its sending side. Its requests are still answered, but none of them
  // begins an open-ended wait. True if one is in such a wait now; the session then ends.
  [[nodiscard]] bool hang_up();
  // The client has closed both directions. Its remaining requests run, except for plain reads.
  void lose_replies() { are_replies_lost_ = true; }
  [[nodiscard]] bool are_replies_lost() const { return are_replies_lost_; }
  // No further request runs. The listener closes the connection after the last byte of output.
  void close();
  void kill();         // the same, but after the reply to a try that is on its way
  void dismiss();      // the same, but after the replies of all requests that have begun
  void client_gone();  // also aborts a long command that only reads
  // Like `dismiss`, from within a request.
  void dismiss_later() { is_dismissed_ = true; }
  [[nodiscard]] bool closing() const { return is_closing_; }
  [[nodiscard]] ProtocolError protocol_error() const { return protocol_error_; }

  // -- for Server, Waiters and Proxy --
  void run_forwarded(Args args);  // of a Proxy. Requires that the session is not blocked
  void resume();                  // runs the blocked request again, and those behind it
  // True if the request may be polled less often.
  [[nodiscard]] bool is_long_blocked() const;
  // Runs the request that waits for an element. Returns why it has not ended, or `none`.
  [[nodiscard]] BlockReason take_offered();
  void end_wait(Waiters::End how);
  void flushed() { is_flush_scheduled_ = false; }

  // -- for commands --
  [[nodiscard]] ReplyWriter& reply() { return replies_.writer(); }
  [[nodiscard]] Protocol protocol() const { return replies_.protocol(); }
  void block(BlockReason reason) { blocked_.block(reason); }
  // Logs an action with the current user, unless the request is rolled back.
  void audit(std::string action) { effects_.add_audit(std::move(action), *auth_.user()); }
  void push(std::string_view message);
  void schedule_flush();  // the listener checks the session at the end of the tick
  void reset();           // RESET

  std::uint8_t db = 0;
  ClientSettings client;
  std::unique_ptr<Tracking> tracking;  // null: off. Set by ClientTracking
  StreamReaders stream_readers;        // of XREAD

 private:
  void serve(std::uint64_t ready_since_us);
  void serve_pipeline();
  [[nodiscard]] bool serve_next();
  void run_request(Args args);
  void retry_request();
  void suspend_request(Args args);
  void finish_request();
  void resume_pipeline_later();
  void fail(ProtocolError error);

  Server& server_;
  std::uint64_t id_;
  std::string remote_;
  std::string local_;
  Proxy* proxy_;
  bool is_flush_scheduled_ = false;
  bool has_hung_up_ = false;
  bool is_killed_ = false;
  bool is_dismissed_ = false;
  bool are_replies_lost_ = false;
  bool is_closing_ = false;
  ProtocolError protocol_error_ = ProtocolError::none;

  RequestReader input_{server_.parser_limits()};
  ReplyBuffer replies_;
  RequestState request_{server_};
  std::uint64_t connected_us_ = request_.now_us();
  BlockedState blocked_;
  AuthState auth_{server_, *this};
  MultiState multi_{server_};
  Subscriptions subscriptions_;
  PendingEffects effects_{server_, proxy_ != nullptr};
  Forwarding forwarding_{*this};
  LoadShedder::Client load_{server_.load_shedder()};
  Executor executor_{server_, *this};  // last, because it uses the other parts
};

}  // namespace starling::resp
