// The section Keyspace of INFO: how many keys a database has, and how many of them have a deadline.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "server/replica/objects/transaction.h"

namespace starling::resp {

struct KeyFigures {
  std::int64_t keys = 0;
  std::int64_t expires = 0;
  std::int64_t average_ttl_ms = 0;  // of keys with a deadline
};

// Nothing counts the deadlines, so they are estimated from a sample. The figures are exact if the
// sample has all keys. A sample takes up to a millisecond, and many clients send INFO whenever they
// connect. So the sample of a large database serves for a second.
// Runs on: main thread.
class KeySampler {
 public:
  static constexpr std::int64_t max_keys = 256;  // of a sample

  // The search ends when `is_late` is true.
  using IsLate = std::function<bool()>;
  [[nodiscard]] KeyFigures figures(replica::Transaction& transaction, std::uint8_t db,
                                   std::uint64_t now_us, const IsLate& is_late);

 private:
  struct Sample {
    std::int64_t keys = 0;
    std::int64_t expiring = 0;
    double ttl_ms = 0;  // the sum
    bool has_all_keys = false;
    std::uint64_t serves_until_us = 0;  // monotonic
  };
  [[nodiscard]] static Sample sample_keys(replica::Transaction& transaction, std::uint8_t db,
                                          const IsLate& is_late);
  [[nodiscard]] static Sample sample_deadlines(replica::Transaction& transaction, std::uint8_t db,
                                               const IsLate& is_late);

  std::map<std::uint8_t, Sample> latest_;  // of each database
};

}  // namespace starling::resp
