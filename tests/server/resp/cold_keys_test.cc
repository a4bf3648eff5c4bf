// Commands on keys that are only on disk.
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

// A node after a restart: all data is on its disk, and none is in memory.
class ColdNode {
 public:
  explicit ColdNode(std::initializer_list<std::string_view> lines) {
    {
      resp::Server before(backend, {});
      resp::Session client(before, "client", "server");
      for (const std::string_view line : lines) {
        client.received(request(words(line)));
      }
      backend.end_tick();
      constexpr std::uint64_t checkpoint_ms = 100'000;
      backend.pass_ms(checkpoint_ms);
    }
    backend.restart();
    server.emplace(backend, resp::Options{});
    backend.store.set_far(true);
  }
  [[nodiscard]] std::unique_ptr<resp::Session> client() {
    return std::make_unique<resp::Session>(*server, "client", "server");
  }
  // The requested rows have been read, and the cache keeps them.
  void fill_cache() {
    backend.store.set_far(false);
    read_disk();
    backend.store.set_far(true);
  }
  // The requested rows have been read.
  void read_disk() {
    backend.end_tick();
    server->resume();
  }

  MemoryNode backend;
  std::optional<resp::Server> server;
};

std::string said(resp::Session& session) {
  const std::string bytes = std::exchange(session.output(), {});
  std::string text;
  for (ReplyReader reader(bytes); !reader.done();) {
    text += (text.empty() ? "" : " ") + reader.read();
  }
  return text;
}

TEST_CASE("a cold read blocks only its own client") {
  ColdNode node{"SET cold 1", "SET warm 2"};
  const auto patient = node.client();
  const auto other = node.client();
  node.backend.store.set_far(false);
  other->received(request(words("GET warm")));
  CHECK(said(*other) == "'2'");
  node.backend.store.set_far(true);

  patient->received(request(words("GET cold")));
  CHECK(patient->is_blocked());
  CHECK(said(*patient).empty());
  CHECK(node.backend.fetched.size() == 1);
  other->received(request(words("GET warm")));
  CHECK(said(*other) == "'2'");

  node.read_disk();
  CHECK(said(*patient) == "'1'");
  CHECK_FALSE(patient->is_blocked());
}

TEST_CASE("other clients run while a key of any type is read from disk") {
  const std::pair<std::string_view, std::string_view> answers[] = {
      {"GETBIT s 2", "1"},
      {"HGETALL h", "['f', 'v']"},
      {"SMEMBERS e", "['m']"},
      {"LRANGE l 0 -1", "['x', 'y']"},
      {"LPOP l", "'x'"},
      {"RPUSH l z", "3"},
      {"ZRANGE z 0 -1", "['a', 'b']"},
      {"ZINCRBY z 2 a", "'3'"},
      {"ZRANK z b", "1"},
      {"PFCOUNT p", "2"},
      {"SORT l DESC ALPHA", "['y', 'x']"},
      {"EXISTS s none l", "2"},
      {"TYPE z", "zset"},
      {"TTL s", "-1"},
      {"EXPIRE l 100", "1"},
      {"DEL l z", "2"},
      {"RENAME z l", "OK"},
  };
  for (const auto& [command, answer] : answers) {
    CAPTURE(command);
    ColdNode node{"SET s 1",     "HSET h f v",  "SADD e m",
                  "RPUSH l x y", "PFADD p 1 2", "ZADD z 1 a 2 b"};
    const auto client = node.client();
    client->received(request(words(command)));
    CHECK(client->is_blocked());
    CHECK(said(*client).empty());
    CHECK(node.backend.fetched.size() == 1);
    node.read_disk();
    CHECK(said(*client) == answer);
  }
}

TEST_CASE("once a node knows which keys it has, only these make a client wait for the disk") {
  ColdNode node{"SET text 1", "SET lease 1 EX 1000000", "INCR n", "HSET h f v"};
  const auto client = node.client();
  node.backend.end_tick();
  client->received(request(words("SET new 2")) + request(words("SADD e m")) +
                   request(words("HSET new-hash f v")) + request(words("INCR new-n")) +
                   request(words("GET none")));
  CHECK(said(*client) == "OK 1 1 1 nil");
  CHECK(node.backend.fetched.empty());
  client->received(request(words("GET text")) + request(words("GET new")) +
                   request(words("GET lease")) + request(words("GET n")) +
                   request(words("HGET h f")) + request(words("GET none")));
  REQUIRE(node.backend.fetched.size() == 1);
  const std::vector<std::string>& rows = node.backend.fetched.front();
  CHECK(rows.size() == 4);
  CHECK(decode_cell_key(rows.front()));  // a single row, where the others are searched for
  for (int i = 0; i < 4; ++i) {
    node.read_disk();
  }
  CHECK(said(*client) == "'1' '2' '1' '1' 'v' nil");
}

TEST_CASE("a script whose keys only the disk has is unwound, and nothing of that run is kept") {
  ColdNode node{"SET a 1", "SET n 5"};
  const auto client = node.client();
  client->received(
      request({"EVAL", "redis.call('INCR', 'n') return redis.call('GET', 'a')", "1", "n"}));
  CHECK(client->is_blocked());
  CHECK(said(*client).empty());
  constexpr int max_reads = 40;  // this disk stays cold, so the script stops each time
  for (int i = 0; i < max_reads && client->is_blocked(); ++i) {
    node.read_disk();
  }
  CHECK(said(*client) == "'1'");
  node.backend.store.set_far(false);
  client->received(request(words("GET n")));
  CHECK(said(*client) == "'6'");
}

TEST_CASE("a blocking pop waits for the disk before it enters the queue") {
  ColdNode node{"RPUSH l x"};
  const auto client = node.client();
  client->received(request(words("BLPOP l 0")) + request(words("BLPOP l 0")));
  CHECK(said(*client).empty());
  CHECK(node.server->waiters().size() == 0);
  node.fill_cache();
  CHECK(said(*client) == "['l', 'x']");
  CHECK(node.server->waiters().size() == 1);
}

TEST_CASE("a waiting client keeps its place and its element while the disk is read for it") {
  ColdNode node{"RPUSH target x"};
  node.backend.end_tick();
  auto first = node.client();
  const auto second = node.client();
  const auto pusher = node.client();
  first->received(request(words("BLMOVE jobs target LEFT RIGHT 1")));
  second->received(request(words("BLPOP jobs 0")));
  pusher->received(request(words("RPUSH jobs a")));
  node.server->resume();
  CHECK(node.backend.fetched.size() == 1);
  CHECK(said(*first).empty());
  CHECK(said(*second).empty());
  SUBCASE("even if its timeout passes") {
    node.backend.idle_ms(2000);
    node.server->resume();
    node.fill_cache();
    CHECK(said(*first) == "'a'");
    CHECK(said(*second).empty());
  }
  SUBCASE("a client behind it does not time out beside a further element") {
    const auto third = node.client();
    pusher->received(request(words("LPOP jobs")));
    third->received(request(words("BLPOP jobs 1")));
    pusher->received(request(words("RPUSH jobs a b c")));
    node.backend.idle_ms(2000);
    node.server->resume();
    node.fill_cache();
    CHECK(said(*third) == "['jobs', 'c']");
  }
  SUBCASE("CLIENT UNBLOCK ends its wait at once") {
    pusher->received(request(words("CLIENT UNBLOCK " + std::to_string(first->id()) + " ERROR")));
    node.server->resume();
    CHECK(said(*first).starts_with("-UNBLOCKED"));
    CHECK(said(*second) == "['jobs', 'a']");
  }
  SUBCASE("the next one gets the element if it disconnects") {
    first.reset();
    node.fill_cache();
    CHECK(said(*second) == "['jobs', 'a']");
  }
}

TEST_CASE("a client that hangs up while its pop waits for the disk is disconnected") {
  ColdNode node{"RPUSH low x", "SET text v"};
  const auto worker = node.client();
  worker->received(request(words("BLPOP high low 0")));
  CHECK(said(*worker).empty());
  CHECK(worker->hang_up());
  const auto reader = node.client();
  reader->received(request(words("GET text")));
  CHECK_FALSE(reader->hang_up());
}

TEST_CASE("the $ of XREAD is the end of a cold stream at the time of the request") {
  ColdNode node{"XADD cold 1-1 f v"};
  const auto reader = node.client();
  reader->received(request(words("XREAD BLOCK 0 STREAMS hot cold $ $")));
  node.client()->received(request(words("XADD hot 1-1 f new")));
  node.fill_cache();
  CHECK(said(*reader).contains("'new'"));
}

TEST_CASE("the disk read of an EXEC follows its SELECT") {
  ColdNode node{"SELECT 1", "MSET a 1 b 2 c 3"};
  node.backend.end_tick();
  const auto client = node.client();
  for (const auto* line : {"MULTI", "SELECT 1", "GET a", "GET b", "GET c", "EXEC"}) {
    client->received(request(words(line)));
  }
  REQUIRE(node.backend.fetched.size() == 1);
  CHECK(node.backend.fetched.front().size() == 3);
}

TEST_CASE("EXEC asks the disk for all its keys at once, and runs its commands once") {
  ColdNode node{"SET n 1", "HSET h f v", "RPUSH l x"};
  node.backend.end_tick();
  const auto client = node.client();
  for (const auto* line : {"MULTI", "INCR new", "INCR n", "HGET h f", "LPOP l", "EXEC"}) {
    client->received(request(words(line)));
  }
  CHECK(said(*client) == "OK QUEUED QUEUED QUEUED QUEUED");
  REQUIRE(node.backend.fetched.size() == 1);
  CHECK(node.backend.fetched.front().size() == 3);
  node.fill_cache();
  CHECK(said(*client) == "[1, 2, 'v', 'x']");
}

TEST_CASE("a write to a watched key aborts an EXEC that waits for the disk") {
  ColdNode node{"SET watched 1", "SET cold 1"};
  const auto client = node.client();
  const auto other = node.client();
  client->received(request(words("WATCH watched")));
  CHECK(said(*client).empty());
  node.fill_cache();
  client->received(request(words("MULTI")) + request(words("INCR cold")) + request(words("EXEC")));
  CHECK(said(*client) == "OK OK QUEUED");
  other->received(request(words("INCR watched")));
  node.fill_cache();
  CHECK(said(*client).starts_with("nil"));
}

TEST_CASE("a pipeline asks the disk for all its keys at once, and is answered in order") {
  ColdNode node{"SET a 1", "RPUSH b x y", "SET c 3", "SET d 4"};
  const auto client = node.client();
  client->received(request(words("GET a")) + request(words("LLEN b")) +
                   request(words("MGET c d none")));
  REQUIRE(node.backend.fetched.size() == 1);
  CHECK(node.backend.fetched.front().size() == 3);  // only the first key of MGET
  node.backend.store.set_far(false);
  node.read_disk();
  CHECK(said(*client) == "'1' 2 ['3', '4', nil]");
  CHECK(node.backend.fetched.size() == 1);
}

TEST_CASE("a pipeline on a large collection asks the disk once for what each command needs") {
  constexpr std::size_t fields = 5000;  // more than memory loads as a whole
  constexpr std::size_t requests = 100;
  ColdNode node{"SET other 1"};
  {
    resp::Server before(node.backend, {});
    resp::Session client(before, "client", "server");
    Words fill{"HSET", "h"};
    for (std::size_t i = 0; i < fields; ++i) {
      fill.insert(fill.end(), {"f" + std::to_string(i), "v"});
    }
    node.backend.store.set_far(false);
    client.received(request(fill));
    node.backend.end_tick();
    node.backend.pass_ms(100'000);
  }
  node.server.reset();
  node.backend.restart();
  node.server.emplace(node.backend, resp::Options{});
  node.backend.store.set_far(true);
  const auto client = node.client();
  std::string pipeline;
  for (std::size_t i = 0; i < requests; ++i) {
    pipeline += request(words("HGET h f" + std::to_string(i)));
  }
  client->received(pipeline);
  for (std::size_t i = 0; client->is_blocked() && i < 10 * requests; ++i) {
    node.read_disk();
  }
  CHECK_FALSE(client->is_blocked());
  std::size_t rows = 0;
  for (const auto& fetch : node.backend.fetched) {
    rows += fetch.size();
  }
  CHECK(rows < 6 * requests);
}

TEST_CASE("a write on top of what only the disk has is made once") {
  ColdNode node{"SET n 40", "HSET h f 1"};
  const auto client = node.client();
  client->received(request(words("INCRBY n 2")) + request(words("HINCRBY h f 1")));
  CHECK(said(*client).empty());
  // The rows are evicted again before the command runs. Then it waits for the disk.
  for (int i = 0; i < 3; ++i) {
    node.read_disk();
  }
  CHECK(said(*client) == "42 2");
}

TEST_CASE("a command that ran in vain leaves no trace in the statistics") {
  ColdNode node{"SET a 1", "SET b 2", "RPUSH l x"};
  const auto client = node.client();
  // MGET has found one of its two keys when it runs for the first time.
  client->received(request(words("GET a")) + request(words("LSET l 0 y")) +
                   request(words("MGET a b")));
  for (int i = 0; i < 3; ++i) {
    node.read_disk();
  }
  CHECK(said(*client) == "'1' OK ['1', '2']");
  client->received(request(words("INFO")));
  const std::string info = said(*client);
  CHECK(info.contains("keyspace_hits:3\r\n"));
  CHECK(info.contains("keyspace_misses:0\r\n"));
  CHECK(info.contains("total_error_replies:0\r\n"));
}

TEST_CASE("a client may go while the disk is read for it") {
  ColdNode node{"SET a 1"};
  auto client = node.client();
  client->received(request(words("GET a")));
  client.reset();
  node.read_disk();
  CHECK(node.server->sessions().empty());
}

}  // namespace
}  // namespace starling::test
