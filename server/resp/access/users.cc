#include "server/resp/access/users.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <utility>
#include <vector>

#include "server/resp/session/session.h"

namespace starling::resp {

Users::Users(Server& server, AccessTools* tools)
    : server_(server),
      keys_(tools),
      logins_(server, *this),
      default_(std::make_shared<const User>(User::usual_default())) {
  stored_.emplace(default_->name, default_);
  users_ = stored_;
}

Users::Shared Users::find(std::string_view name) const {
  const auto found = users_.find(name);
  return found == users_.end() ? nullptr : found->second;
}

void Users::refresh() {
  Backend& backend = server_.backend();
  replica::Replica& replica = backend.replica();
  const std::uint64_t writes = replica.watched_keys().internal_writes();
  if ((seen_writes_ == writes && known_ && replica.has_joined()) ||
      (failed_writes_ == writes && backend.now().monotonic_us < retry_at_us_)) {
    return;
  }
  bool has_changed = false;
  if (seen_writes_ != writes) {
    UserStore::Versions texts;
    const auto outcome = replica.run(
        [&](replica::Transaction& transaction) { texts = UserStore(transaction).read(); },
        {.is_internal = true}, backend.now());
    if (outcome.refusal) {  // users that were read before stay
      constexpr std::uint64_t retry_us = 100'000;
      failed_writes_ = writes;
      retry_at_us_ = backend.now().monotonic_us + retry_us;
      if (!seen_writes_ && !std::exchange(unreadable_, true)) {
        publish();
      }
      return;
    }
    seen_writes_ = writes;
    has_changed = std::exchange(unreadable_, false) || texts != texts_;
    take_texts(std::move(texts));
  }
  const bool was_known = std::exchange(known_, replica.has_joined());
  if (has_changed || known_ != was_known) {
    publish();
  }
}

std::string_view Users::why_unknown() const {
  return unreadable_
             ? "this node cannot read its users, because stored data is corrupt; wait until "
               "another member has replaced it, or start kvd with --default-password-file"
             : "this node is new and does not know the users of the cluster yet";
}

void Users::override_default(Shared user) {
  override_ = std::move(user);
  publish();
}

// Parses only the users whose texts have changed.
void Users::take_texts(UserStore::Versions texts) {
  const UserStore::Versions before = std::exchange(texts_, std::move(texts));
  const auto parse = [this](const std::string& name) {
    if (auto user = user_of(texts_, name)) {
      stored_.insert_or_assign(name, std::make_shared<const User>(std::move(*user)));
    } else {
      stored_.erase(name);
    }
  };
  UserStore::Versions differences;
  std::ranges::set_symmetric_difference(before, texts_,
                                        std::inserter(differences, differences.end()));
  std::ranges::for_each(differences | std::views::keys, parse);
}

void Users::publish() {
  ByName changed = stored_;
  Shared& usual = changed.at("default");
  if (override_ || unreadable_) {
    usual = override_ ? override_ : std::make_shared<const User>("default");
  }
  default_ = usual;
  users_ = std::move(changed);
  ++generation_;
  notify_sessions();
}

void Users::notify_sessions() {
  std::vector<Session*> sessions;
  for (const auto& [id, session] : server_.sessions()) {
    sessions.push_back(session);
  }
  for (Session* session : sessions) {
    session->auth().users_changed();
  }
}

}  // namespace starling::resp
