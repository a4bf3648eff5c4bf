// Long commands: each part of their writes becomes an entry of its own (decision 0008).
#include <algorithm>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Other commands run between two turns of a long command. So the transaction starts again on the
// current state in each turn.
class Group::RunInTurns final : public LongRun {
 public:
  RunInTurns(Group& group, Yielder& turns) : group_(group), turns_(turns) {}

  void attach(Transaction& transaction) {
    transaction_ = &transaction;
    transaction.set_long_run(*this);
  }
  [[nodiscard]] std::expected<void, wire::Error> end() {
    if (refusal_) {
      return std::unexpected(*refusal_);
    }
    if (const auto& error = transaction_->error()) {
      return std::unexpected(client_error(*error));
    }
    return transaction_->writes_nothing() ? std::expected<void, wire::Error>()
           : first_op_ == 0               ? group_.write(*transaction_)
                                          : write_marked(*transaction_);
  }

  bool should_yield() override { return transaction_->empty() && turns_.should_yield(); }

  [[nodiscard]] std::size_t ops_per_part() const override { return turns_.ops_per_part(); }
  std::optional<Now> yield() override { return go_on(turns_.yield()); }
  std::optional<Now> yield_until_writable() override {
    return go_on(turns_.yield_until_writable());
  }
  std::optional<Now> run_off_thread(const std::function<void()>& work) override {
    return go_on(turns_.run_off_thread(work));
  }

  void write_part(Transaction& transaction) override {
    if (transaction.error()) {
      return;  // the command was stopped and does not know it yet (scenario stopped_in_turns)
    }
    if (auto part = write_marked(transaction); !part) {
      refusal_ = std::move(part.error());
    } else if (!written.empty()) {
      group_.state_.memtable.element_counts().catch_up(written.back());
    }
    if (refusal_ || !yield()) {
      transaction.fail(stopped());
    }
  }

  bool await_checkpoint() override {
    const std::uint64_t position = group_.log_position() + (group_.has_record() ? 1 : 0);
    while (group_.store_.state_position() < position || group_.checkpoints_.lacks_derived_data()) {
      if (!turns_.ask_for_checkpoint()) {
        return false;
      }
      if (!yield_until_writable()) {
        transaction_->fail(stopped());
        return false;
      }
    }
    return true;
  }

 private:
  // Marks each part with the start of its command. So `kvctl log` gives all parts one ID, and a
  // point-in-time recovery knows when it ends between two of them.
  std::expected<void, wire::Error> write_marked(Transaction& transaction) {
    const std::uint64_t next = group_.stream_of(group_.self()).n + 1;
    first_op_ = first_op_ == 0 ? next : first_op_;
    group_.own_entry_.part_start =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(next - first_op_ + 1, UINT32_MAX));
    auto written = group_.write(transaction);
    group_.own_entry_.part_start = 0;
    return written;
  }

  std::optional<Now> go_on(std::optional<Now> now) {
    if (now) {
      group_.state_.memtable.eviction().evict();
      transaction_->set_single_node(group_.is_single_node_);
      const std::int64_t expiry_ms = mutant("time_passes_in_turns")
                                         ? group_.state_.deadline_clocks.now_ms(*now)
                                         : transaction_->now_ms();
      transaction_->start_anew(group_.state_.streams[group_.state_.self].n + 1,
                               group_.clock_.next(group_.stamp_ms(*now)), expiry_ms);
    }
    return now;
  }

  Group& group_;
  Yielder& turns_;
  Transaction* transaction_ = nullptr;
  std::uint64_t first_op_ = 0;  // of the first part; 0: none is written yet
  std::optional<wire::Error> refusal_;
};

std::expected<void, wire::Error> Group::run_cooperatively(const CommandFn& work, Now now,
                                                          Yielder& turns) {
  RunInTurns run(*this, turns);
  Transaction transaction =
      begin_transaction(state_.self, stamp_ms(now), state_.deadline_clocks.now_ms(now));
  run.attach(transaction);
  work(transaction);
  return run.end();
}

}  // namespace starling::replica
