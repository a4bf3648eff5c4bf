#include "server/replica/strong/batches.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "server/raft/codec.h"
#include "server/replica/pending_effects.h"
#include "server/replica/strong/consensus.h"

namespace starling::replica {
namespace {

using Outcome = strong::Answer::Outcome;

// A batch takes no further request from these sizes on.
constexpr std::size_t full_batch_bytes = 1u << 20;
constexpr std::size_t full_answer_bytes = 4u << 20;
// A larger answer would cost every member too much log.
constexpr std::size_t max_receipt_bytes = 256u << 10;
// The same for the messages that one request publishes.
constexpr std::size_t max_published_bytes = 8u << 20;
// Leaves room in the entry for the settings and further receipts.
constexpr std::size_t max_batch_bytes = max_entry_payload - (2u << 20);

std::size_t answer_bytes(const strong::Answer& answer) {
  constexpr std::size_t overhead = 32;
  std::size_t bytes = overhead;
  for (const strong::RedisReply& reply : answer.replies) {
    bytes += reply.bytes.size() + overhead;
  }
  for (const wire::Result& result : answer.results) {
    bytes += result_bytes(result);
  }
  return bytes;
}

// A long command in a batch. It is one entry, so it pauses only before its first write.
class BatchTurns final : public LongRun {
 public:
  BatchTurns(Transaction& transaction, Yielder& turns) : transaction_(transaction), turns_(turns) {
    transaction.set_long_run(*this);
    transaction.keep_in_one_entry();
  }

  bool should_yield() override { return transaction_.empty() && turns_.should_yield(); }
  [[nodiscard]] std::size_t ops_per_part() const override { return turns_.ops_per_part(); }
  std::optional<Now> yield() override { return evict(turns_.yield()); }
  std::optional<Now> yield_until_writable() override {
    return evict(turns_.yield_until_writable());
  }
  std::optional<Now> run_off_thread(const std::function<void()>& work) override {
    return evict(turns_.run_off_thread(work));
  }
  void write_part(Transaction&) override { std::abort(); }
  bool await_checkpoint() override { return false; }

 private:
  std::optional<Now> evict(std::optional<Now> now) {
    transaction_.memtable().eviction().evict();
    return now;
  }

  Transaction& transaction_;
  Yielder& turns_;
};

}  // namespace

// ---------------------------------------------------------------- requests

bool Batches::is_stalled() const {
  const KeyLocks& locks = group_.locks();
  return group_.admission().is_paused() || group_.full() || !group_.has_room_to_delete(0) ||
         !group_.strong().is_readable() ||
         (!is_reserved_ && !locks.is_idle() &&
          !locks.allows(internal_db, strong_mark_key, KeyLocks::Use::write));
}

bool Batches::is_current(const OpenBatch& batch) const {
  return group_.applied().at(batch.base.origin) == batch.base.n &&
         group_.strong().settings_dot() == batch.settings_dot && !batch.transaction.error();
}

bool Batches::can_run(bool is_long) const {
  if (is_running_ || proposed_ || is_stopping_ || is_reserved_ != is_long) {
    return false;
  }
  if (!open_) {
    return consensus_.may_propose() && !is_stalled();
  }
  return !open_->is_full && open_->transaction.bytes() + open_->mark_bytes < full_batch_bytes &&
         open_->answer_bytes < full_answer_bytes && is_current(*open_);
}

void Batches::open(Now now) {
  follow_clock(now);
  const strong::Leadership leadership = *consensus_.leadership();
  const Origin& origin = leadership.instance.origin;
  const DeadlineClocks& clocks = group_.deadline_clocks();
  const std::int64_t now_ms = clocks.now_ms(now);
  group_.memtable().eviction().evict();
  open_ = std::make_unique<OpenBatch>(
      group_.begin_transaction(origin, group_.stamp_ms(now), now_ms),
      Dot{origin, group_.applied().at(origin)}, group_.strong().settings_dot(),
      strong::Mark{leadership, now_ms + *clocks.strong_ahead_ms()});
  open_->mark.follows_callers = group_.strong().mark().follows_callers;
  group_.clock().reach(open_->transaction.hlc());
  opened_us_ = now.monotonic_us;
  pending_.want_tick();
}

std::expected<void, wire::Error> Batches::run(const CommandFn& work, Now now, Yielder* turns) {
  if (!open_) {
    open(now);
  }
  Transaction& transaction = open_->transaction;
  std::optional<BatchTurns> long_run;
  if (turns != nullptr) {
    long_run.emplace(transaction, *turns);
  }
  const std::size_t retry_answers = open_->mark.retry_answers.size();
  const std::size_t mark_bytes = open_->mark_bytes;
  const std::size_t ops = transaction.op_count();
  is_running_ = true;
  work(transaction);
  is_running_ = false;
  // A request that came during a pause is younger than the time of this batch.
  open_->is_full = is_reserved_;
  if (transaction.bytes() + open_->mark_bytes > max_batch_bytes ||
      transaction.op_count() + 2 > max_ops_per_entry) {
    transaction.fail({StoreError::Code::too_large,
                      "the request would write more than 60 MiB or a million cells of strong keys "
                      "at once; split it"});
  }
  if (auto refusal = group_.shard().refusal_of(
          transaction.ops().subspan(std::min(ops, transaction.op_count())))) {
    transaction.fail({StoreError::Code::stopped, std::move(refusal->message)});
  }
  if (const auto error = transaction.end_request()) {
    open_->mark.retry_answers.resize(retry_answers);
    open_->mark_bytes = mark_bytes;
    return std::unexpected(client_error(*error));
  }
  return {};
}

void Batches::answer(const Caller& caller, strong::Answer answer) {
  if (answer.outcome == Outcome::not_run || is_idle() || mutant("answer_before_commit")) {
    send(caller, std::move(answer));
    return;
  }
  HeldAnswer held{caller, std::move(answer)};
  if (!open_) {
    proposed_->outputs.answers.push_back(std::move(held));
    return;
  }
  const std::size_t bytes = answer_bytes(*held.answer);
  open_->answer_bytes += bytes;
  if (caller.may_write && held.answer->outcome == Outcome::done && !mutant("no_receipts")) {
    strong::Receipt& receipt = open_->mark.receipts.emplace_back(caller.process, caller.number);
    if (receipt_takes_answer(caller, bytes)) {
      // A job must also reach a caller that can no longer apply entries.
      receipt.answer = caller.is_try ? held.answer : std::exchange(held.answer, std::nullopt);
      open_->mark_bytes += bytes;
    }
  }
  open_->outputs.answers.push_back(std::move(held));
}

// Only this node would have the element of a try, so its answer is recorded at any size.
bool Batches::receipt_takes_answer(const Caller& caller, std::size_t bytes) const {
  if (caller.is_try && !caller.leaves_copy && !mutant("large_job_not_in_receipt")) {
    return open_->transaction.bytes() + open_->mark_bytes + bytes <= max_batch_bytes;
  }
  return bytes <= max_receipt_bytes && open_->mark_bytes < full_batch_bytes;
}

void Batches::send(const Caller& caller, strong::Answer answer) {
  links_.send(caller.connection,
              strong::CallAnswer{caller.number, group_.strong().mark_dot(), std::move(answer)});
  pending_.want_tick();
}

void Batches::publish(std::vector<wire::Message> messages) {
  std::size_t bytes = 0;
  for (const wire::Message& message : messages) {
    bytes += wire::weight(message);
  }
  const bool fits = bytes <= max_published_bytes && !mutant("messages_not_in_mark") &&
                    open_->transaction.bytes() + open_->mark_bytes + bytes <= max_batch_bytes;
  open_->mark_bytes += fits ? bytes : 0;
  for (wire::Message& message : messages) {
    if (fits) {
      open_->mark.receipts.push_back(strong::as_receipt(message));
    }
    open_->outputs.messages.push_back({std::move(message), fits});
  }
}

void Batches::keep_for_retries(strong::RetryAnswer answer) {
  open_->mark_bytes += sizeof answer + answer.outcome.size();
  open_->mark.retry_answers.push_back(std::move(answer));
}

bool Batches::has_retry_answer(const OpId& id) const {
  return open_ && std::ranges::count(open_->mark.retry_answers, id, &strong::RetryAnswer::id) > 0;
}

const strong::Settings& Batches::next_settings() const {
  return open_ && open_->settings ? *open_->settings : *group_.strong().settings();
}

void Batches::change_settings(strong::Settings settings, bool renews) {
  open_->settings = std::move(settings);
  open_->renews = open_->renews || renews;
}

// ---------------------------------------------------------------- the tick

bool Batches::end_tick(Now now) {
  if (const auto leadership = consensus_.leadership();
      std::exchange(leadership_, leadership) != leadership) {
    ++generation_;
  }
  if (proposed_) {
    settle(now);
  }
  const bool has_proposed = open_ && !is_running_ && propose(now);
  if (!open_) {
    follow_clock(now);
  }
  return has_proposed;
}

void Batches::follow_clock(Now now) {
  clock_.follow(group_.strong().mark(), group_.strong().mark_dot(), consensus_.leadership(),
                group_.deadline_clocks(), now);
}

strong::Batch Batches::seal(OpenBatch& batch) {
  Transaction& transaction = batch.transaction;
  const Origin& origin = batch.base.origin;
  if (batch.settings) {
    if (batch.renews) {
      batch.settings->instance.n = batch.base.n + transaction.op_count() + 2;
    }
    transaction.assign(strong_settings_cell(), Payload(strong::encode(*batch.settings)));
  }
  if (batch.mark.follows_callers) {
    batch.mark.receipts.push_back({0, strong::follows_callers_receipt, std::nullopt});
  }
  transaction.assign(strong_mark_cell(), Payload(strong::encode(batch.mark)));
  Entry entry;
  entry.origin = origin;
  entry.first = batch.base.n + 1;
  entry.hlc = transaction.hlc();
  entry.deps = group_.applied();
  entry.ops = transaction.take_ops();
  // Encoding advances the stream, and the batch may be lost.
  OriginStream stream = group_.stream_of(origin);
  strong::Batch sealed{batch.base.n, entry.last(), {}, encode_entry(entry, stream)};
  for (const auto& seal : entry.deps.seals()) {
    sealed.dependencies.seal(seal.node, seal.epoch);
  }
  for (const auto& seen : entry.deps.components()) {
    if (seen.origin != origin) {
      sealed.dependencies.advance({seen.origin, seen.n});
    }
  }
  return sealed;
}

bool Batches::propose(Now now) {
  const std::unique_ptr<OpenBatch> batch = std::move(open_);
  if (is_current(*batch) && batch->mark.leadership == leadership_) {
    strong::Batch sealed = seal(*batch);
    const std::uint64_t last = sealed.last;
    if (!batch->transaction.error() && consensus_.propose(std::move(sealed), now)) {
      proposed_ = {*leadership_, batch->base, last, now.monotonic_us, std::move(batch->outputs)};
      return true;
    }
  }
  abandon(batch->outputs, Outcome::not_run);
  return false;
}

// If a later leader has decided about the batch, its callers learn that from the marks.
void Batches::settle(Now now) {
  const StrongState& state = group_.strong();
  const auto& [leadership, base, last, proposed_us, outputs] = *proposed_;
  const std::uint64_t took_us = now.monotonic_us - proposed_us;
  const bool is_decided = group_.applied().at(base.origin) != base.n;
  const bool is_own =
      state.mark_dot() == Dot{base.origin, last} && state.mark().leadership == leadership;
  if (is_own || (is_decided && mutant("any_batch_is_own"))) {
    for (HeldAnswer& held : proposed_->outputs.answers) {
      if (held.answer) {
        send(held.caller, std::move(*held.answer));
      }
    }
    for (HeldMessage& held : proposed_->outputs.messages) {
      links_.publish(std::move(held.message), held.is_in_mark);
    }
    constexpr std::uint64_t weight = 16;
    figures_.recent_commit_us = figures_.commits++ == 0
                                    ? took_us
                                    : (figures_.recent_commit_us * (weight - 1) + took_us) / weight;
    figures_.commit_us += took_us;
  } else if (is_decided || (leadership_ && leadership_ != leadership)) {
    ++generation_;
  } else if (took_us >= strong_timeout_us) {
    abandon(outputs, Outcome::unknown);
  } else {
    return;
  }
  proposed_.reset();
}

void Batches::abandon(const Outputs& outputs, Outcome outcome) {
  for (const HeldAnswer& held : outputs.answers) {
    if (!held.answer || held.answer->outcome != Outcome::blocked) {  // these still wait here
      send(held.caller, {outcome});
    }
  }
  ++generation_;
}

void Batches::stop() {
  is_stopping_ = true;
  ++generation_;
}

}  // namespace starling::replica
