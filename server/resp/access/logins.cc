#include "server/resp/access/logins.h"

#include <algorithm>
#include <limits>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/resp/server.h"

namespace starling::resp {
namespace {

constexpr unsigned free_failures = 5;
constexpr std::uint64_t failures_count_us = 60'000'000;
constexpr std::uint64_t longest_pause_us = 5'000'000;

std::uint64_t pause_after(unsigned failures) {
  if (failures < free_failures) {
    return 0;
  }
  constexpr unsigned max_doublings = 6;
  return std::min(longest_pause_us,
                  std::uint64_t{200'000} << std::min(failures - free_failures, max_doublings));
}

std::set<std::string> salts_of(const User& user) {
  std::set<std::string> salts;
  for (const Password& password : user.passwords) {
    for (const Password::Key& key : password.keys) {
      salts.insert(key.salt);
    }
  }
  return salts;
}

}  // namespace

std::uint64_t Logins::now_us() const { return server_.backend().now().monotonic_us; }

void Logins::ask(std::string_view remote, std::string_view user, std::string_view password,
                 Done done) {
  const auto known = users_.find(user);
  if (known && known->is_open()) {
    done({known});
    return;
  }
  if (!users_.keys().available()) {
    done({});
    return;
  }
  forget_old();
  const std::string host(remote.substr(0, remote.rfind(':')));
  Attempt attempt{std::string(user), users_.keys().digest(password), std::move(done), {}};
  if (const std::string print = fingerprint(host, attempt); known_wrong_.contains(print)) {
    refuse_again(print, std::move(attempt.done));
    return;
  }
  Address& address = addresses_[host];
  if (address.waiting.size() >= max_waiting) {
    attempt.done({nullptr, true});
    return;
  }
  address.waiting.push_back(std::move(attempt));
  go_on();
}

void Logins::forget_old() {
  if (addresses_.size() < max_addresses) {
    return;
  }
  const std::uint64_t now = now_us();
  std::erase_if(addresses_, [&](const auto& entry) {
    return entry.second.waiting.empty() && entry.second.free_at_us <= now;
  });
}

// The address after the latest one goes first.
void Logins::go_on() {
  send_due_refusals();
  while (!derives_ && !addresses_.empty()) {
    const std::uint64_t now = now_us();
    std::erase_if(addresses_, [&](const auto& entry) {
      return entry.second.waiting.empty() && now >= entry.second.failed_at_us + failures_count_us;
    });
    std::uint64_t next_us = std::numeric_limits<std::uint64_t>::max();
    const std::string* chosen = nullptr;
    const std::string* first = nullptr;
    for (const auto& [host, address] : addresses_) {
      if (address.waiting.empty()) {
        continue;
      }
      if (address.free_at_us > now) {
        next_us = std::min(next_us, address.free_at_us);
        continue;
      }
      first = first == nullptr ? &host : first;
      chosen = chosen == nullptr && host > last_ ? &host : chosen;
    }
    chosen = chosen == nullptr ? first : chosen;
    if (chosen == nullptr) {
      if (next_us != std::numeric_limits<std::uint64_t>::max()) {
        server_.backend().wake_by(next_us);
      }
      return;
    }
    const std::string host = *chosen;
    last_ = host;
    check(host);
  }
}

// Derives the keys that are missing, one after another. A name that nobody has takes as long as a
// wrong password.
void Logins::check(const std::string& host) {
  Attempt& attempt = addresses_.at(host).waiting.front();
  const auto user = users_.find(attempt.user);
  std::set<std::string> salts = user ? salts_of(*user) : std::set<std::string>();
  if (salts.empty()) {
    salts.insert(users_.keys().new_salt(attempt.user));
  }
  for (const std::string& salt : salts) {
    if (attempt.keys.contains(salt)) {
      continue;
    }
    if (auto known = users_.keys().find(attempt.digest, salt)) {
      attempt.keys.emplace(salt, std::move(*known));
      continue;
    }
    derives_ = true;
    users_.keys().tools().derive(attempt.digest, salt, [this, host, salt](std::string key) {
      derives_ = false;
      addresses_.at(host).waiting.front().keys.emplace(salt, std::move(key));
      check(host);
      go_on();
    });
    return;
  }
  finish(host);
}

void Logins::finish(const std::string& host) {
  Address& address = addresses_.at(host);
  const Attempt attempt = std::move(address.waiting.front());
  address.waiting.pop_front();
  const std::uint64_t now = now_us();
  const bool is_recent = address.failures > 0 && now < address.failed_at_us + failures_count_us;
  const auto user = users_.find(attempt.user);
  const auto is_right = [&](const Password& password) {
    return std::ranges::all_of(password.keys, [&](const Password::Key& key) {
      const auto found = attempt.keys.find(key.salt);
      return found != attempt.keys.end() && found->second == key.key;
    });
  };
  if (user && user->enabled &&
      (user->needs_no_password || std::ranges::any_of(user->passwords, is_right))) {
    for (const auto& [salt, key] : attempt.keys) {
      users_.keys().remember(attempt.digest, salt, key);
    }
    if (!is_recent && address.waiting.empty()) {
      addresses_.erase(host);
    }
    attempt.done({user});
    return;
  }
  refuse(host, attempt, is_recent);
}

// Also refuses the waiting attempts with the same user and password.
void Logins::refuse(const std::string& host, const Attempt& attempt, bool has_failed_lately) {
  Address& address = addresses_.at(host);
  if (!has_failed_lately) {
    address.failures = 0;
    address.failed_users.clear();
  }
  const bool is_new_user =
      address.failed_users.size() < max_stale_users &&
      address.failed_users.insert(std::hash<std::string>()(attempt.user)).second;
  address.failed_at_us = now_us();
  if (!is_new_user || !has_failed_lately) {
    address.free_at_us = address.failed_at_us + pause_after(++address.failures);
  }
  if (known_wrong_.size() >= max_known_wrong) {
    known_wrong_.clear();
  }
  const std::string print = fingerprint(host, attempt);
  known_wrong_.emplace(print, 1);
  std::vector<Done> refused;
  for (Attempt& other : std::exchange(address.waiting, {})) {
    if (other.user == attempt.user && other.digest == attempt.digest) {
      refused.push_back(std::move(other.done));
    } else {
      address.waiting.push_back(std::move(other));
    }
  }
  attempt.done({});
  for (Done& done : refused) {
    refuse_again(print, std::move(done));
  }
}

// The pause slows a client that connects again after each refusal.
void Logins::refuse_again(const std::string& fingerprint, Done done) {
  constexpr std::uint64_t pause_us = 2'000'000;
  constexpr std::size_t max_refusals = 10'000;
  if (++known_wrong_[fingerprint] <= free_failures || refusals_.size() >= max_refusals) {
    done({});
    return;
  }
  refusals_.emplace_back(now_us() + pause_us, std::move(done));
  server_.backend().wake_by(refusals_.front().first);
}

void Logins::send_due_refusals() {
  while (!refusals_.empty() && refusals_.front().first <= now_us()) {
    const Done done = std::move(refusals_.front().second);
    refusals_.pop_front();
    done({});
  }
  if (!refusals_.empty()) {
    server_.backend().wake_by(refusals_.front().first);
  }
}

// A change of the user may make the password right, so it changes the fingerprint, too.
std::string Logins::fingerprint(const std::string& host, const Attempt& attempt) {
  std::string context = host + " ";
  if (const auto user = users_.find(attempt.user); user && user->enabled) {
    for (const Password& password : user->passwords) {
      context += password.text();
    }
  }
  return users_.keys().fingerprint(attempt.digest, context + " " + attempt.user);
}

}  // namespace starling::resp
