// Syncs, checkpoints and copies of states: jobs on the disks of a simulated cluster.
#include <algorithm>
#include <utility>
#include <vector>

#include "tests/sim/world/cluster.h"

namespace starling::sim {

bool Cluster::sync(Node& node) {
  const auto position = node.disk.sync();
  if (!lives(node)) {
    return false;
  }
  judge_.synced(node.index, *position);
  node.synced = std::max(node.synced, *position);
  node.replica->step(replica::LogSynced{*position}, now(node));
  schedule_tick(node);
  return true;
}

// everysec: the next sync is due a second after the previous one, or at once after an idle second.
// The disk has the records at some time during the call, and the core learns of it afterwards.
void Cluster::sync_if_due(Node& node) {
  const bool is_due =
      node.synced < node.wanted ||
      (node.config.sync == replica::SyncMode::everysec && now_us() >= node.last_sync_us + second);
  if (!is_due || node.syncing || node.synced >= node.appended || node.hold_syncs) {
    return;
  }
  node.syncing = true;
  node.last_sync_us = now_us();
  coverage_.hit("branch log sync");
  const std::uint64_t position = node.appended;
  const std::uint64_t takes_us = random_.below(sync_max_us + 1);
  later(node, random_.below(takes_us + 1), [this, &node] {
    const auto synced = node.disk.sync();
    if (lives(node)) {
      judge_.synced(node.index, *synced);
    }
  });
  later(node, takes_us, [this, &node, position] {
    node.syncing = false;
    node.synced = std::max(node.synced, position);
    feed(node.index, replica::LogSynced{position});
  });
}

// The order is: sync the log (R5.2), ingest the file, tell the core. A crash may happen between any
// two steps.
void Cluster::run_checkpoint(Node& node, const std::shared_ptr<const replica::CheckpointJob>& job) {
  const std::uint64_t takes_us = node.checkpoint_us.value_or(random_.below(checkpoint_max_us + 1));
  later(node, random_.below(takes_us / 4 + 1), [this, &node, job, takes_us] {
    if (node.synced < job->position() && !sync(node)) {
      return;
    }
    later(node, takes_us / 2, [this, &node, job, takes_us] {
      std::vector<replica::CheckpointAdvanced> reports;
      auto done = job->run(node.disk, [&](const auto& report) { reports.push_back(report); });
      trace_.mix(now_us(), done.number, done.bytes);
      coverage_.hit(done.error ? "branch checkpoint failed" : "branch checkpoint");
      if (!lives(node)) {
        return;
      }
      if (!done.error) {
        judge_.ingested(node.index, node.disk);
      }
      const std::uint64_t told_us = random_.below(takes_us / 4 + 1);
      if (!reports.empty() && told_us > 0) {
        later(node, told_us / 4, [this, &node, report = reports[told_us % reports.size()]] {
          feed(node.index, report);
        });
      }
      later(node, told_us,
            [this, &node, done = std::move(done)]() mutable { feed(node.index, std::move(done)); });
    });
  });
}

void Cluster::run_state_job(Node& node, const std::shared_ptr<const replica::StateJob>& job) {
  const std::uint64_t first = random_.below(50 * ms);
  const std::uint64_t then = random_.below(20 * ms);
  later(node, first, [this, &node, job, then] {
    auto done = job->run(node.disk);
    if (lives(node)) {
      later(node, then,
            [this, &node, done = std::move(done)]() mutable { feed(node.index, std::move(done)); });
    }
  });
}

bool Cluster::install_state(Node& node) {
  if (!lives(node)) {
    return false;
  }
  const auto installed = node.replica->install_state(now(node));
  if (!installed) {
    judge_.complain("R5.5", name(node.index) + " cannot go on with the state of another node: " +
                                installed.error().message);
    return false;
  }
  if (*installed) {
    coverage_.hit("branch state of another node taken over");
    judge_.installed(node.index, node.disk);
  }
  return lives(node);
}

void Cluster::run_cut_job(Node& node, const std::shared_ptr<const replica::SnapshotJob>& job) {
  const bool is_preload = job->params().kind == replica::SnapshotJobKind::preload;
  const std::uint64_t first = random_.below(20 * ms);
  const std::uint64_t then = random_.below(20 * ms) + (is_preload ? preload_delay_us_ : 0);
  later(node, first, [this, &node, job, then] {
    auto done = job->run(node.disk);
    const bool is_damage = done.error && done.error->code == StoreError::Code::corruption;
    if (done.error && !(is_damage && node.disk.has_damaged_rows())) {
      judge_.complain("I3", name(node.index) + " cannot read its own cut: " + done.error->message);
    } else if (done.kind == replica::SnapshotJobKind::digest && job->params().cursor.empty() &&
               done.next_cursor.empty()) {
      judge_.digested(node.index, done.applied, done.digest);
    }
    later(node, then,
          [this, &node, done = std::move(done)]() mutable { feed(node.index, std::move(done)); });
  });
}

}  // namespace starling::sim
