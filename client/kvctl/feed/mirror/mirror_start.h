// Decides how the mirror of a prefix may begin, from what has happened to each side.
// docs/operate/edge.md has the table.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/base/output.h"
#include "client/kvctl/feed/mirror/key_copier.h"
#include "client/kvctl/feed/mirror/upload_guard.h"

namespace starling::cli {

// "mirror --up 'shop17:'"
[[nodiscard]] std::string mirror_subject(const MirrorPlan& plan);

// A side that disowns its cursor was replaced. The copy is overwritten only if the owner is known
// to be the newer side, or if the operator demands it.
class MirrorStart {
 public:
  enum class Way : std::uint8_t {
    resume,       // both sides are at the stored cursors
    compare_all,  // the caller restarts both feeds
  };

  // Keeps references to all.
  MirrorStart(const Globals& globals, const MirrorPlan& plan, MirrorSide& edge, MirrorSide& hub,
              MirrorLink& link, StoredMirrorState& state, UploadGuard& guard);

  // Adopts keys if that is needed and allowed.
  [[nodiscard]] Result<Way> prepare();
  // Refuses if the edge has a state that copies some of these keys in the other direction, with the
  // same hub. --overwrite deletes such a state instead.
  [[nodiscard]] Result<void> exclude_other_direction();
  // The reason of an error of these two, if the mirror must not begin.
  [[nodiscard]] const std::optional<Failure>& refusal() const { return refusal_; }

 private:
  using CursorState = MirrorSide::CursorState;

  [[nodiscard]] Result<void> begin_without_cursors();
  // The states of other mirrors with this direction whose prefixes overlap this one.
  [[nodiscard]] Result<std::vector<KeyChange>> overlapping_states(std::string_view direction);
  [[nodiscard]] Result<bool> has_same_hub(const KeyChange& opposite_state);
  // Each returns a reason why an adoption is not safe, or an empty text.
  [[nodiscard]] Result<std::string> other_upload();
  [[nodiscard]] Result<std::string> restore_without_state();
  [[nodiscard]] Result<Way> begin_with_cursors();
  [[nodiscard]] Result<void> check_new_hub();
  [[nodiscard]] Result<void> check_no_other_mirror();
  [[nodiscard]] Result<void> accept_other_hub();
  [[nodiscard]] Result<void> adopt_missing();
  [[nodiscard]] Result<void> catch_up_with_hub(CursorState of_hub);
  [[nodiscard]] std::uint64_t count_at_hub() const {
    return uploads_at_hub_ ? uploads_at_hub_->count : 0;
  }
  [[nodiscard]] Result<void> check_adopted(Result<RefusedKeys> outcome);
  [[nodiscard]] static Result<bool> has_keys(MirrorSide& side);
  [[nodiscard]] std::unexpected<Error> refuse_to_choose(std::string cause);
  [[nodiscard]] std::string overwrite_with(std::string_view direction) const;
  [[nodiscard]] std::unexpected<Error> refuse(std::string what, std::string cause,
                                              std::string advice);

  const Globals& globals_;
  const MirrorPlan& plan_;
  MirrorSide& edge_;
  MirrorSide& hub_;
  MirrorLink& link_;
  StoredMirrorState& state_;
  UploadGuard& guard_;
  std::optional<UploadGuard::Uploads> uploads_at_hub_;
  std::optional<Failure> refusal_;
};

}  // namespace starling::cli
