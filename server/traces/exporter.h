// Sends spans to a collector.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <mutex>
#include <span>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "common/error.h"
#include "server/telemetry/log.h"
#include "server/traces/http_post.h"
#include "server/traces/otlp.h"
#include "server/traces/span.h"

namespace starling::traces {

// A thread that sends the spans in batches. While the collector does not take them, it tries again,
// less and less often, and the spans wait. Those that find no room are dropped and counted, so the
// node is never slowed down.
class Exporter {
 public:
  struct Limits {
    std::size_t waiting_bytes = 8u << 20;
    std::size_t batch_spans = 2048;
    std::chrono::milliseconds interval{1000};    // between two batches, if few spans come
    std::chrono::milliseconds timeout{10'000};   // for an answer
    std::chrono::milliseconds first_pause{500};  // after a failure; doubled each time
    std::chrono::milliseconds longest_pause{30'000};
    std::chrono::milliseconds last_timeout{1000};  // for the last batch of a node that stops
  };
  // Sends one request and returns the answer, as HttpPost does.
  struct Line {
    std::function<Expected<http::PostAnswer>(std::string_view body,
                                             std::chrono::milliseconds timeout)>
        send;
    std::function<void()> cancel;
  };

  // `collector`: its URL, for the log.
  Exporter(std::string collector, Line line, Resource resource, Limits limits, Log& log);
  ~Exporter() { stop(); }
  Exporter(const Exporter&) = delete;
  Exporter& operator=(const Exporter&) = delete;

  // Any thread may call these functions.
  void add(std::vector<Span>& spans);  // `spans` is empty afterwards
  // Sends what is left, if the collector has answered the last request, and ends the thread.
  void stop();
  [[nodiscard]] std::uint64_t sent() const { return sent_; }
  // They found no room, or the collector has refused them.
  [[nodiscard]] std::uint64_t dropped() const { return dropped_; }

 private:
  void run();
  // Returns the next batch; empty if the exporter stops and nothing is left.
  [[nodiscard]] std::vector<Span> next_batch();
  // Splits a batch that is too large for the collector, or for a proxy before it.
  void deliver(std::span<const Span> batch);
  // Counts the spans of an answered request. Returns true if it has to be sent again.
  [[nodiscard]] bool must_retry(const Expected<http::PostAnswer>& answer, std::size_t spans);
  // Returns false if the exporter stops.
  [[nodiscard]] bool pause(std::chrono::milliseconds time);
  void note_loss(std::string_view problem);
  void note_problem(std::string_view problem);

  const std::string collector_;
  const Line line_;
  const Resource resource_;
  const Limits limits_;
  Log& log_;
  std::atomic<std::uint64_t> sent_ = 0;
  std::atomic<std::uint64_t> dropped_ = 0;
  std::atomic<bool> lacked_room_ = false;  // since the last answer
  // Only the thread uses these three.
  std::size_t max_body_bytes_ = 1'000'000;  // below the default of nginx
  bool fails_ = false;                      // the last request
  std::chrono::steady_clock::time_point next_note_{};

  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Span> waiting_;
  std::size_t waiting_bytes_ = 0;
  bool stopping_ = false;
  bool ended_ = false;  // the thread has nothing left to do
  std::thread thread_;
};

}  // namespace starling::traces
