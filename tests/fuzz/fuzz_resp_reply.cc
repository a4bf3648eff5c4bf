// Parses replies at once and in pieces. Both ways must give the same replies.
#include <vector>

#include "tests/fuzz/fuzz.h"
#include "wire/resp/reply_parser.h"

namespace {

using namespace starling::resp;

std::vector<Reply> parse_in_pieces(std::string_view stream, std::size_t piece) {
  ReplyParser parser;
  std::vector<Reply> replies;
  std::string buffer;
  for (std::size_t at = 0; at < stream.size(); at += piece) {
    std::string_view input = buffer.append(stream.substr(at, piece));
    auto reply = parser.parse(input);
    for (; reply; reply = parser.parse(input)) {
      replies.push_back(*reply);
    }
    if (reply.error() == ReplyError::malformed) {
      break;
    }
    buffer.erase(0, buffer.size() - input.size());
  }
  return replies;
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  // The limit holds only for a line that has not ended yet.
  const auto stream = starling::fuzz::as_bytes(data, size).substr(0, ReplyToken::max_line_bytes);
  starling::fuzz::require(parse_in_pieces(stream, 3) == parse_in_pieces(stream, size));
  return 0;
}
