// The users as replicated data.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/objects/transaction.h"
#include "server/resp/access/user.h"

namespace starling::resp {

// The hash "users" in database 255 has a field for each user, with its rules as text:
// "on #scrypt:… ~app:* resetchannels -@all +@read". The text of a removed user is "removed".
// Nodes that changed a user while they were apart leave several texts in the field, until a change
// that has seen them all. Meanwhile the user has the permissions that every text grants. So no
// change that somebody makes meanwhile takes back a revocation (decision 0049).
class UserStore {
 public:
  using Versions = std::map<std::string, std::vector<std::string>, std::less<>>;

  explicit UserStore(replica::Transaction& transaction) : tx_(transaction) {}

  [[nodiscard]] Versions read() const;
  void write(const User& user);
  void remove(std::string_view name);

 private:
  void put(std::string_view name, std::string_view text);

  replica::Transaction& tx_;
};

// The user that the texts make; nullopt if there is none. There is always a user `default`.
[[nodiscard]] std::optional<User> user_of(const UserStore::Versions& versions,
                                          const std::string& name);
using UserMap = std::map<std::string, User, std::less<>>;
[[nodiscard]] UserMap users_of(const UserStore::Versions& versions);

}  // namespace starling::resp
