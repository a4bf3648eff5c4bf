#include "server/net/redis_tunnel.h"

#include <algorithm>
#include <utility>

#include "crdt/entry.h"
#include "wire/resp/reply_token.h"

namespace starling::net {

// The socket of the session, as the Redis listener sees it.
class RedisTunnel::End final : public Connection {
 public:
  explicit End(RedisTunnel& owner)
      : tunnel(&owner), remote_(owner.native_.remote()), local_(owner.native_.local()) {
    owner.end_ = this;
  }
  ~End() override {
    if (tunnel != nullptr) {
      tunnel->end_ = nullptr;
    }
  }
  End(const End&) = delete;
  End& operator=(const End&) = delete;

  void start(ConnectionHandler& session) override { handler = &session; }
  void write(std::string_view bytes) override {
    if (tunnel != nullptr) {
      tunnel->output_.append(bytes);
    }
  }
  void hand_over(std::string& bytes) override { write(std::exchange(bytes, {})); }
  void flush() override {
    if (tunnel != nullptr) {
      tunnel->read_output();
    }
  }
  // Published messages that no request has fetched.
  [[nodiscard]] std::size_t unsent() const override {
    return tunnel != nullptr && !tunnel->is_running_ ? tunnel->output_.size() : 0;
  }
  void pause_reading() override {}
  void resume_reading() override {}
  void finish() override {
    is_finished = true;
    if (tunnel != nullptr) {
      tunnel->session_ended();
    }
  }
  void close() override {
    handler = nullptr;
    finish();
  }
  [[nodiscard]] const std::string& remote() const override { return remote_; }
  [[nodiscard]] const std::string& local() const override { return local_; }

  RedisTunnel* tunnel;  // null once it has let go
  ConnectionHandler* handler = nullptr;
  bool is_finished = false;

 private:
  std::string remote_;
  std::string local_;
};

RedisTunnel::~RedisTunnel() {
  if (end_ != nullptr) {
    end_->tunnel = nullptr;
  }
}

void RedisTunnel::close() {
  output_.clear();
  counted_ = 0;
  if (End* const end = std::exchange(end_, nullptr)) {
    end->tunnel = nullptr;
    if (end->handler != nullptr) {
      end->handler->broken();
    }
  }
}

void RedisTunnel::take(replica::RequestId id, wire::Command& command) {
  std::string requests = command.args.empty() ? "" : std::move(command.args.front());
  command.args.clear();
  bytes_ += requests.size();
  const auto replies = std::clamp<std::int64_t>(command.number, 1, std::ssize(requests) + 1);
  pipelines_[id] = {std::move(requests), replies};
}

bool RedisTunnel::complete(replica::RequestId id, wire::Response& response) {
  const auto found = pipelines_.find(id);
  if (found == pipelines_.end()) {
    return true;
  }
  Pipeline& pipeline = found->second;
  if (pipeline.result) {
    response.results.front() = std::move(*pipeline.result);
  } else if (std::holds_alternative<wire::Ok>(response.results.front())) {
    pipeline.wire_id = response.id;
    admitted_.push_back(id);
    return false;
  }
  bytes_ -= pipeline.requests.size();
  pipelines_.erase(found);
  return true;
}

void RedisTunnel::resume(const std::shared_ptr<const resp::User>& user) {
  if (is_running_ && poll_ends_us_ != 0 && core_.now_us() >= poll_ends_us_) {
    finish(std::string());
  }
  if (end_ != nullptr && end_->is_finished) {
    close();
  }
  if (!is_running_ && !admitted_.empty()) {
    begin(pipelines_.at(admitted_.front()), user);
  }
}

void RedisTunnel::begin(Pipeline& pipeline, const std::shared_ptr<const resp::User>& user) {
  is_running_ = true;
  poll_ends_us_ = pipeline.requests.empty() ? core_.now_us() + replica::second_us : 0;
  if (end_ == nullptr && poll_ends_us_ == 0) {
    redis_.accept(std::make_unique<End>(*this), user);
  }
  if (end_ == nullptr || end_->is_finished) {
    session_ended();
  } else if (poll_ends_us_ != 0) {
    read_output();
    end_->handler->sent_all();
  } else {
    bytes_ -= pipeline.requests.size();
    end_->handler->received(std::exchange(pipeline.requests, {}));
  }
}

void RedisTunnel::read_output() {
  using enum resp::ReplyToken::Type;
  if (!is_running_) {
    return;
  }
  if (output_.size() > max_entry_size) {
    end_->is_finished = true;
    finish(wire::Error{wire::ErrorCode::too_large,
                       "the replies have more than 64 MiB; send fewer commands at a time"});
    return;
  }
  std::int64_t& missing = pipelines_.at(admitted_.front()).missing_tokens;
  std::string_view rest = std::string_view(output_).substr(counted_);
  for (; missing > 0; --missing) {
    const auto token = resp::take_token(rest);
    if (!token) {
      counted_ = output_.size() - rest.size();
      return;
    }
    const bool is_list = token->type == array || token->type == set || token->type == push;
    missing += is_list ? token->number : token->type == map ? 2 * token->number : 0;
  }
  finish(std::exchange(output_, {}));
}

void RedisTunnel::session_ended() {
  if (is_running_) {
    finish(wire::Error{wire::ErrorCode::refused,
                       "the node has ended the Redis session of this connection, or has too many",
                       wire::ErrorReason::session_ended});
  }
}

void RedisTunnel::finish(wire::Result result) {
  const replica::RequestId id = admitted_.front();
  admitted_.pop_front();
  is_running_ = false;
  counted_ = 0;
  Pipeline& pipeline = pipelines_.at(id);
  pipeline.result = std::move(result);
  wire::Request request;
  request.id = pipeline.wire_id;
  request.commands.emplace_back().code = wire::CommandCode::pipeline;
  core_.step(replica::ClientRequest{id, std::move(request)}, 0);
}

}  // namespace starling::net
