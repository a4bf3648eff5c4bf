#include "server/node/admin_client.h"

#include <string>
#include <utility>

namespace starling {
namespace {

constexpr std::uint32_t timeout_ms = 30'000;  // for the digests of all members
constexpr std::int64_t most_conflicts = 20;

wire::Command command_for(const http::AdminQuery& query) {
  switch (query.kind) {
    case http::AdminQuery::Kind::conflicts:
      return {wire::CommandCode::conflicts, 0, {}, {}, most_conflicts};
    case http::AdminQuery::Kind::why:
      return {wire::CommandCode::why, query.db, query.key, {}, 0};
    case http::AdminQuery::Kind::digests:
      break;
  }
  return {wire::CommandCode::status, 0, {}, {}, 1};  // 1: with digests
}

}  // namespace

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
