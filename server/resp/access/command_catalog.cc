#include "server/resp/access/command_catalog.h"

#include <algorithm>
#include <array>
#include <functional>

#include "server/resp/call.h"
#include "server/resp/table/command_keys.h"

namespace starling::resp {
namespace {

constexpr std::array<std::string_view, 22> category_names{
    "keyspace", "read",        "write",      "set",         "sortedset", "list",  "hash", "string",
    "bitmap",   "hyperloglog", "geo",        "stream",      "pubsub",    "admin", "fast", "slow",
    "blocking", "dangerous",   "connection", "transaction", "scripting", "json"};

KeyUse use_in(std::string_view flags) {
  return {
      .reads = flags.contains("access"),
      .writes = flags.contains("insert") || flags.contains("update") || flags.contains("delete"),
      .is_key = flags != "not_key"};
}

}  // namespace

const CommandCatalog& CommandCatalog::get() {
  static const CommandCatalog catalog;
  return catalog;
}

CommandCatalog::CommandCatalog() {
  for (const CommandInfo& info : command_table()) {
    tops_.push_back(commands_.size());
    commands_.push_back(&info);
    for (const CommandInfo& sub : info.subcommands) {
      subcommands_.emplace_back(&sub, commands_.size());
      commands_.push_back(&sub);
    }
  }
  std::ranges::sort(subcommands_);
  for (const CommandInfo* info : commands_) {
    const KeySpec& keys = info->keys;
    uses_.push_back(
        {use_in(keys.flags), use_in(keys.other_flags.empty() ? keys.flags : keys.other_flags)});
  }
  for (const std::string_view name : category_names) {
    categories_.push_back({name, {}, {}});
  }
  for (std::size_t number = 0; number < commands_.size(); ++number) {
    for (const std::string_view name : categories_of(*commands_[number])) {
      const auto category = std::ranges::find(categories_, name.substr(1), &Category::name);
      category->members.set(number);
      category->reach |= reach(*commands_[number]);
    }
  }
}

std::size_t CommandCatalog::number(const CommandInfo& info) const {
  const auto table = command_table();
  if (std::greater_equal<>()(&info, table.data()) &&
      std::less<>()(&info, table.data() + table.size())) {
    return tops_[static_cast<std::size_t>(&info - table.data())];
  }
  const auto found = std::ranges::lower_bound(subcommands_, &info, {},
                                              &std::pair<const CommandInfo*, std::size_t>::first);
  return found->second;
}

CommandSet CommandCatalog::reach(const CommandInfo& info) const {
  CommandSet set;
  const std::size_t first = number(info);
  for (std::size_t i = first; i <= first + info.subcommands.size(); ++i) {
    set.set(i);
  }
  return set;
}

const CommandCatalog::Category* CommandCatalog::category(std::string_view name) const {
  const auto found = std::ranges::find(categories_, lower(name), &Category::name);
  return found == categories_.end() ? nullptr : &*found;
}

KeyUse CommandCatalog::use_of_key(const CommandInfo& info, std::span<const std::string_view> args,
                                  std::size_t place) const {
  if (info.keys.flags_by_options != nullptr) {
    return use_in(key_flags(info, args, place));
  }
  const Uses& uses = uses_[number(info)];
  return std::cmp_equal(place, info.keys.first) ? uses.first : uses.others;
}

}  // namespace starling::resp
