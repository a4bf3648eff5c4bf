// The pages of a backup, and the restore of their records: what is missing comes back, once.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>
#include <zstd.h>

#include "crdt/internal_db.h"
#include "crdt/object_record.h"
#include "crdt/types/sorted_set.h"
#include "server/replica/checkpoint/pages/backup_context.h"
#include "server/replica/checkpoint/pages/backup_page.h"
#include "server/replica/objects/restore.h"
#include "server/replica/objects/types/consumer_group.h"
#include "server/replica/objects/types/hyperloglog.h"
#include "server/replica/objects/types/list.h"
#include "tests/server/replica/test_group.h"
#include "wire/restore.h"

namespace starling::test {
namespace {

using replica::BackupBlocks;
using replica::ConsumerGroup;
using replica::Object;
using replica::SnapshotJob;
using replica::SnapshotJobKind;
using replica::Transaction;

struct Saved {
  std::vector<std::string> records;
  std::vector<std::string> hashes;  // of the blocks
  std::size_t stored_blocks = 0;    // that the client did not know
  std::size_t pages = 0;
  std::uint64_t keys = 0;
};

Saved save(TestGroup& group, std::size_t page_bytes = 1u << 20, const std::string& known = {}) {
  REQUIRE_FALSE(group.checkpoint().error);
  Saved saved;
  std::optional<std::uint64_t> stored;
  SnapshotJob::Params params;
  params.kind = SnapshotJobKind::backup;
  params.limit = page_bytes;
  params.known = known;
  params.now_ms = static_cast<std::int64_t>(group.now_ms);
  do {
    const replica::SnapshotJobDone done = SnapshotJob(params).run(group.store());
    REQUIRE_MESSAGE(!done.error, done.error->message);
    CHECK(done.incomplete_object.empty());
    for (const std::string& block : done.items) {
      ByteReader in(block);
      saved.hashes.emplace_back(in.take(BackupBlocks::hash_size));
      (void)in.be<std::uint64_t>();
      std::string text(in.varint(), '\0');
      (void)in.varint();
      if (in.at_end()) {
        continue;
      }
      ++saved.stored_blocks;
      REQUIRE(ZSTD_decompress(text.data(), text.size(), in.rest().data(), in.remaining()) ==
              text.size());
      std::string_view rest = text;
      while (!rest.empty()) {
        const auto record = next_record(rest);
        REQUIRE(record);
        saved.records.emplace_back(*record);
      }
    }
    ++saved.pages;
    saved.keys += done.keys_seen;
    stored = done.keys_stored;
    REQUIRE(saved.pages < 10'000);  // otherwise the cursor does not advance
    params.snapshot = done.snapshot;
    params.cursor = done.next_cursor;
  } while (!params.cursor.empty());
  CHECK(stored == saved.keys);
  return saved;
}

// Returns the sum of the answers above 0.
std::int64_t restore(TestGroup& group, const std::vector<std::string>& records,
                     bool only_counts = false) {
  std::int64_t restored = 0;
  for (const std::string& bytes : records) {
    const auto record = decode_record(bytes);
    REQUIRE(record);
    const Command one{
        CommandCode::restore, record->db, std::string(record->key), {bytes}, only_counts ? 1 : 0};
    restored += std::max<std::int64_t>(0, std::get<std::int64_t>(group.run(one)));
  }
  return restored;
}

void on_stream(TestGroup& group, const std::function<void(Object&)>& work) {
  group.work([&](Transaction& transaction) {
    Object object(transaction, {0, "stream"});
    work(object);
  });
}

void put_entry(TestGroup& group, const std::string& id) {
  group.run(command(CommandCode::stream_put, "stream", {id, "f", "v" + id}));
}

// A key of each type.
void fill(TestGroup& group) {
  group.run(set("text", "hello"));
  group.run(incr("counter", 40));
  group.run(incr("counter", 2));
  group.run({CommandCode::set, 17, "text", {"in another database"}});
  group.run(set_add("set", {"a", "b", "c"}));
  group.run(hash_set("hash", {"f", "1", "g", "x"}));
  group.run(hash_incr("hash", "f", 4));
  group.run(hash_incr("hash", "only counted", 7));
  group.run(command(CommandCode::zset_add, "scores", {"one", "1", "top", "inf"}));
  group.run(command(CommandCode::list_push, "list", {"x", "y", "x"}));
  group.run(command(CommandCode::flag_enable, "flag"));
  group.run(command(CommandCode::mv_set, "register", {"v"}));
  group.work([](Transaction& transaction) {
    HyperLogLog counted;
    counted.add("a");
    counted.add("b");
    Object object(transaction, {0, "visitors"});
    REQUIRE(replica::join_hyperloglog(object, counted));
  });
  for (const char* id : {"5-1", "6-0", "7-0", "8-0"}) {
    put_entry(group, id);
  }
  on_stream(group, [](Object& stream) {
    ConsumerGroup readers(stream, "readers");
    readers.create({}, 0);
    (void)readers.read({.consumer = "bob", .count = 2, .may_deliver = {}},
                       [](const StreamId&, const DottedCell&) { return true; });
    readers.acknowledge({5, 1});
  });
  group.run(set("short", "lived"));
  group.run(command(CommandCode::expire, "short", {}, 5000));
}

std::vector<std::string> exported(TestGroup& group) {
  REQUIRE_FALSE(group.checkpoint().error);
  return group.page(SnapshotJobKind::export_);
}

TEST_CASE("a restore into an empty database brings back every type, and a second one nothing") {
  TestGroup from(1);
  fill(from);
  const Saved saved = save(from);
  TestGroup to(2);
  to.now_ms = from.now_ms;
  CHECK(restore(to, saved.records, true) > 0);
  CHECK(to->applied() == VersionVector());  // it only counted
  CHECK(restore(to, saved.records) > 0);
  const VersionVector after = to->applied();
  to.now_ms = from.now_ms;  // TTLs are in the lines
  CHECK(exported(to) == exported(from));
  on_stream(to, [](Object& stream) {
    const ConsumerGroup readers(stream, "readers");
    CHECK(readers.last() == StreamId{6, 0});
    CHECK(readers.entries_read() == 2);
    REQUIRE(readers.consumers().size() == 1);
    CHECK(readers.consumers()[0].name == "bob");
    CHECK(readers.consumers()[0].pending == 1);
    CHECK(readers.pending({6, 0})->deliveries == 1);
  });
  CHECK(restore(to, saved.records) == 0);
  CHECK(to->applied() == after);
}

TEST_CASE("beside an older member a restore brings back scripts, and refuses users") {
  const auto saved_field_of = [](std::string_view key) {
    TestGroup from(1);
    from.work([&](Transaction& transaction) {
      transaction.assign({{internal_db, key}, {CellKind::hash_field, "name"}}, "text");
    });
    return save(from).records;
  };
  TestGroup to(2);
  to->set_feature_rules({.problem = "b is older"});
  CHECK(restore(to, saved_field_of(scripts_key)) == 1);
  CHECK(to.refusal({CommandCode::restore, internal_db, std::string(users_key),
                    saved_field_of(users_key), 0}) == ErrorCode::refused);
}

TEST_CASE("a restore into a living database returns what was deleted and keeps what was written") {
  TestGroup group(1);
  fill(group);
  const Saved saved = save(group);
  group.run(set("text", "new"));
  group.run(incr("counter", 8));
  group.run(set_remove("set", {"a"}));
  group.run(set_add("set", {"d"}));
  group.run(hash_del("hash", {"g"}));
  group.run(hash_set("hash", {"f", "changed"}));
  group.run(command(CommandCode::list_push, "list", {"z"}));
  group.run(del("scores"));
  group.run(del("visitors"));
  CHECK(restore(group, saved.records) == 5);  // a, g, two members, the HyperLogLog
  CHECK(group.text(get("text")) == "new");
  CHECK(group.text(get("counter")) == "50");
  CHECK(group.list(set_members("set")) == List{"a", "b", "c", "d"});
  CHECK(group.list(hash_get_all("hash")) == List{"f", "changed", "g", "x", "only counted", "7"});
  CHECK(group.text(type("scores")) == "zset");
  CHECK(restore(group, saved.records) == 0);
}

TEST_CASE("a key of another type stays as it is, and a deadline stays the moment that it was") {
  TestGroup group(1);
  group.run(set_add("set", {"a"}));
  group.run(set("soon", "v"));
  group.run(command(CommandCode::expire, "soon", {}, 1000));
  group.run(set("later", "v"));
  group.run(command(CommandCode::expire, "later", {}, 100'000));
  group.run(hash_set("hash", {"f", "v", "g", "v"}));
  group.work([&](Transaction& transaction) {
    Object hash(transaction, {0, "hash"});
    hash.expire_field_at("f", static_cast<std::int64_t>(group.now_ms) + 1000);
  });
  const Saved saved = save(group);
  const auto ends = static_cast<std::int64_t>(group.now_ms) + 90'000;
  for (const char* key : {"set", "soon", "later", "hash"}) {
    group.run(del(key));
  }
  group.run(set("set", "a string now"));
  group.now_ms += 2000;
  for (const std::string& bytes : saved.records) {
    const auto record = decode_record(bytes);
    const std::string key(record->key);
    CAPTURE(key);
    const std::int64_t expected = key == "set"    ? wire::restore_other_type
                                  : key == "soon" ? wire::restore_expired
                                                  : 1;
    CHECK(group.number({CommandCode::restore, 0, key, {bytes}}) == expected);
  }
  CHECK(group.text(get("set")) == "a string now");
  CHECK(group.list(hash_get_all("hash")) == List{"g", "v"});
  group.work([&](Transaction& transaction) {
    const auto deadline = Object(transaction, {0, "later"}).deadline();
    REQUIRE(deadline);
    CHECK(*deadline > ends);
    CHECK(*deadline < ends + 20'000);
  });
}

TEST_CASE("large collections come in parts, and an interrupted restore of a list goes on") {
  const std::string padding(3000, 'x');
  constexpr int elements = 2000;  // 6 MB
  TestGroup from(1);
  List values;
  for (int i = 0; i < elements; ++i) {
    values.push_back(std::to_string(i) + padding);
  }
  from.run(command(CommandCode::list_push, "list", values));
  from.run(set_add("set", values));
  List pairs;
  for (const std::string& value : values) {
    pairs.push_back(value);
    pairs.emplace_back("1");
  }
  from.run(hash_set("hash", pairs));
  from.run(hash_incr("hash", values[7], 41));
  const Saved saved = save(from, 1u << 20);
  CHECK(saved.pages > 6);
  CHECK(saved.records.size() > 15);
  TestGroup to(2);
  // Only every second key part arrives at first: an interruption.
  const std::vector<std::string> half(saved.records.begin(),
                                      saved.records.begin() + saved.records.size() / 2);
  CHECK(restore(to, half) > 0);
  CHECK(restore(to, saved.records) > 0);
  CHECK(restore(to, saved.records) == 0);
  to.now_ms = from.now_ms;
  CHECK(to.number(set_size("set")) == elements);
  CHECK(to.text(hash_get("hash", values[7])) == "42");
  to.work([&](Transaction& transaction) {
    Object object(transaction, {0, "list"});
    int at = 0;
    replica::List(object).for_each(0, elements + 1, [&](std::string_view, std::string_view value) {
      CHECK(value == values[static_cast<std::size_t>(at)]);
      return ++at <= elements;
    });
    CHECK(at == elements);
  });
}

TEST_CASE("a list that was changed after an interrupted restore is said to be cut short") {
  TestGroup from(1);
  from.run(command(CommandCode::list_push, "list", List(1000, std::string(3000, 'x'))));
  const std::vector<std::string> records = save(from, 1u << 20).records;
  REQUIRE(records.size() == 3);
  const auto answer = [](TestGroup& node, const std::string& record) {
    return node.number(command(CommandCode::restore, "list", {record}));
  };
  TestGroup interrupted(2);
  CHECK(answer(interrupted, records[0]) > 0);
  interrupted.work([](Transaction& transaction) {
    Object object(transaction, {0, "list"});
    REQUIRE(replica::List(object).pop(ListEnd::left, [](std::string_view) {}));
  });
  CHECK(answer(interrupted, records[1]) == wire::restore_cut_short);
  TestGroup whole(3);
  CHECK(restore(whole, records) == 1000);
  whole.run(command(CommandCode::list_push, "list", {"new"}));
  CHECK(answer(whole, records[1]) == 0);
  CHECK(answer(from, records[1]) == 0);  // its elements are not from a restore
}

TEST_CASE("two nodes that restore the same while they are apart have it once when they meet") {
  TestGroup from(1);
  fill(from);
  const Saved saved = save(from);
  TestGroup a(2);
  TestGroup b(3);
  a.now_ms = b.now_ms = from.now_ms;
  b.run(set("own", "v"));  // the dots differ
  CHECK(restore(a, saved.records) > 0);
  CHECK(restore(b, saved.records) > 0);
  a.pull_from(b);
  b.pull_from(a);
  a.run(del("own"));
  a.now_ms = from.now_ms;  // TTLs are in the lines
  CHECK(exported(a) == exported(from));
  CHECK(restore(b, saved.records) == 0);
}

TEST_CASE("a few changed keys change a few blocks, and known blocks are not sent again") {
  TestGroup group(1);
  for (int i = 0; i < 20'000; i += 100) {
    std::vector<Command> commands;
    for (int j = i; j < i + 100; ++j) {
      commands.push_back(set("key" + std::to_string(j), "value " + std::to_string(j)));
    }
    group.run(std::move(commands));
  }
  const Saved first = save(group);
  CHECK(first.records.size() == 20'000);
  CHECK(first.hashes.size() > 40);
  std::string known;
  for (const std::string& hash : first.hashes) {
    known += hash;
  }
  CHECK(save(group, 1u << 20, known).stored_blocks == 0);
  group.run(set("key17", "changed"));
  group.run(del("key4711"));
  const Saved second = save(group, 64u << 10, known);  // other pages, but the same blocks
  CHECK(second.stored_blocks >= 1);
  CHECK(second.stored_blocks <= 2);
}

TEST_CASE("entries that come back are not delivered again to a group that has read them") {
  TestGroup group(1);
  for (const char* id : {"1-0", "2-0", "3-0"}) {
    put_entry(group, id);
  }
  const auto read = [&] {
    std::vector<std::uint64_t> delivered;
    on_stream(group, [&](Object& stream) {
      (void)ConsumerGroup(stream, "g")
          .read({.consumer = "c", .may_deliver = {}}, [&](const StreamId& id, const DottedCell&) {
            delivered.push_back(id.ms);
            return true;
          });
    });
    return delivered;
  };
  on_stream(group, [](Object& stream) { ConsumerGroup(stream, "g").create({}, 0); });
  CHECK(read() == std::vector<std::uint64_t>{1, 2, 3});
  put_entry(group, "4-0");
  const Saved saved = save(group);
  on_stream(group, [](Object& stream) {
    const std::vector<StreamId> removed{{2, 0}, {4, 0}};
    CHECK(replica::Stream(stream).remove(removed) == 2);
  });
  CHECK(restore(group, saved.records) == 2);
  CHECK(read() == std::vector<std::uint64_t>{4});
}

TEST_CASE("the context of a backup of files keeps the clocks of other processes") {
  using replica::BackupContext;
  const Origin slow{7, 3, 1};
  BackupContext context{.format = 2, .now_ms = 1234, .clocks = nullptr};
  CHECK(BackupContext::decode(context.encode()).value().clocks == nullptr);
  context.clocks = std::make_shared<const replica::DeadlineOffsets>(
      5, std::map<Origin, std::int64_t>{{slow, -60'000}});
  const std::string bytes = context.encode();
  const BackupContext read = BackupContext::decode(bytes).value();
  CHECK(read.format == 2);
  CHECK(read.now_ms == 1234);
  CHECK(read.clocks->ahead_ms(slow) == -60'000);
  CHECK(read.clocks->ahead_ms({8, 3, 1}) == 5);
  CHECK_FALSE(BackupContext::decode(bytes.substr(0, bytes.size() - 1)));
  context.now_ms = INT64_MIN;
  CHECK_FALSE(BackupContext::decode(context.encode()));
}

TEST_CASE("a record that does not fit its command is refused") {
  TestGroup group(1);
  std::string record;
  append_string_record(record, 0, "k", "v");
  const std::string bytes = record.substr(1);  // without its length
  CHECK(group.refusal({CommandCode::restore, 0, "other", {bytes}}) == ErrorCode::bad_request);
  CHECK(group.refusal({CommandCode::restore, 3, "k", {bytes}}) == ErrorCode::bad_request);
  CHECK(group.refusal({CommandCode::restore, 0, "k", {}}) == ErrorCode::bad_request);
  for (std::size_t size = 0; size < bytes.size(); ++size) {
    CHECK(group.refusal({CommandCode::restore, 0, "k", {bytes.substr(0, size)}}) ==
          ErrorCode::bad_request);
  }
  CHECK(group.number({CommandCode::restore, 0, "k", {bytes}}) == 1);
}

}  // namespace
}  // namespace starling::test
