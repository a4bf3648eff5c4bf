#include "server/replica/checkpoint/pages/backup_context.h"

#include <map>
#include <memory>
#include <utility>

#include "crdt/origin_stream.h"
#include "crdt/varint.h"

namespace starling::replica {

std::string BackupContext::encode() const {
  std::string bytes;
  put_varint(bytes, format);
  put_be(bytes, static_cast<std::uint64_t>(now_ms));
  if (clocks != nullptr) {
    put_be(bytes, static_cast<std::uint64_t>(clocks->wall_ms()));
    for (const auto& [process, ahead_ms] : clocks->by_process()) {
      put_origin(bytes, process);
      put_be(bytes, static_cast<std::uint64_t>(ahead_ms));
    }
  }
  return bytes;
}

std::optional<BackupContext> BackupContext::decode(std::string_view bytes) {
  ByteReader in(bytes);
  const auto milliseconds = [&in] {
    constexpr std::int64_t max_ms = std::int64_t{1} << 60;  // so that sums do not overflow
    const auto ms = static_cast<std::int64_t>(in.be<std::uint64_t>());
    if (ms < -max_ms || ms > max_ms) {
      in.fail();
    }
    return ms;
  };
  BackupContext context;
  context.format = in.varint();
  context.now_ms = milliseconds();
  if (in.ok() && !in.at_end()) {
    const std::int64_t wall_ms = milliseconds();
    std::map<Origin, std::int64_t> by_process;
    while (in.ok() && !in.at_end()) {
      const Origin process = read_origin(in);
      by_process[process] = milliseconds();
    }
    context.clocks = std::make_shared<const DeadlineOffsets>(wall_ms, std::move(by_process));
  }
  return in.ok() ? std::optional(std::move(context)) : std::nullopt;
}

}  // namespace starling::replica
