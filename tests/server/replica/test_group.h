// A group with a store in memory. The test controls its commands, ticks, checkpoints and restarts,
// and carries runs to other groups.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "crdt/varint.h"
#include "server/replica/checkpoint/checkpoint.h"
#include "server/replica/state_machine/group.h"
#include "tests/server/replica/commands.h"
#include "tests/server/replica/test_store.h"

namespace starling::test {

using replica::Admission;
using replica::Admitted;
using replica::CheckpointDone;
using replica::CheckpointJob;
using replica::Group;

// Objects with more rows are never loaded as a whole. So tests reach every code path with a few
// cells.
inline Group::Limits small_objects(std::size_t rows, std::uint64_t memory_bytes = 1u << 30) {
  return {.memtable = {.memory_bytes = memory_bytes,
                       .whole_object_rows = rows,
                       .wholesale_cells = rows,
                       .backfill_cells = 1 + rows / 4,
                       .page_cells = std::min<std::size_t>(2 + rows / 4, 128)}};
}

// Even nodes have key rows, so that a test with several groups compares the formats.
class TestGroup {
 public:
  explicit TestGroup(std::uint64_t node, Group::Limits limits = {})
      : node_(node), limits_(limits), store_(std::make_unique<TestStore>()) {
    REQUIRE(store_->raise_format(node % 2 == 0 ? key_row_format : 1));
    start();
  }

  // -- commands --

  // Runs all commands as one entry, and writes its record.
  std::vector<Result> run(std::vector<Command> commands, std::optional<OpId> op_id = {}) {
    auto executed = execute(std::move(commands), op_id);
    REQUIRE_MESSAGE(executed, executed.error().message);
    return std::move(executed->results);
  }
  Result run(const Command& one) { return std::move(run(std::vector<Command>{one}).front()); }
  std::expected<Group::Executed, wire::Error> execute(std::vector<Command> commands,
                                                      std::optional<OpId> op_id = {}) {
    wire::Request request;
    request.commands = std::move(commands);
    request.op_id = op_id;
    auto executed = group_->execute(request, now_ms, static_cast<std::int64_t>(now_ms));
    tick();
    return executed;
  }
  ErrorCode refusal(const Command& one) {
    auto executed = execute({one});
    REQUIRE(!executed);
    return executed.error().code;
  }
  std::int64_t number(const Command& one) { return std::get<std::int64_t>(run(one)); }
  std::vector<std::string> list(const Command& one) {
    return std::get<std::vector<std::string>>(run(one));
  }
  std::string text(const Command& one) { return std::get<std::string>(run(one)); }

  // Runs a function on a transaction, like the listeners.
  void work(const Group::CommandFn& work) {
    const auto ran = group_->run(work, now_ms, static_cast<std::int64_t>(now_ms));
    REQUIRE_MESSAGE(ran, ran.error().message);
    tick();
  }

  void tick() {
    ++now_ms;
    if (!group_->has_record()) {
      return;
    }
    auto written = group_->take_record();
    REQUIRE(store_->append(written.position, written.bytes));
    for (Run& run : written.own) {
      own_.push_back(std::move(run));
    }
  }

  // -- exchange --

  // The runs that this group has written under its present origin, in order.
  [[nodiscard]] const std::vector<Run>& own() const { return own_; }
  Admitted admit(Run run) {
    auto admitted = group_->admit(std::move(run), now_ms);
    tick();
    return admitted;
  }
  // Gets everything that `other` has and this group lacks, from its log.
  void pull_from(const TestGroup& other) {
    for (bool moved = true; moved;) {
      moved = false;
      for (const auto& c : other->applied().components()) {
        const std::uint64_t have = (*this)->applied().at(c.origin);
        if (have >= c.n) {
          continue;
        }
        const auto found = other->log().read(c.origin, have, c.n, SIZE_MAX);
        REQUIRE(found);
        for (const Run& run : found->runs) {
          moved |= admit(run).entries > 0;
        }
      }
    }
  }

  // -- checkpoints --

  void freeze() {
    REQUIRE(!group_->memtable().checkpoints().freezing());
    job_ = group_->checkpoint(now_ms);
  }
  // Runs the job. The group does not know its end until `told`. `meanwhile` runs after each report.
  void write(const std::function<void()>& meanwhile = [] {}) {
    const auto synced = store_->sync();
    REQUIRE(synced);
    group_->synced(*synced);
    done_ = job_->run(*store_, [&](const replica::CheckpointAdvanced& advanced) {
      group_->checkpoint_advanced(advanced);
      meanwhile();
    });
    job_.reset();
  }
  void told() {
    group_->checkpoint_done(*done_);
    (void)group_->memtable().checkpoints().thaw(3);  // the rest follows at the next freeze
    done_.reset();
  }
  CheckpointDone checkpoint() {
    freeze();
    write();
    const CheckpointDone done = *done_;
    told();
    return done;
  }
  CheckpointDone failed_checkpoint() {
    store_->fail_checkpoints = true;
    auto done = checkpoint();
    store_->fail_checkpoints = false;
    return done;
  }
  // Runs the next of these steps. `fails` decides whether a checkpoint fails, just before it is
  // written.
  template <typename Fails>
  void step_checkpoint(const Fails& fails) {
    if (written()) {
      told();
    } else if (writing()) {
      store_->fail_checkpoints = fails();
      write();
      store_->fail_checkpoints = false;
    } else {
      freeze();
    }
  }
  [[nodiscard]] bool writing() const { return job_ != nullptr; }
  [[nodiscard]] bool written() const { return done_.has_value(); }

  // -- life --

  void restart(bool after_power_cut = false) {
    store_ = store_->restarted(after_power_cut);
    job_.reset();
    done_.reset();
    own_.clear();
    start();
  }

  // -- looking --

  // A page of a scan or an export of the last checkpoint, without a limit of its size.
  [[nodiscard]] std::vector<std::string> page(replica::SnapshotJobKind kind) const {
    replica::SnapshotJob::Params params;
    params.kind = kind;
    params.limit = 1u << 20;
    params.now_ms = static_cast<std::int64_t>(now_ms);
    return replica::SnapshotJob(params).run(*store_).items;
  }
  // The audit digest of the stored data, and its V (R7.2).
  [[nodiscard]] replica::SnapshotJobDone digest() const {
    replica::SnapshotJob::Params params;
    params.kind = replica::SnapshotJobKind::digest;
    return replica::SnapshotJob(params).run(*store_);
  }

  Group* operator->() { return group_.get(); }
  const Group* operator->() const { return group_.get(); }
  Group& operator*() { return *group_; }
  TestStore& store() { return *store_; }

  std::uint64_t now_ms = 1'790'000'000'000;

 private:
  void start() {
    group_ = std::make_unique<Group>(*store_, limits_);
    const auto recovered = group_->recover(now_ms);
    REQUIRE_MESSAGE(recovered, recovered.error().message);
    Origin self;
    self.node = node_;
    self.epoch = ++epoch_;
    self.nonce = 7;
    group_->begin(self, now_ms);
    group_->deadline_clocks().recover({}, {0, now_ms});
    group_->deadline_clocks().begin(self);
  }

  std::uint64_t node_;
  std::uint32_t epoch_ = 0;
  Group::Limits limits_;
  std::unique_ptr<TestStore> store_;
  std::unique_ptr<Group> group_;
  std::vector<Run> own_;
  std::unique_ptr<CheckpointJob> job_;
  std::optional<CheckpointDone> done_;
};

}  // namespace starling::test
