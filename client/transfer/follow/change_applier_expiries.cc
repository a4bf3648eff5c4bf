// Reads keys from the source again that have expired at the node, and live on at the source.
#include <algorithm>
#include <string>
#include <vector>

#include "client/transfer/follow/change_applier.h"

namespace starling::cli {

using migration::KeyUse;

// Returns true if the keys of the change were read, so that the node does not need the change.
bool ChangeApplier::read_revived_keys(const std::vector<std::string>& words,
                                      const std::vector<KeyUse>& uses) {
  const bool is_in_backlog = at_.offset - 1 <= backlog_end_;
  if (is_in_backlog) {
    ask_deadlines(words, uses);
  }
  if (!expiries_.revives(words, uses, unix_ms())) {
    if (!is_in_backlog || !expiries_.may_revive_inherited(words, uses, unix_ms())) {
      return false;
    }
    if (!has_room_ahead()) {
      left_out_.note(
          "key that may have expired here before this run; there are too many to read them again, "
          "and --fresh copies all keys",
          words[uses.front().word]);
      return false;
    }
  }
  // The last key first: RENAME must not lose its source if the destination cannot be read.
  return std::all_of(uses.rbegin(), uses.rend(),
                     [&](const KeyUse& use) { return read_after_expiry(use, words[use.word]); });
}

// This run has not seen the deadlines that earlier runs have written. So it asks the node, before
// the first change that needs the old value of a key.
void ChangeApplier::ask_deadlines(const std::vector<std::string>& words,
                                  const std::vector<KeyUse>& uses) {
  for (const KeyUse& use : uses) {
    const std::string& key = words[use.word];
    if (use.is_pattern || !use.needs_value() || failure_) {
      continue;
    }
    const std::uint8_t place = *place_of(use, key);
    if (known_.contains(hash_of(place, key))) {
      continue;
    }
    const auto deadline = client_.call<FromRedis<starling::RedisReply>>(
        {.code = CommandCode::redis_read, .db = place, .key = {}, .args = {"PEXPIRETIME", key}});
    if (deadline) {
      expiries_.inherit({use.db, key}, deadline->number().value_or(0));
    } else if (!is_about_data(deadline.error())) {
      (void)fail(deadline.error(),
                 {{.commands = {{.code = CommandCode::redis, .args = words}}, .after = at_}});
    }
  }
}

// The mark lists the keys that are ahead, and has to fit into one value.
bool ChangeApplier::has_room_ahead() {
  constexpr std::size_t most_ahead = 10'000;
  if (ahead_.size() >= most_ahead) {
    std::erase_if(ahead_, [&](const auto& key) { return key.second.until <= applied_; });
  }
  return ahead_.size() < most_ahead;
}

// Unlike other reads, this one needs no option. So a user without the rights for it goes on:
// then the result is false.
bool ChangeApplier::read_after_expiry(const KeyUse& use, const std::string& key) {
  const bool had_failed = failure_.has_value();
  read_anew(use, key);
  if (!had_failed && failure_ && failure_->what.contains("NOPERM")) {
    failure_.reset();
    left_out_.note(
        "key that may have expired here before its new deadline arrived; to read it again, the "
        "user needs the rights +select +dump +pttl +multi +exec",
        key);
    return false;
  }
  return true;
}

bool ChangeApplier::read_doubtful_keys() {
  for (const auto& [db, key] : expiries_.take_doubtful()) {
    (void)read_after_expiry({.db = db}, key);
  }
  return end_change() && flush(true);
}

}  // namespace starling::cli
