// Simple blocking clients for RESP and HTTP. Benchmarks use them for setup and queries; the load
// comes from resp_load.h.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "wire/resp/reply_parser.h"

namespace starling::bench {

// Appends `word` to a command, which begins with `append_head` and the number of its words.
void append_word(std::string& out, std::string_view word);
void append_head(std::string& out, std::size_t words);
void append_command(std::string& out, const std::vector<std::string_view>& words);

// A connection to a RESP server on the loopback interface. Its functions throw Failure if the
// connection breaks or if no answer comes within two minutes.
class RespConnection {
 public:
  static std::optional<RespConnection> try_open(std::uint16_t port);
  static RespConnection open(std::uint16_t port);
  ~RespConnection();
  RespConnection(RespConnection&& other) noexcept;
  RespConnection& operator=(RespConnection&& other) = delete;
  RespConnection(const RespConnection&) = delete;
  RespConnection& operator=(const RespConnection&) = delete;

  resp::Reply ask(const std::vector<std::string_view>& words);
  // The same as `ask`, but throws Failure if the reply is an error.
  resp::Reply must(const std::vector<std::string_view>& words);

 private:
  explicit RespConnection(int socket) : socket_(socket) {}
  resp::Reply read_reply();
  void read_more();

  int socket_ = -1;
  std::string buffer_;  // received, but not parsed yet
};

// Returns a connected socket with TCP_NODELAY, or -1 if no server listens on the port.
[[nodiscard]] int connect_loopback(std::uint16_t port);

// Returns the body of the reply to GET `path`. Throws Failure.
[[nodiscard]] std::string http_body(std::uint16_t port, std::string_view path);

// A field of INFO.
[[nodiscard]] std::optional<std::string> server_info(RespConnection& connection,
                                                     std::string_view name);

// True if the server knows the command, according to COMMAND INFO.
[[nodiscard]] bool has_command(RespConnection& connection, std::string_view name);

}  // namespace starling::bench
