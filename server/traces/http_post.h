// Sends data to a foreign HTTP server, such as a collector of traces.
#pragma once

#include <atomic>
#include <chrono>
#include <memory>
#include <string>
#include <string_view>

#include <curl/curl.h>

#include "common/error.h"
#include "server/config/url.h"

namespace starling::http {

struct PostAnswer {
  unsigned status = 0;                  // 200
  std::string body;                     // its first 64 KiB at most
  std::chrono::seconds retry_after{0};  // 0 without that header
};

// Keeps its connection open between two requests, and uses no proxy. With https the server needs a
// certificate for its name, of a CA that the system, $SSL_CERT_FILE or $SSL_CERT_DIR has.
// Runs on: one thread, which may block; `cancel` on any.
class HttpPost {
 public:
  HttpPost(const Url& url, const std::string& content_type);

  // The error is the second half of a sentence about the server: "does not answer in time".
  [[nodiscard]] Expected<PostAnswer> send(std::string_view body, std::chrono::milliseconds timeout);
  // Ends a running `send` within a second, and all later ones at once.
  void cancel() { cancelled_ = true; }

 private:
  std::atomic<bool> cancelled_ = false;
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers_;
  std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_;
};

}  // namespace starling::http
