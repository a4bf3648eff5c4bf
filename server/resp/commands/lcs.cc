// LCS: the longest common subsequence of two strings.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "server/resp/commands/families.h"
#include "server/resp/protocol/text.h"

namespace starling::resp {
namespace {

using replica::Object;

struct LcsOptions {
  bool length = false;
  bool indexes = false;
  bool with_lengths = false;
  std::int64_t min_length = 0;
};

std::optional<LcsOptions> lcs_options(const Call& call) {
  LcsOptions options;
  for (std::size_t i = 3; i < call.size(); ++i) {
    if (is_word(call[i], "LEN")) {
      options.length = true;
    } else if (is_word(call[i], "IDX")) {
      options.indexes = true;
    } else if (is_word(call[i], "WITHMATCHLEN")) {
      options.with_lengths = true;
    } else if (is_word(call[i], "MINMATCHLEN") && i + 1 < call.size()) {
      const auto min_length = call.integer(++i);
      if (!min_length) {
        return std::nullopt;
      }
      options.min_length = std::max<std::int64_t>(*min_length, 0);
    } else {
      call.syntax_error();
      return std::nullopt;
    }
  }
  if (options.length && options.indexes) {
    call.reply.error("ERR If you want both the length and indexes, please just use IDX.");
    return std::nullopt;
  }
  return options;
}

// Fills the table of lengths for all pairs of prefixes (Wagner & Fischer) and reads one longest
// subsequence from its end. Of several, it finds the same as Redis.
class LongestCommon {
 public:
  struct Match {
    std::size_t a_first, a_last, b_first, b_last;
    [[nodiscard]] std::size_t size() const { return a_last - a_first + 1; }
  };

  LongestCommon(std::string_view a, std::string_view b)
      : a_(a), b_(b), lengths_((a.size() + 1) * (b.size() + 1)) {
    for (std::size_t i = 1; i <= a.size(); ++i) {
      for (std::size_t j = 1; j <= b.size(); ++j) {
        at(i, j) = a[i - 1] == b[j - 1] ? static_cast<std::uint16_t>(at(i - 1, j - 1) + 1)
                                        : std::max(at(i - 1, j), at(i, j - 1));
      }
    }
  }

  [[nodiscard]] std::size_t length() const { return at(a_.size(), b_.size()); }

  // The runs of equal characters, the last one first.
  [[nodiscard]] std::vector<Match> matches() const {
    std::vector<Match> matches;
    std::size_t i = a_.size();
    std::size_t j = b_.size();
    bool open = false;  // the last run may still grow to the left
    while (i > 0 && j > 0) {
      if (a_[i - 1] == b_[j - 1]) {
        --i;
        --j;
        if (open && matches.back().a_first == i + 1 && matches.back().b_first == j + 1) {
          matches.back().a_first = i;
          matches.back().b_first = j;
        } else {
          matches.push_back({i, i, j, j});
          open = true;
        }
      } else {
        at(i - 1, j) > at(i, j - 1) ? --i : --j;
        open = false;
      }
    }
    return matches;
  }

 private:
  [[nodiscard]] std::uint16_t& at(std::size_t i, std::size_t j) {
    return lengths_[i * (b_.size() + 1) + j];
  }
  [[nodiscard]] std::uint16_t at(std::size_t i, std::size_t j) const {
    return lengths_[i * (b_.size() + 1) + j];
  }

  std::string_view a_;
  std::string_view b_;
  std::vector<std::uint16_t> lengths_;  // the shorter string has at most 4,096 bytes
};

void lcs(Call& call) {
  constexpr std::size_t max_pairs = 16u
                                    << 20;  // takes about 50 ms, in which no other client is served
  const Object first = call.object(call[1]);
  const Object second = call.object(call[2]);
  if (!reads_as_string(first) || !reads_as_string(second)) {
    call.reply.error("ERR The specified keys must contain string values");
    return;
  }
  const auto options = lcs_options(call);
  if (!options) {
    return;
  }
  const std::string a = text_of(first);
  const std::string b = text_of(second);
  if (a.size() >= max_pairs || b.size() >= max_pairs ||
      (a.size() + 1) * (b.size() + 1) > max_pairs) {
    call.reply.error("ERR the strings are too long for LCS: the product of their lengths may be " +
                     std::to_string(max_pairs));
    return;
  }
  if (!call.tx->charge((a.size() + 1) * (b.size() + 1) * sizeof(std::uint16_t))) {
    return;
  }
  const LongestCommon common(a, b);
  if (options->length) {
    call.reply.integer(static_cast<std::int64_t>(common.length()));
    return;
  }
  auto matches = common.matches();
  if (!options->indexes) {
    std::string text;
    for (auto match = matches.rbegin(); match != matches.rend(); ++match) {
      text.append(a, match->a_first, match->size());
    }
    call.reply.bulk(text);
    return;
  }
  std::erase_if(matches, [&](const LongestCommon::Match& match) {
    return match.size() < static_cast<std::size_t>(options->min_length);
  });
  call.reply.map(2);
  call.reply.bulk("matches");
  call.reply.array(matches.size());
  for (const LongestCommon::Match& match : matches) {
    call.reply.array(options->with_lengths ? 3 : 2);
    call.reply.array(2);
    call.reply.integer(static_cast<std::int64_t>(match.a_first));
    call.reply.integer(static_cast<std::int64_t>(match.a_last));
    call.reply.array(2);
    call.reply.integer(static_cast<std::int64_t>(match.b_first));
    call.reply.integer(static_cast<std::int64_t>(match.b_last));
    if (options->with_lengths) {
      call.reply.integer(static_cast<std::int64_t>(match.size()));
    }
  }
  call.reply.bulk("len");
  call.reply.integer(static_cast<std::int64_t>(common.length()));
}

}  // namespace

CommandRows lcs_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"lcs", lcs, -3, readonly | on_data, key_range(1, 2, 1, "RO access"),
     Group::string, "7.0.0", ReplyShape::mixed,
     "key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]",
     "The longest common subsequence of two values", "O(N*M) for the bytes of the two values"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
