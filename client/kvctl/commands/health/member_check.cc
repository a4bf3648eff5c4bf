#include "client/kvctl/commands/health/member_check.h"

#include <algorithm>
#include <future>
#include <iterator>
#include <mutex>
#include <thread>

#include <fmt/format.h>

#include "client/kvctl/base/node_answers.h"
#include "client/kvctl/base/terminal.h"
#include "common/try.h"
#include "crdt/varint.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;
using Json = nlohmann::ordered_json;

// One address that leads to the addressed member. The given ones may lead to any member, as those
// of a load balancer do, so its own comes first.
std::string address_of(const MemberView& addressed, bool is_sole, Globals globals) {
  std::vector<std::string> addresses = std::move(globals.nodes);
  if (is_sole && addresses.size() == 1) {
    return addresses.front();
  }
  if (!addressed.client.empty()) {
    addresses.insert(addresses.begin(), addressed.client);
  }
  for (const std::string& address : addresses) {
    globals.nodes = {address};
    Session session(globals);
    const auto status = session.client().execute({{.code = CommandCode::status}});
    if (status && session.client().connected_to() == addressed.name) {
      return address;
    }
  }
  return addresses.front();
}

}  // namespace

Result<Page> MemberCheck::read_page(std::vector<std::string> args, std::int64_t bytes) {
  constexpr auto timeout = 5min;  // the first page waits for a checkpoint
  auto page = TRY(session_->client().call<Page>(
      {.code = CommandCode::verify, .db = 0, .key = {}, .args = std::move(args), .number = bytes},
      {.deadline = session_->globals().timeout_or(timeout)}));
  TRY(check_answerer(session_->client()));
  return page;
}

Result<void> MemberCheck::check_answerer(const Client& client) const {
  if (client.connected_to() == name_) {
    return {};
  }
  return std::unexpected(
      Error{.code = ErrorCode::bad_request,
            .message = fmt::format("the address of {} leads to {}; give each member an "
                                   "--advertise-client address that leads only to it",
                                   name_, client.connected_to())});
}

// Reads the data of a quarter of a second at a time, so that clients can use the disk in between.
Result<void> MemberCheck::read_all(const std::function<void(std::uint64_t)>& count) {
  constexpr auto page_time = 250ms;
  std::string cursor;
  std::chrono::steady_clock::duration min_time{};
  do {
    const auto begin = std::chrono::steady_clock::now();
    const auto page = TRY(read_page({cursor}, bytes_per_second_ / (1s / page_time)));
    const std::uint64_t before = cells_;
    for (const std::string& text : page.items) {
      Json line = Json::parse(text, nullptr, false);
      if (!line.is_object()) {
        continue;
      }
      if (line.contains("problem")) {
        problems_.push_back(std::move(line));
      } else if (line.contains("bucket")) {
        buckets_[line["bucket"].get<unsigned>()] = line["digest"].dump();
        cells_ += line["cells"].get<std::uint64_t>();
      }
    }
    count(cells_ - before);
    cursor = page.cursor;
    if (!cursor.empty()) {
      min_time += page_time;
      std::this_thread::sleep_until(begin + page_time);
    }
  } while (!cursor.empty());
  bucket_time_ = min_time / std::max<std::int64_t>(std::ssize(buckets_), 1);
  return {};
}

Result<void> MemberCheck::take_snapshot() {
  cursor_ = TRY(read_page({""}, 1)).cursor;
  return {};
}

Result<std::vector<std::string>> MemberCheck::keys_in(unsigned bucket,
                                                      const std::set<std::uint64_t>& hashes) {
  if (hashes.empty()) {
    std::this_thread::sleep_until(next_bucket_);
    next_bucket_ = std::chrono::steady_clock::now() + bucket_time_;
  }
  const bool had_snapshot = !cursor_.empty();
  if (!had_snapshot) {
    TRY(take_snapshot());
  }
  std::string hash_bytes;
  for (const std::uint64_t hash : hashes) {
    put_be(hash_bytes, hash);
  }
  auto page = read_page({cursor_, std::to_string(bucket), std::move(hash_bytes)}, 1);
  if (!page && had_snapshot && page.error().code == ErrorCode::bad_request) {
    release_snapshot();  // the node has released it while the other member was slow
    return keys_in(bucket, hashes);
  }
  if (!page) {
    return std::unexpected(page.error());
  }
  std::ranges::sort(page->items);
  return std::move(page->items);
}

// A node waits for the writes that the token of a request names. `status` needs the same permission
// as `verify`.
std::expected<bool, CheckError> MemberCheck::catches_up_with(const MemberCheck& source) const {
  const Command status{.code = CommandCode::status};
  Client& ahead = source.session_->client();
  if (const auto answer = ahead.execute({status}); !answer) {
    return std::unexpected(CheckError{&source, answer.error()});
  }
  Session reader(session_->globals());  // the token would make all later requests wait
  if (const auto joined = reader.client().join_token(ahead.token()); !joined) {
    return std::unexpected(CheckError{&source, joined.error()});
  }
  const auto answer = reader.client().execute({status});
  // The node says `behind` shortly before the deadline, so on a busy machine that comes too late.
  if (answer || answer.error().code == ErrorCode::behind ||
      answer.error().code == ErrorCode::timeout) {
    return answer.has_value();
  }
  return std::unexpected(CheckError{this, answer.error()});
}

std::expected<StatusView, Failure> status_for_verify(Session& session) {
  const auto answer = session.client().call<std::string>({.code = CommandCode::status});
  if (!answer) {
    return std::unexpected(describe(answer.error(), "verify", session.where(), session.greeted()));
  }
  auto view = parse_status(*answer);
  if (!view) {
    return std::unexpected(malformed_reply("verify", view.error().message, session.where()));
  }
  return std::move(*view);
}

std::vector<MemberCheck> checks_of(Session& session, const StatusView& view, std::int64_t rate) {
  std::vector<MemberCheck> members;
  for (const MemberView& member : view.members) {
    if (!member.self && (member.state != "up" || member.client.empty())) {
      continue;
    }
    Globals globals = session.globals();
    globals.nodes = {member.self ? address_of(member, view.members.size() == 1, globals)
                                 : member.client};
    members.emplace(member.self ? members.begin() : members.end(), member.name, std::move(globals),
                    rate);
  }
  return members;
}

std::expected<void, CheckError> read_members(std::vector<MemberCheck>& members) {
  Progress progress(0, Progress::Unit::keys);
  std::mutex mutex;
  std::uint64_t cells = 0;
  const auto count = [&](std::uint64_t more) {
    const std::lock_guard lock(mutex);
    cells += more;
    progress.show(cells, cells);
  };
  std::vector<std::future<Result<void>>> reads;
  reads.reserve(members.size());
  for (MemberCheck& member : members) {
    reads.push_back(std::async([&] { return member.read_all(count); }));
  }
  for (std::size_t i = 0; i < members.size(); ++i) {
    if (const auto read = reads[i].get(); !read) {
      return std::unexpected(CheckError{&members[i], read.error()});
    }
  }
  return {};
}

}  // namespace starling::cli
