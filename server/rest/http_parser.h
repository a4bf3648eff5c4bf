// Splits the bytes of a connection into HTTP/1.1 requests.
#pragma once

#include <cstddef>
#include <cstdint>
#include <expected>
#include <memory>
#include <string>
#include <string_view>

namespace starling::rest {

// The parts of a request that the REST protocol uses. A header that is missing is empty.
struct HttpRequest {
  std::string method;
  std::string target;  // "/get/a%20b?x=1"
  std::string authorization;
  std::string origin;
  std::string requested_headers;  // Access-Control-Request-Headers
  std::string forwarded_for;      // all X-Forwarded-For headers, joined by commas
  std::string sync_token;         // Upstash-Sync-Token
  std::string last_event_id;
  bool wants_base64 = false;
  bool expects_continue = false;
  bool keeps_alive = false;
  std::string body;
  friend bool operator==(const HttpRequest&, const HttpRequest&) = default;
};

// An HTTP status, and the text for {"error": …}.
struct Refusal {
  int status = 400;
  std::string message;
};

// The caller owns the bytes. It passes everything that the parser has not consumed yet, which is
// less than `max_header_bytes` while a request is incomplete.
class HttpParser {
 public:
  static constexpr std::size_t max_header_bytes = 16 << 10;
  // The caller is asked before a larger body is read, or one of unknown size.
  static constexpr std::size_t max_small_body_bytes = 64 << 10;

  enum class Progress : std::uint8_t {
    incomplete,   // needs more bytes
    before_body,  // the header is read; the body may be large, or waits for `100 Continue`
    complete,
  };

  explicit HttpParser(std::size_t max_body_bytes);
  ~HttpParser();

  // Removes the consumed bytes from `input`. After a refusal the connection is unusable.
  [[nodiscard]] std::expected<Progress, Refusal> read(std::string_view& input);
  // Valid from the end of the header on. It gets its body when it is complete.
  [[nodiscard]] const HttpRequest& request() const { return request_; }
  [[nodiscard]] bool has_header() const;
  [[nodiscard]] bool is_complete() const;
  [[nodiscard]] std::size_t body_bytes() const;  // read so far
  [[nodiscard]] std::size_t memory_bytes() const;
  void free_body();
  // Forgets the request, and expects the next one.
  void reset();

 private:
  struct Beast;

  [[nodiscard]] std::expected<Progress, Refusal> read_header(std::string_view& input);
  [[nodiscard]] std::expected<Progress, Refusal> read_body(std::string_view& input);
  [[nodiscard]] std::unexpected<Refusal> refuse_large_body() const;
  void copy_header();

  std::size_t max_body_bytes_;
  std::unique_ptr<Beast> beast_;
  HttpRequest request_;
  std::size_t searched_ = 0;  // the header does not end within so many bytes of the input
};

}  // namespace starling::rest
