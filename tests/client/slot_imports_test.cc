#include "client/kvctl/redis/replication/slot_imports.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace starling::migration {
namespace {

TEST_CASE("the begin and the end of an import of slots are told in the words of Redis and Valkey") {
  using Kind = SlotImportEvent::Kind;
  const auto of_redis = [](const std::string& state) {
    return slot_import_event(
        {"CLUSTER", "SYNCSLOTS", "CONF", "ASM-TASK", "n:from:to:" + state + ":5-5 3300-3301"});
  };
  const auto of_valkey = [](const std::string& state) {
    return slot_import_event(
        {"CLUSTER", "SYNCSLOTS", "FINISH", "STATE", state, "NAME", "n", "MESSAGE", ""});
  };
  for (const auto& begin :
       {of_redis("import:connecting"),
        slot_import_event({"CLUSTER", "SYNCSLOTS", "ESTABLISH", "SOURCE", "from", "NAME", "n",
                           "SLOTSRANGE", "3300", "3301", "5", "5"})}) {
    REQUIRE(begin);
    CHECK(begin->kind == Kind::begin);
    CHECK(begin->name == "n");
    CHECK((begin->slots == SlotSet().set(5).set(3300).set(3301)));
  }
  CHECK(of_redis("import:completed").value().kind == Kind::success);
  CHECK(of_redis("import:failed").value().kind == Kind::failure);
  CHECK(of_valkey("SUCCESS").value().kind == Kind::success);
  CHECK(of_valkey("FAILED").value().kind == Kind::failure);
  CHECK_FALSE(of_redis("migrate:completed"));
  CHECK((flushed_slots({"TRIMSLOTS", "RANGES", "1", "16383", "99999"}) == SlotSet().set(16'383)));
}

TEST_CASE("the changes of an import wait with their databases, and other changes pass") {
  SlotImports imports;
  imports.begin({.name = "n", .slots = SlotSet().set(resp::key_slot("b"))});
  CHECK(imports.hold(0, {"SET", "b", "of an attempt that failed"}));
  imports.restart(SlotSet().set(resp::key_slot("b")));
  CHECK(imports.hold(2, {"INCR", "{b}n"}));
  CHECK_FALSE(imports.hold(0, {"INCR", "other"}));
  CHECK_FALSE(imports.hold(0, {"PUBLISH", "b", "message"}));
  std::vector<Args> replayed;
  CHECK(imports.replay("n", [&](std::uint32_t db, Args words) {
    words.push_back(std::to_string(db));
    replayed.push_back(std::move(words));
    return true;
  }));
  CHECK(replayed == std::vector<Args>{{"INCR", "{b}n", "2"}});
  imports.end("n");
  CHECK_FALSE(imports.hold(2, {"INCR", "{b}n"}));
}

}  // namespace
}  // namespace starling::migration
