// Long commands in a session (decision 0008).
#include "server/resp/session/session_turns.h"

#include <algorithm>
#include <utility>

#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

replica::KeyLocks::Use use_of(const CommandFacts& facts) {
  return facts.has(flag::write) ? replica::KeyLocks::Use::write : replica::KeyLocks::Use::read;
}

std::vector<replica::KeyLocks::Pattern> patterns_to_lock(const CommandFacts& facts,
                                                         std::span<const std::string_view> args) {
  std::vector<replica::KeyLocks::Pattern> patterns;
  for (const KeyPattern& pattern : patterns_of_keys(facts, args)) {
    patterns.push_back({std::string(pattern.begin), std::string(pattern.end)});
  }
  return patterns;
}

// A script may read and write any key. EXEC takes long only because of one.
bool needs_all_keys(const CommandFacts& facts) {
  return runs_scripts(facts) || facts.name == "exec";
}

// True if the command can run beside the long commands that are running.
bool has_room_for_long(Server& server, const CommandFacts& facts) {
  replica::Replica& replica = server.backend().replica();
  if (server.long_commands() >= server.options().max_long_commands || replica.wants_no_turns() ||
      server.scripts().in_turns()) {
    return false;
  }
  if (needs_all_keys(facts)) {
    return !replica.locks().any();
  }
  return !takes_keys(facts) || !replica.locks().has_flush();  // no flush while a key is locked
}

// Such a command learns only at its end whether its reply fits.
bool replies_while_writing(const CommandFacts& facts) {
  return facts.name == "xreadgroup" || facts.name == "xclaim" || facts.name == "xautoclaim" ||
         facts.name == "hgetdel" || facts.name == "hgetex";
}

bool names_database(const CommandFacts& facts) {
  return facts.name == "select" || facts.name == "move" || facts.name == "copy";
}

}  // namespace

bool keys_are_unlocked(const replica::KeyLocks& locks, std::uint8_t db, const CommandFacts& facts,
                       std::span<const std::string_view> args) {
  if (locks.has_flush() && names_database(facts)) {
    return false;
  }
  return std::ranges::all_of(
             places_of_keys(facts, args),
             [&](std::size_t place) { return locks.allows(db, args[place], use_of(facts)); }) &&
         std::ranges::all_of(patterns_to_lock(facts, args),
                             [&](const auto& pattern) { return locks.allows(pattern); });
}

bool is_flush(const CommandFacts& facts) {
  return facts.name == "flushdb" || facts.name == "flushall";
}

bool is_one_entry(const CommandFacts& facts) {
  return facts.name == "mset" || facts.name == "msetnx" ||
         (facts.has(flag::write) && !takes_keys(facts));
}

bool reads_its_target(const CommandFacts& facts, std::span<const std::string_view> args) {
  const auto keys = places_of_keys(facts, args);
  const auto is_target = [&](std::size_t place) { return args[place] == args[keys.front()]; };
  return facts.has(flag::write) && !is_flush(facts) &&
         (keys.empty() || std::any_of(keys.begin() + 1, keys.end(), is_target));
}

Session::Long::Long(Session& session, const Command& runs, Args said)
    : command(runs),
      args(said.begin(), said.end()),
      words(args.begin(), args.end()),
      patterns(patterns_to_lock(*runs.facts, words)),
      locks(session.server_.backend().replica().locks()),
      running(session.server_.long_commands()) {
  ++running;
  if (runs.facts->has(flag::write) || needs_all_keys(*runs.facts)) {
    Backend& backend = session.server_.backend();
    open_write = backend.replica().open_write(backend.now());
  }
  if (needs_all_keys(*runs.facts)) {  // until it ends nobody writes
    keys.emplace_back();
    patterns.emplace_back();
  } else if (runs.facts->name == "flushdb") {
    locks.lock_database(session.db);
  } else if (is_flush(*runs.facts)) {
    locks.lock_all_databases();
  } else {
    for (const std::size_t place : places_of_keys(*runs.facts, words)) {
      keys.push_back(args[place]);
    }
  }
  locks.lock(keys, use_of(*runs.facts));
  for (const auto& pattern : patterns) {
    locks.lock(pattern);
  }
}

Session::Long::~Long() {
  run.reset();  // ends the command before its keys are unlocked
  if (is_flush(*command.facts)) {
    locks.unlock_databases();
  }
  locks.unlock(keys);
  for (const auto& pattern : patterns) {
    locks.unlock(pattern);
  }
  --running;
}

void Session::wait_for_lock() {
  awaits_ = Awaits::lock;
  lock_wait_.block(server_.backend().replica().locks());
}

void Session::start_long(const Command& command, Args args, std::span<const Queued> queued) {
  if (!lock_wait_.enqueue(server_.backend().replica().locks()) ||
      !has_room_for_long(server_, *command.facts)) {
    constexpr std::uint64_t retry_us = 100'000;  // a client before this one may disconnect
    server_.backend().wake_by(server_.backend().now().monotonic_us + retry_us);
    wait_for_lock();
    return;
  }
  long_ = std::make_unique<Long>(*this, command, args);
  long_->queued.assign(queued.begin(), queued.end());
  Backend& backend = server_.backend();
  const auto clock = [&backend] { return backend.now(); };
  long_->reply.set_protocol(reply_.protocol());
  hear_errors_of(long_->reply);
  long_->reply.limit(server_.options().max_reply_bytes);
  // It is the session's own: the session ends it before it goes itself.
  long_->run = server_.options().start_long(
      [this, &backend](replica::Yielder& turns) {
        Long& mine = *long_;
        Call call{server_, *this, *mine.command.facts, mine.words, mine.reply, nullptr, db};
        if (needs_all_keys(call.facts)) {
          run_script_in_turns(call, turns);
          return;
        }
        mine.outcome = backend.replica().run_cooperatively(
            [&](replica::Transaction& transaction) {
              if (replies_while_writing(call.facts)) {
                transaction.keep_in_one_entry();
              }
              run_within(transaction, call, mine.command.run);
            },
            demand_of(mine.command, mine.words), backend.now(), turns);
      },
      clock, server_.options().pace);
  if (!long_->run) {
    long_->outcome.refusal = wire::Error{
        wire::ErrorCode::busy,
        "this long command needs a thread, and the system refuses one; nothing was changed. "
        "Raise the limit of tasks of kvd (TasksMax, --pids-limit, ulimit -u)"};
  }
  backend.want_tick(0);
}

// A script writes when it has ended, all or nothing: it can be stopped at any time.
bool Session::writes() const { return long_ && long_->command.facts->has(flag::write); }

void Session::client_gone() {
  close();
  const auto queued_may_write = [](const Queued& one) { return may_write(*one.command->facts); };
  if (long_ && !may_write(*long_->command.facts) &&
      std::ranges::none_of(long_->queued, queued_may_write)) {
    long_.reset();
  }
}

// True if the command has ended and is answered.
bool Session::take_turn() {
  Backend& backend = server_.backend();
  server_.near_caches().tell_changes(0);
  const bool ended = !long_->run || long_->run->take_turn();
  server_.near_caches().tell_changes(id_);
  if (!ended && long_->run->rests()) {
    constexpr std::uint64_t soon_us = 1000;
    backend.wake_by(backend.now().monotonic_us + soon_us);
  } else {
    backend.want_tick(0);
  }
  if (!ended) {
    return false;
  }
  const auto done = std::move(long_);
  running_ = false;
  const std::size_t offset = out_.size();
  const bool again = done->outcome.ran == replica::Replica::ExecStatus::wait ||
                     done->outcome.ran == replica::Replica::ExecStatus::would_block;
  tell_events(!done->outcome.refusal && !again);
  if (again) {
    unanswered_ = done->args;
    awaits_ = Awaits::node;
    return false;
  }
  if (!done->queued.empty()) {
    multi.reset();
    unwatch();
  }
  if (done->outcome.refusal) {
    refuse(*done->outcome.refusal);
  } else if (out_.empty()) {
    out_.swap(done->out);
  } else {
    out_.append(done->out);
  }
  answered(offset);
  return true;
}

bool Session::may_touch_keys(const CommandFacts& facts, Args args) const {
  const replica::KeyLocks& locks = server_.backend().replica().locks();
  if (locks.is_idle()) {
    return true;
  }
  if (facts.group == Group::scripting && !facts.has(flag::allow_busy) &&
      server_.scripts().in_turns()) {
    return false;  // one at a time
  }
  if (!takes_keys(facts) && facts.has(flag::write)) {
    return false;  // a flush
  }
  return keys_are_unlocked(locks, db, facts, args);
}

}  // namespace starling::resp
