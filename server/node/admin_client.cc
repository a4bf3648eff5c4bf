#include "server/node/admin_client.h"

#include <string>
#include <utility>

#include "server/node/page_data.h"
#include "server/node/page_value.h"
#include "server/resp/access/native_permissions.h"

namespace starling {
namespace {

constexpr std::uint32_t timeout_ms = 30'000;  // for the digests of all members
constexpr std::int64_t max_conflicts = 100;

}  // namespace

AdminClient::AdminClient(http::AdminServer* http, Loop& loop, net::Core& core, resp::Server& redis)
    : http_(http), core_(core), redis_(redis) {
  if (http == nullptr) {
    return;
  }
  end_tick();
  const auto on_main_thread = [&](auto method) {
    return [this, &loop, method](auto... arguments) {
      loop.post(std::bind_front(method, this, std::move(arguments)...));
    };
  };
  http->access().serve(on_main_thread(&AdminClient::log_in));
  http->serve(on_main_thread(&AdminClient::ask));
}

void AdminClient::end_tick() {
  resp::Users& users = redis_.users();
  if (http_ != nullptr &&
      std::exchange(users_generation_, users.generation()) != users.generation()) {
    http_->access().set_anonymous(users.is_open() ? page_user(*users.default_user())
                                                  : http::PageUser());
  }
}

void AdminClient::log_in(const std::string& remote, const std::string& user,
                         const std::string& password, std::function<void(http::PageUser)> done) {
  redis_.users().logins().ask(
      remote, user, password,
      [this, done = std::move(done), user, remote](const resp::Logins::Result& result) {
        if (!result.user && redis_.users().are_known()) {
          resp::note_denial(redis_, "auth", "HTTP", user, remote);
        }
        done(result.user ? page_user(*result.user) : http::PageUser());
      });
}

void AdminClient::ask(const http::AdminQuery& query, Done done) {
  using enum http::AdminQuery::Kind;
  using wire::CommandCode;
  if (query.kind == digests) {
    request({CommandCode::status, 0, {}, {}, 1}, std::move(done));  // 1: with digests
    return;
  }
  const auto user = redis_.users().find(query.user);
  if (!user) {
    done(std::unexpected(http::CoreRefusal{"this user does not exist any more", true}));
  } else if (!user->may_use_database(query.db)) {
    done(std::unexpected(
        http::CoreRefusal{"this user has no permission to use this database", true}));
  } else if (query.kind == conflicts) {
    request({CommandCode::conflicts, 0, {}, {}, max_conflicts}, std::move(done));
  } else if (query.kind == keys) {
    done(find_keys(redis_.backend(), *user, query));
  } else if (query.kind == value) {
    done(read_value(redis_, *user, query));
  } else if (query.kind == slow_log) {
    done(slow_log_json(redis_.slow_log()));
  } else if (may_explain(*user, query.key)) {
    request({CommandCode::why, query.db, query.key, {}, 0}, std::move(done));
  } else {
    done(std::unexpected(http::CoreRefusal{"this user has no permission to read this key", true}));
  }
}

void AdminClient::request(wire::Command command, Done done) {
  const replica::RequestId id = ++last_;  // sessions of clients begin at 1 << 32
  open_.emplace(id, std::move(done));
  const std::size_t bytes = command.key.size();
  replica::ClientRequest request{.id = id, .request = {}};
  request.request.deadline_ms = timeout_ms;
  request.request.commands.push_back(std::move(command));
  core_.step(std::move(request), bytes);
}

bool AdminClient::take(const replica::Reply& reply) {
  const auto found = open_.extract(reply.id);
  if (!found) {
    return false;
  }
  const auto& results = reply.response.results;
  const auto* error = results.empty() ? nullptr : std::get_if<wire::Error>(&results.front());
  const auto* json = results.empty() ? nullptr : std::get_if<std::string>(&results.front());
  if (json != nullptr) {
    found.mapped()(*json);
  } else {
    found.mapped()(std::unexpected(
        http::CoreRefusal{error != nullptr ? error->message : "the node gave no answer"}));
  }
  return true;
}

}  // namespace starling
