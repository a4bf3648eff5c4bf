// The writer and the readers of key rows, against a map of cells (decision 0064).
#include "server/replica/checkpoint/object_writer.h"

#include <algorithm>
#include <map>
#include <random>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "server/replica/base/row_keys.h"
#include "tests/server/replica/test_store.h"

namespace starling::test {
namespace {

using replica::StoredShape;
using RowMap = std::map<std::string, std::string>;

RowMap rest_of(RowIterator& rows) {
  RowMap found;
  for (; rows.valid(); rows.next()) {
    REQUIRE((found.empty() || found.rbegin()->first < rows.key()));
    found.emplace(rows.key(), rows.value());
  }
  REQUIRE(rows.status());
  return found;
}

struct RowCountingFile final : CheckpointWriter {
  explicit RowCountingFile(Store& store) : file(store.begin_checkpoint(0).value()) {}
  StoreResult<void> put(std::string_view key, std::string_view value) override {
    ++rows;
    return file->put(key, value);
  }
  StoreResult<void> erase(std::string_view key) override {
    ++rows;
    return file->erase(key);
  }
  StoreResult<void> ingest() override { return file->ingest(); }

  std::unique_ptr<CheckpointWriter> file;
  int rows = 0;
};

// Hashes in a store. Each change is one checkpoint.
struct WrittenHashes {
  using Changes = std::map<CellName, std::string>;  // empty bytes remove the cell
  struct Hash {
    Changes cells;
    StoredShape shape = StoredShape::absent();

    [[nodiscard]] replica::Counts counts() const {
      return {.fields = std::ranges::count_if(cells, [](const auto& cell) {
                return cell.first.kind() == CellKind::hash_field && !cell.second.empty();
              })};
    }
  };

  WrittenHashes() { REQUIRE(store.raise_format(key_row_format)); }

  static std::string prefix(std::string_view key) { return encode_object_prefix(0, {0, key}); }
  static std::string cell(std::string_view payload) {
    std::string stored("\0\0\1HLC-----", 11);
    put_bytes(stored, payload);
    return stored;
  }
  static Changes::value_type field(std::string_view name, std::size_t size) {
    return {{CellKind::hash_field, name}, size == 0 ? "" : cell(std::string(size, 'v'))};
  }
  static Changes::value_type deadline(std::int64_t ms, std::string_view field = {}) {
    return {{field.empty() ? CellKind::deadline : CellKind::field_deadline, field},
            ms == 0 ? "" : cell(encode_deadline(ms))};
  }

  // Returns the number of rows in the file.
  int write(const std::string& key, const Changes& changes, bool is_whole = true) {
    Hash& hash = hashes[key];
    const replica::Counts before = hash.counts();
    for (const auto& [name, stored] : changes) {
      hash.cells[name] = stored;
    }
    std::vector<replica::StoredCell> cells;
    for (const auto& [name, stored] : is_whole ? hash.cells : changes) {
      cells.push_back({name.kind(), name.place(), name.subkey(), stored, changes.contains(name)});
    }
    RowCountingFile file(store);
    replica::OwnRows own(store, 1u << 20);
    const CountingSnapshot base(store.snapshot(), reads, reads, reads, nullptr);
    const OriginTable origins;
    replica::ObjectWriter writer(file, own, &base, origins, options);
    const replica::Counts now = hash.counts();
    if (is_whole) {
      hash.shape = writer.write_whole(prefix(key), hash.shape, cells, now, now != before).value();
    } else {
      writer.begin(prefix(key), hash.shape);
      for (const replica::StoredCell& one : cells) {
        writer.write(writer.name_of(one), one.stored);
      }
      hash.shape = writer.end(now != before ? std::optional(now) : std::nullopt).value();
    }
    REQUIRE(own.write_to(file));
    REQUIRE(file.ingest());
    std::erase_if(hash.cells, [](const auto& one) { return one.second.empty(); });
    return file.rows;
  }

  [[nodiscard]] RowMap stored() const { return rest_of(*store.stored_rows()->scan({}, {})); }
  [[nodiscard]] RowMap cell_rows() const {
    RowMap rows;
    for (const auto& [key, hash] : hashes) {
      for (const auto& [name, bytes] : hash.cells) {
        rows[encode_cell_key(0, {{0, key}, name})] = bytes;
      }
    }
    return rows;
  }

  void check_objects() const {
    const auto snapshot = store.snapshot();
    RowMap derived;
    for (const auto& [key, hash] : hashes) {
      Changes loaded;
      const StoredShape shape =
          replica::load_object(*snapshot, prefix(key), [&](const auto& one) {
            return loaded.emplace(CellName(one.kind, one.subkey), one.stored).second;
          }).value();
      REQUIRE(loaded == hash.cells);
      REQUIRE(replica::stored_counts(*snapshot, prefix(key)).value() == hash.counts());
      if (shape.form == StoredShape::Form::cell_rows && !hash.counts().zero()) {
        derived[replica::counts_key(prefix(key))] = encode_counts(hash.counts());
      }
      for (const auto& [name, bytes] : hash.cells) {
        if (is_deadline(name.kind())) {
          const std::int64_t ms = replica::plain_index_time(bytes).value();
          const std::int64_t index_ms = name.subkey().empty() ? shape.index_ms : ms;
          REQUIRE(index_ms <= ms);
          derived[replica::deadline_row(index_ms, {0, key}, name.subkey())] = "";
        }
      }
    }
    REQUIRE(rest_of(*snapshot->scan(meta_prefix, {})) == derived);
    REQUIRE(rest_of(*snapshot->scan({}, meta_prefix)) == cell_rows());
  }

  // Requires from <= middle <= to.
  void check_range(const std::string& from, const std::string& middle,
                   const std::string& to) const {
    const auto snapshot = store.snapshot();
    const RowMap all = cell_rows();
    const RowMap range(all.lower_bound(from), all.lower_bound(to));
    REQUIRE(snapshot->get(from).value().value_or("") == (all.contains(from) ? all.at(from) : ""));
    REQUIRE(rest_of(*snapshot->scan(from, to)) == range);
    const auto rows = snapshot->scan(from, to);
    rows->seek(middle);
    rows->seek(from);
    REQUIRE(rest_of(*rows) == RowMap(range.lower_bound(middle), range.end()));
    if (within_one_object(from, to)) {
      std::vector<std::string> last;
      for (auto row = range.rbegin(); row != range.rend() && last.size() < 2; ++row) {
        last.push_back(row->first);
      }
      REQUIRE(snapshot->last_keys(from, to, 2).value() == last);
    }
  }

  MemoryStore store;
  replica::ObjectWriter::Options options{.key_row_bytes = 1024};
  std::map<std::string, Hash> hashes;
  std::uint64_t reads = 0;
};

TEST_CASE_FIXTURE(WrittenHashes,
                  "a small key writes one row, a new TTL one more, and neither reads") {
  CHECK(write("h", {field("a", 5), field("b", 5), field("c", 5)}) == 1);
  CHECK(write("h", {deadline(100)}) == 2);
  CHECK(write("h", {deadline(200), field("a", 0), field("d", 9)}) == 1);
  CHECK(hashes["h"].shape == StoredShape{StoredShape::Form::key_row, 100});
  check_objects();
  CHECK(write("h", {deadline(0), field("b", 0), field("c", 0), field("d", 0)}) == 2);
  CHECK(hashes["h"].shape == StoredShape::absent());
  CHECK(stored().empty());
  CHECK(reads == 0);
}

TEST_CASE_FIXTURE(WrittenHashes,
                  "an index row moves if it is too late, or if expiry has passed it") {
  write("h", {field("a", 5), deadline(100)});
  write("h", {deadline(50)});
  write("h", {deadline(300)});
  options.passed_ms = 49;
  CHECK(write("h", {}, false) == 0);
  CHECK(hashes["h"].shape.index_ms == 50);
  options.passed_ms = 50;
  write("h", {}, false);
  CHECK(hashes["h"].shape.index_ms == 300);
  check_objects();
}

TEST_CASE_FIXTURE(WrittenHashes, "a key of an older format becomes one row at its next write") {
  options.key_row_bytes = 0;
  write("h", {field("a", 5), field("b", 5)});
  CHECK(stored().size() == 3);
  options.key_row_bytes = 1024;
  write("h", {field("a", 6)});
  CHECK(stored().size() == 1);
  check_objects();
}

TEST_CASE_FIXTURE(WrittenHashes, "a large key writes only the cells that have changed") {
  write("h", {field("a", 5), field("b", 5)});
  write("h", {field("c", 1024)});
  reads = 0;
  CHECK(write("h", {field("a", 6)}) == 1);
  CHECK(write("h", {deadline(100)}) == 2);
  CHECK(reads == 0);
  check_objects();
}

TEST_CASE_FIXTURE(WrittenHashes, "a corrupt key row is an error, until a whole key replaces it") {
  write("h", {field("a", 5)});
  const auto [key, value] = *stored().begin();
  for (std::size_t size = 0; size < value.size(); ++size) {
    CHECK_FALSE(KeyRow::decode(value.substr(0, size)));
  }
  RowCountingFile file(store);
  REQUIRE(file.put(key, "\1" + value.substr(1)));
  REQUIRE(file.ingest());
  const std::string cell_key = cell_rows().begin()->first;
  CHECK_FALSE(store.get(cell_key));
  CHECK(store.known_damage().any());
  CHECK_FALSE(store.snapshot()->scan(cell_key, {})->status());
  const auto rows = store.snapshot()->scan({}, {});
  CHECK_FALSE(decode_cell_key(rows->key()));
  rows->seek(cell_key);
  CHECK_FALSE(rows->status());

  hashes["h"].shape = {};
  write("h", {field("b", 5)});
  check_objects();
}

TEST_CASE_FIXTURE(WrittenHashes, "random changes read back the same in every form") {
  std::mt19937 random(4);
  const auto one_of = [&](unsigned count) { return std::to_string(random() % count); };
  const auto or_zero = [&](unsigned max) {
    return static_cast<unsigned>(random() % 2 * (random() % max));
  };
  const auto any_key = [&] {
    std::string key = prefix(one_of(4));
    if (random() % 4 == 0) {
      return random() % 2 == 0 ? key : replica::prefix_end(key);
    }
    append_cell_name(key, field(one_of(5), 0).first);
    return key;
  };
  for (int step = 0; step < 3000; ++step) {
    CAPTURE(step);
    options = {step < 100 ? 0 : 20 + random() % 150, or_zero(100)};
    Changes changes;
    for (auto count = random() % 6; count > 0; --count) {
      const std::string name = one_of(5);
      const auto kind = random() % 8;
      changes.insert(kind < 5 ? field(name, or_zero(20))
                              : deadline(or_zero(100), kind == 5 ? "f" : ""));
    }
    const std::string key = one_of(4);
    if (random() % 4 == 0) {
      hashes[key].shape = {};
    }
    write(key, changes, random() % 2 == 0);
    check_objects();
    std::vector keys{any_key(), any_key(), any_key()};
    std::ranges::sort(keys);
    check_range(keys[0], keys[1], keys[2]);
  }
}

}  // namespace
}  // namespace starling::test
