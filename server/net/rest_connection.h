// One HTTP connection of the REST listener.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/net/rest_listener.h"
#include "server/net/rest_login.h"
#include "server/net/translator.h"
#include "server/rest/events.h"
#include "server/rest/http_parser.h"
#include "server/rest/operation.h"
#include "server/rest/response.h"
#include "server/rest/results.h"

namespace starling::net {

// Stands between a socket and a Redis session, and passes on one request at a time:
//
//   socket -> HttpParser -> RestLogin -> translate() -> session
//   socket <- Results, or events      <-------------------+
//
// Replies arrive while the Redis listener sends those of a tick. No command may start then, so the
// next step waits for RestListener::resume. Runs on: main thread.
class RestConnection final : public Translator, private ConnectionHandler {
 public:
  RestConnection(RestListener& listener, std::unique_ptr<Connection> socket);
  ~RestConnection() override;

  // Takes the requests as far as they can go now.
  void advance();
  void sweep();

  // -- the connection, as the session sees it --
  void attach(resp::Session& session) override;
  void start(ConnectionHandler& handler) override;
  void served() override;
  void write(std::string_view replies) override;
  void hand_over(std::string& replies) override { send(replies); }
  void send(std::string& replies) override;
  void flush() override {}
  [[nodiscard]] std::size_t unsent() const override { return socket_->unsent(); }
  [[nodiscard]] std::size_t memory_bytes() const override;
  void call_when_sent() override { socket_->call_when_sent(); }
  [[nodiscard]] std::uint64_t ready_since_us() const override { return ready_since_us_; }
  void pause_reading() override {}  // the session never has more than one request
  void resume_reading() override {}
  void finish() override;
  void close() override;
  [[nodiscard]] const std::string& remote() const override { return socket_->remote(); }
  [[nodiscard]] const std::string& local() const override { return socket_->local(); }

 private:
  enum class Stage : std::uint8_t {
    reading,     // the next request
    login,       // its password is being checked
    sync,        // the node lacks writes of its sync token
    multi,       // waits for the reply to MULTI
    ready,       // `operation_.commands` can go to the session
    replies,     // waits for their replies
    subscribed,  // passes on messages until the connection ends
  };

  // -- the handler of the socket --
  void received(std::string_view bytes) override;
  void ended() override;
  void hung_up() override;
  void broken() override;
  void abandoned() override;
  void sent_all() override;
  [[nodiscard]] bool serves_client() const override { return true; }

  // Each step returns false if the connection has to wait.
  [[nodiscard]] bool step();
  [[nodiscard]] bool read_request();
  [[nodiscard]] bool log_in();
  [[nodiscard]] bool await_sync_token();
  [[nodiscard]] bool has_room();
  void route();
  void begin_operation();
  void submit(Stage next, std::string_view commands);
  void resume_after_tick() { listener_.resume_later(id_); }

  void take_multi_reply(std::string_view reply);
  void take_results(std::string_view replies);
  void take_messages(std::string_view replies);
  void take_page(std::string_view reply);

  [[nodiscard]] std::string node_sync_token() const;
  [[nodiscard]] bool lacks_writes_of_client() const;
  [[nodiscard]] std::string_view allowed_origin() const;
  void respond(rest::ResponseHeader header, std::string body);
  void refuse(const rest::Refusal& refusal);
  void reject(Rejection reason, const rest::Refusal& refusal);
  void send_events(std::string events);
  void send_to_socket(std::string& bytes);
  void end_session();

  [[nodiscard]] bool is_given_up() const;
  void end_revoked_stream();
  void check_slow_sender();
  [[nodiscard]] bool is_slow_reader();
  [[nodiscard]] const rest::HttpRequest& request() const { return parser_.request(); }
  [[nodiscard]] resp::Backend& backend() const { return session_->server().backend(); }
  [[nodiscard]] std::uint64_t now_us() const { return backend().now().monotonic_us; }
  [[nodiscard]] std::uint64_t timeout_us() const;
  [[nodiscard]] bool is_overdue_for_login() const;

  RestListener& listener_;
  std::unique_ptr<Connection> socket_;
  resp::Session* session_ = nullptr;
  std::uint64_t id_ = 0;                  // of the session
  ConnectionHandler* handler_ = nullptr;  // of the session; null once the connection is closed
  std::optional<RestLogin> login_;
  Stage stage_ = Stage::reading;
  bool is_ending_ = false;    // serves no further request
  bool is_finished_ = false;  // the session has written its last reply
  bool has_input_ended_ = false;
  bool is_streaming_ = false;  // the header of a stream of events is sent

  std::string input_;
  rest::HttpParser parser_;
  rest::Operation operation_;
  std::optional<rest::Results> results_;
  std::optional<rest::ChangeEvents> changes_;
  std::string sync_token_;  // for the response; empty: the node's token at that time

  std::uint64_t ready_since_us_ = 0;
  std::uint64_t waits_since_us_ = 0;  // for the rest of the request, or for its sync token; else 0
  std::uint64_t input_ended_us_ = 0;
  std::uint64_t last_event_us_ = 0;
  std::uint64_t written_bytes_ = 0;  // given to the socket
  std::uint64_t sent_bytes_ = 0;     // those of them that had left it at the last sweep
  std::uint64_t last_progress_us_ = 0;
};

}  // namespace starling::net
