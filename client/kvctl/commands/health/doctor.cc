// The command doctor: looks for what often goes wrong around a node, and names the fix.
#include <algorithm>
#include <chrono>
#include <filesystem>
#include <sys/timex.h>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/node_redis.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/health/service_findings.h"
#include "client/kvctl/commands/health/strong_advice.h"
#include "common/tls/certificate.h"
#include "common/try.h"
#include "wire/messages.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using migration::RedisConnection;

struct Finding {
  bool is_fine = true;
  std::string text;
  std::string fix{};  // empty if it is fine, or if the text names it
};

class Examination {
 public:
  explicit Examination(Session& session) : session_(session) {}

  // The error is that of the node itself.
  std::expected<std::vector<Finding>, Error> run() {
    const auto status = TRY(session_.client().call<std::string>({.code = CommandCode::status}));
    const auto view = parse_status(status);
    if (view) {
      check_node(*view);
      check_members(*view);
      check_certificate(*view);
    }
    check_client_certificate();
    check_clock();
    if (is_paused_) {
      return std::move(findings_);  // the port for Redis clients would not answer
    }
    if (auto redis = open_node_redis(session_)) {
      check_load(*redis);
      check_security_files(*redis);
      check_client_limit(*redis);
      check_directory(*redis, view.value_or(StatusView()));
      check_services(*redis);
      if (view && view->members.size() > 1) {
        check_strong_keys(*redis, *view);
      }
    } else {
      trouble(redis.error().what, redis.error().advice);
    }
    return std::move(findings_);
  }

 private:
  void fine(std::string text) { findings_.push_back({.text = std::move(text)}); }
  void trouble(std::string text, std::string fix = {}) {
    findings_.push_back({.is_fine = false, .text = std::move(text), .fix = std::move(fix)});
  }

  void check_node(const StatusView& view) {
    if (view.reasons.empty()) {
      check_reads(view);
    }
    for (const std::string& reason : view.reasons) {
      trouble(reason);
    }
    if (view.shard && !view.shard->slots.empty()) {
      fine(view.shard->text());
    }
    for (const std::string& link : view.broken_links) {
      trouble(link,
              "check the network between them; their writes pass through other members meanwhile");
    }
    for (const std::string& removal : view.removals) {
      fine(removal);
    }
  }

  // The status of a node does not show CLIENT PAUSE.
  void check_reads(const StatusView& view) {
    const auto read = session_.client().execute(
        {{.code = CommandCode::exists, .key = std::string(wire::probe_key)}});
    is_paused_ = !read && (read.error().code == ErrorCode::not_ready ||
                           read.error().code == ErrorCode::timeout);
    if (is_paused_) {
      trouble(read.error().message, "run `kvctl doctor` again when the node serves clients");
    } else {
      fine(fmt::format("{} serves clients", view.name));
    }
  }

  // Clients go to another member when theirs dies, so each must answer at the address that it
  // tells.
  void check_members(const StatusView& view) {
    for (const MemberView& member : view.members) {
      if (member.self && view.members.size() > 1) {
        check_join(view);
      }
      if (member.self || !member.reachable()) {
        continue;
      }
      if (member.slow) {
        trouble(fmt::format("{} answers {} too late", member.name, view.name),
                "check the load of its machine and the network between them");
      }
      Globals globals = session_.globals();
      globals.nodes = {member.client};
      globals.timeout = globals.timeout_or(2s);
      Session other(std::move(globals));
      const auto answer = other.client().call<std::string>({.code = CommandCode::status});
      if (answer) {
        fine(fmt::format("{} answers at {}", member.name, member.client));
        check_join(parse_status(*answer).value_or(StatusView()));
      } else {
        trouble(fmt::format("{} is up, but does not answer from here at {}: {}", member.name,
                            member.client, answer.error().message),
                "start it with --advertise-client and an address that clients reach, or open the "
                "port");
      }
    }
  }

  void check_join(const StatusView& member) {
    if (member.has_join == false) {
      trouble(member.name +
                  " has no --join: on an empty disk it would serve clients without the data, "
                  "users and strong keys of the cluster",
              "give every node the same `join` list, with the peer addresses of all members");
    }
  }

  void check_certificate(const StatusView& view) {
    if (view.certificate_expires.empty()) {
      return;
    }
    // The reasons of the node name a certificate that expires soon.
    fine("the certificate of the node expires at " + view.certificate_expires);
  }

  // As at a node, the last tenth of the lifetime is a warning.
  void check_client_certificate() {
    const std::string path = session_.globals().tls.value_or(Tls()).certificate;
    const auto chain = tls::read_certificates(read_whole(path).value_or(""));
    if (!chain || chain->empty()) {
      return;
    }
    const auto& first = *std::ranges::min_element(*chain, {}, &tls::Certificate::ends);
    std::string text = fmt::format("the client certificate {} expires at {:%FT%TZ}", path,
                                   fmt::gmtime(std::chrono::system_clock::to_time_t(first.ends)));
    if (std::chrono::system_clock::now() > first.ends - (first.ends - first.begins) / 10) {
      trouble(std::move(text), "renew it: kvctl cert sign --client NAME");
    } else {
      fine(std::move(text));
    }
  }

  void check_clock() {
    timex clock{};
    if (adjtimex(&clock) == TIME_ERROR || (clock.status & STA_UNSYNC) != 0) {
      trouble("the clock of this machine is not synchronised",
              "install chrony or systemd-timesyncd; last-writer-wins depends on the clock");
    } else {
      fine("the clock of this machine is synchronised");
    }
  }

  void unchecked(std::string_view subject, const migration::RedisError& error) {
    trouble(fmt::format("{} could not be checked: {}", subject, error.message),
            error.is_denied() ? "log in as a user who has this permission (--user NAME)"
                              : "run `kvctl doctor` again when the node serves clients");
  }

  // Empty if the node does not know the setting.
  static migration::RedisResult<std::string> setting(RedisConnection& redis,
                                                     std::string_view name) {
    const auto reply = TRY(redis.call({"CONFIG", "GET", name}));
    return reply.parts.size() == 2 ? reply.parts[1].text : std::string();
  }

  // The number behind `name` in the answer to INFO; 0 if it is not there.
  static std::int64_t number_behind(std::string_view info, std::string_view name) {
    const auto at = info.find(name);
    const std::string_view rest = at == std::string_view::npos ? "" : info.substr(at + name.size());
    return parse_count(rest.substr(0, rest.find_first_not_of("0123456789"))).value_or(0);
  }

  void check_load(RedisConnection& redis) {
    const auto info = redis.call({"INFO", "stats"});
    if (!info) {
      unchecked("the load", info.error());
      return;
    }
    const std::int64_t refused = number_behind(info->text, "rejected_redis_requests:") +
                                 number_behind(info->text, "rejected_native_requests:");
    if (refused == 0) {
      return;
    }
    trouble(fmt::format("{} requests were refused because the node was overloaded", refused),
            "send a part of them to other members, or use faster processors; CONFIG RESETSTAT "
            "begins a new count");
  }

  void check_security_files(RedisConnection& redis) {
    const auto info = redis.call({"INFO", "server"});
    if (!info) {
      unchecked("the security files", info.error());
      return;
    }
    constexpr std::string_view field = "\nsecurity_file_problem_";
    for (std::string_view rest = info->text; rest.contains(field);) {
      rest.remove_prefix(rest.find(field) + field.size());
      rest.remove_prefix(rest.find(':') + 1);
      trouble(fmt::format("a security file is not in force: {}", rest.substr(0, rest.find('\r'))));
    }
  }

  void check_client_limit(RedisConnection& redis) {
    constexpr std::int64_t usual_clients = 10'000;
    const auto limit = setting(redis, "maxclients");
    const auto flag = setting(redis, "max-clients");
    if (!limit || !flag) {
      unchecked("the limit of clients", limit ? flag.error() : limit.error());
      return;
    }
    const std::int64_t clients = parse_count(*limit).value_or(usual_clients);
    const std::int64_t wanted = parse_count(*flag).value_or(usual_clients);
    if (clients < wanted) {
      trouble(
          fmt::format("the node accepts only {} of {} clients (--max-clients)", clients, wanted),
          "raise the limit of open files: LimitNOFILE=65536 in the unit, or `ulimit -n 65536`");
    } else {
      fine(fmt::format("the node accepts {} clients", clients));
    }
  }

  // The node measures its disk, because the same path may exist on another machine.
  void check_free_space(const std::string& directory, const StatusView& view) {
    if (view.disk_total_bytes < 0) {
      trouble("the free space could not be checked: a node before 0.4.0 does not tell it",
              "see starling_disk_free_bytes in its /metrics");
    } else if (view.disk_total_bytes > 0) {  // else its reasons say that the directory is missing
      const std::string free = fmt::format(
          "{} of {} are free at {}", human_bytes(static_cast<std::uint64_t>(view.disk_free_bytes)),
          human_bytes(static_cast<std::uint64_t>(view.disk_total_bytes)), directory);
      view.disk_low
          ? trouble(free, "free disk space: the node refuses writes before the disk is full")
          : fine(free);
    }
  }

  void check_directory(RedisConnection& redis, const StatusView& view) {
    const auto named = setting(redis, "dir");
    if (!named) {
      unchecked("the data directory", named.error());
      return;
    }
    const std::string& directory = *named;
    check_free_space(directory, view);
    if (std::filesystem::path(directory).is_relative()) {
      return;
    }
    std::error_code error;
    using std::filesystem::perms;
    const perms open_to_others = std::filesystem::status(directory, error).permissions() &
                                 (perms::group_all | perms::others_all);
    if (error == std::errc::permission_denied) {
      trouble(fmt::format("the data directory could not be checked: {}: {}", directory,
                          error.message()),
              "run `kvctl doctor` as the user of kvd, on its machine");
    } else if (!error && open_to_others != perms::none) {
      trouble("other users of this machine may enter the data directory",
              "chmod 0700 " + directory);
    }
  }

  // The user of a node without services needs no permission for CRDT.SERVICES.
  void check_services(RedisConnection& redis) {
    auto reply = redis.call({"INFO", "server"});
    if (reply && number_behind(reply->text, "\nknown_services:") == 0) {
      return;
    }
    reply = reply ? redis.call({"CRDT.SERVICES"}) : reply;
    if (!reply) {
      unchecked("mirrors and bridges", reply.error());
      return;
    }
    for (const auto& [text, fix] : service_findings(*reply)) {
      findings_.push_back({.is_fine = fix.empty(), .text = text, .fix = fix});
    }
  }

  void check_strong_keys(RedisConnection& redis, const StatusView& view) {
    auto advice = advice_from_keys(redis, view);
    if (!advice) {
      unchecked("the keys of queues and locks", advice.error());
      return;
    }
    const auto conflicts =
        session_.client().call<std::string>({.code = CommandCode::conflicts, .number = 1000});
    for (StrongAdvice& more : advice_from_conflicts(conflicts.value_or(""), view)) {
      const auto covers = [&](const StrongAdvice& given) {
        return (!given.rule.db || given.rule.db == more.rule.db) &&
               more.rule.prefix.starts_with(given.rule.prefix);
      };
      if (std::ranges::none_of(*advice, covers)) {
        advice->push_back(std::move(more));
      }
    }
    std::string voters = " --voters " + view.members[0].name;
    if (view.members.size() >= 3) {
      voters += "," + view.members[1].name + "," + view.members[2].name;
    }
    for (const auto& [finding, rule] : *advice) {
      trouble(finding, "kvctl strong add " + rule.options() + (view.strong ? "" : voters));
    }
    if (view.strong && !view.strong->leader.empty()) {
      fine("strong keys have a quorum; their leader is " + view.strong->leader);
    }
  }

  Session& session_;
  std::vector<Finding> findings_;
  bool is_paused_ = false;
};

}  // namespace

int run_doctor(Session& session, const Invocation&) {
  const Globals& globals = session.globals();
  Session node = direct_session(globals);
  const auto findings = Examination(node).run();
  if (!findings) {
    return fail(globals, node, "doctor", findings.error());
  }
  bool is_fine = true;
  nlohmann::ordered_json all = nlohmann::ordered_json::array();
  for (const Finding& finding : *findings) {
    is_fine = is_fine && finding.is_fine;
    if (globals.json) {
      all.push_back({{"fine", finding.is_fine}, {"text", finding.text}, {"mend", finding.fix}});
      continue;
    }
    print_line(fmt::format(
        "{}  {}", finding.is_fine ? styled(Style::good, "ok  ") : styled(Style::warn, "warn"),
        escaped(finding.text)));
    if (!finding.fix.empty()) {
      print_line("      " + escaped(finding.fix));
    }
  }
  if (globals.json) {
    print_line(json_line(all));
  }
  return is_fine ? exit_ok : exit_unhealthy;
}

}  // namespace starling::cli
