// The voters and the rules that say which keys are strong (R10.1).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "crdt/entry.h"

namespace starling::strong {

// The keys that begin with `prefix`, in one database or in all but `internal_db`.
struct Rule {
  std::optional<std::uint8_t> db;
  std::string prefix;
  // A new rule is pending until every member has confirmed it. Nobody serves its keys (R10.6).
  bool is_pending = true;

  // nullopt: any database.
  [[nodiscard]] bool reaches(std::optional<std::uint8_t> database) const;
  [[nodiscard]] bool has_scope_of(const Rule& other) const {
    return db == other.db && prefix == other.prefix;
  }
  friend bool operator==(const Rule&, const Rule&) = default;
};

inline constexpr std::size_t max_rules = 256;
inline constexpr std::size_t max_prefix_bytes = 1024;

// The value of `strong_settings_key`. Example: {instance (S, 0), voters {a, b, c}, rules {"bull:"}}
struct Settings {
  // The origin S, and its last dot before these voters began.
  Dot instance;
  std::vector<std::uint64_t> voters;  // node ids, sorted
  std::vector<Rule> rules;

  [[nodiscard]] bool is_voter(std::uint64_t node) const;
  [[nodiscard]] bool has_pending_rule() const;
  // These return null for ordinary keys. A rule in force comes before a pending one.
  [[nodiscard]] const Rule* rule_of(const ObjectKey& key) const;
  [[nodiscard]] const Rule* rule_of(const Op& op) const;
  // A rule for some keys of this database; nullopt: of any. Here a pending rule comes first.
  [[nodiscard]] const Rule* rule_within(std::optional<std::uint8_t> db) const;

  friend bool operator==(const Settings&, const Settings&) = default;
};

}  // namespace starling::strong
