// kvctl mirror: its options, and a thread for each prefix.
#include <algorithm>
#include <atomic>
#include <chrono>
#include <expected>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/password.h"
#include "client/kvctl/feed/commands.h"
#include "client/kvctl/feed/mirror/prefix_mirror.h"
#include "client/kvctl/feed/service.h"
#include "common/error.h"
#include "common/try.h"

namespace starling::cli {
namespace {

Expected<std::vector<MirrorPlan>> mirror_plans(const Invocation& call) {
  const auto interval = parse_duration(call.option("--interval", "1s"));
  if (!interval) {
    return errors::invalid("--interval requires a time such as 1s or 100ms");
  }
  std::vector<MirrorPlan> plans;
  for (const bool is_up : {false, true}) {
    for (std::string& prefix : comma_list(call.option(is_up ? "--up" : "--down"))) {
      const auto overlaps = [&](const MirrorPlan& other) {
        return prefixes_overlap(prefix, other.prefix);
      };
      if (prefixes_overlap(prefix, mirror_state_prefix) || std::ranges::any_of(plans, overlaps)) {
        return errors::invalid(
            fmt::format("the prefix '{}' overlaps another one, or {} with the cursors", prefix,
                        mirror_state_prefix));
      }
      plans.push_back({.prefix = std::move(prefix),
                       .is_up = is_up,
                       .hub_addresses = call.option("--hub"),
                       .hub_name = call.option("--hub-name"),
                       .adopts = call.has("--adopt"),
                       .overwrites = call.has("--overwrite"),
                       // A service with --overwrite would wipe the hub after the loss of a disk.
                       .is_once = call.has("--once") || call.has("--overwrite"),
                       .interval = *interval});
    }
  }
  if (plans.empty()) {
    return errors::invalid("name a prefix with --down or --up");
  }
  if (call.has("--overwrite") && plans.front().is_up != plans.back().is_up) {
    return errors::invalid(
        "--overwrite takes one direction: --down replaces keys of the edge, --up those of the hub");
  }
  if (call.option("--hub-name").contains(':')) {
    return errors::invalid("--hub-name must not have a colon");
  }
  return plans;
}

Expected<Globals> hub_globals(const Globals& edge, const Invocation& call) {
  Globals hub;
  hub.timeout = edge.timeout;
  hub.nodes = comma_list(call.option("--hub"));
  if (hub.nodes.empty() || std::ranges::count(hub.nodes, "") > 0) {
    return errors::invalid("--hub requires the addresses of its nodes, as a:7001,b:7001");
  }
  const Tls tls{.authority = call.option("--hub-tls-ca"),
                .certificate = call.option("--hub-tls-cert"),
                .key = call.option("--hub-tls-key")};
  if (tls.certificate.empty() != tls.key.empty()) {
    return errors::invalid("--hub-tls-cert and --hub-tls-key must be given together");
  }
  if (!tls.authority.empty() || !tls.certificate.empty()) {
    hub.tls = tls;
  }
  const std::string file = call.option("--hub-password-file");
  if (file.empty() && call.has("--hub-user")) {
    return errors::invalid("--hub-user requires --hub-password-file");
  }
  if (!file.empty()) {
    hub.user = call.option("--hub-user", "default");
    auto password = TRY(read_password(file, hub.user));
    hub.password = std::move(password);
  }
  return hub;
}

// One after the other, so that each prefix has the whole link, and a refusal stops no other prefix.
int run_each_once(const Globals& globals, const std::vector<MirrorPlan>& plans) {
  int exit = exit_ok;
  for (const MirrorPlan& plan : plans) {
    if (const auto failure = mirror_prefix(globals, plan)) {
      exit = fail(globals, *failure);
      if (exit != exit_refused) {
        break;
      }
    }
  }
  return exit;
}

// After the failure of one prefix, the others catch up before the process ends.
int run_mirror_service(const Globals& globals, const std::vector<MirrorPlan>& plans) {
  std::atomic<int> exit = exit_ok;
  std::stop_source stop;
  std::vector<std::jthread> threads;
  for (const MirrorPlan& plan : plans) {
    threads.emplace_back([&] {
      if (const auto failure = mirror_prefix(globals, plan, stop.get_token())) {
        const int code = fail(globals, *failure);
        if (stop.request_stop()) {
          exit = code;
        }
      }
    });
  }
  threads.clear();
  return exit;
}

}  // namespace

int run_mirror(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  auto plans = mirror_plans(call);
  const auto of_hub = plans ? hub_globals(globals, call) : std::unexpected(plans.error());
  if (!of_hub) {
    return fail(globals, usage_failure("mirror: " + of_hub.error().message, "kvctl help mirror"));
  }
  for (MirrorPlan& plan : *plans) {
    plan.db = globals.db;
    plan.edge = session.client_options();
    plan.hub = Session(*of_hub).client_options();
    plan.hub.connect_timeout = plan.hub.deadline;  // a handshake needs several round trips
    plan.hub.deadline *= std::clamp<int>(static_cast<int>(of_hub->nodes.size()), 2, 4);
    plan.hub.deadline_limits_silence = true;
  }
  return plans->front().is_once ? run_each_once(globals, *plans)
                                : run_mirror_service(globals, *plans);
}

}  // namespace starling::cli
