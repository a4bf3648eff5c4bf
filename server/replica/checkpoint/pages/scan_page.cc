#include "server/replica/checkpoint/pages/scan_page.h"

#include <cstddef>
#include <optional>
#include <utility>

#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/visibility.h"

namespace starling::replica {
namespace {

constexpr std::size_t rows_before_seek = 16;  // to read on takes less time than a search

// The rows of all databases lie mixed, in hash order. So a scan may pass many for each key that it
// finds, and does not decode them.
void skip_object(SnapshotReader& reader, const std::string& prefix) {
  for (std::size_t rows = 0; reader.valid() && reader.key().starts_with(prefix); ++rows) {
    rows < rows_before_seek ? reader.skip() : reader.seek(prefix_end(prefix));
  }
}

// Moves the reader behind the object.
bool is_object_visible(SnapshotReader& reader, const std::string& prefix,
                       const SnapshotJob::Params& params) {
  VisibleType shown(params.now_ms, params.clocks.get());
  for (std::size_t rows = 0; reader.valid() && reader.key().starts_with(prefix); ++rows) {
    const auto row = reader.next();
    if (!row) {
      return false;
    }
    if (shown.see(row->key.cell, row->value) == MemTable::Walk::next_kind &&
        rows >= rows_before_seek) {
      reader.skip_kind(row->key);
    }
  }
  return shown.type() != ObjectType::none;
}

}  // namespace

std::string scan_page(const SnapshotJob::Params& params, SnapshotReader& reader,
                      SnapshotJobDone& done) {
  // Tools often scan databases without keys. If the count cannot be read, the rows tell.
  if (keys_on_disk(*done.snapshot, params.db).value_or(std::nullopt) == 0) {
    return {};
  }
  std::string prefix;
  for (reader.open(params.cursor); !done.error && reader.valid();) {
    const auto object = decode_object_prefix(reader.key());
    if (!object) {
      (void)reader.next();  // fails, and says why
      break;
    }
    prefix = object->prefix;
    if (done.items.size() >= params.limit) {
      return prefix;
    }
    if (object->db != params.db || !object->key.starts_with(params.prefix) ||
        is_internal(object->db, object->key) ||
        (params.slots && !params.slots->has_key(object->key))) {
      skip_object(reader, prefix);
    } else if (std::string key(object->key);
               is_object_visible(reader, prefix, params) &&
               !(mutant("scan_forgets") && done.items.size() + 1 == params.limit)) {
      done.items.push_back(std::move(key));
    }
  }
  return {};
}

}  // namespace starling::replica
