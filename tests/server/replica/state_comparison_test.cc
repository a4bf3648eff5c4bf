#include "server/replica/checkpoint/transfer/state_comparison.h"

#include <map>
#include <memory>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "crdt/varint.h"
#include "tests/support/memory_store.h"
#include "wire/frame.h"

namespace starling::replica {
namespace {

constexpr Origin a{1, 1, 1};
constexpr Origin b{2, 1, 1};

CellKey element(const std::string& name) { return {{0, "set"}, {CellKind::set_element, name}}; }

// Writes a state with one element for each dot. The name of the element is the n of the dot.
void fill(MemoryStore& store, const std::vector<Origin>& origins, const std::vector<Dot>& dots,
          const std::vector<Dot>& seen) {
  CheckpointRow row;
  row.origins = origins;
  OriginTable table;
  for (const Origin& origin : origins) {
    table.intern(origin);
  }
  for (const Dot& dot : seen) {
    row.streams[dot.origin].n = dot.n;
  }
  std::map<std::string, std::string> rows;
  for (const Dot& dot : dots) {
    DottedCell cell;
    cell.assign({dot, 0, ""});
    rows[encode_cell_key(0, element((dot.origin == a ? "a" : "b") + std::to_string(dot.n)))] =
        encode_stored(CellKind::set_element, CellValue(cell), table);
  }
  const auto file = store.begin_checkpoint(0);
  for (const auto& [key, value] : rows) {
    REQUIRE((*file)->put(key, value));
  }
  REQUIRE((*file)->put(checkpoint_key(), row.encode()));
  REQUIRE((*file)->ingest());
}

std::string rows_of(const MemoryStore& store, const RowNumbers* only = nullptr) {
  const auto snapshot = store.snapshot();
  const auto meaning = StateMeaning::decode(**snapshot->get(checkpoint_key()));
  std::string rows;
  REQUIRE(*read_state_rows(*snapshot, meaning->origins, {}, only, 1u << 20, rows));
  return rows;
}

std::size_t elements(const MemoryStore& store) {
  std::size_t count = 0;
  for (const auto rows = store.snapshot()->scan({}, meta_prefix); rows->valid(); rows->next()) {
    ++count;
  }
  return count;
}

struct TwoStates {
  MemoryStore ours;
  MemoryStore theirs;
  std::unique_ptr<StateComparison> comparison;

  // This side has a1 and a3, the other one a1, b1 and b2. So a2 was removed on the other side, a3
  // is new to it, and b1 was removed on this side.
  TwoStates() {
    fill(ours, {a, b}, {{a, 1}, {a, 2}, {a, 3}}, {{a, 3}, {b, 1}});
    fill(theirs, {b, a}, {{a, 1}, {b, 1}, {b, 2}}, {{a, 2}, {b, 2}});
    comparison = std::move(*StateComparison::begin(ours, **theirs.get(checkpoint_key())));
  }

  void check_joined() {
    REQUIRE(comparison->complete());
    CHECK(comparison->different() == 2);  // a2 must go, b2 must come
    auto file = comparison->resolve(ours, /*sort_bytes=*/1000);
    REQUIRE(file);
    REQUIRE((*file)->ingest());
    CHECK(elements(ours) == 3);
    CHECK_FALSE(ours.get(encode_cell_key(0, element("a2")))->has_value());
    CHECK_FALSE(ours.get(encode_cell_key(0, element("b1")))->has_value());
    CHECK(ours.get(encode_cell_key(0, element("b2")))->has_value());
    const auto meaning = StateMeaning::decode(**ours.get(checkpoint_key()));
    CHECK(meaning->seen.at(a) == 3);
    CHECK(meaning->seen.at(b) == 2);
  }
};

TEST_CASE("a state is joined with another by what each has seen (R7.1)") {
  TwoStates two;
  REQUIRE(two.comparison->take(rows_of(two.theirs), true));
  two.check_joined();
}

TEST_CASE("coded symbols tell which rows have to come, and the outcome is the same") {
  TwoStates two;
  const auto snapshot = two.theirs.snapshot();
  const auto meaning = StateMeaning::decode(**two.theirs.get(checkpoint_key()));
  const auto symbols = code_rows(*snapshot, meaning->origins, 7, 32);
  const auto wanted = two.comparison->reconcile(7, *symbols);
  REQUIRE(wanted);
  REQUIRE(*wanted);
  // B1 and b2; a1 is the same, although the origins have other numbers there.
  CHECK((*wanted)->size() == 2);
  const auto only = RowNumbers::decode(7, RowNumbers::encode(**wanted));
  REQUIRE(two.comparison->take(rows_of(two.theirs, &*only), true));
  two.check_joined();
}

TEST_CASE("rows that are cut, out of order or of no known kind end the comparison") {
  const std::string good = rows_of(TwoStates().theirs);
  for (std::size_t size = 1; size < good.size(); ++size) {
    TwoStates two;
    const auto result = two.comparison->take(good.substr(0, size), false);
    CHECK((result || result.error().code == StoreError::Code::corruption));
  }
  TwoStates twice;
  CHECK_FALSE(twice.comparison->take(good + good, true));
  for (const char* key : {"", "x",
                          "\xFF\xFF"
                          "c"}) {
    TwoStates two;
    std::string row;
    put_bytes(row, key);
    put_bytes(row, "value");
    CHECK_FALSE(two.comparison->take(row, true));
  }
}

TEST_CASE("a request for more symbols follows the estimate, and its answer fits into a frame") {
  constexpr std::uint64_t rows = 1'000'000'000;
  CHECK(replica::more_symbols(256, 100'000, rows) == 170'001);
  CHECK(replica::more_symbols(256, 0, rows) > 256);
  CHECK(replica::more_symbols(256, 100'000, 200'000) == 0);
  for (std::uint64_t differences = 1; differences < rows; differences *= 2) {
    constexpr std::size_t symbol_bytes = 16;
    CHECK(replica::more_symbols(256, static_cast<double>(differences), rows) * symbol_bytes <
          wire::max_frame_body);
  }
}

}  // namespace
}  // namespace starling::replica
