// Commands about a node or the cluster: status, forget, partition, heal, health, raise-format.
#include <algorithm>
#include <cstdio>
#include <future>
#include <map>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "common/text/utf8.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

std::string padded(std::string_view text, std::size_t width) {
  const std::size_t characters = utf8_length(text);
  return std::string(text) + std::string(width > characters ? width - characters : 0, ' ');
}

std::string styled_state(const std::string& state, std::size_t width) {
  const Style style = state == "up" || state == "this node" ? Style::good
                      : state == "cut"                      ? Style::warn
                      : state == "left"                     ? Style::dim
                                                            : Style::bad;
  return styled(style, padded(state, width));
}

std::string time_ago(std::int64_t ms) {
  return ms < 1000        ? fmt::format("{} ms ago", ms)
         : ms < 120'000   ? fmt::format("{} s ago", ms / 1000)
         : ms < 7'200'000 ? fmt::format("{} min ago", ms / 60'000)
                          : fmt::format("{} h ago", ms / 3'600'000);
}

std::string format_line(const StatusView& view) {
  std::vector<std::string> older;
  for (const MemberView& member : view.members) {
    if (!member.self && member.reachable() && !member.has_format_4) {
      older.push_back(escaped(member.name));
    }
  }
  const std::string line = fmt::format("disk format {}", view.disk_format);
  if (view.disk_format < 4) {
    return view.ready ? line + "; see `kvctl help raise-format`" : line;
  }
  return older.empty() ? line : fmt::format("{}, but older at {}", line, fmt::join(older, ", "));
}

void print_digest(const StatusView& view) {
  if (!view.digest.empty()) {
    print_line(fmt::format("digest  {}{}", escaped(view.digest),
                           view.cells >= 0 ? fmt::format("  over {} cells", view.cells) : ""));
  } else if (view.ready) {
    print_line(
        "digest  not ready in time, so equal versions are not proved to be equal data; --timeout "
        "waits longer");
  }
}

// The member's data beside that of the majority, or else beside that of the asked node.
std::string data_of_member(const StatusView& view, const MemberView& member) {
  const std::string usual = view.majority_digest().value_or(view.digest);
  return !member.reachable()                            ? "unknown"
         : !member.self && !member.version_equal        ? "replicating"
         : member.digest.empty() || view.digest.empty() ? "equal version"
         : member.digest == usual                       ? "equal"
                                                        : styled(Style::bad, "DIFFERENT");
}

// Ends the row of a member that is connected, but gets no clients.
std::string unfitness_of(const MemberView& member) {
  std::string fitness = escaped(member.fitness);
  std::ranges::replace(fitness, '_', ' ');
  return fitness.empty() || fitness == "fit" || !member.reachable()
             ? ""
             : "  " + styled(Style::warn, "(" + fitness + ")");
}

// For example "zone us: us1 (compressed); 9000 bytes were sent there as 2000 bytes".
void print_zones(const StatusView& view) {
  std::map<std::string, std::vector<const MemberView*>> zones;
  for (const MemberView& member : view.members) {
    if (!member.zone.empty()) {
      zones[member.zone].push_back(&member);
    }
  }
  for (const auto& [zone, members] : zones) {
    std::vector<std::string> listed;
    std::int64_t before = 0;
    std::int64_t after = 0;
    for (const MemberView* member : members) {
      before += member->bytes_before_compression;
      after += member->bytes_after_compression;
      listed.push_back(member->name + (member->is_compressed ? " (compressed)" : ""));
    }
    std::ranges::sort(listed);
    print_line(escaped(fmt::format(
        "zone {}: {}{}", zone, fmt::join(listed, ", "),
        before > 0 ? fmt::format("; {} bytes were sent there as {} bytes", before, after) : "")));
  }
}

// Follows a status that was printed without digests.
void print_late_digests(const StatusView& view) {
  print_line("");
  print_digest(view);
  for (const MemberView& member : view.members) {
    const bool is_outvoted = view.majority_digest().value_or(view.digest) != view.digest;
    if (!view.digest.empty() && (!member.self || is_outvoted) && member.reachable()) {
      print_line(fmt::format("  {}  {}", escaped(member.name), data_of_member(view, member)));
    }
  }
}

void print_status(const StatusView& view, bool wants_digests) {
  print_line(fmt::format(
      "cluster {}, asked {}: {}", styled(Style::bold, escaped(view.cluster)),
      styled(Style::bold, escaped(view.name)),
      view.ready_for_writes ? styled(Style::good, "ready") : styled(Style::bad, "not ready")));
  for (const std::string& reason : view.reasons) {
    print_line(fmt::format("  {}", escaped(reason)));
  }
  for (const std::string& link : view.broken_links) {
    print_line(fmt::format("  {}", escaped(link)));
  }
  if (wants_digests) {
    print_digest(view);
  }
  if (view.shard) {
    print_line(escaped(view.shard->text()));
  }
  if (view.disk_format > 0) {
    print_line(format_line(view));
  }
  if (!view.certificate_expires.empty()) {
    print_line(fmt::format("certificate valid until {}", escaped(view.certificate_expires)));
  }
  if (view.strong) {
    print_line("leader of strong keys: " + leader_line(*view.strong));
  }
  print_zones(view);
  std::size_t name_width = 6;
  std::size_t client_width = 6;
  for (const MemberView& member : view.members) {
    name_width = std::max(name_width, member.name.size());
    client_width = std::max(client_width, member.client.size());
  }
  print_line(styled(Style::dim,
                    fmt::format("\n{}  {}  state      lags by  ahead by  heard       data",
                                padded("member", name_width), padded("client", client_width))));
  for (const MemberView& member : view.members) {
    const std::string last_heard = member.self                ? "-"
                                   : member.last_heard_ms < 0 ? "never"
                                                              : time_ago(member.last_heard_ms);
    // A node forgets at a restart which operations the others had confirmed.
    const auto count = [&](std::int64_t ops) {
      return member.self || member.last_heard_ms >= 0 ? std::to_string(ops) : "?";
    };
    print_line(fmt::format(
        "{}  {}  {}  {:>7}  {:>8}  {:<10}  {}", padded(escaped(member.name), name_width),
        padded(escaped(member.client), client_width),
        styled_state(member.self ? "this node" : member.state, 9), count(member.behind_ops),
        count(member.ahead_ops), last_heard, data_of_member(view, member) + unfitness_of(member)));
  }
  for (const std::string& removal : view.removals) {
    print_line(styled(Style::dim, escaped(removal)));
  }
}

std::vector<std::string> names(const StatusView& view, bool (*pick)(const MemberView&)) {
  std::vector<std::string> list;
  for (const MemberView& member : view.members) {
    if (pick(member)) {
      list.push_back(member.name);
    }
  }
  return list;
}

int change_links(Session& session, const Invocation& call, CommandCode code, std::string_view done,
                 std::int64_t number = 0) {
  const Globals& globals = session.globals();
  const auto reply = session.client().execute(
      {{.code = code, .db = 0, .key = {}, .args = call.args, .number = number}});
  if (!reply) {
    return fail(globals, session, call.command->name, reply.error());
  }
  if (globals.json) {
    const auto* text = std::get_if<std::string>(&reply->values.front());
    print_line(text != nullptr ? *text : json_line(Json{{"result", "ok"}, {"members", call.args}}));
    return exit_ok;
  }
  print_line(fmt::format(
      "{} {}", done,
      call.args.empty() ? "all members" : fmt::format("{}", fmt::join(call.args, ", "))));
  return exit_ok;
}

// The names of the members in this state; empty if the node does not answer.
std::vector<std::string> members_in_state(Session& session, std::string_view state) {
  std::vector<std::string> names;
  const auto answer = ask(session, {.code = CommandCode::status});
  if (const auto view =
          answer ? parse_status(*answer) : errors::unavailable(answer.error().message);
      view) {
    for (const MemberView& member : view->members) {
      if (member.state == state) {
        names.push_back(member.name);
      }
    }
  }
  return names;
}

}  // namespace

// A digest takes a read of all data, and a member that does not answer delays it. So people see the
// members first.
int run_status(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const bool digests = !call.has("--no-digest");
  auto answer = ask(session, {.code = CommandCode::status});
  bool has_printed = false;
  if (answer && digests) {
    auto later = session.client().start({{.code = CommandCode::status, .number = 1}},
                                        {.deadline = globals.timeout_or(5s) * 4 / 5});
    const auto first = parse_status(*answer);
    if (!globals.json && first && later.wait_for(300ms) == std::future_status::timeout) {
      print_status(*first, false);
      has_printed = flush_output();
    }
    if (auto reply = later.get()) {
      answer = decode<std::string>(std::move(reply->values.front()));
    } else if (reply.error().code != ErrorCode::timeout) {
      answer = std::unexpected(reply.error());
    }
  }
  if (!answer) {
    return fail(globals, session, "status", answer.error());
  }
  if (globals.json) {
    print_line(*answer);
    return exit_ok;
  }
  const auto view = parse_status(*answer);
  if (!view) {
    return fail(globals, malformed_reply("status", view.error().message, session.where()));
  }
  has_printed ? print_late_digests(*view) : print_status(*view, digests);
  return exit_ok;
}

int run_raise_format(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  if (const auto done = session.client().execute({{.code = CommandCode::raise_format}}); !done) {
    Failure failure =
        describe(done.error(), call.command->name, session.where(), session.greeted());
    if (session.greeted() && done.error().code == ErrorCode::refused) {
      failure.cause = failure.advice = "";  // the message has the remedy
    } else if (done.error().code == ErrorCode::unsupported) {
      failure.advice = "upgrade every node to 0.3.0 or later";
    }
    return fail(globals, failure);
  }
  // Connected members follow within a round trip and a sync.
  constexpr auto is_pending = [](const MemberView& member) {
    return !member.self && !member.has_format_4;
  };
  StatusView last;
  for (const auto end = Clock::now() + 2s; Clock::now() < end; std::this_thread::sleep_for(20ms)) {
    const auto answer = ask(session, {.code = CommandCode::status});
    if (auto view = answer ? parse_status(*answer) : errors::unavailable(answer.error().message);
        view) {
      last = std::move(*view);
    }
    if (std::ranges::none_of(last.members, [&](const MemberView& member) {
          return member.reachable() && is_pending(member);
        })) {
      break;
    }
  }
  const auto pending = names(last, is_pending);
  if (globals.json) {
    print_line(json_line(Json{{"disk_format", 4}, {"pending", pending}}));
  } else {
    print_line(escaped(
        fmt::format("the cluster has disk format 4{}{}",
                    pending.empty() ? "" : "; still to follow: ", fmt::join(pending, ", "))));
  }
  return exit_ok;
}

int run_forget(Session& session, const Invocation& call) {
  return change_links(session, call, CommandCode::forget, "permanently removed",
                      call.has("--force") ? 1 : 0);
}

int run_partition(Session& session, const Invocation& call) {
  return change_links(session, call, CommandCode::partition, "partitioned from");
}

// Why the links of a node are down although nobody has cut them there.
std::string reason_of_silence(Session& session) {
  const auto answer = ask(session, {.code = CommandCode::status});
  if (const auto view = parse_status(answer.value_or("")); view && !view->expelled.empty()) {
    return view->expelled;
  }
  return "a node may be down, or have cut the link itself (`kvctl heal` there)";
}

// People type `kvctl heal && kvctl wait converged`. So heal returns only when the links are up
// again; otherwise `wait` would call the other members unreachable. It waits at most two seconds,
// and only for links that were cut at this node.
int run_heal(Session& session, const Invocation& call) {
  constexpr auto timeout = 2s;
  const std::vector<std::string> cut_members = members_in_state(session, "cut");
  const int exit = change_links(session, call, CommandCode::heal, "links restored to");
  const auto end = Clock::now() + timeout;
  const auto still_down = [&] {
    std::vector<std::string> down = members_in_state(session, "down");
    std::erase_if(down, [&](const std::string& name) {
      return std::ranges::find(cut_members, name) == cut_members.end();
    });
    return down;
  };
  std::vector<std::string> down;
  // A node that has cut the link itself accepts a connection before it refuses it. So the links
  // must be up in two checks in a row.
  for (int up = 0; exit == exit_ok && !cut_members.empty() && up < 2 && Clock::now() < end;) {
    down = still_down();
    up = down.empty() ? up + 1 : 0;
    std::this_thread::sleep_for(10ms);
  }
  if (!down.empty() && !session.globals().json) {
    print_line(escaped(fmt::format("not connected yet: {}; {}", fmt::join(down, ", "),
                                   reason_of_silence(session))));
  }
  return exit;
}

int run_health(Session& session, const Invocation& /*call*/) {
  const Globals& globals = session.globals();
  const auto answer =
      ask(session, {.code = CommandCode::status, .db = 0, .key = {}, .args = {}, .number = 0});
  if (!answer) {
    Failure failure = describe(answer.error(), "health", session.where(), session.greeted());
    failure.exit = exit_unhealthy;
    return fail(globals, failure);
  }
  const auto view = parse_status(*answer);
  if (!view || !view->ready_for_writes) {
    return fail(globals,
                {.exit = exit_unhealthy,
                 .code = "not_ready",
                 .what = fmt::format("health: the node is not ready{}",
                                     view && !view->reasons.empty()
                                         ? fmt::format(": {}", fmt::join(view->reasons, "; "))
                                         : ""),
                 .where = session.where(),
                 .cause = {},
                 .advice = "wait, or see `kvctl status`"});
  }
  if (globals.json) {
    print_line(Json{{"ready", true}, {"reasons", view->reasons}}.dump());
    return exit_ok;
  }
  print_line("ready");
  for (const std::string& reason :
       view->reasons) {  // problems of a node that is ready nevertheless
    print_line("  " + escaped(reason));
  }
  return exit_ok;
}

}  // namespace starling::cli
