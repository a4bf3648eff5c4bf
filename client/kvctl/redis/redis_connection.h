// A blocking connection to a Redis server, with pipelining.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/redis/redis_error.h"
#include "client/kvctl/redis/redis_url.h"
#include "common/tls/channel.h"
#include "wire/resp/reply_parser.h"

namespace starling::migration {

struct RedisServer {
  RedisUrl url;
  // For TLS: files in PEM form. Without a CA, those that the system trusts count.
  std::string authority{};
  std::string certificate{};
  std::string key{};
  bool checks_hostname = true;  // false: any certificate of the CA will do
};

using RedisReply = resp::Reply;

// Only one thread may use a connection. After a connection error all further calls fail.
class RedisConnection {
 public:
  // Connects and logs in. The error says what the server wants, such as TLS or a user.
  static RedisResult<RedisConnection> open(const RedisServer& server,
                                           std::chrono::milliseconds timeout);
  RedisConnection(RedisConnection&& other) noexcept;
  RedisConnection& operator=(RedisConnection&&) = delete;
  ~RedisConnection();

  // Adds a command to the pipeline. It is sent by the next `read`, or when the buffer is large. The
  // server buffers the replies until they are read, so limit the number of open commands.
  void ask(const std::vector<std::string_view>& words);
  // Returns the reply to the oldest open command. An error reply of the server is returned as a
  // reply, not as an error.
  [[nodiscard]] RedisResult<RedisReply> read();
  // Sends one command and returns its reply. An error reply of the server is returned as an error.
  [[nodiscard]] RedisResult<RedisReply> call(const std::vector<std::string_view>& words);
  // True once the connection is unusable. An error reply of the server does not make it so.
  [[nodiscard]] bool is_broken() const { return !error_.message.empty(); }
  // True if the connection is unusable because a reply did not come in time.
  [[nodiscard]] bool has_timed_out() const;
  // Makes it so, for a stream that has fallen silent. Returns the error.
  RedisError time_out();
  // A signal handler may shut the socket down to end a `read`.
  [[nodiscard]] int descriptor() const { return socket_; }

  // For a stream of replication, whose bytes are no replies. Sends what was asked, waits up to
  // `timeout` and returns the bytes that have arrived, perhaps none.
  [[nodiscard]] RedisResult<std::string> stream(std::chrono::milliseconds timeout);

 private:
  explicit RedisConnection(int socket) : socket_(socket) {}
  // The TLS handshake and the login. The error is a sentence about the server.
  RedisResult<void> greet(const RedisServer& server);
  RedisResult<void> log_in(const RedisUrl& url);
  bool send();
  bool send_encrypted();
  bool send_now(std::string_view left);
  bool receive();

  int socket_;
  std::string out_;
  std::string in_;
  std::size_t at_ = 0;  // read position in `in_`
  RedisError error_;
  std::optional<tls::Channel> channel_;  // if the server speaks TLS
};

}  // namespace starling::migration
