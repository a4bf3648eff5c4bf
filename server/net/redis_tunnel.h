// The command `pipeline` of the native protocol (docs/internals/client-protocol.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "server/net/connection.h"
#include "server/net/core.h"
#include "server/net/resp_listener.h"

namespace starling::net {

// Gives a native connection a session of the Redis listener, for commands that wait, publish or
// subscribe. That listener takes it for one more client, with the user of the connection.
//
// A request passes the core twice. The first pass waits for the session token and checks the slot.
// The second gives the reply a token that covers all that the commands have seen.
// Runs on: main thread.
class RedisTunnel {
 public:
  RedisTunnel(Core& core, RespListener& redis, const Connection& native)
      : core_(core), redis_(redis), native_(native) {}
  ~RedisTunnel();
  RedisTunnel(const RedisTunnel&) = delete;
  RedisTunnel& operator=(const RedisTunnel&) = delete;

  // Takes the bytes out of a request that goes to the core.
  void take(replica::RequestId id, wire::Command& command);
  // For each response of the core. False if the request has not ended.
  [[nodiscard]] bool complete(replica::RequestId id, wire::Response& response);
  // Begins the next pipeline. Call it after a tick, and once a second.
  void resume(const std::shared_ptr<const resp::User>& user);
  void close();

  [[nodiscard]] std::size_t bytes() const { return bytes_; }

 private:
  class End;
  struct Pipeline {
    std::string requests;
    std::int64_t missing_tokens = 0;  // of its replies
    std::uint64_t wire_id = 0;
    std::optional<wire::Result> result{};
  };

  void begin(Pipeline& pipeline, const std::shared_ptr<const resp::User>& user);
  void read_output();
  void finish(wire::Result result);
  void session_ended();

  Core& core_;
  RespListener& redis_;
  const Connection& native_;
  End* end_ = nullptr;  // the listener owns it; null without a session
  std::map<replica::RequestId, Pipeline> pipelines_;
  std::deque<replica::RequestId> admitted_;  // by the core
  bool is_running_ = false;                  // the first of `admitted_`
  std::uint64_t poll_ends_us_ = 0;           // 0 unless it is a pipeline without requests
  std::size_t bytes_ = 0;                    // of `pipelines_`
  std::string output_;
  std::size_t counted_ = 0;  // bytes of `output_`
};

}  // namespace starling::net
