#include "server/raft/settings.h"

#include <algorithm>
#include <variant>

#include "crdt/internal_db.h"

namespace starling::strong {
namespace {

const Rule* find_rule(std::span<const Rule> rules, bool prefers_pending, const auto& matches) {
  const Rule* found = nullptr;
  for (const Rule& rule : rules) {
    if (matches(rule)) {
      if (rule.is_pending == prefers_pending) {
        return &rule;
      }
      found = &rule;
    }
  }
  return found;
}

}  // namespace

bool Rule::reaches(std::optional<std::uint8_t> database) const {
  return database != internal_db && (!db || !database || db == database);
}

bool Settings::is_voter(std::uint64_t node) const {
  return std::ranges::binary_search(voters, node);
}

bool Settings::has_pending_rule() const { return std::ranges::any_of(rules, &Rule::is_pending); }

const Rule* Settings::rule_of(const ObjectKey& key) const {
  return find_rule(rules, false, [&](const Rule& rule) {
    return rule.reaches(key.db) && key.key.view().starts_with(rule.prefix);
  });
}

const Rule* Settings::rule_of(const Op& op) const {
  if (std::holds_alternative<Seal>(op.change)) {
    return nullptr;
  }
  const auto* kill = std::get_if<Kill>(&op.change);
  if (kill == nullptr || kill->level == ScopeLevel::key) {
    return rule_of(op.key.object);
  }
  const auto db = kill->level == ScopeLevel::group ? std::nullopt : std::optional(op.key.object.db);
  return find_rule(rules, false, [&](const Rule& rule) { return rule.reaches(db); });
}

const Rule* Settings::rule_within(std::optional<std::uint8_t> db) const {
  return find_rule(rules, true, [&](const Rule& rule) { return rule.reaches(db); });
}

}  // namespace starling::strong
