// Scripts and waiting pops at nodes that refuse a part of a pipeline.
#include <algorithm>
#include <chrono>
#include <string>

#include <doctest/doctest.h>
#include <starling/client.h>

#include "tests/client/fake_server.h"

namespace starling {
namespace {

using namespace std::chrono_literals;
using test::FakeServer;
using test::options_for;

// Other requests get nil.
FakeServer::Behaviour answer_pipelines(const std::string& replies) {
  return [replies](const wire::Request& request) {
    const bool is_pipeline = request.commands.front().code == wire::CommandCode::pipeline;
    return wire::Response{
        .id = request.id, .token = {}, .results = {is_pipeline ? replies : "$-1\r\n"}};
  };
}

std::ptrdiff_t pipelines_with(const FakeServer& server, const std::string& word) {
  return std::ranges::count_if(server.requests(), [&](const wire::Request& request) {
    const wire::Command& command = request.commands.front();
    return command.code == wire::CommandCode::pipeline && command.args.front().contains(word);
  });
}

TEST_CASE("no command is sent behind a SELECT that the node refuses") {
  FakeServer server;
  server.behave(answer_pipelines("-NOPERM no select\r\n"));
  Client client(options_for({server.address()}));
  const Error error = client.script("return 1", 1).run({}).error();
  CHECK(error.code == ErrorCode::refused);
  CHECK_FALSE(error.maybe_applied);
  CHECK(client.list("l", 1).pop_left(3s).error().code == ErrorCode::refused);
  CHECK(client.watch({.db = 1}).run({{"DEL", "k"}}).error().code == ErrorCode::refused);
  CHECK(pipelines_with(server, "SELECT") == 3);
  for (const char* word : {"EVAL", "BLPOP", "CRDT.CHANGES"}) {
    CHECK(pipelines_with(server, word) == 0);
  }
}

TEST_CASE("scripts and pops leave a node that is not ready, and a script that writes runs once") {
  FakeServer cut_off(1);
  FakeServer healthy(2);
  cut_off.behave(answer_pipelines("-CLUSTERDOWN no leader\r\n"));
  healthy.behave(answer_pipelines("*2\r\n$1\r\nl\r\n$1\r\nx\r\n"));
  const Options options = options_for({cut_off.address(), healthy.address()});
  CHECK(Client(options).script("return 1").query({}).has_value());
  CHECK(Client(options).list("l").pop_left(30s) == "x");

  Client client(options);
  const auto script = client.script("return 'writes'");
  CHECK(script.run({}).error().maybe_applied);
  CHECK(pipelines_with(healthy, "writes") == 0);
  CHECK(script.run({}).has_value());
  CHECK(pipelines_with(cut_off, "writes") == 1);
}

TEST_CASE("scripts and waiting pops refuse an operation id") {
  FakeServer server;
  Client client(options_for({server.address()}));
  const CallOptions once{.operation = OperationId{7, 1}};
  CHECK(client.script("return 1").with(once).run({}).error().code == ErrorCode::bad_request);
  CHECK(client.list("l").with(once).pop_left(1s).error().code == ErrorCode::bad_request);
  CHECK(server.requests().empty());
}

TEST_CASE("a pop waits even if its deadline is shorter than the reply margin") {
  FakeServer server;
  server.behave(answer_pipelines("*2\r\n$1\r\nl\r\n$1\r\nx\r\n"));
  Options options = options_for({server.address()});
  options.reply_margin = 3s;
  CHECK(Client(options).list("l").with({.deadline = 2s}).pop_left(30s) == "x");
}

}  // namespace
}  // namespace starling
