#include "client/kvctl/commands/health/service_findings.h"

#include <cstdint>
#include <string_view>

#include <fmt/format.h>

#include "client/kvctl/base/terminal.h"

namespace starling::cli {
namespace {

// One element of the reply to CRDT.SERVICES: names and values in turn.
class ReportedService {
 public:
  explicit ReportedService(const migration::RedisReply& fields) : fields_(fields) {}

  [[nodiscard]] const migration::RedisReply& field(std::string_view name) const {
    static const migration::RedisReply none;
    for (std::size_t i = 0; i + 1 < fields_.parts.size(); i += 2) {
      if (fields_.parts[i].text == name) {
        return fields_.parts[i + 1];
      }
    }
    return none;
  }
  [[nodiscard]] const std::string& text(std::string_view name) const { return field(name).text; }
  [[nodiscard]] std::uint64_t number(std::string_view name) const {
    return static_cast<std::uint64_t>(field(name).integer);
  }

  // mirror up 'shop17:'
  [[nodiscard]] std::string title() const {
    return fmt::format("{} {} '{}'{}", text("service"), text("direction"), text("subject"),
                       text("db") == "0" ? "" : " in database " + text("db"));
  }

  [[nodiscard]] std::string figures() const {
    return fmt::format("lag {:.1f} s, backlog {}, sent {}, received {}",
                       static_cast<double>(number("lag_ms")) / 1000, number("backlog"),
                       human_bytes(number("sent_bytes")), human_bytes(number("received_bytes")));
  }

  // As a line for the shell.
  [[nodiscard]] std::string forget_command() const {
    std::string subject;
    for (const char byte : text("subject")) {
      subject += byte == '\'' ? std::string(R"('\'')") : std::string{byte};
    }
    return fmt::format("kvctl redis CRDT.SERVICES FORGET {} {} {} '{}'", text("service"),
                       text("direction"), text("db"), subject);
  }

 private:
  const migration::RedisReply& fields_;
};

ServiceFinding finding_of_down_service(const ReportedService& service) {
  const std::string& state = service.text("state");
  const std::string& problem = service.text("problem");
  const std::uint64_t seconds = service.number("age_ms") / 1000;
  const std::string what =
      state == "stopped" ? fmt::format("stopped {} s ago", seconds)
      : state == "unheard"
          ? fmt::format("has not reported since the node started {} s ago", seconds)
          : fmt::format("has not reported for {} s", seconds);
  return {fmt::format("{} {}{}", service.title(), what, problem.empty() ? "" : ": " + problem),
          fmt::format("read the log of `kvctl {}`, and start it again. If it is retired: {}",
                      service.text("service"), service.forget_command())};
}

ServiceFinding finding_of_running_service(const ReportedService& service) {
  constexpr std::uint64_t max_lag_ms = 60'000;  // as in deploy/monitoring/alerts.yml
  const bool is_bridge = service.text("service") == "mqtt";
  if (const std::string& problem = service.text("problem"); !problem.empty()) {
    const std::string_view place = !is_bridge ? "this node, the hub and the link to it"
                                   : problem.starts_with("the broker")
                                       ? "the broker and the link to it"
                                       : "the node";
    return {fmt::format("{} is interrupted ({}): {}", service.title(), service.figures(), problem),
            fmt::format("check {}; the service keeps trying", place)};
  }
  if (service.number("lag_ms") > max_lag_ms) {
    return {
        fmt::format("{} is behind: {}", service.title(), service.figures()),
        fmt::format(
            "if the lag keeps growing, a node or the link to the {} is too slow for the changes: "
            "copy fewer keys, or write them less often",
            is_bridge ? "broker" : "hub")};
  }
  return {fmt::format("{}: {}", service.title(), service.figures()), {}};
}

void add_loss_findings(const ReportedService& service, std::vector<ServiceFinding>& findings) {
  if (const std::uint64_t keys = service.number("failing_keys"); keys > 0) {
    std::string text =
        fmt::format("{} cannot copy {} key{}", service.title(), keys, keys == 1 ? "" : "s");
    for (const migration::RedisReply& example : service.field("examples").parts) {
      text += "; " + example.text;
    }
    findings.push_back({text, "shrink or delete such a key, or raise the limit that it exceeds"});
  }
  if (const std::uint64_t dropped = service.number("dropped"); dropped > 0) {
    findings.push_back(
        {fmt::format("{} has lost {} message{} since its start", service.title(), dropped,
                     dropped == 1 ? "" : "s"),
         "its log names the cause: the node refused them, or the broker dropped "
         "them. The true number may be higher. A restart of the service begins a new count"});
  }
}

}  // namespace

std::vector<ServiceFinding> service_findings(const migration::RedisReply& services) {
  std::vector<ServiceFinding> findings;
  for (const migration::RedisReply& fields : services.parts) {
    const ReportedService service(fields);
    findings.push_back(service.text("state") == "up" ? finding_of_running_service(service)
                                                     : finding_of_down_service(service));
    add_loss_findings(service, findings);
  }
  return findings;
}

}  // namespace starling::cli
