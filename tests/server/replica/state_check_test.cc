// The check of stored rows for `kvctl verify`.
#include "server/replica/checkpoint/pages/state_check.h"

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "crdt/varint.h"
#include "tests/server/replica/test_group.h"

namespace starling::test {
namespace {

// The lines of one page of `verify` that contain `word`.
std::vector<std::string> verify_lines(TestGroup& group, replica::SnapshotJob::Params params,
                                      std::string_view word) {
  params.kind = replica::SnapshotJobKind::verify;
  params.limit = UINT64_MAX;
  auto done = replica::SnapshotJob(std::move(params)).run(group.store());
  REQUIRE_FALSE(done.error);
  std::erase_if(done.items, [&](const std::string& line) { return !line.contains(word); });
  return done.items;
}

std::string key_hash_bytes(std::initializer_list<std::uint64_t> hashes) {
  std::string bytes;
  for (const std::uint64_t hash : hashes) {
    put_be(bytes, hash);
  }
  return bytes;
}

// Point reads work, and every scan fails.
class UnscannableSnapshot final : public Snapshot {
 public:
  UnscannableSnapshot(std::unique_ptr<Snapshot> real, StoreError::Code code)
      : real_(std::move(real)), code_(code) {}

  std::uint64_t position() const override { return real_->position(); }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override {
    return real_->get(key);
  }
  std::unique_ptr<RowIterator> scan(std::string_view, std::string_view) const override {
    return std::make_unique<FailedRows>(code_);
  }
  StoreResult<std::vector<std::string>> last_keys(std::string_view from, std::string_view to,
                                                  std::size_t count) const override {
    return real_->last_keys(from, to, count);
  }

 private:
  struct FailedRows final : RowIterator {
    explicit FailedRows(StoreError::Code why) : code(why) {}
    bool valid() const override { return false; }
    std::string_view key() const override { return {}; }
    std::string_view value() const override { return {}; }
    void next() override {}
    void seek(std::string_view) override {}
    StoreResult<void> status() const override { return std::unexpected(StoreError{code, "no"}); }
    StoreError::Code code;
  };

  std::unique_ptr<Snapshot> real_;
  StoreError::Code code_;
};

constexpr std::uint64_t hashes_per_bucket = (std::uint64_t{1} << key_hash_bits) / bucket_count;

TEST_CASE("verify names the object that has lost a row, and none of its neighbours") {
  TestGroup group(1);
  for (int i = 0; i < 100; ++i) {
    group.run(set("text " + std::to_string(i), "v"));
    group.run(set_add("set " + std::to_string(i), {"a", "b"}));
  }
  REQUIRE_FALSE(group.checkpoint().error);
  CHECK(verify_lines(group, {}, "problem").empty());

  std::string lost;
  SUBCASE("an element") { lost = encode_cell_key(0, {{0, "set 7"}, {CellKind::set_element, "a"}}); }
  SUBCASE("its counts") { lost = replica::counts_key(encode_object_prefix(0, {0, "set 7"})); }
  const auto writer = *group.store().begin_checkpoint(group.store().state_position());
  REQUIRE(writer->erase(lost));
  REQUIRE(writer->ingest());
  const auto problems = verify_lines(group, {}, "problem");
  REQUIRE(problems.size() == 1);
  CHECK(problems[0].starts_with(R"({"db":0,"key":"set 7","problem":"it has other items)"));
}

TEST_CASE("a read that fails marks the state as corrupt only if the data is the cause") {
  for (const auto code : {StoreError::Code::io, StoreError::Code::corruption}) {
    TestGroup group(1);
    group.run(set("k", "v"));
    REQUIRE_FALSE(group.checkpoint().error);
    const UnscannableSnapshot snapshot(group.store().snapshot(), code);
    const OriginTable origins;
    DamageNotes damage;
    replica::KeyTally keys;
    const auto ran =
        replica::StateCheck(snapshot, origins, damage, keys).run({.bytes = UINT64_MAX});
    CHECK(damage.any() == (code == StoreError::Code::corruption));
    CHECK(ran.has_value() == damage.any());
  }
}

TEST_CASE("verify lists the keys of a bucket, or only those with the given hashes") {
  TestGroup group(1);
  std::set<std::uint64_t> hashes;
  for (int i = 0; hashes.size() < 3; ++i) {
    const std::string key = "key " + std::to_string(i);
    if (hash_key(0, key) / hashes_per_bucket == 5) {
      hashes.insert(hash_key(0, key));
      group.run(set_add(key, {"a", "b"}));
    }
  }
  REQUIRE_FALSE(group.checkpoint().error);
  replica::SnapshotJob::Params params;
  params.bucket = 5;
  const auto all = verify_lines(group, params, "key");
  REQUIRE(all.size() == 3);
  CHECK(all[0].contains("\"hash\":" + std::to_string(*hashes.begin()) + ","));

  params.key_hashes = key_hash_bytes({*hashes.begin(), *hashes.begin() + 1, *hashes.rbegin()});
  CHECK(verify_lines(group, params, "key") == std::vector{all[0], all[2]});
}

TEST_CASE("the key hashes of a request must be whole, ascending and of its bucket") {
  using replica::StateCheck;
  constexpr std::uint64_t first = 5 * hashes_per_bucket;
  CHECK(StateCheck::are_key_hashes_of(5, ""));
  CHECK(StateCheck::are_key_hashes_of(5, key_hash_bytes({first, first + hashes_per_bucket - 1})));
  CHECK_FALSE(StateCheck::are_key_hashes_of(5, key_hash_bytes({first - 1})));
  CHECK_FALSE(StateCheck::are_key_hashes_of(5, key_hash_bytes({first + hashes_per_bucket})));
  CHECK_FALSE(StateCheck::are_key_hashes_of(5, key_hash_bytes({first, first})));
  CHECK_FALSE(StateCheck::are_key_hashes_of(5, key_hash_bytes({UINT64_MAX})));
  CHECK_FALSE(StateCheck::are_key_hashes_of(0, "short"));
}

}  // namespace
}  // namespace starling::test
