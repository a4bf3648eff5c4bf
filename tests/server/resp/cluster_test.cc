// The cluster as clients for Redis Cluster see it.
#include <string>

#include "server/resp/cluster_nodes.h"
#include "tests/server/resp/test_server.h"
#include "wire/resp/key_slot.h"

namespace starling::test {
namespace {

resp::Options as_cluster() {
  resp::Options options = usual_options();
  options.as_cluster = true;
  options.advertised_address = "10.0.0.1:6380";
  return options;
}

TEST_CASE("the slot of a key depends on the part in braces") {
  CHECK(resp::key_slot("123456789") == 12739);  // the check value of the CRC, 0x31C3
  CHECK(resp::key_slot("a{b}c") == 3300);
  CHECK(resp::key_slot("{b}") == resp::key_slot("b"));
  CHECK(resp::key_slot("{}b") != resp::key_slot("b"));
  CHECK(resp::key_slot("a{b") != resp::key_slot("b"));
  CHECK(resp::key_slot("") == 0);
}

TEST_CASE("addresses in one network share more parts") {
  CHECK(resp::shared_parts("10.1.2.3", "10.1.2.30") == 3);
  CHECK(resp::shared_parts("10.1.2.3", "10.1.2.3") > 3);
  CHECK(resp::shared_parts("10.1.2.3", "10.12.2.3") == 1);
  CHECK(resp::shared_parts("fd00:1::2", "fd00:1::3") >
        resp::shared_parts("fd00:1::2", "fd00:2::2"));
  CHECK(resp::shared_parts("db1.example", "10.1.2.3") == 0);
  const auto v6 = resp::split_address("[::1]:6380");
  CHECK((v6.host == "::1" && v6.port == 6380));
  CHECK(resp::split_address("nothing").port == 0);
}

TEST_CASE("one shard has all slots") {
  TestServer redis({}, as_cluster());
  const std::string id = redis.ask("CLUSTER MYID");
  CHECK(id.size() == 42);
  CHECK(redis.ask("CLUSTER SLOTS") == "[[0, 16383, ['10.0.0.1', 6380, " + id + ", []]]]");
  redis.speak_resp3();
  CHECK(redis.ask("CLUSTER SHARDS") ==
        "[{'slots': [0, 16383], 'nodes': [{'id': " + id +
            ", 'port': 6380, 'ip': '10.0.0.1', 'endpoint': '10.0.0.1', 'role': 'master', "
            "'replication-offset': 0, 'health': 'online'}]}]");
  CHECK(redis.ask("CLUSTER NODES").ends_with(" myself,master - 0 0 1 connected 0-16383\n'"));
  CHECK(redis.ask("CLUSTER INFO").contains("cluster_state:ok\r\n"));
  CHECK(redis.ask("INFO cluster").contains("cluster_enabled:1\r\n"));
  for (const char* command : {"READONLY", "READWRITE", "ASKING"}) {
    CHECK(redis.ask(command) == "OK");
  }
}

TEST_CASE("keys are found by their slot") {
  TestServer redis({}, as_cluster());
  for (const char* name : {"{b}1", "{b}2", "b", "c"}) {
    CHECK(redis.ask({"SET", name, "x"}) == "OK");
  }
  CHECK(redis.ask("CLUSTER KEYSLOT b") == "3300");
  CHECK(redis.ask("CLUSTER COUNTKEYSINSLOT 3300") == "3");
  CHECK(redis.sorted("CLUSTER GETKEYSINSLOT 3300 9") ==
        std::vector<std::string>{"'b'", "'{b}1'", "'{b}2'"});
  CHECK(redis.sorted("CLUSTER GETKEYSINSLOT 3300 2").size() == 2);
  CHECK(redis.ask("CLUSTER GETKEYSINSLOT 3300 -1") == "-ERR Invalid slot or number of keys");
  CHECK(redis.ask("CLUSTER COUNTKEYSINSLOT 16384") == "-ERR Invalid slot");
}

TEST_CASE("without the flag the server is no cluster") {
  TestServer redis;
  for (const char* line : {"CLUSTER SLOTS", "CLUSTER COUNTKEYSINSLOT 1", "READONLY", "ASKING"}) {
    CHECK(redis.ask(line) == "-ERR This instance has cluster support disabled");
  }
}

}  // namespace
}  // namespace starling::test
