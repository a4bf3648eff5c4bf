#include "server/replica/memtable/packed_page.h"

#include <array>
#include <cstdint>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

namespace starling::replica {
namespace {

TEST_CASE("a packed page returns cells of any kind, with any number of siblings") {
  const std::array<Origin, 2> writers{Origin{1, 1, 7}, Origin{2, 1, 7}};
  OriginTable origins;
  for (const Origin& writer : writers) {
    origins.intern(writer);
  }
  std::mt19937_64 random(3);
  const auto any_number = [&] { return (random() >> (random() % 64)) | 1U; };
  const auto any_text = [&] {
    return std::string(random() % 60, 'x') + std::to_string(any_number());
  };
  const auto any_cell = [&](CellKind kind) {
    CellDelta cell = CellDelta::empty(kind);
    for (const Origin& writer : writers) {
      if (random() % 4 >= (writer == writers[0] ? 3U : 1U)) {
        continue;
      }
      if (is_totals(kind)) {
        cell.add(PlainPart{1, any_number(), 5}.of(writer));
      } else {
        const Dot dot{writer, any_number()};
        cell.assign(
            has_payload(kind) ? Sibling{dot, any_number(), any_text()} : Sibling{dot, 0, {}}, {});
      }
    }
    return cell.value();
  };
  using Rows = std::vector<std::pair<CellName, CellValue>>;
  const std::array kinds{CellKind::set_element, CellKind::hash_field, CellKind::hash_totals};
  for (std::size_t size = 1; size <= 128; ++size) {
    Rows written;
    PackedPage::Builder builder(origins);
    while (written.size() < size) {
      const CellKind kind = kinds[random() % kinds.size()];
      written.emplace_back(CellName(kind, any_text()), any_cell(kind));
      builder.add(written.back().first, written.back().second);
    }
    const PackedPage page = std::move(builder).finish();
    Rows read;
    page.for_each([&](CellName&& name, CellValue&& value) {
      read.emplace_back(std::move(name), std::move(value));
    });
    REQUIRE((read == written));
    CHECK(page.size() == size);
    CHECK(page.last_name() == written.back().first);
  }
}

}  // namespace
}  // namespace starling::replica
