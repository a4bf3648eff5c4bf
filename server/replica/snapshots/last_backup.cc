#include "server/replica/snapshots/last_backup.h"

#include <algorithm>
#include <string>
#include <utility>

#include "crdt/varint.h"
#include "server/replica/base/facts.h"

namespace starling::replica {
namespace {

std::optional<std::uint64_t> decode_backup_time(std::string_view bytes) {
  ByteReader in(bytes);
  const auto unix_ms = in.be<std::uint64_t>();
  return in.complete() ? std::optional(unix_ms) : std::nullopt;
}

}  // namespace

LastBackup::LastBackup(const Store& store)
    : store_(store),
      unix_ms_(
          decode_backup_time(store.get_fact(fact_backup).value_or(std::nullopt).value_or(""))) {}

wire::Result LastBackup::note(const wire::Command& command, Now now) {
  const auto unix_ms =
      command.args.size() == 1 ? decode_backup_time(command.args.front()) : std::nullopt;
  if (!unix_ms) {
    return wire::Error{wire::ErrorCode::bad_request,
                       "the argument must be the time of the backup, in eight bytes"};
  }
  unix_ms_ = std::min(*unix_ms, now.unix_ms);
  is_stored_ = false;
  return wire::Ok{};
}

void LastBackup::collect(Effects& effects) {
  if (!is_stored_ && unix_ms_ && store_.has_room(0)) {
    std::string bytes;
    put_be(bytes, *unix_ms_);
    effects.facts.push_back({std::string(fact_backup), std::move(bytes)});
    is_stored_ = true;
  }
}

std::optional<std::uint64_t> LastBackup::age_ms(Now now) const {
  return unix_ms_ ? std::optional(now.unix_ms - std::min(now.unix_ms, *unix_ms_)) : std::nullopt;
}

}  // namespace starling::replica
