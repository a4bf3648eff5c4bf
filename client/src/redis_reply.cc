#include <array>
#include <charconv>
#include <cstddef>
#include <string_view>
#include <system_error>
#include <utility>

#include <starling/redis_reply.h>

namespace starling {
namespace {

Error another_shape() {
  return {ErrorCode::protocol, "the node's answer has another shape than this command promises"};
}

// Parses RESP2. Every function returns false if the bytes are no reply.
class Parser {
 public:
  explicit Parser(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool at_end() const { return rest_.empty(); }

  bool read(RedisReply& out, int depth = 0) {
    constexpr int deepest = 16;
    const char type = rest_.empty() ? '\0' : rest_.front();
    std::string_view line;
    if (depth > deepest || !take_line(line)) {
      return false;
    }
    if (type == '+') {
      out.value = std::string(line);
      return true;
    }
    std::int64_t number = 0;
    const auto [end, error] = std::from_chars(line.data(), line.data() + line.size(), number);
    if (error != std::errc{} || end != line.data() + line.size()) {
      return false;
    }
    if (type == ':') {
      out.value = number;
      return true;
    }
    if (type != '$' && type != '*') {
      return false;
    }
    if (number == -1) {
      return true;  // nil
    }
    // Each part of a list takes at least four bytes.
    if (number < 0 || static_cast<std::size_t>(number) > rest_.size()) {
      return false;
    }
    return type == '$' ? read_text(out, static_cast<std::size_t>(number))
                       : read_list(out, static_cast<std::size_t>(number), depth);
  }

 private:
  // The rest of the line behind its first byte.
  bool take_line(std::string_view& line) {
    const std::size_t end = rest_.find("\r\n");
    if (end == std::string_view::npos || end == 0) {
      return false;
    }
    line = rest_.substr(1, end - 1);
    rest_.remove_prefix(end + 2);
    return true;
  }

  bool read_text(RedisReply& out, std::size_t size) {
    if (rest_.size() < size + 2 || rest_.substr(size, 2) != "\r\n") {
      return false;
    }
    out.value = std::string(rest_.substr(0, size));
    rest_.remove_prefix(size + 2);
    return true;
  }

  bool read_list(RedisReply& out, std::size_t parts, int depth) {
    std::vector<RedisReply> list;
    for (std::size_t i = 0; i < parts; ++i) {
      if (!read(list.emplace_back(), depth + 1)) {
        return false;
      }
    }
    out.value = std::move(list);
    return true;
  }

  std::string_view rest_;
};

template <typename T>
Result<T> take(RedisReply& reply) {
  if (auto* found = std::get_if<T>(&reply.value)) {
    return std::move(*found);
  }
  return std::unexpected(another_shape());
}

template <typename T>
Result<std::optional<T>> optional(RedisReply reply) {
  if (reply.is_nil()) {
    return std::optional<T>{};
  }
  auto value = convert_reply<T>(std::move(reply));
  if (!value) {
    return std::unexpected(std::move(value.error()));
  }
  return std::optional(std::move(*value));
}

}  // namespace

std::string score_text(double value) {
  std::array<char, 32> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), value);
  return {digits.data(), written.ptr};
}

Result<RedisReply> parse_redis_reply(const Value& value) {
  const auto* bytes = std::get_if<std::string>(&value);
  RedisReply reply;
  if (bytes != nullptr) {
    Parser parser(*bytes);
    if (parser.read(reply) && parser.at_end()) {
      return reply;
    }
  }
  return std::unexpected(another_shape());
}

template <>
Result<RedisReply> convert_reply<RedisReply>(RedisReply reply) {
  return reply;
}

template <>  // NOLINTNEXTLINE(performance-unnecessary-value-param): as in the other specializations
Result<void> convert_reply<void>(RedisReply /*reply*/) {
  return {};
}

template <>
Result<std::int64_t> convert_reply<std::int64_t>(RedisReply reply) {
  return take<std::int64_t>(reply);
}

template <>
Result<bool> convert_reply<bool>(RedisReply reply) {
  const auto number = take<std::int64_t>(reply);
  if (!number) {
    return std::unexpected(number.error());
  }
  return *number != 0;
}

template <>
Result<double> convert_reply<double>(RedisReply reply) {
  const auto text = take<std::string>(reply);
  if (!text) {
    return std::unexpected(text.error());
  }
  double number = 0;
  const auto [end, error] = std::from_chars(text->data(), text->data() + text->size(), number);
  if (error != std::errc{} || end != text->data() + text->size()) {
    return std::unexpected(another_shape());
  }
  return number;
}

template <>
Result<std::optional<std::int64_t>> convert_reply<std::optional<std::int64_t>>(RedisReply reply) {
  return optional<std::int64_t>(std::move(reply));
}

template <>
Result<std::optional<double>> convert_reply<std::optional<double>>(RedisReply reply) {
  return optional<double>(std::move(reply));
}

template <>
Result<std::optional<std::string>> convert_reply<std::optional<std::string>>(RedisReply reply) {
  if (reply.is_nil()) {
    return std::optional<std::string>{};
  }
  auto text = take<std::string>(reply);
  if (!text) {
    return std::unexpected(std::move(text.error()));
  }
  return std::optional(std::move(*text));
}

template <>
Result<std::vector<std::string>> convert_reply<std::vector<std::string>>(RedisReply reply) {
  std::vector<std::string> texts;
  auto list = take<std::vector<RedisReply>>(reply);
  if (!list) {
    return std::unexpected(std::move(list.error()));
  }
  for (RedisReply& part : *list) {
    auto text = take<std::string>(part);
    if (!text) {
      return std::unexpected(std::move(text.error()));
    }
    texts.push_back(std::move(*text));
  }
  return texts;
}

template <>
Result<std::vector<ScoredMember>> convert_reply<std::vector<ScoredMember>>(RedisReply reply) {
  std::vector<ScoredMember> members;
  auto list = take<std::vector<RedisReply>>(reply);
  if (!list) {
    return std::unexpected(std::move(list.error()));
  }
  if (list->size() % 2 != 0) {
    return std::unexpected(another_shape());
  }
  for (std::size_t i = 0; i < list->size(); i += 2) {
    auto member = take<std::string>((*list)[i]);
    const auto score = convert_reply<double>(std::move((*list)[i + 1]));
    if (!member || !score) {
      return std::unexpected(another_shape());
    }
    members.push_back({std::move(*member), *score});
  }
  return members;
}

template <>
Result<std::optional<std::chrono::milliseconds>>
convert_reply<std::optional<std::chrono::milliseconds>>(RedisReply reply) {
  const auto left = take<std::int64_t>(reply);
  if (!left) {
    return std::unexpected(left.error());
  }
  return *left < 0 ? std::nullopt : std::optional(std::chrono::milliseconds(*left));
}

}  // namespace starling
