// Pages against a std::map, with a checkpoint that reads an older version of them.
#include "server/replica/memtable/cells/cells.h"

#include <array>
#include <map>
#include <random>
#include <string>

#include <doctest/doctest.h>

#include "server/replica/memtable/cells/cell_editor.h"
#include "server/replica/memtable/cells/cell_op.h"
#include "server/replica/memtable/cells/dirty_cells.h"
#include "tests/support/cases.h"

namespace starling::replica {
namespace {

struct OwnedCells {
  explicit OwnedCells(std::size_t page_cells = 128) : pool(page_cells, garbage) {}
  OwnedCells(const OwnedCells&) = delete;
  OwnedCells& operator=(const OwnedCells&) = delete;
  ~OwnedCells() { cells.destroy(); }

  CellEditor edit() { return {cells, pool, is_frozen ? &pool.retired(0) : nullptr}; }
  void put(const NewCell& cell) {
    const auto at = cells.lower_bound(cell.name);
    const auto now =
        cells.is_at(at, cell.name) ? edit().replace(at, cell) : edit().insert(at, cell);
    REQUIRE(cells.is_at(now, cell.name));
  }

  LazyFree garbage;
  PagePool pool;
  Cells cells = Cells::of_new_object();
  bool is_frozen = false;
};

class PageHistory {
 public:
  PageHistory(std::uint32_t seed, std::size_t page_cells) : random_(seed), table_(page_cells) {}

  void step(bool grows) {
    const CellName name = any_name();
    const auto choice = random_() % 100;
    if (choice == 0) {
      freeze();
    } else if (choice < (grows ? 75 : 20)) {
      const std::string bytes(random_() % 16 == 0 ? random_() % 900 : random_() % 20,
                              static_cast<char>(random_()));
      const bool is_dirty = random_() % 8 == 0;
      table_.put({name, CellState{.marks = is_dirty ? Marks{1} : Marks{0}},
                  std::string_view(bytes).substr(0, bytes.size() / 2),
                  std::string_view(bytes).substr(bytes.size() / 2)});
      model_[name] = {bytes, is_dirty};
    } else if (const auto known = model_.lower_bound(name); known != model_.end()) {
      const auto at = table_.edit().erase(table_.cells.lower_bound(name));
      const auto next = model_.erase(known);
      REQUIRE(
          (next == model_.end() ? at == table_.cells.end() : table_.cells.is_at(at, next->first)));
    }
  }

  void check() {
    const Cells& cells = table_.cells;
    Model found;
    for (Cells::Position at; !cells.is_end(at); at = cells.next(at)) {
      const CellView cell = cells.cell(at);
      REQUIRE(cells.lower_bound(cell.name()) == at);
      REQUIRE(cells.previous(cells.next(at)) == at);
      found[cell.name()] = {std::string(cell.bytes), cell.state.marks != 0};
    }
    REQUIRE(found == model_);
    REQUIRE(cells.size() == model_.size());
    Model dirty;
    for (const CellView cell : DirtyCells(frozen_)) {
      dirty[cell.name()] = {std::string(cell.bytes), true};
    }
    REQUIRE(dirty == frozen_model_);
  }

  void finish() {
    table_.edit().reset({});
    model_.clear();
    check();
    table_.pool.free_retired();
    CHECK(table_.pool.bytes() == 0);
  }

 private:
  using Model = std::map<CellName, std::pair<std::string, bool>>;

  CellName any_name() {
    constexpr std::array kinds{CellKind::field_deadline, CellKind::hash_field,
                               CellKind::list_element};
    const auto number = random_() % 200;
    if (random_() % 3 == 0) {  // as the positions of three origins
      return {CellKind::list_element,
              std::string(26, static_cast<char>(125 + number % 3 * 2)) + std::to_string(number)};
    }
    return {kinds[random_() % kinds.size()],
            number == 0 ? ""
                        : std::to_string(number) + std::string(number % 50 == 1 ? 20'000 : 0, 'n')};
  }

  void freeze() {
    check();
    table_.pool.free_retired();
    REQUIRE(table_.pool.bytes() == table_.cells.bytes());
    frozen_ = table_.cells;
    frozen_model_ = model_;
    std::erase_if(frozen_model_, [](const auto& cell) { return !cell.second.second; });
    table_.is_frozen = true;
    table_.edit().leave_to_checkpoint(1);
  }

  std::mt19937 random_;
  OwnedCells table_;
  Model model_;
  Cells frozen_;
  Model frozen_model_;
};

TEST_CASE("pages have the cells of a map, and a checkpoint those of its freeze") {
  for (std::uint32_t seed = 0; seed < test::cases(60u); ++seed) {
    CAPTURE(seed);
    PageHistory history(seed, seed % 2 == 0 ? 128 : 2 + seed % 3);
    for (int step = 0; step < 3000; ++step) {
      history.step(step / 1000 != 1);
    }
    history.finish();
  }
}

TEST_CASE("an op on the bytes of a cell gives the cell that CellDelta gives") {
  const std::array<Origin, 3> writers{{{1, 1}, {2, 1}, {3, 1}}};
  OriginTable origins;
  for (const Origin& writer : writers) {
    origins.intern(writer);
  }
  CellEncoder encoder(origins);
  for (std::uint32_t seed = 0; seed < test::cases(600u); ++seed) {
    CAPTURE(seed);
    std::mt19937 random(seed);
    const CellKind kind =
        std::array{CellKind::hash_field, CellKind::set_element, CellKind::hash_totals}[seed % 3];
    const CellName name(kind, "f");
    OwnedCells table;
    table.edit().set_gap_before({}, seed % 2 == 0);
    CellDelta model = seed % 2 == 0 ? CellDelta(kind) : CellDelta::whole(empty_cell(kind));
    const auto apply = [&](const CellOp& op) {
      table.put(encoder.apply(name, table.cells.find(name), op));
    };
    for (std::uint64_t n = 2; n < 20; ++n) {
      const Dot dot{writers[random() % writers.size()], n};
      VersionVector seen;
      seen.seal(9, 4);
      seen.advance({dot.origin, n - 1});
      seen.advance({writers[random() % writers.size()], 1 + random() % (n - 1)});
      const bool removes = random() % 3 == 0;
      const auto* const totals = std::get_if<OriginTotals>(&model.value());
      if (totals != nullptr && removes && totals->exists()) {
        const ObservedTotal observed = totals->observed().front();
        apply(ResetOp{observed, dot});
        model.reset(observed, dot);
      } else if (totals != nullptr) {
        const TotalPart part = next_part(totals->find(dot.origin), dot, {random() % 1000, {}});
        apply(AddOp{part});
        model.add(part);
      } else if (removes) {
        apply(RegisterOp{{seen}});
        model.kill(seen);
      } else {
        const std::string bytes(has_payload(kind) ? random() % 400 : 0, 'v');
        const SiblingView value{dot, has_payload(kind) ? n : 0, bytes};
        apply(RegisterOp{{seen}, &value});
        model.assign({dot, value.hlc, bytes}, seen);
      }
      const CellDelta found = decode_delta(table.cells.find(name), origins);
      REQUIRE(found.value() == model.value());
      REQUIRE(found.killed() == model.killed());
      REQUIRE(found.is_whole() == model.is_whole());
    }
  }
}

TEST_CASE("an evicted cell leaves a gap, and a cell in a gap does not close it") {
  OwnedCells table(2);
  const auto name = [](char letter) { return CellName(CellKind::list_element, {&letter, 1}); };
  const auto unknown = [&] {
    std::string letters;
    for (char letter = 'a'; letter <= 'i'; ++letter) {
      letters.append(table.cells.find(name(letter)).state.is_partial ? 1 : 0, letter);
    }
    return letters;
  };
  for (const char letter : {'b', 'd', 'f', 'h'}) {
    table.put({name(letter), CellState(), "value"});
  }
  CHECK(table.cells.is_complete());
  table.edit().evict(table.cells.lower_bound(name('d')));
  CHECK(unknown() == "cde");
  table.put({name('d'), CellState(), "value"});
  CHECK(unknown() == "ce");
  table.edit().erase(table.cells.lower_bound(name('f')));
  CHECK(unknown() == "cefg");
  table.edit().evict(table.cells.lower_bound(name('h')));
  CHECK(unknown() == "cefghi");
  CHECK_FALSE(table.cells.is_complete());
}

TEST_CASE("a list fills its pages at either end, and thin pages merge") {
  for (const int direction : {1, -1}) {
    CAPTURE(direction);
    OwnedCells table(100);
    table.put({{CellKind::header, "7"}, CellState(), "h"});
    for (int i = 0; i < 10'000; ++i) {
      table.put(
          {{CellKind::list_element, std::to_string(50'000 + direction * i)}, CellState(), "v"});
    }
    CHECK(table.cells.page_count() < 105);
    int i = 0;
    for (Cells::Position at; !table.cells.is_end(at);) {
      at = ++i % 100 == 0 ? table.cells.next(at) : table.edit().erase(at);
    }
    CHECK(table.cells.page_count() < 5);
    CHECK(table.cells.bytes() < 4000);
  }
}

TEST_CASE("a page stores the common part of its positions once, also after a change of origin") {
  OwnedCells table;
  table.put({{CellKind::header, "7"}, CellState(), "h"});
  int pushed = 0;
  for (const char origin : {'a', 'b', 'c'}) {
    for (int i = 0; i < 20; ++i) {
      const std::string position = std::string(28, origin) + std::to_string(1000 + pushed);
      table.put({{CellKind::list_element, position}, CellState(), "v"});
      if (++pushed > 20) {
        table.edit().erase({0, 1});
      }
    }
    CAPTURE(origin);
    CHECK(table.cells.page(0).used() < 20 * 16 + 50);
  }
}

TEST_CASE("each cell is drawn equally often, whatever its page") {
  OwnedCells table(16);
  for (int i = 0; i < 100; ++i) {
    table.put({{CellKind::set_element, std::to_string(i)}, CellState(), "v"});
  }
  std::map<std::string, int> draws;
  for (std::uint64_t i = 0; i < table.cells.page_count() * 16 * 3; ++i) {
    if (const auto cell = table.cells.draw(i)) {
      ++draws[std::string(cell->subkey)];
    }
  }
  CHECK(draws.size() == 100);
  CHECK(std::ranges::all_of(draws, [](const auto& one) { return one.second == 3; }));
}

}  // namespace
}  // namespace starling::replica
