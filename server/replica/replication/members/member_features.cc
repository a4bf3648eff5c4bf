#include "server/replica/replication/members/member_features.h"

#include <algorithm>
#include <utility>

namespace starling::replica {

MemberFeatures::MemberFeatures(Group& group, const OwnStatus& own, const LinkTable& links,
                               const Members& members, FeatureLevels levels)
    : group_(group), own_(own), links_(links), members_(members), levels_(std::move(levels)) {}

// Remembers the level of members only, because any number of other nodes may connect.
void MemberFeatures::note_features(Link& link, std::uint32_t level) {
  link.features.level = level;
  rules_are_stale_ = true;
  if (members_.find(link.node) == nullptr) {
    return;
  }
  if (const auto known = levels_.find(link.node);
      known == levels_.end() || known->second != level) {
    levels_[link.node] = level;
    levels_changed_ = true;
  }
}

void MemberFeatures::note_key_rows(Link& link, wire::KeyRows theirs) {
  rules_are_stale_ = std::exchange(link.features.key_rows, theirs) != theirs || rules_are_stale_;
  group_.disk_format().note_peer(theirs);
}

// An older node would refuse an entry of format 2, and all later ones of its writer (R6.2).
std::optional<FeatureRules> MemberFeatures::take_new_rules() {
  const wire::KeyRows key_rows = group_.disk_format().key_rows();
  if (!rules_are_stale_ && members_with_rules_ == members_.hash() &&
      key_rows_with_rules_ == key_rows) {
    return std::nullopt;
  }
  rules_are_stale_ = false;
  members_with_rules_ = members_.hash();
  key_rows_with_rules_ = key_rows;
  FeatureRules rules{members_.stream_tag(own_.node), {}, allows_format_4(), level_6_problem()};
  if (const auto member = member_below(wire::format_2_feature)) {
    rules.problem = must_know("streams, users, functions and TTLs of hash fields", *member);
  }
  if (const auto member = member_below(wire::call_options_feature)) {
    rules.level_7_problem = must_know("copies of registers with several values", *member);
  }
  return rules;
}

Expected<void> MemberFeatures::check_format_4() const {
  const auto member = member_below(wire::key_row_feature);
  if (!member || group_.disk_format().key_rows() == wire::KeyRows::required) {
    return {};
  }
  return errors::conflict("every member must know disk format 4, and " + member->name +
                          (levels_.contains(member->node) ? " has not said so: upgrade it"
                                                          : " has not met this node: start it") +
                          ", or run `kvctl forget " + member->name + "`");
}

bool MemberFeatures::take_changed() { return std::exchange(levels_changed_, false); }

// A member that has not announced this feature level.
std::optional<wire::Member> MemberFeatures::member_below(std::uint32_t level) const {
  for (const wire::Member& member : members_.all()) {
    const auto known = levels_.find(member.node);
    if (member.node != own_.node && member.state == wire::MemberState::active &&
        (known == levels_.end() || known->second < level)) {
      return member;
    }
  }
  return std::nullopt;
}

// Data of format 4 would upgrade a member that can still roll back.
bool MemberFeatures::allows_format_4() const {
  using enum wire::KeyRows;
  const wire::KeyRows own = group_.disk_format().key_rows();
  return own == required || (own == on && !member_below(wire::key_row_feature) &&
                             std::ranges::none_of(links_.greeted(), [](const Link* link) {
                               return link->features.key_rows == off;
                             }));
}

// The first object of these types makes format 4 required. From then on the programs of older
// formats are refused, so a member that this node has not met is no reason to wait.
std::string MemberFeatures::level_6_problem() const {
  const bool refuses_older = group_.disk_format().key_rows() == wire::KeyRows::required;
  for (const wire::Member& member : members_.all()) {
    const auto known = levels_.find(member.node);
    const std::uint32_t level = known == levels_.end() ? 0 : known->second;
    if (member.node != own_.node && member.state == wire::MemberState::active &&
        level < wire::json_feature && (level >= wire::key_row_feature || !refuses_older)) {
      return must_know("JSON documents, remove-wins sets and disable-wins flags", member);
    }
  }
  return {};
}

std::string MemberFeatures::must_know(std::string_view features, const wire::Member& member) const {
  return std::string(features) + " work once every member knows them, and " + member.name +
         (levels_.contains(member.node)
              ? " has not said so: upgrade it"
              : " has not met this node: start it, or write at a node that has met it") +
         "; see `kvctl status`";
}

}  // namespace starling::replica
