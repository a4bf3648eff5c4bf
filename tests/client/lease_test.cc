// The requests of a lock at nodes that do not answer some of them.
#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <starling/client.h>

#include "client/src/pipelines.h"
#include "tests/client/fake_server.h"

namespace starling {
namespace {

using namespace std::chrono_literals;
using test::FakeServer;
using test::options_for;

// As a node at which the lock is strong and free.
wire::Response grant_lock(const wire::Request& request) {
  wire::Response response{.id = request.id, .token = {}, .results = {}};
  for (const wire::Command& command : request.commands) {
    if (command.number == -1) {
      response.results.emplace_back(std::int64_t{1});
    } else {
      response.results.emplace_back(std::string(command.args[0] == "GET" ? "$-1\r\n" : ":1\r\n"));
    }
  }
  return response;
}

TEST_CASE("the late release of a failed attempt does not name the owner of a later one") {
  FakeServer server;
  std::atomic<int> attempts = 0;
  server.behave([&](const wire::Request& request) {
    return request.commands.back().args[0] == "INCR" && ++attempts == 1
               ? FakeServer::error(request, wire::ErrorCode::timeout)
               : grant_lock(request);
  });
  Client client(options_for({server.address()}));
  const auto lock = client.lock("lock:x", {.ttl = 1h, .timeout = 30s});
  REQUIRE(lock.has_value());
  std::vector<std::string> owners;
  for (const wire::Request& request : server.requests()) {
    if (request.commands.back().args[0] == "INCR") {
      owners.push_back(request.commands[2].args[2]);
    }
  }
  REQUIRE(owners.size() == 2);
  CHECK(owners[0] != owners[1]);
}

TEST_CASE("renewals leave a node that answers only other calls") {
  FakeServer cut_off(1);
  FakeServer healthy(2);
  cut_off.behave([](const wire::Request& request) -> FakeServer::Answer {
    const wire::Command& last = request.commands.back();
    if (last.key != "lock:x") {
      return FakeServer::plain(request);
    }
    return last.args[0] == "SET" ? FakeServer::Answer(FakeServer::Silence{}) : grant_lock(request);
  });
  healthy.behave([](const wire::Request& request) {
    return request.commands.back().key == "lock:x" ? grant_lock(request)
                                                   : FakeServer::plain(request);
  });
  Options options = options_for({cut_off.address(), healthy.address()});
  options.deadline_limits_silence = true;
  Client client(options);
  const auto lock = client.lock("lock:x", {.ttl = 3s});
  REQUIRE(lock.has_value());
  for (int i = 0; i < 32; ++i) {
    CHECK(client.string("k").get().has_value());
    std::this_thread::sleep_for(100ms);
  }
  CHECK(lock->is_held());
}

TEST_CASE("the key of a fencing counter has the smallest number that gives the slot of its lock") {
  for (const std::string key : {"lock:report", "{jobs}:lock", "a{}b", "a{b", "\xff\x80"}) {
    const std::string prefix = key + ":fence:";
    unsigned number = 0;
    while (resp::key_slot(prefix + std::to_string(number)) != resp::key_slot(key)) {
      ++number;
    }
    CHECK(key_in_slot(resp::key_slot(key), prefix) == prefix + std::to_string(number));
  }
}

}  // namespace
}  // namespace starling
