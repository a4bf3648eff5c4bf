#include "server/replica/command_runner.h"

#include <algorithm>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "crdt/mutants.h"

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
    case wire::CommandCode::rw_set_remove:
    case wire::CommandCode::dw_flag_disable:
    case wire::CommandCode::hash_del:
      return true;
    case wire::CommandCode::redis:
      return redis != nullptr && redis->frees_room(command);
    default:
      return false;
  }
}

bool runs_in_batch(Replica::Keys keys) {
  return keys == Replica::Keys::strong || keys == Replica::Keys::reserved;
}

// The records of a backup do not depend on each other. With --replace, a delete precedes a record.
bool is_restore(const wire::Request& request) {
  using enum wire::CommandCode;
  return !request.commands.empty() && request.commands.back().code == restore &&
         std::ranges::all_of(request.commands, [](const wire::Command& command) {
           return command.code == restore || command.code == del;
         });
}

bool can_stop_at_disk(const wire::Command& command) {
  return command.code < wire::CommandCode::scan && command.code != wire::CommandCode::restore;
}

// The row that a request has missed, and those of its other keys. Most Redis commands have their
// key in the second word.
std::vector<std::string> rows_to_fetch(const Loader& loader, const wire::Request& request,
                                       std::string missing) {
  constexpr std::size_t max_rows = 1024;
  std::set<std::string> rows{std::move(missing)};
  for (const wire::Command& command : request.commands) {
    const bool is_redis =
        command.code == wire::CommandCode::redis || command.code == wire::CommandCode::redis_read;
    const std::string& key = is_redis && command.args.size() > 1 ? command.args[1] : command.key;
    if (key.size() > max_key_size || rows.size() == max_rows) {
      continue;
    }
    if (auto row = loader.missing_rows({command.db, key})) {
      rows.insert(std::move(*row));
    }
  }
  return {rows.begin(), rows.end()};
}

Replica::Outcome objection_of(const KeyGuard& guard) {
  return {guard.error() ? Replica::ExecStatus::refused : Replica::ExecStatus::elsewhere,
          guard.error()};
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

bool CommandRunner::awaits_batch(const Replica::ExecOptions& demand) const {
  return runs_in_batch(demand.keys) && !batches_.can_run(demand.keys == Replica::Keys::reserved);
}

void CommandRunner::set_guard(std::optional<KeyGuard>& guard, Replica::Keys keys) const {
  const ServedSlots* const served = group_.shard().served();
  const strong::Settings* const strong = runs_in_batch(keys) ? group_.strong().settings()
                                         : mutant("strong_keys_unguarded")
                                             ? nullptr
                                             : group_.strong().rules();
  if (keys != Replica::Keys::any && (served != nullptr || strong != nullptr)) [[unlikely]] {
    guard.emplace(KeyGuard::Rules{served, strong, runs_in_batch(keys),
                                  strong != nullptr && group_.has_lost_voters()});
  }
}

// ---------------------------------------------------------------- native requests

Replica::ExecOptions CommandRunner::demand_of(const wire::Request& request) const {
  Replica::ExecOptions demand{.payload = payload_bytes(request), .frees = true};
  for (const wire::Command& command : request.commands) {
    if (wire::is_write(command.code)) {
      demand.writes = true;
      demand.frees = demand.frees && frees_room(command, group_.redis());
    }
  }
  return demand;
}

// A refusal promises that nothing was applied, so a retry gets its first answer instead.
bool CommandRunner::is_retry(const wire::Request& request, Now now) {
  return request.op_id &&
         group_.outcome_of(*request.op_id, group_.stamp_ms(now)).value_or(std::nullopt).has_value();
}

Replica::ExecStatus CommandRunner::execute(const ClientRequest& request, bool may_fetch, Now now) {
  const wire::Request& asked = request.request;
  const auto refuse = [&](wire::Error error) {
    pending_.refuse(request, std::move(error));
    return Replica::ExecStatus::done;
  };
  if (auto problem = readiness_.cannot_serve()) {
    return refuse(std::move(*problem));
  }
  if (!is_unlocked(asked) || handover_.holds_requests(now)) {
    return Replica::ExecStatus::wait;
  }
  const Replica::ExecOptions demand = demand_of(asked);
  if (auto problem =
          demand.writes ? readiness_.cannot_write(demand.payload, demand.frees) : std::nullopt;
      problem && !is_retry(asked, now)) {
    return refuse(std::move(*problem));
  }
  if (!demand.frees && evictor_.is_full() && !is_retry(asked, now)) {
    return refuse({wire::ErrorCode::no_space,
                   "the data exceeds --max-data, and no key can be evicted: writes are refused"});
  }
  if (!demand.frees && evictor_.delays_writes()) {
    return Replica::ExecStatus::wait;
  }
  if (demand.writes && group_.full()) {
    stall(now);
    return Replica::ExecStatus::wait;
  }
  std::optional<KeyGuard> guard;
  set_guard(guard, Replica::Keys::ordinary);
  if (guard && is_restore(asked)) {
    guard->allow_both_kinds();
  }
  std::string missing_row;
  const bool stops_at_disk = may_fetch && std::ranges::all_of(asked.commands, can_stop_at_disk);
  auto executed = group_.execute(asked, group_.stamp_ms(now), group_.deadline_clocks().now_ms(now),
                                 request.trace, guard ? &*guard : nullptr,
                                 stops_at_disk ? &missing_row : nullptr);
  if (guard && guard->has_objected()) {
    return guard->error() ? refuse(*guard->error()) : Replica::ExecStatus::elsewhere;
  }
  if (!missing_row.empty()) {
    pending_.fetch({request.id,
                    rows_to_fetch(group_.memtable().loader(), asked, std::move(missing_row)),
                    std::ranges::any_of(asked.commands, wire::is_write, &wire::Command::code)});
    pending_.want_tick();
    return Replica::ExecStatus::would_block;
  }
  if (!executed) {
    return refuse(std::move(executed.error()));
  }
  pending_.reply(request.id, asked.id, std::move(executed->results), executed->repeated);
  return Replica::ExecStatus::done;
}

std::optional<strong::Answer> CommandRunner::execute_in_batch(const wire::Request& request,
                                                              Now now) {
  if (!is_unlocked(request) || (request.op_id && batches_.has_retry_answer(*request.op_id))) {
    return std::nullopt;
  }
  strong::Answer answer;
  const auto work = [&](Transaction& transaction) {
    if (is_restore(request)) {
      transaction.guard()->allow_both_kinds();
    }
    const std::size_t ops = transaction.op_count();
    auto executed = group_.run_request(transaction, request, group_.stamp_ms(now));
    if (!executed && !transaction.error()) {
      answer.results = {std::move(executed.error())};
      transaction.fail(stopped());
    } else if (executed) {
      answer.results = std::move(executed->results);
      answer.repeated = executed->repeated;
      if (request.op_id && transaction.op_count() > ops && !mutant("batch_drops_op_id")) {
        batches_.keep_for_retries(
            {*request.op_id, encode_results(request.commands, answer.results)});
      }
    }
  };
  Replica::ExecOptions demand = demand_of(request);
  demand.keys = Replica::Keys::strong;
  demand.writes =
      demand.writes && (group_.has_room_to_grow(demand.payload) || !is_retry(request, now));
  Replica::Outcome outcome = run(work, demand, now);
  if (outcome.ran == Replica::ExecStatus::wait) {
    return std::nullopt;
  }
  const bool has_own_error = !answer.results.empty() &&
                             std::holds_alternative<wire::Error>(answer.results.front()) &&
                             !answer.repeated;
  if (outcome.ran == Replica::ExecStatus::elsewhere) {
    answer = {};
  } else if (outcome.refusal && !has_own_error) {
    answer = {.results = {std::move(*outcome.refusal)}};
  }
  return answer;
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

// ---------------------------------------------------------------- functions

Replica::Outcome CommandRunner::run(const Replica::CommandFn& work,
                                    const Replica::ExecOptions& demand, Now now) {
  const auto refused = [this](wire::Error error) {
    pending_.want_tick();
    return Replica::Outcome{Replica::ExecStatus::refused, std::move(error)};
  };
  if (awaits_batch(demand)) {
    return {Replica::ExecStatus::wait, std::nullopt};
  }
  if (auto problem = demand.is_internal ? std::nullopt : readiness_.cannot_serve()) {
    return refused(std::move(*problem));
  }
  if (handover_.holds_requests(now) && demand.keys == Replica::Keys::ordinary) [[unlikely]] {
    return {Replica::ExecStatus::wait, std::nullopt};
  }
  if (auto problem =
          demand.writes ? readiness_.cannot_write(demand.payload, demand.frees) : std::nullopt) {
    return refused(std::move(*problem));
  }
  if (demand.writes && group_.full()) {
    stall(now);
    return {Replica::ExecStatus::wait, std::nullopt};
  }
  if (evictor_.delays_writes() && demand.writes && !demand.frees &&
      demand.keys == Replica::Keys::ordinary) [[unlikely]] {
    return {Replica::ExecStatus::wait, std::nullopt};
  }
  pending_.want_tick();
  return run_admitted(work, demand, now);
}

Replica::Outcome CommandRunner::run_admitted(const Replica::CommandFn& work,
                                             const Replica::ExecOptions& demand, Now now) {
  Replica::Outcome outcome;
  std::optional<KeyGuard> guard;
  set_guard(guard, demand.keys);
  const auto run_once = [&](Transaction& transaction) {
    transaction.set_guard(guard ? &*guard : nullptr);
    if (demand.max_cells) {
      transaction.set_max_steps(*demand.max_cells);
    }
    group_.memtable().loader().set_waits_for_disk(!demand.stops_at_disk);
    group_.memtable().backfills().set_waits(demand.backfills);
    work(transaction);
    group_.memtable().backfills().set_waits(nullptr);
    group_.memtable().loader().set_waits_for_disk(true);
    if (guard && guard->has_objected()) {
      outcome = objection_of(*guard);
      transaction.fail(stopped());
    } else if (transaction.too_long()) {
      outcome.ran = Replica::ExecStatus::takes_long;
    } else if (transaction.must_retry()) {
      outcome.ran = Replica::ExecStatus::would_block;
      outcome.row = transaction.error()->row;
    }
  };
  // With std::ref, `run_once` is not copied to the heap.
  auto ran = runs_in_batch(demand.keys) ? batches_.run(std::ref(run_once), now)
                                        : group_.run(std::ref(run_once), group_.stamp_ms(now),
                                                     group_.deadline_clocks().now_ms(now));
  if (!ran && outcome.ran == Replica::ExecStatus::done) {
    outcome = {Replica::ExecStatus::refused, std::move(ran.error())};
  }
  return outcome;
}

Replica::Outcome CommandRunner::run_cooperatively(const Replica::CommandFn& work,
                                                  const Replica::ExecOptions& demand, Now now,
                                                  Yielder& turns) {
  pending_.want_tick();
  if (awaits_batch(demand)) {
    return {Replica::ExecStatus::wait, std::nullopt};
  }
  if (auto problem = readiness_.cannot_serve()) {
    return {Replica::ExecStatus::refused, std::move(problem)};
  }
  CheckedTurns checked(demand.writes, demand.frees, turns, readiness_, checkpoints_, pending_);
  std::optional<KeyGuard> guard;
  set_guard(guard, demand.keys);
  const auto guarded = [&](Transaction& transaction) {
    transaction.set_guard(guard ? &*guard : nullptr);
    work(transaction);
  };
  ++in_turns_;
  auto ran = runs_in_batch(demand.keys) ? batches_.run(guarded, now, &checked)
                                        : group_.run_cooperatively(guarded, now, checked);
  --in_turns_;
  if (guard && guard->has_objected()) {
    return objection_of(*guard);
  }
  if (ran) {
    return {};
  }
  return {Replica::ExecStatus::refused,
          checked.refusal ? std::move(*checked.refusal) : std::move(ran.error())};
}

}  // namespace starling::replica
