#include "server/rest/reply_json.h"

#include <algorithm>
#include <limits>
#include <vector>

#include "common/text/base64.h"
#include "common/text/json_writer.h"
#include "common/text/utf8.h"
#include "wire/resp/reply_token.h"

namespace starling::rest {
namespace {

// Works in slices, because escapes can make a large value six times as long.
void append_json_text(std::string& out, std::string_view bytes, std::size_t max_bytes) {
  constexpr std::size_t slice_bytes = 64 << 10;
  out += '"';
  while (!bytes.empty() && out.size() <= max_bytes) {
    std::size_t valid = 0;
    while (valid < slice_bytes) {
      const std::size_t size = first_utf8_character(bytes.substr(valid)).size;
      if (size == 0) {
        break;
      }
      valid += size;
    }
    if (valid == 0) {
      out += "\uFFFD";
    } else {
      const std::string quoted = JsonWriter().value(bytes.substr(0, valid)).take();
      out.append(quoted, 1, quoted.size() - 2);
    }
    bytes.remove_prefix(std::max<std::size_t>(valid, 1));
  }
  out += '"';
}

void append_json_string(std::string& out, std::string_view bytes, Encoding encoding,
                        std::size_t max_bytes) {
  if (encoding == Encoding::base64) {
    out.append("\"").append(to_base64(bytes)).append("\"");
  } else if (encoding == Encoding::lossless && !is_utf8(bytes)) {
    out.append(R"({"b64":")").append(to_base64(bytes)).append("\"}");
  } else {
    append_json_text(out, bytes, max_bytes);
  }
}

// Of an array that has elements, appends only the opening bracket.
void append_json_token(std::string& out, const resp::ReplyToken& token, Encoding encoding,
                       std::size_t max_bytes) {
  using enum resp::ReplyToken::Type;
  if (token.type == array) {
    out += token.number == 0 ? "[]" : "[";
  } else if (token.type == integer) {
    out += std::to_string(token.number);
  } else if (token.type == nil) {
    out += "null";
  } else if (token.type == error) {
    out += R"({"error":)";
    append_json_text(out, token.text, max_bytes);
    out += '}';
  } else {
    append_json_string(out, token.text, encoding, max_bytes);
  }
}

}  // namespace

// Uses no recursion, because a script chooses the depth of its reply.
bool append_reply(std::string& out, std::string_view& replies, Encoding encoding,
                  std::size_t max_bytes) {
  const auto put = [&](char c) { out.append(out.size() <= max_bytes ? 1 : 0, c); };
  std::vector<std::int64_t> missing;  // elements of each open array
  do {
    const auto token = resp::take_token(replies);
    if (!token) {
      return false;
    }
    if (out.size() <= max_bytes) {
      append_json_token(out, *token, encoding, max_bytes);
    }
    if (token->type == resp::ReplyToken::Type::array && token->number > 0) {
      missing.push_back(token->number);
      continue;
    }
    while (!missing.empty() && --missing.back() == 0) {
      missing.pop_back();
      put(']');
    }
    if (!missing.empty()) {
      put(',');
    }
  } while (!missing.empty());
  return true;
}

std::string error_json(std::string_view message) {
  std::string json;
  append_json_token(json, {resp::ReplyToken::Type::error, message}, Encoding::text,
                    std::numeric_limits<std::size_t>::max());
  return json;
}

std::string_view error_in(std::string_view replies) {
  return replies.starts_with('-') ? replies.substr(1, replies.find("\r\n") - 1) : "";
}

}  // namespace starling::rest
