#include "server/replica/memtable/cells.h"

#include <algorithm>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

namespace starling::replica {
namespace {

CellName element(const std::string& name) { return {CellKind::set_element, name}; }

std::vector<CellName> names_of(const Cells& cells) {
  std::vector<CellName> names;
  for (const auto& [name, cell] : cells) {
    names.push_back(name);
  }
  return names;
}

void put(Cells& cells, const CellName& name) {
  const auto place = cells.lower_bound(name);
  if (place == cells.end() || place->first != name) {
    CHECK(cells.emplace(place, name, CellDelta(name.kind()))->first == name);
  }
}

// Returns two element names with the same hash.
std::vector<std::string> twins() {
  std::map<std::uint32_t, std::string> seen;
  for (int i = 0;; ++i) {
    const std::string name = std::to_string(i);
    const auto [known, fresh] = seen.emplace(hash_key(name), name);
    if (!fresh) {
      return {known->second, name};
    }
  }
}

TEST_CASE("cells come in the order of their names, however they came and went") {
  std::mt19937 random(7);
  Cells cells;
  std::map<CellName, int> model;
  const auto some = [&] {
    const CellKind kinds[] = {CellKind::header, CellKind::hash_field, CellKind::hash_totals};
    return CellName(kinds[random() % 3], std::to_string(random() % 3000));
  };
  for (int step = 0; step < 40'000; ++step) {
    const CellName name = some();
    if (random() % 5 < 3) {
      put(cells, name);
      model[name] = step;
    } else if (auto cell = cells.find(name); cell != cells.end()) {
      const auto next = std::next(model.find(name));
      CHECK(cells.extract(cell).key() == name);
      model.erase(name);
      CHECK((cell == cells.end()) == (next == model.end()));
      if (next != model.end()) {
        CHECK(cell->first == next->first);
      }
    }
    const CellName probe = some();
    const auto bound = cells.lower_bound(probe);
    const auto expected = model.lower_bound(probe);
    REQUIRE((bound == cells.end()) == (expected == model.end()));
    if (expected != model.end()) {
      REQUIRE(bound->first == expected->first);
    }
    REQUIRE(cells.contains(probe) == model.contains(probe));
  }
  std::vector<CellName> expected;
  for (const auto& [name, step] : model) {
    expected.push_back(name);
  }
  CHECK(names_of(cells) == expected);
  CHECK(cells.size() == model.size());
  CHECK(cells.back().first == expected.back());
}

TEST_CASE("a large map splits many pages at once, and keeps every cell in its order") {
  const OriginTable origins;
  Cells cells;
  std::vector<CellName> names;
  std::size_t most_new_pages = 0;
  for (std::size_t i = 0; i < 200'000; ++i) {
    const std::size_t pages = cells.page_count();
    const CellName& name = names.emplace_back(element(std::to_string(i)));
    REQUIRE(cells.emplace(cells.lower_bound(name), name, CellDelta::empty(name.kind()))->first ==
            name);
    most_new_pages = std::max(most_new_pages, cells.page_count() - pages);
    if (i % 200 == 0) {
      cells.pack_page(i % pages, origins, false);
    }
  }
  CHECK(most_new_pages > 20);
  CHECK(std::ranges::all_of(names, [&](const CellName& name) { return cells.contains(name); }));
  std::ranges::sort(names);
  CHECK(names_of(cells) == names);
}

TEST_CASE(
    "a map that shrinks joins its thin pages, and an extraction still leads to the next cell") {
  const OriginTable origins;
  Cells cells;
  std::set<CellName> model;
  for (int i = 0; i < 150'000; ++i) {
    const CellName& name = *model.insert(element(std::to_string(i))).first;
    (void)cells.emplace(cells.lower_bound(name), name, CellDelta::empty(name.kind()));
  }
  for (std::size_t i = 0; model.size() > 1500; ++i) {
    const CellName name = element(std::to_string(i));
    auto cell = cells.find(name);
    REQUIRE(cell != cells.end());
    (void)cells.extract(cell);
    const auto next = model.erase(model.find(name));
    REQUIRE((next == model.end() ? cell == cells.end() : cell->first == *next));
    if (i % 100 == 0) {
      cells.pack_page(i % cells.page_count(), origins, false);
    }
  }
  CHECK(cells.page_count() < 1500 / 16);
  CHECK(names_of(cells) == std::vector(model.begin(), model.end()));
}

TEST_CASE("a search in a list is right at any distance from the search before") {
  const auto position = [](int i) {
    return CellName(CellKind::list_element, std::to_string(1000 + i));
  };
  Cells cells;
  for (int i = 0; i < 1000; i += 2) {
    put(cells, position(i));
  }
  for (int before = 8; before < 990; ++before) {
    for (int i = before - 8; i <= before + 8; ++i) {
      (void)cells.lower_bound(position(before));
      REQUIRE(cells.lower_bound(position(i))->first == position(i + i % 2));
    }
  }
}

TEST_CASE("a prefetch changes no answer, whatever happens between it and the search") {
  std::mt19937 random(13);
  const OriginTable origins;
  const std::vector<std::string> same_hash = twins();
  Cells cells;
  std::set<CellName> model;
  const auto toggle = [&](const CellName& name) {
    auto place = cells.lower_bound(name);
    const auto expected = model.lower_bound(name);
    REQUIRE((place == cells.end()) == (expected == model.end()));
    REQUIRE((expected == model.end() || place->first == *expected));
    if (model.erase(name) > 0) {
      (void)cells.extract(place);
    } else {
      (void)cells.emplace(place, *model.insert(name).first, CellDelta::empty(name.kind()));
    }
  };
  for (int pipeline = 0; pipeline < 2000; ++pipeline) {
    std::vector<CellName> names(16);
    for (CellName& name : names) {
      name =
          element(random() % 16 == 0 ? same_hash[random() % 2] : std::to_string(random() % 10'000));
      Cells::Expected prefetch(cells, name.place());
      for (int step = 0; step < Cells::Expected::steps; ++step) {
        prefetch.step();
      }
    }
    cells.pack_page(random() % cells.page_count(), origins, false);
    std::ranges::for_each(names, toggle);
  }
  CHECK(cells.page_count() > 32);  // so it has hints
  while (!model.empty()) {         // their pages go
    toggle(CellName(*model.begin()));
  }
}

// Sets and lists are searched in different ways.
TEST_CASE("packed pages change no answer") {
  for (const CellKind kind : {CellKind::set_element, CellKind::list_element}) {
    std::mt19937 random(11);
    const OriginTable origins;
    Cells cells;
    std::set<CellName> model;
    const auto some = [&] { return CellName(kind, std::to_string(random() % 3000)); };
    std::size_t most_packed = 0;
    for (int step = 0; step < 10'000; ++step) {
      const CellName name = some();
      const auto place = cells.lower_bound(name);
      const auto expected = model.lower_bound(name);
      REQUIRE((place == cells.end()) == (expected == model.end()));
      REQUIRE((expected == model.end() || place->first == *expected));
      if (auto before = place; expected != model.begin()) {
        REQUIRE((--before)->first == *std::prev(expected));
      }
      if (auto cell = place; model.contains(name) && step > 5000) {
        (void)cells.extract(cell);
        model.erase(name);
      } else if (step < 5000 && model.insert(name).second) {
        (void)cells.emplace(place, name, CellDelta::empty(kind));
      }
      for (int i = 0; i < 3; ++i) {
        cells.pack_page(random() % cells.page_count(), origins, false);
      }
      most_packed = std::max(most_packed, cells.size() - cells.unpacked_size());
    }
    CHECK(most_packed > 2000);
    CHECK(cells.from_end(model.size() - 1).first == *model.begin());
    CHECK(names_of(cells) == std::vector(model.begin(), model.end()));
    CHECK(cells.unpacked_size() == model.size());
  }
}

TEST_CASE("a page stays unpacked while the disk lacks the value of one of its cells") {
  const OriginTable origins;
  Cells cells;
  TableCell& cell =
      cells.emplace(cells.end(), element("x"), CellDelta::empty(CellKind::set_element))->second;
  SUBCASE("a dirty cell") { cell.mark = 1; }
  SUBCASE("the copy of a cell that the checkpoint writes") { cell.is_copy = true; }
  SUBCASE("a partial cell") { static_cast<CellDelta&>(cell) = CellDelta(CellKind::set_element); }
  cells.pack_page(0, origins, /*has_checkpoint=*/true);
  CHECK(cells.unpacked_size() == 1);
}

TEST_CASE("names at one place are told apart, also where a page ends between them") {
  const auto names = twins();
  for (int before = 0; before < 300; ++before) {
    Cells cells;
    for (int i = 0; i < before; ++i) {
      put(cells, element("x" + std::to_string(i)));
    }
    put(cells, element(names[0]));
    put(cells, element(names[1]));
    for (int i = 0; i < 300 - before; ++i) {
      put(cells, element("y" + std::to_string(i)));
    }
    CHECK(cells.contains(element(names[0])));
    CHECK(cells.contains(element(names[1])));
    auto cell = cells.find(element(names[1]));
    CHECK(cells.extract(cell).key() == element(names[1]));
    CHECK_FALSE(cells.contains(element(names[1])));
    CHECK(std::ranges::is_sorted(names_of(cells)));
  }
}

TEST_CASE("the elements of a list come and go at both ends, and in the middle") {
  std::mt19937 random(11);
  const auto position = [](int i) {
    return CellName(CellKind::list_element, std::to_string(1'000'000 + i));
  };
  for (const bool has_header : {false, true}) {
    Cells cells;
    std::map<CellName, int> model;
    const auto add = [&](const CellName& name) {
      put(cells, name);
      model[name] = 0;
    };
    const auto drop = [&](const CellName& name) {
      auto cell = cells.find(name);
      REQUIRE((cell == cells.end()) == !model.contains(name));
      if (cell != cells.end()) {
        CHECK(cells.extract(cell).key() == name);
        model.erase(name);
      }
    };
    if (has_header) {
      add({CellKind::header, "l"});
    }
    int first = 0;
    int behind = 0;
    for (int step = 0; step < 30'000; ++step) {
      const bool grows = random() % 8 < (step / 5000 % 2 == 0 ? 6 : 2);
      const bool left = random() % 3 == 0;
      if (random() % 50 == 0 && first < behind) {
        const int middle =
            first + static_cast<int>(random() % static_cast<unsigned>(behind - first));
        random() % 2 == 0 ? add(position(middle)) : drop(position(middle));
      } else if (grows) {
        add(position(left ? --first : behind++));
      } else if (first < behind) {
        drop(position(left ? first++ : --behind));
      }
      const CellName probe = position(first - 2 + static_cast<int>(random() % 5));
      const auto bound = cells.lower_bound(probe);
      const auto expected = model.lower_bound(probe);
      REQUIRE((bound == cells.end()) == (expected == model.end()));
      if (expected != model.end()) {
        REQUIRE(bound->first == expected->first);
      }
    }
    std::vector<CellName> expected;
    for (const auto& [name, step] : model) {
      expected.push_back(name);
    }
    CHECK(names_of(cells) == expected);
  }
}

TEST_CASE("searches go back and forth between the states of a stream and its last entry") {
  const auto entry = [](int i) {
    return CellName(CellKind::stream_entry, std::to_string(1'000'000 + i));
  };
  const auto state = [](int i) {
    return CellName(CellKind::stream_state, std::to_string(1'000'000 + i));
  };
  for (const int states : {0, 1, 300}) {
    Cells cells;
    put(cells, {CellKind::header, "x"});
    for (int i = 0; i < states; ++i) {
      put(cells, state(i));
    }
    for (int last = 0; last < 600; ++last) {
      put(cells, entry(last));
      const int wanted = last % (states + 1);
      REQUIRE(cells.lower_bound(state(wanted))->first ==
              (wanted < states ? state(wanted) : entry(0)));
      REQUIRE(cells.lower_bound(entry(last))->first == entry(last));
      REQUIRE(cells.lower_bound(entry(last / 2))->first == entry(last / 2));
      REQUIRE(cells.lower_bound(entry(last + 1)) == cells.end());
    }
  }
}

TEST_CASE("a cell stays where it is in memory from map to map") {
  Cells from;
  for (int i = 0; i < 1000; ++i) {
    put(from, element(std::to_string(i)));
  }
  auto cell = from.find(element("500"));
  const TableCell* const address = &cell->second;
  Cells to;
  to.insert(from.extract(cell));
  CHECK(&to.find(element("500"))->second == address);
  for (int i = 0; i < 1000; ++i) {
    put(to, element(std::to_string(i)));
  }
  CHECK(&to.find(element("500"))->second == address);
}

TEST_CASE("a cell that is replaced by a copy leaves the map as it was") {
  for (const int count : {1, 1000}) {
    Cells cells;
    for (int i = 0; i < count; ++i) {
      put(cells, element(std::to_string(i)));
    }
    const auto cell = cells.find(element("0"));
    const auto version = cells.version();
    const TableCell* const before = &cell->second;
    const auto old = cells.replace_by_copy(cell);
    CHECK(&old.mapped() == before);
    CHECK(old.key() == cell->first);
    CHECK(&cell->second != before);
    CHECK(cells.version() == version);
    CHECK(cells.size() == static_cast<std::size_t>(count));
  }
}

TEST_CASE("a map that was moved from is empty, and says that it has changed") {
  Cells cells;
  put(cells, element("a"));
  const auto version = cells.version();
  const Cells taken = std::move(cells);
  CHECK(taken.size() == 1);
  CHECK(cells.empty());                 // NOLINT(bugprone-use-after-move): as documented
  CHECK(cells.version() != version);    // NOLINT(bugprone-use-after-move)
  CHECK(cells.begin() == cells.end());  // NOLINT(bugprone-use-after-move)
}

}  // namespace
}  // namespace starling::replica
