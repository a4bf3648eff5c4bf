#include "client/kvctl/migrate/follow/follow_notes.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <csignal>
#include <optional>
#include <unistd.h>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/kvctl/base/key_page.h"
#include "client/kvctl/migrate/follow/resume_point.h"
#include "client/kvctl/migrate/follow/run_fence.h"
#include "client/kvctl/migrate/load/import_messages.h"
#include "client/kvctl/migrate/load/import_options.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

constexpr std::chrono::seconds lease_time = 20s;
constexpr std::chrono::seconds between_renewals = 5s;
constexpr std::chrono::seconds renewal_timeout = 1s;
constexpr std::string_view lease_mark = "follow now ";

// "host pid:[4026531836] ": process ids are unique within it.
std::string place_of_process() {
  std::array<char, 256> host{};
  std::array<char, 64> space{};
  (void)::gethostname(host.data(), host.size() - 1);
  (void)::readlink("/proc/self/ns/pid", space.data(), space.size() - 1);
  return fmt::format("{} {} ", host.data(), space.data());
}

std::string name_of_process() { return place_of_process() + std::to_string(::getpid()); }

bool is_dead(const std::string& process) {
  const std::string place = place_of_process();
  pid_t id = 0;
  if (process.starts_with(place)) {
    std::from_chars(process.data() + place.size(), process.data() + process.size(), id);
  }
  return id > 0 && ::kill(id, 0) != 0 && errno == ESRCH;
}

bool is_another(const std::string& process) {
  return process != name_of_process() && !is_dead(process);
}

// The name of the selection ends the key of a note, behind the address or the replication id.
Selection selection_of_note(std::string_view key) {
  key.remove_prefix(key.starts_with(lease_mark) ? lease_mark.size() : key.find(' ') + 1);
  return Selection::of_name(key.substr(key.find(' ') + 1));
}

Failure is_followed(const std::string& process) {
  const std::string host = process.substr(0, process.find(' '));
  const std::string id = process.substr(process.rfind(' ') + 1);
  return import_failure(
      fmt::format("import: another import follows this server now (process {} on {}), and changes "
                  "would count twice",
                  id, host),
      fmt::format("end it first; if it was killed on another machine, wait for {} s",
                  lease_time.count()));
}

Command note_command(CommandCode code, const std::string& key, std::vector<std::string> args = {}) {
  return {.code = code, .db = follow_notes_db, .key = key, .args = std::move(args)};
}

std::vector<std::string> lease_words(const std::string& key) {
  return {"SET", key, name_of_process(), "PX",
          std::to_string(std::chrono::milliseconds(lease_time).count())};
}

}  // namespace

FollowLease::FollowLease(const Session& session, std::string choice)
    : session_(session),
      choice_(std::move(choice)),
      client_(session.client_options()),
      thread_([this] { renew(); }) {}

FollowLease::~FollowLease() {
  {
    const std::lock_guard lock(mutex_);
    ends_ = true;
  }
  ended_.notify_all();
  thread_.join();
  std::vector<Command> deletes;
  for (const std::string& stream : streams_) {
    deletes.push_back(note_command(CommandCode::del, key_of(stream)));
  }
  if (!deletes.empty()) {  // else the notes vanish by themselves
    (void)client_.execute(std::move(deletes), {.deadline = renewal_timeout});
  }
}

std::string FollowLease::key_of(const std::string& stream) const {
  return fmt::format("{}{}{} {}", lease_mark, stream, hash_tag_of(session_), choice_);
}

std::expected<void, Failure> FollowLease::take(const std::string& stream) {
  {
    const std::lock_guard lock(mutex_);
    if (streams_.contains(stream)) {
      return {};
    }
  }
  const std::string key = key_of(stream);
  const auto failed = [&](const Error& error) {
    return std::unexpected(describe(error, "import", session_.where()));
  };
  while (true) {
    auto args = lease_words(key);
    args.emplace_back("NX");
    const auto set =
        client_.call<std::string>(note_command(CommandCode::redis, {}, std::move(args)));
    if (!set) {
      return failed(set.error());
    }
    if (set->starts_with('+')) {
      const std::lock_guard lock(mutex_);
      streams_.insert(stream);
      return {};
    }
    const auto holder =
        client_.call<std::optional<std::string>>(note_command(CommandCode::get, key));
    if (!holder) {
      return failed(holder.error());
    }
    if (*holder && !is_dead(**holder)) {
      return std::unexpected(is_followed(**holder));
    }
    if (const auto gone = client_.execute({note_command(CommandCode::del, key)}); !gone) {
      return failed(gone.error());
    }
  }
}

std::optional<Failure> FollowLease::lost() {
  const std::lock_guard lock(mutex_);
  return lost_;
}

// Runs on the thread.
void FollowLease::renew() {
  std::unique_lock lock(mutex_);
  while (!ended_.wait_for(lock, between_renewals, [this] { return ends_; })) {
    const auto streams = streams_;
    lock.unlock();
    for (const std::string& stream : streams) {
      renew(stream);
    }
    lock.lock();
  }
}

// A node that is unreachable gets the next renewal.
void FollowLease::renew(const std::string& stream) {
  const std::string key = key_of(stream);
  const auto holder = client_.call<std::optional<std::string>>(note_command(CommandCode::get, key),
                                                               {.deadline = renewal_timeout});
  if (holder && *holder && **holder != name_of_process()) {
    const std::lock_guard lock(mutex_);
    lost_ = is_followed(**holder);
  } else if (holder) {
    (void)client_.execute({note_command(CommandCode::redis, {}, lease_words(key))},
                          {.deadline = renewal_timeout});
  }
}

std::expected<OtherRuns, Failure> erase_resume_points(Session& session, const Streams& streams,
                                                      const Selection& selection) {
  const auto failed = [&](const Error& error) {
    return std::unexpected(describe(error, "import", session.where()));
  };
  const auto is_one = [&](std::string_view text) {
    return std::ranges::any_of(streams.ids, [&](const std::string& stream) {
      return !stream.empty() && text.substr(0, text.find_first_of(" {")) == stream;
    });
  };
  OtherRuns others;
  std::vector<Command> writes;
  std::string cursor;
  do {
    constexpr std::int64_t keys_a_page = 1000;
    auto page = key_page(session, follow_notes_db, {}, cursor, keys_a_page);
    if (!page && page.error().code == ErrorCode::refused) {
      return OtherRuns{.are_hidden = true};
    }
    if (!page) {
      return failed(page.error());
    }
    for (const std::string& key : page->items) {
      if (!is_follow_note(follow_notes_db, key) || is_fence_key(key) ||
          !selection.overlaps(selection_of_note(key))) {
        continue;
      }
      const auto value =
          session.client().call<std::optional<std::string>>(note_command(CommandCode::get, key));
      if (!value && value.error().code == ErrorCode::refused) {
        others.are_hidden = true;
        continue;
      }
      if (!value) {
        return failed(value.error());
      }
      if (key.starts_with(lease_mark)) {
        const bool is_running = *value && is_another(**value);
        if (is_running && is_one(key.substr(lease_mark.size()))) {
          return std::unexpected(is_followed(**value));
        }
        others.is_one_running = others.is_one_running || is_running;
      } else if (*value && (streams.may_be_any || is_one(**value))) {
        ++others.places;
        writes.push_back(note_command(CommandCode::del, key));
        // No active run gets a fence: if it has a lease, this function fails before it writes.
        const auto mark = is_one(**value) ? ResumeState::parse(**value) : std::nullopt;
        if (mark && mark->is_of_other_run(id_of_this_run())) {
          writes.push_back(set_fence(session, mark->run));
        }
      }
    }
    cursor = std::move(page->cursor);
  } while (!cursor.empty());
  if (others.places > 0) {
    if (const auto gone = session.client().execute(std::move(writes)); !gone) {
      return failed(gone.error());
    }
  }
  return others;
}

void warn_of_absent_members(Session& session) {
  const StatusView status = status_of_node(session);
  std::vector<std::string> away;
  for (const MemberView& member : status.members) {
    if (member.is_unreachable()) {
      away.push_back(member.name);
    }
  }
  if (!away.empty()) {
    print_import_note(
        fmt::format("warning: {} cannot reach {}. If these keys were imported there and not here, "
                    "list elements and increments count twice when the partition heals",
                    status.name, fmt::join(away, ", ")));
  }
}

std::optional<Failure> prepare_to_replace(const ImportOptions& options,
                                          const std::vector<std::string>& streams) {
  if (options.loader.is_dry) {
    return std::nullopt;
  }
  OtherRuns all;
  for (Shard& shard : *options.shards) {
    const auto others =
        erase_resume_points(shard.session, {.ids = streams, .may_be_any = true}, options.selection);
    if (!others) {
      return others.error();
    }
    warn_of_absent_members(shard.session);
    all = {all.places + others->places, all.is_one_running || others->is_one_running,
           all.are_hidden || others->are_hidden};
  }
  if (all.is_one_running) {
    print_import_note(
        "warning: another import follows a server now. If that server has these keys, too, end "
        "that import and run it again with --fresh");
  } else if (all.are_hidden) {
    print_import_note(
        "warning: this user cannot delete resume points. If these keys were imported with --follow "
        "before, the next such import needs --fresh, or changes count twice");
  } else if (all.places > 0) {
    print_import_note("the next import of these keys with --follow begins with a full copy");
  }
  return std::nullopt;
}

}  // namespace starling::cli
