// The renewal of the filter of stored objects.
#include "server/replica/memtable/stored/stored_filter.h"

#include <memory>
#include <utility>

#include "tests/server/replica/keyspace_helpers.h"

namespace starling::test {
namespace {

// The checkpoint drops all counter tombstones from the disk.
void renew_filter(TestGroup& group) {
  const auto job = group->checkpoint(group.now_ms, group->applied());
  group->memtable().filter().begin_renewal();
  REQUIRE(group.store().sync());
  group->checkpoint_done(job->run(group.store()));
  replica::SnapshotJob::Params params;
  params.kind = replica::SnapshotJobKind::keys;
  params.filter = std::make_shared<replica::StoredFilter>(group->memtable().new_filter());
  REQUIRE_FALSE(replica::SnapshotJob(params).run(group.store()).error);
  group->memtable().filter().complete(std::move(*params.filter));
}

TEST_CASE("a renewed filter forgets a counter, and has it again after the next increment") {
  TestGroup group(1);
  Command increment = incr("key");
  Command reset = del("key");
  SUBCASE("a string that was deleted") {}
  SUBCASE("a string that was overwritten") { reset = set("key", "1"); }
  SUBCASE("a hash") { increment = hash_incr("key", "field"); }
  group.run(increment);
  group.run(reset);
  renew_filter(group);
  const replica::StoredFilter& filter = group->memtable().filter();
  CHECK_FALSE(filter.may_hold_beyond_text(hash_key(0, "key")));
  group.run(increment);  // memory still has the tombstone
  CHECK(filter.may_hold(hash_key(0, "key")));
  CHECK(filter.may_hold_beyond_text(hash_key(0, "key")));
}

}  // namespace
}  // namespace starling::test
