// Compares the files of --acl-file and --default-password-file with the users of the cluster.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/resp/access/users.h"
#include "server/telemetry/log.h"

namespace starling {

// An edit of these files changes no user, and a change of a user edits no file. An operator who
// has removed a password from a file must learn that it still works.
// Runs on: main thread.
class UserFiles {
 public:
  // A path is empty if there is no such file.
  UserFiles(Log& log, std::string acl_file, std::string password_file)
      : log_(log), acl_file_(std::move(acl_file)), password_file_(std::move(password_file)) {}

  // Compares again if a file or a user has changed, and logs new problems. Call it once a second.
  void check(resp::Users& users);
  // A sentence for each file whose content is not in force, with the remedy.
  [[nodiscard]] const std::vector<std::string>& problems() const { return problems_; }

 private:
  using DigestAndSalt = std::pair<std::string, std::string>;

  // Both return an empty text if the file is in force.
  [[nodiscard]] std::string problem_of_acl_file(resp::Users& users);
  [[nodiscard]] std::string problem_of_password_file(resp::Users& users);
  // Empty if the key has to be derived first.
  [[nodiscard]] std::string key_of(resp::PasswordKeys& keys, const DigestAndSalt& password);
  void derive_missing(resp::PasswordKeys& keys);

  Log& log_;
  std::string acl_file_;
  std::string password_file_;
  std::vector<std::string> problems_;
  // At the last comparison:
  std::string stamps_;
  std::uint64_t generation_ = 0;
  // Of the passwords in the files, until a file changes.
  std::map<DigestAndSalt, std::string> keys_;
  std::set<DigestAndSalt> missing_;
  bool is_complete_ = false;  // the last comparison had all keys
};

}  // namespace starling
