// The users that the flags of kvd ask for. They exist before the first client is served.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/error.h"
#include "server/resp/session/session.h"
#include "server/telemetry/log.h"

namespace starling {

// Runs commands of ACL as a client of the node itself, as soon as the node knows the users of its
// cluster and can write. Until then the flags hold in memory: the user `default` has the password,
// or is off.
// Runs on: main thread.
class FirstUsers {
 public:
  // `password`: that of the user `default`, who then has all permissions; empty: no change. `load`:
  // reads the file of --acl-file if the cluster has no users.
  FirstUsers(resp::Server& server, Log& log, std::string_view password, bool load);

  enum class State : std::uint8_t {
    working,  // for a moment; clients should wait
    waiting,  // perhaps for long; an operator must be able to log in
    done
  };
  // Call it in each tick. The error is that of a command, in a cluster without users.
  [[nodiscard]] Expected<State> resume();

 private:
  void send_commands();
  [[nodiscard]] State wait();

  resp::Server& server_;
  Log& log_;
  std::string password_;
  bool load_;
  std::unique_ptr<resp::Session> session_;  // while the commands run
  std::size_t replies_ = 0;                 // that are still to come
  std::uint64_t retry_at_us_ = 0;           // 0: no command has failed
  enum class Key : std::uint8_t {
    missing,
    under_way,
    known
  } key_ = Key::missing;  // of the password
};

// The first line of the file of --default-password-file.
[[nodiscard]] Expected<std::string> read_password_file(const std::string& path);

}  // namespace starling
