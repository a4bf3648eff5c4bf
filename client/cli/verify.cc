// verify and repair: read all stored data at every member and compare it.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <ranges>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/cli/input.h"
#include "client/cli/node_answers.h"
#include "client/cli/output.h"
#include "client/cli/status_view.h"
#include "client/cli/terminal.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;
using Json = nlohmann::ordered_json;

constexpr auto page_patience = 5min;  // the first page waits for a checkpoint
constexpr std::int64_t usual_rate = 64;

// The answers of one member.
struct Checked {
  std::string name;
  std::unique_ptr<Session> session;
  std::map<unsigned, std::string> buckets;  // digests of the buckets that are not empty
  std::uint64_t cells = 0;
  std::vector<Json> problems;
};

std::string field_text(const Json& line, const char* name) {
  const auto found = line.find(name);
  return found == line.end()  ? std::string()
         : found->is_string() ? found->get<std::string>()
                              : found->dump();
}

Result<Page> read_page(Session& session, std::vector<std::string> args, std::int64_t bytes) {
  return session.client().call<Page>(
      {.code = CommandCode::verify, .db = 0, .key = {}, .args = std::move(args), .number = bytes},
      {.deadline = session.globals().timeout_or(page_patience)});
}

// Reads the data of a quarter of a second at a time, so that clients can use the disk in between.
Result<void> read_all(Checked& member, std::int64_t mib_per_second, Progress& progress) {
  constexpr int pages_per_second = 4;
  std::string cursor;
  do {
    const auto begin = Clock::now();
    const auto page =
        read_page(*member.session, {cursor}, (mib_per_second << 20) / pages_per_second);
    if (!page) {
      return std::unexpected(page.error());
    }
    for (const std::string& text : page->items) {
      Json line = Json::parse(text, nullptr, false);
      if (!line.is_object()) {
        continue;
      }
      if (line.contains("problem")) {
        member.problems.push_back(std::move(line));
      } else if (line.contains("bucket")) {
        member.buckets[line["bucket"].get<unsigned>()] = field_text(line, "digest");
        member.cells += line["cells"].get<std::uint64_t>();
      }
    }
    progress.show(member.cells, member.buckets.size(), member.name);
    cursor = page->cursor;
    if (!cursor.empty()) {
      std::this_thread::sleep_until(begin + 1s / pages_per_second);
    }
  } while (!cursor.empty());
  return {};
}

// The digests of the objects in one bucket. The key of the map is JSON with database and key.
Result<std::map<std::string, std::string>> objects_in(Checked& member, unsigned bucket) {
  const auto page = read_page(*member.session, {"", std::to_string(bucket)}, 1);
  if (!page) {
    return std::unexpected(page.error());
  }
  std::map<std::string, std::string> objects;
  for (const std::string& text : page->items) {
    const Json line = Json::parse(text, nullptr, false);
    if (line.is_object() && line.contains("key") && line.contains("digest")) {
      objects[Json{{"db", line["db"]}, {"key", line["key"]}}.dump()] = field_text(line, "digest");
    }
  }
  return objects;
}

using Differences = std::map<std::string, std::pair<std::string, std::string>>;  // digests by key

Result<Differences> differences_in(Checked& one, Checked& other, unsigned bucket) {
  const auto here = objects_in(one, bucket);
  const auto there = objects_in(other, bucket);
  if (!here || !there) {
    return std::unexpected(!here ? here.error() : there.error());
  }
  Differences different;
  for (const auto& [key, digest] : *here) {
    different[key].first = digest;
  }
  for (const auto& [key, digest] : *there) {
    different[key].second = digest;
  }
  std::erase_if(different, [](const auto& key) { return key.second.first == key.second.second; });
  return different;
}

std::set<unsigned> different_buckets(const Checked& one, const Checked& other) {
  std::vector<std::pair<unsigned, std::string>> different;
  std::ranges::set_symmetric_difference(one.buckets, other.buckets, std::back_inserter(different));
  const auto numbers = std::views::keys(different);
  return {numbers.begin(), numbers.end()};
}

// Members are read one after the other while clients write, so many keys differ at first. A key has
// diverged if it differs in the same way in several rounds.
Result<std::set<std::string>> diverged_keys(Checked& one, Checked& other,
                                            const std::set<unsigned>& buckets) {
  constexpr int rounds = 5;
  std::map<unsigned, Differences> suspects;
  for (const unsigned bucket : buckets) {
    suspects[bucket] = {};
  }
  for (int round = 0; round < rounds && !suspects.empty(); ++round) {
    std::this_thread::sleep_for(round > 0 ? 1s : 0s);
    for (auto& [bucket, before] : suspects) {
      auto now = differences_in(one, other, bucket);
      if (!now) {
        return std::unexpected(now.error());
      }
      std::erase_if(*now, [round, &before = before](const auto& key) {
        const auto then = before.find(key.first);
        return round > 0 && (then == before.end() || then->second != key.second);
      });
      before = std::move(*now);
    }
    std::erase_if(suspects, [](const auto& bucket) { return bucket.second.empty(); });
  }
  std::set<std::string> keys;
  for (const auto& [bucket, different] : suspects) {
    for (const auto& [key, digests] : different) {
      keys.insert(key);
    }
  }
  return keys;
}

// True if `member` does not get the writes that `source` has now within a few seconds. A node waits
// for the writes that the token of a request names.
bool lags_behind(const Checked& member, const Checked& source) {
  const Command look{.code = CommandCode::exists, .db = 0, .key = "verify"};
  Session reader(member.session->globals());
  if (!source.session->client().execute({look}) ||
      !reader.client().join_token(source.session->client().token())) {
    return false;
  }
  const auto answer = reader.client().execute({look});
  // The node says `behind` shortly before the deadline, so on a busy machine that comes too late.
  return !answer &&
         (answer.error().code == ErrorCode::behind || answer.error().code == ErrorCode::timeout);
}

std::vector<Checked> members_of(Session& session, const StatusView& view) {
  std::vector<Checked> members;
  for (const MemberView& member : view.members) {
    if (!member.self && (member.state != "up" || member.client.empty())) {
      continue;
    }
    Globals globals = session.globals();
    if (!member.self) {
      globals.nodes = {member.client};
    }
    const auto at = member.self ? members.begin() : members.end();
    members.insert(at, Checked{.name = member.name,
                               .session = std::make_unique<Session>(std::move(globals)),
                               .buckets = {},
                               .problems = {}});
  }
  return members;
}

}  // namespace

int run_verify(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  std::int64_t rate = usual_rate;
  if (call.has("--rate")) {
    const auto rate_option = parse_count(call.option("--rate"));
    if (!rate_option || *rate_option == 0 || *rate_option > 4096) {
      return fail(globals, usage_failure("verify: --rate wants MiB per second, from 1 to 4096",
                                         "kvctl help verify"));
    }
    rate = *rate_option;
  }
  const auto answer = session.client().call<std::string>({.code = CommandCode::status});
  if (!answer) {
    return fail(globals, session, "verify", answer.error());
  }
  const auto view = parse_status(*answer);
  if (!view) {
    return fail(globals, damaged_answer("verify", view.error(), session.where()));
  }
  std::vector<Checked> members = members_of(session, *view);
  Progress progress(0, Progress::Unit::keys);
  for (Checked& member : members) {
    if (const auto read = read_all(member, rate, progress); !read) {
      return fail(globals, *member.session, "verify", read.error());
    }
  }
  Checked& own = members.front();
  Json diverged = Json::array();
  std::set<std::string> lagging;
  for (Checked& other : members | std::views::drop(1)) {
    const std::set<unsigned> buckets = different_buckets(own, other);
    if (buckets.empty()) {
      continue;
    }
    if (lags_behind(other, own)) {
      lagging.insert(other.name);
      continue;
    }
    if (lags_behind(own, other)) {
      lagging.insert(own.name);
      continue;
    }
    const auto keys = diverged_keys(own, other, buckets);
    if (!keys) {
      return fail(globals, *other.session, "verify", keys.error());
    }
    for (const std::string& key : *keys) {
      Json line = Json::parse(key);
      line["between"] = {own.name, other.name};
      diverged.push_back(std::move(line));
    }
  }
  progress.clear();
  Json read = Json::array();
  Json damaged = Json::array();
  for (const Checked& member : members) {
    read.push_back({{"name", member.name}, {"cells", member.cells}});
    for (Json problem : member.problems) {
      problem["member"] = member.name;
      damaged.push_back(std::move(problem));
    }
  }
  const bool intact = damaged.empty() && diverged.empty();
  const bool sound = intact && lagging.empty();
  if (globals.json) {
    print_line(Json{
        {"sound", sound},
        {"read", read},
        {"damaged", damaged},
        {"diverged", diverged},
        {"lagging",
         lagging}}.dump());
    return sound ? exit_ok : exit_unhealthy;
  }
  for (const Json& line : damaged) {
    print_line(escaped(fmt::format("{}: {}{}", field_text(line, "member"),
                                   line.contains("key") ? field_text(line, "key") + ": " : "",
                                   field_text(line, "problem"))));
  }
  for (const Json& line : diverged) {
    print_line(
        escaped(fmt::format("{} and {}: {} is different", line["between"][0].get<std::string>(),
                            line["between"][1].get<std::string>(), field_text(line, "key"))));
  }
  for (const Checked& member : members) {
    print_line(escaped(fmt::format("{}: {} cells read", member.name, member.cells)));
  }
  if (sound) {
    print_line(members.size() > 1 ? "no damage, and all are equal" : "no damage");
    return exit_ok;
  }
  if (intact) {
    return fail(
        globals,
        {.exit = exit_unhealthy,
         .code = "behind",
         .what = "verify: no damage, but " + *lagging.begin() +
                 " lacks writes of another member and cannot be compared",
         .where = session.where(),
         .cause = "it is catching up, its disk is full, or it runs an older version",
         .advice =
             "`kvctl health` at that node says why; verify again after `kvctl wait converged`"});
  }
  return fail(globals,
              {.exit = exit_unhealthy,
               .code = "damaged",
               .what = "verify: stored data is damaged or has diverged",
               .where = session.where(),
               .cause = "a disk or memory that does not keep what it is given",
               .advice = "a node that has found damage takes the state of another member by "
                         "itself; `kvctl -n NODE repair` makes any other do so"});
}

int run_repair(Session& session, const Invocation& /*call*/) {
  const Globals& globals = session.globals();
  const auto done = session.client().execute(
      {{.code = CommandCode::repair, .db = 0, .key = {}, .args = {}, .number = 0}});
  if (!done && done.error().message.starts_with("no other member")) {
    Failure failure = describe(done.error(), "repair", session.where());
    failure.cause = "a node repairs its state only by that of another member";
    failure.advice =
        "start another member; a sole member needs `kvctl restore` of a backup into an empty "
        "directory";
    return fail(globals, failure);
  }
  if (!done) {
    return fail(globals, session, "repair", done.error());
  }
  print_line(globals.json ? Json{{"repairing", true}}.dump()
                          : std::string("the state of another member takes the place of this "
                                        "node's; `kvctl status` says how far it is"));
  return exit_ok;
}

}  // namespace starling::cli
