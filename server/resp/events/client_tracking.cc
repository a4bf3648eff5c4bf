#include "server/resp/events/client_tracking.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <utility>
#include <vector>

#include "server/replica/state_machine/observers/tracked_keys.h"
#include "server/resp/scripting/scripts.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

constexpr std::string_view invalidations = "__redis__:invalidate";  // the channel in RESP2

std::string message_about(std::span<const std::string_view> keys, Protocol protocol) {
  std::string bytes;
  ReplyWriter writer(bytes);
  writer.set_protocol(protocol);
  if (protocol == Protocol::resp3) {
    writer.push(2);
    writer.bulk("invalidate");
  } else {
    writer.push(3);
    writer.bulk("message");
    writer.bulk(invalidations);
  }
  if (keys.empty()) {
    writer.nil();
    return bytes;
  }
  writer.array(keys.size());
  for (const std::string_view key : keys) {
    writer.bulk(key);
  }
  return bytes;
}

}  // namespace

// ---------------------------------------------------------------- who is tracked

void ClientTracking::set_limits() {
  constexpr std::size_t min_bytes = 16u << 20;
  const std::size_t memory = server_.backend().facts().memory_limit;
  server_.backend().replica().tracked_keys().limit(
      {.keys = max_keys_ == 0 ? std::numeric_limits<std::size_t>::max() : max_keys_,
       .bytes = std::max(min_bytes, memory / 8)});
}

void ClientTracking::set_max_keys(std::size_t max) {
  max_keys_ = max;
  if (any()) {
    set_limits();
  }
}

void ClientTracking::start(Session& session, Tracking how) {
  if (session.tracking == nullptr) {
    session.tracking = std::make_unique<Tracking>();
    if (++clients_ == 1) {
      set_limits();
    }
  }
  Tracking& now = *session.tracking;
  const Tracking::Prefixes added = std::exchange(how.prefixes, std::move(now.prefixes));
  now = std::move(how);
  if (now.bcast) {
    for (const std::string& prefix : added) {
      follow(session, prefix);
    }
    if (now.prefixes.empty()) {
      follow(session, "");
    }
    server_.backend().replica().tracked_keys().set_lists_all(true);
  }
}

void ClientTracking::follow(Session& session, std::string_view prefix) {
  session.tracking->prefixes.emplace(prefix);
  const auto [at, is_new] = prefixes_.try_emplace(std::string(prefix));
  at->second.followers.emplace(session.id(), &session);
  lengths_[prefix.size()] += is_new ? 1 : 0;
}

void ClientTracking::stop(Session& session) {
  const auto how = std::exchange(session.tracking, nullptr);
  if (how == nullptr) {
    return;
  }
  for (const std::string& prefix : how->prefixes) {
    const auto at = prefixes_.find(prefix);
    at->second.followers.erase(session.id());
    if (at->second.followers.empty()) {
      prefixes_.erase(at);
      const auto length = lengths_.find(prefix.size());
      if (--length->second == 0) {
        lengths_.erase(length);
      }
    }
  }
  replica::TrackedKeys& keys = server_.backend().replica().tracked_keys();
  keys.set_lists_all(!prefixes_.empty());
  if (--clients_ == 0) {
    keys.clear();
  }
}

bool ClientTracking::wants_reads(const Session& session) {
  const Tracking* const how = session.tracking.get();
  return how != nullptr && !how->bcast &&
         (how->optin ? how->caching : !(how->optout && how->caching));
}

void ClientTracking::remember(const Session& session, const Call& call, bool is_forwarded) {
  // A script's commands are remembered one by one. If it runs at the leader, its KEYS are, because
  // a leader of version 0.3.0 does not name the keys that it has read.
  const bool reads =
      call.info.has(flag::runs_script) ? is_forwarded : call.info.has(flag::readonly);
  if (!wants_reads(session) || !reads) {
    return;
  }
  session.tracking->has_read = true;
  replica::TrackedKeys& keys = server_.backend().replica().tracked_keys();
  for (const std::size_t place : key_positions(call.info, call.args)) {
    const ObjectKey key{call.db, call[place]};
    keys.remember(key, session.id(), call.tx->next_deadline(key));
  }
}

// ---------------------------------------------------------------- messages

void ClientTracking::take_changes(std::uint64_t writer) {
  replica::TrackedKeys& keys = server_.backend().replica().tracked_keys();
  if (!keys.has_changes()) {
    return;
  }
  const auto changes = keys.take();
  if (changes.everything) {
    invalidate_all();
  }
  for (const auto& [key, readers] : changes.read) {
    const std::string_view name = key.key.view();
    for (const std::uint64_t reader : readers) {
      const auto found = server_.sessions().find(reader);
      // A reader may have turned to BCAST since its read.
      if (found == server_.sessions().end() || found->second->tracking == nullptr ||
          found->second->tracking->bcast) {
        continue;
      }
      if (!found->second->tracking->noloop || reader != writer) {
        notify(*found->second, {&name, 1});
      } else if (found->second->tracking->has_read) {
        keys.remember(key, reader);  // its transaction may have read the value after the write
      }
    }
  }
  for (const ObjectKey& key : changes.written) {
    batch(key.key.view(), writer);
  }
}

void ClientTracking::batch(std::string_view key, std::uint64_t writer) {
  for (const auto& [length, count] : lengths_) {
    if (length > key.size()) {
      break;
    }
    if (const auto at = prefixes_.find(key.substr(0, length)); at != prefixes_.end()) {
      const auto [place, is_new] = at->second.changed.insert_or_assign(std::string(key), writer);
      batch_bytes_ += is_new ? key.size() + sizeof(*place) : 0;
    }
  }
  if (batch_bytes_ > max_batch_bytes) {
    invalidate_all();
  }
}

void ClientTracking::end_tick() {
  if (any()) {
    notify_changes(0);
    invalidate_batches();
  }
}

// One message for each prefix, as in Redis.
void ClientTracking::invalidate_batches() {
  if (batch_bytes_ == 0) {
    return;
  }
  batch_bytes_ = 0;
  for (auto& [name, prefix] : prefixes_) {
    const auto changed = std::exchange(prefix.changed, {});
    for (const auto& [id, session] : prefix.followers) {
      std::vector<std::string_view> keys;
      for (const auto& [key, writer] : changed) {
        if (!session->tracking->noloop || writer != id) {
          keys.emplace_back(key);
        }
      }
      if (!keys.empty()) {
        notify(*session, keys);
      }
    }
  }
}

void ClientTracking::invalidate_all() {
  batch_bytes_ = 0;
  for (auto& [name, prefix] : prefixes_) {
    prefix.changed.clear();
  }
  for (const auto& [id, session] : server_.sessions()) {
    if (session->tracking != nullptr) {
      notify(*session, {});
    }
  }
}

void ClientTracking::notify(Session& session, Keys keys) {
  Tracking& how = *session.tracking;
  if (how.redirect == 0) {
    if (session.protocol() == Protocol::resp3) {  // RESP2 has no messages between replies
      server_.push_budget().push(session, message_about(keys, Protocol::resp3));
    }
    return;
  }
  const auto target = server_.sessions().find(how.redirect);
  if (target != server_.sessions().end() && !target->second->closing()) {
    const Protocol protocol = target->second->protocol();
    if (protocol == Protocol::resp3 || target->second->subscriptions().any()) {
      server_.push_budget().push(*target->second, message_about(keys, protocol));
    }
    return;
  }
  how.redirect_broken = true;
  if (session.protocol() == Protocol::resp3) {
    std::string message;
    ReplyWriter writer(message);
    writer.set_protocol(Protocol::resp3);
    writer.push(2);
    writer.bulk("tracking-redir-broken");
    writer.integer(static_cast<std::int64_t>(how.redirect));
    server_.push_budget().push(session, message);
  }
}

}  // namespace starling::resp
