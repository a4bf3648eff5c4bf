// The common part of XREAD and XREADGROUP.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "server/resp/call.h"
#include "server/resp/values/stream_replies.h"

namespace starling::resp {

struct StreamReadOptions {
  std::uint64_t count = 0;  // 0: all
  std::optional<std::int64_t> timeout_ms;
  std::size_t keys = 0;  // the first key; as many IDs follow the keys
  std::size_t streams = 0;
  // Of XREADGROUP: the places of the names among the arguments.
  std::size_t group = 0;
  std::size_t consumer = 0;
  bool keeps = true;  // false: NOACK
};
// Answers the error if the options are invalid.
[[nodiscard]] std::optional<StreamReadOptions> stream_read_options(const Call& call, bool in_group);

// The entries by stream, in the form that both commands answer.
class StreamReadReply {
 public:
  explicit StreamReadReply(const Call& call);
  StreamReadReply(const StreamReadReply&) = delete;
  StreamReadReply& operator=(const StreamReadReply&) = delete;
  ~StreamReadReply() = default;

  void add(std::string_view key, const EntryList& entries);
  [[nodiscard]] bool empty() const { return streams_ == 0; }
  void write(ReplyWriter& reply) const;

 private:
  std::string bytes_;
  ReplyWriter writer_;
  std::size_t streams_ = 0;
};

}  // namespace starling::resp
