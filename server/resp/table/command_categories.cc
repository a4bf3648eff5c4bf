#include "server/resp/table/command_categories.h"

#include <algorithm>
#include <array>
#include <span>

namespace starling::resp {
namespace {

std::string_view category_of(Group group) {
  switch (group) {
    case Group::string:
      return "@string";
    case Group::generic:
      return "@keyspace";
    case Group::hash:
      return "@hash";
    case Group::set:
      return "@set";
    case Group::bitmap:
      return "@bitmap";
    case Group::hyperloglog:
      return "@hyperloglog";
    case Group::geo:
      return "@geo";
    case Group::list:
      return "@list";
    case Group::stream:
      return "@stream";
    case Group::json:
      return "@json";
    case Group::sorted_set:
      return "@sortedset";
    case Group::transactions:
      return "@transaction";
    case Group::connection:
      return "@connection";
    case Group::scripting:
      return "@scripting";
    case Group::pubsub:
    case Group::server:
    case Group::cluster:
    case Group::starling:
      return {};
  }
  return {};
}

// Commands that have a category in Redis which does not follow from their flags and group.
constexpr std::array<std::string_view, 2> also_admin{"lastsave", "role"};
constexpr std::array<std::string_view, 11> also_dangerous{
    "flushall", "flushdb",        "info", "keys",    "lastsave", "restore",
    "role",     "restore-asking", "sort", "sort_ro", "swapdb"};
constexpr std::array<std::string_view, 5> also_keyspace{"dbsize", "flushall", "flushdb",
                                                        "restore-asking", "swapdb"};
constexpr std::array<std::string_view, 7> also_connection{
    "asking", "client|traceparent", "command", "readonly", "readwrite", "sentinel", "wait"};
constexpr std::array<std::string_view, 2> of_collections{"sort", "sort_ro"};

bool among(std::span<const std::string_view> names, std::string_view name) {
  return std::ranges::find(names, name) != names.end();
}

}  // namespace

std::vector<std::string_view> categories_of(const CommandInfo& info) {
  const std::string_view container = info.name.substr(0, info.name.find('|'));
  const bool is_container = !info.subcommands.empty();
  const bool admin = info.has(flag::admin) || among(also_admin, info.name);
  std::string_view group = is_container ? "" : category_of(info.group);
  if (among(also_connection, container) || among(also_connection, info.name)) {
    group = "@connection";
  } else if (among(also_keyspace, info.name)) {
    group = "@keyspace";
  } else if (among(of_collections, info.name)) {
    group = "";
  }
  std::vector<std::string_view> categories;
  const auto add_if = [&](bool holds, std::string_view category) {
    if (holds) {
      categories.push_back(category);
    }
  };
  add_if(!group.empty(), group);
  for (const std::string_view type : {"@set", "@sortedset", "@list"}) {
    add_if(among(of_collections, info.name), type);
  }
  add_if(info.has(flag::write), "@write");
  add_if(info.has(flag::readonly) && info.group != Group::scripting, "@read");
  add_if(admin, "@admin");
  add_if(info.has(flag::pubsub), "@pubsub");
  add_if(info.has(flag::fast), "@fast");
  add_if(!info.has(flag::fast), "@slow");
  add_if(info.has(flag::blocking), "@blocking");
  add_if(admin || among(also_dangerous, info.name), "@dangerous");
  return categories;
}

}  // namespace starling::resp
