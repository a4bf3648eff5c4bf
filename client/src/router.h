// Sends calls to one of several nodes with the same data, and moves the client away from a slow
// one.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <vector>

#include <asio/steady_timer.hpp>
#include <asio/strand.hpp>
#include <starling/command.h>
#include <starling/options.h>
#include <starling/status.h>

#include "client/src/engine.h"

namespace starling {

// An Engine leaves a node that fails. The router also finds out whether a node is slower than the
// others: when answers take long, it measures the node and another one with one request each. If
// the difference is large, a new engine takes over at the other node. The old engine only waits for
// the answers to writes that its node may have applied. The same happens when such writes wait for
// a node that has failed, and other calls would wait with them.
// Strand: that of the client, for all functions but `status`.
class Router : public std::enable_shared_from_this<Router> {
 public:
  Router(const Engine::Strand& strand, Options options, EngineSession session);

  void accept(Engine::Call call);
  void close();
  [[nodiscard]] std::vector<Engine::Call> release() { return engine_->release(); }

  [[nodiscard]] bool is_idle() const { return engine_->is_idle() && leaving_.empty(); }
  [[nodiscard]] bool is_failing() const { return engine_->is_failing(); }
  [[nodiscard]] EngineSession& session() { return *session_; }
  // Requires ClientState::mutex.
  [[nodiscard]] const std::vector<EndpointStatus>& status() const { return status_; }

 private:
  using Clock = Engine::Clock;

  // A connection that sends one request to an endpoint and measures the time.
  struct Probe {
    std::size_t endpoint = 0;
    Clock::time_point began;
    std::shared_ptr<Engine> engine;
    bool ended = false;
    std::optional<Clock::duration> latency;  // empty: it failed, or has not ended
  };
  // The current endpoint and another one, measured at the same time.
  struct Comparison {
    std::shared_ptr<Probe> here;
    std::shared_ptr<Probe> there;
  };

  void watch();
  void look(Clock::time_point now);
  void compare(Clock::time_point now);
  void judge(Clock::time_point now);
  void end_comparison();
  void move_to(std::size_t endpoint);
  [[nodiscard]] std::shared_ptr<Probe> probe(std::size_t endpoint);
  void publish();

  const Options options_;
  Engine::Strand strand_;
  asio::steady_timer watch_timer_;
  std::shared_ptr<EngineSession> session_;
  std::shared_ptr<Engine> engine_;
  std::vector<std::shared_ptr<Engine>> leaving_;  // they wait for answers to writes
  std::vector<std::shared_ptr<Probe>> probes_;    // of half-open breakers
  std::optional<Comparison> comparison_;
  Clock::time_point next_comparison_;
  Clock::duration comparison_pause_;
  Clock::duration usual_latency_{};  // when the last comparison found nothing better
  std::vector<EndpointStatus> status_;
  bool watching_ = false;
  bool closed_ = false;
};

}  // namespace starling
