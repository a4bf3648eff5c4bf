// Prints the command table as JSON, for tests/differential/differential.py.
#include <cstdio>
#include <string>

#include "common/text/json_writer.h"
#include "server/resp/table/command_table.h"

namespace {

using starling::JsonWriter;
using starling::resp::CommandInfo;

void write_commands(JsonWriter& json, std::span<const CommandInfo> commands) {
  json.begin_array();
  for (const CommandInfo& command : commands) {
    json.begin_object();
    json.key("name").value(command.name);
    json.key("arity").value(command.arity);
    json.key("flags").begin_array();
    for (const auto& [flag, name] : starling::resp::flag_names) {
      if (command.has(flag)) {
        json.value(name);
      }
    }
    json.end_array();
    json.key("first_key").value(command.keys.first);
    json.key("last_key").value(command.keys.last);
    json.key("key_step").value(command.keys.step);
    json.key("group").value(starling::resp::group_name(command.group));
    json.key("since").value(command.since);
    json.key("summary").value(command.summary);
    json.key("reply").value(starling::resp::reply_shape_name(command.reply));
    json.key("arguments").value(command.arguments);
    json.key("subcommands");
    write_commands(json, command.subcommands);
    json.end_object();
  }
  json.end_array();
}

}  // namespace

int main() {
  JsonWriter json;
  write_commands(json, starling::resp::command_table());
  return std::puts(json.take().c_str()) < 0 ? 1 : 0;
}
