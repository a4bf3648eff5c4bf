// The leader runs strong requests in batches, and answers them when their batch is applied (R10.3).
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <functional>
#include <memory>
#include <optional>
#include <vector>

#include "server/replica/objects/transaction.h"
#include "server/replica/strong/links.h"
#include "server/replica/strong/strong_clock.h"

namespace starling::replica {

class Consensus;
class Group;
class PendingEffects;

// A request that no leader has run or committed within this time gets an error.
inline constexpr std::uint64_t strong_timeout_us = 5 * second_us;

// The address of an answer.
struct Caller {
  ConnectionId connection = 0;
  std::uint64_t process = 0;  // as in strong::Receipt
  std::uint64_t number = 0;
  bool may_write = false;
  bool is_try = false;
  bool leaves_copy = false;  // the elements that the try takes stay pending in a consumer group
};

// The first request after a tick opens a batch, and the end of the next tick proposes it. No other
// batch opens until that one is applied or lost, so requests gather meanwhile.
// Runs on: main thread.
class Batches {
 public:
  Batches(Group& group, Consensus& consensus, StrongLinks& links, PendingEffects& pending)
      : group_(group), consensus_(consensus), links_(links), pending_(pending) {}

  // -- for requests --
  // `is_long`: the request has the reservation.
  [[nodiscard]] bool can_run(bool is_long = false) const;
  // Requires `can_run`. After an error nothing of the request is left in the batch. With `turns` it
  // may pause until its first write.
  using CommandFn = std::function<void(Transaction&)>;
  [[nodiscard]] std::expected<void, wire::Error> run(const CommandFn& work, Now now,
                                                     Yielder* turns = nullptr);
  // Call it before the tick in which the request has run ends.
  void answer(const Caller& caller, strong::Answer answer);
  // These require an open batch.
  void publish(std::vector<wire::Message> messages);  // of one request
  void keep_for_retries(strong::RetryAnswer answer);
  [[nodiscard]] bool has_retry_answer(const OpId& id) const;
  // The settings that hold after the open batch. `renews`: a new instance of Raft begins then.
  [[nodiscard]] const strong::Settings& next_settings() const;
  void change_settings(strong::Settings settings, bool renews);
  void set_follows_callers(bool follows) { open_->mark.follows_callers = follows; }

  // A long command locks its keys, which would stop the batch before it from being applied. So it
  // keeps other requests out with this, and begins when `is_idle`.
  class Reservation {
   public:
    explicit Reservation(Batches& batches) : batches_(batches) { batches.is_reserved_ = true; }
    Reservation(const Reservation&) = delete;
    Reservation& operator=(const Reservation&) = delete;
    ~Reservation() { batches_.is_reserved_ = false; }

   private:
    Batches& batches_;
  };
  // Null if another command has it.
  [[nodiscard]] std::unique_ptr<Reservation> reserve() {
    return is_reserved_ ? nullptr : std::make_unique<Reservation>(*this);
  }
  [[nodiscard]] bool is_idle() const { return !open_ && !proposed_; }
  // Changes when requests may have seen writes that will never be committed, or this node stops
  // leading. Clients that wait at this node must begin anew then.
  [[nodiscard]] std::uint64_t generation() const { return generation_; }

  // -- for the tick --
  // Answers the proposed batch if it is applied, and proposes the open one. True if it did that.
  bool end_tick(Now now);
  void follow_clock(Now now);
  void stop();  // no further batch opens
  [[nodiscard]] bool is_stopping() const { return is_stopping_; }
  // True if this node could not apply a batch now.
  [[nodiscard]] bool is_stalled() const;
  [[nodiscard]] std::uint64_t opened_us() const { return opened_us_; }  // of the latest batch

  struct Figures {
    std::uint64_t commits = 0;
    std::uint64_t commit_us = 0;         // of all, from the proposal on
    std::uint64_t recent_commit_us = 0;  // a moving average
  };
  [[nodiscard]] const Figures& figures() const { return figures_; }

 private:
  struct HeldAnswer {
    Caller caller;
    std::optional<strong::Answer> answer;  // none: its receipt has it
  };
  struct HeldMessage {
    wire::Message message;
    bool is_in_mark = false;
  };
  // Everything that waits for the commit of one batch.
  struct Outputs {
    std::vector<HeldAnswer> answers;
    std::vector<HeldMessage> messages;
  };
  struct OpenBatch {
    Transaction transaction;
    Dot base;
    Dot settings_dot;
    strong::Mark mark;
    std::optional<strong::Settings> settings = {};
    bool renews = false;
    bool is_full = false;
    std::size_t mark_bytes = 0;
    std::size_t answer_bytes = 0;
    Outputs outputs = {};
  };
  struct ProposedBatch {
    strong::Leadership leadership;
    Dot base;
    std::uint64_t last = 0;
    std::uint64_t proposed_us = 0;
    Outputs outputs;
  };

  void open(Now now);
  [[nodiscard]] bool is_current(const OpenBatch& batch) const;
  [[nodiscard]] strong::Batch seal(OpenBatch& batch);
  bool propose(Now now);
  void settle(Now now);
  void abandon(const Outputs& outputs, strong::Answer::Outcome outcome);
  [[nodiscard]] bool receipt_takes_answer(const Caller& caller, std::size_t bytes) const;
  void send(const Caller& caller, strong::Answer answer);

  Group& group_;
  Consensus& consensus_;
  StrongLinks& links_;
  PendingEffects& pending_;
  StrongClock clock_;

  std::unique_ptr<OpenBatch> open_;
  std::optional<ProposedBatch> proposed_;
  std::optional<strong::Leadership> leadership_;  // at the last tick
  std::uint64_t generation_ = 0;
  std::uint64_t opened_us_ = 0;
  bool is_running_ = false;  // stays true while a long command pauses
  bool is_reserved_ = false;
  bool is_stopping_ = false;
  Figures figures_;
};

}  // namespace starling::replica
