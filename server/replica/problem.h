// A reason why a node is degraded or not ready.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

namespace starling::replica {

struct Problem {
  enum class Code : std::uint8_t {
    expelled,
    stopping,
    joining,
    state_transfer,
    state_transfer_failed,
    corrupt,
    checkpoint_failed,
    memory_full,
    disk_full,
    member_refused,
    member_unreachable,
    clock_skew,
    certificate,
    replication_stalled,
    no_quorum,
    rule_pending,
    no_slots,
    slot_map,
    shard_unreachable,
    shards_differ,
    data_full,
    bounds_differ,
    behind,
    disk_stalled,
    removal_due,
    directory_missing,
  };

  Code code = Code::expelled;
  std::string text;       // for people; its figures may change while the problem lasts
  std::string subject{};  // tells problems of one code apart: a member, for example
};

[[nodiscard]] constexpr std::string_view code_name(Problem::Code code) {
  constexpr std::array names{"expelled",
                             "stopping",
                             "joining",
                             "state_transfer",
                             "state_transfer_failed",
                             "corrupt",
                             "checkpoint_failed",
                             "memory_full",
                             "disk_full",
                             "member_refused",
                             "member_unreachable",
                             "clock_skew",
                             "certificate",
                             "replication_stalled",
                             "no_quorum",
                             "rule_pending",
                             "no_slots",
                             "slot_map",
                             "shard_unreachable",
                             "shards_differ",
                             "data_full",
                             "bounds_differ",
                             "behind",
                             "disk_stalled",
                             "removal_due",
                             "directory_missing"};
  static_assert(names.size() == static_cast<std::size_t>(Problem::Code::directory_missing) + 1);
  return names[static_cast<std::size_t>(code)];
}

}  // namespace starling::replica
