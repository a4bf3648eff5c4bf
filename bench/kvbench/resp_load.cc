#include "bench/kvbench/resp_load.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <deque>
#include <fcntl.h>
#include <memory>
#include <string_view>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "bench/kvbench/failure.h"
#include "bench/kvbench/pace.h"
#include "bench/kvbench/resp.h"
#include "wire/resp/reply_token.h"

namespace starling::bench {
namespace {

using TimePoint = SteadyClock::time_point;

constexpr auto reply_timeout = std::chrono::minutes(1);

// Finds the complete replies in a stream of bytes, which may be split anywhere. Keeps only the
// text of the first error.
class ReplyCounter {
 public:
  struct Whole {
    std::size_t replies = 0;
    std::vector<std::size_t> errors;  // their places among these replies
  };
  [[nodiscard]] const Whole& feed(std::string_view bytes) {
    whole_.replies = 0;
    whole_.errors.clear();
    if (!line_.empty()) {
      const std::size_t size = std::min(bytes.find('\n'), bytes.size() - 1) + 1;
      count(std::exchange(line_, {}).append(bytes.substr(0, size)));
      bytes.remove_prefix(size);
    }
    count(bytes);
    return whole_;
  }

  std::string first_error;

 private:
  void count(std::string_view bytes) {
    while (!bytes.empty()) {
      if (skip_ > 0) {
        const std::size_t part = std::min(skip_, bytes.size());
        skip_ -= part;
        bytes.remove_prefix(part);
      } else if (const auto header = resp::take_header(bytes)) {
        begin_value(*header);
      } else if (header.error() == resp::ReplyError::incomplete) {
        line_ = bytes;
        return;
      } else {
        throw Failure("a server sent a malformed reply under load");
      }
      if (skip_ == 0) {
        value_done();
      }
    }
  }

  void begin_value(const resp::ReplyToken& header) {
    if (header.has_body()) {
      skip_ = static_cast<std::size_t>(header.number) + 2;
    } else if (header.type == resp::ReplyToken::Type::array) {
      left_ += static_cast<std::uint64_t>(header.number);
    } else if (header.type == resp::ReplyToken::Type::error) {
      note_error(header.text);
    }
  }

  void note_error(std::string_view text) {
    if (first_error.empty()) {
      first_error.append("-").append(text);
    }
    if (whole_.errors.empty() || whole_.errors.back() != whole_.replies) {
      whole_.errors.push_back(whole_.replies);
    }
  }

  void value_done() {
    if (--left_ == 0) {
      left_ = 1;
      ++whole_.replies;
    }
  }

  Whole whole_;

  std::uint64_t left_ = 1;  // values still to come in this reply
  std::size_t skip_ = 0;    // bytes still to come in this value
  std::string line_;        // the beginning of a line
};

struct LoadConnection {
  int socket = -1;
  std::string out;
  std::size_t sent = 0;  // of `out`
  bool waits_for_room = false;
  ReplyCounter replies;
  // Unanswered commands, oldest first: when they were sent (closed loop: all at once) or due.
  std::size_t unanswered = 0;
  TimePoint batch_sent;
  std::deque<TimePoint> due;

  LoadConnection() = default;
  LoadConnection(const LoadConnection&) = delete;
  LoadConnection& operator=(const LoadConnection&) = delete;
  ~LoadConnection() {
    if (socket >= 0) {
      ::close(socket);
    }
  }
};

// A run of the load generator. An open loop queues every due command, so the length of the run
// bounds its memory.
class LoadRun {
 public:
  LoadRun(std::uint16_t port, const RespLoad& load, const NextCommand& next)
      : load_(load), next_(next), input_(256 * 1024), poller_(::epoll_create1(EPOLL_CLOEXEC)) {
    for (unsigned i = 0; i < load.connections; ++i) {
      connections_.push_back(std::make_unique<LoadConnection>());
      LoadConnection& connection = *connections_.back();
      connection.socket = connect_loopback(port);
      if (connection.socket < 0) {
        throw Failure(fmt::format("cannot connect to port {}, connection {} of {}", port, i + 1,
                                  load.connections));
      }
      ::fcntl(connection.socket, F_SETFL, O_NONBLOCK);
      watch(connection, EPOLL_CTL_ADD, EPOLLIN);
    }
  }
  ~LoadRun() { ::close(poller_); }
  LoadRun(const LoadRun&) = delete;
  LoadRun& operator=(const LoadRun&) = delete;

  RespLoadReport run() {
    begin_ = SteadyClock::now();
    end_ = load_.requests > 0 ? TimePoint::max() : begin_ + from_seconds(load_.seconds);
    last_heard_ = begin_;
    if (load_.rate > 0) {
      run_open();
    } else {
      run_closed();
    }
    report_.seconds = load_.warm_up_seconds > 0
                          ? load_.seconds - load_.warm_up_seconds
                          : std::chrono::duration<double>(last_heard_ - begin_).count();
    for (const auto& connection : connections_) {
      if (report_.first_error.empty()) {
        report_.first_error = connection->replies.first_error;
      }
    }
    return std::move(report_);
  }

 private:
  void run_closed() {
    for (const auto& connection : connections_) {
      send_batch(*connection, begin_);
    }
    while (unanswered_ > 0) {
      wait(std::chrono::seconds(1));
    }
  }

  void run_open() {
    // By default the kernel wakes us up to 50 µs late. That delay would count as latency of the
    // server.
    ::prctl(PR_SET_TIMERSLACK, 1000);
    const std::uint64_t all =
        load_.requests > 0
            ? load_.requests
            : std::max(static_cast<std::uint64_t>(load_.rate * load_.seconds), std::uint64_t{1});
    const Pace pace{.begin = begin_, .per_second = load_.rate};
    const auto next_due = [&] { return pace.due(issued_ - issued_ % load_.burst); };
    std::vector<LoadConnection*> pending;
    while (issued_ < all || unanswered_ > 0) {
      const TimePoint now = SteadyClock::now();
      for (; issued_ < all && next_due() <= now; ++issued_) {
        LoadConnection& connection = *connections_[issued_ / load_.burst % connections_.size()];
        if (issued_ % load_.burst == 0 && pending.size() < connections_.size()) {
          pending.push_back(&connection);
        }
        next_(connection.out);
        connection.due.push_back(next_due());
        ++connection.unanswered;
        ++unanswered_;
      }
      for (LoadConnection* connection : pending) {
        flush(*connection);
      }
      pending.clear();
      const TimePoint next = issued_ < all ? next_due() : now + std::chrono::seconds(1);
      wait(std::max(next - SteadyClock::now(), SteadyClock::duration::zero()));
    }
  }

  void send_batch(LoadConnection& connection, TimePoint now) {
    if (now >= end_) {
      return;
    }
    std::uint64_t count = std::min<std::uint64_t>(load_.pipeline, load_.max_requests - issued_);
    if (load_.requests > 0) {
      count = std::min(count, load_.requests - issued_);
    }
    for (std::uint64_t i = 0; i < count; ++i) {
      next_(connection.out);
    }
    issued_ += count;
    unanswered_ += count;
    connection.unanswered = count;
    connection.batch_sent = now;
    flush(connection);
  }

  void flush(LoadConnection& connection) {
    while (connection.sent < connection.out.size()) {
      const ssize_t sent = ::send(connection.socket, connection.out.data() + connection.sent,
                                  connection.out.size() - connection.sent, MSG_NOSIGNAL);
      if (sent < 0 && errno == EAGAIN) {
        break;
      }
      if (sent <= 0) {
        throw Failure("a server closed a connection under load");
      }
      connection.sent += static_cast<std::size_t>(sent);
    }
    const bool full = connection.sent < connection.out.size();
    if (!full) {
      connection.out.clear();
      connection.sent = 0;
    }
    if (full != connection.waits_for_room) {
      connection.waits_for_room = full;
      watch(connection, EPOLL_CTL_MOD, full ? EPOLLIN | EPOLLOUT : EPOLLIN);
    }
  }

  void watch(LoadConnection& connection, int operation, std::uint32_t events) const {
    epoll_event event{};
    event.events = events;
    event.data.ptr = &connection;
    if (::epoll_ctl(poller_, operation, connection.socket, &event) != 0) {
      throw Failure("cannot watch a connection");
    }
  }

  void wait(SteadyClock::duration longest) {
    std::array<epoll_event, 64> events{};
    const auto nanoseconds = std::chrono::duration_cast<std::chrono::nanoseconds>(longest).count();
    const timespec timeout{.tv_sec = nanoseconds / 1'000'000'000,
                           .tv_nsec = nanoseconds % 1'000'000'000};
    const int ready = ::epoll_pwait2(poller_, events.data(), events.size(), &timeout, nullptr);
    for (int i = 0; i < ready; ++i) {
      const epoll_event& event = events[static_cast<std::size_t>(i)];
      LoadConnection& connection = *static_cast<LoadConnection*>(event.data.ptr);
      if ((event.events & EPOLLOUT) != 0) {
        flush(connection);
      }
      if ((event.events & ~static_cast<std::uint32_t>(EPOLLOUT)) != 0) {
        receive(connection);
      }
    }
    if (ready <= 0 && unanswered_ > 0 && SteadyClock::now() - last_heard_ > reply_timeout) {
      throw Failure("a server answered nothing for a minute under load");
    }
  }

  void receive(LoadConnection& connection) {
    const ssize_t got = ::recv(connection.socket, input_.data(), input_.size(), 0);
    if (got < 0 && errno == EAGAIN) {
      return;
    }
    if (got <= 0) {
      throw Failure("a server closed a connection under load");
    }
    const ReplyCounter::Whole& whole =
        connection.replies.feed({input_.data(), static_cast<std::size_t>(got)});
    const std::size_t replies = whole.replies;
    if (replies > connection.unanswered) {
      throw Failure("a server answered more than it was asked");
    }
    if (replies == 0) {
      return;
    }
    const TimePoint now = SteadyClock::now();
    last_heard_ = now;
    connection.unanswered -= replies;
    unanswered_ -= replies;
    if (load_.rate > 0) {
      receive_due(connection, whole, now);
      return;
    }
    report_.replies += replies;
    report_.errors += whole.errors.size();
    report_.latency_us.add(now - connection.batch_sent, replies - whole.errors.size());
    if (connection.unanswered == 0) {
      send_batch(connection, now);
    }
  }

  void receive_due(LoadConnection& connection, const ReplyCounter::Whole& whole, TimePoint now) {
    const bool counts = now >= begin_ + from_seconds(load_.warm_up_seconds) &&
                        (load_.warm_up_seconds == 0 || now < end_);
    auto error = whole.errors.begin();
    for (std::size_t i = 0; i < whole.replies; ++i) {
      const bool failed = error != whole.errors.end() && *error == i;
      error += failed ? 1 : 0;
      if (counts && !failed) {
        report_.latency_us.add(now - connection.due.front());
      }
      connection.due.pop_front();
    }
    if (counts) {
      report_.replies += whole.replies;
      report_.errors += whole.errors.size();
    }
  }

  const RespLoad& load_;
  const NextCommand& next_;
  std::vector<char> input_;
  int poller_;
  std::vector<std::unique_ptr<LoadConnection>> connections_;
  TimePoint begin_;
  TimePoint end_;
  TimePoint last_heard_;
  std::uint64_t issued_ = 0;
  std::uint64_t unanswered_ = 0;
  RespLoadReport report_;
};

}  // namespace

RespLoadReport run_resp_load(std::uint16_t port, const RespLoad& load, const NextCommand& next,
                             const LoadEvents& events) {
  LoadRun run(port, load, next);
  events.connected();
  RespLoadReport report = run.run();
  events.answered();
  return report;
}

}  // namespace starling::bench
