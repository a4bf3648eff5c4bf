#include "server/resp/session/multi_state.h"

#include <algorithm>

#include "crdt/free_buffer.h"

namespace starling::resp {

void MultiState::enqueue(const Command& command, Args args, ReplyWriter& reply) {
  const Options& limits = server_.options();
  const std::size_t bytes =
      sizeof(QueuedCommand) + bytes_of(args) + args.size() * sizeof(std::string);
  if (command.info->has(flag::no_multi)) {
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

void MultiState::watch(replica::Transaction& transaction, const ObjectKey& key) {
  if (std::ranges::find(watched_, key, &WatchedKey::key) == watched_.end()) {
    const bool exists = replica::Object(transaction, key, Call::Fields::named).exists();
    watched_.push_back({key, all_watched_keys().watch(key), exists});
  }
}

void MultiState::unwatch() {
  for (const WatchedKey& watched : watched_) {
    all_watched_keys().unwatch(watched.key);
  }
  watched_.clear();
}

bool MultiState::watched_key_changed() const {
  return std::ranges::any_of(watched_, [&](const WatchedKey& watched) {
    return all_watched_keys().changed(watched.key, watched.stamp, watched.existed);
  });
}

bool MultiState::watched_key_expired(replica::Transaction& transaction) const {
  return std::ranges::any_of(watched_, [&](const WatchedKey& watched) {
    return watched.existed &&
           !replica::Object(transaction, watched.key, Call::Fields::named).exists();
  });
}

}  // namespace starling::resp
