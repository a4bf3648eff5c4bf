#include <charconv>
#include <cstddef>
#include <system_error>
#include <utility>

#include <starling/stream.h>

#include "common/try.h"

namespace starling {
namespace {

std::unexpected<Error> malformed_stream_reply() {
  return std::unexpected(Error{ErrorCode::protocol, "a reply about a stream is malformed"});
}

// The parts of a list with at least `min_size` of them; else null.
std::vector<RedisReply>* parts_of(RedisReply& reply, std::size_t min_size) {
  auto* const parts = std::get_if<std::vector<RedisReply>>(&reply.value);
  return parts != nullptr && parts->size() >= min_size ? parts : nullptr;
}

// [id, [field, value, …]]
Result<StreamRecord> record_of(RedisReply& reply) {
  auto* const parts = parts_of(reply, 2);
  if (parts == nullptr) {
    return malformed_stream_reply();
  }
  const auto id = convert_reply<StreamEntryId>(std::move((*parts)[0]));
  auto words = convert_reply<std::vector<std::string>>(std::move((*parts)[1]));
  if (!id || !words || words->size() % 2 != 0) {
    return malformed_stream_reply();
  }
  StreamRecord record{.id = *id};
  for (std::size_t i = 0; i < words->size(); i += 2) {
    record.fields.insert_or_assign(std::move((*words)[i]), std::move((*words)[i + 1]));
  }
  return record;
}

// [id, consumer, idle ms, deliveries]
Result<PendingRecord> pending_record_of(RedisReply& reply) {
  auto* const parts = parts_of(reply, 4);
  if (parts == nullptr) {
    return malformed_stream_reply();
  }
  const auto id = convert_reply<StreamEntryId>(std::move((*parts)[0]));
  auto consumer = (*parts)[1].text();
  const auto idle_ms = (*parts)[2].number();
  const auto deliveries = (*parts)[3].number();
  if (!id || !consumer || !idle_ms || !deliveries) {
    return malformed_stream_reply();
  }
  return PendingRecord{*id, std::move(*consumer), std::chrono::milliseconds(*idle_ms), *deliveries};
}

// Nil counts as an empty list.
template <typename T>
Result<std::vector<T>> convert_each(RedisReply& reply, Result<T> (*convert)(RedisReply&)) {
  std::vector<T> all;
  auto* const parts = parts_of(reply, 0);
  if (parts == nullptr) {
    return reply.is_nil() ? Result<std::vector<T>>() : malformed_stream_reply();
  }
  for (RedisReply& part : *parts) {
    auto one = TRY(convert(part));
    all.push_back(std::move(one));
  }
  return all;
}

}  // namespace

template <>  // NOLINTNEXTLINE(performance-unnecessary-value-param): as in the other specializations
Result<StreamEntryId> convert_reply<StreamEntryId>(RedisReply reply) {
  const std::string text = reply.text().value_or("");
  const char* const end = text.data() + text.size();
  StreamEntryId id;
  const auto ms = std::from_chars(text.data(), end, id.ms);
  if (ms.ec != std::errc{} || ms.ptr == end || *ms.ptr != '-') {
    return malformed_stream_reply();
  }
  const auto sequence = std::from_chars(ms.ptr + 1, end, id.sequence);
  if (sequence.ec != std::errc{} || sequence.ptr != end) {
    return malformed_stream_reply();
  }
  return id;
}

template <>
Result<std::vector<StreamRecord>> convert_reply<std::vector<StreamRecord>>(RedisReply reply) {
  return convert_each(reply, record_of);
}

template <>
Result<std::vector<PendingRecord>> convert_reply<std::vector<PendingRecord>>(RedisReply reply) {
  return convert_each(reply, pending_record_of);
}

// [cursor, entries, IDs of deleted entries]
template <>
Result<ClaimedRecords> convert_reply<ClaimedRecords>(RedisReply reply) {
  auto* const parts = parts_of(reply, 2);
  if (parts == nullptr) {
    return malformed_stream_reply();
  }
  const auto cursor = convert_reply<StreamEntryId>(std::move((*parts)[0]));
  auto records = convert_each((*parts)[1], record_of);
  if (!cursor || !records) {
    return malformed_stream_reply();
  }
  return ClaimedRecords{*cursor, std::move(*records)};
}

// Nil, or [[key, entries]]
Result<std::vector<StreamRecord>> Decoder<FromStreamRead>::decode_value(const Value& value) {
  auto reply = TRY(parse_redis_reply(value));
  auto* const streams = parts_of(reply, 1);
  auto* const stream = streams != nullptr ? parts_of(streams->front(), 2) : nullptr;
  if (stream == nullptr) {
    return reply.is_nil() ? Result<std::vector<StreamRecord>>() : malformed_stream_reply();
  }
  return convert_each((*stream)[1], record_of);
}

}  // namespace starling
