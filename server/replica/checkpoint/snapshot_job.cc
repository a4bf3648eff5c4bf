// Reads snapshots page by page: for SCAN, exports, backups, digests, peers and `kvctl verify`
// (R5.8).
#include <optional>
#include <utility>

#include "crdt/hash.h"
#include "crdt/internal_db.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/backup_page.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/checkpoint/counter_tombstones.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/key_page.h"
#include "server/replica/checkpoint/key_tally.h"
#include "server/replica/checkpoint/object_lines.h"
#include "server/replica/checkpoint/scan_page.h"
#include "server/replica/checkpoint/snapshot_reader.h"
#include "server/replica/checkpoint/state_check.h"
#include "server/replica/checkpoint/state_comparison.h"
#include "server/replica/memtable/counts.h"
#include "server/replica/memtable/visibility.h"
#include "storage/state_files.h"

namespace starling::replica {
namespace {

// Writes lines until a page is full. A collection that is larger than a line is read in parts and
// may span several pages. The cursor of the next page is the stored key of the next element of such
// a collection, or else the key prefix of the next object.
class ExportPage {
 public:
  ExportPage(const SnapshotJob::Params& params, SnapshotReader& reader, SnapshotJobDone& done)
      : params_(params), reader_(reader), done_(done) {
    done_.keys = params.keys;
  }

  // Returns the cursor of the next page; empty: this is the last one.
  std::string write() {
    std::optional<CellKey> inside = decode_cell_key(params_.cursor);
    reader_.open(inside ? encode_object_prefix(only_group, inside->object) : params_.cursor);
    std::optional<SnapshotRow> row = reader_.next();
    while (row && !done_.error) {
      const ObjectKey object = row->key.object;
      if (is_full()) {
        return encode_object_prefix(only_group, object);
      }
      const bool continues = inside && inside->object == object;
      ObjectLines lines{VisibleType(params_.now_ms, params_.clocks.get())};
      const bool large = gather(object, continues ? 0 : bytes_per_line, row, lines);
      // An object that began on an earlier page is written to its end, even if it has expired
      // since.
      const ObjectType type = continues ? lines.shown().stored_type() : lines.shown().type();
      if (is_internal(object.db, object.key.view())) {
        continue;
      }
      const auto elements = large ? kind_of_elements(type) : std::nullopt;
      if (!elements) {
        lines.write(object, type, params_.now_ms, done_.items);
        lines.finish(object, type, params_.now_ms, done_.items);
        continue;
      }
      const auto next = write_elements(
          object, continues ? inside->cell : CellName::first_at(*elements), lines, type);
      if (next) {
        return encode_cell_key(only_group, {object, *next});
      }
    }
    return {};
  }

 private:
  // Adds rows of the object, up to `most` bytes with the elements. Returns true if the object has
  // more rows. The function then reads only the first ones of each kind, to find the visible type.
  // Afterwards `row` is the first row of the next object.
  bool gather(const ObjectKey& object, std::size_t most, std::optional<SnapshotRow>& row,
              ObjectLines& lines) {
    std::size_t bytes = 0;
    for (; row && row->key.object == object; row = reader_.next()) {
      if (is_element(row->key.cell.kind()) && bytes >= most) {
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
  std::optional<CellName> write_elements(const ObjectKey& object, const CellName& from,
                                         const ObjectLines& whole, ObjectType type) {
    ElementReader elements(*done_.snapshot, done_, object, from);
    auto next = elements.next();
    ObjectLines part(whole.for_a_part());
    while (next && !is_full()) {
      part = ObjectLines(whole.for_a_part());
      std::size_t bytes = 0;
      for (std::size_t i = 0; next && i < items_per_line && bytes < bytes_per_line; ++i) {
        bytes += elements.take(*next, part);
        next = elements.next();
      }
      part.write(object, type, params_.now_ms, done_.items);
    }
    if (!next) {
      part.finish(object, type, params_.now_ms, done_.items);
    }
    return next;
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

// V is read from the links, because another checkpoint may have come since the job began. That
// also shows that the files open.
StoreResult<void> link_files(const Store& store, SnapshotJobDone& done) {
  auto files = store.link_state_files();
  const auto rows = files ? (*files)->open() : std::unexpected(files.error());
  if (!rows) {
    return std::unexpected(rows.error());
  }
  if (SnapshotReader(**rows, done).prepare()) {
    done.files = std::move(*files);
  }
  return {};
}

}  // namespace

SnapshotJobDone SnapshotJob::run(const Store& store) const {
  SnapshotJobDone done;
  done.id = params_.id;
  done.kind = params_.kind;
  done.snapshot =
      params_.snapshot ? params_.snapshot : std::shared_ptr<const Snapshot>(store.snapshot());
  SnapshotReader reader(*done.snapshot, done);
  if (!reader.prepare()) {
    return done;
  }
  switch (params_.kind) {
    case SnapshotJobKind::scan:
      done.next_cursor = scan_page(params_, reader, done);
      break;
    case SnapshotJobKind::export_:
      done.next_cursor = ExportPage(params_, reader, done).write();
      end_walk(reader, done);
      break;
    case SnapshotJobKind::backup:
      done.next_cursor = BackupPage(params_, reader, done).write();
      break;
    case SnapshotJobKind::rows: {
      const auto about = done.snapshot->get(checkpoint_key());
      const auto meaning = about && *about ? StateMeaning::decode(**about) : std::nullopt;
      if (!meaning) {
        reader.fail(about ? StoreError{StoreError::Code::corruption, "there is no checkpoint row"}
                          : about.error());
        break;
      }
      if (params_.symbols > 0) {
        auto symbols =
            code_rows(*done.snapshot, meaning->origins, params_.only->salt, params_.symbols);
        if (!symbols) {
          reader.fail(symbols.error());
          break;
        }
        done.symbols = symbols->encode();
      } else {
        const auto all = read_state_rows(*done.snapshot, meaning->origins, params_.cursor,
                                         params_.only.get(), params_.limit, done.rows);
        if (!all) {
          reader.fail(all.error());
          break;
        }
        done.next_cursor = *all ? "" : "more";
      }
      done.about = params_.cursor.empty() ? **about : "";
      break;
    }
    case SnapshotJobKind::verify: {
      StateCheck check(*done.snapshot, reader.origins(), store.known_damage());
      const std::uint16_t from =
          params_.cursor.empty() ? 0 : ByteReader(params_.cursor).be<std::uint16_t>();
      const auto checked = check.run({.first = params_.bucket.value_or(from),
                                      .bytes = params_.limit,
                                      .objects = params_.bucket.has_value(),
                                      .key_hashes = params_.key_hashes});
      if (!checked) {
        reader.fail(checked.error());
        break;
      }
      done.items = check.take_lines();
      if (const auto next = check.next()) {
        put_be(done.next_cursor, *next);
      }
      break;
    }
    case SnapshotJobKind::keys:
      done.next_cursor = read_keys(params_, reader, done);
      end_walk(reader, done);
      break;
    case SnapshotJobKind::files:
      if (auto worked =
              params_.files ? params_.files->check(params_.cursor) : link_files(store, done);
          !worked) {
        reader.fail(std::move(worked.error()));
      }
      done.snapshot.reset();
      break;
    case SnapshotJobKind::digest: {
      done.keys = params_.keys;
      reader.open(params_.cursor);
      for (std::uint64_t rows = 1; const auto row = reader.next(); ++rows) {
        done.keys.see(row->key, row->value);
        // Counter tombstones are in no digest, because each node deletes them at its own time.
        const Digest digest = digest_of(row->key, row->value);
        done.digest += digest;
        done.cells += digest == Digest() ? 0 : 1;
        if (digest == Digest() && std::holds_alternative<OriginTotals>(row->value)) {
          done.tombstone_bytes += row->stored_bytes + tombstone_row(row->stored_key).size();
        }
        if (rows == params_.limit) {
          done.next_cursor = row->stored_key + '\0';
          break;
        }
      }
      end_walk(reader, done);
      break;
    }
  }
  if (done.error && done.error->code == StoreError::Code::corruption) {
    store.known_damage().note({}, done.error->message);
  }
  return done;
}

}  // namespace starling::replica
