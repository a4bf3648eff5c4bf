// The only file that includes Boost.Beast, whose headers are slow to compile.
#include "server/rest/http_parser.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <utility>

#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>

#include "common/free_buffer.h"

namespace starling::rest {
namespace {

namespace http = boost::beast::http;

std::unexpected<Refusal> refuse_http(std::string_view why) {
  return std::unexpected(
      Refusal{400, "ERR this is no valid HTTP/1.1 request: " + std::string(why)});
}

// True unless the first line shows another protocol, whose client would wait for an answer.
bool may_be_http(std::string_view start) {
  const std::string_view line = start.substr(0, start.find('\n'));
  return start.empty() || start == "\r" ||
         (start.front() >= 'A' && start.front() <= 'Z' &&
          (line.size() == start.size() || line.ends_with(" HTTP/1.1\r") ||
           line.ends_with(" HTTP/1.0\r")));
}

}  // namespace

struct HttpParser::Beast {
  std::optional<http::request_parser<http::string_body>> parser;  // from the end of the header on
};

HttpParser::HttpParser(std::size_t max_body_bytes)
    : max_body_bytes_(max_body_bytes), beast_(std::make_unique<Beast>()) {}

HttpParser::~HttpParser() = default;

std::expected<HttpParser::Progress, Refusal> HttpParser::read(std::string_view& input) {
  return has_header() ? read_body(input) : read_header(input);
}

// Beast gets the header in one piece, because its own limit holds only for each call.
std::expected<HttpParser::Progress, Refusal> HttpParser::read_header(std::string_view& input) {
  constexpr std::string_view header_end = "\r\n\r\n";
  while (input.starts_with("\r\n")) {  // RFC 9112, section 2.2
    input.remove_prefix(2);
  }
  const std::string_view window = input.substr(0, max_header_bytes);
  if (!may_be_http(window)) {
    return refuse_http("this port is --rest, and the first line is of another protocol");
  }
  const std::size_t end = window.find(header_end, searched_);
  if (end == std::string_view::npos) {
    if (window.size() == max_header_bytes) {
      return std::unexpected(Refusal{
          431, "ERR the URL and the headers have more than 16 KiB; send long values in the body"});
    }
    searched_ = window.size() - std::min(window.size(), header_end.size());
    return Progress::incomplete;
  }
  auto& parser = beast_->parser.emplace();
  parser.header_limit(max_header_bytes);
  parser.body_limit(std::numeric_limits<std::uint64_t>::max());
  boost::beast::error_code error;
  input.remove_prefix(
      parser.put(boost::asio::buffer(window.data(), end + header_end.size()), error));
  if (error) {
    return refuse_http(error.message());
  }
  copy_header();
  // A proxy might take the rest for a body, and Beast for the next request.
  if (!parser.chunked() && parser.get().count(http::field::transfer_encoding) > 0) {
    return refuse_http("the only Transfer-Encoding here is chunked");
  }
  const std::uint64_t length = parser.content_length().value_or(0);
  if (length > max_body_bytes_) {
    return refuse_large_body();
  }
  if (!parser.is_done() &&
      (parser.chunked() || length > max_small_body_bytes || request_.expects_continue)) {
    return Progress::before_body;
  }
  return read_body(input);
}

void HttpParser::copy_header() {
  const auto& message = beast_->parser->get();
  request_.method = message.method_string();
  request_.target = message.target();
  request_.keeps_alive = beast_->parser->keep_alive() && message.version() == 11;
  for (const auto& field : message) {
    using boost::beast::iequals;
    const std::string_view value = field.value();
    if (field.name() == http::field::authorization) {
      request_.authorization = value;
    } else if (field.name() == http::field::origin) {
      request_.origin = value;
    } else if (field.name() == http::field::access_control_request_headers) {
      request_.requested_headers = value;
    } else if (field.name() == http::field::expect) {
      request_.expects_continue = iequals(field.value(), "100-continue");
    } else if (iequals(field.name_string(), "upstash-sync-token")) {
      request_.sync_token = value;
    } else if (iequals(field.name_string(), "upstash-encoding")) {
      request_.wants_base64 = iequals(field.value(), "base64");
    } else if (iequals(field.name_string(), "last-event-id")) {
      request_.last_event_id = value;
    } else if (iequals(field.name_string(), "x-forwarded-for")) {
      request_.forwarded_for.append(request_.forwarded_for.empty() ? "" : ",").append(value);
    }
  }
}

// The window bounds the header of a chunk and the trailers, for which Beast has no limit.
std::expected<HttpParser::Progress, Refusal> HttpParser::read_body(std::string_view& input) {
  auto& parser = *beast_->parser;
  while (!parser.is_done()) {
    const std::string_view window = input.substr(0, max_header_bytes);
    if (window.empty()) {
      return Progress::incomplete;
    }
    boost::beast::error_code error;
    const std::size_t used = parser.put(boost::asio::buffer(window.data(), window.size()), error);
    input.remove_prefix(used);
    if (error == http::error::body_limit || body_bytes() > max_body_bytes_) {
      return refuse_large_body();
    }
    if (error && error != http::error::need_more) {
      return refuse_http(error.message());
    }
    if (error && used == 0) {
      if (window.size() == max_header_bytes) {
        return refuse_http("the header of a chunk is too long");
      }
      return Progress::incomplete;
    }
  }
  request_.body = std::move(parser.get().body());
  return Progress::complete;
}

std::unexpected<Refusal> HttpParser::refuse_large_body() const {
  return std::unexpected(Refusal{413, "ERR the body has more than " +
                                          std::to_string(max_body_bytes_) +
                                          " bytes; send less at a time"});
}

bool HttpParser::has_header() const { return beast_->parser.has_value(); }

bool HttpParser::is_complete() const { return has_header() && beast_->parser->is_done(); }

std::size_t HttpParser::body_bytes() const {
  return has_header() ? beast_->parser->get().body().size() : 0;
}

std::size_t HttpParser::memory_bytes() const {
  return request_.body.capacity() + (has_header() ? beast_->parser->get().body().capacity() : 0);
}

void HttpParser::free_body() { free_buffer(request_.body); }

void HttpParser::reset() {
  beast_->parser.reset();
  free_body();
  request_ = {};
  searched_ = 0;
}

}  // namespace starling::rest
