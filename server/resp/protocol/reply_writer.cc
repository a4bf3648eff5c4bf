#include "server/resp/protocol/reply_writer.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <numeric>
#include <tuple>
#include <utility>
#include <vector>

#include "common/free_buffer.h"
#include "crdt/types/sorted_set.h"
#include "crdt/varint.h"

namespace starling::resp {
namespace {

constexpr std::string_view crlf = "\r\n";

constexpr std::size_t longest_number = 20;  // with its sign
using Digits = std::array<char, longest_number>;

std::string_view digits_of(std::int64_t value, Digits& digits) {
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), value).ptr;
  return {digits.data(), static_cast<std::size_t>(end - digits.data())};
}

constexpr std::size_t longest_number_line = 1 + longest_number + crlf.size();

[[gnu::always_inline]] inline char* write_line(char* to, std::string_view text) {
  to += text.copy(to, text.size());
  return to + crlf.copy(to, crlf.size());
}

// Writes a line such as "$12\r\n". Most numbers are sizes of short values.
[[gnu::always_inline]] inline char* write_number_line(char* to, char type, std::int64_t value) {
  *to++ = type;
  if (value < 0 || value >= 100) {
    return write_line(std::to_chars(to, to + longest_number, value).ptr, {});
  }
  if (value >= 10) {
    *to++ = static_cast<char>('0' + value / 10);
  }
  *to++ = static_cast<char>('0' + value % 10);
  return write_line(to, {});
}

void append_number_line(std::string& out, char type, std::int64_t value) {
  append_at_most(out, longest_number_line,
                 [&](char* to) { return write_number_line(to, type, value); });
}

// A byte of one of the numbers by which parts are sorted.
struct PartDigit {
  std::uint64_t ReplyWriter::Part::* number;
  int shift;

  [[nodiscard]] std::size_t of(const ReplyWriter::Part& part) const {
    return part.*number >> shift & 0xFFU;
  }
};

// The digits in which parts differ, the lowest first.
std::vector<PartDigit> different_digits(std::span<const ReplyWriter::Part> parts) {
  std::vector<PartDigit> digits;
  for (const auto number : {&ReplyWriter::Part::second_order, &ReplyWriter::Part::order}) {
    std::uint64_t differences = 0;
    for (const ReplyWriter::Part& part : parts) {
      differences |= part.*number ^ parts.front().*number;
    }
    for (int shift = 0; shift < 64; shift += 8) {
      if ((differences >> shift & 0xFFU) != 0) {
        digits.push_back({number, shift});
      }
    }
  }
  return digits;
}

// A radix sort. Parts with the same numbers keep their order.
void sort_by_digits(std::span<ReplyWriter::Part> parts, std::span<const PartDigit> digits) {
  std::vector<ReplyWriter::Part> sorted(parts.size());
  std::span<ReplyWriter::Part> from = parts;
  std::span<ReplyWriter::Part> to = sorted;
  for (const PartDigit& digit : digits) {
    std::array<std::size_t, 256> next{};  // where the next part with this digit goes
    for (const ReplyWriter::Part& part : from) {
      ++next[digit.of(part)];
    }
    std::exclusive_scan(next.begin(), next.end(), next.begin(), std::size_t{0});
    for (const ReplyWriter::Part& part : from) {
      to[next[digit.of(part)]++] = part;
    }
    std::swap(from, to);
  }
  if (from.data() != parts.data()) {
    std::ranges::copy(from, parts.begin());
  }
}

// A radix sort of some hundred parts that differ in few digits takes a third of the time of a sort
// by comparison.
void sort_numbered(std::span<ReplyWriter::Part> parts) {
  constexpr std::size_t many_parts = 128;
  constexpr std::size_t few_digits = 6;
  if (parts.size() >= many_parts) {
    if (const auto digits = different_digits(parts); digits.size() <= few_digits) {
      sort_by_digits(parts, digits);
      return;
    }
  }
  std::ranges::sort(parts, {}, [](const ReplyWriter::Part& part) {
    return std::tuple(part.order, part.second_order, part.begin);
  });
}

}  // namespace

std::string number_text(double value) { return format_score(value); }

void ReplyWriter::overflow() {
  if (!std::exchange(overflowed_, true) && on_overflow_) {
    on_overflow_();
  }
}

void ReplyWriter::header(char type, std::size_t count) {
  append_number_line(out_, type, static_cast<std::int64_t>(count));
}

void ReplyWriter::simple(std::string_view text) {
  append_in_place(out_, 1 + text.size() + crlf.size(), [&](char* to) {
    *to = '+';
    write_line(to + 1, text);
  });
}

void ReplyWriter::sort_parts(std::span<Part> parts) {
  const auto numbers = [](const Part& part) { return std::pair(part.order, part.second_order); };
  if (overflowed_ || std::ranges::is_sorted(parts, {}, numbers)) {
    return;
  }
  const std::size_t first = parts.front().begin;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    parts[i].end = i + 1 < parts.size() ? parts[i + 1].begin : out_.size();
  }
  sort_numbered(parts);
  unsorted_.assign(out_, first);
  char* to = out_.data() + first;
  for (const Part& part : parts) {
    to = std::copy_n(unsorted_.data() + (part.begin - first), part.end - part.begin, to);
  }
  constexpr std::size_t small = 4096;
  if (unsorted_.capacity() > small) {
    free_buffer(unsorted_);
  }
}

void ReplyWriter::error(std::string_view text) {
  if (on_error_) {
    on_error_(text);
  }
  out_.push_back('-');
  out_.append(text);
  std::replace_if(
      out_.end() - std::ssize(text), out_.end(), [](char c) { return c == '\r' || c == '\n'; },
      ' ');
  out_.append(crlf);
}

void ReplyWriter::integer(std::int64_t value) { append_number_line(out_, ':', value); }

void ReplyWriter::bulk(std::string_view bytes) {
  if (!fits(bytes.size())) {
    return;
  }
  if (announced_ > 0) {
    make_room(bytes.size());
  }
  append_at_most(out_, longest_number_line + bytes.size() + crlf.size(), [&](char* to) {
    return write_line(write_number_line(to, '$', std::ssize(bytes)), bytes);
  });
}

void ReplyWriter::bulk_integer(std::int64_t value) {
  Digits digits;
  bulk(digits_of(value, digits));
}

void ReplyWriter::nil() { out_.append(protocol_ == Protocol::resp3 ? "_\r\n" : "$-1\r\n"); }

void ReplyWriter::nil_array() { out_.append(protocol_ == Protocol::resp3 ? "_\r\n" : "*-1\r\n"); }

void ReplyWriter::number(double value) { decimal(number_text(value)); }

void ReplyWriter::decimal(std::string_view digits) {
  if (protocol_ == Protocol::resp2) {
    bulk(digits);
    return;
  }
  out_.push_back(',');
  out_.append(digits).append(crlf);
}

void ReplyWriter::boolean(bool value) {
  if (protocol_ == Protocol::resp2) {
    integer(value ? 1 : 0);
  } else {
    out_.append(value ? "#t\r\n" : "#f\r\n");
  }
}

void ReplyWriter::big_number(std::string_view digits) {
  if (protocol_ == Protocol::resp2) {
    bulk(digits);
    return;
  }
  out_.push_back('(');
  out_.append(digits).append(crlf);
}

void ReplyWriter::verbatim(std::string_view text, std::string_view format) {
  if (protocol_ == Protocol::resp2) {
    bulk(text);
    return;
  }
  std::array<char, 3> letters{' ', ' ', ' '};  // Redis sends so many, whatever it was told
  std::ranges::copy(format.substr(0, letters.size()), letters.begin());
  header('=', text.size() + letters.size() + 1);
  out_.append(letters.data(), letters.size()).append(":").append(text).append(crlf);
}

void ReplyWriter::array(std::size_t parts) { aggregate('*', parts, parts); }

void ReplyWriter::map(std::size_t pairs) {
  protocol_ == Protocol::resp2 ? aggregate('*', pairs * 2, pairs * 2)
                               : aggregate('%', pairs, pairs * 2);
}

void ReplyWriter::set(std::size_t parts) {
  aggregate(protocol_ == Protocol::resp2 ? '*' : '~', parts, parts);
}

void ReplyWriter::push(std::size_t parts) {
  aggregate(protocol_ == Protocol::resp2 ? '*' : '>', parts, parts);
}

void ReplyWriter::parts(const ReplyWriter& other) {
  if (other.overflowed_) {
    overflow();
  } else {
    raw(other.out_);
  }
}

void ReplyWriter::raw(std::string_view parts) {
  if (fits(parts.size())) {
    out_.append(parts);
  }
}

void ReplyWriter::aggregate(char type, std::size_t count, std::size_t parts) {
  constexpr std::size_t many = 4096;
  announced_ = parts >= many ? parts : 0;
  header(type, count);
}

// Reserves memory for all parts, as if they were as long as the first one. Growing a large buffer
// step by step would copy it, and other clients would wait for that.
void ReplyWriter::make_room(std::size_t part_bytes) {
  constexpr std::size_t frame = 16;      // $, digits, two line ends; and a margin for longer parts
  constexpr std::size_t max = 64 << 20;  // a larger buffer grows as usual
  const std::size_t each = std::min(part_bytes, max) + frame;
  const std::size_t all = std::min(std::exchange(announced_, 0), max / each) * each;
  out_.reserve(std::min(out_.size() + all, end_));
}

}  // namespace starling::resp
