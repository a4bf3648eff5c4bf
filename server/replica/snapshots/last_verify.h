// The time at which `kvctl verify` last found no fault (docs/internals/client-protocol.md,
// "Verification").
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "server/replica/base/clock.h"
#include "server/replica/effects.h"
#include "storage/store.h"

namespace starling::replica {

// The client compares the members, so the client reports the result to each of them.
// Runs on: main thread.
class LastVerify {
 public:
  // The only argument of a `verify` command that is such a report. No cursor is so short.
  static constexpr std::string_view argument = "clean";

  explicit LastVerify(const Store& store);

  void note(Now now) {
    unix_ms_ = now.unix_ms;
    is_stored_ = false;
  }
  // Stores a new time as a fact, once the disk has room.
  void collect(Effects& effects);
  [[nodiscard]] std::optional<std::uint64_t> age_ms(Now now) const;

 private:
  const Store& store_;
  std::uint64_t unix_ms_ = 0;  // 0: never
  bool is_stored_ = true;
};

}  // namespace starling::replica
