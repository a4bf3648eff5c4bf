// Dialing by name, with a lookup that the test answers itself.
#include "server/net/dialer.h"

#include <atomic>
#include <future>
#include <optional>

#include <doctest/doctest.h>

namespace starling::net {
namespace {

struct Dialing {
  using tcp = asio::ip::tcp;
  static constexpr std::chrono::milliseconds timeout{300};

  Dialed dial(Dialer& dialer, const std::string& address) {
    std::optional<Dialed> result;
    dialer.dial(address, {}, [&](Dialed dialed) { result = std::move(dialed); });
    return await(result);
  }
  Dialed await(std::optional<Dialed>& result) {
    while (!result) {
      REQUIRE(context.run_one_for(std::chrono::seconds(30)) > 0);
    }
    return std::move(*result);
  }

  asio::io_context context;
  SocketSet sockets{context};
  tcp::acceptor member{context, {asio::ip::make_address("127.0.0.2"), 0}};
  Dialer::Endpoints endpoints{member.local_endpoint()};
};

TEST_CASE_FIXTURE(Dialing, "a slow lookup neither times out nor delays other names") {
  std::promise<void> answer;
  Dialer dialer(
      context, sockets, timeout,
      [found = endpoints, answered = answer.get_future().share()](const Address& address) {
        if (address.host == "slow") {
          answered.wait();
        }
        return found;
      });
  std::optional<Dialed> slow;
  dialer.dial("slow:1", {}, [&](Dialed dialed) { slow = std::move(dialed); });
  CHECK(dial(dialer, "quick:1").has_value());
  context.run_for(2 * timeout);
  answer.set_value();
  CHECK(await(slow).has_value());
}

TEST_CASE_FIXTURE(
    Dialing, "the last answer serves while no name server answers, but not for a removed name") {
  const std::vector<Dialer::Found> answers{
      endpoints, std::unexpected(make_error_code(asio::error::host_not_found_try_again)),
      std::unexpected(make_error_code(asio::error::host_not_found))};
  std::atomic<std::size_t> asked = 0;
  Dialer dialer(context, sockets, timeout, [&](const Address&) { return answers.at(asked++); });
  CHECK(dial(dialer, "member:1").has_value());
  CHECK(dial(dialer, "member:1").has_value());
  CHECK_FALSE(dial(dialer, "member:1").has_value());
}

TEST_CASE_FIXTURE(Dialing, "a dead address of a name does not hide the next one") {
  tcp::acceptor dead(context, {asio::ip::address_v4::loopback(), 0});
  endpoints.push_back(dead.local_endpoint());
  Dialer dialer(context, sockets, timeout, [this](const Address&) { return endpoints; });
  tcp::socket filler(context);
  SUBCASE("if it drops packets") {
    dead.listen(0);
    filler.connect(dead.local_endpoint());
  }
  SUBCASE("if it accepts and never answers") { CHECK(dial(dialer, "member:1").has_value()); }
  const Dialed dialed = dial(dialer, "member:1");
  REQUIRE(dialed.has_value());
  CHECK((*dialed)->remote().starts_with("127.0.0.2:"));
}

}  // namespace
}  // namespace starling::net
