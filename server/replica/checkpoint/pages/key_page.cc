#include "server/replica/checkpoint/pages/key_page.h"

#include <optional>
#include <tuple>

#include "server/replica/base/row_keys.h"
#include "server/replica/memtable/stored/stored_filter.h"

namespace starling::replica {

std::string read_keys(const SnapshotJob::Params& params, SnapshotReader& reader,
                      SnapshotJobDone& done) {
  constexpr std::size_t few_rows = 8;          // to read on takes less time than a search
  constexpr std::size_t max_bytes = 16 << 20;  // cold reads and a stop wait for the job
  done.keys = params.keys;
  reader.open(params.cursor);
  std::optional<ObjectKey> object;
  std::size_t rows_of_object = 0;
  std::size_t bytes = 0;
  for (std::uint64_t rows = 1; const auto row = reader.next(); ++rows) {
    const auto& [name, value] = std::tie(row->key.cell, row->value);
    if (object != row->key.object) {
      object = row->key.object;
      rows_of_object = 0;
    }
    done.keys.see(row->key, value);
    const std::uint64_t key_hash = hash_key(*object);
    params.filter->add(key_hash);
    if (name.kind() != CellKind::string_register) {
      params.filter->add_beyond_text(key_hash);
    }
    const bool is_known = is_value(name.kind()) && is_present(value);
    if (is_known && ++rows_of_object > few_rows) {
      reader.seek(prefix_end(encode_object_prefix(only_group, *object)));
    }
    bytes += row->stored_bytes;
    if (rows == params.limit || bytes >= max_bytes) {
      return row->stored_key + '\0';
    }
  }
  return {};
}

}  // namespace starling::replica
