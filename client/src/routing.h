// The decisions of a client about shards, without sockets and clocks.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <starling/options.h>

#include "wire/messages.h"
#include "wire/shard/routes.h"

namespace starling {

[[nodiscard]] bool equals_upper_case(std::string_view word, std::string_view upper);

// The slot of the first key of each command; nullopt if none has a key. Fails if they differ.
[[nodiscard]] Result<std::optional<shard::Slot>> slot_of(std::span<const wire::Command> commands);
[[nodiscard]] Error cross_slot_error(shard::Slot one, shard::Slot other);
[[nodiscard]] Error unowned_slot_error(shard::Slot slot);

// A node that lags or has just started takes back nothing that the client knows.
[[nodiscard]] shard::Routes merge_routes(const shard::Routes& known, const shard::Routes& told);
// Members that Options::endpoints names come first, then the ready ones by name, as in MOVED.
// `reached` has addresses that are known to work, by node id; they may differ from the advertised
// ones.
[[nodiscard]] std::vector<std::string> endpoints_of(
    const shard::Route& route, const Options& options,
    const std::map<std::uint64_t, std::string>& reached);

// The rest of a scan over all shards. All nodes read keys in the same order, so both halves of a
// shard can continue behind a cursor from before their split.
class ScanPosition {
 public:
  struct Part {
    shard::Slots slots;
    std::string cursor;  // of a node
  };

  // The cursor of a node stands for all slots.
  [[nodiscard]] static std::optional<ScanPosition> decode(std::string_view cursor);
  [[nodiscard]] std::string encode() const;  // empty at the end

  // These require that the scan has not ended.
  [[nodiscard]] const Part& current() const { return parts_.back(); }
  [[nodiscard]] shard::Slot slot() const { return current().slots.ranges().front().first; }
  // Puts off the other slots of the current part. Requires that `slots` has `slot()`.
  void narrow(const shard::Slots& slots);
  void advance(std::string cursor);

 private:
  std::vector<Part> parts_;
};

}  // namespace starling
