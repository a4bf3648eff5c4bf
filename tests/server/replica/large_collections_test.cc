// The pages of large collections are packed after a load (decision 0046).
#include <algorithm>
#include <array>
#include <string>
#include <string_view>

#include "server/replica/objects/list.h"
#include "tests/server/replica/keyspace_helpers.h"
#include "tests/server/replica/test_group.h"

namespace starling::test {
namespace {

std::size_t unpacked_cells(TestGroup& group, const std::string& key) {
  return group->memtable().glance({0, key}).cells->unpacked_size();
}

void thaw_and_pack(TestGroup& group) {
  group->memtable().thaw(SIZE_MAX);
  group->memtable().packer().run(SIZE_MAX);
}

void checkpoint_and_pack(TestGroup& group) {
  group.checkpoint();
  thaw_and_pack(group);
}

template <typename Use>
void use_list(TestGroup& group, const Use& use) {
  group.work([&](Transaction& transaction) {
    Object object(transaction, {0, "l"});
    replica::List list(object);
    use(list);
  });
}

void push_numbers(TestGroup& group, int from, int to) {
  for (const std::string& name : names(from, to)) {
    const std::array<std::string_view, 1> value{name};
    use_list(group, [&](auto& list) { list.push(ListEnd::left, value); });
  }
}

TEST_CASE("a large set is packed after its load, and a read unpacks only a few pages") {
  TestGroup a(1);
  a.run(set_add("s", names(0, 5000)));
  const std::size_t counted_bytes = a->memtable().bytes();
  checkpoint_and_pack(a);
  CHECK(unpacked_cells(a, "s") == 0);
  CHECK(a->memtable().bytes() > counted_bytes * 3 / 4);  // so unpacking cannot exceed the bound
  CHECK(a.number(set_has("s", "e4711")) == 1);
  CHECK(unpacked_cells(a, "s") <= 3 * 128);
  List members = a.list(set_members("s"));
  List expected = names(0, 5000);
  std::ranges::sort(members);
  std::ranges::sort(expected);
  CHECK(members == expected);
}

TEST_CASE("a large hash is packed again when it has doubled, and not when it is overwritten") {
  TestGroup a(1);
  const auto write_fields = [&](int from, int to) {
    for (const std::string& field : names(from, to)) {
      a.run(hash_set("h", {field, field}));
    }
    checkpoint_and_pack(a);
  };
  write_fields(0, 1000);
  write_fields(0, 1000);
  CHECK(unpacked_cells(a, "h") == 1001);  // with the header
  write_fields(1000, 1600);
  CHECK(unpacked_cells(a, "h") > 1000);
  write_fields(1600, 2100);
  CHECK(unpacked_cells(a, "h") == 0);
  CHECK(a.text(hash_get("h", "e7")) == "e7");
}

TEST_CASE("a list is packed while it is written, and a set is not") {
  TestGroup a(1);
  push_numbers(a, 0, 2000);
  a.run(set_add("s", names(0, 2000)));
  a.freeze();
  push_numbers(a, 2000, 2010);
  a.run(set_add("s", {"late"}));
  a.write();
  a.told();
  thaw_and_pack(a);
  CHECK(unpacked_cells(a, "l") < 100);
  CHECK(unpacked_cells(a, "s") > 2000);
  use_list(a, [&](auto& list) { CHECK(list.value(list.position(1009)) == "e1000"); });
  List popped;
  for (int i = 0; i < 2010; ++i) {
    use_list(a, [&](auto& list) {
      list.pop(ListEnd::right, [&](std::string_view value) { popped.emplace_back(value); });
    });
  }
  CHECK(popped == names(0, 2010));
}

TEST_CASE("no page is packed if memory has no room for both forms") {
  TestGroup a(1, {.memtable = {.memory_bytes = 1U << 20U}});
  a.run(set_add("s", names(0, 5000)));
  checkpoint_and_pack(a);
  CHECK(unpacked_cells(a, "s") == 5001);
}

TEST_CASE("a delete of a packed set leaves only the elements that it had not seen") {
  TestGroup a(1);
  TestGroup b(2);
  a.run(set_add("s", names(0, 2000)));
  b.pull_from(a);
  a.run(set_add("s", {"unseen"}));
  checkpoint_and_pack(a);
  REQUIRE(unpacked_cells(a, "s") == 0);
  b.run(del("s"));
  a.pull_from(b);
  CHECK(a.list(set_members("s")) == List{"unseen"});
  a.checkpoint();
  a.restart();
  CHECK(a.list(set_members("s")) == List{"unseen"});
}

}  // namespace
}  // namespace starling::test
