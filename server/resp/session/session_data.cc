// Runs the commands of a session that read and write data.
#include <algorithm>
#include <functional>
#include <utility>

#include "server/resp/protocol/arguments.h"
#include "server/resp/session/rows_ahead.h"
#include "server/resp/session/session_turns.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

// True for commands such as BLPOP. XREAD and XREADGROUP wait only if the client asks for it.
bool may_wait(const CommandInfo& info, std::span<const std::string_view> args) {
  const auto has = [&](std::string_view wanted) {
    return std::ranges::any_of(args, [&](std::string_view word) { return is_word(word, wanted); });
  };
  if (!info.has(flag::blocking)) {
    return false;
  }
  if (info.name == "xreadgroup") {
    return has("BLOCK") && has(">");  // a history is answered at once
  }
  return info.name != "xread" || has("BLOCK");
}

// False for commands that change something outside of their transaction, which would then happen
// twice. For example, BLPOP enters its client into a queue.
bool may_run_in_vain(const CommandInfo& info, std::span<const std::string_view> args) {
  return takes_keys(info) && !may_wait(info, args);
}

bool is_publish(const Session::Queued& queued) {
  return queued.command->info->name == "publish" || queued.command->info->name == "spublish";
}

// True if a run of EXEC that is discarded leaves nothing of this command behind.
bool is_repeatable(const Session::Queued& queued) {
  const std::string_view name = queued.command->info->name;
  return queued.command->on_data || name == "select" || is_publish(queued) || name == "ping" ||
         name == "echo" || name == "time";
}

}  // namespace

replica::Replica::ExecOptions Session::demand_of(const Command& command, Args args) {
  return {.writes = command.info->has(flag::write) || runs_scripts(*command.info) ||
                    changes_scripts(*command.info),
          .payload = bytes_of(args),
          .frees = frees_room(*command.info)};
}

std::string Session::too_much() const {
  return "the reply would have more than " + std::to_string(server_.options().max_reply_bytes) +
         " bytes; ask for less at a time";
}

// If the reply is too large to be sent, the writes of the command are discarded, too.
void Session::refuse_large_reply() {
  if (transaction_ != nullptr && !transaction_->error()) {
    // The node has built the reply, so the reply counts towards the tick although it is not sent.
    server_.backend().want_tick(server_.options().max_reply_bytes);
    transaction_->fail({StoreError::Code::stopped, too_much()});
  }
}

void Session::run_within(replica::Transaction& transaction, Call& call, Handler handler) {
  call.tx = transaction_ = &transaction;
  transaction.begin_command();
  if (traced_) {
    transaction.belongs_to(traced_->carried);
  }
  if (tracking) {
    server_.client_tracking().remember(*this, call);
  }
  const KeyEvents& key_events = server_.key_events();
  const bool tells = key_events.wanted() && call.info.has(flag::write);
  const KeysBefore before = tells ? key_events.look(call) : KeysBefore{};
  run_and_count(call, handler);
  if (tells) {
    key_events.note(call, before, events_);
  }
  transaction_ = nullptr;
}

bool Session::waits_for_keys(const CommandInfo& info, Args args) {
  if (awaits_backfill()) {
    awaits_ = Awaits::keys;
    return true;
  }
  if (!may_touch_keys(info, args)) {
    wait_for_lock();
    return true;
  }
  return false;
}

void Session::run_on_data(const Command& command, Args args) {
  if (waits_for_keys(*command.info, args)) {
    return;
  }
  if (takes_long_) {
    start_long(command, args);
    return;
  }
  data_since_us_ = now_.monotonic_us;
  const std::size_t offset = out_.size();
  Backend& backend = server_.backend();
  auto demand = demand_of(command, args);
  const auto run = [&] {
    Call call{server_, *this, *command.info, args, reply_, nullptr, db, true};
    const auto work = [&](replica::Transaction& transaction) {
      run_within(transaction, call, command.run);
    };
    return backend.replica().run(std::ref(work), demand, now_);  // avoids a copy on the heap
  };
  if (server_.options().start_long && !is_one_entry(*command.info) &&
      !may_wait(*command.info, args)) {
    demand.most_cells = server_.options().long_cells;
  } else if (server_.options().start_long && is_flush(*command.info)) {
    demand.most_cells = server_.options().long_flush_cells;
  }
  may_take_turns_ = demand.most_cells.has_value();
  server_.client_tracking().notify_changes(0);
  // A script shows its next key only when it runs, so it may wait for the disk many times.
  const unsigned max_fetches = runs_scripts(*command.info) ? 32 : 1;
  demand.stops_at_disk = fetches_ < max_fetches && may_run_in_vain(*command.info, args);
  demand.backfills = takes_keys(*command.info) ? &backfills_ : nullptr;
  auto outcome = run();
  if (outcome.ran == replica::Replica::ExecStatus::takes_long) {
    out_.resize(offset);
    tell_events(false);
    if (!reads_its_target(*command.info, args)) {
      takes_long_ = true;
      start_long(command, args);
      return;
    }
    demand.most_cells.reset();
    outcome = run();
  }
  if (outcome.ran == replica::Replica::ExecStatus::would_block) {
    out_.resize(offset);
    tell_events(false);
    if (awaits_backfill()) {
      awaits_ = Awaits::keys;
      backend.want_tick(0);
    } else if (awaits_ == Awaits::nothing) {
      fetch(std::move(outcome.row), *command.info, args);
    }
    return;
  }
  took(outcome, demand, offset);
}

// Reads rows from the disk while other clients are served. Also reads those of the command's other
// keys and of the requests behind it. When the command runs again, it waits for any row that is
// still missing.
void Session::fetch(std::string row, const CommandInfo& info, Args args) {
  awaits_ = Awaits::rows;
  ++fetches_;
  const auto at = static_cast<std::size_t>(behind_.data() - in_.data());
  const bool looks_ahead = at >= fetched_until_;
  auto [rows, bytes] = rows_ahead(server_.backend().replica(), std::move(row), db, info, args,
                                  looks_ahead ? behind_ : std::string_view());
  fetched_until_ = looks_ahead ? at + bytes : fetched_until_;
  server_.backend().fetch(std::move(rows), [&server = server_, id = id_] { server.fetched(id); });
}

void Session::run_queued(replica::Transaction& transaction, std::span<const Queued> commands,
                         ReplyWriter& reply) {
  for (const Watched& key : watched) {
    if (key.existed && !replica::Object(transaction, key.key, Call::Fields::named).exists()) {
      reply.nil_array();  // it has expired
      return;
    }
  }
  reply.array(commands.size());
  exec_.first_db = db;
  for (std::size_t i = 0; i < commands.size() && !transaction.error(); ++i) {
    const Queued& queued = commands[i];
    if (exec_.is_dry_run && !is_repeatable(queued)) {
      continue;
    }
    const auto args = views(queued.args);
    exec_.is_repeat = exec_.is_dry_run || i < exec_.counted;
    if (has_all_rights_ || !has_become_forbidden(*queued.command->info, args, reply)) {
      Call call{server_, *this, *queued.command->info, args, reply, &transaction, db};
      run_within(transaction, call, queued.command->run);
    }
    exec_.is_repeat = false;
    if (transaction.must_retry() && !exec_.is_dry_run) {
      exec_.counted = std::max(exec_.counted, i);
    }
  }
}

std::optional<replica::Replica::Outcome> Session::dry_run(
    std::span<const Queued> commands, const replica::Replica::ExecOptions& demand,
    replica::Now now) {
  if (std::ranges::all_of(commands, is_repeatable) ||
      std::ranges::none_of(commands, is_repeatable)) {
    return std::nullopt;
  }
  std::string bytes;
  ReplyWriter reply(bytes);
  reply.set_protocol(protocol());
  reply.limit(server_.options().max_reply_bytes);
  reply.on_overflow([this] { refuse_large_reply(); });
  bool has_passed = false;
  exec_.is_dry_run = true;
  auto outcome = server_.backend().replica().run(
      [&](replica::Transaction& transaction) {
        run_queued(transaction, commands, reply);
        if (!transaction.fits_entry()) {
          transaction.fail(transaction.too_large());
        }
        has_passed = !transaction.error() && !transaction.must_retry();
        transaction.fail({StoreError::Code::stopped, "a dry run"});
      },
      demand, now);
  exec_.is_dry_run = false;
  tell_events(false);
  if (long_) {  // the real run has the whole limit of time
    server_.scripts().cooperative()->since_us = server_.backend().now().monotonic_us;
  }
  return has_passed ? std::nullopt : std::optional(std::move(outcome));
}

bool Session::run_on_data(std::span<const Queued> commands) {
  replica::Replica::ExecOptions demand;
  bool has_scripts = false;
  for (const Queued& queued : commands) {
    if (waits_for_keys(*queued.command->info, views(queued.args))) {
      return false;
    }
    has_scripts = has_scripts || runs_scripts(*queued.command->info);
    const auto part = demand_of(*queued.command, views(queued.args));
    demand.frees = (demand.frees || !demand.writes) && (part.frees || !part.writes);
    demand.writes = demand.writes || part.writes;
    demand.payload += part.payload;
  }
  const std::size_t offset = out_.size();
  Backend& backend = server_.backend();
  const auto start_in_turns = [&] {
    takes_long_ = true;
    constexpr std::string_view exec = "exec";
    start_long(*server_.registry().find(exec), {&exec, 1}, commands);
    return false;
  };
  const bool may_run_again = std::ranges::all_of(commands, is_repeatable);
  demand.backfills = may_run_again ? &backfills_ : nullptr;
  exec_.holds_messages = has_scripts || may_run_again;
  may_take_turns_ = has_scripts && server_.options().start_long;
  if (takes_long_ || (may_take_turns_ && !may_run_again)) {
    return start_in_turns();
  }
  server_.client_tracking().notify_changes(0);
  data_since_us_ = now_.monotonic_us;
  const auto failure = dry_run(commands, demand, now_);
  const auto outcome = failure ? *failure
                               : backend.replica().run(
                                     [&](replica::Transaction& transaction) {
                                       run_queued(transaction, commands, reply_);
                                     },
                                     demand, now_);
  if (outcome.ran == replica::Replica::ExecStatus::takes_long) {
    out_.resize(offset);
    tell_events(false);
    return start_in_turns();
  }
  took(outcome, demand, offset);
  return awaits_ == Awaits::nothing;
}

// Handles the outcome of a run. If the core has refused it, one error is the whole reply.
void Session::took(const replica::Replica::Outcome& outcome,
                   const replica::Replica::ExecOptions& demand, std::size_t offset) {
  if (outcome.ran != replica::Replica::ExecStatus::wait) {  // otherwise it would run again at once
    server_.backend().want_tick(demand.payload);
  }
  server_.client_tracking().notify_changes(id_);
  tell_events(!outcome.refusal && outcome.ran == replica::Replica::ExecStatus::done);
  if (outcome.refusal) {
    awaits_ = Awaits::nothing;
    out_.resize(offset);
    if (reply_.overflowed()) {
      out_.shrink_to_fit();
    }
    reply_.limit(server_.options().max_reply_bytes);
    refuse(*outcome.refusal);
  } else if (outcome.ran == replica::Replica::ExecStatus::wait) {
    awaits_ = Awaits::node;  // memory is short
  } else if (outcome.ran == replica::Replica::ExecStatus::would_block) {
    out_.resize(offset);  // EXEC needs a backfill, or its script needs a locked key
    awaits_ = awaits_ == Awaits::lock ? Awaits::lock : Awaits::keys;
  }
}

void Session::tell_events(bool kept) {
  if (!kept) {
    discard_audit();
  }
  if (!events_.empty()) {
    const auto events = std::exchange(events_, {});
    if (kept) {
      server_.key_events().notify(events);
    }
  }
  script_output_.end_transaction(kept);
  if (!kept) {
    db = exec_.first_db.value_or(db);
  }
}

// Converts an error of the core to one that Redis clients understand.
void Session::refuse(const wire::Error& refusal) {
  switch (refusal.code) {
    case wire::ErrorCode::not_ready:
      error("LOADING " + refusal.message);
      break;
    default:
      error("ERR " + refusal.message);
      break;
  }
}

}  // namespace starling::resp
