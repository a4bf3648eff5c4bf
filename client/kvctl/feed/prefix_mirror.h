// Keeps the copy of one prefix equal to its owner (decision 0070).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/feed/echoes.h"
#include "client/kvctl/feed/key_copier.h"
#include "client/kvctl/feed/service.h"

namespace starling::cli {

// The keys of the edge in which the cursors are stored begin so.
inline constexpr std::string_view mirror_state_prefix = "starling.mirror:";

struct MirrorPlan {
  std::string prefix;
  bool is_up = false;  // the edge owns the prefix
  bool adopts = false;
  bool overwrites = false;
  bool is_once = false;
  std::chrono::milliseconds interval{};
};

// Follows the feeds of both sides. That of the copy shows writes of others, and late writes of an
// earlier mirror. The cursors are stored together, after the writes.
// Runs on: a thread of its own.
class PrefixMirror {
 public:
  PrefixMirror(const Globals& globals, Client& edge, Client& hub, MirrorPlan plan);

  // Returns only with `is_once`, or after a failure that no retry removes.
  [[nodiscard]] std::optional<Failure> run();

 private:
  using Changes = std::vector<KeyChange>;

  [[nodiscard]] Result<void> follow();
  [[nodiscard]] Result<void> resume();
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] Result<bool> copy_has_keys();
  [[nodiscard]] Result<void> adopt();
  void compare_all();
  [[nodiscard]] Result<void> round();
  [[nodiscard]] Result<void> settle(Changes of_owner, const Changes& of_copy);
  [[nodiscard]] Result<void> store_cursors(std::string condition);
  [[nodiscard]] Result<void> check_state() const;
  [[nodiscard]] Watch watch(Client& side, std::string cursor = {}) const;

  const Globals& globals_;
  const MirrorPlan plan_;
  const std::string subject_;  // for messages
  const std::string state_key_;
  Client& edge_;
  Client& owner_client_;
  Client& copy_client_;
  Watch owner_ = watch(owner_client_);
  Watch copy_ = watch(copy_client_);
  Outage outage_{globals_, subject_};
  std::optional<Failure> refusal_;
  bool ignores_state_ = false;  // its cursors are of another hub or edge
  bool is_fresh_ = false;       // both watches are going to reset
  int scans_ = 0;               // that have not ended
  bool is_idle_ = false;
  std::chrono::steady_clock::time_point stored_at_;
  Echoes echoes_;
};

}  // namespace starling::cli
