// BGREWRITEAOF: a checkpoint, and then a full compaction of the state (decision 0061).
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

#include "server/resp/backend.h"
#include "server/telemetry/log.h"
#include "storage/rocksdb/rocksdb_store.h"

namespace starling {

// One rewrite runs at a time. Requests that come meanwhile share the next one, so each request
// covers all writes before it. Runs on: main thread.
class StateRewrite {
 public:
  // Nothing signals the end of the compaction, so a rewrite needs a tick at this interval.
  static constexpr std::uint64_t poll_us = 50'000;

  StateRewrite(RocksDbStore& store, Log& log, std::function<void()> request_checkpoint)
      : store_(store), log_(log), request_checkpoint_(std::move(request_checkpoint)) {}

  // Returns false if the rewrite has to wait for an earlier one.
  bool request();
  // Call it at the end of each tick of a rewrite, when the log has all writes.
  void run();
  [[nodiscard]] bool is_in_progress() const { return is_requested_ || stage_ != Stage::none; }
  [[nodiscard]] resp::RewriteFacts facts() const;

 private:
  enum class Stage : std::uint8_t { none, checkpoint, compaction };

  void begin();
  void begin_compaction();
  void end(const StoreResult<void>& result);
  [[nodiscard]] std::int64_t seconds() const;

  RocksDbStore& store_;
  Log& log_;
  std::function<void()> request_checkpoint_;
  bool is_requested_ = false;
  Stage stage_ = Stage::none;
  std::chrono::steady_clock::time_point begun_;
  std::uint64_t position_ = 0;  // that the checkpoint has to reach
  std::uint64_t bytes_before_ = 0;
  resp::RewriteFacts history_;
};

}  // namespace starling
