#include "server/resp/session/multi_state.h"

#include <algorithm>

#include "common/free_buffer.h"
#include "crdt/mutants.h"
#include "server/replica/state_machine/strong_state.h"

namespace starling::resp {

bool is_repeatable(const QueuedCommand& queued) {
  return queued.command->has_any(flag::on_data | flag::repeatable);
}

void MultiState::enqueue(const CommandInfo& command, Args args, ReplyWriter& reply) {
  const Options& limits = server_.options();
  const std::size_t bytes =
      sizeof(QueuedCommand) + bytes_of(args) + args.size() * sizeof(std::string);
  if (command.has(flag::no_multi)) {
    reply.error("ERR Command not allowed inside a transaction");
    abort();
  } else if (commands_.size() >= limits.max_queued_commands ||
             bytes_ + bytes > limits.max_queued_bytes) {
    reply.error("ERR the transaction is too large: it may hold " +
                std::to_string(limits.max_queued_commands) + " commands and " +
                std::to_string(limits.max_queued_bytes) + " bytes");
    abort();
  } else {
    bytes_ += bytes;
    commands_.push_back({&command, {args.begin(), args.end()}});
    reply.simple("QUEUED");
  }
}

void MultiState::reset() {
  is_open_ = is_aborted_ = false;
  free_buffer(commands_);
  bytes_ = 0;
  unwatch();
}

void MultiState::touch_watched(replica::Transaction& transaction) const {
  if (at_leader_) {
    transaction.touch(*at_leader_);
  }
  if (!watched_.empty()) {
    transaction.touch(watched_.front().key);
  }
}

bool MultiState::is_strong(const ObjectKey& key) const {
  const strong::Settings* const rules = server_.backend().replica().strong_state().rules();
  return rules != nullptr && rules->rule_of(key) != nullptr;
}

void MultiState::watch(replica::Transaction& transaction, std::uint8_t db, Args keys) {
  touch_watched(transaction);
  for (const std::string_view name : keys) {
    transaction.touch({db, name});
    // WatchedKeys counts the writes of a batch when it is applied, so they would seem to be later.
    if (transaction.has_changed({db, name})) {
      transaction.fail({StoreError::Code::would_block, ""});
    }
  }
  for (std::size_t i = 0; i < keys.size() && !transaction.must_retry(); ++i) {
    const ObjectKey key{db, keys[i]};
    if (std::ranges::find(watched_, key, &WatchedKey::key) == watched_.end()) {
      const bool exists = replica::Object(transaction, key, Call::Fields::named).exists();
      if (!transaction.must_retry()) {
        watched_.push_back({key, all_watched_keys().watch(key), exists, transaction.is_batch()});
      }
    }
  }
}

void MultiState::unwatch() {
  for (const WatchedKey& watched : watched_) {
    all_watched_keys().unwatch(watched.key);
  }
  watched_.clear();
  at_leader_.reset();
  has_lost_watches_ = false;
}

// Nobody has watched a key at the place where it lives after a change of its rule.
bool MultiState::watched_key_changed() const {
  return (has_lost_watches_ && !mutant("lost_watch_holds")) ||
         (at_leader_ && !is_strong(*at_leader_)) ||
         std::ranges::any_of(watched_, [&](const WatchedKey& watched) {
           return all_watched_keys().changed(watched.key, watched.stamp, watched.existed) ||
                  is_strong(watched.key) != watched.was_strong;
         });
}

bool MultiState::watched_key_expired(replica::Transaction& transaction) const {
  touch_watched(transaction);
  return std::ranges::any_of(watched_, [&](const WatchedKey& watched) {
    const bool is_changed = transaction.has_touched(watched.key) && !mutant("watch_misses_batch");
    return is_changed || (watched.existed &&
                          !replica::Object(transaction, watched.key, Call::Fields::named).exists());
  });
}

}  // namespace starling::resp
