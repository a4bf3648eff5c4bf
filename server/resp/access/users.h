// The users of the cluster, as this node knows them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/replica/replica.h"
#include "server/resp/access/denial_log.h"
#include "server/resp/access/logins.h"
#include "server/resp/access/password_keys.h"
#include "server/resp/access/user_store.h"

namespace starling::resp {

class Server;

// Follows the changes of all nodes: each tick ends with `refresh`.
// Runs on: main thread.
class Users {
 public:
  using Shared = std::shared_ptr<const User>;
  using ByName = std::map<std::string, Shared, std::less<>>;

  Users(Server& server, AccessTools* tools);
  Users(const Users&) = delete;
  Users& operator=(const Users&) = delete;

  // Takes over changes, tells the sessions, and ends those of removed users. Cheap if there are
  // none.
  void refresh();
  // Grows with every change.
  [[nodiscard]] std::uint64_t generation() const { return generation_; }

  [[nodiscard]] const ByName& all() const { return users_; }
  // Without the overrides of this node.
  [[nodiscard]] const ByName& stored() const { return stored_; }
  [[nodiscard]] Shared find(std::string_view name) const;  // null if there is none
  [[nodiscard]] const Shared& default_user() const { return default_; }
  // True if connections need no login.
  [[nodiscard]] bool is_open() const { return default_->is_open(); }
  // False while a new node copies the data of the cluster, and with it the users, and while the
  // stored users cannot be read. In the second case the user `default` is off.
  [[nodiscard]] bool are_known() const { return known_; }
  [[nodiscard]] std::string_view why_unknown() const;  // for people
  // True if a login as this user may turn out to be wrong: a new node passes through old states of
  // the users. Such a session may do little, and ends if its user changes before all are known.
  [[nodiscard]] bool is_provisional(const Shared& user) const {
    return !known_ && user != override_;
  }
  [[nodiscard]] bool are_stored() const { return !texts_.empty(); }
  // Makes this the user `default` of this node, whatever is stored. Null ends that.
  void override_default(Shared user);

  [[nodiscard]] PasswordKeys& keys() { return keys_; }
  [[nodiscard]] Logins& logins() { return logins_; }
  [[nodiscard]] DenialLog& denials() { return denials_; }

 private:
  void take_texts(UserStore::Versions texts);
  void publish();
  void notify_sessions();

  Server& server_;
  PasswordKeys keys_;
  Logins logins_;
  DenialLog denials_;
  UserStore::Versions texts_;
  ByName stored_;  // as `texts_` has them
  ByName users_;   // the same, with the user `default` of this node
  Shared default_;
  Shared override_;
  std::optional<std::uint64_t> seen_writes_;    // WatchedKeys::internal_writes()
  std::optional<std::uint64_t> failed_writes_;  // the same at the last read that has failed
  std::uint64_t retry_at_us_ = 0;               // of that read, unless the data changes before
  std::uint64_t generation_ = 0;
  bool known_ = false;
  bool unreadable_ = false;  // no read has succeeded, and one has failed
};

}  // namespace starling::resp
