#include "server/resp/access/user_changes.h"

#include <algorithm>
#include <memory>
#include <optional>

#include "server/resp/session/session.h"

namespace starling::resp {

KeyOfPassword WantedKeys::of(const User& user) {
  const std::string usual = user.passwords.empty() ? "" : user.passwords.front().keys.front().salt;
  return [this, usual, name = user.name](std::string_view digest, std::string_view salt) {
    PasswordKeys& keys = call_.server.users().keys();
    const std::string used = !salt.empty()   ? std::string(salt)
                             : usual.empty() ? keys.new_salt(name)
                                             : usual;
    if (auto key = keys.find(digest, used)) {
      return Password::Key{used, std::move(*key)};
    }
    std::pair<std::string, std::string> wanted(digest, used);
    if (std::ranges::find(missing_, wanted) == missing_.end()) {
      missing_.push_back(std::move(wanted));
    }
    return Password::Key{used, ""};
  };
}

bool WantedKeys::must_wait() {
  if (missing_.empty()) {
    return false;
  }
  if (call_.tx != nullptr) {
    call_.reply.error(
        "ERR a password cannot be set within MULTI, because its key takes time to compute");
    return true;
  }
  call_.session.block(BlockReason::password_hash);
  const auto left = std::make_shared<std::size_t>(missing_.size());
  for (const auto& [digest, salt] : missing_) {
    const auto done = [&server = call_.server, id = call_.session.id(), left, digest,
                       salt](std::string key) {
      server.users().keys().remember(digest, salt, std::move(key));
      if (--*left == 0) {
        server.wake(id);
      }
    };
    call_.server.users().keys().tools().derive(digest, salt, done);
  }
  return true;
}

bool with_users(Call& call, Access access, const std::function<void(UserStore&)>& work) {
  const auto run = [&](replica::Transaction& transaction) {
    UserStore users(transaction);
    work(users);
  };
  if (call.tx != nullptr) {
    run(*call.tx);
    return !call.tx->error();
  }
  Backend& backend = call.server.backend();
  const auto outcome =
      backend.replica().run(run, {.writes = access == Access::write}, backend.now());
  if (outcome.refusal || outcome.ran != replica::Replica::ExecStatus::done) {
    call.session.effects().discard_audit();
  }
  if (outcome.refusal) {
    const bool is_loading = outcome.refusal->code == wire::ErrorCode::not_ready;
    call.reply.error((is_loading ? "LOADING " : "ERR ") + outcome.refusal->message);
    return false;
  }
  if (outcome.ran != replica::Replica::ExecStatus::done) {
    call.session.block(BlockReason::node_busy);
    return false;
  }
  call.server.users().refresh();
  return true;
}

bool change_user(Call& call, std::string_view name, std::span<const std::string> rules,
                 bool only_try) {
  PasswordKeys& keys = call.server.users().keys();
  WantedKeys wanted(call);
  std::string problem;
  bool must_wait = false;
  const bool done = with_users(call, Access::write, [&](UserStore& store) {
    const auto versions = store.read();
    const auto known = user_of(versions, std::string(name));
    User user = known.value_or(User(std::string(name)));
    const KeyOfPassword key_of = wanted.of(user);
    for (const std::string& rule : rules) {
      const bool is_plain = rule.starts_with('>') || rule.starts_with('<');
      if ((is_plain || rule.starts_with('#') || rule.starts_with('!')) && !keys.available()) {
        problem = "ERR this server has no passwords";
        return;
      }
      const std::string digest = is_plain ? keys.digest(rule.substr(1)) : "";
      if (const auto applied = user.apply(rule, digest, key_of); !applied) {
        problem = "ERR Error in ACL SETUSER modifier '" + rule +
                  "': " + std::string(applied.error().message);
        break;
      }
    }
    if (known && std::ranges::none_of(rules, [](auto& rule) { return is_word(rule, "RESET"); })) {
      user.keep_database_limit(*known);
    }
    if (wanted.must_wait()) {
      must_wait = true;
      return;
    }
    // A client's rule is written although it changes nothing here: it may revoke a grant that this
    // node has not seen. The node's own rules are repeated at each start.
    const auto texts = versions.find(name);
    const bool is_needless = known && known->describe() == user.describe() &&
                             (texts == versions.end() ||
                              (call.session.auth().is_trusted() && texts->second.size() == 1));
    if (problem.empty() && !only_try && !is_needless) {
      store.write(user);
      call.session.audit("ACL SETUSER " + user.name);
    }
  });
  if (must_wait) {
    return false;
  }
  if (!problem.empty()) {
    call.reply.error(problem);
  }
  return done && problem.empty();
}

}  // namespace starling::resp
