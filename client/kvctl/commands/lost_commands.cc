// Commands on values that lost a conflict: lost, promote.
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/json.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"

namespace starling::cli {
namespace {

template <typename T>
Result<T> ask_about_lost(Session& session, const Invocation& call, CommandCode code) {
  Command command{.code = code, .db = session.globals().db, .args = call.args};
  command.args.insert(command.args.begin(), fmt::format("crdt.{}", call.command->name));
  auto answer = session.client().call<FromRedis<T>>(std::move(command));
  if (!answer && answer.error().reason == ErrorReason::unknown_redis_command) {
    answer.error().code = ErrorCode::unsupported;
    answer.error().message = "this needs a node of version 0.3.0 or later";
  }
  return answer;
}

int fail_without_lost(const Session& session, const Invocation& call) {
  return fail(
      session.globals(),
      {.exit = exit_not_found,
       .code = "not_found",
       .what = fmt::format("{}: \"{}\" has no {}value that lost", call.command->name,
                           escaped_key(call.args.front()), call.args.size() > 1 ? "such " : ""),
       .where = session.where(),
       .cause = "there was no such conflict, or a later write has replaced both values",
       .advice = "`kvctl conflicts` has the first 64 bytes of earlier ones, and of those in JSON "
                 "documents"});
}

// One map in the reply of CRDT.LOST.
class LostReply {
 public:
  explicit LostReply(const starling::RedisReply& reply) {
    const auto parts = reply.list();
    for (std::size_t i = 0; i + 1 < parts.size(); i += 2) {
      fields_[parts[i].text().value_or("")] = parts[i + 1];
    }
  }

  void print_json() {
    std::vector<std::string> texts;
    for (const auto& part : fields_["value"].list()) {
      texts.push_back(json_bytes(part.text().value_or("")));
    }
    print_line(fmt::format(R"({{"id":{},"kind":{},"type":{},"element":{},"value":[{}]}})",
                           json_bytes(text("id")), json_bytes(text("kind")),
                           json_bytes(text("type")), json_bytes(text("element")),
                           fmt::join(texts, ",")));
  }

  void print_heading() {
    const std::string element = text("element");
    print_line(styled(Style::bold,
                      escaped(fmt::format("{}  {}{}{} ({})", text("id"), text("type"),
                                          element.empty() ? "" : " ", element, text("kind")))));
  }

  void print_value(const Globals& globals) {
    for (const auto& part : fields_["value"].list()) {
      print_bytes(globals, part.text().value_or(""));
    }
  }

 private:
  std::string text(const std::string& name) { return fields_[name].text().value_or(""); }

  std::map<std::string, starling::RedisReply> fields_;
};

}  // namespace

int run_lost(Session& session, const Invocation& call) {
  const auto answer = ask_about_lost<starling::RedisReply>(session, call, CommandCode::redis_read);
  if (!answer) {
    return fail(session.globals(), session, "lost", answer.error());
  }
  const auto values = answer->list();
  for (const auto& value : values) {
    LostReply lost(value);
    if (session.globals().json) {
      lost.print_json();
      continue;
    }
    if (call.args.size() == 1) {
      lost.print_heading();
    }
    lost.print_value(session.globals());
  }
  return values.empty() ? fail_without_lost(session, call) : exit_ok;
}

int run_promote(Session& session, const Invocation& call) {
  const auto promoted = ask_about_lost<bool>(session, call, CommandCode::redis);
  if (!promoted) {
    return fail(session.globals(), session, "promote", promoted.error());
  }
  return *promoted ? show_value(session.globals(), *call.command, call.args.front(), Done{})
                   : fail_without_lost(session, call);
}

}  // namespace starling::cli
