#include "server/runtime/fetcher.h"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/memtable_limits.h"

namespace starling {
namespace {

void read(const Snapshot& snapshot, const std::string& prefix) {
  if (const auto cell = decode_cell_key(prefix)) {  // the prefix is itself the key of a row
    (void)snapshot.get(prefix);
    if (const CellKind kind = cell->cell.kind();
        kind == CellKind::deadline || object_type(kind) == ObjectType::string) {
      return;
    }
  }
  const auto rows = snapshot.scan(prefix, replica::prefix_end(prefix));
  // The memtable loads no more of an object at once.
  constexpr replica::MemTableLimits limits;
  for (std::size_t count = 1, bytes = 0; rows->valid(); ++count, rows->next()) {
    bytes += rows->key().size() - prefix.size() + rows->value().size();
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
