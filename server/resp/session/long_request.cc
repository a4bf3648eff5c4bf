#include "server/resp/session/long_request.h"

#include <algorithm>

#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

replica::KeyLocks::Use use_of(const CommandInfo& info) {
  return info.has(flag::write) ? replica::KeyLocks::Use::write : replica::KeyLocks::Use::read;
}

std::vector<replica::KeyLocks::Pattern> patterns_to_lock(const CommandInfo& info, Args args) {
  std::vector<replica::KeyLocks::Pattern> patterns;
  for (const KeyPattern& pattern : patterns_of_keys(info, args)) {
    patterns.push_back({std::string(pattern.begin), std::string(pattern.end)});
  }
  return patterns;
}

// A script may write any key, so no long read may begin beside it, not even before its first turn.
// Its lock is that of the empty key.
bool has_script_lock(const replica::KeyLocks& locks) {
  return locks.any() && !locks.has_flush() && !locks.allows(0, "", replica::KeyLocks::Use::write);
}

}  // namespace

bool is_flush(const CommandInfo& info) {
  return info.has_any(flag::flushes_db | flag::flushes_all);
}

bool needs_all_keys(const CommandInfo& info) {
  return info.has_any(flag::runs_script | flag::runs_queue);
}

bool keys_are_unlocked(const replica::KeyLocks& locks, std::uint8_t db, const CommandInfo& info,
                       Args args) {
  if (locks.has_flush() && info.has_any(flag::selects_db | flag::other_db)) {
    return false;
  }
  return std::ranges::all_of(
             key_positions(info, args),
             [&](std::size_t i) { return locks.allows(db, args[i], use_of(info)); }) &&
         std::ranges::all_of(patterns_to_lock(info, args),
                             [&](const auto& pattern) { return locks.allows(pattern); });
}

bool LongRequest::can_start(Server& server, const CommandInfo& info) {
  replica::Replica& replica = server.backend().replica();
  if (server.long_commands() >= server.options().max_long_commands || replica.wants_no_turns() ||
      has_script_lock(replica.locks())) {
    return false;
  }
  if (needs_all_keys(info)) {
    return !replica.locks().any();
  }
  return !takes_keys(info) || !replica.locks().has_flush();  // no flush while a key is locked
}

LongRequest::LongRequest(Server& server, std::uint8_t db, const CommandInfo& command, Args args,
                         QueuedCommands queued)
    : server_(server),
      command_(command),
      args_(args.begin(), args.end()),
      arg_views_(views(args_)),
      queued_(queued.begin(), queued.end()),
      locks_(server.backend().replica().locks()) {
  ++server_.long_commands();
  if (command.has(flag::write) || needs_all_keys(command)) {
    open_write_ = server.backend().replica().open_write(server.backend().now());
  }
  writer_.limit(server.options().max_reply_bytes);
  lock(db);
}

LongRequest::~LongRequest() {
  task_.reset();  // ends the command before its keys are unlocked
  unlock();
  --server_.long_commands();
}

void LongRequest::lock(std::uint8_t db) {
  const CommandInfo& info = command_;
  locked_patterns_ = patterns_to_lock(info, args());
  if (needs_all_keys(info)) {  // no other command writes until it ends
    locked_keys_.emplace_back();
    locked_patterns_.emplace_back();
  } else if (info.has(flag::flushes_db)) {
    locks_.lock_database(db);
  } else if (is_flush(info)) {
    locks_.lock_all_databases();
  } else {
    for (const std::size_t i : key_positions(info, args())) {
      locked_keys_.push_back(args_[i]);
    }
  }
  locks_.lock(locked_keys_, use_of(info));
  for (const auto& pattern : locked_patterns_) {
    locks_.lock(pattern);
  }
}

void LongRequest::unlock() {
  if (is_flush(command_)) {
    locks_.unlock_databases();
  }
  locks_.unlock(locked_keys_);
  for (const auto& pattern : locked_patterns_) {
    locks_.unlock(pattern);
  }
}

void LongRequest::start(std::function<Outcome(replica::Yielder&)> work) {
  Backend& backend = server_.backend();
  task_ = server_.options().start_long(
      [this, work = std::move(work)](replica::Yielder& yielder) { outcome_ = work(yielder); },
      [&backend] { return backend.now(); }, server_.options().pace);
  if (!task_) {
    outcome_.refusal = wire::Error{
        wire::ErrorCode::busy,
        "this long command needs a thread, and the system refuses one; nothing was changed. "
        "Raise the limit of tasks of kvd (TasksMax, --pids-limit, ulimit -u)"};
  }
  backend.want_tick(0);
}

bool LongRequest::run_slice() {
  Backend& backend = server_.backend();
  const bool has_ended = !task_ || task_->take_turn();
  if (!has_ended && task_->rests()) {
    constexpr std::uint64_t soon_us = 1000;
    backend.wake_by(backend.now().monotonic_us + soon_us);
  } else {
    backend.want_tick(0);
  }
  return has_ended;
}

bool LongRequest::is_read_only() const {
  const auto writes = [](const QueuedCommand& queued) { return may_write(*queued.command); };
  return !may_write(command_) && std::ranges::none_of(queued_, writes);
}

}  // namespace starling::resp
