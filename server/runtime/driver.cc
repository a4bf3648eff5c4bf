#include "server/runtime/driver.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace starling {
namespace {

std::uint64_t steady_us() {
  return static_cast<std::uint64_t>(std::chrono::duration_cast<std::chrono::microseconds>(
                                        std::chrono::steady_clock::now().time_since_epoch())
                                        .count());
}

Log::Level level_of(replica::Severity severity) {
  switch (severity) {
    case replica::Severity::info:
      return Log::Level::info;
    case replica::Severity::warning:
      return Log::Level::warning;
    case replica::Severity::error:
      break;
  }
  return Log::Level::error;
}

}  // namespace

Driver::Driver(Parts parts) : parts_(std::move(parts)) {
  appended_ = parts_.store.bounds().last;
  synced_ = 0;  // unknown after recovery, until the first sync
  durable_until_us_ = parts_.loop.now().monotonic_us;
  want_tick();
}

void Driver::step(replica::Input input, std::size_t bytes) {
  parts_.replica.step(std::move(input), parts_.loop.now());
  tick_bytes_ += bytes;
  want_tick();
}

void Driver::wake() {
  sync_if_due();
  step(replica::TimerFired{});
}

void Driver::touch(std::size_t bytes) {
  tick_bytes_ += bytes;
  post_tick();
}

void Driver::want_tick() {
  if (parts_.replica.wants_tick()) {
    post_tick();
  }
}

void Driver::post_tick() {
  if (!tick_posted_) {
    tick_posted_ = true;
    parts_.loop.post_behind_reads([this] { tick(); });
  }
}

void Driver::tick() {
  parts_.outputs.finish_reads();
  const std::uint64_t begin_us = steady_us();
  tick_posted_ = false;
  tick_bytes_ = 0;
  perform(parts_.replica.end_tick(parts_.loop.now()));
  ++parts_.counters.ticks;
  parts_.counters.tick_us += steady_us() - begin_us;
  want_tick();
}

// The order is the contract of Effects: no reply or message leaves before the record is committed.
void Driver::perform(replica::Effects effects) {
  commit(effects);
  if (effects.sync_soon) {
    sync_if_due();  // beside the sends
  }
  log_events(effects.events);
  for (replica::Reply& reply : effects.replies) {
    parts_.outputs.reply(std::move(reply));
  }
  for (replica::Send& send : effects.sends) {
    parts_.outputs.send(std::move(send));
  }
  for (replica::Dial& dial : effects.dials) {
    parts_.outputs.dial(std::move(dial));
  }
  for (const replica::Close& close : effects.closes) {
    parts_.outputs.close(close);
  }
  if (!effects.traced.empty()) {
    parts_.outputs.trace(std::move(effects.traced));
  }
  parts_.outputs.flush();
  for (replica::RowFetch& fetch : effects.fetches) {
    parts_.outputs.fetch(std::move(fetch));
  }
  if (effects.checkpoint) {
    start_checkpoint(std::move(effects.checkpoint), effects.checkpoint_is_urgent
                                                        ? parts_.background.urgent
                                                        : parts_.background.checkpoints);
  }
  for (auto& job : effects.snapshot_jobs) {
    start_snapshot_job(std::move(job));
  }
  if (effects.state_job) {
    start_state_job(std::move(effects.state_job));
  }
  if (effects.truncate_below) {
    truncate(*effects.truncate_below);
  }
  if (effects.install_state) {
    if (auto installed = parts_.replica.install_state(parts_.loop.now()); !installed) {
      parts_.fatal("taking over the state of another node", installed.error());
    }
  }
  if (!effects.garbage.empty()) {
    parts_.background.readers.run([garbage = std::move(effects.garbage)] {});
  }
  core_wake_us_ = effects.wake_at_us;
  sync_if_due();
  set_alarm();
}

void Driver::commit(replica::Effects& effects) {
  if (effects.format > parts_.store.format()) {
    if (auto raised = parts_.store.raise_format(effects.format); !raised) {
      parts_.fatal("raising the format of the data directory", raised.error());
    }
  }
  for (const replica::FactWrite& fact : effects.facts) {
    if (auto put = parts_.store.put_fact(fact.name, fact.value); !put) {
      parts_.fatal("storing metadata of this node", put.error());
    }
  }
  if (effects.record) {
    const auto& [position, record] = *effects.record;
    if (auto appended = parts_.store.append(position, record); !appended) {
      parts_.fatal("writing the log", appended.error());
    }
    appended_ = position;
    ++parts_.counters.log_records;
    parts_.counters.log_bytes += record.size();
    if (parts_.store.take_log_file_request()) {
      parts_.background.log_sync.run([this] { parts_.store.prepare_log_file(); });
    }
  }
  wanted_ = effects.sync_soon ? appended_ : wanted_;
  if (effects.sync_first) {
    const std::uint64_t begin_us = steady_us();
    const std::uint64_t position = sync_log();
    synced(position, steady_us() - begin_us);
  }
}

// Limits the log lines per second. A peer that reconnects all the time must not fill the disk.
void Driver::log_events(const std::vector<replica::Event>& events) {
  const std::uint64_t second = parts_.loop.now().monotonic_us / 1'000'000;
  if (!events.empty() && second != event_second_) {
    if (events_in_second_ > event_lines_per_second) {
      parts_.log.warning("lines left out",
                         {{"count", std::to_string(events_in_second_ - event_lines_per_second)}});
    }
    event_second_ = second;
    events_in_second_ = 0;
  }
  for (const replica::Event& event : events) {
    if (++events_in_second_ <= event_lines_per_second) {
      parts_.log.write(level_of(event.severity), event.text);
    }
  }
}

// ---------------------------------------------------------------- durability

std::uint64_t Driver::sync_log() {
  auto position = parts_.store.sync();
  if (!position) {
    parts_.fatal("syncing the log", position.error());
    return 0;
  }
  return *position;
}

void Driver::synced(std::uint64_t position, std::uint64_t took_us) {
  ++parts_.counters.log_syncs;
  parts_.counters.log_sync_us += took_us;
  synced_ = std::max(synced_, position);
  step(replica::LogSynced{position});
}

// The time of the next sync under --sync everysec. It should end one second after the previous sync
// began, so it starts earlier by the time that a sync takes. Then a power cut loses at most the
// writes of about one second. After an idle second the next write is synced at once.
std::uint64_t Driver::next_sync_us() const {
  return last_sync_us_ + sync_interval_us - std::min(sync_took_us_, sync_interval_us / 2);
}

void Driver::sync_if_due() {
  if (syncing_ || synced_ >= appended_ ||
      (synced_ >= wanted_ && (parts_.sync != replica::SyncMode::everysec ||
                              parts_.loop.now().monotonic_us < next_sync_us()))) {
    return;
  }
  syncing_ = true;
  last_sync_us_ = parts_.loop.now().monotonic_us;
  parts_.background.log_sync.run([this] {
    const std::uint64_t begin_us = steady_us();
    const std::uint64_t position = sync_log();
    parts_.loop.post([this, position, took = steady_us() - begin_us] {
      syncing_ = false;
      const std::uint64_t now_us = parts_.loop.now().monotonic_us;
      sync_took_us_ = std::max(now_us - last_sync_us_, sync_took_us_ / 8 * 7);
      durable_until_us_ = last_sync_us_;
      synced(position, took);
    });
  });
}

void Driver::final_sync() {
  if (synced_ < appended_) {
    (void)sync_log();
  }
}

void Driver::set_alarm() {
  std::uint64_t at = core_wake_us_;
  if (parts_.sync == replica::SyncMode::everysec && !syncing_ && synced_ < appended_) {
    at = std::min(at, next_sync_us());
  }
  parts_.loop.wake_at(at);
}

// ---------------------------------------------------------------- background work

// Log before state (R5.2): the checkpoint waits until the log is durable up to its position.
void Driver::start_checkpoint(std::unique_ptr<replica::CheckpointJob> job, Executor& where) {
  if (synced_ >= job->position()) {
    run_checkpoint(std::move(job), where);
    return;
  }
  parts_.background.log_sync.run([this, &where, job = std::move(job)]() mutable {
    const std::uint64_t begin_us = steady_us();
    const std::uint64_t position = sync_log();
    const std::uint64_t took = steady_us() - begin_us;
    parts_.loop.post([this, &where, position, took, job = std::move(job)]() mutable {
      synced(position, took);
      run_checkpoint(std::move(job), where);
    });
  });
}

void Driver::run_checkpoint(std::unique_ptr<replica::CheckpointJob> job, Executor& where) {
  where.run([this, job = std::move(job)]() mutable {
    const std::uint64_t begin_us = steady_us();
    auto done = job->run(parts_.store, [this](const replica::CheckpointAdvanced& advanced) {
      parts_.loop.post([this, advanced] { step(advanced); });
    });
    job.reset();  // free the large frozen tables here, not on the main thread
    parts_.loop.post([this, done = std::move(done), took = steady_us() - begin_us]() mutable {
      parts_.counters.checkpoint_us += took;
      parts_.counters.checkpoint_bytes += done.bytes;
      parts_.counters.checkpoint_cells += done.cells;
      parts_.counters.checkpoint_rows += done.rows;
      step(std::move(done));
    });
  });
}

void Driver::start_snapshot_job(std::unique_ptr<replica::SnapshotJob> job) {
  Executor& thread =
      job->params().saves_cold_reads ? parts_.background.cold_reads : parts_.background.readers;
  thread.run([this, job = std::move(job)]() mutable {
    auto done = job->run(parts_.store);
    job.reset();
    post_result(std::move(done));
  });
}

void Driver::start_state_job(std::unique_ptr<replica::StateJob> job) {
  parts_.background.transfer.run([this, job = std::move(job)]() mutable {
    auto done = job->run(parts_.store);
    job.reset();
    post_result(std::move(done));
  });
}

void Driver::post_result(replica::Input result) {
  {
    const std::lock_guard lock(results_mutex_);
    results_.push_back(std::move(result));
  }
  parts_.loop.post([this] {
    std::unique_lock lock(results_mutex_);
    replica::Input next = std::move(results_.front());
    results_.pop_front();
    lock.unlock();
    step(std::move(next));
  });
}

void Driver::truncate(std::uint64_t first_kept) {
  parts_.background.checkpoints.run([this, first_kept] {
    if (auto truncated = parts_.store.truncate(first_kept); !truncated) {
      parts_.log.warning("the log could not be truncated", {{"error", truncated.error().message}});
    }
  });
}

}  // namespace starling
