#include "server/net/client_listener.h"

#include <algorithm>
#include <utility>

#include "server/net/client_session.h"

namespace starling::net {

ClientListener::ClientListener(Core& core, Limits limits, ShellCounters& counters,
                               Rejections& rejections)
    : core_(core), limits_(limits), counters_(counters), rejections_(rejections) {}

ClientListener::~ClientListener() = default;

void ClientListener::accept(std::unique_ptr<Connection> connection) {
  ++counters_.clients_accepted;
  const bool full = sessions_.size() - lingering_ >= limits_.clients;
  if (draining_ || (full && lingering_ >= limits_.lingering)) {
    if (full) {
      rejections_.note(Port::client, Rejection::too_many, connection->remote());
    }
    return;
  }
  const Serial serial = next_serial();
  auto owned = std::make_unique<ClientSession>(*this, serial, std::move(connection));
  ClientSession& session = *owned;
  sessions_.emplace(serial, std::move(owned));
  counters_.clients = sessions_.size();
  session.start();
  if (full) {
    session.refuse(
        Rejection::too_many,
        {wire::ErrorCode::busy,
         "this node has " + std::to_string(limits_.clients) +
             " clients already (--max-clients, or the limit of open files); retry later"});
  }
}

ClientListener::Serial ClientListener::next_serial() {
  do {
    ++last_serial_;
  } while (last_serial_ == 0 || sessions_.contains(last_serial_));  // 0: questions of HTTP pages
  return last_serial_;
}

void ClientListener::reply(replica::Reply reply) {
  const auto serial = static_cast<Serial>(reply.id >> 32);
  const auto found = sessions_.find(serial);
  if (found == sessions_.end()) {
    return;  // the client has disconnected
  }
  found->second->reply(reply.id, std::move(reply.response));
  flush_after_tick(*found->second);
}

void ClientListener::flush_after_tick(const ClientSession& session) {
  if (answered_.empty() || answered_.back() != session.serial()) {
    answered_.push_back(session.serial());
  }
}

// Gives the sessions the present rights of their users, and ends those of removed ones.
void ClientListener::look_at_users() {
  if (users_ == nullptr || users_generation_ == users_->users().generation()) {
    return;
  }
  users_generation_ = users_->users().generation();
  std::vector<ClientSession*> all;
  for (const auto& [serial, session] : sessions_) {
    all.push_back(session.get());
  }
  for (ClientSession* session : all) {
    session->users_changed();
  }
}

void ClientListener::flush() {
  look_at_users();
  const std::uint64_t now_us = core_.now_us();
  load_shedder_.end_tick(now_us);
  for (const Serial serial : std::exchange(answered_, {})) {
    if (const auto found = sessions_.find(serial); found != sessions_.end()) {
      found->second->flush(now_us);
    }
  }
  counters_.client_requests_shed = load_shedder_.refused();
  graveyard_.clear();
}

void ClientListener::sweep() {
  graveyard_.clear();
  look_at_users();
  const std::uint64_t now = core_.now_us();
  std::vector<ClientSession*> all;
  all.reserve(sessions_.size());
  for (const auto& [serial, session] : sessions_) {
    all.push_back(session.get());
  }
  for (ClientSession* session : all) {  // a removed session stays in the graveyard
    session->sweep(now);
  }
  for (const auto& [serial, session] : sessions_) {
    const std::size_t bytes = session->held();
    held_ += bytes - session->held_noted;
    session->held_noted = bytes;
  }
  counters_.client_buffered_bytes = held_;
}

void ClientListener::drain() {
  draining_ = true;
  std::vector<ClientSession*> all;
  all.reserve(sessions_.size());
  for (const auto& [serial, session] : sessions_) {
    all.push_back(session.get());
  }
  for (ClientSession* session : all) {
    session->drain();
  }
}

void ClientListener::remove(ClientSession& session) {
  held_ -= session.held_noted;
  session.held_noted = 0;
  const auto found = sessions_.find(session.serial());
  graveyard_.push_back(std::move(found->second));
  sessions_.erase(found);
  counters_.clients = sessions_.size();
  counters_.client_buffered_bytes = held_;
}

void ClientListener::account(ClientSession& session) {
  if (session.gone()) {
    return;
  }
  const std::size_t bytes = session.held();
  held_ += bytes - session.held_noted;
  session.held_noted = bytes;
  counters_.client_buffered_bytes = held_;
  while (held_ > limits_.held && !sessions_.empty()) {
    cut_off_the_largest();
  }
}

void ClientListener::cut_off_the_largest() {
  const auto largest = std::ranges::max_element(
      sessions_, {}, [](const auto& entry) { return entry.second->held_noted; });
  largest->second->cut_off(
      Rejection::memory, "it had the largest buffers when those of all clients exceeded the limit");
}

}  // namespace starling::net
