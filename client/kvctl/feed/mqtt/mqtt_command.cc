// kvctl mqtt: its options.
#include <algorithm>
#include <string>
#include <thread>
#include <vector>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/password.h"
#include "client/kvctl/feed/commands.h"
#include "client/kvctl/feed/mqtt/mqtt_bridge.h"
#include "client/kvctl/feed/service.h"
#include "common/error.h"

namespace starling::cli {
namespace {

Expected<BrokerSettings> broker_settings(const Invocation& call) {
  const std::string address = call.option("--broker", "127.0.0.1:1883");
  const std::size_t colon = address.rfind(':');
  const auto port = parse_count(colon == std::string::npos ? "" : address.substr(colon + 1));
  if (colon == 0 || !port || *port < 1 || *port > 65'535) {
    return errors::invalid("--broker requires host:port, as 127.0.0.1:1883");
  }
  BrokerSettings settings{.host = address.substr(0, colon),
                          .port = static_cast<int>(*port),
                          .user = call.option("--broker-user")};
  std::erase_if(settings.host, [](char c) { return c == '[' || c == ']'; });
  const Tls tls{.authority = call.option("--broker-tls-ca"),
                .certificate = call.option("--broker-tls-cert"),
                .key = call.option("--broker-tls-key")};
  if (tls.certificate.empty() != tls.key.empty() || (tls.authority.empty() && !tls.key.empty())) {
    return errors::invalid("--broker-tls-cert and --broker-tls-key need each other and the CA");
  }
  settings.tls = tls.authority.empty() ? std::nullopt : std::optional(tls);
  if (const std::string file = call.option("--broker-password-file"); !file.empty()) {
    auto password = read_password(file, settings.user);
    if (!password || settings.user.empty()) {
      return errors::invalid(password ? "--broker-password-file requires --broker-user"
                                      : password.error().message);
    }
    settings.password = std::move(*password);
  }
  return settings;
}

// Empty if there is none.
std::string problem_of(const BridgePlan& plan, const Invocation& call) {
  const std::vector<std::string> filters = plan.filters.all();
  const bool stores = !filters.empty();
  for (auto one = filters.begin(); one != filters.end(); ++one) {
    if (!is_topic_filter(*one)) {
      return "--keys and --streams require topic filters, such as sensors/#, alerts/+ or "
             "$share/group/alerts/#";
    }
    const auto other = std::find_if(filters.begin(), one,
                                    [&](const auto& each) { return filters_overlap(each, *one); });
    if (other != one) {
      return *other + " and " + *one + " overlap, so the broker would deliver messages twice";
    }
  }
  if (plan.max_entries < 0) {
    return "--max-entries requires a number";
  }
  if (!call.has("--publish")) {
    return call.has("--topic-prefix") ? "--topic-prefix requires --publish"
           : stores                   ? ""
                                      : "name topics with --keys or --streams, or use --publish";
  }
  if (!plan.topic_prefix.ends_with('/') || plan.topic_prefix.contains('+') ||
      is_shared_filter(plan.topic_prefix) || !is_topic_filter(plan.topic_prefix + "#")) {
    return "--publish requires a --topic-prefix that ends with a slash and has no wildcard";
  }
  return stores && prefixes_overlap(plan.key_prefix, plan.published_prefix)
             ? "--key-prefix and --publish overlap, so the bridge would publish what it has stored"
             : "";
}

}  // namespace

int run_mqtt(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto broker = broker_settings(call);
  const BridgePlan plan{.node = session.client_options(),
                        .db = globals.db,
                        .broker = broker.value_or(BrokerSettings()),
                        .client_id = call.option("--client-id"),
                        .filters = {.keys = comma_list(call.option("--keys")),
                                    .streams = comma_list(call.option("--streams"))},
                        .key_prefix = call.option("--key-prefix"),
                        .max_entries = parse_count(call.option("--max-entries", "0")).value_or(-1),
                        .published_prefix = call.option("--publish"),
                        .topic_prefix = call.option("--topic-prefix")};
  if (const std::string problem = broker ? problem_of(plan, call) : broker.error().message;
      !problem.empty()) {
    return fail(globals, usage_failure("mqtt: " + problem, "kvctl help mqtt"));
  }
  std::jthread publisher;
  if (call.has("--publish")) {
    publisher = std::jthread([&] { publish_changes(globals, plan); });
  }
  if (!plan.filters.all().empty()) {
    store_messages(globals, plan);
  }
  return exit_ok;
}

}  // namespace starling::cli
