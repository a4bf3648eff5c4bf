#include "server/node/admin_client.h"

#include <string>
#include <utility>

namespace starling {
namespace {

constexpr std::uint32_t patience_ms = 30'000;  // for the digests of all members
constexpr std::int64_t most_conflicts = 20;

wire::Command command_for(const http::Question& question) {
  switch (question.kind) {
    case http::Question::Kind::conflicts:
      return {wire::CommandCode::conflicts, 0, {}, {}, most_conflicts};
    case http::Question::Kind::why:
      return {wire::CommandCode::why, question.db, question.key, {}, 0};
    case http::Question::Kind::digests:
      break;
  }
  return {wire::CommandCode::status, 0, {}, {}, 1};  // 1: with digests
}

}  // namespace

void PageQuestions::ask(const http::Question& question,
                        std::function<void(http::CoreAnswer)> done) {
  const replica::RequestId id = ++last_;  // sessions of clients begin at 1 << 32
  open_.emplace(id, std::move(done));
  replica::ClientRequest request{.id = id, .request = {}};
  request.request.deadline_ms = patience_ms;
  request.request.commands.push_back(command_for(question));
  core_.step(std::move(request), question.key.size());
}

bool PageQuestions::take(const replica::Reply& reply) {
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
