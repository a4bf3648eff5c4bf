#include "client/kvctl/redis/replication/early_expiries.h"

#include <set>
#include <vector>

#include <doctest/doctest.h>

namespace starling::migration {
namespace {

// An import that is behind: its clock says 5,000, and the source has set deadlines at 1,000.
struct LateImport {
  static constexpr std::int64_t now_ms = 5000;
  EarlyExpiries expiries;

  void apply(const Args& words) { expiries.note(words, uses_of_change(words, 0), now_ms); }
  [[nodiscard]] bool revives(const Args& words) const {
    return expiries.revives(words, uses_of_change(words, 0), now_ms);
  }
};

TEST_CASE("a key that has expired here is read anew only if the source lets it live") {
  LateImport import;
  import.apply({"SET", "k", "1", "PXAT", "1000"});
  CHECK_FALSE(import.revives({"INCR", "k"}));
  CHECK_FALSE(import.revives({"PEXPIREAT", "k", "2000"}));
  CHECK_FALSE(import.revives({"SET", "k", "1", "PXAT", "9000"}));
  CHECK(import.revives({"PEXPIREAT", "k", "9000"}));
  CHECK(import.revives({"PERSIST", "k"}));
  CHECK(import.revives({"RENAME", "k", "other"}));
  import.apply({"SET", "k", "1", "PXAT", "9000"});
  CHECK_FALSE(import.revives({"PERSIST", "k"}));
}

TEST_CASE("a change of an expired key leaves it doubtful until the source deletes it") {
  LateImport import;
  for (const char* key : {"deleted", "changed"}) {
    import.expiries.note({.key = key, .items = {"1"}, .expires_at_ms = 1000});
    import.apply({"INCR", key});
  }
  import.apply({"DEL", "deleted"});
  CHECK(import.expiries.take_doubtful() == std::vector<KeyName>{{0, "changed"}});
}

TEST_CASE("only the field that has expired here makes its hash doubtful") {
  LateImport import;
  import.apply({"HSETEX", "old", "PXAT", "1000", "FIELDS", "1", "f", "1"});
  import.apply({"RENAME", "old", "h"});
  CHECK(import.revives({"HPERSIST", "h", "FIELDS", "1", "f"}));
  CHECK_FALSE(import.revives({"HPEXPIREAT", "h", "9000", "FIELDS", "1", "g"}));
  import.apply({"HDEL", "h", "f"});
  CHECK_FALSE(import.revives({"HPEXPIREAT", "h", "9000", "FIELDS", "1", "f"}));
}

TEST_CASE("a hash whose fields have all expired here has lost its own deadline") {
  LateImport import;
  import.apply({"HSETEX", "h", "PXAT", "1000", "FIELDS", "1", "f", "1"});
  CHECK(import.revives({"PEXPIREAT", "h", "9000"}));
  import.apply({"HSETEX", "h", "PXAT", "9000", "FIELDS", "1", "g", "1"});
  CHECK_FALSE(import.revives({"PEXPIREAT", "h", "9000"}));
}

TEST_CASE("a key of an earlier run may have expired if the node lacks it, and so may any field") {
  LateImport import;
  import.expiries.inherit({0, "missing"}, -2);
  import.expiries.inherit({0, "lasting"}, -1);
  import.expiries.inherit({0, "due"}, 5100);
  const auto may_revive = [&](const Args& words) {
    return import.expiries.may_revive_inherited(words, uses_of_change(words, 0),
                                                LateImport::now_ms);
  };
  import.apply({"INCR", "missing"});
  CHECK(may_revive({"PEXPIREAT", "missing", "9000"}));
  CHECK(may_revive({"SUNIONSTORE", "u", "lasting", "missing"}));
  CHECK(may_revive({"HPERSIST", "lasting", "FIELDS", "1", "f"}));
  CHECK(import.revives({"PERSIST", "due"}));
  CHECK_FALSE(may_revive({"INCR", "missing"}));
  CHECK_FALSE(may_revive({"RPOPLPUSH", "lasting", "missing"}));
  CHECK_FALSE(may_revive({"PEXPIREAT", "lasting", "9000"}));
  CHECK(import.expiries.take_doubtful().empty());
  CHECK(keys_with_needed_values(
            std::vector<Args>{
                {"SET", "a", "1"}, {"incr", "b"}, {"SELECT", "3"}, {"INCR", "b"}, {"INCR", "b"}},
            0) == std::vector<KeyName>{{0, "b"}, {3, "b"}});
  import.apply({"SET", "missing", "1"});
  CHECK_FALSE(may_revive({"PEXPIREAT", "missing", "9000"}));
}

TEST_CASE("an extension that the node confirms after the old deadline makes its keys overdue") {
  EarlyExpiries expiries;
  std::uint64_t offset = 0;
  const auto send = [&](const Args& words) {
    expiries.note_sent(words, uses_of_change(words, 0), ++offset, 5000);
    expiries.note(words, uses_of_change(words, 0), 5000);
  };
  for (const char* key : {"in time", "late", "counted"}) {
    expiries.note({.key = key, .items = {"1"}, .expires_at_ms = 8000});
  }
  send({"PERSIST", "in time"});
  send({"PERSIST", "late"});
  send({"INCR", "counted"});
  send({"COPY", "in time", "good copy"});
  send({"COPY", "late", "bad copy"});
  CHECK(expiries.take_overdue(1, 7999).empty());
  CHECK(expiries.take_overdue(1, 8000).empty());
  CHECK(expiries.take_overdue(2, 8000) == std::set<KeyName>{{0, "bad copy"}, {0, "late"}});
  CHECK(expiries.take_overdue(5, 9000).empty());
}

}  // namespace
}  // namespace starling::migration
