// The feature levels of the members, and the data that this node may write beside them (R6.2).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/error.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// Keeps the feature level that each member has announced, and derives the FeatureRules from them.
// Invariant: the level of a member outlives its link and a restart. A member without a known level
// counts as the oldest.
// Runs on: main thread.
class MemberFeatures {
 public:
  MemberFeatures(Group& group, const OwnStatus& own, const LinkTable& links, const Members& members,
                 FeatureLevels levels);

  void note_features(Link& link, std::uint32_t level);
  void note_key_rows(Link& link, wire::KeyRows theirs);
  // The rules for the present members. nullopt if they are as in the last call.
  [[nodiscard]] std::optional<FeatureRules> take_new_rules();
  // Fails if a member may not know disk format 4. The error is a text for people.
  [[nodiscard]] Expected<void> check_format_4() const;
  // True if `levels` has changed since the last call, and must be stored.
  [[nodiscard]] bool take_changed();
  [[nodiscard]] const FeatureLevels& levels() const { return levels_; }

 private:
  [[nodiscard]] std::optional<wire::Member> member_below(std::uint32_t level) const;
  [[nodiscard]] bool allows_format_4() const;
  [[nodiscard]] std::string level_6_problem() const;
  [[nodiscard]] std::string must_know(std::string_view features, const wire::Member& member) const;

  Group& group_;
  const OwnStatus& own_;
  const LinkTable& links_;
  const Members& members_;

  FeatureLevels levels_;
  bool levels_changed_ = false;
  // The inputs of the rules that `take_new_rules` has returned last.
  bool rules_are_stale_ = true;
  std::uint64_t members_with_rules_ = 0;  // the hash of the member list
  wire::KeyRows key_rows_with_rules_ = wire::KeyRows::off;
};

}  // namespace starling::replica
