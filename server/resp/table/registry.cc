#include "server/resp/table/registry.h"

#include <algorithm>

#include "server/resp/commands/families.h"

namespace starling::resp {

std::vector<CommandFamily> command_families() {
  return {
      {string_commands(), true},
      {lcs_commands(), true},
      {key_commands(), true},
      {key_copy_commands(), true},
      {key_inspection_commands(), true},
      {hash_commands(), true},
      {hash_deadline_commands(), true},
      {set_commands(), true},
      {remove_wins_commands(), true},
      {bitmap_commands(), true},
      {hyperloglog_commands(), true},
      {geo_commands(), true},
      {dump_commands(), true},
      {sort_commands(), true},
      {list_commands(), true},
      {stream_commands(), true},
      {consumer_group_commands(), true},
      {group_reading_commands(), true},
      {group_claim_commands(), true},
      {group_delete_commands(), true},
      {group_info_commands(), true},
      {json_read_commands(), true},
      {json_write_commands(), true},
      {sorted_set_commands(), true},
      {sorted_set_range_commands(), true},
      {sorted_set_algebra_commands(), true},
      {transaction_commands(), false},
      {connection_commands(), false},
      {client_commands(), false},
      {tracking_commands(), false},
      {user_commands(), false},
      {table_commands(), false},
      {pubsub_commands(), false},
      {server_commands(), false},
      {server_commands_on_data(), true},
      {info_commands(), false},
      {config_commands(), false},
      {latency_commands(), false},
      {scripting_commands(), false},
      {scripting_commands_on_data(), true},
      {cluster_commands(), false},
      {cluster_commands_on_data(), true},
      {sentinel_commands(), false},
      {refused_commands(), false},
      {feed_commands(), true},
      {crdt_commands(), false},
      {crdt_commands_on_data(), true},
      {service_commands(), false},
  };
}

Registry::Registry() : commands_(command_table().size()) {
  for (const CommandFamily& family : command_families()) {
    bind(family);
  }
  for (const CommandInfo& info : command_table()) {
    const auto has_function = [&](const CommandInfo& sub) { return subcommands_.contains(&sub); };
    if (std::ranges::any_of(info.subcommands, has_function)) {
      command(info).info = &info;
    }
  }
}

Command& Registry::command(const CommandInfo& info) {
  return commands_[static_cast<std::size_t>(&info - command_table().data())];
}

void Registry::bind(const CommandFamily& family) {
  for (const Binding& binding :
       family.bindings) {  // a test checks that every binding is in the table
    const std::size_t bar = binding.name.find('|');
    const CommandInfo* info = find_command(binding.name.substr(0, bar));
    if (info == nullptr) {
      continue;
    }
    if (bar == std::string_view::npos) {
      command(*info) = {info, binding.run, family.on_data};
    } else if (const auto* sub = resp::find_subcommand(*info, binding.name.substr(bar + 1))) {
      subcommands_.emplace(sub, Command{sub, binding.run, family.on_data});
    }
  }
}

const Command* Registry::find(std::string_view name) const {
  const CommandInfo* info = find_command(name);
  if (info == nullptr) {
    return nullptr;
  }
  const Command& command = commands_[static_cast<std::size_t>(info - command_table().data())];
  return command.info == nullptr ? nullptr : &command;
}

const Command* Registry::find(Args args) const {
  const Command* const command = args.empty() ? nullptr : find(args[0]);
  return command == nullptr || command->info->subcommands.empty() || args.size() < 2
             ? command
             : find_subcommand(*command, args[1]);
}

const Command* Registry::find_subcommand(const Command& container, std::string_view name) const {
  const CommandInfo* info = resp::find_subcommand(*container.info, name);
  const auto found = info == nullptr ? subcommands_.end() : subcommands_.find(info);
  return found == subcommands_.end() ? nullptr : &found->second;
}

std::vector<std::string_view> Registry::unbound() const {
  std::vector<std::string_view> names;
  for (const CommandInfo& info : command_table()) {
    if (find(info.name) == nullptr) {
      names.push_back(info.name);
    }
    for (const CommandInfo& sub : info.subcommands) {
      if (!subcommands_.contains(&sub)) {
        names.push_back(sub.name);
      }
    }
  }
  return names;
}

}  // namespace starling::resp
