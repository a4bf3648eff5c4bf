// Connections that write one key at a time: by SET to kvd, or by a gRPC call of KV.Put to etcd.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "bench/kvbench/servers.h"

namespace starling::bench {

// Has at most one write in flight. Used by one thread.
class WriteConnection {
 public:
  // Throws Failure if the server does not listen.
  explicit WriteConnection(const Server& server);
  ~WriteConnection();
  WriteConnection(const WriteConnection&) = delete;
  WriteConnection& operator=(const WriteConnection&) = delete;

  [[nodiscard]] int socket() const { return socket_; }
  // The key and the value have less than 128 bytes each.
  void send(std::string_view key, std::string_view value);
  // Call it when the socket is readable. Returns whether the write has succeeded, or nothing if its
  // answer is incomplete.
  [[nodiscard]] std::optional<bool> receive();

 private:
  void append_put(std::string_view key, std::string_view value);
  void append_frame(std::uint8_t type, std::uint8_t flags, std::uint32_t stream,
                    std::string_view payload);
  std::optional<bool> parse_frames();
  std::optional<bool> parse_resp();
  void flush();

  bool is_grpc_;
  int socket_;
  std::string input_;
  std::string output_;
  std::uint32_t stream_ = 0;  // of HTTP/2, for the latest write
  bool has_response_ = false;
};

}  // namespace starling::bench
