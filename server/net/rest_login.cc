#include "server/net/rest_login.h"

#include <algorithm>
#include <utility>

#include "server/resp/session/permissions.h"
#include "server/rest/operation.h"

namespace starling::net {
namespace {

// The time does not depend on where they differ, because `known` may be another client's token.
bool is_same_secret(std::string_view given, std::string_view known) {
  unsigned difference = given.size() == known.size() ? 0 : 1;
  for (std::size_t i = 0; i < std::min(given.size(), known.size()); ++i) {
    difference |= static_cast<unsigned char>(given[i] ^ known[i]);
  }
  return difference == 0;
}

std::string ip_of_peer(std::string_view address) {
  const auto parsed = parse_address(address);
  return parsed ? canonical_ip(parsed->host).value_or("") : "";
}

}  // namespace

RestLogin::RestLogin(resp::Session& session, const RestConfig& config, Rejections& rejections,
                     std::string peer, std::function<void()> wake)
    : session_(session),
      config_(config),
      rejections_(rejections),
      peer_(std::move(peer)),
      peer_ip_(ip_of_peer(peer_)),
      wake_(std::move(wake)) {}

// Another client of a proxy must not learn from a quick answer that it has guessed the last token,
// so a new address needs a new login, too.
std::optional<RestLogin::Verdict> RestLogin::admit(const rest::HttpRequest& request) {
  if (!check_) {
    std::string token = rest::token_of(request);
    std::string address = client_address(request);
    session_.server().users().refresh();
    if (user_ == session_.auth().user() && address == session_.remote() &&
        is_same_secret(token, token_) && is_listed()) {
      return Verdict();
    }
    token_ = std::move(token);
    user_.reset();
    session_.auth().log_out();
    session_.set_remote(std::move(address));
    if (token_.empty()) {
      rejections_.note(Port::rest, Rejection::login, session_.remote(), "no token");
      return std::unexpected(
          rest::Refusal{401, "NOAUTH send the header 'Authorization: Bearer USER:PASSWORD'"});
    }
    if (!token_.contains(':') || !is_listed()) {
      return refuse("the token names no user of --rest-users");
    }
    begin_check();
    began_us_ = check_->asked_us;
  }
  if (retry_full_queue() || !check_->result) {
    return std::nullopt;
  }
  return end_check(*std::exchange(check_, nullptr)->result);
}

// An application may open hundreds of connections at once, while the node still computes the first
// hash of its password. Clients would not repeat a refused request. False if the wait is over.
bool RestLogin::retry_full_queue() {
  constexpr std::uint64_t interval_us = 100'000;
  constexpr std::uint64_t timeout_us = 5'000'000;
  resp::Backend& backend = session_.server().backend();
  const std::uint64_t now_us = backend.now().monotonic_us;
  if (awaits_queue() && now_us >= check_->asked_us + interval_us) {
    begin_check();
  }
  if (!awaits_queue() || now_us >= began_us_ + timeout_us) {
    return false;
  }
  backend.wake_by(check_->asked_us + interval_us);
  return true;
}

void RestLogin::begin_check() {
  check_ = std::make_shared<Check>();
  check_->asked_us = session_.server().backend().now().monotonic_us;
  const std::string_view password = std::string_view(token_).substr(user_name().size() + 1);
  session_.server().users().logins().ask(session_.remote(), user_name(), password,
                                         [check = check_, wake = wake_](auto result) {
                                           check->result = std::move(result);
                                           wake();
                                         });
}

RestLogin::Verdict RestLogin::end_check(resp::Logins::Result result) {
  const resp::Users& users = session_.server().users();
  if (!result.user && !users.are_known()) {
    return std::unexpected(rest::Refusal{503, "LOADING " + std::string(users.why_unknown())});
  }
  if (result.is_busy || (result.user && result.user != users.find(user_name()))) {
    return std::unexpected(rest::Refusal{
        503, result.is_busy ? "TRYAGAIN too many logins from this address wait for their check"
                            : "TRYAGAIN the user has changed during the login"});
  }
  if (!result.user) {
    resp::log_failed_login(session_, "AUTH", user_name());
    return refuse("wrong user or password");
  }
  if (result.user->needs_no_password) {
    return refuse("the user has nopass, and needs a password for --rest");
  }
  user_ = std::move(result.user);
  session_.auth().log_in(user_);
  has_ever_succeeded_ = true;
  return {};
}

// Only the log has the cause, so that the answer does not show which users exist.
RestLogin::Verdict RestLogin::refuse(std::string_view cause) {
  rejections_.note(Port::rest, Rejection::login, session_.remote(), cause);
  return std::unexpected(rest::Refusal{
      401,
      "WRONGPASS the token must be USER:PASSWORD of an enabled user that is in --rest-users and "
      "has a password"});
}

bool RestLogin::is_still_valid() const {
  const resp::User& current = *session_.auth().user();
  // A merge may give a password further keys, so one common key is enough.
  const auto is_kept = [&](const resp::Password& old) {
    return std::ranges::any_of(current.passwords, [&](const resp::Password& password) {
      return std::ranges::find_first_of(password.keys, old.keys) != password.keys.end();
    });
  };
  return user_ && is_listed() && current.enabled && std::ranges::all_of(user_->passwords, is_kept);
}

bool RestLogin::is_listed() const { return std::ranges::count(config_.users, user_name()) > 0; }

std::string_view RestLogin::user_name() const {
  return std::string_view(token_).substr(0, token_.find(':'));
}

bool RestLogin::is_proxy(const std::string& ip) const {
  return std::ranges::count(config_.proxies, ip) > 0;
}

// Each proxy appends the address of its peer. Entries before that of the first trusted proxy are
// the client's own text.
std::string RestLogin::client_address(const rest::HttpRequest& request) const {
  std::string ip = peer_ip_;
  for (std::string_view list = request.forwarded_for; !list.empty() && is_proxy(ip);) {
    const std::size_t start = list.find_last_of(", \t") + 1;
    auto forwarded = canonical_ip(list.substr(start));
    if (!forwarded) {
      break;
    }
    ip = std::move(*forwarded);
    list = list.substr(0, list.substr(0, start).find_last_not_of(", \t") + 1);
  }
  return ip == peer_ip_ ? peer_ : to_string(Address{ip, 0});
}

}  // namespace starling::net
