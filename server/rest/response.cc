#include "server/rest/response.h"

namespace starling::rest {
namespace {

// With the headers that this status requires.
std::string_view status_lines(int status) {
  switch (status) {
    case 200:
      return "200 OK";
    case 204:
      return "204 No Content";
    case 401:
      return "401 Unauthorized\r\nWWW-Authenticate: Bearer";
    case 403:
      return "403 Forbidden";
    case 405:
      return "405 Method Not Allowed\r\nAllow: GET, POST, PUT, OPTIONS";
    case 408:
      return "408 Request Timeout";
    case 413:
      return "413 Content Too Large";
    case 431:
      return "431 Request Header Fields Too Large";
    case 503:
      return "503 Service Unavailable";
    default:
      return "400 Bad Request";
  }
}

}  // namespace

std::string to_text(const ResponseHeader& header) {
  constexpr std::size_t usual_bytes = 512;  // with a small body
  std::string text;
  text.reserve(usual_bytes);
  const auto line = [&](std::string_view start, std::string_view value) {
    if (!value.empty()) {
      text.append(start).append(value).append("\r\n");
    }
  };
  line("HTTP/1.1 ", status_lines(header.status));
  if (header.content == ResponseHeader::Content::preflight) {
    text += "Access-Control-Allow-Methods: GET, POST, PUT\r\nAccess-Control-Max-Age: 7200\r\n";
    line("Access-Control-Allow-Headers: ", header.allowed_headers);
  } else if (header.content == ResponseHeader::Content::events) {
    text += "Content-Type: text/event-stream\r\n";
  } else {
    text += "Content-Type: application/json\r\n";
    line("Content-Length: ", std::to_string(header.length));
  }
  text += "Cache-Control: no-store\r\nX-Content-Type-Options: nosniff\r\n";
  line("Upstash-Sync-Token: ", header.sync_token);
  if (!header.allowed_origin.empty()) {
    line("Access-Control-Allow-Origin: ", header.allowed_origin);
    text += "Access-Control-Expose-Headers: Upstash-Sync-Token\r\n";
  }
  text += header.keeps_alive ? "\r\n" : "Connection: close\r\n\r\n";
  return text;
}

}  // namespace starling::rest
