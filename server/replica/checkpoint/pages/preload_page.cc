#include "server/replica/checkpoint/pages/preload_page.h"

#include <memory>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/base/row_keys.h"

namespace starling::replica {
namespace {

// Moves the reader behind its present object, and adds that to the page if it is small. Returns
// the number of bytes that it has read.
std::size_t read_small_object(SnapshotReader& reader, std::size_t max_cells, PreloadPage& page) {
  const StoredShape shape = shape_at(reader.rows());
  auto row = reader.next();
  if (!row) {
    return 0;
  }
  constexpr std::size_t max_bytes = 16u << 10;
  PreloadedObject object{row->key.object, shape, {}};
  const std::string prefix = encode_object_prefix(only_group, object.key);
  const auto has_more = [&] { return reader.valid() && reader.key().starts_with(prefix); };
  bool has_value = false;
  std::size_t bytes = 0;
  while (row) {
    bytes += row->stored_bytes;
    const CellKind kind = row->key.cell.kind();
    has_value = has_value || (is_value(kind) && is_present(row->value));
    object.cells.emplace_back(row->key.cell, encode_stored(kind, row->value, reader.origins()));
    const bool has_room = object.cells.size() < max_cells && bytes < max_bytes;
    row = has_room && has_more() ? reader.next() : std::nullopt;
  }
  if (has_more() && !mutant("preload_of_a_part")) {
    reader.seek(prefix_end(prefix));
  } else if (has_value && bytes < max_bytes && reader.valid()) {
    page.objects.push_back(std::move(object));
  }
  return bytes;
}

}  // namespace

// The scan has no upper bound, and the checkpoint row lies behind all cells. So a row follows each
// whole object, and a scan that ends too early cannot give a part of one.
std::string preload_page(const SnapshotJob::Params& params, SnapshotReader& reader,
                         SnapshotJobDone& done) {
  done.preload = std::make_shared<PreloadPage>();
  done.keys_stored = KeyTally::stored(*done.snapshot).value_or(std::nullopt);
  reader.open(params.cursor, {});
  for (std::size_t bytes = 0; !done.error && reader.valid() && reader.key() < meta_prefix;) {
    if (bytes >= params.limit) {
      // The next page has a newer snapshot, in which this object may begin with another row.
      const auto next = reader.next();
      return next ? encode_object_prefix(only_group, next->key.object) : std::string();
    }
    bytes += read_small_object(reader, params.object_cells, *done.preload);
  }
  return {};
}

}  // namespace starling::replica
