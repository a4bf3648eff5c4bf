// Keeps the strings of price: in a map, until price:end is set. usage: local_copy [HOST:PORT]
#include <iostream>
#include <map>
#include <thread>

#include <starling/client.h>

int main(int argc, char** argv) {
  using namespace std::chrono_literals;
  using enum starling::KeyChange::Kind;
  starling::Client client(argc > 1 ? argv[1] : "127.0.0.1:7001");
  starling::Watch watch = client.watch({.prefix = "price:"});
  std::map<std::string, std::string> prices;
  bool is_complete = false;
  while (!prices.contains("price:end")) {
    const auto changes = watch.next(10s);
    if (!changes) {  // the copy stays usable
      std::cerr << changes.error().message << '\n';
      std::this_thread::sleep_for(1s);
      continue;
    }
    for (const starling::KeyChange& change : *changes) {
      is_complete = change.kind == synced || (is_complete && change.kind != reset);
      if (change.kind == reset) {
        prices.clear();
      } else if (change.kind == set) {
        prices[change.key] = change.value;
      } else if (change.kind != synced) {
        prices.erase(change.key);  // it is gone, or no string
      }
    }
    if (is_complete && !changes->empty()) {
      for (const auto& [key, price] : prices) {
        std::cout << key << '=' << price << ' ';
      }
      std::cout << '\n' << std::flush;
    }
  }
}
