// Checks passwords, slowly and in turn.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "server/resp/access/user.h"

namespace starling::resp {

class Server;
class Users;

// One password is checked at a time, on another thread. Addresses take turns, so one of them cannot
// keep others waiting. After five wrong passwords within a minute, the next attempts from that
// address wait: 0.2 s, 0.4 s, up to 5 s each. That also holds for a right password, or its quick
// answer would tell it.
//
// Clients with a stale password are not guessing, and must not fill the queue. So a password that
// was wrong before is refused outside of the queue and does not count again. Nor does the first
// wrong password of each further user, since one rotation may leave many of them stale. Runs on:
// main thread.
class Logins {
 public:
  struct Result {
    std::shared_ptr<const User> user;  // null if the login is refused
    bool is_busy = false;              // refused because too many attempts wait
  };
  using Done = std::function<void(Result)>;

  Logins(Server& server, Users& users) : server_(server), users_(users) {}
  Logins(const Logins&) = delete;
  Logins& operator=(const Logins&) = delete;

  // Calls `done` when the answer is known, perhaps at once. `remote` is HOST:PORT.
  void ask(std::string_view remote, std::string_view user, std::string_view password, Done done);
  // Begins the checks that are due. Call it in each tick.
  void go_on();

 private:
  static constexpr std::size_t max_waiting = 64;  // from one address
  static constexpr std::size_t max_addresses = 10'000;
  static constexpr std::size_t max_stale_users = 32;  // of one address
  static constexpr std::size_t max_known_wrong = 10'000;

  struct Attempt {
    std::string user;
    std::string digest;
    Done done;
    std::map<std::string, std::string, std::less<>> keys;  // by salt
  };
  struct Address {
    std::deque<Attempt> waiting;
    unsigned failures = 0;
    std::set<std::size_t> failed_users;  // hashes of their names
    std::uint64_t failed_at_us = 0;
    std::uint64_t free_at_us = 0;  // the next attempt waits until then
  };
  using Addresses = std::map<std::string, Address, std::less<>>;

  [[nodiscard]] std::uint64_t now_us() const;
  void forget_old();
  void check(const std::string& host);
  void finish(const std::string& host);
  void refuse(const std::string& host, const Attempt& attempt, bool has_failed_lately);
  void refuse_again(const std::string& fingerprint, Done done);
  void send_due_refusals();
  [[nodiscard]] std::string fingerprint(const std::string& host, const Attempt& attempt);

  Server& server_;
  Users& users_;
  Addresses addresses_;
  std::map<std::string, unsigned> known_wrong_;          // how often, by fingerprint
  std::deque<std::pair<std::uint64_t, Done>> refusals_;  // of repetitions, and when they are due
  std::string last_;                                     // the address that had the latest turn
  bool derives_ = false;                                 // a key is being derived
};

}  // namespace starling::resp
