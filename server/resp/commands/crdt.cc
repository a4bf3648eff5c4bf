// Commands that exist only in a replicated store: why a key has its value, which writes lost a
// conflict, what a session has seen, and the figures of mirrors and bridges
// (docs/reference/services.md).
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/types/stream.h"
#include "server/replica/objects/lost_values.h"
#include "server/replica/shards/shards.h"
#include "server/resp/commands/families.h"
#include "server/resp/protocol/json_reply.h"
#include "server/resp/service_reports.h"
#include "server/resp/session/session.h"
#include "server/resp/session/session_token.h"

namespace starling::resp {
namespace {

// Inside MULTI it shows the state before the transaction.
template <typename Ask>
void look(Call& call, const Ask& ask) {
  if (!call.object(call[1]).exists()) {
    call.reply.nil();
    return;
  }
  const auto json = ask(call.server.backend().replica(), ObjectKey{call.db, call[1]});
  if (json) {
    write_json(call.reply, *json);
  } else {
    call.tx->fail(json.error());
  }
}

void explain(Call& call) {
  look(call, [](replica::Replica& replica, const ObjectKey& key) { return replica.explain(key); });
}

void why(Call& call) {
  if (call.size() > 3) {
    call.wrong_arity();
    return;
  }
  look(call, [&](replica::Replica& replica, const ObjectKey& key) {
    return replica.why(key, call.size() == 3 ? std::optional(call[2]) : std::nullopt);
  });
}

// Lists lost values, newest first, and the number of entries that the journal has dropped. KEY
// names a key in the selected database; without it, the conflicts of all databases are listed.
void conflicts(Call& call) {
  replica::ConflictQuery query;
  for (std::size_t i = 1; i < call.size(); i += 2) {
    const bool count = is_word(call[i], "COUNT");
    if (i + 1 == call.size() || (!count && !is_word(call[i], "KEY"))) {
      call.syntax_error();
      return;
    }
    if (count) {
      const auto number = call.integer(i + 1);
      if (!number) {
        return;
      }
      if (*number < 1) {
        call.reply.error("ERR COUNT must be above 0");
        return;
      }
      query.limit = static_cast<std::size_t>(*number);
    } else {
      query.key = ObjectKey{call.db, call[i + 1]};
    }
  }
  write_json(call.reply, call.server.backend().replica().conflicts(query));
}

// "berlin:31622400:7": node, epoch and n of the write.
std::string id_of(const Call& call, const replica::LostValue& value) {
  const auto& [origin, n] = value.dot;
  return call.server.backend().replica().node_name(origin.node) + ":" +
         std::to_string(origin.epoch) + ":" + std::to_string(n);
}

// For the arguments `key [id]`. After wrong ones, answers the error and returns nullopt.
std::optional<std::vector<replica::LostValue>> select_lost(Call& call,
                                                           const replica::Object& object) {
  if (call.size() > 3) {
    call.wrong_arity();
    return std::nullopt;
  }
  auto values = replica::find_lost_values(object);
  if (call.size() == 3) {
    std::erase_if(values, [&](const auto& value) { return id_of(call, value) != call[2]; });
  }
  return values;
}

void list_lost(Call& call) {
  replica::Object object = call.object(call[1]);
  const auto values = select_lost(call, object);
  if (!values) {
    return;
  }
  const auto field = [&](std::string_view name, std::string_view text) {
    call.reply.bulk(name);
    call.reply.bulk(text);
  };
  call.reply.array(values->size());
  for (const replica::LostValue& value : *values) {
    call.reply.map(5);
    field("id", id_of(call, value));
    field("kind", replica::name(value.kind));
    field("type", type_name(value.type));
    field("element", value.name);
    const std::vector<std::string> texts = replica::read_lost_value(object, value);
    call.reply.bulk("value");
    call.reply.array(texts.size());
    for (const std::string& text : texts) {
      call.reply.bulk(text);
    }
  }
}

// Answers 1, or 0 if no such value is stored.
void promote_lost(Call& call) {
  replica::Object object = call.object(call[1]);
  const auto values = select_lost(call, object);
  if (!values) {
    return;
  }
  if (values->size() > 1) {
    call.reply.error(
        "ERR " + std::to_string(values->size()) +
        " values of this key have lost; name one by its ID from CRDT.LOST or `kvctl lost`");
    return;
  }
  if (!values->empty()) {
    replica::promote(object, values->front());
    call.notify(object, EventClass::generic, "promote");
  }
  call.reply.integer(std::ssize(*values));
}

// Returns an ID below which no entry with an ID made by XADD can appear any more. A reader that
// stops there and goes on from there later misses no entry, whatever the nodes were cut off from.
void horizon(Call& call) {
  Backend& backend = call.server.backend();
  // The rest of a transaction or script writes as of its start.
  const std::uint64_t own_ms = call.tx != nullptr ? hlc_unix_ms(call.tx->hlc()) : UINT64_MAX;
  call.reply.bulk(
      stream_id_text({std::min(backend.replica().horizon_ms(backend.now()), own_ms), 0}));
}

// Without an argument, returns a token for everything that this connection may have seen. With a
// token, answers OK as soon as this node has applied everything that the token covers. So a client
// that changes nodes reads its own writes.
void session(Call& call) {
  const VersionVector& applied = call.server.backend().replica().applied();
  if (call.size() > 2) {
    call.wrong_arity();
    return;
  }
  if (call.size() == 1) {
    call.reply.bulk(token_text({applied, call.server.shard().id()}));
    return;
  }
  auto wanted = parse_token(call[1]);
  if (!wanted) {
    call.reply.error("ERR this is no session token: SESSION without an argument gives one");
    return;
  }
  if (const auto error =
          call.server.backend().replica().shards().localize(wanted->seen, wanted->shard)) {
    call.reply.error("ERR " + error->message);
    return;
  }
  if (wanted->seen.leq(applied)) {
    call.reply.ok();
    return;
  }
  const bool within_multi = call.tx != nullptr;
  const std::uint64_t deadline_us = call.session.request().arrived_us() + session_token_timeout_us;
  if (within_multi || call.server.backend().now().monotonic_us >= deadline_us) {
    call.reply.error(
        "BEHIND this node has not yet applied all that the token names; try again, or ask the node "
        "that gave it");
    return;
  }
  call.server.backend().wake_by(deadline_us);
  call.session.block(BlockReason::session_token);
}

void status(Call& call) {
  Backend& backend = call.server.backend();
  write_json(call.reply, backend.replica().status_json(backend.now()));
}

// ---------------------------------------------------------------- reports of mirrors and bridges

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
    call.reply.error("ERR " + noted.error().message);
  }
}

// Problems and examples may name keys, so only a user who may read all keys gets them.
void list_services(Call& call) {
  const AuthState& auth = call.session.auth();
  const bool sees_keys = auth.is_unrestricted() || auth.user()->may_read_all_databases(call.info);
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
    call.reply.error("ERR " + name.error().message);
  }
}

}  // namespace

CommandRows crdt_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"crdt.explain", explain, 2, readonly | fast | on_data, one_key("RO access"),
     Group::starling, "0.1.0", ReplyShape::mixed, "key",
     "The stored values of a key with their dots, origins and times",
     "O(N) for the cells of the value"},
    {"crdt.why", why, -2, readonly | on_data, one_key("RO access"),
     Group::starling, "0.1.0", ReplyShape::mixed, "key [path]",
     "Explains the value of a key: its concurrent writes, and the one that won",
     "O(N) for the cells of the value"},
    {"crdt.horizon", horizon, 1, readonly | fast | on_data, no_keys,
     Group::starling, "0.2.0", ReplyShape::mixed, "",
     "A stream ID below which no new entry can appear any more", "O(N) for the members",
     "Stays where it is until the partition heals."},
    {"crdt.conflicts", conflicts, -1, readonly | on_data | reads_all_keys, no_keys,
     Group::starling, "0.1.0", ReplyShape::mixed, "[COUNT count] [KEY key]",
     "The latest writes that lost to a concurrent one", "O(N) for the returned conflicts"},
    {"crdt.lost", list_lost, -2, readonly | on_data, one_key("RO access"),
     Group::starling, "0.3.0", ReplyShape::mixed, "key [id]",
     "The whole values of a key that lost a conflict and are still stored",
     "O(N) for the cells of the value"},
    {"crdt.promote", promote_lost, -2, write | denyoom | on_data, one_key("RW update"),
     Group::starling, "0.3.0", ReplyShape::mixed, "key [id]",
     "Makes a value that lost a conflict the winner", "O(N) for the cells of the value",
     "Replaces only the values that this node has seen."},
    {"crdt.status", status, 1, admin | noscript | loading | stale, no_keys,
     Group::starling, "0.1.0", ReplyShape::mixed, "",
     "The state of this node and its peers, as `kvctl status -o json` has it",
     "O(N) for all members"},
    {"session", session, -1, loading | stale | fast, no_keys,
     Group::starling, "0.1.0", ReplyShape::mixed, "[token]",
     "Returns a token of the writes that this connection has seen, or waits until the node has "
     "those of another token", "O(1)",
     "This node answers alone, from the writes that it has seen."},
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
