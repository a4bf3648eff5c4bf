// One client connection: hello, then requests, in frames (docs/internals/client-protocol.md).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "server/net/client_listener.h"
#include "server/net/redis_tunnel.h"
#include "server/resp/load_shedder.h"
#include "wire/frame.h"

namespace starling::net {

// Invariant: `in_flight_` has every request that the core has not answered yet, in the order of
// arrival.
// Runs on: main thread.
class ClientSession final : public ConnectionHandler {
 public:
  ClientSession(ClientListener& listener, std::uint32_t serial,
                std::unique_ptr<Connection> connection);

  void start();
  // Call it instead of `start`: sends the error and disconnects.
  void refuse(Rejection reason, wire::Error error);
  void reply(replica::RequestId id, wire::Response response);
  // `now_us`: the end of the tick.
  void flush(std::uint64_t now_us);
  // Disconnects after the open requests are answered.
  void drain();
  // Disconnects at once, without an error message.
  void cut_off(Rejection reason, std::string_view detail);
  void sweep(std::uint64_t now_us);
  void users_changed();

  [[nodiscard]] std::uint32_t serial() const { return serial_; }
  [[nodiscard]] bool gone() const { return state_ == State::gone; }
  [[nodiscard]] std::size_t in_flight() const { return in_flight_.size() - answered_; }
  // The size of the session's buffers. `held_noted` is the part that the listener's total includes.
  [[nodiscard]] std::size_t held() const {
    return connection_->unsent() + reader_.buffered() + (tunnel_ ? tunnel_->bytes() : 0);
  }
  std::size_t held_noted = 0;

  void received(std::string_view bytes) override;
  void ended() override;
  void broken() override;
  void sent_all() override { go_on(); }
  void abandoned() override { cut_off(Rejection::abandoned, abandoned_text); }
  [[nodiscard]] bool serves_client() const override { return true; }

 private:
  enum class State : std::uint8_t {
    greeting,  // waits for the ClientHello
    login,     // waits for the check of the password
    open,
    draining,  // accepts no more requests, answers the open ones
    leaving,   // has written its last message
    gone
  };

  void decode();
  void decode_all();
  void go_on();
  void resume_tunnel();
  [[nodiscard]] bool has_much_unread() const;
  [[nodiscard]] bool awaits_disk() const;
  [[nodiscard]] bool reads_nothing(std::uint64_t now_us);
  void on_message(wire::ClientMessage message, std::size_t bytes);
  void on_hello(const wire::ClientHello& hello);
  void log_in(const wire::ClientHello& hello);
  void logged_in(const resp::Logins::Result& result);
  void welcome();
  void audit(const wire::Request& request);
  void on_request(wire::Request request, std::size_t bytes);
  // Returns the trace that the writes of the request carry; empty if it is not recorded.
  [[nodiscard]] std::string begin_trace(const wire::Request& request);
  void end_trace(std::uint32_t number, const wire::Response& response);
  [[nodiscard]] std::optional<wire::Error> why_not_now(const wire::Request& request);
  [[nodiscard]] bool is_paused(const wire::Request& request) const;
  [[nodiscard]] bool is_too_late(const wire::Request& request);
  void leave();
  void leave_when_answered();
  void forget_requests();
  void go();

  ClientListener& listener_;
  std::uint32_t serial_;
  std::unique_ptr<Connection> connection_;
  wire::FrameReader reader_{wire::max_client_hello_body};
  State state_ = State::greeting;
  std::shared_ptr<const resp::User> user_;  // null if the listener has no users
  bool has_all_rights_ = true;
  bool is_provisional_ = false;  // see Users::is_provisional
  bool throttled_ = false;       // by its requests, its unread replies, the disk or a full tick
  bool has_refused_ = false;     // requests that came too late; their errors are not flushed yet
  bool lingers_ = false;         // included in the listener's lingering_
  bool begins_as_tls_ = false;
  bool has_restored_ = false;
  bool has_read_log_ = false;
  std::uint64_t since_us_;     // time of the connection; in `leaving`, time of the last message
  std::uint64_t read_us_ = 0;  // when the client last read, or had little to read
  std::size_t unsent_at_sweep_ = 0;
  // The lower 32 bits of request ids, ascending but for overflow. The entries before index
  // `answered_` are answered.
  std::vector<std::uint32_t> in_flight_;
  std::size_t answered_ = 0;
  std::uint32_t last_request_ = 0;
  struct Traced {
    std::uint32_t number = 0;  // as in in_flight_
    std::string_view name;
    std::unique_ptr<resp::TracedRequest> request;
  };
  std::vector<Traced> traced_;
  resp::LoadShedder::Client load_;
  std::unique_ptr<RedisTunnel> tunnel_;  // null before the first `pipeline`
};

}  // namespace starling::net
