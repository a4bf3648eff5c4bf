// The keys that an import takes, and the databases into which it puts them.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/error.h"
#include "common/text/glob.h"
#include "wire/shard/slots.h"

namespace starling::cli {

class Selection {
 public:
  using Databases = std::map<std::uint32_t, std::uint8_t>;  // of the source -> of the node

  Selection() = default;
  Selection(std::string pattern, Databases databases)
      : pattern_(pattern == "*" ? "" : std::move(pattern)),
        glob_(pattern_.empty() ? "*" : pattern_),
        databases_(std::move(databases)) {}

  // "3:0" or "3:0,4:1". The error is a sentence.
  [[nodiscard]] static Expected<Databases> parse_databases(std::string_view text);
  // The pattern, a blank and the databases, such as "user:* 3:0". Notes and journals store it.
  [[nodiscard]] std::string name() const;
  [[nodiscard]] static Selection of_name(std::string_view name);

  // The part that goes to one shard. It has the same name.
  [[nodiscard]] Selection within(shard::Slots slots) const;
  [[nodiscard]] bool has_all_slots() const { return !slots_; }
  [[nodiscard]] bool has_slot_of(std::string_view key) const {
    return !slots_ || slots_->has_key(key);
  }

  [[nodiscard]] const std::string& pattern() const { return pattern_; }
  [[nodiscard]] bool matches(std::string_view key) const {
    return glob_.matches(key) && has_slot_of(key);
  }
  [[nodiscard]] bool wants(std::uint32_t db) const {
    return databases_.empty() || databases_.contains(db);
  }
  [[nodiscard]] bool wants(std::uint32_t db, const std::string& key) const;
  // `wants` as a function, which refers to this selection.
  [[nodiscard]] auto filter() const {
    return [this](std::uint32_t db, const std::string& key) { return wants(db, key); };
  }
  // nullopt: Redis clients of a node do not reach this database.
  [[nodiscard]] std::optional<std::uint8_t> target(std::uint32_t db) const;
  // True if two imports may write the same key of the node.
  [[nodiscard]] bool overlaps(const Selection& other) const;

 private:
  [[nodiscard]] bool fills(std::uint8_t db) const;

  std::string pattern_;  // --keys; empty: all
  Glob glob_{"*"};
  Databases databases_;                // --db 3:0; empty: all, to the same number
  std::optional<shard::Slots> slots_;  // nullopt: all
};

}  // namespace starling::cli
