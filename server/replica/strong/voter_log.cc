#include "server/replica/strong/voter_log.h"

#include <ranges>
#include <utility>
#include <vector>

#include "server/raft/codec.h"
#include "server/replica/state_machine/record.h"

namespace starling::replica {
namespace {

std::unexpected<StoreError> lost_record(std::uint64_t position) {
  return std::unexpected(StoreError{StoreError::Code::corruption,
                                    "log record " + std::to_string(position) +
                                        ", which may have its votes, is missing or corrupt"});
}

}  // namespace

StoreResult<strong::RaftState> VoterLog::recover(const Store& store, const Dot& instance) {
  const LogBounds bounds = store.bounds();
  std::vector<strong::RaftWrite> writes;  // the latest first
  std::uint64_t position = bounds.last;
  for (; position >= bounds.first && synced_whole_ == UINT64_MAX; --position) {
    const auto bytes = store.read_record(position);
    const auto record = bytes && *bytes ? Record::decode(**bytes) : std::nullopt;
    if (record && record->raft().empty()) {
      continue;
    }
    auto part = record ? strong::decode<strong::RaftRecord>(record->raft()) : std::nullopt;
    if (!part) {
      return lost_record(position);
    }
    if (part->instance != instance) {
      break;
    }
    writes.push_back(std::move(part->write));
    synced_whole_ = part->is_whole ? position : synced_whole_;
  }
  if (!writes.empty() && synced_whole_ == UINT64_MAX) {
    return lost_record(position);
  }
  strong::RaftState state(instance);
  for (const strong::RaftWrite& write : writes | std::views::reverse) {
    state.apply(write);
  }
  return state;
}

std::string VoterLog::write(const strong::RaftState& state, std::optional<strong::RaftWrite> change,
                            std::uint64_t position, std::uint64_t checkpoint) {
  if (std::exchange(checkpoint_, checkpoint) != checkpoint) {
    whole_ = position;
    return strong::encode(strong::RaftRecord{state.instance(), true, state.write_from(0)});
  }
  return change ? strong::encode(strong::RaftRecord{state.instance(), false, std::move(*change)})
                : std::string();
}

void VoterLog::synced(std::uint64_t position) {
  if (whole_ <= position) {
    synced_whole_ = whole_;
  }
}

}  // namespace starling::replica
