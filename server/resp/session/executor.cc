#include "server/resp/session/executor.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "crdt/entry.h"
#include "server/replica/strong/forwarder.h"
#include "server/resp/session/permissions.h"
#include "server/resp/session/rows_ahead.h"
#include "server/resp/session/session.h"
#include "server/resp/strong/proxy.h"
#include "server/resp/table/command_keys.h"
#include "server/resp/table/request_problems.h"

namespace starling::resp {
namespace {

// How often a request may stop for the disk. After that it reads on the main thread.
constexpr unsigned max_disk_reads = 8;
constexpr unsigned max_disk_reads_of_script = 32;  // it shows its next key only when it runs

// True for commands such as BLPOP. XREAD and XREADGROUP wait only if the client asks for it.
bool may_wait(const CommandInfo& info, Args args) {
  if (!info.has(flag::blocking)) {
    return false;
  }
  const bool reads_group = info.keys.search == KeySearch::streams && info.has(flag::write);
  // The history of a consumer, which is any ID but ">", is answered at once.
  return timeout_position(info, args) > 0 && (!reads_group || std::ranges::count(args, ">") > 0);
}

// True if a delay would make the client miss entries: `$` means the end of a stream at the run.
bool reads_from_now(const CommandInfo& info, Args args) {
  return info.keys.search == KeySearch::streams && std::ranges::count(args, "$") > 0;
}

// True if the command stays one entry although it takes long, for example MSET.
bool is_one_entry(const CommandInfo& info) {
  return info.has(flag::one_entry) || (info.has(flag::write) && !takes_keys(info));
}

// True if the command writes a key that it also reads. If its writes were split, a crash between
// two parts could lose data that it has read.
bool reads_its_target(const CommandInfo& info, Args args) {
  const auto keys = key_positions(info, args);
  const auto is_target = [&](std::size_t i) { return args[i] == args[keys.front()]; };
  return info.has(flag::write) && !is_flush(info) &&
         (keys.empty() || std::any_of(keys.begin() + 1, keys.end(), is_target));
}

// As in Redis, a look at the attributes of a key does not protect it from eviction.
bool counts_as_use(const CommandInfo& info, const Session& session) {
  return session.client.no_touch ? info.has(flag::always_touch) : !info.has(flag::no_touch);
}

replica::Replica::ExecOptions demand_of(const CommandInfo& info, Args args) {
  return {.writes = info.has_any(flag::write | flag::runs_script | flag::changes_scripts),
          .payload = bytes_of(args),
          .frees = frees_room(info)};
}

void add_demand(replica::Replica::ExecOptions& sum, const replica::Replica::ExecOptions& part) {
  sum.frees = (sum.frees || !sum.writes) && (part.frees || !part.writes);
  sum.writes = sum.writes || part.writes;
  sum.payload += part.payload;
}

}  // namespace

Executor::Executor(Server& server, Session& session) : server_(server), session_(session) {
  observe(session.reply());
}

void Executor::run(const CommandInfo& command, Args args) {
  if (server_.options().traces != nullptr && session_.proxy() == nullptr) {
    session_.request().begin_trace(command);
  }
  if (command.has(flag::on_data)) {
    run_on_data(command, args);
    return;
  }
  run_handler(command, args, command.run);
  if (!session_.is_blocked()) {  // otherwise the command would run again at once
    server_.backend().want_tick(bytes_of(args));
  }
}

void Executor::run_handler(const CommandInfo& info, Args args, Handler handler) {
  Call call = make_call(info, args, session_.reply());
  invoke(call, handler);
}

// ---------------------------------------------------------------- one call

Call Executor::make_call(const CommandInfo& info, Args args, ReplyWriter& reply) const {
  return {server_, session_, info, args, reply, nullptr, session_.db};
}

void Executor::invoke(Call& call, Handler handler) {
  RequestState& request = session_.request();
  const RequestState::CallStart start = request.start_call(call);
  handler(call);
  if (session_.is_blocked() || is_repeat() || session_.forwarding().is_active() ||
      (call.tx != nullptr && call.tx->must_retry())) {
    request.discard_call(call, start);
  } else if (long_ && long_->is_started()) {
    request.record_call(call, start, long_->busy_us());
  } else {
    request.record_call(call, start, std::nullopt);
  }
}

void Executor::invoke_in(replica::Transaction& transaction, Call& call, Handler handler) {
  call.tx = transaction_ = &transaction;
  transaction.begin_command();
  if (replica::KeyUses* const uses = core().key_uses()) [[unlikely]] {
    transaction.set_key_uses(counts_as_use(call.info, session_) ? uses : nullptr);
  }
  if (const TracedRequest* trace = session_.request().trace()) {
    transaction.set_trace(trace->carried);
  }
  if (session_.tracking) {
    server_.client_tracking().remember(session_, call);
  }
  session_.effects().collect_events(call, [&] { invoke(call, handler); });
  transaction_ = nullptr;
}

// Counts the errors in a reply, and stops its command if it grows too large.
void Executor::observe(ReplyWriter& reply) {
  reply.on_overflow([this] { fail_for_large_reply(); });
  reply.report_errors_to([this](std::string_view text) {
    if (is_repeat() || (transaction_ != nullptr && transaction_->must_retry())) {
      return;
    }
    session_.request().count_error();
    if (!session_.effects().script_output().has_counted(text) && session_.proxy() == nullptr) {
      server_.statistics().errors.note(text);
    }
  });
}

// If the reply is too large to be sent, the writes of the command are discarded, too.
void Executor::fail_for_large_reply() {
  if (transaction_ != nullptr && !transaction_->error()) {
    const std::size_t max_bytes = server_.options().max_reply_bytes;
    server_.backend().want_tick(max_bytes);  // building the reply was work for this tick
    transaction_->fail({StoreError::Code::stopped, reply_too_large(max_bytes)});
  }
}

// ---------------------------------------------------------------- one run

void Executor::run_on_data(const CommandInfo& command, Args args) {
  progress_.is_blocking_pop = command.has(flag::write) && may_wait(command, args);
  if (block_on_keys(command, args)) {
    return;
  }
  if (progress_.is_long) {
    start_long(command, args);
    return;
  }
  ExecOptions options = options_for(command, args);
  const bool reads_copy = command.has(flag::blocking) && server_.waiters().reads_copy(session_);
  if (reads_copy) {
    options.writes = false;
    options.keys = replica::Replica::Keys::any;
    options.stops_at_disk = false;
  }
  progress_.may_become_long = options.max_cells.has_value();
  const auto work = [&](replica::Transaction& transaction) {
    Call call = make_call(command, args, session_.reply());
    call.may_wait = !runs_try();
    call.reads_copy = reads_copy;
    invoke_in(transaction, call, command.run);
  };
  begin_run();
  // std::ref avoids a copy on the heap.
  Outcome outcome = core().run(std::ref(work), options, session_.request().now());
  if (outcome.ran == ExecStatus::takes_long) {
    roll_back();
    if (!reads_its_target(command, args)) {
      start_long(command, args);
      return;
    }
    options.max_cells.reset();
    outcome = core().run(std::ref(work), options, session_.request().now());
  }
  if (outcome.ran == ExecStatus::would_block) {
    roll_back();
    block_on_data(std::move(outcome.row), command, args);
  } else {
    end_run(outcome, options);
  }
}

void Executor::run_reading(const CommandInfo& command, Args args,
                           const replica::Replica::CommandFn& work) {
  const ExecOptions options{.stops_at_disk = progress_.disk_reads == 0, .keys = keys()};
  begin_run();
  Outcome outcome = core().run(work, options, session_.request().now());
  if (outcome.row.empty()) {
    end_run(outcome, options);
  } else {
    roll_back();
    block_on_data(std::move(outcome.row), command, args);
  }
}

// A command that may wait never becomes a long command: it would leave the queue of Waiters.
Executor::ExecOptions Executor::options_for(const CommandInfo& info, Args args) {
  const Options& limits = server_.options();
  const bool may_stop = !may_wait(info, args) || runs_try();
  ExecOptions options = demand_of(info, args);
  options.keys = keys();
  if (limits.start_long && may_stop && !is_one_entry(info)) {
    options.max_cells = limits.long_cells;
  } else if (limits.start_long && is_flush(info)) {
    options.max_cells = limits.long_flush_cells;
  }
  if (takes_keys(info)) {
    const unsigned max_reads = info.has(flag::runs_script)   ? max_disk_reads_of_script
                               : may_stop                    ? 1
                               : session_.proxy() == nullptr ? max_disk_reads
                                                             : 0;
    options.stops_at_disk = progress_.disk_reads < max_reads && !reads_from_now(info, args);
    options.backfills = &backfills_;
  }
  return options;
}

bool Executor::is_unlocked(const CommandInfo& info, Args args) const {
  const replica::KeyLocks& locks = core().locks();
  if (locks.is_idle()) {
    return true;
  }
  if (info.group == Group::scripting && !info.has(flag::allow_busy) &&
      server_.scripts().cooperative()) {
    return false;  // one script at a time
  }
  if (!takes_keys(info) && info.has(flag::write)) {
    return false;  // a flush
  }
  return keys_are_unlocked(locks, session_.db, info, args);
}

bool Executor::awaits_backfill() const {
  return !backfills_.backfills.empty() && core().backfills().hold_up(backfills_);
}

// Before a run. True if the request must wait for a backfill or a lock.
bool Executor::block_on_keys(const CommandInfo& info, Args args) {
  if (awaits_backfill()) {
    session_.block(BlockReason::backfill);
  } else if (!is_unlocked(info, args)) {
    session_.blocked().block_on_lock(core().locks());
  }
  return session_.is_blocked();
}

// After a run that lacked data. The disk read also covers the command's other keys, and those of
// the requests behind it.
void Executor::block_on_data(std::string row, const CommandInfo& info, Args args) {
  if (awaits_backfill()) {
    session_.block(BlockReason::backfill);
    server_.backend().want_tick(0);
  } else if (!session_.is_blocked()) {
    block_on_disk(rows_ahead(core(), std::move(row), session_.db, info, args,
                             session_.input().to_read_ahead()));
  }
}

void Executor::block_on_disk(RowsAhead ahead) {
  session_.block(BlockReason::disk_read);
  ++progress_.disk_reads;
  session_.input().mark_read_ahead(ahead.bytes);
  Waiters& waiters = server_.waiters();
  std::function<void()> done = [&server = server_, id = session_.id()] { server.wake(id); };
  if (waiters.offered() != nullptr) {
    done = waiters.begin_disk_read(session_);
  }
  server_.backend().fetch(std::move(ahead.rows), std::move(done));
}

void Executor::begin_run() {
  progress_.run_start_us = session_.request().now_us();
  server_.client_tracking().notify_changes(0);
}

void Executor::end_run(const Outcome& outcome, const ExecOptions& options) {
  if (outcome.ran != ExecStatus::wait) {  // otherwise it would run again at once
    server_.backend().want_tick(options.payload);
  }
  server_.client_tracking().notify_changes(session_.id());
  if (outcome.ran == ExecStatus::done && !outcome.refusal) {
    progress_.disk_reads = 0;  // a waiting client runs again for each offer
    session_.effects().commit();
    return;
  }
  roll_back();
  if (outcome.refusal) {
    refuse(*outcome.refusal);
  } else if (outcome.ran == ExecStatus::elsewhere) {
    pass_on();
  } else if (session_.proxy() != nullptr && !awaits_backfill() &&
             session_.blocked().reason() != BlockReason::key_lock) {
    block_on_batch();
  } else if (outcome.ran == ExecStatus::wait) {
    session_.block(BlockReason::node_busy);  // memory is short
  } else if (session_.blocked().reason() != BlockReason::key_lock) {
    session_.block(BlockReason::backfill);
  }
}

void Executor::roll_back_effects() {
  session_.effects().roll_back();
  session_.db = progress_.first_db.value_or(session_.db);
}

// The replica has discarded the writes of a run. This discards everything else.
void Executor::roll_back() {
  session_.replies().rewind();
  roll_back_effects();
}

void Executor::refuse(const wire::Error& error) {
  const char* code = error.reason == wire::ErrorReason::no_quorum      ? "CLUSTERDOWN "
                     : error.reason == wire::ErrorReason::rule_pending ? "TRYAGAIN "
                     : error.reason == wire::ErrorReason::splitting    ? "TRYAGAIN "
                     : error.reason == wire::ErrorReason::deleting     ? "TRYAGAIN "
                     : error.code == wire::ErrorCode::not_ready        ? "LOADING "
                                                                       : "ERR ";
  session_.blocked().unblock();
  session_.replies().replace_with_error(code + error.message, server_.options().max_reply_bytes);
  if (error.reason == wire::ErrorReason::no_quorum) {
    server_.sentinel().dismiss_after_no_quorum(session_);
  }
}

// ---------------------------------------------------------------- strong keys

replica::Replica::Keys Executor::keys() const {
  using enum replica::Replica::Keys;
  return session_.proxy() == nullptr ? ordinary : reservation_ ? reserved : strong;
}

bool Executor::runs_try() const {
  return session_.proxy() != nullptr && session_.proxy()->runs_try();
}

void Executor::block_on_batch() {
  const RequestState& request = session_.request();
  if (request.now_us() < request.arrived_us() + replica::strong_timeout_us) {
    session_.block(BlockReason::batch);
  } else {
    refuse(replica::no_quorum_error());
  }
}

// True if the long command of a Proxy may begin.
bool Executor::reserve_batch() {
  replica::Batches& batches = core().batches();
  if (!reservation_) {
    reservation_ = batches.reserve();
  }
  return reservation_ && batches.is_idle() && batches.can_run(/*is_long=*/true);
}

void Executor::pass_on() {
  session_.blocked().unblock();
  session_.proxy() != nullptr ? session_.proxy()->hand_back() : session_.forwarding().demand();
}

// ---------------------------------------------------------------- EXEC

bool Executor::run_exec(QueuedCommands commands) {
  ExecOptions options{.keys = keys()};
  bool has_scripts = false;
  for (const QueuedCommand& queued : commands) {
    const CommandInfo& info = *queued.command;
    const auto args = views(queued.args);
    if (block_on_keys(info, args)) {
      return false;
    }
    has_scripts = has_scripts || info.has(flag::runs_script);
    add_demand(options, demand_of(info, args));
  }
  const bool may_run_again = std::ranges::all_of(commands, is_repeatable);
  options.backfills = may_run_again ? &backfills_ : nullptr;
  progress_.defers_messages = has_scripts || may_run_again;
  progress_.may_become_long = has_scripts && server_.options().start_long;
  if (!progress_.is_long && (may_run_again || !may_become_long())) {
    options.stops_at_disk = stops_at_disk(commands);
    begin_run();
    Outcome outcome = run_queue(commands, options, session_.request().now(), session_.reply());
    if (!outcome.row.empty() && !session_.is_blocked()) {
      roll_back();
      block_on_disk(rows_ahead(core(), std::move(outcome.row), session_.db, commands,
                               session_.input().to_read_ahead()));
      return false;
    }
    if (outcome.ran != ExecStatus::takes_long) {
      end_run(outcome, options);
      return !session_.is_blocked() && !session_.forwarding().is_active();
    }
    roll_back();
  }
  constexpr std::string_view name = "exec";
  start_long(*find_command(name), {&name, 1}, commands);
  return !long_ && !session_.is_blocked();
}

// Commands such as DBSIZE read the disk on the main thread, also outside of MULTI.
bool Executor::stops_at_disk(QueuedCommands commands) const {
  return progress_.disk_reads < max_disk_reads &&
         std::ranges::all_of(
             commands,
             [](const QueuedCommand& queued) {
               return !queued.command->has(flag::on_data) || takes_keys(*queued.command);
             });
}

Executor::Outcome Executor::run_queue(QueuedCommands commands, ExecOptions options,
                                      replica::Now now, ReplyWriter& reply) {
  if (auto failure = dry_run(commands, options, now)) {
    return std::move(*failure);
  }
  options.stops_at_disk = options.stops_at_disk && std::ranges::all_of(commands, is_repeatable);
  const auto work = [&](replica::Transaction& transaction) {
    invoke_queue(transaction, commands, reply);
  };
  return core().run(std::ref(work), options, now);
}

// Commands such as CONFIG SET cannot be rolled back. So an EXEC with one first tries its other
// commands, and discards their effects. Returns the outcome if that run has failed.
std::optional<Executor::Outcome> Executor::dry_run(QueuedCommands commands,
                                                   const ExecOptions& options, replica::Now now) {
  if (std::ranges::all_of(commands, is_repeatable) ||
      std::ranges::none_of(commands, is_repeatable)) {
    return std::nullopt;
  }
  std::string bytes;
  ReplyWriter reply(bytes);
  reply.set_protocol(session_.protocol());
  reply.limit(server_.options().max_reply_bytes);
  reply.on_overflow([this] { fail_for_large_reply(); });
  bool has_passed = false;
  const auto work = [&](replica::Transaction& transaction) {
    invoke_queue(transaction, commands, reply);
    if (!transaction.fits_entry()) {
      transaction.fail(transaction.too_large());
    }
    has_passed = !transaction.error() && !transaction.must_retry();
    transaction.fail({StoreError::Code::stopped, "a dry run"});
  };
  progress_.is_dry_run = true;
  Outcome outcome = core().run(work, options, now);
  progress_.is_dry_run = false;
  roll_back_effects();
  if (long_) {  // the real run has the whole time limit
    server_.scripts().cooperative()->since_us = server_.backend().now().monotonic_us;
  }
  return has_passed ? std::nullopt : std::optional(std::move(outcome));
}

void Executor::invoke_queue(replica::Transaction& transaction, QueuedCommands commands,
                            ReplyWriter& reply) {
  if (session_.multi().watched_key_expired(transaction)) {
    reply.nil_array();
    return;
  }
  reply.array(commands.size());
  progress_.first_db = session_.db;
  for (std::size_t i = 0; i < commands.size() && !transaction.error(); ++i) {
    if (is_dry_run() && !is_repeatable(commands[i])) {
      continue;
    }
    const CommandInfo& command = *commands[i].command;
    const auto args = views(commands[i].args);
    progress_.is_repeat = is_dry_run() || i < progress_.recorded;
    if (const std::string denial = exec_denial(session_, command, args); !denial.empty()) {
      reply.error(denial);
    } else {
      Call call = make_call(command, args, reply);
      invoke_in(transaction, call, command.run);
    }
    progress_.is_repeat = false;
    if (transaction.must_retry() && !is_dry_run()) {
      progress_.recorded = std::max(progress_.recorded, i);
    }
  }
}

// ---------------------------------------------------------------- scripts

bool Executor::run_in_script(const Call& script, const CommandInfo& command, Args args,
                             ReplyWriter& reply) {
  replica::Transaction& transaction = *script.tx;
  ScriptOutput& output = session_.effects().script_output();
  const auto overlong = overlong_argument(args, server_.options().max_value_bytes);
  if (const auto problem = overlong ? overlong : overlong_key(command, args)) {
    reply.error(*problem);
    output.count_rejection(&command, *problem);
    return true;
  }
  if (!server_.scripts().cooperative() && !is_unlocked(command, args)) {
    session_.blocked().block_on_lock(core().locks());
    transaction.fail({StoreError::Code::would_block, ""});
    return false;
  }
  Call call = make_call(command, args, reply);
  call.tx = &transaction;
  if (session_.tracking) {
    server_.client_tracking().remember(session_, call);
  } else if (session_.proxy() != nullptr) {
    session_.proxy()->note_reads(call);
  }
  reply.on_overflow([this] { fail_for_large_reply(); });
  session_.effects().collect_events(call, [&] {
    transaction.begin_command();
    in_script_ = true;
    command.run(call);
    in_script_ = false;
  });
  if (server_.monitors().any()) {
    output.monitor(Monitors::line(call, server_.backend().now().unix_ms, "lua"));
  }
  output.count_call(command, reply.error_at(0));
  if (transaction.bytes() + output.message_bytes() > max_entry_size && !transaction.error()) {
    transaction.fail({StoreError::Code::stopped,
                      "the script would write or publish more than 64 MiB at once; split it"});
  }
  return !transaction.error() && !transaction.must_retry();
}

// ---------------------------------------------------------------- long commands

void Executor::start_long(const CommandInfo& command, Args args, QueuedCommands queued) {
  progress_.is_long = true;
  if (session_.proxy() != nullptr && !reserve_batch()) {
    block_on_batch();
    return;
  }
  if (!session_.blocked().lock_wait().enqueue(core().locks()) ||
      !LongRequest::can_start(server_, command)) {
    constexpr std::uint64_t retry_us = 100'000;  // a client before this one may disconnect
    server_.backend().wake_by(server_.backend().now().monotonic_us + retry_us);
    session_.blocked().block_on_lock(core().locks());
    return;
  }
  long_ = std::make_unique<LongRequest>(server_, session_.db, command, args, queued);
  long_->reply().set_protocol(session_.protocol());
  observe(long_->reply());
  long_->start([this, &request = *long_](replica::Yielder& yielder) {
    return needs_all_keys(request.command()) ? run_long_script(request, yielder)
                                             : run_long(request, yielder);
  });
}

Executor::Outcome Executor::run_long(LongRequest& request, replica::Yielder& yielder) {
  Call call = make_call(request.command(), request.args(), request.reply());
  const auto work = [&](replica::Transaction& transaction) {
    if (call.info.has(flag::replies_late)) {
      transaction.keep_in_one_entry();
    }
    // A later key must not stop the command when it has written a part.
    for (const std::size_t place : key_positions(call.info, call.args)) {
      transaction.touch({call.db, call[place]});
    }
    invoke_in(transaction, call, request.command().run);
  };
  ExecOptions options = demand_of(call.info, call.args);
  options.keys = keys();
  return core().run_cooperatively(work, options, server_.backend().now(), yielder);
}

// Its transaction stays open between two time slices, and everything that it has read is unchanged.
Executor::Outcome Executor::run_long_script(LongRequest& request, replica::Yielder& yielder) {
  Call call = make_call(request.command(), request.args(), request.reply());
  const replica::Now start = server_.backend().now();
  ExecOptions options = demand_of(call.info, call.args);
  options.writes = true;
  options.keys = keys();
  const auto work = [&](replica::Transaction& transaction) {
    invoke_in(transaction, call, request.command().run);
  };
  Outcome outcome = server_.scripts().run_cooperatively(yielder, call, start.monotonic_us, [&] {
    return request.queued().empty() ? core().run(work, options, start)
                                    : run_queue(request.queued(), options, start, request.reply());
  });
  if (outcome.ran != ExecStatus::done) {
    roll_back_effects();  // at once, because the session may be ending
  }
  (void)core().run([](replica::Transaction&) {}, {}, start);  // asks for a tick
  return outcome;
}

void Executor::resume_long() {
  session_.blocked().unblock();
  server_.client_tracking().notify_changes(0);
  const bool has_ended = long_->run_slice();
  server_.client_tracking().notify_changes(session_.id());
  session_.block(has_ended ? BlockReason::none : BlockReason::long_command);
  if (has_ended) {
    end_long(*std::exchange(long_, nullptr));
  }
}

void Executor::end_long(LongRequest& request) {
  const Outcome& outcome = request.outcome();
  ReplyBuffer& replies = session_.replies();
  replies.begin(server_.options().max_reply_bytes);  // again: the listener has taken older output
  const bool is_forwarded = outcome.ran == ExecStatus::elsewhere && session_.proxy() == nullptr;
  if (outcome.ran == ExecStatus::wait || outcome.ran == ExecStatus::would_block || is_forwarded) {
    if (is_forwarded) {
      pass_on();
    }
    roll_back_effects();
    replies.cancel();
    session_.blocked().save_request(request.args());
    session_.block(BlockReason::node_busy);
    return;
  }
  if (outcome.refusal) {
    roll_back_effects();
    refuse(*outcome.refusal);
  } else if (outcome.ran == ExecStatus::elsewhere) {
    roll_back_effects();
    pass_on();
  } else {
    session_.effects().commit();
    replies.adopt(request.take_reply());
  }
  if (!request.queued().empty()) {
    session_.multi().reset();
  }
}

}  // namespace starling::resp
