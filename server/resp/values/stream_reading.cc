#include "server/resp/values/stream_reading.h"

#include <algorithm>

#include "crdt/types/string.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"

namespace starling::resp {

std::optional<StreamReadOptions> stream_read_options(const Call& call, bool in_group) {
  const auto refuse = [&](std::string why) {
    call.reply.error("ERR " + std::move(why));
    return std::nullopt;
  };
  StreamReadOptions options;
  for (std::size_t i = 1; i < call.size() && options.keys == 0; ++i) {
    const std::size_t left = call.size() - i - 1;
    if (left > 0 && is_word(call[i], "BLOCK")) {
      options.timeout_ms = parse_integer(call[++i]);
      if (!options.timeout_ms || *options.timeout_ms < 0) {
        return refuse(options.timeout_ms ? "timeout is negative"
                                         : "timeout is not an integer or out of range");
      }
    } else if (left > 0 && is_word(call[i], "COUNT")) {
      const auto count = call.integer(++i);
      if (!count) {
        return std::nullopt;
      }
      options.count = static_cast<std::uint64_t>(std::max<std::int64_t>(*count, 0));
    } else if (left > 0 && is_word(call[i], "STREAMS")) {
      options.keys = i + 1;
    } else if (is_word(call[i], "NOACK") || (left > 1 && is_word(call[i], "GROUP"))) {
      if (!in_group) {
        return refuse("The " + upper_case(call[i]) +
                      " option is only supported by XREADGROUP. You called XREAD instead.");
      }
      if (is_word(call[i], "NOACK")) {
        options.keeps = false;
      } else {
        options.group = ++i;
        options.consumer = ++i;
      }
    } else {
      break;
    }
  }
  if (options.keys == 0) {
    call.syntax_error();
    return std::nullopt;
  }
  options.streams = (call.size() - options.keys) / 2;
  if ((call.size() - options.keys) % 2 != 0) {
    return refuse(
        "Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.");
  }
  if (in_group && options.group == 0) {
    return refuse("Missing GROUP option for XREADGROUP");
  }
  return options;
}

StreamReadReply::StreamReadReply(const Call& call) : writer_(bytes_) {
  writer_.set_protocol(call.reply.protocol());
  writer_.limit(call.server.options().max_reply_bytes);
  writer_.on_overflow([&call] { call.reply.overflow(); });
}

void StreamReadReply::add(std::string_view key, const EntryList& entries) {
  if (writer_.protocol() == Protocol::resp2) {
    writer_.array(2);
  }
  writer_.bulk(key);
  entries.write(writer_);
  ++streams_;
}

void StreamReadReply::write(ReplyWriter& reply) const {
  reply.protocol() == Protocol::resp2 ? reply.array(streams_) : reply.map(streams_);
  reply.parts(writer_);
}

}  // namespace starling::resp
