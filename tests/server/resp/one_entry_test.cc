// Runs commands that undo each other in one entry (MULTI), in one tick (a pipeline), and one by
// one. A later command must always see the earlier ones (R1.3). A restart then replays the log
// through the gate, like entries of a peer, and must give the same data.
#include "tests/server/resp/test_server.h"

namespace starling::test {
namespace {

enum class Manner { transaction, pipeline, one_by_one };

constexpr Manner manners[] = {Manner::transaction, Manner::pipeline, Manner::one_by_one};

constexpr std::string_view name_of(Manner manner) {
  return manner == Manner::transaction ? "MULTI" : manner == Manner::pipeline ? "pipeline" : "each";
}

using Commands = std::vector<std::string_view>;

// A client of a node. It is destroyed before the node restarts.
struct Client {
  explicit Client(MemoryNode& node, resp::Options options = {})
      : node(node), server(node, std::move(options)), session(server, "c", "s") {}

  MemoryNode& node;
  resp::Server server;
  resp::Session session;

  void send(const std::string& bytes) {
    session.received(bytes);
    node.end_tick();
    (void)server.take_sessions_to_flush();
  }
  std::string ask(std::string_view line) {
    session.output().clear();
    send(request(words(line)));
    return ReplyReader(session.output()).read();
  }
  void run(const Commands& commands, Manner manner) {
    std::string bytes = manner == Manner::transaction ? request({"MULTI"}) : "";
    for (const std::string_view command : commands) {
      if (manner == Manner::one_by_one) {
        send(request(words(command)));
      } else {
        bytes += request(words(command));
      }
    }
    send(bytes + (manner == Manner::transaction ? request({"EXEC"}) : ""));
  }
};

struct Shown {
  std::string_view question;
  std::string_view answer;
};

// Runs `before` and then `commands` in each of these ways. The data must match `shown`, also after
// a restart.
void check_family(const Commands& before, const Commands& commands,
                  const std::vector<Shown>& shown) {
  for (const Manner manner : manners) {
    CAPTURE(name_of(manner));
    MemoryNode node;
    {
      Client client(node);
      client.run(before, Manner::one_by_one);
      const std::uint64_t records = node.store.bounds().last;
      client.run(commands, manner);
      const std::uint64_t ticks = node.store.bounds().last - records;
      CHECK(ticks == (manner == Manner::one_by_one ? commands.size() : 1));
      for (const Shown& one : shown) {
        CHECK_MESSAGE(client.ask(one.question) == one.answer, one.question);
      }
    }
    node.restart();
    Client client(node);
    for (const Shown& one : shown) {
      CHECK_MESSAGE(client.ask(one.question) == one.answer, one.question, " after a restart");
    }
  }
}

TEST_CASE("a crash in a long command leaves each field old or new, with its increments and TTL") {
  for (const std::string_view command : {"HSET h a 99 b 99 c 99", "HDEL h a b c"}) {
    bool has_ended = false;
    for (int turns = 0; !has_ended; ++turns) {
      MemoryNode node;
      Client(node).run({"HSET h a 10 b 10 c 10", "HINCRBY h a 5", "HINCRBY h b 5", "HINCRBY h c 5",
                        "HEXPIRE h 1000 FIELDS 3 a b c"},
                       Manner::one_by_one);
      {
        Client client(node, in_small_turns());
        client.send(request(words(command)));
        for (int turn = 0; turn < turns && client.session.runs_long_command(); ++turn) {
          client.server.resume();
          node.end_tick();
        }
        has_ended = !client.session.runs_long_command();
      }
      node.restart();
      Client client(node);
      for (const std::string field : {"a", "b", "c"}) {
        const std::string value = client.ask("HGET h " + field);
        const bool has_ttl = !client.ask("HTTL h FIELDS 1 " + field).contains('-');
        CAPTURE(command);
        CHECK_MESSAGE((has_ttl ? value == "'15'" : value == "'99'" || value == "nil"), value);
      }
    }
  }
}

TEST_CASE("SADD/SREM/SADD ends with the element, in one MULTI and in one tick") {
  check_family({}, {"SADD s x", "SREM s x", "SADD s x"}, {{"SMEMBERS s", "['x']"}});
}

TEST_CASE("INCR/DEL/INCR counts only the last, in one MULTI and in one tick") {
  check_family({"INCRBY n 100"}, {"INCRBY n 10", "DEL n", "INCR n"}, {{"GET n", "'1'"}});
}

TEST_CASE("SADD/DEL/SADD keeps only what came after the DEL, in one MULTI and in one tick") {
  check_family({"SADD s old"}, {"SADD s x y", "DEL s", "SADD s x"},
               {{"SMEMBERS s", "['x']"}, {"SCARD s", "1"}});
}

TEST_CASE("SET/RENAME/SET leaves both names, in one MULTI and in one tick") {
  check_family({"SET a old", "SET b old"}, {"SET a first", "RENAME a b", "SET a second"},
               {{"GET a", "'second'"}, {"GET b", "'first'"}, {"DBSIZE", "2"}});
}

TEST_CASE("EXPIRE/PERSIST leaves no deadline, in one MULTI and in one tick") {
  check_family({"SET k v EX 50"}, {"EXPIRE k 10", "PERSIST k"},
               {{"TTL k", "-1"}, {"GET k", "'v'"}});
}

}  // namespace
}  // namespace starling::test
