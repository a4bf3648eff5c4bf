// A node for the RESP listener: a real replica with a store in memory. It has no sockets, and time
// passes only on request. It does not depend on a test framework, because fuzz targets use it, too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <memory>
#include <random>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/error.h"
#include "server/resp/backend.h"
#include "tests/support/memory_store.h"

namespace starling::test {

class MemoryNode final : public resp::Backend {
 public:
  // `prepare` fills the store before the replica opens it.
  explicit MemoryNode(replica::Config config = {},
                      const std::function<void(MemoryStore&)>& prepare = {})
      : config_(std::move(config)) {
    if (prepare) {
      prepare(store);
    }
    config_.name = "n1";
    config_.peer_address = "n1";
    config_.client_address = "n1:client";
    config_.random_seed = 1;
    open();
  }

  MemoryStore store;
  mutable replica::Now time{1'000'000, 1'790'000'000'000};
  std::uint64_t us_per_look = 0;  // time that passes between two reads of the clock

  [[nodiscard]] replica::Replica& replica() override { return *replica_; }
  [[nodiscard]] replica::Now now() const override {
    time.monotonic_us += us_per_look;
    return time;
  }
  // Like a disk, it answers later: when `end_tick` is called.
  void fetch(std::vector<std::string> rows, std::function<void()> done) override {
    fetched.push_back(std::move(rows));
    fetches_.push_back(std::move(done));
  }
  std::vector<std::vector<std::string>> fetched;  // the rows of each call of `fetch`
  void want_tick(std::size_t bytes) override {
    tick_bytes_ += bytes;
    ++ticks_wanted;
  }
  int ticks_wanted = 0;
  void wake_by(std::uint64_t) override { wake_wanted_ = true; }  // answered by the next end_tick
  [[nodiscard]] bool tick_is_full() const override {
    return tick_bytes_ >= full_tick_bytes || replica_->tick_full();
  }
  [[nodiscard]] std::uint64_t random() override { return random_(); }
  [[nodiscard]] resp::NodeFacts facts() const override { return told; }
  resp::NodeFacts told;
  void log_line(bool warns, std::string_view line) override {
    logged.push_back((warns ? "warning " : "") + std::string(line));
  }
  std::vector<std::string> logged;
  [[nodiscard]] Expected<void> change(const NewOptions& options) override {
    if (options.back().second == "wrong") {
      return errors::invalid(options.back().first + " is wrong");
    }
    changed = options;
    return {};
  }
  NewOptions changed;  // by the latest CONFIG SET
  void shut_down() override { ++shut_downs; }
  int shut_downs = 0;

  // While it is true, checkpoints begin but do not end.
  bool hold_checkpoints = false;

  // Writes the record of the tick, and runs a checkpoint if one is due.
  void end_tick() {
    tick_bytes_ = 0;
    if (std::exchange(wake_wanted_, false)) {
      replica_->step(replica::TimerFired{}, time);
    }
    run_checkpoint();
    while (replica_->wants_tick()) {
      replica::Effects effects = replica_->end_tick(time);
      must(store.raise_format(effects.format));
      for (const auto& fact : effects.facts) {
        must(store.put_fact(fact.name, fact.value));
      }
      if (effects.record) {
        must(store.append(effects.record->position, effects.record->record));
        const auto synced = store.sync();
        must(synced);
        replica_->step(replica::LogSynced{*synced}, time);
      }
      if (effects.checkpoint) {
        checkpoint_ = std::move(effects.checkpoint);
      }
      run_checkpoint();
      for (const auto& job : effects.snapshot_jobs) {
        replica_->step(job->run(store), time);
      }
    }
    for (const auto& done : std::exchange(fetches_, {})) {
      done();
    }
  }
  // Lets time pass without a tick.
  void idle_ms(std::uint64_t ms) {
    time.monotonic_us += ms * 1000;
    time.unix_ms += ms;
  }
  void pass_ms(std::uint64_t ms) {
    idle_ms(ms);
    replica_->step(replica::TimerFired{}, time);
    end_tick();
  }
  // Restarts the process. Nobody may use the old replica any more.
  void restart() {
    checkpoint_.reset();
    replica_.reset();
    open();
  }

 private:
  static constexpr std::size_t full_tick_bytes = 1u << 20;  // the same as in Driver

  // A store in memory cannot fail, so an error is a bug.
  template <typename Result>
  static void must(const Result& result) {
    if (!result) {
      (void)std::fprintf(stderr, "the node in memory: %s\n", result.error().message.c_str());
      std::abort();
    }
  }

  void run_checkpoint() {
    if (checkpoint_ && !hold_checkpoints) {
      replica_->step(std::exchange(checkpoint_, nullptr)->run(store), time);
    }
  }

  void open() {
    auto opened = replica::Replica::open(store, config_, time);
    must(opened);
    replica_ = std::move(*opened);
    end_tick();
  }

  replica::Config config_;
  std::unique_ptr<replica::Replica> replica_;
  std::unique_ptr<replica::CheckpointJob> checkpoint_;
  std::vector<std::function<void()>> fetches_;
  bool wake_wanted_ = false;
  std::size_t tick_bytes_ = 0;
  std::mt19937_64 random_{4711};
};

}  // namespace starling::test
