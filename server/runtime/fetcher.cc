#include "server/runtime/fetcher.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable_limits.h"
#include "storage/key_row.h"

namespace starling {
namespace {

// A walk through a large object stops at a bound of its range, which is seldom the key of a row.
// It may have been going in either direction.
void read_around(const Snapshot& snapshot, std::string_view object, const std::string& bound) {
  constexpr std::size_t max_rows = 256;
  (void)snapshot.last_keys(object, bound, max_rows);
  const auto rows = snapshot.scan(bound, replica::prefix_end(std::string(object)));
  for (std::size_t count = 0; count < max_rows && rows->valid(); ++count) {
    rows->next();
  }
}

void read(const Snapshot& snapshot, const std::string& prefix) {
  const auto cell = decode_cell_key(prefix);
  if (cell) {  // the prefix is itself the key of a row
    (void)snapshot.get(prefix);
    if (const CellKind kind = cell->cell.kind();
        kind == CellKind::deadline || object_type(kind) == ObjectType::string) {
      return;
    }
  }
  const bool names_element = cell && has_place(cell->cell.kind()) && !cell->cell.subkey().empty();
  if (const auto object = object_prefix_of(prefix); object && *object != prefix && !names_element) {
    read_around(snapshot, *object, prefix);
    return;
  }
  const auto rows = snapshot.scan(prefix, replica::prefix_end(prefix));
  // The memtable loads no more of an object at once. It also counts subkeys, so it stops no later.
  constexpr replica::MemTableLimits limits;
  for (std::size_t count = 1, bytes = 0; rows->valid(); ++count, rows->next()) {
    bytes += rows->value().size();
    if (limits.is_large(count, bytes)) {
      break;
    }
  }
}

struct Fetch {
  std::vector<std::string> prefixes;
  Task done;
  std::atomic<std::size_t> next = 0;  // index of the next prefix to read
  std::atomic<std::size_t> readers = 0;
};

}  // namespace

void Fetcher::fetch(std::vector<std::string> prefixes, Task done) {
  const auto fetch = std::make_shared<Fetch>(std::move(prefixes), std::move(done));
  const std::size_t readers = std::min(fetch->prefixes.size(), max_threads);
  fetch->readers = readers;
  for (std::size_t i = 0; i < readers; ++i) {
    threads_.run([this, fetch] {
      const auto rows = open_rows_();
      for (std::size_t one = fetch->next++; one < fetch->prefixes.size(); one = fetch->next++) {
        read(*rows, fetch->prefixes[one]);
      }
      if (--fetch->readers == 0) {
        loop_.post(std::move(fetch->done));
      }
    });
  }
}

}  // namespace starling
