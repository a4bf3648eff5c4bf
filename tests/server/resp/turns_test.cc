// Long commands, and the data that other clients see while one is running.
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "server/resp/session/session.h"
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

Words with_elements(Words command, int count) {
  for (int i = 0; i < count; ++i) {
    command.push_back("e" + std::to_string(i));
  }
  return command;
}

// Another client of a server.
class Other {
 public:
  explicit Other(TestServer& server)
      : server_(server), session_(server.server, "other", "server") {}

  // Returns the reply, or "waits".
  std::string ask(std::string_view line) {
    session_.received(request(words(line)));
    return answer();
  }
  std::string answer() {
    if (session_.is_blocked()) {
      return "waits";
    }
    const std::string bytes = std::exchange(session_.output(), {});
    return bytes.empty() ? "nothing" : ReplyReader(bytes).read();
  }
  resp::Session& session() { return session_; }

 private:
  TestServer& server_;
  resp::Session session_;
};

resp::Options with_flush_cells(std::size_t cells) {
  resp::Options options;
  options.long_flush_cells = cells;
  return options;
}

// A server for which a set of a hundred elements is large. A command over that set has begun.
struct LargeSet {
  TestServer server;
  Other other{server};

  explicit LargeSet(replica::Config config = {}, std::size_t flush_cells = max_ops_per_entry)
      : server(std::move(config), in_small_turns(with_flush_cells(flush_cells))) {
    server.ask(with_elements({"SADD", "large"}, 100));
  }

  void begin(std::string_view line) {
    server.session.received(request(words(line)));
    REQUIRE(server.session.is_blocked());
  }
  void turn() {
    server.backend.end_tick();
    server.server.resume();
  }
  std::string finish() {
    for (int turns = 0; server.session.is_blocked(); ++turns) {
      REQUIRE(turns < 10'000);
      turn();
    }
    const std::string bytes = std::exchange(server.session.output(), {});
    return ReplyReader(bytes).read();
  }
};

// A server with more counters than it flushes in one entry.
struct ManyCounters : LargeSet {
  static constexpr int counters = 600;

  ManyCounters() : LargeSet({}, /*flush_cells=*/100) {
    for (int i = 0; i < counters; ++i) {
      server.ask("SET c" + std::to_string(i) + " 10");
      server.ask("INCR c" + std::to_string(i));
    }
    server.ask("HINCRBY hash field 1");
    other.ask("SELECT 1");
    other.ask("INCR elsewhere");
  }
};

TEST_SUITE("resp: commands that take long") {
  TEST_CASE_FIXTURE(ManyCounters,
                    "a flush of many counters goes in parts, and holds its database") {
    begin("FLUSHDB");
    turn();
    CHECK(other.ask("INCR elsewhere") == "2");
    other.ask("SELECT 0");
    CHECK(other.ask("EXISTS large") == "waits");
    CHECK(finish() == "OK");
    turn();
    CHECK(other.answer() == "0");
    CHECK(server.ask("DBSIZE") == "0");
    CHECK(server.ask("KEYS *") == "[]");
    CHECK(server.ask("INCR c1") == "1");
  }

  TEST_CASE_FIXTURE(ManyCounters, "no command reaches into a database while it is flushed") {
    begin("FLUSHDB");
    turn();
    SUBCASE("MOVE") { CHECK(other.ask("MOVE elsewhere 0") == "waits"); }
    SUBCASE("COPY") { CHECK(other.ask("COPY elsewhere elsewhere DB 0") == "waits"); }
    SUBCASE("a script") {
      CHECK(other.ask("EVAL redis.call('select',0);redis.call('incr','elsewhere') 0") == "waits");
    }
    SUBCASE("a transaction") {
      for (const char* line : {"MULTI", "SELECT 0", "INCR elsewhere"}) {
        other.ask(line);
      }
      CHECK(other.ask("EXEC") == "waits");
    }
    CHECK(finish() == "OK");
    for (int turns = 0; other.session().is_blocked(); ++turns) {
      REQUIRE(turns < 100);
      turn();
    }
    INFO(other.answer());
    CHECK(server.ask("GET elsewhere") == "'1'");
  }

  TEST_CASE_FIXTURE(ManyCounters, "a FLUSHALL in parts holds all databases") {
    begin("FLUSHALL");
    CHECK(other.ask("INCR elsewhere") == "waits");
    CHECK(finish() == "OK");
    turn();
    CHECK(other.answer() == "1");
  }

  TEST_CASE_FIXTURE(ManyCounters, "a FLUSHALL in parts keeps a user who is made meanwhile") {
    begin("FLUSHALL");
    turn();
    const std::string made = other.ask("ACL SETUSER anna on nopass");
    CHECK(finish() == "OK");
    turn();
    CHECK((made == "waits" ? other.answer() : made) == "OK");
    CHECK(other.ask("DBSIZE") == "0");
    CHECK(other.ask("ACL USERS").contains("anna"));
  }

  TEST_CASE("a node answers while a flush searches many keys for counters") {
    LargeSet large({}, /*flush_cells=*/100);
    for (int i = 0; i < 3000; ++i) {
      large.server.ask("SET k" + std::to_string(i) + " v");
    }
    large.begin("FLUSHALL");
    CHECK(large.other.ask("PING") == "PONG");
    CHECK(large.finish() == "OK");
    CHECK(large.server.ask("DBSIZE") == "0");
  }

  TEST_CASE("a flush whose resets exceed an entry is refused only where it must be atomic") {
    LargeSet large;
    for (int i = 0; i < 1'100; ++i) {
      large.server.ask("INCR " + std::string(62'000, 'k') + std::to_string(i));
    }
    large.server.ask("MULTI");
    large.server.ask("FLUSHDB");
    CHECK(large.server.ask("EXEC").contains("too many counters"));
    CHECK(large.server.ask("DBSIZE") == "1101");
    large.begin("FLUSHDB");
    CHECK(large.finish() == "OK");
    CHECK(large.server.ask("DBSIZE") == "0");
  }

  TEST_CASE("a flush whose resets fill an entry exactly goes in parts") {
    LargeSet large;
    constexpr std::size_t reset_bytes = 65'536;
    constexpr std::size_t key_bytes = reset_bytes - 66;
    static_assert(replica::max_entry_payload % reset_bytes == 0);
    for (std::size_t i = 1000; i < 1000 + replica::max_entry_payload / reset_bytes; ++i) {
      large.server.ask("INCR " + std::string(key_bytes - 4, 'k') + std::to_string(i));
    }
    large.begin("FLUSHDB");
    CHECK(large.finish() == "OK");
    CHECK(large.server.ask("DBSIZE") == "0");
  }

  TEST_CASE("others are served between two turns") {
    LargeSet large;
    large.begin("SMEMBERS large");
    int served = 0;
    while (large.server.session.is_blocked()) {
      CHECK(large.other.ask("INCR n") == std::to_string(++served));
      large.turn();
    }
    CHECK(served > 5);
    CHECK(std::ranges::count(large.finish(), ',') == 99);
  }

  TEST_CASE("a reader holds off writers of its key, and of no other") {
    LargeSet large;
    large.begin("SMEMBERS large");
    CHECK(large.other.ask("SISMEMBER large e1") == "1");
    CHECK(large.other.ask("SADD small x") == "1");
    CHECK(large.other.ask("SADD large new") == "waits");
    CHECK(std::ranges::count(large.finish(), ',') == 99);
    large.turn();
    CHECK(large.other.answer() == "1");
    CHECK(large.other.ask("SCARD large") == "101");
  }

  TEST_CASE("a writer holds off readers: nobody sees a half of what it writes") {
    LargeSet large;
    large.begin("SUNIONSTORE copy large none");
    for (int i = 0; i < 20; ++i) {
      large.turn();
    }
    CHECK(large.other.ask("SCARD copy") == "waits");
    CHECK(large.finish() == "100");
    large.turn();
    CHECK(large.other.answer() == "100");
  }

  TEST_CASE("a long write pauses while checkpoints are behind, and other clients do not") {
    replica::Config config;
    config.checkpoint_bytes = 512;
    LargeSet large(config);
    large.server.backend.hold_checkpoints = true;
    large.begin("SUNIONSTORE copy large none");
    for (int i = 1; i <= 1000; ++i) {
      large.turn();
      CHECK(large.other.ask("INCR n") == std::to_string(i));
    }
    CHECK(large.server.session.is_blocked());
    large.server.backend.hold_checkpoints = false;
    CHECK(large.finish() == "100");
  }

  // If the write were split into parts, a crash between two parts would lose data that the command
  // has read.
  TEST_CASE("a target that is read too is written at once") {
    LargeSet large;
    large.server.session.received(request(words("SUNIONSTORE large none large")));
    CHECK(!large.server.session.is_blocked());
    CHECK(large.finish() == "100");
  }

  TEST_CASE("FLUSHALL waits for a running long command") {
    LargeSet large;
    large.begin("SUNIONSTORE copy large none");
    CHECK(large.other.ask("FLUSHALL") == "waits");
    CHECK(large.finish() == "100");
    large.turn();
    CHECK(large.other.answer() == "OK");
    CHECK(large.server.ask("DBSIZE") == "0");
  }

  TEST_CASE("within MULTI a command is one entry, however long it takes") {
    LargeSet large;
    large.server.ask("MULTI");
    large.server.ask("SUNIONSTORE copy large none");
    large.server.ask("SCARD copy");
    CHECK(large.server.ask("EXEC") == "[100, 100]");
  }

  TEST_CASE("requests behind it are answered in their order") {
    LargeSet large;
    large.server.session.received(request(words("SCARD large")) + request(words("SMEMBERS large")) +
                                  request(words("PING")));
    large.server.session.received(request(words("ECHO last")));
    for (int turns = 0; large.server.session.is_blocked() && turns < 10'000; ++turns) {
      large.turn();
    }
    const std::string bytes = std::exchange(large.server.session.output(), {});
    ReplyReader reader(bytes);
    CHECK(reader.read() == "100");
    CHECK(std::ranges::count(reader.read(), ',') == 99);
    CHECK(reader.read() == "PONG");
    CHECK(reader.read() == "'last'");
    CHECK(reader.done());
  }

  TEST_CASE("a client that goes takes its command with it, and frees the key") {
    LargeSet large;
    {
      Other going(large.server);
      going.session().received(request(words("SMEMBERS large")));
      REQUIRE(going.session().is_blocked());
      large.turn();
      CHECK(large.other.ask("SADD large new") == "waits");
    }
    large.turn();
    CHECK(large.other.answer() == "1");
  }

  TEST_CASE("the expiry of a locked key waits for the long command") {
    LargeSet large;
    large.server.ask("PEXPIRE large 100");
    large.begin("SMEMBERS large");
    large.turn();
    large.server.backend.pass_ms(5000);
    CHECK(large.server.backend.replica().view(large.server.backend.time).expired_keys == 0);
    // The set had not expired when the command began.
    CHECK(std::ranges::count(large.finish(), ',') == 99);
    for (int i = 0; i < 5; ++i) {
      large.server.backend.pass_ms(1000);
    }
    CHECK(large.server.backend.replica().view(large.server.backend.time).expired_keys == 1);
  }

  TEST_CASE("so many run at a time; others wait for their turn to begin") {
    resp::Options options = in_small_turns();
    options.max_long_commands = 1;
    TestServer server({}, options);
    server.ask(with_elements({"SADD", "a"}, 50));
    Other other(server);
    server.session.received(request(words("SMEMBERS a")));
    REQUIRE(server.session.is_blocked());
    CHECK(other.ask("SMEMBERS a") == "waits");
    for (int turns = 0;
         (server.session.is_blocked() || other.session().is_blocked()) && turns < 10'000; ++turns) {
      server.backend.end_tick();
      server.server.resume();
    }
    CHECK(std::ranges::count(other.answer(), ',') == 49);
  }

  TEST_CASE("no reply is larger than the limit, and what would have answered so has not happened") {
    resp::Options options;
    options.max_reply_bytes = 1000;
    for (const bool in_turns : {false, true}) {
      CAPTURE(in_turns);
      TestServer server({}, in_turns ? in_small_turns(options) : options);
      server.ask(with_elements({"SADD", "s"}, 400));
      CHECK(server.ask("SMEMBERS s") ==
            "-ERR the reply would have more than 1000 bytes; ask for less at a time");
      CHECK(server.ask("PING") == "PONG");
      if (!in_turns) {
        CHECK(server.ask("SPOP s 400").starts_with("-ERR the reply would have more than"));
        CHECK(server.ask("SCARD s") == "400");
      }
    }
  }

  TEST_CASE("SORT sees all or nothing of what is written to the keys that its patterns name") {
    LargeSet large;
    large.server.ask("SADD ids 1");
    Words fields{"HSET", "user_1"};
    for (int i = 0; i < 100; ++i) {
      fields.push_back("f" + std::to_string(i));
      fields.emplace_back("new");
    }
    large.server.session.received(request(fields));
    REQUIRE(large.server.session.runs_long_command());
    large.turn();
    CHECK(large.other.ask("SORT ids GET user_*->f0 GET user_*->f99") == "waits");
    CHECK(large.finish() == "100");
    for (int turns = 0; large.other.session().is_blocked() && turns < 10'000; ++turns) {
      large.turn();  // SORT is a long command, too; the slower the machine, the more turns it takes
    }
    CHECK(large.other.answer() == "['new', 'new']");
  }

  TEST_CASE("writes to the keys that SORT reads by pattern wait until it ends") {
    LargeSet large;
    large.begin("SORT large BY weight_* GET name_* ALPHA");
    CHECK(large.other.ask("SET other 1") == "OK");
    CHECK(large.other.ask("GET name_e1") == "nil");
    CHECK(large.other.ask("MSET weight_e1 1 name_e2 2") == "waits");
    CHECK(std::ranges::count(large.finish(), ',') == 99);
    large.turn();
    CHECK(large.other.answer() == "OK");
  }

  TEST_CASE("others are served while many keys are deleted") {
    LargeSet large;
    Words keys{"DEL"};
    for (int i = 0; i < 200; ++i) {
      keys.push_back("k" + std::to_string(i));
      large.server.ask({"SET", keys.back(), "v"});
    }
    large.server.session.received(request(keys));
    int served = 0;
    while (large.server.session.is_blocked()) {
      CHECK(large.other.ask("INCR n") == std::to_string(++served));
      large.turn();
    }
    CHECK(served > 20);
    CHECK(large.finish() == "200");
    CHECK(large.server.ask("DBSIZE") == "2");
  }

  TEST_CASE("a stopping node first finishes the long write that it has begun") {
    LargeSet large;
    large.server.ask("SADD copy old");
    large.begin("SUNIONSTORE copy large none");
    for (int i = 0; i < 20; ++i) {
      large.turn();
    }
    large.server.backend.replica().step(replica::StopRequested{}, large.server.backend.time);
    CHECK(large.finish() == "100");
  }

  TEST_CASE("keyspace notifications of a long command name what it has written") {
    LargeSet large;
    resp::Session listener(large.server.server, "listener", "server");
    large.server.ask("CONFIG SET notify-keyspace-events Es");
    listener.received(request(words("SUBSCRIBE __keyevent@0__:sunionstore")));
    listener.output().clear();
    CHECK(large.server.ask("SUNIONSTORE copy large none") == "100");
    const std::string output = listener.output();
    ReplyReader reader(output);
    CHECK(reader.read() == "['message', '__keyevent@0__:sunionstore', 'copy']");
    CHECK(reader.done());
  }
}

}  // namespace
}  // namespace starling::test
