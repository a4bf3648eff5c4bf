#include "client/src/escrow_sale.h"

#include <chrono>
#include <map>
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
constexpr std::chrono::milliseconds escrow_retry_pause{20};
constexpr std::chrono::milliseconds escrow_ask_pause{250};       // a gift is under way meanwhile
constexpr std::int64_t max_escrow_amount = 999'999'999'999'999;  // as in escrow.lua

bool has_error_word(const Result<Reply>& reply, std::string_view word) {
  return !reply && reply.error().message.starts_with(std::string(word) + " ");
}

// The library refuses before it writes, which the client cannot know of other functions. The first
// word of an error reply is its code, but Redis has none for a missing function.
Error escrow_error(const Result<Reply>& reply) {
  const Error& error = reply.error();
  if (has_error_word(reply, "UNSAFE")) {
    return {ErrorCode::refused, error.message};
  }
  if (error.code == ErrorCode::wrong_type) {
    return {error.code, error.message};
  }
  if (error.message.starts_with("ERR Function not found")) {
    return {ErrorCode::unsupported, "the library escrow is missing; run `kvctl escrow load`"};
  }
  return error;
}

// Takes an amount at the client's node, called home. If its share is too small, other nodes give
// parts of theirs. They never sell for the client, because its session would not cover such a sale.
class EscrowSale {
 public:
  EscrowSale(std::shared_ptr<Dispatcher> client, std::string key, std::uint8_t db,
             std::int64_t amount)
      : client_(std::move(client)), key_(std::move(key)), db_(db), amount_(amount) {}

  asio::awaitable<Result<bool>> run();

 private:
  using Clock = Wakeup::Clock;

  [[nodiscard]] Wakeup::Answer call(Dispatcher& node, CommandCode code,
                                    std::vector<std::string> words) const;
  // The addresses of nodes whose shares together cover what is missing; empty if there are none.
  asio::awaitable<std::vector<std::string>> find_holders();
  // True if a node has given something.
  asio::awaitable<bool> ask_for_gifts();

  std::shared_ptr<Dispatcher> client_;
  std::string key_;
  std::uint8_t db_;
  std::int64_t amount_;
  Wakeup wakeup_{client_->strand()};
  Clock::time_point deadline_ = Pipelines::after(client_->options().deadline);
  std::string home_;  // its node id
  std::int64_t missing_ = 0;
  std::set<std::string> skipped_;  // addresses of nodes that gave nothing, or did not answer
};

Wakeup::Answer EscrowSale::call(Dispatcher& node, CommandCode code,
                                std::vector<std::string> words) const {
  return wakeup_.submit(node, {Command{code, db_, key_, std::move(words), 0}},
                        {.deadline = time_until(deadline_)});
}

asio::awaitable<Result<bool>> EscrowSale::run() {
  auto ask_at = Clock::now();
  auto give_up_at = ask_at + escrow_replication_timeout;
  for (bool has_asked = false;; has_asked = true) {
    auto take = call(*client_, CommandCode::redis,
                     texts("FCALL", "escrow_take", "1", key_, std::to_string(amount_)));
    const auto taken = co_await wakeup_.take(std::move(take));
    if (taken || has_error_word(taken, "EMPTY")) {
      co_return taken.has_value();
    }
    if (!has_error_word(taken, "ELSEWHERE")) {
      co_return std::unexpected(escrow_error(taken));
    }
    std::string word;
    std::istringstream(taken.error().message) >> word >> home_ >> missing_;
    if (has_asked && Clock::now() >= give_up_at) {
      break;
    }
    if (Clock::now() >= ask_at) {
      const bool has_gift = co_await ask_for_gifts();
      ask_at = Clock::now() + (has_gift ? escrow_ask_pause : escrow_retry_pause);
      give_up_at = has_gift ? Clock::now() + escrow_replication_timeout : give_up_at;
    }
    const auto again_at = Clock::now() + escrow_retry_pause;
    if (again_at + escrow_retry_pause >= deadline_) {
      break;
    }
    while (Clock::now() < again_at) {
      co_await wakeup_.wait(again_at);
    }
  }
  co_return std::unexpected(
      Error{ErrorCode::unreachable,
            "the rest of '" + key_ + "' is at nodes that have not supplied it; nothing was taken",
            false, ErrorReason::stock_elsewhere});
}

// Asks all nodes at once, so the nearest ones give, and a hung one delays nobody.
asio::awaitable<std::vector<std::string>> EscrowSale::find_holders() {
  std::map<std::string, Wakeup::Answer> asked;
  for (const EndpointStatus& endpoint : client_->for_database(db_)->status().endpoints) {
    if (!skipped_.contains(endpoint.address) && !asked.contains(endpoint.address)) {
      asked[endpoint.address] = call(*client_->for_node(endpoint.address), CommandCode::redis_read,
                                     texts("FCALL_RO", "escrow_share", "1", key_));
    }
  }
  const auto until = Pipelines::after(client_->options().connect_timeout);
  std::vector<std::string> holders;
  for (std::int64_t available = 0;;) {
    for (const auto& [address, answer] : asked) {
      if (!answer->has_value() || !**answer) {
        continue;
      }
      const auto parts =
          parse_redis_reply((**answer)->values.front()).value_or(RedisReply()).list();
      if (parts.size() == 3 && parts[0].text() != home_ && parts[1].number().value_or(0) > 0) {
        holders.push_back(address);
        available += parts[1].number().value_or(0);
      }
    }
    if (available >= missing_) {
      co_return holders;
    }
    std::erase_if(asked, [](const auto& one) { return one.second->has_value(); });
    if (asked.empty() || Clock::now() >= until) {
      for (const auto& unanswered : asked) {
        skipped_.insert(unanswered.first);
      }
      co_return std::vector<std::string>();
    }
    co_await wakeup_.wait(until);
  }
}

asio::awaitable<bool> EscrowSale::ask_for_gifts() {
  const std::vector<std::string> holders = co_await find_holders();
  const std::int64_t wanted = missing_;
  for (auto holder = holders.begin(); holder != holders.end() && missing_ > 0; ++holder) {
    auto give = call(*client_->for_node(*holder), CommandCode::redis,
                     texts("FCALL", "escrow_give", "1", key_, home_, std::to_string(missing_)));
    const auto reply = co_await wakeup_.take(std::move(give));
    const std::int64_t gift =
        reply ? Decoder<FromRedis<std::int64_t>>::decode_value(reply->values.front()).value_or(0)
              : 0;
    if (gift == 0) {
      skipped_.insert(*holder);
    }
    missing_ -= gift;
  }
  co_return missing_ < wanted;
}

}  // namespace

asio::awaitable<Result<bool>> sell_from_escrow(std::shared_ptr<Dispatcher> dispatcher,
                                               std::string key, std::uint8_t db,
                                               std::int64_t amount) {
  if (amount < 1 || amount > max_escrow_amount) {
    co_return std::unexpected(Error{
        ErrorCode::bad_request, "ERR the amount must be a positive integer of up to 15 digits"});
  }
  EscrowSale sale(std::move(dispatcher), std::move(key), db, amount);
  co_return co_await sale.run();
}

}  // namespace starling
