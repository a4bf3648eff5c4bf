// A retry of an applied request gets the same answer and has no second effect (R6.3).
#include "server/replica/objects/object.h"
#include "tests/server/replica/test_group.h"

namespace starling::test {
namespace {

constexpr OpId op{77, 1};

std::int64_t number(const std::expected<Group::Executed, wire::Error>& executed,
                    std::size_t i = 0) {
  REQUIRE(executed);
  return std::get<std::int64_t>(executed->results[i]);
}

TEST_CASE("a retry gets the first answer and has no effect") {
  TestGroup a(1);
  CHECK(number(a.execute({incr("n", 5)}, op)) == 5);
  a.run(incr("n", 1));
  const auto again = a.execute({incr("n", 5)}, op);
  CHECK(number(again) == 5);
  CHECK(again->repeated);
  CHECK(a.text(get("n")) == "6");
}

TEST_CASE("writes are answered as before, reads anew") {
  TestGroup a(1);
  const std::vector<Command> request{get("n"), incr("n", 2), set("k", "v"), get("n")};
  REQUIRE(a.execute(request, op));
  a.run(incr("n", 40));
  const auto again = a.execute(request, op);
  REQUIRE(again);
  CHECK(std::get<std::string>(again->results[0]) == "42");
  CHECK(number(again, 1) == 2);
  CHECK(std::holds_alternative<Ok>(again->results[2]));
  CHECK(std::get<std::string>(again->results[3]) == "42");
}

// Answers as often as it is asked, so that a second run would show.
class CountedCommands final : public replica::RedisCommands {
 public:
  Result run(replica::Transaction& transaction, const Command& command) override {
    replica::Object object(transaction, {command.db, command.key});
    object.create(ObjectType::flag);
    transaction.assign(object.cell(CellKind::flag), {});
    return std::string(command.args.size() > 1 ? 5000 : 1, static_cast<char>('0' + ++runs));
  }
  bool frees_room(const Command&) const override { return false; }
  bool keys_are_unlocked(const Command&) const override { return true; }
  int runs = 0;
};

TEST_CASE("a retry of a Redis command gets the first reply, or a word about one that is too long") {
  CountedCommands redis;
  TestGroup a(1);
  CHECK(a.refusal(command(CommandCode::redis, "k", {"X"})) == ErrorCode::unsupported);
  a->serve_redis(redis);
  const auto first = a.execute({command(CommandCode::redis, "k", {"X"})}, op);
  const auto again = a.execute({command(CommandCode::redis, "k", {"X"})}, op);
  REQUIRE((first && again));
  CHECK(std::get<std::string>(first->results[0]) == "1");
  CHECK(std::get<std::string>(again->results[0]) == "1");
  CHECK(again->repeated);

  constexpr OpId other{77, 2};
  const std::vector<Command> request{command(CommandCode::redis, "k", {"X", "long"})};
  REQUIRE(a.execute(request, other));
  const auto refused = a.execute(request, other);
  REQUIRE_FALSE(refused);
  CHECK(refused.error().message.contains("took effect at the first attempt"));
  CHECK(redis.runs == 2);
}

// Many requests increment a few keys. The keys take little memory, but the answers for retries do
// not.
TEST_CASE("answers that are kept count as dirty memory, and may fill it") {
  TestGroup a(1, {.memtable = {.memory_bytes = 256u << 10}});
  std::uint64_t sequence = 0;
  const auto increment = [&] { REQUIRE(a.execute({incr("n")}, OpId{77, ++sequence})); };
  increment();
  const std::size_t one = a->dirty_bytes();
  while (sequence < 1000) {
    increment();
  }
  CHECK(a->dirty_bytes() > one + 1000 * std::size_t{64});
  CHECK_FALSE(a->full());
  while (sequence < 3000) {
    increment();
  }
  CHECK(a->full());
  a.freeze();
  CHECK(a->full());
  a.write();
  a.told();
  CHECK_FALSE(a->full());
}

TEST_CASE("the answer is kept while a checkpoint is written, after it, and across restarts") {
  TestGroup a(1);
  REQUIRE(a.execute({incr("n")}, op));
  const auto retry = [&] {
    const auto again = a.execute({incr("n")}, op);
    CHECK(number(again) == 1);
    CHECK(again->repeated);
    CHECK(a.text(get("n")) == "1");
  };
  a.restart();
  retry();
  a.freeze();
  retry();
  a.write();
  retry();
  a.told();
  retry();
  a.restart();
  retry();
  CHECK(a.failed_checkpoint().error);
  retry();
}

// Sends so many requests that the group scans for the later ones of their session.
void keep_busy(TestGroup& group, std::uint64_t first) {
  for (std::uint64_t i = 0; i <= replica::RetryAnswers::reads_before_scan; ++i) {
    REQUIRE_FALSE(group.execute({incr("n")}, OpId{op.session, first + i})->repeated);
  }
}

TEST_CASE("new requests of a busy session read no rows, and its old ones find theirs") {
  TestGroup a(1);
  REQUIRE(a.execute({incr("n")}, op));
  a.checkpoint();
  keep_busy(a, 2);
  const std::uint64_t reads = a.store().reads + a.store().scans;
  keep_busy(a, 100);
  CHECK(a.store().reads + a.store().scans == reads);
  CHECK(a.execute({incr("n")}, op)->repeated);
}

TEST_CASE("a busy session finds the answer of a request that has overtaken its others") {
  constexpr OpId early{op.session, 500};
  TestGroup a(1);
  REQUIRE(a.execute({incr("n")}, early));
  SUBCASE("in a row of an earlier hour") {
    a.checkpoint();
    a.now_ms += 3'600'000;
    keep_busy(a, 1);
  }
  SUBCASE("in a row that was written after the scan") {
    keep_busy(a, 1);
    a.checkpoint();
  }
  SUBCASE("in a checkpoint that ends after the scan") {
    a.freeze();
    keep_busy(a, 1);
    a.write();
    CHECK(a.execute({incr("n")}, early)->repeated);
    a.told();
  }
  CHECK(a.execute({incr("n")}, early)->repeated);
}

TEST_CASE("the scan for a busy session holds neither for other hours nor after a state transfer") {
  constexpr OpId early{op.session, 500};
  TestGroup a(1);
  const std::uint64_t hour = a.now_ms / 3'600'000;
  replica::RetryAnswers answers(a.store());
  const auto scan = [&](std::uint64_t in_hour) {
    for (std::uint64_t i = 0; i <= replica::RetryAnswers::reads_before_scan; ++i) {
      REQUIRE_FALSE(answers.find({op.session, i}, {in_hour, in_hour}).value());
    }
  };
  const auto store_answer = [&] {
    REQUIRE(a.execute({incr("n")}, early));
    a.checkpoint();
  };
  SUBCASE("the clock comes to the hour of the row") {
    store_answer();
    scan(hour - 1);
  }
  SUBCASE("the row comes with a state") {
    scan(hour);
    store_answer();
    answers.clear();
  }
  CHECK(answers.find(early, {hour, hour}).value());
}

TEST_CASE("a failed checkpoint forgets no answer") {
  TestGroup a(1);
  REQUIRE(a.execute({incr("n")}, op));
  CHECK(a.failed_checkpoint().error);
  CHECK(a.execute({incr("n")}, op)->repeated);
  a.checkpoint();
  a.restart();
  CHECK(a.execute({incr("n")}, op)->repeated);
}

TEST_CASE("a node that has applied the entry answers for its writer") {
  TestGroup a(1);
  TestGroup b(2);
  REQUIRE(a.execute({incr("n", 3)}, op));
  b.pull_from(a);
  const auto again = b.execute({incr("n", 3)}, op);
  CHECK(number(again) == 3);
  CHECK(again->repeated);
  CHECK(b.own().empty());
}

TEST_CASE("an id that names another request is refused, not answered wrongly") {
  TestGroup a(1);
  REQUIRE(a.execute({incr("n")}, op));
  const auto other = a.execute({incr("n"), incr("n")}, op);
  REQUIRE_FALSE(other);
  CHECK(other.error().code == ErrorCode::bad_request);
}

TEST_CASE("a request without effect is not remembered: its retry is a first attempt") {
  TestGroup a(1);
  REQUIRE(a.execute({set_remove("s", {"nobody"})}, op));
  a.run(set_add("s", {"nobody", "else"}));
  CHECK(number(a.execute({set_remove("s", {"nobody"})}, op)) == 1);
}

TEST_CASE("an answer is kept for at least an hour, and not for ever") {
  TestGroup a(1);
  REQUIRE(a.execute({incr("n")}, op));
  a.checkpoint();
  a.now_ms += 3'600'000;
  a.run(set("k", "v"));
  a.checkpoint();
  CHECK(a.execute({incr("n")}, op)->repeated);
  a.now_ms += 3 * 3'600'000;
  a.run(set("k", "w"));
  a.checkpoint();
  CHECK_FALSE(a.execute({incr("n")}, op)->repeated);
}

}  // namespace
}  // namespace starling::test
