// Long commands in a session (decision 0008).
#include "server/resp/session/session_turns.h"

#include <algorithm>
#include <utility>

#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

replica::KeyLocks::Use use_of(const CommandInfo& info) {
  return info.has(flag::write) ? replica::KeyLocks::Use::write : replica::KeyLocks::Use::read;
}

std::vector<replica::KeyLocks::Pattern> patterns_to_lock(const CommandInfo& info,
                                                         std::span<const std::string_view> args) {
  std::vector<replica::KeyLocks::Pattern> patterns;
  for (const KeyPattern& pattern : patterns_of_keys(info, args)) {
    patterns.push_back({std::string(pattern.begin), std::string(pattern.end)});
  }
  return patterns;
}

// A script may read and write any key. EXEC takes long only because of one.
bool needs_all_keys(const CommandInfo& info) { return runs_scripts(info) || info.name == "exec"; }

// True if the command can run beside the long commands that are running.
bool has_room_for_long(Server& server, const CommandInfo& info) {
  replica::Replica& replica = server.backend().replica();
  if (server.long_commands() >= server.options().max_long_commands || replica.wants_no_turns() ||
      server.scripts().cooperative()) {
    return false;
  }
  if (needs_all_keys(info)) {
    return !replica.locks().any();
  }
  return !takes_keys(info) || !replica.locks().has_flush();  // no flush while a key is locked
}

// Such a command learns only at its end whether its reply fits.
bool replies_while_writing(const CommandInfo& info) {
  return info.name == "xreadgroup" || info.name == "xclaim" || info.name == "xautoclaim" ||
         info.name == "hgetdel" || info.name == "hgetex";
}

bool names_database(const CommandInfo& info) {
  return info.name == "select" || info.name == "move" || info.name == "copy";
}

}  // namespace

bool keys_are_unlocked(const replica::KeyLocks& locks, std::uint8_t db, const CommandInfo& info,
                       std::span<const std::string_view> args) {
  if (locks.has_flush() && names_database(info)) {
    return false;
  }
  return std::ranges::all_of(
             key_positions(info, args),
             [&](std::size_t place) { return locks.allows(db, args[place], use_of(info)); }) &&
         std::ranges::all_of(patterns_to_lock(info, args),
                             [&](const auto& pattern) { return locks.allows(pattern); });
}

bool is_flush(const CommandInfo& info) { return info.name == "flushdb" || info.name == "flushall"; }

bool is_one_entry(const CommandInfo& info) {
  return info.name == "mset" || info.name == "msetnx" ||
         (info.has(flag::write) && !takes_keys(info));
}

bool reads_its_target(const CommandInfo& info, std::span<const std::string_view> args) {
  const auto keys = key_positions(info, args);
  const auto is_target = [&](std::size_t place) { return args[place] == args[keys.front()]; };
  return info.has(flag::write) && !is_flush(info) &&
         (keys.empty() || std::any_of(keys.begin() + 1, keys.end(), is_target));
}

Session::Long::Long(Session& session, const Command& runs, Args said)
    : command(runs),
      args(said.begin(), said.end()),
      words(args.begin(), args.end()),
      patterns(patterns_to_lock(*runs.info, words)),
      locks(session.server_.backend().replica().locks()),
      running(session.server_.long_commands()) {
  ++running;
  if (runs.info->has(flag::write) || needs_all_keys(*runs.info)) {
    Backend& backend = session.server_.backend();
    open_write = backend.replica().open_write(backend.now());
  }
  if (needs_all_keys(*runs.info)) {  // until it ends nobody writes
    keys.emplace_back();
    patterns.emplace_back();
  } else if (runs.info->name == "flushdb") {
    locks.lock_database(session.db);
  } else if (is_flush(*runs.info)) {
    locks.lock_all_databases();
  } else {
    for (const std::size_t place : key_positions(*runs.info, words)) {
      keys.push_back(args[place]);
    }
  }
  locks.lock(keys, use_of(*runs.info));
  for (const auto& pattern : patterns) {
    locks.lock(pattern);
  }
}

Session::Long::~Long() {
  run.reset();  // ends the command before its keys are unlocked
  if (is_flush(*command.info)) {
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
      !has_room_for_long(server_, *command.info)) {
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
        Call call{server_, *this, *mine.command.info, mine.words, mine.reply, nullptr, db};
        if (needs_all_keys(call.info)) {
          run_script_in_turns(call, turns);
          return;
        }
        mine.outcome = backend.replica().run_cooperatively(
            [&](replica::Transaction& transaction) {
              if (replies_while_writing(call.info)) {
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
bool Session::writes() const { return long_ && long_->command.info->has(flag::write); }

void Session::client_gone() {
  close();
  const auto queued_may_write = [](const Queued& one) { return may_write(*one.command->info); };
  if (long_ && !may_write(*long_->command.info) &&
      std::ranges::none_of(long_->queued, queued_may_write)) {
    long_.reset();
  }
}

// True if the command has ended and is answered.
bool Session::take_turn() {
  Backend& backend = server_.backend();
  server_.client_tracking().notify_changes(0);
  const bool ended = !long_->run || long_->run->take_turn();
  server_.client_tracking().notify_changes(id_);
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

bool Session::may_touch_keys(const CommandInfo& info, Args args) const {
  const replica::KeyLocks& locks = server_.backend().replica().locks();
  if (locks.is_idle()) {
    return true;
  }
  if (info.group == Group::scripting && !info.has(flag::allow_busy) &&
      server_.scripts().cooperative()) {
    return false;  // one at a time
  }
  if (!takes_keys(info) && info.has(flag::write)) {
    return false;  // a flush
  }
  return keys_are_unlocked(locks, db, info, args);
}

}  // namespace starling::resp
