#include "server/replica/command_runner.h"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

namespace starling::replica {
namespace {

std::size_t payload_bytes(const wire::Request& request) {
  std::size_t bytes = 0;
  for (const wire::Command& command : request.commands) {
    bytes += command.key.size();
    for (const std::string& argument : command.args) {
      bytes += argument.size();
    }
  }
  return bytes;
}

// True for a write that adds hardly anything. The native protocol has no other deletes.
bool frees_room(const wire::Command& command, const RedisCommands* redis) {
  switch (command.code) {
    case wire::CommandCode::del:
    case wire::CommandCode::expire:
    case wire::CommandCode::set_remove:
    case wire::CommandCode::hash_del:
      return true;
    case wire::CommandCode::redis:
      return redis != nullptr && redis->frees_room(command);
    default:
      return false;
  }
}

// After each pause, lets a long command continue only if the node still serves clients. A command
// that writes also waits for room in memory, and ends if the disk is nearly full.
class CheckedTurns final : public Yielder {
 public:
  CheckedTurns(bool writes, bool frees, Yielder& turns, const Readiness& readiness,
               CheckpointScheduler& checkpoints, PendingEffects& pending)
      : writes_(writes),
        frees_(frees),
        turns_(turns),
        readiness_(readiness),
        checkpoints_(checkpoints),
        pending_(pending) {}

  bool should_yield() override { return turns_.should_yield(); }
  [[nodiscard]] std::size_t ops_per_part() const override { return turns_.ops_per_part(); }

  std::optional<Now> yield() override { return resume(turns_.yield()); }
  std::optional<Now> yield_until_writable() override {
    // A reader that rests would keep the main thread busy with ticks.
    const auto now = turns_.yield_until_writable();
    return writes_ ? resume(now) : checked(now);
  }
  std::optional<Now> run_off_thread(const std::function<void()>& work) override {
    return resume(turns_.run_off_thread(work));
  }
  bool ask_for_checkpoint() override { return checkpoints_.request_unless_running(); }

  std::optional<wire::Error> refusal;

 private:
  static constexpr std::size_t part_bytes = 1u << 20;

  std::optional<Now> resume(std::optional<Now> now) {
    pending_.want_tick();
    return checked(now);
  }

  std::optional<Now> checked(std::optional<Now> now) {
    for (; now; now = turns_.yield_until_writable()) {
      // A stopping node lets a write finish. Otherwise only a part of its changes would remain.
      const bool ends = writes_ && readiness_.stopping();
      if (auto problem = ends ? std::nullopt : readiness_.cannot_serve()) {
        refusal = std::move(problem);
        return std::nullopt;
      }
      if (!writes_) {
        return now;
      }
      if (auto problem = readiness_.cannot_write(part_bytes, frees_)) {
        refusal = std::move(problem);
        return std::nullopt;
      }
      if (!checkpoints_.is_behind()) {
        return now;
      }
    }
    return std::nullopt;
  }

  bool writes_;
  bool frees_;
  Yielder& turns_;
  const Readiness& readiness_;
  CheckpointScheduler& checkpoints_;
  PendingEffects& pending_;
};

}  // namespace

void CommandRunner::stall(Now now) {
  checkpoints_.request();
  if (!stalled_since_us_) {
    pending_.want_tick();  // only once, because waiting requests run again in every tick
    stalled_since_us_ = now.monotonic_us;
    ++stalls_;
  }
}

void CommandRunner::end_stall(Now now) {
  if (stalled_since_us_ && !group_.full()) {
    stall_us_ += now.monotonic_us - *std::exchange(stalled_since_us_, std::nullopt);
  }
}

bool CommandRunner::execute(const ClientRequest& request, Now now) {
  const wire::Request& asked = request.request;
  if (auto problem = readiness_.cannot_serve()) {
    pending_.refuse(request, std::move(*problem));
    return true;
  }
  if (!is_unlocked(asked)) {
    return false;
  }
  const bool writes = std::ranges::any_of(
      asked.commands, [](const wire::Command& c) { return wire::is_write(c.code); });
  const auto frees = [&] {
    return std::ranges::all_of(asked.commands, [&](const wire::Command& command) {
      return !wire::is_write(command.code) || frees_room(command, group_.redis());
    });
  };
  // A refusal promises that nothing was applied, so a retry gets its first answer instead.
  const auto is_retry = [&] {
    return asked.op_id &&
           group_.outcome_of(*asked.op_id, group_.stamp_ms(now)).value_or(std::nullopt).has_value();
  };
  if (auto problem = writes ? readiness_.cannot_write(payload_bytes(asked), frees()) : std::nullopt;
      problem && !is_retry()) {
    pending_.refuse(request, std::move(*problem));
    return true;
  }
  if (writes && group_.full()) {
    stall(now);
    return false;
  }
  auto executed = group_.execute(asked, group_.stamp_ms(now), group_.deadline_clocks().now_ms(now),
                                 request.trace);
  if (!executed) {
    pending_.refuse(request, std::move(executed.error()));
    return true;
  }
  pending_.reply(request.id, asked.id, std::move(executed->results), executed->repeated);
  return true;
}

bool CommandRunner::is_unlocked(const wire::Request& request) {
  KeyLocks& locks = group_.locks();
  return locks.is_idle() ||
         std::ranges::all_of(request.commands, [&](const wire::Command& command) {
           if (command.code == wire::CommandCode::redis ||
               command.code == wire::CommandCode::redis_read) {
             return group_.redis() == nullptr || group_.redis()->keys_are_unlocked(command);
           }
           return locks.allows(
               command.db, command.key,
               wire::is_write(command.code) ? KeyLocks::Use::write : KeyLocks::Use::read);
         });
}

Replica::Outcome CommandRunner::run(const Replica::CommandFn& work,
                                    const Replica::ExecOptions& demand, Now now) {
  const auto refused = [this](wire::Error error) {
    pending_.want_tick();
    return Replica::Outcome{Replica::ExecStatus::refused, std::move(error)};
  };
  if (auto problem = demand.is_internal ? std::nullopt : readiness_.cannot_serve()) {
    return refused(std::move(*problem));
  }
  if (auto problem =
          demand.writes ? readiness_.cannot_write(demand.payload, demand.frees) : std::nullopt) {
    return refused(std::move(*problem));
  }
  if (demand.writes && group_.full()) {
    stall(now);
    return {Replica::ExecStatus::wait, std::nullopt};
  }
  pending_.want_tick();
  return run_admitted(work, demand, now);
}

Replica::Outcome CommandRunner::run_admitted(const Replica::CommandFn& work,
                                             const Replica::ExecOptions& demand, Now now) {
  Replica::Outcome outcome;
  const auto run_once = [&](Transaction& transaction) {
    if (demand.most_cells) {
      transaction.limit_steps(*demand.most_cells);
    }
    group_.memtable().wait_for_disk(!demand.stops_at_disk);
    group_.memtable().backfills().defer_for(demand.backfills);
    work(transaction);
    group_.memtable().backfills().defer_for(nullptr);
    group_.memtable().wait_for_disk(true);
    if (transaction.too_long()) {
      outcome.ran = Replica::ExecStatus::takes_long;
    } else if (transaction.must_retry()) {
      outcome.ran = Replica::ExecStatus::would_block;
      outcome.row = transaction.error()->message;
    }
  };
  // With std::ref, `run_once` is not copied to the heap.
  auto ran =
      group_.run(std::ref(run_once), group_.stamp_ms(now), group_.deadline_clocks().now_ms(now));
  if (!ran && outcome.ran == Replica::ExecStatus::done) {
    outcome = {Replica::ExecStatus::refused, std::move(ran.error())};
  }
  return outcome;
}

Replica::Outcome CommandRunner::run_cooperatively(const Replica::CommandFn& work,
                                                  const Replica::ExecOptions& demand, Now now,
                                                  Yielder& turns) {
  pending_.want_tick();
  if (auto problem = readiness_.cannot_serve()) {
    return {Replica::ExecStatus::refused, std::move(problem)};
  }
  CheckedTurns checked(demand.writes, demand.frees, turns, readiness_, checkpoints_, pending_);
  ++in_turns_;
  auto ran = group_.run_cooperatively(work, now, checked);
  --in_turns_;
  if (ran) {
    return {};
  }
  return {Replica::ExecStatus::refused,
          checked.refusal ? std::move(*checked.refusal) : std::move(ran.error())};
}

}  // namespace starling::replica
