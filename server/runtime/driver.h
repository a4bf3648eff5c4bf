// The driver runs the core in ticks: inputs -> step -> end_tick -> effects, in this order.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <mutex>
#include <vector>

#include "server/replica/replica.h"
#include "server/runtime/loop.h"
#include "server/telemetry/log.h"
#include "server/telemetry/metrics.h"
#include "storage/store.h"

namespace starling {

// Sends the replies and messages of the core. The driver calls it only after the commit of the log
// record on which they depend.
class Outputs {
 public:
  Outputs() = default;
  Outputs(const Outputs&) = delete;
  Outputs& operator=(const Outputs&) = delete;
  virtual ~Outputs() = default;

  // The tick is about to end: run the requests that were read and have not run yet.
  virtual void finish_reads() {}
  virtual void reply(replica::Reply reply) = 0;
  virtual void send(replica::Send send) = 0;
  virtual void dial(replica::Dial dial) = 0;
  virtual void close(replica::Close close) = 0;
  virtual void fetch(replica::RowFetch fetch) = 0;
  // NOLINTNEXTLINE(performance-unnecessary-value-param): a node moves them on
  virtual void trace(std::vector<replica::TracedStep> /*steps*/) {}
  // Ends the effects of a tick: write to each socket once, now.
  virtual void flush() = 0;
};

// The executors for background work. One thread may serve several of them.
struct Background {
  Executor& log_sync;     // one periodic sync, the sync before a checkpoint, the next log files
  Executor& checkpoints;  // at most one checkpoint, and log truncations
  Executor& urgent;       // runs the checkpoint instead if writes have to wait for it
  Executor& readers;      // snapshot jobs; the core bounds their number
  Executor& transfer;     // one step of a state transfer, which may read the whole state
  Executor& cold_reads;   // snapshot jobs that save cold reads, with the priority of commands
};

// Ends the process and does not return. Called when a log write, a log sync or the write of a fact
// failed: the node could no longer keep the promises in its replies (R2.4).
using Fatal = std::function<void(std::string_view doing, const StoreError&)>;

// Passes inputs to the core and performs its effects. All inputs of one iteration of the event loop
// form one tick: each input is stepped at once, and one `end_tick` is posted behind them (R2.2).
// Runs on: main thread.
class Driver {
 public:
  struct Parts {
    Store& store;
    replica::Replica& replica;
    Loop& loop;
    Outputs& outputs;
    Background background;
    Log& log;
    ShellCounters& counters;
    Fatal fatal;
    replica::SyncMode sync = replica::SyncMode::everysec;
  };
  explicit Driver(Parts parts);
  Driver(const Driver&) = delete;
  Driver& operator=(const Driver&) = delete;

  // `bytes` is the size of the input on the wire.
  void step(replica::Input input, std::size_t bytes = 0);
  // Requests a tick without a step, after a direct change of the core or when replies are waiting.
  void touch(std::size_t bytes);
  // True if the tick has reached its size limit (R1.4). Process no more input until it has ended.
  [[nodiscard]] bool tick_is_full() const {
    return tick_bytes_ >= full_tick_bytes || parts_.replica.tick_full();
  }
  // All writes accepted before this monotonic time are durable in the log.
  [[nodiscard]] std::uint64_t durable_until_us() const {
    return synced_ >= appended_ ? parts_.loop.now().monotonic_us : durable_until_us_;
  }
  void change_sync(replica::SyncMode sync) { parts_.sync = sync; }
  // The loop's wake handler.
  void wake();
  // Syncs the log for the last time. Call it only after the background threads have stopped.
  void final_sync();

 private:
  static constexpr std::size_t full_tick_bytes = 1u << 20;
  static constexpr std::uint64_t sync_interval_us = 1'000'000;
  static constexpr std::uint64_t event_lines_per_second = 20;  // further events are only counted

  void want_tick();
  void post_tick();
  void tick();
  void perform(replica::Effects effects);
  void commit(replica::Effects& effects);
  void log_events(const std::vector<replica::Event>& events);
  void start_checkpoint(std::unique_ptr<replica::CheckpointJob> job, Executor& where);
  void run_checkpoint(std::unique_ptr<replica::CheckpointJob> job, Executor& where);
  void start_snapshot_job(std::unique_ptr<replica::SnapshotJob> job);
  void start_state_job(std::unique_ptr<replica::StateJob> job);
  // Passes the result of a job to the core. Runs on: any thread.
  void post_result(replica::Input result);
  void truncate(std::uint64_t first_kept);
  [[nodiscard]] std::uint64_t next_sync_us() const;
  void sync_if_due();
  // Runs on: log-sync thread, or the main thread under --sync always.
  [[nodiscard]] std::uint64_t sync_log();
  void synced(std::uint64_t position, std::uint64_t took_us);
  void set_alarm();

  Parts parts_;
  bool tick_posted_ = false;
  std::size_t tick_bytes_ = 0;
  std::uint64_t core_wake_us_ = 0;
  std::uint64_t appended_ = 0;  // last position in the log
  std::uint64_t synced_ = 0;    // last position that is known to be durable
  std::uint64_t last_sync_us_ = 0;
  std::uint64_t sync_took_us_ = 0;      // maximum of recent sync durations, decaying
  std::uint64_t durable_until_us_ = 0;  // start time of the last finished sync
  std::uint64_t wanted_ = 0;            // the core waits for the sync of this position
  bool syncing_ = false;                // in the background
  std::uint64_t event_second_ = 0;
  std::uint64_t events_in_second_ = 0;
  // Results on their way to the core. They refer to the store, and what is posted to the loop may
  // outlive it when the node stops.
  std::mutex results_mutex_;
  std::deque<replica::Input> results_;
};

}  // namespace starling
