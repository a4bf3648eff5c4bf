#include "server/security/first_users.h"

#include <utility>
#include <vector>

#include "common/text/editor_text.h"
#include "server/config/text_file.h"

namespace starling {
namespace {

std::string request_of(const std::vector<std::string>& words) {
  std::string bytes = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words) {
    bytes += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  }
  return bytes;
}

// True if a member has not said that it knows users. While a cluster forms, a node often hears of a
// member before it meets it.
bool awaits_member(resp::Backend& backend) {
  bool may_write = true;
  (void)backend.replica().run(
      [&](replica::Transaction& tx) { may_write = tx.may_write_format_2(); }, {.is_internal = true},
      backend.now());
  return !may_write;
}

}  // namespace

FirstUsers::FirstUsers(resp::Server& server, Log& log, std::string_view password, bool load)
    : server_(server), log_(log), password_(password), load_(load) {
  server_.users().override_default(std::make_shared<const resp::User>("default"));
}

Expected<FirstUsers::State> FirstUsers::resume() {
  constexpr std::uint64_t retry_us = 1'000'000;
  const std::uint64_t now_us = server_.backend().now().monotonic_us;
  resp::Users& users = server_.users();
  users.refresh();
  if (!session_) {
    if (key_ == Key::under_way || !users.are_known() || now_us < retry_at_us_) {
      return wait();
    }
    send_commands();
  }
  const std::string& output = session_->output();
  if (output.starts_with('-') || output.contains("\n-")) {
    const std::size_t begin = output.find('-') + 1;
    std::string error = output.substr(begin, output.find('\r', begin) - begin);
    const bool lacks_file = load_ && !users.are_stored();  // only one password can hold in memory
    if (lacks_file && !awaits_member(server_.backend())) {
      return errors::invalid(std::move(error));
    }
    const bool is_first = std::exchange(retry_at_us_, now_us + retry_us) == 0;
    if (is_first && lacks_file) {
      log_.warning("the users of --acl-file wait for a member", {{"error", error}});
    } else if (is_first) {
      log_.warning("the password of the flag holds only at this node, until the node can write",
                   {{"error", error}});
    }
    session_.reset();
    return wait();
  }
  constexpr std::string_view ok = "+OK\r\n";
  if (output.size() < replies_ * ok.size()) {
    return State::working;
  }
  users.override_default(nullptr);
  return State::done;
}

void FirstUsers::send_commands() {
  session_ = std::make_unique<resp::Session>(server_, "kvd:0", "kvd:0");
  session_->auth().trust();
  replies_ = 0;
  if (load_ && !server_.users().are_stored()) {
    ++replies_;
    session_->received(request_of({"ACL", "LOAD"}));
  }
  if (!password_.empty()) {
    ++replies_;
    session_->received(request_of(
        {"ACL", "SETUSER", "default", "on", "resetpass", ">" + password_, "~*", "&*", "+@all"}));
  }
}

// The key of the password takes time to derive, so only a node that has to wait derives it.
FirstUsers::State FirstUsers::wait() {
  if (!password_.empty() && key_ == Key::missing) {
    key_ = Key::under_way;
    resp::PasswordKeys& keys = server_.users().keys();
    const std::string digest = keys.digest(password_);
    const std::string salt = keys.new_salt("default");
    keys.tools().derive(digest, salt, [this, digest, salt](const std::string& key) {
      auto user = std::make_shared<resp::User>(resp::User::usual_default());
      const auto key_of = [&](std::string_view /*digest*/, std::string_view /*salt*/) {
        return resp::Password::Key{salt, key};
      };
      if (user->apply(">" + password_, digest, key_of)) {
        server_.users().override_default(std::move(user));
      }
      key_ = Key::known;
      server_.backend().want_tick(0);
    });
  }
  if (server_.users().are_known() && retry_at_us_ != 0) {
    server_.backend().wake_by(retry_at_us_);
  }
  return key_ == Key::under_way ? State::working : State::waiting;
}

Expected<std::string> read_password_file(const std::string& path) {
  const auto text = read_text_file(path);
  if (!text || bare_line(*text).empty()) {
    const std::string why = text ? "its first line is empty" : "it " + text.error().message;
    return errors::invalid("--default-password-file: " + path + " has no password: " + why);
  }
  return std::string(bare_line(*text));
}

}  // namespace starling
