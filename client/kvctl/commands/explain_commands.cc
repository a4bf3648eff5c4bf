// Commands that explain values: why, explain, conflicts.
#include <cstdint>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"

namespace starling::cli {
namespace {

using Json = nlohmann::ordered_json;

std::string text_of(const Json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || found->is_null()) {
    return {};
  }
  return escaped(found->is_string() ? found->get<std::string>() : found->dump());
}

std::string list_of(const Json& object, const char* name) {
  std::string list;
  if (const auto found = object.find(name); found != object.end() && found->is_array()) {
    for (const Json& item : *found) {
      list += (list.empty() ? "" : ", ") +
              escaped(item.is_string() ? item.get<std::string>() : item.dump());
    }
  }
  return list;
}

bool truth_of(const Json& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_boolean() && found->get<bool>();
}

const Json& array_of(const Json& object, const char* name) {
  static const Json none = Json::array();
  const auto found = object.find(name);
  return found != object.end() && found->is_array() ? *found : none;
}

// Describes a write: its dot (the n-th operation of a node's epoch), its time, and the members that
// have it.
std::string origin_line(const Json& part) {
  std::string line = fmt::format("dot {}:{}", text_of(part, "node"), text_of(part, "n"));
  line += fmt::format("  epoch {}", text_of(part, "epoch"));
  if (const std::string time = text_of(part, "time"); !time.empty()) {
    line += "  " + time;
  }
  return line + "  seen by " + list_of(part, "seen_by");
}

void print_cell(const Json& cell) {
  const std::string subkey = text_of(cell, "subkey");
  print_line(
      fmt::format("  {}{}  {}", styled(Style::accent, text_of(cell, "kind")),
                  subkey.empty() ? "" : " " + subkey,
                  styled(Style::dim, text_of(cell, "metadata_bytes") + " bytes of metadata")));
  for (const Json& sibling : array_of(cell, "siblings")) {
    const std::string value = text_of(sibling, "value");
    print_line(fmt::format("    {} {}{}", truth_of(sibling, "winner") ? "*" : " ",
                           value.empty() ? "" : value + "  ",
                           styled(Style::dim, origin_line(sibling))));
  }
  for (const Json& part : array_of(cell, "parts")) {
    print_line(fmt::format("    {} total {}  of which void {}  {}",
                           truth_of(part, "live") ? "*" : " ", text_of(part, "total"),
                           text_of(part, "base"), styled(Style::dim, origin_line(part))));
  }
}

// Prints the cells of a key. A star marks the values that readers see.
void print_cells(const Json& document) {
  print_line(fmt::format("{}  {}, {} bytes of metadata",
                         styled(Style::bold, text_of(document, "key")), text_of(document, "type"),
                         text_of(document, "metadata_bytes")));
  for (const Json& cell : array_of(document, "cells")) {
    print_cell(cell);
  }
  if (truth_of(document, "truncated")) {
    print_line("  ... and more cells than are shown");
  }
}

int explain_key(Session& session, const Invocation& call, CommandCode code, bool sentences) {
  const Globals& globals = session.globals();
  const auto answer = ask(session, {.code = code,
                                    .db = 0,
                                    .key = call.args.front(),
                                    .args = {call.args.begin() + 1, call.args.end()},
                                    .number = 0});
  if (!answer) {
    return fail(globals, session, call.command->name, answer.error());
  }
  const Json document = Json::parse(*answer, nullptr, false);
  if (document.is_discarded()) {
    return fail(globals, malformed_reply(call.command->name, "the node's answer is not JSON",
                                         session.where()));
  }
  const bool nothing =
      document.is_object() && ((document.contains("type") && document["type"] == "none") ||
                               (document.contains("visible") && document["visible"] == "none"));
  const int exit = nothing ? exit_not_found : exit_ok;
  if (globals.json) {
    print_line(*answer);
    return exit;
  }
  const auto lines = document.is_object() ? document.find("sentences") : document.end();
  if (sentences && lines != document.end() && lines->is_array()) {
    for (const Json& line : *lines) {
      print_line(escaped(line.is_string() ? line.get<std::string>() : line.dump()));
    }
  } else {
    print_cells(document);
  }
  return exit;
}

}  // namespace

int run_why(Session& session, const Invocation& call) {
  return explain_key(session, call, CommandCode::why, true);
}

int run_explain(Session& session, const Invocation& call) {
  return explain_key(session, call, CommandCode::explain, false);
}

int run_conflicts(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  std::int64_t limit = 0;  // 0: the default of the node
  if (call.has("--limit")) {
    const auto number = parse_count(call.option("--limit"));
    if (!number || *number == 0) {
      return fail(globals, usage_failure("conflicts: --limit requires a number above 0",
                                         "kvctl help conflicts"));
    }
    limit = *number;
  }
  const auto answer = ask(session, {.code = CommandCode::conflicts,
                                    .db = globals.db,
                                    .key = {},
                                    .args = call.args,
                                    .number = limit});
  if (!answer) {
    return fail(globals, session, "conflicts", answer.error());
  }
  const Json document = Json::parse(*answer, nullptr, false);
  if (!document.is_object() || !document.contains("conflicts")) {
    return fail(globals,
                malformed_reply("conflicts", "the node's reply is malformed", session.where()));
  }
  if (globals.json) {
    print_line(*answer);
    return exit_ok;
  }
  const Json& lines = array_of(document, "conflicts");
  for (const Json& line : lines) {
    const int db = line.value("db", 0);
    print_line(escaped(text_of(line, "sentence")) + (db == 0 ? "" : fmt::format(" (--db {})", db)));
  }
  if (lines.empty()) {
    print_line(call.args.empty() ? "no conflicts" : "no conflicts of this key");
  }
  if (document.contains("dropped") && document["dropped"] != 0) {
    print_line(styled(
        Style::dim, fmt::format("{} older ones were dropped, the latest of {}",
                                text_of(document, "dropped"), text_of(document, "dropped_up_to"))));
  }
  return exit_ok;
}

}  // namespace starling::cli
