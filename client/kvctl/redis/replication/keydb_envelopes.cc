#include "client/kvctl/redis/replication/keydb_envelopes.h"

#include <algorithm>
#include <utility>

#include "client/kvctl/redis/replication/command_parser.h"
#include "client/kvctl/redis/stream_ids.h"

namespace starling::migration {
namespace {

// KEYDB.MVCCRESTORE key timestamp deadline payload
Args restore_of_merged_key(Args words) {
  const std::int64_t deadline = integer_in(words[3]);
  const bool expires = deadline >= 0 && deadline != INT64_MAX;
  return {"RESTORE",
          std::move(words[1]),
          std::to_string(expires ? std::max<std::int64_t>(deadline, 1) : 0),
          std::move(words[4]),
          "REPLACE",
          "ABSTTL"};
}

}  // namespace

std::optional<std::vector<Args>> KeyDbEnvelopes::unwrap(const Args& envelope) {
  std::vector<Args> commands;
  if (!unwrap(envelope, 0, commands) || commands.empty()) {
    return std::nullopt;
  }
  return commands;
}

bool KeyDbEnvelopes::advance(const Args& envelope) {
  const std::uint64_t timestamp = envelope.size() > 4 ? leading_number(envelope[4]) : 0;
  std::uint64_t& newest = timestamps_[envelope[1]];
  return timestamp == 0 || std::exchange(newest, std::max(newest, timestamp)) < timestamp;
}

bool KeyDbEnvelopes::unwrap(const Args& envelope, int depth, std::vector<Args>& commands) {
  constexpr int deepest = 64;  // the limit of KeyDB
  if (envelope.size() < 3 || depth > deepest) {
    return false;
  }
  if (envelope.size() > 3) {
    commands.push_back({"SELECT", envelope[3]});
  }
  if (!advance(envelope) && depth > 0) {
    return true;
  }
  CommandParser parser;
  parser.feed(envelope[2]);
  for (auto next = parser.next(); next && *next; next = parser.next()) {
    Args& words = **next;
    if (!is_word(words.front(), "RREPLAY")) {
      // A key that another master has merged may have lost against a newer value at this one.
      const bool has_won =
          depth == 0 && words.size() == 5 && is_word(words.front(), "KEYDB.MVCCRESTORE");
      commands.push_back(has_won ? restore_of_merged_key(std::move(words)) : std::move(words));
    } else if (!unwrap(words, depth + 1, commands)) {
      return false;
    }
  }
  return !parser.is_inside();
}

}  // namespace starling::migration
