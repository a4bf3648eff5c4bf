#include "server/resp/server.h"

#include <algorithm>
#include <utility>

#include "server/resp/session/session.h"

namespace starling::resp {

RequestParser::Limits Server::parser_limits() const {
  RequestParser::Limits limits;
  limits.argument = options_.max_value_bytes;
  return limits;
}

void Server::enter(Session& session) {
  statistics_.connections_received += session.proxy() == nullptr ? 1 : 0;
  sessions_.emplace(session.id(), &session);
}

void Server::leave(Session& session) {
  pubsub_.leave(session);
  monitors_.leave(session);
  client_tracking_.stop(session);
  waiters_.leave(session);
  sessions_.erase(session.id());
  std::erase(to_flush_, &session);
  std::replace(waiting_.begin(), waiting_.end(), &session, static_cast<Session*>(nullptr));
  std::erase(long_blocked_, &session);
}

std::vector<Session*> Server::take_sessions_to_flush() {
  client_tracking_.end_tick();
  push_budget_.end_tick();
  monitors_.sent();
  for (Session* session : to_flush_) {
    session->flushed();
  }
  return std::exchange(to_flush_, {});
}

void Server::schedule_flush(Session& session) { to_flush_.push_back(&session); }

void Server::poll(Session& session) {
  (session.is_long_blocked() ? long_blocked_ : waiting_).push_back(&session);
}

void Server::wake(std::uint64_t session) {
  if (const auto found = sessions_.find(session); found != sessions_.end()) {
    poll(*found->second);
    backend_.want_tick(0);
  }
}

// Thousands of clients may wait for a member that is down. Their commands run again in rounds.
// The rest between two rounds grows with their number, so they take only a small part of the
// main thread.
void Server::wake_long_blocked() {
  constexpr std::size_t sessions_per_ms_of_rest = 64;
  if (long_blocked_.empty()) {
    return;
  }
  const std::uint64_t now_us = backend_.now().monotonic_us;
  if (now_us < next_round_us_) {
    backend_.wake_by(next_round_us_);
    return;
  }
  next_round_us_ = now_us + long_blocked_.size() / sessions_per_ms_of_rest * 1000;
  waiting_.insert(waiting_.begin(), long_blocked_.begin(), long_blocked_.end());
  long_blocked_.clear();
}

void Server::wake_feed_readers() {
  replica::Replica& replica = backend_.replica();
  for (const std::uint64_t reader :
       replica.feed_waits().take_ended(backend_.now().monotonic_us, replica.applied())) {
    if (const auto found = sessions_.find(reader); found != sessions_.end()) {
      waiting_.push_back(found->second);
    }
  }
  if (replica.feed_waits().any()) {
    backend_.wake_by(replica.feed_waits().next_timeout_us());
  }
}

// Each waiting session tries again once, in order of arrival. A session that must go on waiting
// enters itself again at the end. If the tick is full, the next tick continues with the remaining
// sessions.
void Server::resume() {
  users_.refresh();
  users_.logins().go_on();
  cluster_watch_.follow_slots();
  proxies_.drop_stale();
  waiters_.serve_all();
  wake_long_blocked();
  wake_feed_readers();
  for (std::size_t left = waiting_.size(), i = 0; i < left && !backend_.tick_is_full(); ++i) {
    if (Session* session = std::exchange(waiting_[i], nullptr)) {
      session->resume();
    }
  }
  std::erase(waiting_, static_cast<Session*>(nullptr));
  proxies_.run_calls();
}

}  // namespace starling::resp
