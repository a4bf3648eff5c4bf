#include "server/security/user_files.h"

#include <algorithm>
#include <sys/stat.h>

#include "server/resp/users_file.h"
#include "server/security/access_tools.h"
#include "server/security/first_users.h"

namespace starling {
namespace {

// Changes with the content or the permissions. Empty for a pipe or a removed file, which cannot be
// read again.
std::string stamp_of_regular_file(const std::string& path) {
  struct stat file{};
  if (path.empty() || ::stat(path.c_str(), &file) != 0 || !S_ISREG(file.st_mode)) {
    return {};
  }
  return std::to_string(file.st_ino) + ":" + std::to_string(file.st_size) + ":" +
         std::to_string(file.st_ctim.tv_sec) + "." + std::to_string(file.st_ctim.tv_nsec);
}

std::string rules_with_sorted_passwords(resp::User user) {
  std::ranges::sort(user.passwords, {}, &resp::Password::text);
  return user.describe();
}

}  // namespace

void UserFiles::check(resp::Users& users) {
  if (!users.are_known() || !missing_.empty()) {
    return;
  }
  const std::string acl_stamp = stamp_of_regular_file(acl_file_);
  const std::string password_stamp = stamp_of_regular_file(password_file_);
  if (std::string stamps = acl_stamp + " " + password_stamp; stamps != stamps_) {
    stamps_ = std::move(stamps);
    keys_.clear();
  } else if (is_complete_ && generation_ == users.generation()) {
    return;
  }
  generation_ = users.generation();
  std::vector<std::string> problems{acl_stamp.empty() ? "" : problem_of_acl_file(users),
                                    password_stamp.empty() ? "" : problem_of_password_file(users)};
  is_complete_ = missing_.empty();
  if (!is_complete_) {
    derive_missing(users.keys());
    return;
  }
  std::erase(problems, "");
  for (const std::string& problem : problems) {
    if (std::ranges::find(problems_, problem) == problems_.end()) {
      log_.warning("a security file is not in force", {{"problem", problem}});
    }
  }
  problems_ = std::move(problems);
}

std::string UserFiles::problem_of_acl_file(resp::Users& users) {
  const auto digest_of = [&](std::string_view password) { return users.keys().digest(password); };
  const auto keys_of = [&](const resp::User& user) -> resp::KeyOfPassword {
    return [&, present = users.find(user.name)](std::string_view digest, std::string_view salt) {
      if (!present || present->passwords.empty()) {
        return resp::Password::Key{std::string(salt), std::string(digest)};  // differs in any case
      }
      const std::string used(salt.empty() ? present->passwords.front().keys.front().salt : salt);
      return resp::Password::Key{used, key_of(users.keys(), {std::string(digest), used})};
    };
  };
  const std::string file = "--acl-file " + acl_file_;
  const auto text = read_users_file(acl_file_);
  if (!text) {
    return file + ": " + text.error().message;
  }
  const auto wanted = resp::parse_users_file(*text, digest_of, keys_of);
  if (!wanted) {
    return file + " has an error, which ACL LOAD names";  // its text may quote a password
  }
  const auto differs_in = [&](const std::string& name) {
    return file + " differs from the cluster in the user " + name +
           "; ACL LOAD applies the file, ACL SAVE overwrites it";
  };
  for (auto [name, user] : *wanted) {
    const auto present = users.find(name);
    if (present) {
      user.keep_database_limit(*present);
    }
    if (!present || rules_with_sorted_passwords(*present) != rules_with_sorted_passwords(user)) {
      return differs_in(name);
    }
  }
  for (const auto& [name, user] : users.all()) {
    if (name != "default" && !wanted->contains(name)) {
      return differs_in(name);
    }
  }
  return {};
}

std::string UserFiles::problem_of_password_file(resp::Users& users) {
  const auto password = read_password_file(password_file_);
  if (!password) {
    return password.error().message;
  }
  const std::string digest = users.keys().digest(*password);
  const auto matches = [&](const resp::Password& stored) {
    return std::ranges::all_of(stored.keys, [&](const resp::Password::Key& key) {
      return key_of(users.keys(), {digest, key.salt}) == key.key;
    });
  };
  const resp::User& present = *users.default_user();
  if (present.enabled && std::ranges::any_of(present.passwords, matches)) {
    return {};
  }
  return "the user default is off, or lacks the password of --default-password-file " +
         password_file_ +
         "; the next start of this node applies the file to all nodes, so restart it, or correct "
         "the file";
}

std::string UserFiles::key_of(resp::PasswordKeys& keys, const DigestAndSalt& password) {
  if (const auto known = keys_.find(password); known != keys_.end()) {
    return known->second;
  }
  const auto key = keys.find(password.first, password.second);
  if (!key) {
    missing_.insert(password);
  }
  return key.value_or("");
}

// One at a time, because logins need the same thread.
void UserFiles::derive_missing(resp::PasswordKeys& keys) {
  if (!missing_.empty()) {
    keys.tools().derive(missing_.begin()->first, missing_.begin()->second,
                        [this, &keys](std::string key) {
                          keys_.emplace(*missing_.begin(), std::move(key));
                          missing_.erase(missing_.begin());
                          derive_missing(keys);
                        });
  }
}

}  // namespace starling
