#include "server/resp/values/stream_ids.h"

#include <cerrno>
#include <cstdlib>
#include <limits>
#include <string>

#include "crdt/types/string.h"

namespace starling::resp {
namespace {

constexpr std::uint64_t greatest = std::numeric_limits<std::uint64_t>::max();

void invalid_id(const Call& call) {
  call.reply.error("ERR Invalid stream ID specified as stream command argument");
}

// Redis reads a number as an integer of its own first, and then by strtoull, which takes spaces in
// front, signs and leading zeros.
std::optional<std::uint64_t> number(const std::string& text) {
  if (const auto integer = parse_integer(text)) {
    return *integer < 0 ? std::nullopt : std::optional(static_cast<std::uint64_t>(*integer));
  }
  errno = 0;
  char* end = nullptr;
  const unsigned long long value = std::strtoull(text.c_str(), &end, 10);
  return errno != 0 || text.empty() || *end != '\0' ? std::nullopt
                                                    : std::optional<std::uint64_t>(value);
}

struct Parts {
  std::string ms;
  std::optional<std::string> seq;
};

// nullopt if the text is too long. It ends at a zero byte, as in Redis.
std::optional<Parts> parts_of(std::string_view text) {
  constexpr std::size_t longest = 127;
  if (text.size() > longest) {
    return std::nullopt;
  }
  text = text.substr(0, text.find('\0'));
  const std::size_t dash = text.find('-');
  return dash == std::string_view::npos
             ? Parts{std::string(text), std::nullopt}
             : Parts{std::string(text.substr(0, dash)), std::string(text.substr(dash + 1))};
}

std::optional<StreamId> id_of(const Parts& parts, std::uint64_t missing_seq) {
  const auto ms = number(parts.ms);
  const auto seq = parts.seq ? number(*parts.seq) : std::optional(missing_seq);
  return ms && seq ? std::optional(StreamId{*ms, *seq}) : std::nullopt;
}

// `exclusive` says whether the text began with "(".
std::optional<StreamId> end_of_range(const Call& call, std::size_t argument,
                                     std::uint64_t missing_seq, bool& exclusive) {
  std::string_view text = call[argument];
  exclusive = text.size() > 1 && text[0] == '(';
  if (!exclusive && (text == "-" || text == "+")) {
    return text == "-" ? StreamId{} : last_stream_id;
  }
  const auto id = given_stream_id(text.substr(exclusive ? 1 : 0), missing_seq);
  if (!id) {
    invalid_id(call);
  }
  return id;
}

}  // namespace

std::optional<StreamId> given_stream_id(std::string_view text, std::uint64_t missing_seq) {
  const auto parts = parts_of(text);
  return parts ? id_of(*parts, missing_seq) : std::nullopt;
}

std::optional<StreamId> stream_id_at(const Call& call, std::size_t argument,
                                     std::uint64_t missing_seq) {
  const auto id = given_stream_id(call[argument], missing_seq);
  if (!id) {
    invalid_id(call);
  }
  return id;
}

std::optional<IdToAdd> id_to_add(const Call& call, std::size_t argument) {
  auto parts = parts_of(call[argument]);
  const bool has_seq = !parts || parts->seq != "*";
  if (!has_seq) {
    parts->seq.reset();
  }
  const auto id = parts ? id_of(*parts, 0) : std::nullopt;
  if (!id) {
    invalid_id(call);
    return std::nullopt;
  }
  return IdToAdd{*id, has_seq};
}

std::optional<StreamId> range_begin(const Call& call, std::size_t argument) {
  bool exclusive = false;
  auto first = end_of_range(call, argument, 0, exclusive);
  if (first && exclusive) {
    first = next_stream_id(*first);
    if (!first) {
      call.reply.error("ERR invalid start ID for the interval");
    }
  }
  return first;
}

std::optional<StreamRange> stream_range(const Call& call, std::size_t first, std::size_t last) {
  const auto begin = range_begin(call, first);
  if (!begin) {
    return std::nullopt;
  }
  bool exclusive = false;
  auto end = end_of_range(call, last, greatest, exclusive);
  if (end && exclusive) {
    end = previous_stream_id(*end);
    if (!end) {
      call.reply.error("ERR invalid end ID for the interval");
    }
  }
  return end ? std::optional(StreamRange{*begin, *end}) : std::nullopt;
}

}  // namespace starling::resp
