// Sends data to an HTTP server of somebody else, such as a collector of traces.
#pragma once

#include <chrono>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

#include "server/config/url.h"

namespace starling::http {

struct PostAnswer {
  unsigned status = 0;                  // 200
  std::string body;                     // empty if the server did not say how long it is
  std::chrono::seconds retry_after{0};  // as the server wishes; 0: it said nothing
};

// A client of HTTP/1.1 that keeps its connection open between two requests. With https the server
// must have a certificate for its name, of a CA that the system trusts; $SSL_CERT_FILE
// names other ones.
// Runs on: one thread, which may block; `cancel` on any.
class HttpPost {
 public:
  HttpPost(Url url, std::string content_type);
  ~HttpPost();
  HttpPost(const HttpPost&) = delete;
  HttpPost& operator=(const HttpPost&) = delete;

  // The error is the second half of a sentence about the server: "does not answer in time".
  [[nodiscard]] std::expected<PostAnswer, std::string> send(std::string_view body,
                                                            std::chrono::milliseconds timeout);
  // Ends a running `send` and all later ones at once.
  void cancel();

 private:
  struct Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace starling::http
