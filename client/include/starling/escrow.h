// A stock that is never oversold, also during a partition. It needs `kvctl escrow load`, and nodes
// with --sync always.
//
//   const auto sold = client.escrow("stock:lamps").take(2);   // Result<bool>
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include <starling/redis_reply.h>

namespace starling {

// Each node sells from its own share of the stock. `Face` is Client or AsyncClient.
template <typename Face>
class EscrowHandle {
 public:
  EscrowHandle(Face& face, std::string key, std::uint8_t db)
      : face_(&face), key_(std::move(key)), db_(db) {}

  // Adds to the share of the client's node, and returns that share.
  auto add(std::int64_t amount) const {
    return face_->template call<FromRedis<std::int64_t>>(
        Command{CommandCode::redis,
                db_,
                key_,
                {"FCALL", "escrow_add", "1", key_, std::to_string(amount)},
                0});
  }
  // Takes the whole amount or nothing; false if the stock is too small. If the share of the
  // client's node is too small, the other nodes are asked. If they do not supply the rest, the
  // error has ErrorReason::stock_elsewhere. The amount is taken at most once: see
  // Error::maybe_applied.
  auto take(std::int64_t amount) const { return face_->take_from_escrow(key_, db_, amount); }

 private:
  Face* face_;
  std::string key_;
  std::uint8_t db_;
};

}  // namespace starling
