#include "server/replica/log_pages.h"

#include <string>
#include <vector>

#include "crdt/varint.h"
#include "server/replica/checkpoint/pages/backup_context.h"

namespace starling::replica {
namespace {

wire::Error malformed_log_query() {
  return {wire::ErrorCode::bad_request,
          "the arguments must be a version vector, or two log positions"};
}

// The record of this tick counts, because it is written before the reply leaves (R2.2).
wire::Result describe_log(std::string_view argument, const Store& store, const Group& group,
                          const Feed& feed, Now now) {
  ByteReader in(argument);
  const VersionVector known = read_version_vector(in);
  if (!in.complete()) {
    return malformed_log_query();
  }
  const auto first = feed.first_record(known);
  const auto reaches = feed.reaches(known);
  if (!first || !reaches) {
    return wire::Error{wire::ErrorCode::storage, (first ? reaches.error() : first.error()).message};
  }
  const BackupContext context{.format = store.format(),
                              .now_ms = group.deadline_clocks().now_ms(now),
                              .clocks = group.deadline_clocks().shared_offsets()};
  std::string out;
  put_varint(out, store.bounds().first);
  put_varint(out, *first);
  put_varint(out, group.log_position() + (group.has_record() ? 1 : 0));
  put_u8(out, *reaches ? 1 : 0);
  put_version_vector(out, group.applied());
  put_bytes(out, context.encode());
  return out;
}

// Returns the next position and the runs. Without a position, the log has lost the first record.
wire::Result log_page(const std::vector<std::string>& args, const Store& store) {
  constexpr std::size_t max_bytes = 256u << 10;  // a few milliseconds
  constexpr std::uint64_t max_records = 2048;
  ByteReader from(args[0]);
  ByteReader to(args[1]);
  const std::uint64_t first = from.varint();
  const std::uint64_t last = to.varint();
  if (!from.complete() || !to.complete()) {
    return malformed_log_query();
  }
  std::string runs;
  std::uint64_t at = first;
  for (; at <= last && at - first < max_records && runs.size() < max_bytes; ++at) {
    const auto bytes = store.read_record(at);
    if (!bytes) {
      return wire::Error{wire::ErrorCode::storage, bytes.error().message};
    }
    const auto record = *bytes ? Record::decode(**bytes) : std::nullopt;
    if (!record) {
      return std::vector<std::string>{"", ""};
    }
    for (const Run& run : record->runs()) {
      put_run(runs, run);
    }
  }
  std::vector<std::string> page(2);
  put_varint(page[0], at);
  page[1] = std::move(runs);
  return page;
}

}  // namespace

wire::Result answer_log_query(const wire::Command& command, const Store& store, const Group& group,
                              const Feed& feed, Now now) {
  return command.args.size() == 1   ? describe_log(command.args[0], store, group, feed, now)
         : command.args.size() == 2 ? log_page(command.args, store)
                                    : malformed_log_query();
}

}  // namespace starling::replica
