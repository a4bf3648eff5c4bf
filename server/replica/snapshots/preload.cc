#include "server/replica/snapshots/preload.h"

#include <utility>

#include "crdt/mutants.h"
#include "server/replica/checkpoint/pages/preload_page.h"

namespace starling::replica {

// Of a state that exceeds memory, an arbitrary part would serve few reads.
void Preload::begin_anew() {
  ++walk_number_;
  const bool has_rows = !group_.memtable().filter().is_complete();
  walk_ = config_.preloads && has_rows ? std::optional(Walk()) : std::nullopt;
  if (walk_ && store_.state_bytes() > config_.memory_bytes) {
    end("the state is larger than --memory");
  }
}

// The filter comes first: writes of new keys need it, and its walk finds a state that lacks rows.
void Preload::run() {
  if (!walk_ || walk_->has_job || !group_.memtable().filter().is_complete()) {
    return;
  }
  if (group_.memtable().bytes() > config_.memory_bytes / 4 * 3) {
    end("--memory has no room for more");
    return;
  }
  SnapshotJob::Params page;
  page.kind = SnapshotJobKind::preload;
  page.saves_cold_reads = true;
  page.snapshot = store_.snapshot();
  page.cursor = walk_->cursor;
  page.limit = config_.preload_bytes;
  page.object_cells = std::min<std::size_t>(128, config_.whole_object_rows);
  walk_->checkpoint = checkpoints_.ingested();
  walk_->has_job = true;
  jobs_.add(std::move(page), [this, number = walk_number_](SnapshotJobDone done, Now) {
    if (number == walk_number_) {
      take(std::move(done));
    }
  });
}

void Preload::take(SnapshotJobDone done) {
  walk_->has_job = false;
  if (done.error) {
    end("a read has failed: " + done.error->message);
    return;
  }
  if (checkpoints_.ingested() != walk_->checkpoint && !mutant("preload_of_old_state")) {
    return;  // memory may have forgotten a delete that the page lacks
  }
  for (const PreloadedObject& object : done.preload->objects) {
    walk_->keys += group_.memtable().loader().preload(object, done.keys_stored.value_or(0)) ? 1 : 0;
  }
  walk_->cursor = std::move(done.next_cursor);
  if (walk_->cursor.empty()) {
    end("the state has no more small ones");
  }
}

void Preload::end(std::string_view why) {
  pending_.report(Severity::info, "the preload has read " + std::to_string(walk_->keys) +
                                      (walk_->keys == 1 ? " key" : " keys") + " into memory; " +
                                      std::string(why));
  walk_.reset();
}

}  // namespace starling::replica
