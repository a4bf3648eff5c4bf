#include "client/kvctl/feed/service_report.h"

#include <algorithm>
#include <condition_variable>
#include <future>
#include <list>
#include <utility>

#include <fmt/format.h>

#include "client/kvctl/base/output.h"
#include "client/kvctl/feed/service.h"

namespace starling::cli {
namespace {

using ReportClock = std::chrono::steady_clock;

constexpr std::chrono::seconds report_interval{2};

// Counts the changes behind a cursor. While the cursor stays the same, it reads only new changes.
class UnreadCounter {
 public:
  explicit UnreadCounter(Options node) : node_(std::move(node)) {
    node_.reply_margin = max_time;
    node_.session = false;
  }

  std::uint64_t count(const WatchOptions& options, const std::stop_token& stop) {
    if (!watch_ || options.cursor != cursor_) {
      watch_ = Client(node_).watch(options);
      cursor_ = options.cursor;
      count_ = 0;
    }
    for (const auto end = ReportClock::now() + max_time;
         count_ < max_count && ReportClock::now() < end;) {
      const auto changes = watch_->next({}, stop);
      if (!changes) {
        break;
      }
      for (const KeyChange& change : *changes) {
        count_ = change.kind == KeyChange::Kind::reset    ? 0
                 : change.kind == KeyChange::Kind::synced ? count_
                                                          : count_ + 1;
      }
      if (watch_->is_caught_up()) {
        break;
      }
    }
    return std::min(count_, max_count);
  }

  void reset() { watch_.reset(); }

 private:
  static constexpr std::uint64_t max_count = 10'000;
  static constexpr std::chrono::milliseconds max_time{200};  // for each report

  Options node_;
  std::optional<Watch> watch_;
  std::string cursor_;
  std::uint64_t count_ = 0;
};

// The connection to one node. A node that hangs does not delay the reports to the others.
class ReportReceiver {
 public:
  ReportReceiver(Options options, const std::string& endpoint)
      : client_(only_for(std::move(options), endpoint)) {}

  void send(const RedisCommand& words) { reply_ = client_.start({keyless_command(words)}); }

  // True if the last report has been answered or has failed by this time.
  [[nodiscard]] bool wait_until(ReportClock::time_point time) const {
    return !reply_.valid() || reply_.wait_until(time) == std::future_status::ready;
  }

  // The error reply to the last report, once. The service itself tells of an unreachable node.
  [[nodiscard]] std::optional<std::string> take_new_refusal() {
    const auto reply = reply_.valid() ? reply_.get() : std::unexpected(Error());
    if (!reply) {
      return std::nullopt;
    }
    const auto answer = parse_redis_reply(reply->values.front());
    const bool is_new = !std::exchange(is_refused_, !answer) && !answer;
    return is_new ? std::optional(answer.error().message) : std::nullopt;
  }

 private:
  static Options only_for(Options options, const std::string& endpoint) {
    options.endpoints = {endpoint};
    options.learn_endpoints = false;
    options.route_to_shards = false;
    options.session = false;
    options.retry_for = {};
    options.trace.reset();
    return options;
  }

  Client client_;
  std::future<Result<Reply>> reply_;
  bool is_refused_ = false;
};

}  // namespace

ServiceReport::ServiceReport(Options node, std::uint8_t db, Name name, Globals globals)
    : node_(std::move(node)),
      db_(db),
      name_(std::move(name)),
      globals_(std::move(globals)),
      thread_([this](const std::stop_token& stop) { run(stop); }) {}

void ServiceReport::note_caught_up(ReportClock::time_point as_of) {
  const std::lock_guard lock(mutex_);
  figures_.caught_up = std::max(as_of, figures_.caught_up.value_or(as_of));
}

void ServiceReport::set_backlog(std::uint64_t changes) {
  const std::lock_guard lock(mutex_);
  figures_.backlog = changes;
}

void ServiceReport::set_unread(WatchOptions watch) {
  const std::lock_guard lock(mutex_);
  figures_.unread = std::move(watch);
}

void ServiceReport::add_bytes(std::uint64_t sent, std::uint64_t received) {
  const std::lock_guard lock(mutex_);
  figures_.sent_bytes += sent;
  figures_.received_bytes += received;
}

void ServiceReport::set_failing_keys(std::uint64_t count, std::vector<std::string> examples) {
  constexpr std::size_t max_examples = 5;
  examples.resize(std::min(examples.size(), max_examples));
  const std::lock_guard lock(mutex_);
  figures_.failing_keys = count;
  figures_.examples = std::move(examples);
}

void ServiceReport::add_dropped(std::uint64_t messages) {
  const std::lock_guard lock(mutex_);
  figures_.dropped += messages;
}

void ServiceReport::set_problem(std::string problem) {
  const std::lock_guard lock(mutex_);
  figures_.problem = std::move(problem);
}

ServiceReport::Figures ServiceReport::figures() {
  const std::lock_guard lock(mutex_);
  return figures_;
}

RedisCommand ServiceReport::report_of(const Figures& figures) const {
  RedisCommand words{"CRDT.REPORT", name_.service, name_.direction, std::to_string(db_),
                     name_.subject};
  const auto add = [&](const char* field, const auto& value) {
    constexpr std::size_t max_bytes = 2000;  // the node keeps less
    words.insert(words.end(), {field, fmt::to_string(value).substr(0, max_bytes)});
  };
  if (figures.caught_up) {
    const auto lag = std::max(ReportClock::now() - *figures.caught_up, ReportClock::duration());
    add("lag_ms", lag / std::chrono::milliseconds(1));
  }
  add("backlog", figures.backlog);
  add("sent_bytes", figures.sent_bytes);
  add("received_bytes", figures.received_bytes);
  add("failing_keys", figures.failing_keys);
  add("dropped", figures.dropped);
  add("problem", figures.problem);
  for (const std::string& example : figures.examples) {
    add("example", example);
  }
  return words;
}

void ServiceReport::run(const std::stop_token& stop) {
  std::list<ReportReceiver> receivers;
  for (const std::string& endpoint : node_.endpoints) {
    receivers.emplace_back(node_, endpoint);
  }
  UnreadCounter counter(node_);
  std::uint64_t unread = 0;
  for (std::condition_variable_any sleep; !stop.stop_requested();) {
    Figures now = figures();
    // Counting reads each change a second time, which a service that keeps up is spared.
    if (now.unread && !(now.caught_up && ReportClock::now() < *now.caught_up + report_interval)) {
      unread = counter.count(*now.unread, stop);
    } else {
      unread = 0;
      counter.reset();
    }
    now.backlog += unread;
    for (ReportReceiver& receiver : receivers) {
      if (!receiver.wait_until(ReportClock::now())) {
        continue;
      }
      if (const auto refusal = receiver.take_new_refusal()) {
        print_note(globals_, name_.service,
                   fmt::format("a node refuses the figures for its metrics and `kvctl doctor`: {}; "
                               "they need kvd 0.4.0 and the permission +crdt.report",
                               refusal->substr(0, refusal->find(", with args"))));
      }
      receiver.send(report_of(now));
    }
    std::unique_lock lock(mutex_);
    sleep.wait_for(lock, stop, report_interval, [] { return false; });
  }
  Figures last = figures();
  last.backlog += unread;
  RedisCommand words = report_of(last);
  words.insert(words.end(), {"stopped", "1"});
  for (ReportReceiver& receiver : receivers) {
    receiver.send(words);
  }
  const auto end = ReportClock::now() + report_interval;
  for (const ReportReceiver& receiver : receivers) {
    std::ignore = receiver.wait_until(end);
  }
}

}  // namespace starling::cli
