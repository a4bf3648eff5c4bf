#include "server/resp/session/request_state.h"

#include "server/resp/session/session.h"
#include "server/resp/strong/proxy.h"

namespace starling::resp {

void RequestState::end(bool in_multi, bool is_proxy) {
  if (server_.options().traces != nullptr) {
    end_trace(in_multi);
  }
  errors_ = 0;
  monitors_have_it_ = false;
  if (!is_proxy) {
    ++server_.commands_processed;
    ++server_.statistics().commands_processed;
  }
}

void RequestState::record_call(const Call& call, const CallStart& start,
                               std::optional<std::uint64_t> busy_us) {
  read_clock();
  if (server_.monitors().any()) {
    notify_monitors(call);
  }
  call.session.effects().script_output().end_script(false);
  const std::uint64_t took_us =
      busy_us.value_or(now_us() - (call.counts_wait ? arrived_us_ : start.us));
  if (Proxy* proxy = call.session.proxy()) [[unlikely]] {
    proxy->set_duration(took_us);
    return;
  }
  CommandCounts& counts = server_.statistics().commands[&call.info];
  ++counts.calls;
  counts.us += took_us;
  counts.latency.note(took_us);
  if (errors_ > start.errors && !call.reply.error_at(start.reply_offset).empty()) {
    ++counts.failed;  // EXEC does not fail with one of its commands
  } else if (call.info.has(flag::audited)) {
    call.session.audit(upper_case(call[0]) + " " + upper_case(call[1]));
  }
  server_.latency_monitor().note(call.info, took_us, now_.unix_ms);
  if (!call.info.has(flag::skip_slowlog)) {
    server_.slow_log().note(call.info, call.args, took_us, now_.unix_ms / 1000,
                            {call.session.remote(), call.session.client.name});
  }
}

void RequestState::discard_call(const Call& call, const CallStart& start) {
  server_.statistics().looks = start.lookups;
  call.session.effects().script_output().end_script(true);
  if (call.session.blocked().reason() == BlockReason::element && server_.monitors().any()) {
    notify_monitors(call);  // when it begins to wait, as in Redis
    monitors_have_it_ = true;
  }
}

void RequestState::notify_monitors(const Call& call) {
  if (!monitors_have_it_ && call.session.proxy() == nullptr) {
    server_.monitors().notify(Monitors::line(call, now_.unix_ms, call.session.remote()));
  }
}

// A request begins a trace only if it works on data, so that the traces are not full of PING. A
// request that runs again keeps its first record.
void RequestState::begin_trace(const CommandInfo& command) {
  const bool is_recorded = trace_context_
                               ? !command.has_any(flag::starts_multi | flag::keeps_context)
                               : command.has_any(flag::on_data | flag::runs_queue);
  if (is_recorded && !trace_) {
    trace_ = server_.options().traces->begin(trace_context_.get(), arrived_us_);
  }
}

// The context holds for one command, or from MULTI to EXEC.
void RequestState::end_trace(bool in_multi) {
  if (trace_) {
    server_.options().traces->end(std::move(trace_), command_name(), errors_ > 0);
  }
  if (trace_context_ && !in_multi && !keeps_context()) {
    trace_context_.reset();
  }
}

}  // namespace starling::resp
