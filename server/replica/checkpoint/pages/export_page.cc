#include "server/replica/checkpoint/pages/export_page.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "crdt/internal_db.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/pages/object_lines.h"
#include "server/replica/memtable/cells/counts.h"
#include "server/replica/memtable/visibility.h"

namespace starling::replica {
namespace {

// The next element of a large collection. The name of an entry of a stream is followed by the first
// free ID.
struct ExportPlace {
  static constexpr std::uint8_t mark = 1;  // a stored key begins with 0

  CellKey next;
  std::uint64_t items = 0;  // before it, as Counts has them

  [[nodiscard]] std::string cursor() const {
    std::string bytes;
    put_u8(bytes, mark);
    put_varint(bytes, items);
    return bytes + encode_cell_key(only_group, next);
  }

  // nullopt for a cursor between two objects.
  [[nodiscard]] static std::optional<ExportPlace> at(std::string_view cursor) {
    ByteReader in(cursor);
    const bool is_marked = in.u8() == mark;
    const std::uint64_t items = in.varint();
    auto next = is_marked && in.ok() ? decode_cell_key(in.rest()) : std::nullopt;
    return next ? std::optional(ExportPlace{std::move(*next), items}) : std::nullopt;
  }
};

class ExportPage {
 public:
  ExportPage(const SnapshotJob::Params& params, SnapshotReader& reader, SnapshotJobDone& done)
      : params_(params), reader_(reader), done_(done) {
    done_.keys = params.keys;
  }

  std::string write() {
    const auto inside = ExportPlace::at(params_.cursor);
    reader_.open(inside ? encode_object_prefix(only_group, inside->next.object) : params_.cursor);
    std::optional<SnapshotRow> row = reader_.next();
    while (row && !done_.error) {
      const ObjectKey object = row->key.object;
      if (is_full()) {
        return encode_object_prefix(only_group, object);
      }
      const bool continues = inside && inside->next.object == object;
      const bool is_key_row = row->is_in_key_row;
      ObjectLines lines{VisibleType(params_.now_ms, params_.clocks.get())};
      const bool large = gather(object, continues ? 0 : bytes_per_line, row, lines);
      // An object that began on an earlier page is written to its end, even if it has expired
      // since.
      const ObjectType type = continues ? lines.shown().stored_type() : lines.shown().type();
      if (is_internal(object.db, object.key.view()) ||
          (params_.slots && !params_.slots->has_key(object.key.view()))) {
        continue;
      }
      const auto elements = large ? kind_of_elements(type) : std::nullopt;
      if (!elements) {
        if (!is_key_row) {
          reader_.compare_items(object, type, lines.item_count(type));
        }
        lines.write(object, type, params_.now_ms, done_.items);
        lines.finish(object, type, params_.now_ms, done_.items);
        continue;
      }
      const auto next = write_elements(
          continues ? *inside : ExportPlace{{object, CellName::first_at(*elements)}}, lines, type);
      if (next) {
        return next->cursor();
      }
    }
    return {};
  }

 private:
  // Adds rows of the object, up to `max_bytes` bytes with the elements. Returns true if the object
  // has more rows. The function then reads only the first ones of each kind, to find the visible
  // type. Afterwards `row` is the first row of the next object.
  bool gather(const ObjectKey& object, std::size_t max_bytes, std::optional<SnapshotRow>& row,
              ObjectLines& lines) {
    std::size_t bytes = 0;
    for (; row && row->key.object == object; row = reader_.next()) {
      if (is_element(row->key.cell.kind()) && bytes >= max_bytes) {
        break;
      }
      bytes += row->stored_bytes;
      done_.keys.see(row->key, row->value);
      lines.add(row->key, row->value);
    }
    const bool large = row && row->key.object == object;
    for (; row && row->key.object == object; row = reader_.next()) {
      done_.keys.see(row->key, row->value);
      if (lines.look_at(row->key, row->value) == MemTable::Walk::next_kind) {
        reader_.skip_kind(row->key);
      }
    }
    return large;
  }

  // Returns the first element that did not fit on the page; nullopt if all did.
  std::optional<ExportPlace> write_elements(const ExportPlace& place, const ObjectLines& whole,
                                            ObjectType type) {
    const ObjectKey& object = place.next.object;
    const CellName& from = place.next.cell;
    std::uint64_t items = place.items;
    const std::size_t id_bytes = stream_subkey({}).size();
    const bool has_free_id = type == ObjectType::stream && from.subkey().size() == 2 * id_bytes;
    ElementReader elements(
        *done_.snapshot, done_, object,
        has_free_id ? CellName(from.kind(), from.subkey().substr(0, id_bytes)) : from);
    auto next = elements.next();
    ObjectLines part(whole.for_a_part(),
                     has_free_id ? stream_id(from.subkey().substr(id_bytes)) : StreamId());
    while (next && !is_full()) {
      part = ObjectLines(whole.for_a_part(), part.next_free_id());
      std::size_t bytes = 0;
      for (std::size_t i = 0; next && i < items_per_line && bytes < bytes_per_line; ++i) {
        bytes += elements.take(*next, part);
        next = elements.next();
      }
      part.write(object, type, params_.now_ms, done_.items);
      items += part.item_count(type);
    }
    if (!next) {
      part.finish(object, type, params_.now_ms, done_.items);
      reader_.compare_items(object, type, items);
      return std::nullopt;
    }
    if (type == ObjectType::stream) {
      next =
          CellName(next->kind(), std::string(next->subkey()) + stream_subkey(part.next_free_id()));
    }
    return ExportPlace{{object, std::move(*next)}, items};
  }

  bool is_full() {
    for (; counted_ < done_.items.size(); ++counted_) {
      bytes_ += done_.items[counted_].size();
    }
    return counted_ > 0 && bytes_ >= params_.limit;
  }

  const SnapshotJob::Params& params_;
  SnapshotReader& reader_;
  SnapshotJobDone& done_;
  std::size_t counted_ = 0;  // the number of lines whose size is in `bytes_`
  std::size_t bytes_ = 0;
};

}  // namespace

std::string export_page(const SnapshotJob::Params& params, SnapshotReader& reader,
                        SnapshotJobDone& done) {
  return ExportPage(params, reader, done).write();
}

}  // namespace starling::replica
