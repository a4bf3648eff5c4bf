// Reads keys from the source again: those that have expired at the node and live on at the source,
// and those that have moved between masters.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/redis/replication/key_holders.h"
#include "client/kvctl/follow/change_applier.h"
#include "client/kvctl/follow/redis_batches.h"

namespace starling::cli {

using migration::hash_of;
using migration::KeyUse;

constexpr std::string_view expired_early =
    "key that may have expired here before its new deadline arrived";

bool ChangeApplier::is_in_backlog() const { return at_.offset - 1 <= backlog_end_; }

bool ChangeApplier::may_old_keys_have_expired() const {
  return migration::is_due(first_old_deadline_, unix_ms());
}

void ChangeApplier::ask_deadlines(std::span<const migration::Words> changes) {
  if (!is_in_backlog() || first_old_deadline_ == INT64_MAX) {
    return;
  }
  std::vector<migration::KeyName> keys;
  std::vector<Command> questions;
  for (migration::KeyName& key : migration::keys_with_needed_values(changes, at_.db)) {
    const auto target = target_of({.db = key.db}, key.key);
    if (target && !known_.contains(hash_of(*target, key.key))) {
      questions.push_back(redis_words(CommandCode::redis_read, *target, {"PEXPIRETIME", key.key}));
      keys.push_back(std::move(key));
    }
  }
  const auto all = run_in_batches(client_, questions);
  for (std::size_t i = 0; i < keys.size() && !failure_; ++i) {
    if (all) {
      inherit(keys[i], (*all)[i].number().value_or(0));
      continue;
    }
    // The node may have refused a key that is too long, which it cannot have then.
    const auto one = is_about_data(all.error()) ? run_in_batches(client_, {questions[i]}) : all;
    if (one) {
      inherit(keys[i], one->front().number().value_or(0));
    } else if (!is_about_data(one.error())) {
      (void)fail(one.error(), {Unit()});
    }
  }
}

void ChangeApplier::inherit(const migration::KeyName& key, std::int64_t pexpiretime) {
  constexpr std::int64_t no_such_key = migration::EarlyExpiries::no_such_key;
  constexpr std::int64_t no_deadline = -1;
  if (pexpiretime == no_deadline && has_old_doubts_) {
    expiries_.inherit(key, no_such_key);
  } else if (pexpiretime != no_such_key || may_old_keys_have_expired()) {  // else the key is new
    expiries_.inherit(key, pexpiretime);
  }
}

// Returns true if the keys of the change were read, so that the node does not need the change.
bool ChangeApplier::read_revived_keys(const std::vector<std::string>& words,
                                      const std::vector<KeyUse>& uses) {
  const bool revives = expiries_.revives(words, uses, unix_ms()) ||
                       (is_in_backlog() && may_old_keys_have_expired() &&
                        expiries_.may_revive_inherited(words, uses, unix_ms()));
  // The last key first: RENAME must not lose its source if the destination cannot be read.
  return revives && std::all_of(uses.rbegin(), uses.rend(), [&](const KeyUse& use) {
           return read_if_allowed(use, words[use.word], expired_early);
         });
}

// Unlike other reads, this one needs no option. So a user without the rights for it goes on:
// then the result is false.
bool ChangeApplier::read_if_allowed(const KeyUse& use, const std::string& key,
                                    std::string_view why) {
  const bool had_failed = failure_.has_value();
  read_anew(use, key);
  if (!had_failed && failure_ && failure_->what.contains("NOPERM")) {
    failure_.reset();
    left_out_.note(
        std::string(why) +
            "; to read it again, the user needs the rights +select +dump +pttl +multi +exec",
        key);
    return false;
  }
  return true;
}

bool ChangeApplier::read_doubtful_keys() {
  for (const auto& [db, key] : expiries_.take_doubtful()) {
    (void)read_if_allowed({.db = db}, key, expired_early);
  }
  return end_change() && flush(true);
}

bool ChangeApplier::read_moved_keys(std::vector<migration::KeyName>& keys) {
  std::vector<migration::KeyName> all = std::exchange(keys, {});
  for (const migration::KeyName& name : all) {
    const auto target = target_of({.db = name.db}, name.key);
    if (!target) {
      continue;
    }
    ahead_.erase(hash_of(*target, name.key));  // another master may have written the key since
    if (read_if_allowed({.db = name.db}, name.key, migration::doubtful_after_move) &&
        !is_ahead(*target, name.key)) {
      keys.push_back(name);
    }
    if (!end_change()) {
      keys = std::move(all);
      return false;
    }
  }
  return flush(true);
}

}  // namespace starling::cli
