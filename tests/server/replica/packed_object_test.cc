#include "server/replica/memtable/packed_object.h"

#include <algorithm>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace starling::test {
namespace {

using replica::PackedObject;

TEST_CASE("a packed collection gives its rows back, and is smaller if they are alike") {
  for (const bool are_alike : {true, false}) {
    CAPTURE(are_alike);
    std::mt19937 random(1);
    std::string rows;
    for (int i = 0; i < 128; ++i) {
      std::string cell(100, 'x');
      std::generate_n(cell.begin(), are_alike ? 5 : 100,
                      [&] { return static_cast<char>(random()); });
      PackedObject::put_row(rows, {CellKind::hash_field, "field " + std::to_string(i), cell});
    }
    const auto packed = PackedObject::compress({0, "key"}, rows);
    CHECK(bool{packed->is_compressed} == are_alike);
    CHECK((packed->bytes() < rows.size() / 4) == are_alike);
    std::string back;
    packed->for_each([&](const PackedObject::Row& row) { PackedObject::put_row(back, row); });
    CHECK(back == rows);
  }
}

TEST_CASE("a packed object leaves its list when it ends, and may outlive the list") {
  std::vector<PackedObject::Ptr> objects;
  replica::PackedList<PackedObject> list;
  for (const char* key : {"a", "b", "c", "d"}) {
    list.push_back(*objects.emplace_back(PackedObject::make({0, key}, std::string_view())));
  }
  objects[1].reset();
  objects[3]->unlink();
  std::string keys;
  for (const PackedObject& object : list) {
    keys += object.key();
  }
  CHECK(keys == "ac");
}

}  // namespace
}  // namespace starling::test
