// Exports and backups have the fields of a hash that commands see.
#include "server/replica/checkpoint/pages/object_rows.h"

#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "crdt/deadline.h"
#include "server/replica/checkpoint/pages/object_lines.h"
#include "server/replica/checkpoint/pages/object_records.h"

TEST_CASE("a field that outlives its deadline is in an export and in a backup") {
  using namespace starling;
  using namespace starling::replica;
  constexpr std::int64_t ends_ms = 1'800'000'000'000;
  constexpr std::int64_t now_ms = ends_ms + 10'000;
  const ObjectKey hash{0, "h"};
  ObjectRows rows(VisibleType(now_ms, nullptr));
  const auto add = [&](CellKind kind, const char* field, std::uint64_t node, std::int64_t at_ms,
                       const std::string& payload) {
    DottedCell cell;
    cell.assign({{Origin{node, 1}, 1}, hlc_at(static_cast<std::uint64_t>(at_ms)), payload});
    rows.add({hash, {kind, field}}, cell);
  };
  for (const char* field : {"ended", "newer"}) {
    add(CellKind::field_deadline, field, 1, ends_ms - 5000, encode_deadline(ends_ms));
  }
  add(CellKind::hash_field, "ended", 1, ends_ms - 6000, "old");
  add(CellKind::hash_field, "newer", 2, ends_ms + 5000, "new");

  std::vector<std::string> lines;
  ObjectLines(rows).write(hash, ObjectType::hash, now_ms, lines);
  REQUIRE(lines.size() == 1);
  CHECK_MESSAGE(lines.front().ends_with(R"("value":{"newer":"new"}})"), lines.front());

  std::string mark;
  std::string record;
  ObjectRecords(rows).write(hash, ObjectType::hash, now_ms, 0, mark, record);
  CHECK(record.contains("newer"));
  CHECK_FALSE(record.contains("ended"));
}
