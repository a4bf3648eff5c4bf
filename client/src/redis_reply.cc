#include <array>
#include <charconv>
#include <cstddef>
#include <string_view>
#include <system_error>
#include <tuple>
#include <utility>

#include <starling/redis_reply.h>

#include "client/src/pipelines.h"
#include "common/try.h"
#include "wire/resp/reply_token.h"

namespace starling {
namespace {

Error another_shape() {
  return {ErrorCode::protocol, "the node's reply has an unexpected type for this command"};
}

// Removes one RESP2 reply from `input`. False if there is none.
bool take_reply(std::string_view& input, RedisReply& out, int depth = 0) {
  using Type = resp::ReplyToken::Type;
  constexpr int max_depth = 16;
  const auto token = resp::take_token(input);
  if (!token || depth > max_depth) {
    return false;
  }
  switch (token->type) {
    case Type::status:
    case Type::error:  // within the reply of a script
    case Type::bulk:
      out.value = std::string(token->text);
      return true;
    case Type::integer:
      out.value = token->number;
      return true;
    case Type::array:
      for (auto& list = out.value.emplace<std::vector<RedisReply>>();
           std::ssize(list) < token->number;) {
        if (!take_reply(input, list.emplace_back(), depth + 1)) {
          return false;
        }
      }
      return true;
    default:
      return token->type == Type::nil;
  }
}

// The first word of an error reply is a part of the Redis protocol.
Error error_of_reply(std::string_view text) {
  using enum ErrorCode;
  constexpr std::tuple<std::string_view, ErrorCode, ErrorReason> known[] = {
      {"BEHIND", behind, ErrorReason::none},
      {"BUSY", busy, ErrorReason::none},
      {"CLUSTERDOWN", not_ready, ErrorReason::none},
      {"EXPIRED", behind, ErrorReason::cursor_expired},
      {"FOREIGN", bad_request, ErrorReason::foreign_cursor},
      {"LOADING", not_ready, ErrorReason::none},
      {"MOVED", not_ready, ErrorReason::moved},
      {"NOPERM", refused, ErrorReason::none},
      {"OOM", no_space, ErrorReason::none},
      {"TRYAGAIN", busy, ErrorReason::none},
      {"WRONGTYPE", wrong_type, ErrorReason::none}};
  for (const auto& [word, code, reason] : known) {
    if (text.substr(0, text.find(' ')) == word) {
      return {code, std::string(text), false, reason};
    }
  }
  return {bad_request, std::string(text)};
}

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
  auto value = TRY(convert_reply<T>(std::move(reply)));
  return std::optional(std::move(value));
}

}  // namespace

std::string score_text(double value) {
  std::array<char, 32> digits{};
  const auto written = std::to_chars(digits.data(), digits.data() + digits.size(), value);
  return {digits.data(), written.ptr};
}

std::optional<Error> leading_error(std::string_view replies) {
  if (!replies.starts_with('-')) {
    return std::nullopt;
  }
  const auto token = resp::take_token(replies);
  return token ? error_of_reply(token->text) : another_shape();
}

Result<RedisReplies> parse_redis_replies(const Value& value) {
  const auto* const bytes = std::get_if<std::string>(&value);
  if (bytes == nullptr) {
    return std::unexpected(another_shape());
  }
  RedisReplies replies;
  for (std::string_view input = *bytes; !input.empty();) {
    const bool is_error = input.starts_with('-');
    if (const auto error = is_error ? resp::take_token(input) : resp::ReplyToken();
        error && is_error) {
      replies.emplace_back(std::unexpected(error_of_reply(error->text)));
    } else if (is_error || !take_reply(input, *replies.emplace_back())) {
      return std::unexpected(another_shape());
    }
  }
  return replies;
}

Result<RedisReply> parse_redis_reply(const Value& value) {
  auto replies = parse_redis_replies(value);
  if (!replies || replies->size() != 1) {
    return std::unexpected(another_shape());
  }
  return std::move(replies->front());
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
  if (reply.is_nil() || reply.text() == "OK") {  // of a write with a condition
    return !reply.is_nil();
  }
  const auto number = TRY(take<std::int64_t>(reply));
  return number != 0;
}

template <>
Result<double> convert_reply<double>(RedisReply reply) {
  const auto text = TRY(take<std::string>(reply));
  double number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc{} || end != text.data() + text.size()) {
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
  auto text = TRY(take<std::string>(reply));
  return std::optional(std::move(text));
}

template <>
Result<std::vector<std::string>> convert_reply<std::vector<std::string>>(RedisReply reply) {
  std::vector<std::string> texts;
  auto list = TRY(take<std::vector<RedisReply>>(reply));
  for (RedisReply& part : list) {
    auto text = TRY(take<std::string>(part));
    texts.push_back(std::move(text));
  }
  return texts;
}

template <>
Result<std::vector<ScoredMember>> convert_reply<std::vector<ScoredMember>>(RedisReply reply) {
  std::vector<ScoredMember> members;
  auto list = TRY(take<std::vector<RedisReply>>(reply));
  if (list.size() % 2 != 0) {
    return std::unexpected(another_shape());
  }
  for (std::size_t i = 0; i < list.size(); i += 2) {
    auto member = take<std::string>(list[i]);
    const auto score = convert_reply<double>(std::move(list[i + 1]));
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
  const auto left = TRY(take<std::int64_t>(reply));
  return left < 0 ? std::nullopt : std::optional(std::chrono::milliseconds(left));
}

}  // namespace starling
