#include "client/kvctl/migrate/load/selection.h"

#include <algorithm>

#include <fmt/format.h>

#include "client/kvctl/base/input.h"

namespace starling::cli {
namespace {

constexpr std::uint32_t databases_of_redis_clients = 16;

}  // namespace

Expected<Selection::Databases> Selection::parse_databases(std::string_view text) {
  const std::string whole(text);
  Databases databases;
  while (!text.empty()) {
    const std::string_view pair = text.substr(0, text.find(','));
    text.remove_prefix(std::min(pair.size() + 1, text.size()));
    const std::size_t colon = std::min(pair.find(':'), pair.size());
    const auto from = parse_count(pair.substr(0, colon));
    const auto to = parse_count(pair.substr(std::min(colon + 1, pair.size())));
    constexpr std::int64_t last_database = 254;
    if (!from || !to || *from > 1'000'000 || *to > last_database) {
      return errors::invalid("--db requires FROM:TO, such as 3:0, not '" + whole + "'");
    }
    const auto target = static_cast<std::uint8_t>(*to);
    const bool is_taken =
        std::ranges::any_of(databases, [&](const auto& one) { return one.second == target; });
    if (is_taken) {
      return errors::invalid(fmt::format(
          "--db {}: two databases would become database {}, where a key of one replaces that of "
          "the other; choose two, or import one after the other",
          whole, target));
    }
    if (!databases.emplace(static_cast<std::uint32_t>(*from), target).second) {
      return errors::invalid(
          fmt::format("--db {}: database {} can only go to one place", whole, *from));
    }
  }
  return databases;
}

std::string Selection::name() const {
  std::string databases;
  for (const auto& [from, to] : databases_) {
    databases += fmt::format("{}{}:{}", databases.empty() ? "" : ",", from, to);
  }
  return pattern_ + " " + databases;
}

Selection Selection::of_name(std::string_view name) {
  const std::size_t blank = name.rfind(' ');
  if (blank == std::string_view::npos) {
    return {};
  }
  return {std::string(name.substr(0, blank)),
          parse_databases(name.substr(blank + 1)).value_or(Databases())};
}

Selection Selection::within(shard::Slots slots) const {
  Selection part = *this;
  if (slots != shard::Slots::all()) {
    part.slots_ = std::move(slots);
  }
  return part;
}

bool Selection::wants(std::uint32_t db, const std::string& key) const {
  return wants(db) && matches(key);
}

std::optional<std::uint8_t> Selection::target(std::uint32_t db) const {
  if (const auto found = databases_.find(db); found != databases_.end()) {
    return found->second;
  }
  return db < databases_of_redis_clients ? std::optional(static_cast<std::uint8_t>(db))
                                         : std::nullopt;
}

bool Selection::fills(std::uint8_t db) const {
  return databases_.empty()
             ? db < databases_of_redis_clients
             : std::ranges::count(databases_, db, &Databases::value_type::second) > 0;
}

bool Selection::overlaps(const Selection& other) const {
  const auto fills_one_of = [](const Selection& one, const Selection& two) {
    return std::ranges::any_of(two.databases_,
                               [&](const auto& db) { return one.fills(db.second); });
  };
  const bool both_take_all = databases_.empty() && other.databases_.empty();
  return (both_take_all || fills_one_of(*this, other) || fills_one_of(other, *this)) &&
         glob_.overlaps(other.glob_);
}

}  // namespace starling::cli
