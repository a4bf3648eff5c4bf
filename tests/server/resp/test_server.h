// A RESP server on a real replica with a store in memory. It has no sockets, and time passes only
// on request. Tests give commands as words and get replies as text.
#pragma once

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "server/resp/server.h"
#include "server/resp/session/session.h"
#include "server/runtime/command_thread.h"
#include "tests/server/resp/memory_node.h"

namespace starling::test {

using Words = std::vector<std::string>;

inline const std::string wrong_type =
    "-WRONGTYPE Operation against a key holding the wrong kind of value";

// Splits "HSET h a 1" into words. Use Words for arguments with spaces.
inline Words words(std::string_view line) {
  Words words;
  while (!line.empty()) {
    const std::size_t end = std::min(line.find(' '), line.size());
    words.emplace_back(line.substr(0, end));
    line.remove_prefix(std::min(end + 1, line.size()));
  }
  return words;
}

inline std::string request(const Words& words) {
  std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return bytes;
}

// Formats one reply as text: OK, -ERR text, 12, 'bulk', nil, ,1.5 [array], {map: pairs}, <set>,
// >push>.
class ReplyReader {
 public:
  explicit ReplyReader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool done() const { return rest_.empty(); }

  // Lists the open aggregates instead of calling itself: a script can answer thousands inside each
  // other.
  std::string read() {
    struct Aggregate {
      char close;
      std::size_t size;
      bool is_map;
      std::size_t read = 0;
    };
    std::vector<Aggregate> open;
    std::string text;
    do {
      if (!open.empty()) {
        const std::size_t before = open.back().read++;
        if (before > 0) {
          text += open.back().is_map && before % 2 == 1 ? ": " : ", ";
        }
      }
      const std::string head(line());
      const std::size_t kind = std::string_view("*~%>").find(head[0]);
      if (kind == std::string_view::npos || head == "*-1") {
        text += single(head);
      } else {
        const bool is_map = head[0] == '%';
        text += "[<{>"[kind];
        open.push_back(
            {"]>}>"[kind], number(std::string_view(head).substr(1)) * (is_map ? 2 : 1), is_map});
      }
      for (; !open.empty() && open.back().read == open.back().size; open.pop_back()) {
        text += open.back().close;
      }
    } while (!open.empty());
    return text;
  }
  // Returns the parts of an aggregate as text. The keys and values of a map alternate.
  std::vector<std::string> read_parts() {
    const std::string head(line());
    const std::size_t each = head[0] == '%' ? 2 : 1;
    REQUIRE_MESSAGE((head[0] == '*' || head[0] == '~' || head[0] == '%'), head);
    std::vector<std::string> read_parts;
    for (std::size_t left = number(std::string_view(head).substr(1)) * each; left > 0; --left) {
      read_parts.push_back(read());
    }
    return read_parts;
  }

 private:
  // Formats a reply that has no parts.
  std::string single(const std::string& head) {
    const std::string_view text = std::string_view(head).substr(1);
    switch (head[0]) {
      case '+':
      case ':':
        return std::string(text);
      case '-':
      case ',':
      case '#':
        return head;
      case '_':
      case '*':
        return "nil";
      case '$':
        return head == "$-1" ? "nil" : "'" + bytes(number(text)) + "'";
      case '=':
        return "'" + bytes(number(text)).substr(4) + "'";
      default:
        FAIL("not a reply: ", head);
        return head;
    }
  }
  std::string_view line() {
    const std::size_t end = rest_.find("\r\n");
    REQUIRE(end != std::string_view::npos);
    const std::string_view line = rest_.substr(0, end);
    rest_.remove_prefix(end + 2);
    return line;
  }
  std::string bytes(std::size_t count) {
    REQUIRE(rest_.size() >= count + 2);
    std::string bytes(rest_.substr(0, count));
    rest_.remove_prefix(count + 2);
    return bytes;
  }
  static std::size_t number(std::string_view digits) {
    std::size_t value = 0;
    const auto end = std::from_chars(digits.data(), digits.data() + digits.size(), value).ptr;
    REQUIRE(end == digits.data() + digits.size());
    return value;
  }

  std::string_view rest_;
};

// Options with which commands over more than `long_cells` cells are long. Their turns are short,
// and their entries small.
inline resp::Options in_small_turns(resp::Options options = {}, std::size_t long_cells = 2) {
  options.start_long = CommandThread::start;
  options.long_cells = long_cells;
  options.pace = {.turn_us = 0, .ops_per_part = 2};
  return options;
}

// Options that count the long commands in `count`, which must outlive the server.
inline resp::Options counting_long_commands(int& count) {
  resp::Options options;
  options.start_long = [&count](auto... arguments) {
    ++count;
    return CommandThread::start(std::move(arguments)...);
  };
  return options;
}

// All tests must also pass with long commands, wherever the first attempt stops. CTest runs them
// again with this variable, whose value is the number of cells.
inline resp::Options usual_options() {
  const char* const cells = std::getenv("STARLING_TEST_IN_TURNS");
  return cells == nullptr ? resp::Options{} : in_small_turns({}, std::stoull(cells));
}

// With the same variable, nearly every index needs a backfill.
inline replica::Config usual_config() {
  replica::Config config;
  if (std::getenv("STARLING_TEST_IN_TURNS") != nullptr) {
    config.backfill_cells = 2;
  }
  return config;
}

// Fails a test that waits for a long command without end. It counts time and not ticks, because the
// command's thread may get no processor for thousands of ticks on a busy machine. It is no bound on
// speed: with sanitizers and small turns, one command can take half a minute. A waiting loop must
// not call std::this_thread::yield, which on a busy machine costs a time slice in every turn.
class HangGuard {
 public:
  void check() const {
    if (std::chrono::steady_clock::now() > deadline_) {
      FAIL("a long command does not end");
    }
  }

 private:
  std::chrono::steady_clock::time_point deadline_ =
      std::chrono::steady_clock::now() + std::chrono::minutes(5);
};

// A client with a server of its own.
class TestServer {
 public:
  explicit TestServer(replica::Config config = usual_config(),
                      resp::Options options = usual_options(),
                      const std::function<void(MemoryStore&)>& prepare = {})
      : backend(std::move(config), prepare),
        server(backend, std::move(options)),
        session(server, "client", "server") {}

  MemoryNode backend;
  resp::Server server;
  resp::Session session;

  // Returns the bytes of the reply.
  std::string raw(const Words& command) {
    session.received(request(command));
    const HangGuard hang;
    for (int ticks = 0; session.runs_long_command() ||
                        (ticks < 1000 && (session.output().empty() || session.is_blocked()));
         ++ticks) {
      hang.check();
      backend.end_tick();
      server.resume();
    }
    backend.end_tick();
    (void)server.take_sessions_to_flush();
    return std::exchange(session.output(), {});
  }
  std::string ask(const Words& command) {
    const std::string bytes = raw(command);
    ReplyReader reader(bytes);
    std::string text = reader.read();
    REQUIRE(reader.done());
    return text;
  }
  std::string ask(std::string_view line) { return ask(words(line)); }
  // Returns the parts of the reply, sorted, for replies without a defined order.
  std::vector<std::string> sorted(const Words& command) {
    const std::string bytes = raw(command);
    auto parts = ReplyReader(bytes).read_parts();
    std::ranges::sort(parts);
    return parts;
  }
  std::vector<std::string> sorted(std::string_view line) { return sorted(words(line)); }
  void speak_resp3() { session.reply().set_protocol(resp::Protocol::resp3); }
};

}  // namespace starling::test
