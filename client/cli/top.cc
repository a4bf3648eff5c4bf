// The command top: the members of a cluster, their links and rates, again and again.
#include <algorithm>
#include <chrono>
#include <future>
#include <map>
#include <thread>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/cli/input.h"
#include "client/cli/output.h"
#include "client/cli/parse.h"
#include "client/cli/status_view.h"
#include "client/cli/terminal.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using TopClock = std::chrono::steady_clock;
using TopJson = nlohmann::ordered_json;

constexpr std::string_view clear_screen = "\x1b[H\x1b[2J\x1b[3J";
constexpr std::size_t shown_conflicts = 5;

// The answer of one member about itself.
struct Report {
  std::string address{};
  std::string json{};   // empty without an answer
  StatusView status{};  // of the last answer
  std::uint64_t ops = 0;
  std::uint64_t memory_bytes = 0;
  std::uint64_t log_bytes = 0;
  double writes_per_second = 0;
  TopClock::time_point asked{};
  [[nodiscard]] bool answered() const { return !json.empty(); }
};

std::uint64_t figure(const TopJson& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_number() ? found->get<std::uint64_t>() : 0;
}

// Asks each member on a thread of its own, so that a dead one delays nobody.
class Members {
 public:
  explicit Members(Session& first) : first_(first) {}

  // The error is that of the node which was named on the command line.
  Result<std::vector<Report>> ask() {
    const auto now = TopClock::now();
    auto own = first_.client().call<std::string>({.code = CommandCode::status});
    if (!own) {
      return std::unexpected(own.error());
    }
    std::vector<Report> reports{read(*own, first_.where(), now)};
    std::vector<std::pair<std::string, std::future<Result<std::string>>>> others;
    for (const MemberView& member : reports.front().status.members) {
      if (!member.self && !member.client.empty()) {
        others.emplace_back(member.name, std::async(std::launch::async, [this, member] {
                              return session_for(member.client)
                                  .client()
                                  .call<std::string>({.code = CommandCode::status});
                            }));
        reports.push_back({.address = member.client});
        reports.back().status.name = member.name;
      }
    }
    for (std::size_t i = 0; i < others.size(); ++i) {
      if (const auto answer = others[i].second.get()) {
        reports[i + 1] = read(*answer, reports[i + 1].address, now);
      }
    }
    return reports;
  }

 private:
  Session& session_for(const std::string& address) {
    const std::lock_guard lock(mutex_);
    auto& session = others_[address];
    if (!session) {
      Globals globals = first_.globals();
      globals.nodes = {address};
      globals.timeout = globals.timeout_or(1s);
      session = std::make_unique<Session>(std::move(globals));
    }
    return *session;
  }

  Report read(const std::string& json, std::string address, TopClock::time_point now) {
    Report report{.address = std::move(address), .json = json, .asked = now};
    if (auto status = parse_status(json)) {
      report.status = std::move(*status);
    }
    const TopJson document = TopJson::parse(json, nullptr, false);
    if (document.is_object()) {
      report.ops = figure(document, "ops");
      report.memory_bytes = figure(document, "memory_bytes");
      report.log_bytes = figure(document, "log_bytes");
    }
    const auto before = last_.find(report.status.node);
    if (before != last_.end() && report.ops >= before->second.first) {
      const double seconds = std::chrono::duration<double>(now - before->second.second).count();
      report.writes_per_second =
          seconds > 0 ? static_cast<double>(report.ops - before->second.first) / seconds : 0;
    }
    last_[report.status.node] = {report.ops, now};
    return report;
  }

  Session& first_;
  std::mutex mutex_;  // guards the next member
  std::map<std::string, std::unique_ptr<Session>> others_;
  std::map<std::string, std::pair<std::uint64_t, TopClock::time_point>> last_;  // ops, by node id
};

std::string links_of(const StatusView& status) {
  std::string links;
  for (const MemberView& member : status.members) {
    if (member.self) {
      continue;
    }
    const Style style = member.state == "up"    ? Style::good
                        : member.state == "cut" ? Style::warn
                                                : Style::bad;
    std::string text = escaped(member.name) + " " + member.state;
    if (member.behind_ops > 0 && member.last_heard_ms >= 0) {
      text += fmt::format(" ({} wait for it)", member.behind_ops);
    }
    links += (links.empty() ? "" : ", ") + styled(style, text);
  }
  return links.empty() ? "no other members" : links;
}

std::string headline(const std::vector<Report>& reports) {
  std::size_t silent = 0;
  std::size_t split = 0;
  bool moves = false;
  for (const Report& report : reports) {
    silent += report.answered() ? 0 : 1;
    for (const MemberView& member : report.status.members) {
      split += member.reachable() ? 0 : 1;
      moves = moves || member.behind_ops + member.ahead_ops > 0;
    }
  }
  const std::string members =
      fmt::format("cluster {}, {} member{}: ", escaped(reports.front().status.cluster),
                  reports.size(), reports.size() == 1 ? "" : "s");
  if (split > 0 || silent > 0) {
    return members + styled(Style::warn,
                            "split; all sides go on taking writes, which merge when the links are "
                            "back");
  }
  return members + styled(Style::good, moves ? "connected, writes are on their way"
                                             : "connected, all have the same writes");
}

std::vector<std::string> latest_conflicts(Session& session) {
  std::vector<std::string> sentences;
  const auto answer = session.client().call<std::string>(
      {.code = CommandCode::conflicts, .number = shown_conflicts});
  const TopJson document = TopJson::parse(answer.value_or(""), nullptr, false);
  if (document.is_object() && document.contains("conflicts")) {
    for (const TopJson& line : document["conflicts"]) {
      sentences.push_back(escaped(line.value("sentence", "")));
    }
  }
  return sentences;
}

void print_frame(const std::vector<Report>& reports, const std::vector<std::string>& conflicts) {
  print_line(headline(reports));
  std::size_t width = 6;
  for (const Report& report : reports) {
    width = std::max(width, report.status.name.size());
  }
  print_line(styled(Style::dim, fmt::format("\n{:<{}}  {:<9}  {:>9}  {:>9}  {:>9}  links", "member",
                                            width, "", "writes/s", "memory", "log")));
  for (const Report& report : reports) {
    const std::string name = fmt::format("{:<{}}", escaped(report.status.name), width);
    if (!report.answered()) {
      print_line(fmt::format("{}  {}  at {}", name, styled(Style::bad, "no answer"),
                             escaped(report.address)));
      continue;
    }
    print_line(fmt::format(
        "{}  {}  {:>9.0f}  {:>9}  {:>9}  {}", name,
        report.status.ready ? styled(Style::good, "serves   ") : styled(Style::bad, "not ready"),
        report.writes_per_second, human_bytes(report.memory_bytes), human_bytes(report.log_bytes),
        links_of(report.status)));
  }
  for (const Report& report : reports) {
    for (const std::string& reason : report.status.reasons) {
      print_line(fmt::format("\n{}: {}", escaped(report.status.name), escaped(reason)));
    }
  }
  if (!conflicts.empty()) {
    print_line(styled(Style::dim, "\nlatest conflicts"));
    for (const std::string& sentence : conflicts) {
      print_line(sentence);
    }
  }
}

void print_json(const std::vector<Report>& reports) {
  TopJson nodes = TopJson::array();
  for (const Report& report : reports) {
    TopJson node{
        {"name", report.status.name}, {"client", report.address}, {"answered", report.answered()}};
    if (report.answered()) {
      node["writes_per_second"] = report.writes_per_second;
      node["status"] = TopJson::parse(report.json, nullptr, false);
    }
    nodes.push_back(std::move(node));
  }
  print_line(TopJson{{"nodes", std::move(nodes)}}.dump());
}

}  // namespace

int run_top(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto usage = [&](std::string_view option, std::string_view wants) {
    return fail(globals, {.exit = exit_usage,
                          .code = "usage",
                          .what = fmt::format("top: {} wants {}", option, wants),
                          .where = {},
                          .cause = {},
                          .advice = "kvctl help top"});
  };
  const auto interval = parse_duration(call.option("--every", "1s"));
  if (!interval || *interval < 100ms) {
    return usage("--every", "a time of at least 100ms, such as 2s");
  }
  const bool on_screen = stdout_is_terminal() && !globals.json;
  const auto frames = parse_count(call.option("--frames", on_screen ? "0" : "1"));
  if (!frames) {
    return usage("--frames", "a number");
  }
  Members members(session);
  for (std::int64_t frame = 1;; ++frame) {
    const auto begun = TopClock::now();
    const auto reports = members.ask();
    if (!reports) {
      return fail(globals, session, "top", reports.error());
    }
    if (globals.json) {
      print_json(*reports);
    } else {
      const auto conflicts = latest_conflicts(session);
      if (on_screen) {
        print(clear_screen);
      }
      print_frame(*reports, conflicts);
    }
    if (!flush_output() || frame == *frames) {
      return exit_ok;
    }
    std::this_thread::sleep_until(begun + *interval);
  }
}

}  // namespace starling::cli
