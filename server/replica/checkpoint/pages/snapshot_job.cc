// Reads snapshots page by page: for SCAN, exports, backups, digests, peers and `kvctl verify`
// (R5.8).
#include <optional>
#include <utility>

#include "common/try.h"
#include "crdt/hash.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/base/row_keys.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/checkpoint/counter_tombstones.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/key_tally.h"
#include "server/replica/checkpoint/pages/backup_page.h"
#include "server/replica/checkpoint/pages/export_page.h"
#include "server/replica/checkpoint/pages/key_page.h"
#include "server/replica/checkpoint/pages/preload_page.h"
#include "server/replica/checkpoint/pages/scan_page.h"
#include "server/replica/checkpoint/pages/snapshot_reader.h"
#include "server/replica/checkpoint/pages/state_check.h"
#include "server/replica/checkpoint/transfer/file_piece.h"
#include "server/replica/checkpoint/transfer/state_comparison.h"
#include "storage/state_files.h"

namespace starling::replica {
namespace {

// V is read from the links, because another checkpoint may have come since the job began. That
// also shows that the files open.
StoreResult<void> link_files(const Store& store, SnapshotJobDone& done) {
  auto files = TRY(store.link_state_files());
  const auto rows = TRY(files->open());
  if (SnapshotReader(*rows, done).prepare()) {
    done.keys_stored = TRY(KeyTally::stored(*rows));
    done.files = std::move(files);
  }
  return {};
}

StoreResult<void> check_or_read_file(const SnapshotJob::Params& params, SnapshotJobDone& done) {
  if (params.limit == 0) {
    return params.files->check(params.cursor);
  }
  ByteReader in(params.cursor);
  const auto offset = in.be<std::uint64_t>();
  return params.files->read(in.rest(), offset, params.limit, done.rows);
}

// Null if the peer gets rows, also if the files can be neither linked nor copied.
std::shared_ptr<const StateFiles> files_for_peer(const SnapshotJob::Params& params,
                                                 const Store& store) {
  const bool links = params.file_copy_bytes && store.state_bytes() >= *params.file_copy_bytes;
  if (!links) {
    return params.files;
  }
  auto files = store.link_state_files().value_or(nullptr);
  // The format is read last, because it may rise at any time.
  const bool are_readable = params.peer_has_key_rows || store.format() < key_row_format;
  return are_readable || mutant("key_rows_for_older_peer") ? files : nullptr;
}

// A peer takes a missing row for a deleted one, so a lost row must be found here (R7.1).
StoreResult<void> check_state(const Snapshot& snapshot, const OriginTable& origins,
                              DamageNotes& damage) {
  if (mutant("state_sent_unchecked") || mutant("damage_spreads")) {
    return {};
  }
  KeyTally keys;
  TRY(StateCheck(snapshot, origins, damage, keys).run({.bytes = UINT64_MAX}));
  if (damage.any()) {
    return std::unexpected(StoreError{StoreError::Code::corruption, damage.all().message});
  }
  return {};
}

// For a peer that takes over the state: rows, a piece of a file, or the symbols from which it
// learns which rows differ.
StoreResult<void> rows_page(const SnapshotJob::Params& params, const Store& store,
                            SnapshotJobDone& done) {
  auto about = TRY(done.snapshot->get(checkpoint_key()));
  if (!about && done.snapshot->position() == 0) {
    about = CheckpointRow().encode();  // this node has never had a write
  }
  const auto meaning = about ? StateMeaning::decode(*about) : std::nullopt;
  if (!meaning) {
    return std::unexpected(StoreError{StoreError::Code::corruption, "there is no checkpoint row"});
  }
  done.files = params.symbols > 0 ? nullptr : files_for_peer(params, store);
  // Files need no check: they have the counts, so `kvctl verify` finds the loss in the copy, too.
  if (const bool is_new_snapshot = params.snapshot == nullptr; is_new_snapshot && !done.files) {
    TRY(check_state(*done.snapshot, meaning->origins, store.known_damage()));
  }
  if (params.symbols > 0) {
    auto symbols =
        TRY(code_rows(*done.snapshot, meaning->origins, params.only->salt, params.symbols));
    done.symbols = symbols.encode();
  } else {
    const auto all =
        TRY(done.files ? read_file_piece(*done.files, params.cursor, params.limit, done.rows)
                       : read_state_rows(*done.snapshot, meaning->origins, params.cursor,
                                         params.only.get(), params.limit, done.rows));
    done.next_cursor = all ? "" : "more";
  }
  done.about = params.cursor.empty() ? *about : "";
  return {};
}

// The cursor is the number of the next bucket.
StoreResult<void> verify_page(const SnapshotJob::Params& params, const OriginTable& origins,
                              DamageNotes& damage, SnapshotJobDone& done) {
  done.keys = params.keys;
  StateCheck check(*done.snapshot, origins, damage, done.keys);
  const std::uint16_t from =
      params.cursor.empty() ? 0 : ByteReader(params.cursor).be<std::uint16_t>();
  TRY(check.run({.first = params.bucket.value_or(from),
                 .bytes = params.limit,
                 .objects = params.bucket.has_value(),
                 .key_hashes = params.key_hashes}));
  done.items = check.take_lines();
  if (const auto next = check.next()) {
    put_be(done.next_cursor, *next);
  }
  return {};
}

// Returns the cursor of the next page; empty: this is the last one.
std::string digest_page(const SnapshotJob::Params& params, SnapshotReader& reader,
                        SnapshotJobDone& done) {
  done.keys = params.keys;
  reader.open(params.cursor);
  for (std::uint64_t rows = 1; const auto row = reader.next(); ++rows) {
    done.keys.see(row->key, row->value);
    // Counter tombstones are in no digest, because each node deletes them at its own time.
    const Digest digest = digest_of(row->key, row->value);
    done.digest += digest;
    done.cells += digest == Digest() ? 0 : 1;
    if ((digest == Digest() && std::holds_alternative<OriginTotals>(row->value)) ||
        is_removal(row->key.cell.kind())) {
      done.tombstone_bytes += row->stored_bytes + tombstone_row(row->stored_key).size();
    }
    if (rows == params.limit) {
      return row->stored_key + '\0';
    }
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
  const auto note = [&](StoreResult<void> result) {
    if (!result) {
      reader.fail(std::move(result.error()));
    }
  };
  switch (params_.kind) {
    case SnapshotJobKind::scan:
      done.next_cursor = scan_page(params_, reader, done);
      break;
    case SnapshotJobKind::export_:
      done.next_cursor = export_page(params_, reader, done);
      end_walk(reader, done);
      break;
    case SnapshotJobKind::backup:
      done.next_cursor = BackupPage(params_, reader, done).write();
      break;
    case SnapshotJobKind::rows:
      note(rows_page(params_, store, done));
      break;
    case SnapshotJobKind::verify:
      note(verify_page(params_, reader.origins(), store.known_damage(), done));
      break;
    case SnapshotJobKind::keys:
      done.next_cursor = read_keys(params_, reader, done);
      end_walk(reader, done);
      break;
    case SnapshotJobKind::preload:
      done.next_cursor = preload_page(params_, reader, done);
      if (done.next_cursor.empty() && !done.error) {
        store.clear_cache();  // reads during the preload have left rows that the memtable has now
      }
      break;
    case SnapshotJobKind::files:
      note(params_.files ? check_or_read_file(params_, done) : link_files(store, done));
      done.snapshot.reset();
      break;
    case SnapshotJobKind::digest:
      done.next_cursor = digest_page(params_, reader, done);
      end_walk(reader, done);
      break;
  }
  if (done.error && done.error->code == StoreError::Code::corruption) {
    store.known_damage().note({}, done.error->message);
  }
  if (!done.incomplete_object.empty() && !mutant("backup_counts_no_items")) {
    store.known_damage().note(done.incomplete_object, StateCheck::missing_items);
  }
  return done;
}

}  // namespace starling::replica
