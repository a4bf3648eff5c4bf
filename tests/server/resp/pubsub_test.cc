// PUBLISH and SUBSCRIBE on one node.
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

// Returns the messages that wait for a client.
std::vector<std::string> heard(resp::Session& session) {
  const std::string output = std::exchange(session.output(), {});
  ReplyReader reader(output);
  std::vector<std::string> replies;
  while (!reader.done()) {
    replies.push_back(reader.read());
  }
  return replies;
}

std::vector<std::string> send_line(resp::Session& session, std::string_view line) {
  session.received(request(words(line)));
  return heard(session);
}

using Texts = std::vector<std::string>;

struct Room {
  TestServer redis;
  resp::Session listener{redis.server, "listener", "server"};
};

TEST_CASE("each channel is confirmed by itself, with how many there are now") {
  Room room;
  CHECK(send_line(room.listener, "SUBSCRIBE a b a") ==
        Texts{"['subscribe', 'a', 1]", "['subscribe', 'b', 2]", "['subscribe', 'a', 2]"});
  CHECK(send_line(room.listener, "PSUBSCRIBE x*") == Texts{"['psubscribe', 'x*', 3]"});
  CHECK(send_line(room.listener, "UNSUBSCRIBE b nosuch") ==
        Texts{"['unsubscribe', 'b', 2]", "['unsubscribe', 'nosuch', 2]"});
  CHECK(send_line(room.listener, "PUNSUBSCRIBE") == Texts{"['punsubscribe', 'x*', 1]"});
  CHECK(send_line(room.listener, "UNSUBSCRIBE") == Texts{"['unsubscribe', 'a', 0]"});
  CHECK(send_line(room.listener, "UNSUBSCRIBE") == Texts{"['unsubscribe', nil, 0]"});
}

TEST_CASE("a message reaches those who listen, once for each channel and pattern") {
  Room room;
  send_line(room.listener, "SUBSCRIBE news");
  send_line(room.listener, "PSUBSCRIBE n* *s z*");
  CHECK(room.redis.ask("PUBLISH news hello") == "3");
  CHECK(heard(room.listener) == Texts{"['message', 'news', 'hello']",
                                      "['pmessage', '*s', 'news', 'hello']",
                                      "['pmessage', 'n*', 'news', 'hello']"});
  CHECK(room.redis.ask("PUBLISH other hello") == "0");
  CHECK(heard(room.listener).empty());
}

TEST_CASE("RESP3 pushes, and leaves the connection free for other commands") {
  Room room;
  send_line(room.listener, "HELLO 3");
  CHECK(send_line(room.listener, "SUBSCRIBE a") == Texts{">'subscribe', 'a', 1>"});
  CHECK(send_line(room.listener, "GET k") == Texts{"nil"});
  CHECK(send_line(room.listener, "PING") == Texts{"PONG"});
  room.redis.ask("PUBLISH a hello");
  CHECK(heard(room.listener) == Texts{">'message', 'a', 'hello'>"});
}

TEST_CASE("in RESP2 little else is allowed to those who listen") {
  Room room;
  send_line(room.listener, "SUBSCRIBE a");
  CHECK(send_line(room.listener, "GET k") ==
        Texts{"-ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / "
              "RESET are allowed in this context"});
  CHECK(send_line(room.listener, "PING") == Texts{"['pong', '']"});
  CHECK(send_line(room.listener, "PING x") == Texts{"['pong', 'x']"});
  CHECK(send_line(room.listener, "RESET") == Texts{"RESET"});
  CHECK(room.redis.ask("PUBLISH a hello") == "0");
  CHECK(send_line(room.listener, "GET k") == Texts{"nil"});
}

TEST_CASE("a message to oneself comes behind the reply of the command that sent it") {
  Room room;
  send_line(room.listener, "HELLO 3");
  send_line(room.listener, "SUBSCRIBE a");
  room.listener.received(request({"MULTI"}) + request({"PUBLISH", "a", "hello"}) +
                         request({"PING"}) + request({"EXEC"}));
  CHECK(heard(room.listener) ==
        Texts{"OK", "QUEUED", "QUEUED", "[1, PONG]", ">'message', 'a', 'hello'>"});
}

TEST_CASE("messages arrive even where replies are turned off") {
  Room room;
  CHECK(send_line(room.listener, "CLIENT REPLY OFF").empty());
  CHECK(send_line(room.listener, "SUBSCRIBE a") == Texts{"['subscribe', 'a', 1]"});
  room.redis.ask("PUBLISH a hello");
  CHECK(heard(room.listener) == Texts{"['message', 'a', 'hello']"});
}

TEST_CASE("PUBSUB tells who listens to what, until they go") {
  TestServer redis;
  {
    resp::Session one(redis.server, "one", "server");
    resp::Session two(redis.server, "two", "server");
    send_line(one, "SUBSCRIBE a ab");
    send_line(two, "SUBSCRIBE a");
    send_line(two, "PSUBSCRIBE x* y*");
    send_line(one, "PSUBSCRIBE x*");
    CHECK(redis.sorted("PUBSUB CHANNELS") == Texts{"'a'", "'ab'"});
    CHECK(redis.sorted("PUBSUB CHANNELS ?b") == Texts{"'ab'"});
    CHECK(redis.ask("PUBSUB NUMSUB a zz") == "['a', 2, 'zz', 0]");
    CHECK(redis.ask("PUBSUB NUMPAT") == "2");
    CHECK(redis.ask("CLIENT LIST TYPE pubsub").find("addr=two") != std::string::npos);
  }
  CHECK(redis.ask("PUBSUB CHANNELS") == "[]");
  CHECK(redis.ask("PUBSUB NUMPAT") == "0");
  CHECK(redis.ask("PUBLISH a hello") == "0");
  CHECK(redis.ask("PUBSUB CHANNELS a b") ==
        "-ERR unknown subcommand or wrong number of arguments for 'CHANNELS'. Try PUBSUB HELP.");
}

TEST_CASE("shard channels are names of their own") {
  Room room;
  CHECK(send_line(room.listener, "SSUBSCRIBE a b") ==
        Texts{"['ssubscribe', 'a', 1]", "['ssubscribe', 'b', 2]"});
  CHECK(send_line(room.listener, "PSUBSCRIBE *") == Texts{"['psubscribe', '*', 1]"});
  CHECK(room.redis.ask("SPUBLISH a hello") == "1");
  CHECK(room.redis.ask("PUBLISH a others") == "1");
  CHECK(heard(room.listener) ==
        Texts{"['smessage', 'a', 'hello']", "['pmessage', '*', 'a', 'others']"});
  CHECK(room.redis.sorted("PUBSUB SHARDCHANNELS") == Texts{"'a'", "'b'"});
  CHECK(room.redis.ask("PUBSUB CHANNELS") == "[]");
  CHECK(room.redis.ask("PUBSUB SHARDNUMSUB a c") == "['a', 1, 'c', 0]");
  CHECK(send_line(room.listener, "PUNSUBSCRIBE") == Texts{"['punsubscribe', '*', 0]"});
  CHECK(send_line(room.listener, "GET k")[0].starts_with("-ERR Can't execute 'get'"));
  CHECK(send_line(room.listener, "SUNSUBSCRIBE a") == Texts{"['sunsubscribe', 'a', 1]"});
  CHECK(send_line(room.listener, "SUNSUBSCRIBE") == Texts{"['sunsubscribe', 'b', 0]"});
  CHECK(send_line(room.listener, "GET k") == Texts{"nil"});
  room.redis.ask("MULTI");
  room.redis.ask("SSUBSCRIBE a");
  CHECK(room.redis.ask("EXEC") == "[-ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client]");
}

TEST_CASE("messages from other nodes reach local subscribers") {
  Room room;
  send_line(room.listener, "SUBSCRIBE news");
  send_line(room.listener, "SSUBSCRIBE news");
  replica::Channels& others = room.redis.backend.replica().channels();
  CHECK(others.own_interest()->more.size() == 1);  // both have the same number
  others.heard({{{"news", "one", false}, {"news", "two", true}, {"other", "x", false}}, 1});
  others.heard({{{std::string(resp::max_channel_bytes + 1, 'x'), "x", false}}, 4});
  room.redis.server.pubsub().deliver_from_peers();
  CHECK(heard(room.listener) == Texts{"['message', 'news', 'one']", "['smessage', 'news', 'two']"});
  send_line(room.listener, "UNSUBSCRIBE");
  send_line(room.listener, "SUNSUBSCRIBE");
  CHECK_FALSE(others.own_interest().has_value());
}

TEST_CASE("keyspace notifications tell what was kept, to whom asked for it") {
  Room room;
  send_line(room.listener, "PSUBSCRIBE __key*");
  const auto events_of = [&](std::string_view line) {
    room.redis.ask(line);
    Texts events;
    for (const std::string& text : heard(room.listener)) {
      events.push_back(text.substr(text.find("__key", 20)));
    }
    return events;
  };
  CHECK(events_of("SET k 1") == Texts{});
  CHECK(
      room.redis.ask("CONFIG SET notify-keyspace-events Kq").starts_with("-ERR CONFIG SET failed"));
  CHECK(room.redis.ask("CONFIG SET notify-keyspace-events KEA") == "OK");
  CHECK(room.redis.ask("CONFIG GET notify*") == "['notify-keyspace-events', 'AKE']");
  CHECK(events_of("SET k 2") == Texts{"__keyspace@0__:k', 'set']", "__keyevent@0__:set', 'k']"});
  CHECK(events_of("GET k") == Texts{});
  CHECK(events_of("DEL nothing") == Texts{});
  room.redis.ask("CONFIG SET notify-keyspace-events E$lx");
  CHECK(events_of("DEL k") == Texts{});
  CHECK(events_of("RPUSH l a") == Texts{"__keyevent@0__:rpush', 'l']"});
  room.redis.ask("CONFIG SET notify-keyspace-events Esg");
  CHECK(events_of("SADD s a b c d e f") == Texts{"__keyevent@0__:sadd', 's']"});
  CHECK(events_of("SREM s a b c d e f") ==
        Texts{"__keyevent@0__:srem', 's']", "__keyevent@0__:del', 's']"});
}

TEST_CASE("a key or a value that is spelled like an option does not change the event") {
  Room room;
  room.redis.ask("RPUSH left a b");
  room.redis.ask("ZADD min 1 a 2 b");
  room.redis.ask("SET persist 1");
  room.redis.ask("CONFIG SET notify-keyspace-events KAm");
  send_line(room.listener, "PSUBSCRIBE __keyspace@*");
  const auto events_of = [&](std::string_view command) {
    room.redis.ask(command);
    Texts names = heard(room.listener);
    for (std::string& name : names) {  // the last word of ['pmessage', …, 'rpop']
      name.resize(name.rfind('\''));
      name.erase(0, name.rfind('\'') + 1);
    }
    return names;
  };
  CHECK(events_of("LMPOP 1 left RIGHT") == Texts{"rpop"});
  CHECK(events_of("ZMPOP 1 min MAX") == Texts{"zpopmax"});
  CHECK(events_of("ZADD z 1 incr") == Texts{"zadd"});
  CHECK(events_of("GETEX persist EX 100") == Texts{"expire"});
  CHECK(events_of("SET k keepttl EX 100") == Texts{"set", "expire"});
  CHECK(events_of("SET absent v IFNE get") == Texts{"set"});
}

TEST_CASE("a write reports the data that has expired under it") {
  Room room;
  for (const char* line :
       {"SELECT 1", "SET k old PX 10", "SELECT 0", "SET k 1", "HSET h a 1 b 2"}) {
    room.redis.ask(line);
  }
  room.redis.ask("CONFIG SET notify-keyspace-events Ehx");
  send_line(room.listener, "PSUBSCRIBE __keyevent@*");
  room.redis.backend.idle_ms(20);
  room.redis.ask("MOVE k 1");
  CHECK(heard(room.listener).at(0).contains("__keyevent@1__:expired"));
  room.redis.ask("HSETEX h PXAT 1 FIELDS 1 a 2");
  CHECK(heard(room.listener).at(1).contains("__keyevent@0__:hdel"));
}

TEST_CASE("the subscriptions of a connection are bounded, and counted as its memory") {
  Room room;
  const std::size_t before = room.listener.memory_bytes();
  send_line(room.listener, "SUBSCRIBE a");
  CHECK(room.listener.memory_bytes() > before + resp::Subscriptions::bytes_for(""));
  CHECK(room.redis.ask({"PUBLISH", std::string(resp::max_channel_bytes + 1, 'a'), ""}) ==
        "-ERR a channel's name has 4097 bytes; the limit is 4096");
  Words many{"SUBSCRIBE"};
  many.resize(1 + resp::Subscriptions::max_bytes / resp::Subscriptions::bytes_for(""), "x");
  room.listener.received(request(many));
  CHECK(heard(room.listener) ==
        Texts{"-ERR too many subscriptions: one connection may hold 16777216 bytes of them"});
  send_line(room.listener, "UNSUBSCRIBE");
  CHECK(room.listener.subscriptions().bytes() == 0);
}

TEST_CASE("those who would hold too much unsent are cut off, not left with a gap") {
  Room room;
  send_line(room.listener, "SUBSCRIBE a");
  send_line(room.listener, "PSUBSCRIBE a* *");
  const std::string message(8u << 20, 'm');
  room.redis.ask("MULTI");  // one tick, with three times its limit
  for (int i = 0; i < 3; ++i) {
    room.redis.ask({"PUBLISH", "a", message});
  }
  // 64 MiB hold seven messages of 8 MiB with their overhead.
  CHECK(room.redis.ask("EXEC") == "[3, 3, 3]");  // the messages are sent at its end
  CHECK(room.listener.closing());
  CHECK(room.listener.output().size() < room.redis.server.options().max_push_bytes);
}

TEST_CASE("a subscriber that gets little stays when others get too much, and the log names them") {
  resp::Options options;
  options.max_push_bytes = 1u << 20;
  TestServer redis({}, options);
  resp::Session busy(redis.server, "busy", "server");
  resp::Session quiet(redis.server, "quiet", "server");
  send_line(busy, "SUBSCRIBE a");
  send_line(quiet, "SUBSCRIBE b");
  redis.ask("MULTI");
  redis.ask({"PUBLISH", "a", std::string((1u << 20) - 100, 'm')});
  redis.ask({"PUBLISH", "a", std::string(200, 'm')});
  redis.ask({"PUBLISH", "b", std::string(200, 'm')});
  CHECK(redis.ask("EXEC") == "[1, 1, 1]");
  CHECK(busy.closing());
  CHECK_FALSE(quiet.closing());
  REQUIRE(redis.backend.logged.size() == 1);
  CHECK(redis.backend.logged[0].starts_with("warning 1 subscribers"));
}

}  // namespace
}  // namespace starling::test
