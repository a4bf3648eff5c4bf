// Keeps the copy of one prefix equal to its owner (decision 0070).
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <starling/client.h>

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
  Options edge{};
  Options hub{};
};

// The code of the failure of a mirror with `is_once` that has copied all keys but the refused ones.
inline constexpr std::string_view keys_refused = "keys_refused";

// Returns only with `is_once`, or after a failure that no retry removes.
[[nodiscard]] std::optional<Failure> mirror_prefix(const Globals& globals, const MirrorPlan& plan);

// Follows the feeds of both sides. That of the copy shows writes of others, and late writes of an
// earlier mirror. The cursors are stored together, after the writes.
// After an error, a new one continues from the stored cursors, as after a kill. It also needs new
// sessions: no node would ever cover the token of a side that has lost its disk.
// Runs on: a thread of its own.
class PrefixMirror {
 public:
  PrefixMirror(const Globals& globals, const MirrorPlan& plan, Outage& outage);

  // With `is_new` the stored cursors are ignored.
  [[nodiscard]] Result<void> follow(bool is_new);
  // The reason of an error of `follow`, if the mirror must not begin. After its end, the
  // failure for refused keys.
  [[nodiscard]] const std::optional<Failure>& refusal() const { return refusal_; }
  [[nodiscard]] bool has_begun() const { return has_begun_; }

 private:
  using Changes = std::vector<KeyChange>;
  struct CopyChanges {
    bool has_reset = false;
    bool has_changes = false;
    int scans_ended = 0;
    std::set<std::string> other_keys;  // whose changes are no echoes
  };

  [[nodiscard]] Result<void> resume();
  [[nodiscard]] Result<void> begin();
  [[nodiscard]] Result<void> check_edge();
  [[nodiscard]] Result<void> check_hub();
  [[nodiscard]] Result<void> refuse(std::string what, std::string cause, std::string advice);
  [[nodiscard]] Result<bool> copy_has_keys();
  [[nodiscard]] Result<void> adopt();
  [[nodiscard]] Result<void> compare_all();
  [[nodiscard]] Result<void> round();
  [[nodiscard]] Result<CopyChanges> gather_copy();
  [[nodiscard]] Result<void> settle(Changes of_owner, std::set<std::string> unsettled);
  [[nodiscard]] Result<void> load_refused();
  [[nodiscard]] Result<void> note_refused(const std::set<std::string>& compared,
                                          const RefusedKeys& refused);
  [[nodiscard]] Result<void> store_cursors();
  [[nodiscard]] Result<void> check_state();
  [[nodiscard]] Watch watch(Client& side, std::string cursor = {}) const;

  const Globals& globals_;
  const MirrorPlan& plan_;
  Outage& outage_;
  const std::string subject_;  // for messages
  const std::string state_key_;
  const std::string refused_key_;  // a set at the edge, which outlasts a restart
  Client edge_{plan_.edge};
  Client hub_{plan_.hub};
  Client& owner_client_ = plan_.is_up ? edge_ : hub_;
  Client& copy_client_ = plan_.is_up ? hub_ : edge_;
  Watch owner_ = watch(owner_client_);
  Watch copy_ = watch(copy_client_);
  std::optional<Failure> refusal_;
  bool has_begun_ = false;  // it has stored cursors
  int scans_ = 0;           // that have not ended
  bool is_idle_ = false;
  std::chrono::steady_clock::time_point stored_at_;
  Echoes echoes_;
  RefusedKeys refused_;  // the reason is empty until this mirror has tried the key
  std::chrono::steady_clock::time_point retry_at_;
};

}  // namespace starling::cli
