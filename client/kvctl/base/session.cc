#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/command.h"

namespace starling::cli {

Options Session::client_options() const {
  using namespace std::chrono_literals;
  const auto timeout = globals_.timeout_or(5s);
  // A node that hangs must leave time for the next ones.
  const auto shares = std::clamp<std::int64_t>(std::ssize(globals_.nodes), 1, 4);
  const auto connect_timeout = timeout - timeout / shares * (shares - 1);
  return {.endpoints = globals_.nodes,
          .learn_endpoints = false,
          .deadline = timeout,
          .connect_timeout = connect_timeout,
          .retry_for = 0ms,
          .home_patience = std::min<std::chrono::milliseconds>(timeout, 1s),
          .name = "kvctl " STARLING_VERSION,
          .tls = globals_.tls,
          .user = globals_.user,
          .password = globals_.password,
          .trace = globals_.trace,
          .route_to_shards = !globals_.shard,
          .reply_margin = std::chrono::milliseconds::max()};  // `deadline` limits each request
}

Client& Session::client() {
  if (!client_) {
    client_ = std::make_unique<Client>(client_options());
  }
  return *client_;
}

void Session::log_in(std::string user, std::string password) {
  globals_.user = std::move(user);
  globals_.password = std::move(password);
  client_.reset();
}

const shard::Slots& Session::slots() const {
  static const shard::Slots all = shard::Slots::all();
  return globals_.shard ? globals_.shard->slots : all;
}

std::string Session::where() const { return fmt::format("{}", fmt::join(globals_.nodes, ", ")); }

std::string find_kvd(const Invocation& call) {
  if (call.has("--kvd")) {
    return call.option("--kvd");
  }
  std::error_code error;
  const auto self = std::filesystem::read_symlink("/proc/self/exe", error);
  return (self.parent_path() / "kvd").string();
}

}  // namespace starling::cli
