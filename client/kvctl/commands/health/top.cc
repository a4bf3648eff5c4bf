// The command top: the members of a cluster, their links and rates, again and again.
#include <algorithm>
#include <chrono>
#include <csignal>
#include <future>
#include <iterator>
#include <map>
#include <optional>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/input.h"
#include "client/kvctl/base/json.h"
#include "client/kvctl/base/key_press.h"
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/status_view.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"
#include "client/kvctl/commands/health/load_meter.h"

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
  bool is_replaced = false;
  std::string load{};  // only of the addressed node
  [[nodiscard]] bool answered() const { return !json.empty(); }
};

std::uint64_t figure(const TopJson& object, const char* name) {
  const auto found = object.find(name);
  return found != object.end() && found->is_number() ? found->get<std::uint64_t>() : 0;
}

// A node that was wiped joins with a new id. Its old self stays a member until `kvctl forget`.
bool is_replaced(const StatusView& status, const MemberView& member) {
  return !member.reachable() && std::ranges::any_of(status.members, [&](const MemberView& other) {
    return other.reachable() && other.name == member.name;
  });
}

// Asks each member on a thread of its own, so that a dead one delays nobody.
class Members {
 public:
  explicit Members(Session& first) : first_(first) {}

  // The error is that of the node which was named on the command line, if it has never answered.
  Result<std::vector<Report>> ask() {
    const auto now = TopClock::now();
    const auto own = first_.client().call<std::string>({.code = CommandCode::status});
    if (!own && !known_) {
      return std::unexpected(own.error());
    }
    std::vector<Report> reports{own ? read(*own, first_.where(), now)
                                    : silent(known_->name, first_.where())};
    if (own) {
      known_ = reports.front().status;
    }
    std::vector<std::future<Result<std::string>>> answers;
    std::vector<const MemberView*> others;
    for (const MemberView& member : known_->members) {
      if (!member.self && !member.client.empty()) {
        others.push_back(&member);
        answers.push_back(std::async(std::launch::async, [&session = session_for(member)] {
          return session.client().call<std::string>({.code = CommandCode::status});
        }));
      }
    }
    for (std::size_t i = 0; i < others.size(); ++i) {
      reports.push_back(report_of(*others[i], answers[i].get(), now));
    }
    return reports;
  }

 private:
  Session& session_for(const MemberView& member) {
    auto& session = others_[{member.node, member.client}];
    if (!session) {
      Globals globals = first_.globals();
      globals.nodes = {member.client};
      globals.timeout = globals.timeout_or(1s);
      session = std::make_unique<Session>(std::move(globals));
    }
    return *session;
  }

  Report silent(const std::string& name, const std::string& address) const {
    Report report{.address = address};
    report.status.name = name;
    report.status.cluster = known_->cluster;
    return report;
  }

  // Another node may have taken the address of the member.
  Report report_of(const MemberView& member, const Result<std::string>& answer,
                   TopClock::time_point now) {
    if (const auto status = parse_status(answer.value_or(""));
        status && status->node == member.node) {
      return read(*answer, member.client, now);
    }
    Report report = silent(member.name, member.client);
    report.is_replaced = is_replaced(*known_, member);
    return report;
  }

  Report read(const std::string& json, std::string address, TopClock::time_point now) {
    Report report{.address = std::move(address), .json = json};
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
  std::optional<StatusView> known_;  // the last answer of `first_`
  std::map<std::pair<std::string, std::string>, std::unique_ptr<Session>>
      others_;                                                                  // by id and address
  std::map<std::string, std::pair<std::uint64_t, TopClock::time_point>> last_;  // ops, by node id
};

// `is_short`: the links that are up are only counted.
std::string links_of(const StatusView& status, bool is_short) {
  std::vector<std::string> links;
  std::size_t counted = 0;
  for (const MemberView& member : status.members) {
    if (member.self || is_replaced(status, member)) {
      continue;
    }
    if (is_short && member.state == "up") {
      ++counted;
      continue;
    }
    const Style style = member.state == "up"    ? Style::good
                        : member.state == "cut" ? Style::warn
                                                : Style::bad;
    std::string text = escaped(member.name) + " " + member.state;
    if (!is_short && member.behind_ops > 0 && member.last_heard_ms >= 0) {
      text += fmt::format(" ({} wait for it)", member.behind_ops);
    }
    links.push_back(styled(style, text));
  }
  if (counted > 0) {
    links.insert(links.begin(), styled(Style::good, fmt::format("{} up", counted)));
  }
  return links.empty() ? "no other members" : fmt::format("{}", fmt::join(links, ", "));
}

std::string headline(const std::vector<Report>& reports) {
  std::size_t members = 0;
  std::vector<std::string> not_ready;
  std::vector<std::string> silent;
  bool is_split = false;  // two members that answer have no link
  bool moves = false;
  bool lacks_links = false;
  const auto answers = [&](const MemberView& member) {
    return std::ranges::any_of(reports, [&](const Report& report) {
      return report.answered() && report.status.node == member.node;
    });
  };
  for (const Report& report : reports) {
    if (report.is_replaced) {
      continue;
    }
    ++members;
    if (!report.answered()) {
      silent.push_back(escaped(report.status.name));
    } else if (!report.status.ready_for_writes) {
      not_ready.push_back(escaped(report.status.name));
    }
    for (const MemberView& member : report.status.members) {
      if (!is_replaced(report.status, member)) {
        is_split = is_split || (!member.reachable() && answers(member));
        lacks_links = lacks_links || !member.reachable();
        moves = moves || member.behind_ops + member.ahead_ops > 0;
      }
    }
  }
  const std::string cluster =
      fmt::format("cluster {}, {} member{}: ", escaped(reports.front().status.cluster), members,
                  members == 1 ? "" : "s");
  if (std::ranges::none_of(reports, &Report::answered)) {
    return cluster + styled(Style::bad, "no member answers");
  }
  std::vector<std::string> faults;
  if (is_split) {
    faults.emplace_back("partitioned");
  }
  if (!silent.empty()) {
    faults.push_back(fmt::format("no answer from {}", fmt::join(silent, ", ")));
  } else if (lacks_links && !is_split) {
    faults.emplace_back("some members are unreachable");
  }
  if (!not_ready.empty()) {
    faults.push_back(fmt::format("not ready: {}", fmt::join(not_ready, ", ")));
  } else if (is_split && silent.empty()) {
    faults.emplace_back("all members serve clients, and their writes merge later");
  }
  if (!faults.empty()) {
    return cluster + styled(not_ready.empty() && silent.empty() ? Style::warn : Style::bad,
                            fmt::format("{}", fmt::join(faults, "; ")));
  }
  return cluster + styled(Style::good, moves ? "connected, writes are replicating"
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

std::string member_line(const Report& report, std::size_t name_width, bool is_short) {
  const std::string name = fmt::format("{:<{}}", escaped(report.status.name), name_width);
  if (report.is_replaced) {
    return fmt::format("{}  {}  by a new node of this name", name, styled(Style::dim, "replaced "));
  }
  if (!report.answered()) {
    return fmt::format("{}  {}  at {}", name, styled(Style::bad, "no answer"),
                       escaped(report.address));
  }
  return fmt::format("{}  {}  {:>8.0f}  {:>8}  {:>8}  {}", name,
                     report.status.ready_for_writes ? styled(Style::good, "serves   ")
                                                    : styled(Style::bad, "not ready"),
                     report.writes_per_second, human_bytes(report.memory_bytes),
                     human_bytes(report.log_bytes), links_of(report.status, is_short));
}

std::vector<std::string> frame_lines(const std::vector<Report>& reports,
                                     const std::vector<std::string>& conflicts,
                                     const std::optional<ScreenSize>& screen) {
  std::size_t width = 6;
  for (const Report& report : reports) {
    width = std::max(width, report.status.name.size());
  }
  std::vector<std::string> lines{
      headline(reports), "",
      styled(Style::dim, fmt::format("{:<{}}  {:<9}  {:>8}  {:>8}  {:>8}  links", "member", width,
                                     "", "writes/s", "memtable", "log"))};
  const bool is_short =
      screen && std::ranges::any_of(reports, [&](const Report& report) {
        return screen_rows(member_line(report, width, false), screen->columns).size() > 1;
      });
  std::vector<std::string> problems;
  for (const Report& report : reports) {
    lines.push_back(member_line(report, width, is_short));
    for (const std::string& reason : report.status.reasons) {
      problems.push_back(fmt::format("{}: {}", escaped(report.status.name), escaped(reason)));
    }
  }
  for (const std::string& removal : reports.front().status.removals) {
    problems.push_back(escaped(removal));
  }
  if (const Report& asked = reports.front(); !asked.load.empty()) {
    lines.emplace_back();
    lines.push_back(fmt::format("at {}: {}", escaped(asked.status.name), asked.load));
  }
  if (!problems.empty()) {
    lines.emplace_back();
    lines.insert(lines.end(), problems.begin(), problems.end());
  }
  if (!conflicts.empty()) {
    lines.emplace_back();
    lines.push_back(styled(Style::dim, "latest conflicts"));
    lines.insert(lines.end(), conflicts.begin(), conflicts.end());
  }
  return lines;
}

// Leaves out the end of a long frame, so that its head stays on the screen. The cursor takes a row.
std::vector<std::string> fitted(const std::vector<std::string>& lines, ScreenSize screen) {
  std::vector<std::string> rows;
  for (const std::string& line : lines) {
    std::ranges::move(screen_rows(line, screen.columns), std::back_inserter(rows));
  }
  if (screen.rows > 2 && rows.size() >= screen.rows) {
    rows.resize(screen.rows - 2);
    rows.push_back(styled(Style::dim, "`kvctl top | less` has more"));
  }
  return rows;
}

void print_frame(const std::vector<Report>& reports, const std::vector<std::string>& conflicts) {
  const auto screen = screen_size();
  const auto lines = frame_lines(reports, conflicts, screen);
  for (const std::string& row : screen ? fitted(lines, *screen) : lines) {
    print_line(row);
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
    if (report.is_replaced) {
      node["replaced"] = true;
    }
    nodes.push_back(std::move(node));
  }
  print_line(json_line(TopJson{{"nodes", std::move(nodes)}}));
}

}  // namespace

int run_top(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  const auto usage = [&](std::string_view option, std::string_view wants) {
    return fail(globals,
                usage_failure(fmt::format("top: {} requires {}", option, wants), "kvctl help top"));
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
  LoadMeter load(session);
  std::optional<KeyPresses> keys(std::in_place, on_screen);
  for (std::int64_t frame = 1;; ++frame) {
    const auto begun = TopClock::now();
    auto reports = members.ask();
    if (!reports) {
      return fail(globals, session, "top", reports.error());
    }
    if (globals.json) {
      print_json(*reports);
    } else {
      const auto conflicts =
          reports->front().answered() ? latest_conflicts(session) : std::vector<std::string>();
      reports->front().load = reports->front().status.ready ? load.line() : "";
      if (on_screen) {
        print(clear_screen);
      }
      print_frame(*reports, conflicts);
    }
    if (!flush_output() || frame == *frames) {
      return exit_ok;
    }
    while (const auto key = keys->next(begun + *interval)) {
      if (*key == KeyPresses::ctrl_c) {
        keys.reset();
        std::raise(SIGINT);
      }
      if (*key == 'q' || !keys) {
        return exit_ok;
      }
    }
  }
}

}  // namespace starling::cli
