#include "server/traces/exporter.h"

#include <algorithm>
#include <iterator>
#include <random>
#include <utility>

#include "server/runtime/worker.h"

namespace starling::traces {

Exporter::Exporter(std::string collector, Line line, Resource resource, Limits limits, Log& log)
    : collector_(std::move(collector)),
      line_(std::move(line)),
      resource_(std::move(resource)),
      limits_(limits),
      log_(log) {
  thread_ = start_thread("traces", [this] { run(); });
}

void Exporter::add(std::vector<Span>& spans) {
  std::size_t dropped = 0;
  bool is_batch = false;
  {
    const std::lock_guard lock(mutex_);
    for (Span& span : spans) {
      const std::size_t bytes = span.bytes();
      if (stopping_ || waiting_bytes_ + bytes > limits_.waiting_bytes) {
        ++dropped;
        continue;
      }
      waiting_bytes_ += bytes;
      waiting_.push_back(std::move(span));
      is_batch = is_batch || waiting_.size() == limits_.batch_spans;
    }
  }
  spans.clear();
  dropped_ += dropped;
  if (dropped > 0) {
    lacked_room_ = true;
  }
  if (is_batch) {
    wake_.notify_one();  // else the interval wakes the thread
  }
}

void Exporter::stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  wake_.notify_all();
  if (!thread_.joinable()) {
    return;
  }
  {
    std::unique_lock lock(mutex_);
    if (!wake_.wait_for(lock, limits_.last_timeout, [&] { return ended_; })) {
      line_.cancel();
    }
  }
  thread_.join();
}

void Exporter::run() {
  for (;;) {
    const std::vector<Span> batch = next_batch();
    if (batch.empty()) {
      break;
    }
    deliver(batch);
  }
  {
    const std::lock_guard lock(mutex_);
    ended_ = true;
  }
  wake_.notify_all();
}

std::vector<Span> Exporter::next_batch() {
  std::unique_lock lock(mutex_);
  do {
    wake_.wait_for(lock, limits_.interval,
                   [&] { return stopping_ || waiting_.size() >= limits_.batch_spans; });
  } while (waiting_.empty() && !stopping_);
  if (stopping_ && fails_) {
    dropped_ += waiting_.size();
    waiting_.clear();
  }
  const std::size_t size = std::min(waiting_.size(), limits_.batch_spans);
  const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(size);
  std::vector<Span> batch(std::make_move_iterator(waiting_.begin()), std::make_move_iterator(end));
  waiting_.erase(waiting_.begin(), end);
  for (const Span& span : batch) {
    waiting_bytes_ -= span.bytes();
  }
  return batch;
}

void Exporter::deliver(std::span<const Span> batch) {
  constexpr int content_too_large = 413;
  const std::string body = to_otlp(resource_, batch);
  if (body.size() > max_body_bytes_ && batch.size() > 1) {
    deliver(batch.first(batch.size() / 2));
    deliver(batch.subspan(batch.size() / 2));
    return;
  }
  std::minstd_rand random(std::random_device{}());
  for (auto time = limits_.first_pause;; time = std::min(2 * time, limits_.longest_pause)) {
    const auto answer = line_.send(body, limits_.timeout);
    if (answer && answer->status == content_too_large && batch.size() > 1) {
      max_body_bytes_ = body.size() / 2;
      deliver(batch);
      return;
    }
    if (!must_retry(answer, batch.size())) {
      return;
    }
    // Nodes that lost one collector at the same time do not come back at the same time.
    const std::chrono::milliseconds jitter(random() % static_cast<unsigned>(time.count() / 4 + 1));
    const auto wished = answer ? answer->retry_after : std::chrono::seconds(0);
    if (!pause(std::max<std::chrono::milliseconds>(time + jitter, wished))) {
      dropped_ += batch.size();
      return;
    }
  }
}

bool Exporter::must_retry(const Expected<http::PostAnswer>& answer, std::size_t spans) {
  if (!answer) {
    note_problem("it " + answer.error().message);
    return true;
  }
  if (answer->status / 100 == 2) {
    const std::uint64_t refused = std::min<std::uint64_t>(refused_spans(answer->body), spans);
    sent_ += spans - refused;
    dropped_ += refused;
    if (std::exchange(fails_, false)) {
      log_.info("the collector takes traces again");
    }
    if (lacked_room_.exchange(false) || refused > 0) {
      note_loss(refused > 0
                    ? "it refuses some of them; its own log tells why"
                    : "it has been unreachable, or is too slow for so many; raise --trace-one-in");
    }
    return false;
  }
  note_problem("it answers " + std::to_string(answer->status));
  const bool is_for_now = answer->status == 429 || answer->status == 502 || answer->status == 503 ||
                          answer->status == 504;  // as OTLP says
  dropped_ += is_for_now ? 0 : spans;
  return is_for_now;
}

bool Exporter::pause(std::chrono::milliseconds time) {
  std::unique_lock lock(mutex_);
  return !wake_.wait_for(lock, time, [&] { return stopping_; });
}

// At most one line a minute.
void Exporter::note_loss(std::string_view problem) {
  if (const auto now = std::chrono::steady_clock::now(); now >= next_note_) {
    next_note_ = now + std::chrono::minutes(1);
    log_.warning("the collector of --traces does not get all spans",
                 {{"collector", collector_}, {"problem", std::string(problem)}});
  }
}

// One line for each time that the collector fails.
void Exporter::note_problem(std::string_view problem) {
  if (!std::exchange(fails_, true)) {
    log_.warning(
        "the collector of --traces takes no traces: check whether it runs, and accepts OTLP over "
        "HTTP at this address; traces that it refuses are dropped, and others wait while there is "
        "room",
        {{"collector", collector_}, {"problem", std::string(problem)}});
  }
}

}  // namespace starling::traces
