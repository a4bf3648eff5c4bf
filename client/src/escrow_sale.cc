#include "client/src/escrow_sale.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <set>
#include <sstream>
#include <utility>
#include <vector>

#include <starling/handles.h>

#include "client/src/pipelines.h"
#include "client/src/wakeup.h"

namespace starling {
namespace {

// Long enough for gifts and sales of other nodes to reach the client's node.
constexpr std::chrono::seconds escrow_replication_timeout{1};
constexpr std::chrono::milliseconds escrow_retry_pause{50};

bool has_error_word(const Result<Reply>& reply, std::string_view word) {
  return !reply && reply.error().message.starts_with(std::string(word) + " ");
}

// The library refuses before it writes, which the client cannot know of other functions.
Error escrow_error(Error error) {
  if (error.message.starts_with("UNSAFE ")) {
    return {ErrorCode::refused, std::move(error.message)};
  }
  if (error.message.starts_with("ERR the amount")) {
    return {ErrorCode::bad_request, std::move(error.message)};
  }
  if (error.message.starts_with("ERR Function not found")) {
    return {ErrorCode::unsupported, "the library escrow is missing; run `kvctl escrow load`"};
  }
  return error;
}

// Takes an amount at the client's node, called home. If its share is too small, the first node to
// report a sufficient share sells instead, and refills home for later sales. If no single share
// suffices, the nodes give theirs to home.
class EscrowSale {
 public:
  EscrowSale(std::shared_ptr<Dispatcher> client, std::string key, std::uint8_t db,
             std::int64_t amount)
      : client_(std::move(client)), key_(std::move(key)), db_(db), amount_(amount) {}

  asio::awaitable<Result<bool>> run();

 private:
  using Clock = Wakeup::Clock;
  struct Share {
    std::shared_ptr<Dispatcher> holder;
    std::int64_t amount = 0;
  };

  [[nodiscard]] Wakeup::Answer call(Dispatcher& node, CommandCode code,
                                    std::vector<std::string> words) const;
  [[nodiscard]] Wakeup::Answer take_at(Dispatcher& node) const {
    return call(node, CommandCode::redis,
                texts("FCALL", "escrow_take", "1", key_, std::to_string(amount_)));
  }
  [[nodiscard]] Wakeup::Answer give_at(Dispatcher& node, std::int64_t amount) const {
    return call(node, CommandCode::redis,
                texts("FCALL", "escrow_give", "1", key_, home_, std::to_string(amount)));
  }
  // Ends early with a share that covers the amount; that one is last.
  asio::awaitable<std::vector<Share>> read_other_shares();
  asio::awaitable<void> gather(std::vector<Share> shares);

  std::shared_ptr<Dispatcher> client_;
  std::string key_;
  std::uint8_t db_;
  std::int64_t amount_;
  Wakeup wakeup_{client_->strand()};
  Clock::time_point deadline_ = Pipelines::after(client_->options().deadline);
  std::string home_;  // its node id
  std::int64_t missing_ = 0;
};

Wakeup::Answer EscrowSale::call(Dispatcher& node, CommandCode code,
                                std::vector<std::string> words) const {
  return wakeup_.submit(node, {Command{code, db_, key_, std::move(words), 0}},
                        {.deadline = time_until(deadline_)});
}

asio::awaitable<Result<bool>> EscrowSale::run() {
  for (std::optional<Clock::time_point> give_up_at;;) {
    const auto at_home = co_await wakeup_.take(take_at(*client_));
    if (at_home || has_error_word(at_home, "EMPTY")) {
      co_return at_home.has_value();
    }
    if (!has_error_word(at_home, "ELSEWHERE")) {
      co_return std::unexpected(escrow_error(at_home.error()));
    }
    std::string word;
    std::istringstream(at_home.error().message) >> word >> home_ >> missing_;

    auto shares = co_await read_other_shares();
    give_up_at = give_up_at.value_or(Clock::now() + escrow_replication_timeout);
    if (!shares.empty() && shares.back().amount >= amount_) {
      const auto sold = co_await wakeup_.take(take_at(*shares.back().holder));
      if (sold) {
        if (shares.back().amount > amount_) {
          (void)give_at(*shares.back().holder, 1);
        }
        co_return true;
      }
      if (!has_error_word(sold, "ELSEWHERE") && !has_error_word(sold, "EMPTY") &&
          escrow_error(sold.error()).maybe_applied) {
        co_return std::unexpected(sold.error());
      }
    } else {
      co_await gather(std::move(shares));
    }
    const auto again_at = Clock::now() + escrow_retry_pause;
    if (again_at >= std::min(*give_up_at, deadline_)) {
      co_return std::unexpected(Error{
          ErrorCode::unreachable,
          "the rest of '" + key_ + "' is at nodes that have not supplied it; nothing was taken",
          false, ErrorReason::stock_elsewhere});
    }
    while (Clock::now() < again_at) {
      co_await wakeup_.wait(again_at);
    }
  }
}

// Asks all nodes at once, so the nearest one wins, and a dead one gets no write of unknown outcome.
asio::awaitable<std::vector<EscrowSale::Share>> EscrowSale::read_other_shares() {
  std::vector<std::pair<std::shared_ptr<Dispatcher>, Wakeup::Answer>> asked;
  std::set<std::string> addresses;
  for (const EndpointStatus& endpoint : client_->status().endpoints) {
    if (addresses.insert(endpoint.address).second) {
      const auto node = client_->for_node(endpoint.address);
      asked.emplace_back(
          node, call(*node, CommandCode::redis_read, texts("FCALL_RO", "escrow_share", "1", key_)));
    }
  }
  const auto until = Pipelines::after(client_->options().connect_timeout);
  std::vector<Share> shares;
  for (;;) {
    for (auto& [node, answer] : asked) {
      if (!answer->has_value() || !**answer) {
        continue;
      }
      const auto parts =
          parse_redis_reply((**answer)->values.front()).value_or(RedisReply()).list();
      if (parts.size() == 3 && parts[0].text() != home_ && parts[1].number().value_or(0) > 0) {
        shares.push_back({node, parts[1].number().value_or(0)});
        if (shares.back().amount >= amount_) {
          co_return shares;
        }
      }
    }
    std::erase_if(asked, [](const auto& one) { return one.second->has_value(); });
    if (asked.empty() || Clock::now() >= until) {
      co_return shares;
    }
    co_await wakeup_.wait(until);
  }
}

asio::awaitable<void> EscrowSale::gather(std::vector<Share> shares) {
  std::int64_t available = 0;
  for (const Share& share : shares) {
    available += share.amount;
  }
  for (const Share& share : shares) {
    if (missing_ <= 0 || available < missing_) {
      break;
    }
    const auto gift = co_await wakeup_.take(give_at(*share.holder, missing_));
    available -= share.amount;
    missing_ -=
        gift ? Decoder<FromRedis<std::int64_t>>::decode_value(gift->values.front()).value_or(0) : 0;
  }
}

}  // namespace

asio::awaitable<Result<bool>> sell_from_escrow(std::shared_ptr<Dispatcher> dispatcher,
                                               std::string key, std::uint8_t db,
                                               std::int64_t amount) {
  EscrowSale sale(std::move(dispatcher), std::move(key), db, amount);
  co_return co_await sale.run();
}

}  // namespace starling
