// CRDT.REPORT and CRDT.SERVICES: the figures of mirrors and MQTT bridges
// (docs/reference/services.md).
#include <string>
#include <utility>

#include "server/resp/commands/families.h"
#include "server/resp/service_reports.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

using ServiceName = ServiceReports::Name;

void report_service(Call& call) {
  const auto fields = call.args.subspan(1 + ServiceName::words);
  if (fields.size() % 2 != 0) {
    call.wrong_arity();
    return;
  }
  auto name = ServiceName::parse(call.args.subspan(1, ServiceName::words));
  const auto noted = name ? call.server.services().note(std::move(*name), fields,
                                                        call.server.backend().now().monotonic_us)
                          : std::unexpected(name.error());
  if (noted) {
    call.reply.ok();
  } else {
    call.reply.error("ERR " + noted.error());
  }
}

// Problems and examples may name keys, so only a user who may read all keys gets them.
void list_services(Call& call) {
  const AuthState& auth = call.session.auth();
  const bool sees_keys = auth.is_unrestricted() || auth.user()->may_read_any_key(call.info);
  const std::uint64_t now_us = call.server.backend().now().monotonic_us;
  const auto text = [&](std::string_view field, std::string_view value) {
    call.reply.bulk(field);
    call.reply.bulk(value);
  };
  const auto number = [&](std::string_view field, std::uint64_t value) {
    call.reply.bulk(field);
    call.reply.integer(static_cast<std::int64_t>(value));
  };
  call.reply.array(call.server.services().all().size());
  for (const auto& [name, report] : call.server.services().all()) {
    call.reply.map(14);
    text("service", name.service);
    text("direction", name.direction);
    text("db", name.db);
    text("subject", name.subject);
    text("state", report.is_up(now_us) ? "up"
                  : report.is_stopped  ? "stopped"
                  : report.has_arrived ? "silent"
                                       : "unheard");
    number("age_ms", (now_us - report.arrived_us) / 1000);
    number("lag_ms", report.lag_ms(now_us));
    number("backlog", report.backlog);
    number("sent_bytes", report.sent_bytes);
    number("received_bytes", report.received_bytes);
    number("failing_keys", report.failing_keys);
    number("dropped", report.dropped);
    text("problem", sees_keys || report.problem.empty()
                        ? report.problem
                        : "only a user who may read all keys sees the cause");
    call.reply.bulk("examples");
    call.reply.array(sees_keys ? report.examples.size() : 0);
    for (std::size_t i = 0; sees_keys && i < report.examples.size(); ++i) {
      call.reply.bulk(report.examples[i]);
    }
  }
}

void list_or_forget_services(Call& call) {
  if (call.size() == 1) {
    list_services(call);
  } else if (!is_word(call[1], "FORGET") || call.size() != 2 + ServiceName::words) {
    call.syntax_error();
  } else if (const auto name = ServiceName::parse(call.args.subspan(2))) {
    call.reply.integer(call.server.services().forget(*name) ? 1 : 0);
  } else {
    call.reply.error("ERR " + name.error());
  }
}

}  // namespace

CommandRows service_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"crdt.report", report_service, -5, noscript | loading | stale | skip_monitor | skip_slowlog |
     fast | no_multi, no_keys,
     Group::starling, "0.4.0", ReplyShape::ok,
     "service direction db subject [field value [field value ...]]",
     "Gives this node the figures of a mirror or an MQTT bridge", "O(N) for the fields"},
    {"crdt.services", list_or_forget_services, -1, admin | noscript | loading | stale | no_multi,
     no_keys,
     Group::starling, "0.4.0", ReplyShape::mixed, "[FORGET service direction db subject]",
     "Lists the mirrors and MQTT bridges that report to this node, or forgets one",
     "O(N) for the services"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
