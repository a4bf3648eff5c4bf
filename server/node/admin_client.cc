#include "server/node/admin_client.h"

#include <string>
#include <utility>

#include "server/resp/access/native_permissions.h"

namespace starling {
namespace {

constexpr std::uint32_t timeout_ms = 30'000;  // for the digests of all members
constexpr std::int64_t max_conflicts = 20;

wire::Command command_for(const http::AdminQuery& query) {
  switch (query.kind) {
    case http::AdminQuery::Kind::conflicts:
      return {wire::CommandCode::conflicts, 0, {}, {}, max_conflicts};
    case http::AdminQuery::Kind::why:
      return {wire::CommandCode::why, query.db, query.key, {}, 0};
    case http::AdminQuery::Kind::digests:
      break;
  }
  return {wire::CommandCode::status, 0, {}, {}, 1};  // 1: with digests
}

http::PagePermission page_permission(const resp::User& user) {
  return resp::may_see_data(user)     ? http::PagePermission::data
         : resp::may_see_status(user) ? http::PagePermission::status
                                      : http::PagePermission::none;
}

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
    http_->access().set_open(users.is_open() ? page_permission(*users.default_user())
                                             : http::PagePermission::none);
  }
}

void AdminClient::log_in(const std::string& remote, const std::string& user,
                         const std::string& password,
                         std::function<void(http::PagePermission)> done) {
  redis_.users().logins().ask(
      remote, user, password,
      [this, done = std::move(done), user, remote](const resp::Logins::Result& result) {
        if (!result.user && redis_.users().are_known()) {
          resp::note_denial(redis_, "auth", "HTTP", user, remote);
        }
        done(result.user ? page_permission(*result.user) : http::PagePermission::none);
      });
}

void AdminClient::ask(const http::AdminQuery& query, std::function<void(http::CoreAnswer)> done) {
  const replica::RequestId id = ++last_;  // sessions of clients begin at 1 << 32
  open_.emplace(id, std::move(done));
  replica::ClientRequest request{.id = id, .request = {}};
  request.request.deadline_ms = timeout_ms;
  request.request.commands.push_back(command_for(query));
  core_.step(std::move(request), query.key.size());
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
    found.mapped()(std::unexpected(error != nullptr ? error->message : "the node gave no answer"));
  }
  return true;
}

}  // namespace starling
