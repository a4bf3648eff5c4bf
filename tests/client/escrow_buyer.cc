// Buys from a stock with EscrowHandle, for tests/e2e/escrow_scenarios.py.
// usage: escrow_buyer ADDRESS [async]
// Each line of input is "add KEY AMOUNT" or "take KEY AMOUNT", and gets one line of output.
// "wait REPLICAS MS" waits for replicas, and "select - DB" changes the database.
#include <iostream>
#include <string>

#include <asio/co_spawn.hpp>
#include <asio/thread_pool.hpp>
#include <asio/use_future.hpp>
#include <starling/async_client.h>
#include <starling/client.h>

namespace {

template <typename T>
void print(const starling::Result<T>& result) {
  if (result) {
    std::cout << std::boolalpha << *result << std::endl;
    return;
  }
  const starling::Error& error = result.error();
  const bool is_elsewhere = error.reason == starling::ErrorReason::stock_elsewhere;
  std::cout << (error.maybe_applied ? "unknown: "
                : is_elsewhere      ? "elsewhere: "
                                    : "refused: ")
            << error.message << std::endl;
}

template <typename T>
T await_on(asio::thread_pool& pool, asio::awaitable<T> call) {
  return asio::co_spawn(pool, std::move(call), asio::use_future).get();
}

}  // namespace

int main(int argc, char** argv) {
  if (argc < 2) {
    return 2;
  }
  const starling::Options options{.endpoints = {argv[1]},
                                  .deadline = std::chrono::seconds(20),
                                  .reply_margin = std::chrono::seconds(20)};
  starling::Client client(options);
  asio::thread_pool pool(1);
  starling::AsyncClient async_client(pool.get_executor(), options);
  std::string verb;
  std::string key;
  std::uint8_t db = 0;
  for (std::int64_t amount = 0; std::cin >> verb >> key >> amount;) {
    if (verb == "select") {
      db = static_cast<std::uint8_t>(amount);
      std::cout << "ok" << std::endl;
    } else if (verb == "wait") {
      const std::chrono::milliseconds timeout(amount);
      print(argc > 2 ? await_on(pool, async_client.wait_for_replicas(std::stoul(key), timeout))
                     : client.wait_for_replicas(std::stoul(key), timeout));
    } else if (verb == "add") {
      print(argc > 2 ? await_on(pool, async_client.escrow(key, db).add(amount))
                     : client.escrow(key, db).add(amount));
    } else {
      print(argc > 2 ? await_on(pool, async_client.escrow(key, db).take(amount))
                     : client.escrow(key, db).take(amount));
    }
  }
}
