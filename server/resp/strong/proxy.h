// Runs the calls of one Redis client at the leader of strong keys, in a session of its own (R10.3).
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/state_machine/strong_state.h"
#include "server/replica/strong/batches.h"
#include "server/resp/session/session.h"

namespace starling::resp {

// Invariant: all replies of an answer come from one batch, and the answer is given while that batch
// is open. So a call that has no answer yet has changed nothing.
//
// Only the client of a node of version 0.3.0 waits here for an element. Nothing is popped for it
// then, because that node drops waiting clients at will. The call is handed back instead, and that
// node sends it again and awaits the reply.
// Runs on: main thread.
class Proxy {
 public:
  // `node`: the name of the client's node.
  Proxy(Server& server, Proxies::Client client, std::string node)
      : server_(server), client_(std::move(client)), session_(server, std::move(node), "", this) {}

  // -- for Proxies --
  // Runs the first command, and further ones until `end_us` unless one of them has to wait.
  void run(const replica::Caller& caller, const strong::Call& call, std::uint64_t end_us);
  void unblock(strong::Interrupt how);
  // Answers the current call, if there is one. Destroy the proxy next.
  void cancel(strong::Answer::Outcome outcome);
  [[nodiscard]] bool takes_calls() const { return !caller_ && !session_.closing(); }
  [[nodiscard]] bool is_needed() const {
    return caller_ || (session_.multi().is_watching() && !session_.is_blocked());
  }

  // -- for its session --
  void set_duration(std::uint64_t took_us) { took_us_ = took_us; }
  void note_reads(const Call& call);  // of a command in a script
  void set_read_after(std::vector<StreamId> ids) { read_after_ = std::move(ids); }  // of XREAD
  void note_pending_entries() {  // of XREADGROUP without NOACK
    if (caller_) {
      caller_->leaves_copy = true;
    }
  }
  void hand_back() { is_handed_back_ = true; }  // the caller begins the command again
  [[nodiscard]] bool runs_try() const { return options_.is_try; }
  // Logs the audit records of the request, and passes them on to the node of the client.
  void write_audit();
  void request_ended();
  void request_awaits_element();

 private:
  [[nodiscard]] bool prepare(const strong::RedisRequest& request);
  void send_answer();

  Server& server_;
  Proxies::Client client_;
  std::optional<replica::Caller> caller_;
  strong::CallOptions options_;
  strong::Answer answer_;
  std::set<ObjectKey> read_keys_;
  std::vector<StreamId> read_after_;
  std::size_t reply_bytes_ = 0;
  std::uint64_t took_us_ = 0;
  bool is_in_run_ = false;
  bool is_handed_back_ = false;
  bool has_said_blocked_ = false;
  Session session_;  // last, because it calls the functions above until its end
};

}  // namespace starling::resp
