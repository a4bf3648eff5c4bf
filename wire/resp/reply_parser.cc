#include "wire/resp/reply_parser.h"

#include <utility>

#include "common/try.h"

namespace starling::resp {
namespace {

std::optional<Reply> reply_of(const ReplyToken& token) {
  using Type = ReplyToken::Type;
  switch (token.type) {
    case Type::nil:
      return Reply{};
    case Type::status:
    case Type::bulk:
      return Reply{.kind = Reply::Kind::text, .text = std::string(token.text)};
    case Type::error:
      return Reply{.kind = Reply::Kind::error, .text = std::string(token.text)};
    case Type::integer:
      return Reply{.kind = Reply::Kind::integer, .integer = token.number};
    case Type::array:
      return Reply{.kind = Reply::Kind::list};
    default:
      return std::nullopt;
  }
}

}  // namespace

std::expected<Reply, ReplyError> ReplyParser::parse(std::string_view& input) {
  while (true) {
    const auto token = TRY(take_token(input));
    auto value = reply_of(token);
    const bool opens_list = token.type == ReplyToken::Type::array && token.number > 0;
    if (!value || (opens_list && (open_.size() == max_depth || token.number > max_parts))) {
      return std::unexpected(ReplyError::malformed);
    }
    if (opens_list) {
      open_.push_back({.reply = std::move(*value), .missing = token.number});
    } else if (auto whole = add(std::move(*value))) {
      return std::move(*whole);
    }
  }
}

std::optional<Reply> ReplyParser::add(Reply value) {
  for (; !open_.empty(); open_.pop_back()) {
    OpenList& list = open_.back();
    list.reply.parts.push_back(std::move(value));
    if (--list.missing > 0) {
      return std::nullopt;
    }
    value = std::move(list.reply);
  }
  return value;
}

}  // namespace starling::resp
