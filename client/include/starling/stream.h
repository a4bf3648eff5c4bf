// The values of streams. StreamHandle in handles.h has the calls.
#pragma once

#include <chrono>
#include <compare>
#include <cstdint>
#include <string>
#include <vector>

#include <starling/redis_reply.h>

namespace starling {

// The default value comes before all entries.
struct StreamEntryId {
  std::uint64_t ms = 0;
  std::uint64_t sequence = 0;

  // For example "1700000000000-3".
  [[nodiscard]] std::string text() const {
    return std::to_string(ms) + "-" + std::to_string(sequence);
  }
  friend auto operator<=>(const StreamEntryId&, const StreamEntryId&) = default;
};

// An entry of a stream. If it names a field twice, `fields` has the last value.
struct StreamRecord {
  StreamEntryId id{};
  Fields fields{};
  friend bool operator==(const StreamRecord&, const StreamRecord&) = default;
};

// An entry that a consumer has got and not acknowledged.
struct PendingRecord {
  StreamEntryId id{};
  std::string consumer{};
  std::chrono::milliseconds idle{};  // since the last delivery
  std::int64_t deliveries = 0;
};

struct ClaimedRecords {
  StreamEntryId cursor{};  // for the next call; the default value after the last pending entry
  std::vector<StreamRecord> records{};
};

template <>
Result<StreamEntryId> convert_reply<StreamEntryId>(RedisReply reply);
template <>
Result<std::vector<StreamRecord>> convert_reply<std::vector<StreamRecord>>(RedisReply reply);
template <>
Result<std::vector<PendingRecord>> convert_reply<std::vector<PendingRecord>>(RedisReply reply);
template <>
Result<ClaimedRecords> convert_reply<ClaimedRecords>(RedisReply reply);

// `call<FromStreamRead>` returns the entries in the reply to XREAD or XREADGROUP of one stream.
struct FromStreamRead {};
template <>
struct AnswerOf<FromStreamRead> {
  using Type = std::vector<StreamRecord>;
};
template <>
struct Decoder<FromStreamRead> {
  static Result<std::vector<StreamRecord>> decode_value(const Value& value);
};

}  // namespace starling
