#include "server/replica/snapshots/snapshot_queue.h"

#include <memory>
#include <utility>
#include <vector>

namespace starling::replica {

void SnapshotQueue::add(SnapshotJob::Params job, OnDone on_done) {
  // Data that is only in memory must be on disk first. A checkpoint that is being written now may
  // lack some of it, so the job waits for the next one.
  std::uint64_t after_checkpoint = 0;
  if (!job.snapshot && !job.files && group_.dirty()) {
    after_checkpoint = group_.checkpoint_progress().number() + 1;
    checkpoints_.request_now();
  }
  waiting_.push_back(
      {std::move(job), std::move(on_done), after_checkpoint, checkpoints_.failures()});
}

void SnapshotQueue::start_jobs(Effects& effects, Now now) {
  for (std::size_t left = waiting_.size(); left > 0; --left) {
    WaitingJob next = std::move(waiting_.front());
    waiting_.pop_front();
    // If nothing is dirty, the last checkpoint had all of it, and no other will come.
    if (next.after_checkpoint > checkpoints_.ingested() && group_.dirty()) {
      if (checkpoints_.failures() >= next.failures_before + max_failures &&
          !checkpoints_.failure().empty()) {
        fail(next,
             {StoreError::Code::io,
              "the latest writes cannot be read from the disk, because checkpoints fail: " +
                  checkpoints_.failure()},
             now);
        continue;
      }
      if (!group_.checkpointing()) {
        checkpoints_.request();
      }
      waiting_.push_back(std::move(next));
      continue;
    }
    next.job.id = ++last_job_;
    effects.snapshot_jobs.push_back(std::make_unique<SnapshotJob>(std::move(next.job)));
    running_.emplace(last_job_, std::move(next.on_done));
  }
}

void SnapshotQueue::release_snapshots(Now now) {
  std::vector<WaitingJob> ended;
  for (WaitingJob& waiting : std::exchange(waiting_, {})) {
    if (waiting.job.kind == SnapshotJobKind::scan) {
      waiting.job.snapshot.reset();
    }
    if (waiting.job.snapshot == nullptr) {
      waiting_.push_back(std::move(waiting));
    } else {
      ended.push_back(std::move(waiting));
    }
  }
  for (WaitingJob& waiting : ended) {
    fail(waiting, {StoreError::Code::refused, "the state of this node was replaced; start again"},
         now);
  }
}

void SnapshotQueue::fail(WaitingJob& waiting, StoreError error, Now now) {
  waiting.job.snapshot.reset();
  SnapshotJobDone done;
  done.kind = waiting.job.kind;
  done.error = std::move(error);
  waiting.on_done(std::move(done), now);
}

void SnapshotQueue::done(SnapshotJobDone done, Now now) {
  const auto running = running_.find(done.id);
  if (running == running_.end()) {
    return;
  }
  const OnDone on_done = std::move(running->second);
  running_.erase(running);
  on_done(std::move(done), now);
}

}  // namespace starling::replica
