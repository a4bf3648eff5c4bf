#include "client/src/session_calls.h"

#include <algorithm>
#include <initializer_list>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/src/pipelines.h"
#include "client/src/wakeup.h"
#include "wire/resp/reply_token.h"

namespace starling {
namespace {

// A wait consists of short blocking commands. To cancel it, the client lets the current one end,
// because a closed connection could lose an element that the node has just popped.
constexpr std::chrono::milliseconds max_cancellable_block{200};
constexpr std::chrono::milliseconds max_block{5'000};  // a dead node is noticed after it
constexpr std::chrono::milliseconds refusal_pause{50};

bool has_name(const Command& command, std::initializer_list<std::string_view> names) {
  return std::ranges::any_of(
      names, [&](std::string_view name) { return equals_upper_case(command.args.front(), name); });
}

bool is_pop(const Command& command) { return has_name(command, {"LPOP", "RPOP"}); }

// These end with STREAMS, a key and an ID.
bool is_stream_read(const Command& command) {
  return has_name(command, {"XREAD", "XREADGROUP"}) && command.args.size() > 3;
}

bool is_wait(const Command& command) {
  return command.number > 0 &&
         (is_pop(command) || has_name(command, {"LMOVE"}) || is_stream_read(command));
}

bool runs_script(const Command& command) {
  return has_name(command, {"EVAL", "EVAL_RO", "EVALSHA", "EVALSHA_RO", "FCALL", "FCALL_RO"});
}

RedisCommand blocking_form(const Command& command, std::chrono::milliseconds block) {
  RedisCommand words = command.args;
  if (is_stream_read(command)) {
    words.insert(words.end() - 3, {"BLOCK", std::to_string(block.count())});
  } else {
    words.front().insert(0, "B");
    words.push_back(score_text(std::chrono::duration<double>(block).count()));
  }
  return words;
}

// BLPOP answers [key, element], and LPOP only the element.
void remove_popped_key(Reply& reply) {
  auto& bytes = std::get<std::string>(reply.values.front());
  std::string_view rest = bytes;
  if (resp::take_token(rest) && resp::take_token(rest)) {
    bytes.erase(0, bytes.size() - rest.size());
  }
}

bool is_nil_reply(const Result<Reply>& reply) {
  const auto* const bytes = reply ? std::get_if<std::string>(&reply->values.front()) : nullptr;
  return bytes != nullptr && (*bytes == "$-1\r\n" || *bytes == "*-1\r\n");
}

// Runs one command at a dispatcher, in as many requests as it needs.
// Strand: that of the client.
class SessionCall {
 public:
  using Clock = Wakeup::Clock;

  SessionCall(std::shared_ptr<Dispatcher> client, Command command, CallOptions options)
      : client_(std::move(client)),
        wakeup_(client_->strand()),
        command_(std::move(command)),
        options_(std::move(options)) {}

  asio::awaitable<Result<Reply>> run_script();
  asio::awaitable<Result<Reply>> wait_for_data();

 private:
  [[nodiscard]] bool writes() const { return command_.code == CommandCode::redis; }
  asio::awaitable<Result<Reply>> request(Command command, CallOptions options);
  asio::awaitable<Result<Reply>> run_pipeline(RedisCommand words, CallOptions options);
  [[nodiscard]] Result<Reply> checked(Result<Reply> reply);
  [[nodiscard]] bool may_retry(Clock::time_point until) const {
    return is_refused_ && Clock::now() + refusal_pause < std::min(until, retry_until_);
  }

  std::shared_ptr<Dispatcher> client_;
  std::shared_ptr<Dispatcher> spare_;  // of a wait, because pipelines run one after the other
  Wakeup wakeup_;
  Command command_;
  CallOptions options_;
  Clock::time_point deadline_;
  Clock::time_point retry_until_ = Pipelines::after(client_->options().retry_for);
  std::stop_token wait_stop_;
  bool is_refused_ = false;  // the latest pipeline had no effect, and may succeed later
};

asio::awaitable<Result<Reply>> SessionCall::request(Command command, CallOptions options) {
  options.deadline =
      std::min(options.deadline.value_or(client_->options().deadline), time_until(deadline_));
  std::vector<Command> commands;
  commands.push_back(std::move(command));
  const auto answer = wakeup_.submit(spare_ ? *spare_ : *client_, std::move(commands), options);
  auto give_up_at = Clock::time_point::max();
  while (!answer->has_value()) {
    if (wait_stop_.stop_requested()) {
      give_up_at =
          std::min(give_up_at, Clock::now() + max_cancellable_block + reply_margin(*client_));
    }
    if (spare_ && (client_->closing().stop_requested() || Clock::now() >= give_up_at)) {
      std::exchange(spare_, nullptr)->close();
      co_return co_await wakeup_.take(answer);
    }
    co_await wakeup_.wait(give_up_at);
  }
  co_return std::move(**answer);
}

asio::awaitable<Result<Reply>> SessionCall::run_pipeline(RedisCommand words, CallOptions options) {
  is_refused_ = false;
  std::vector<RedisCommand> commands;
  commands.push_back(std::move(words));
  Command pipeline = pipeline_of(commands, command_.key, command_.db);
  auto reply = co_await request(std::move(pipeline), std::move(options));
  co_return checked(std::move(reply));
}

// Turns an error reply into an Error, and removes the reply to SELECT.
Result<Reply> SessionCall::checked(Result<Reply> reply) {
  if (!reply) {
    Error& error = reply.error();
    // The node has begun the pipeline in these cases.
    const bool has_run =
        error.reason == ErrorReason::session_ended || error.code == ErrorCode::too_large;
    error.maybe_applied = writes() && (error.maybe_applied || has_run);
    return reply;
  }
  const auto replies = parse_redis_replies(reply->values.front());
  if (!replies) {
    return std::unexpected(Error{replies.error().code, replies.error().message, writes()});
  }
  auto& bytes = std::get<std::string>(reply->values.front());
  const bool was_sent = command_.db == 0 || replies->size() > 1;
  // The engine has just confirmed the database of a write, so its reply counts in any case.
  if (command_.db != 0 && was_sent && (replies->front() || writes())) {
    bytes.erase(0, bytes.find('\n') + 1);
  }
  auto error = leading_error(bytes);
  if (!error) {
    return reply;
  }
  // A script can write and then return any error. ERR includes an unknown outcome at the leader.
  error->maybe_applied =
      writes() && was_sent && (runs_script(command_) || error->message.starts_with("ERR "));
  is_refused_ = !error->maybe_applied &&
                (error->code == ErrorCode::not_ready || error->message.starts_with("TRYAGAIN "));
  return std::unexpected(std::move(*error));
}

asio::awaitable<Result<Reply>> SessionCall::run_script() {
  deadline_ = Pipelines::after(options_.deadline.value_or(client_->options().deadline));
  const RedisCommand& words = command_.args;
  if (command_.key.empty() && runs_script(command_) && words.size() > 3 && words[2] != "0") {
    command_.key = words[3];
  }
  if (!writes() && !words.front().ends_with("_RO") && !words.front().ends_with("_ro")) {
    co_return std::unexpected(Error{ErrorCode::bad_request,
                                    words.front() + " may write; call command() instead of query()",
                                    false, ErrorReason::write_in_query});
  }
  options_.retry_elsewhere = !writes();  // an op id has no effect in a pipeline
  for (;;) {
    auto reply = co_await run_pipeline(words, options_);
    if (!may_retry(deadline_)) {
      co_return reply;
    }
    co_await wakeup_.wait(Clock::now() + refusal_pause);
  }
}

// The first attempt does not block, so it is an ordinary request that a node applies once.
asio::awaitable<Result<Reply>> SessionCall::wait_for_data() {
  const auto margin = std::min(reply_margin(*client_),
                               options_.deadline.value_or(std::chrono::milliseconds::max()) / 2);
  const std::chrono::milliseconds timeout(std::exchange(command_.number, 0));
  deadline_ = Pipelines::after(timeout) + margin;
  if (options_.deadline) {
    deadline_ = std::min(deadline_, Pipelines::after(*options_.deadline));
  }
  const auto until = deadline_ - margin;
  wait_stop_ = std::exchange(options_.stop, std::stop_token());
  const auto on_stop = wakeup_.notify_on(wait_stop_);
  const auto on_close = wakeup_.notify_on(client_->closing());
  spare_ = client_->take_spare();

  auto reply = co_await request(command_, options_);
  const auto goes_on = [&] {
    return (is_nil_reply(reply) || may_retry(until)) && spare_ && !wait_stop_.stop_requested() &&
           time_until(until).count() > 0;
  };
  options_.retry_elsewhere = !writes();
  while (goes_on()) {
    const auto block = std::clamp(time_until(until), std::chrono::milliseconds(1),
                                  wait_stop_.stop_possible() ? max_cancellable_block : max_block);
    options_.deadline = block + client_->options().deadline;
    RedisCommand words = blocking_form(command_, block);
    reply = co_await run_pipeline(std::move(words), options_);
    if (reply && is_pop(command_)) {
      remove_popped_key(*reply);
    } else if (may_retry(until)) {
      co_await wakeup_.wait(Clock::now() + refusal_pause);
    }
  }
  const bool was_closed = spare_ == nullptr;
  if (spare_) {
    client_->keep_spare(std::move(spare_));
  }
  const bool has_data = reply && !is_nil_reply(reply);
  if (!has_data && (wait_stop_.stop_requested() || was_closed)) {
    Error error = wait_stop_.stop_requested() ? cancelled_error() : closed_error();
    error.maybe_applied = !reply && reply.error().maybe_applied;
    co_return std::unexpected(std::move(error));
  }
  co_return reply;
}

}  // namespace

bool needs_redis_session(std::span<const Command> commands) {
  if (commands.size() != 1) {
    return false;
  }
  const Command& command = commands.front();
  return (command.code == CommandCode::redis || command.code == CommandCode::redis_read) &&
         !command.args.empty() &&
         (is_wait(command) || runs_script(command) || has_name(command, {"FUNCTION", "SCRIPT"}));
}

asio::awaitable<Result<Reply>> run_in_redis_session(std::shared_ptr<Dispatcher> dispatcher,
                                                    Command command, CallOptions options) {
  if (options.operation) {
    co_return std::unexpected(
        Error{ErrorCode::bad_request,
              "a node cannot recognise a repeated script, function or call that waits; remove "
              "CallOptions::operation, or the timeout"});
  }
  const bool waits = is_wait(command);
  auto client = dispatcher->for_database(command.db);
  SessionCall call(std::move(client), std::move(command), std::move(options));
  auto work = waits ? call.wait_for_data() : call.run_script();
  co_return co_await std::move(work);
}

}  // namespace starling
