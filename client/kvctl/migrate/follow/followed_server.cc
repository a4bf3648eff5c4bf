#include "client/kvctl/migrate/follow/followed_server.h"

#include <algorithm>
#include <set>
#include <thread>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/kvctl/base/load_check.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/load/import_messages.h"
#include "client/kvctl/redis/redis_source.h"
#include "client/kvctl/redis/replication/plain_changes.h"
#include "common/try.h"

namespace starling::cli {

using migration::RedisPart;
using migration::Replica;

constexpr std::chrono::seconds query_timeout(2);  // for queries between the changes

namespace {

FollowedServer::Ended failure_in(const Applied& result) {
  return result ? std::nullopt : std::optional(result.error());
}

// The node of the last run may have later changes than the resume point here says. Waits until they
// are here.
std::optional<Failure> await_last_node(const FollowContext& context, const std::string& name) {
  const auto end = std::chrono::steady_clock::now() + context.options.loader.retry_for;
  while (true) {
    const StatusView status = status_of_node(context.session);
    const auto member = std::ranges::find_if(status.members, [&](const MemberView& one) {
      return one.name == name && !one.self &&
             (one.is_unreachable() || (one.reachable() && one.ahead_ops > 0));
    });
    if (member == status.members.end()) {
      return std::nullopt;
    }
    if (member->is_unreachable()) {
      const std::string forget = fmt::format("`kvctl forget {}`", name);
      return import_failure(
          fmt::format("import: the last run wrote to the node {}, which is unreachable; it may "
                      "have later changes, which would count twice when it returns",
                      name),
          fmt::format("run the same command again when {} is back with its directory{}", name,
                      member->may_forget ? ", or after " + forget : ""));
    }
    if (context.is_stopped() || std::chrono::steady_clock::now() > end) {
      return import_failure(
          fmt::format(
              "import: the last run wrote to the node {}, whose writes have not all arrived here; "
              "changes would count twice",
              name),
          fmt::format("run the same command again, preferably at {}", name));
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
}

}  // namespace

FollowedServer::FollowedServer(FollowContext& context, migration::RedisServer server)
    : context_(context),
      server_(std::move(server)),
      name_(server_.url.address()),
      applier_(context.session, context.options.selection,
               {.retry_for = context.options.loader.retry_for,
                .is_strict = context.options.loader.is_strict,
                .is_stopped = context.is_stopped,
                .resume_key = fmt::format("follow {}{} {}", name_, hash_tag_of(context.session),
                                          context.options.selection.name()),
                .filter = [this](std::uint32_t db,
                                 migration::Args& args) -> std::vector<migration::KeyName> {
                  if (!context_.holders) {
                    return {};
                  }
                  auto takeover = context_.holders->filter(name_, db, args, context_.reads);
                  if (takeover.happened) {
                    context_.apply_earlier_changes(name_);
                  }
                  return std::move(takeover.new_keys);
                },
                .holds =
                    [this](const migration::KeyName& key) {
                      return !context_.holders || context_.holders->holds(name_, key);
                    },
                .trimmed_slots =
                    [this](const migration::SlotSet& slots) {
                      imports_.restart(slots);
                      return context_.holders ? context_.holders->stale_slots(name_, slots) : slots;
                    },
                .read = [this](std::uint32_t db,
                               const std::string& key) { return read_key(db, key); }}) {}

Failure FollowedServer::unreachable(const migration::RedisError& error) const {
  return redis_failure("import", server_, error,
                       "run the same command again: it resumes where it stopped");
}

Failure FollowedServer::incomplete() const {
  const std::string reason =
      replica_->error().message.empty() ? side_error_ : replica_->error().message;
  return import_failure(
      fmt::format("import: there is no connection to the Redis at {} ({}); all that it has sent is "
                  "here, but changes that it may have written later are missing",
                  address(), reason),
      "when it answers again, run the same command again: it resumes where it stopped");
}

Failure FollowedServer::stopped() const {
  return import_failure(fmt::format("import: stopped during the full copy of {}", address()),
                        "run the same command again: it begins the copy again");
}

std::expected<std::optional<ResumeState>, Failure> FollowedServer::last_resume_state(
    bool is_fresh) {
  if (is_fresh && replica_) {
    return std::nullopt;  // the resume point is of this run
  }
  auto found = applier_.take_over();
  // A new copy would not replace the later changes of that node either.
  for (std::string awaited; found && *found && (*found)->node != awaited;
       found = applier_.take_over()) {
    awaited = (*found)->node;
    if (auto failure = await_last_node(context_, awaited)) {
      return std::unexpected(std::move(*failure));
    }
  }
  const auto is_emptied = found && *found && !is_fresh ? applier_.keys().is_emptied() : false;
  if (!found || !is_emptied) {
    return std::unexpected(
        describe(found ? is_emptied.error() : found.error(), "import", context_.session.where()));
  }
  if (*is_emptied) {
    context_.notify(
        "the keys of the last run were flushed here, or have expired; copying everything again");
  }
  return is_fresh || *is_emptied ? std::nullopt : *found;
}

FollowedServer::Ended FollowedServer::start(bool is_fresh) {
  reader_.reset();  // the server may have closed it since the last start
  const auto redis = ask(reader_, redis_timeout);
  const auto head = redis ? migration::ask_head(**redis) : std::unexpected(redis.error());
  auto streams = head ? migration::ask_streams(**redis) : std::unexpected(head.error());
  if (!streams) {
    return unreachable(streams.error());
  }
  streams_at_start_ = std::move(*streams);
  if (auto taken = context_.lease.take(head->stream); !taken) {
    return taken.error();
  }
  head_at_start_ = head->offset;
  const auto last = last_resume_state(is_fresh);
  if (!last) {
    return last.error();
  }
  const ResumePoint* const resume = *last ? &(*last)->at : nullptr;
  replica_.reset();
  parser_ = {};
  changes_ = {};
  imports_.clear();
  applier_.set_resumable(true);
  goal_.reset();
  before_.reset();
  head_.reset();
  unresponsive_since_.reset();
  auto replica =
      Replica::start(server_,
                     resume ? migration::StreamPosition{resume->stream, resume->offset}
                            : migration::StreamPosition{},
                     {.retry_for = context_.options.loader.retry_for, .timeout = redis_timeout});
  if (!replica) {
    return unreachable(replica.error());
  }
  replica_ = std::move(*replica);
  if (auto taken = context_.lease.take(replica_->stream()); !taken) {  // the first copy begins one
    return taken.error();
  }
  const bool resumes = resume && !replica_->has_copy();
  db_ = resumes ? resume->db : 0;
  if (resumes) {
    context_.notify("resuming where the last run stopped");
    if ((*last)->has_unnamed_losses) {
      left_out_.note(
          "data that an earlier run has left out, and ended before it could name; --fresh names it",
          "");
    }
  } else if (resume) {
    context_.notify(fmt::format(
        "{}; copying everything again. Keys that were deleted there meanwhile stay here",
        resume->stream == ResumePoint::no_stream
            ? "the last run stopped at an offset from which it cannot resume"
            : "the server's backlog no longer has the changes since the last run"));
  }
  return std::nullopt;
}

FollowedServer::Ended FollowedServer::await_copy() {
  while (replica_->has_copy()) {
    if (context_.is_stopped()) {
      return stopped();
    }
    if (!replica_->copy().is_complete()) {
      std::this_thread::sleep_for(std::chrono::milliseconds(10));
    } else if (!replica_->has_lost_copy()) {
      break;
    } else if (auto ended = begin_again()) {
      return ended;
    }
  }
  return std::nullopt;
}

FollowedServer::Ended FollowedServer::begin_again() {
  constexpr int max_lost_copies = 3;  // in a row; the server may end each of them
  const migration::RedisError problem = replica_->error();
  if (++lost_copies_ == max_lost_copies) {
    return unreachable(problem);
  }
  context_.notify(fmt::format("{}: {}; beginning the copy again", address(), problem.message));
  const auto end = std::chrono::steady_clock::now() + context_.options.loader.retry_for;
  auto ended = start(true);
  while (ended && !context_.is_stopped() && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(std::chrono::milliseconds(200));
    ended = start(true);
  }
  return ended;
}

FollowedServer::Ended FollowedServer::load(bool is_late) {
  auto ended = load_once(is_late);
  while (ended && replica_->has_lost_copy() && !context_.is_stopped()) {
    if (auto failed = begin_again()) {
      return failed;
    }
    ended = load_once(is_late);
  }
  lost_copies_ = 0;
  return ended;
}

FollowedServer::Ended FollowedServer::load_once(bool is_late) {
  if (replica_->has_copy()) {
    const auto copied = applier_.full_copy(replica_->stream(), [&] { return load_copy(is_late); });
    if (!copied) {
      return copied.error();
    }
  }
  const migration::StreamPosition begin = replica_->begin();
  first_ = begin.offset;
  return failure_in(applier_.start({.at = {begin.stream, begin.offset, db_},
                                    .backlog_end = is_resumed() ? head_at_start_ : 0,
                                    .has_losses = !left_out_.empty()}));
}

Applied FollowedServer::load_copy(bool is_late) {
  Streams own{.ids = streams_at_start_};
  own.ids.push_back(replica_->stream());
  TRY(erase_resume_points(context_.session, own, context_.options.selection));
  warn_of_absent_members(context_.session);
  LoadCheck check(
      {.command = "import", .retry = "import again with --fresh", .ignores_evictions = true});
  for (const Shard& shard : *context_.options.shards) {
    if (auto refusal = check.watch(shard.session)) {
      return std::unexpected(std::move(*refusal));
    }
  }
  KeyLoader::Options options = context_.options.loader;
  options.is_stopped = context_.is_stopped;
  ClusterLoader loader(*context_.options.shards, options);
  Intake intake(context_.options.selection, loader);
  const std::int64_t now_ms = unix_ms();
  const auto loaded = read_copy(is_late, [&](RedisPart part) {
    context_.copied(loader.keys());
    applier_.record(part);  // an expired key, too: a later change may extend its TTL
    return (part.expires_at_ms && *part.expires_at_ms <= now_ms) || intake.take(std::move(part));
  });
  if (auto failure = loader.finish()) {
    return std::unexpected(std::move(*failure));
  }
  if (!loaded) {
    return std::unexpected(context_.is_stopped() ? stopped() : unreachable(loaded.error()));
  }
  if (auto failure = check.finish()) {
    return std::unexpected(std::move(*failure));
  }
  db_ = loaded->stream_db;
  applier_.libraries().load(loaded->libraries);
  left_out_ = loaded->left_out;
  left_out_.add(intake.left_out());
  left_out_.add(loader.left_out());
  keys_ = loader.keys() - loader.refused_keys();
  return {};
}

migration::RedisResult<migration::RdbSummary> FollowedServer::read_copy(
    bool is_late, const migration::TakePart& take) {
  migration::Spool& copy = replica_->copy();
  const auto read = [&](char* to, std::size_t size) {
    std::size_t got = 0;
    while (got == 0 && !copy.is_finished() && copy.error().empty() && !context_.is_stopped()) {
      got = copy.read(to, size, std::chrono::milliseconds(100));
    }
    return got;
  };
  if (context_.holders && is_late) {
    context_.holders->refresh();
  }
  const migration::RdbOptions reading{
      .importing = [this](const auto& import) { (void)follow_slot_import(import, 0); },
      .is_wanted = context_.options.selection.filter()};
  auto summary = migration::read_rdb(read, reading, [&](RedisPart part) {
    if (imports_.is_open() && imports_.has(resp::key_slot(part.key))) {
      const std::uint32_t db = part.db;
      for (const migration::Args& args : migration::commands_of_part(std::move(part))) {
        (void)imports_.hold(db, args);
      }
      return true;
    }
    const bool is_foreign =
        context_.holders && !context_.holders->accepts_copy(name_, {part.db, part.key}, is_late);
    return is_foreign || take(std::move(part));
  });
  if (summary) {
    return std::move(*summary);
  }
  if (!copy.error().empty()) {
    return std::unexpected(copy.error());
  }
  const migration::RedisError lost = replica_->error();
  return std::unexpected(lost.message.empty() ? summary.error().message : lost);
}

FollowedServer::Ended FollowedServer::apply(std::chrono::milliseconds timeout) {
  std::vector<char> buffer(256u << 10);
  const std::size_t got = replica_->changes().read(buffer.data(), buffer.size(), timeout);
  context_.reads += got > 0 ? 1 : 0;
  parser_.feed({buffer.data(), got});
  std::uint64_t end = first_ + parser_.position() - 1;
  auto args = parser_.next();
  for (; args && *args; args = parser_.next()) {
    const std::uint64_t before = std::exchange(end, first_ + parser_.position() - 1);
    changes_.add(std::move(**args), before, end);
  }
  applier_.set_stream(replica_->stream());  // it has a new id if the server was promoted
  if (const auto done = applier_.apply(changes_, std::bind_front(&FollowedServer::intercept, this));
      !done) {
    return done.error();
  }
  if (!args) {
    return unreachable(args.error().message);
  }
  const auto sent = messages_.has_messages() ? publish_messages()
                    : got == 0               ? applier_.drain()
                                             : applier_.send();
  if (!sent) {
    return sent.error();
  }
  if (const auto read = applier_.refetch_overdue(); !read) {
    return read.error();
  }
  replica_->applied(applier_.applied());
  std::ranges::for_each(replica_->take_news(), context_.notify);
  if (replica_->changes().is_finished() && !replica_->needs_copy()) {
    return unreachable(replica_->error());
  }
  return std::nullopt;
}

FollowedServer::Ended FollowedServer::catch_up() {
  Ended ended;
  (void)look();
  while (!ended && bytes_behind() > 0 && is_connected() && !context_.is_stopped()) {
    ended = apply(std::chrono::milliseconds(5));
  }
  return ended;
}

Applied FollowedServer::intercept(migration::Args& args, std::uint64_t end) {
  if (const auto event = migration::slot_import_event(args)) {
    if (auto ended = follow_slot_import(*event, end)) {
      return std::unexpected(std::move(*ended));
    }
  } else if (is_application_message(args)) {
    take_message(args);
  } else if (imports_.hold(applier_.db(), args)) {
    args = {"PING"};  // only the offset moves on
  }
  return {};
}

// A channel is selected like a key, so imports that run side by side publish no message twice.
void FollowedServer::take_message(const migration::Args& message) {
  if (context_.options.selection.wants(applier_.db(), message[1])) {
    messages_.add(message);
  } else if (context_.options.selection.has_slot_of(message[1]) &&
             !std::exchange(has_skipped_messages_, true)) {
    context_.notify(
        fmt::format("warning: PUBLISH is not passed on for channels that --keys or --db exclude, "
                    "such as \"{}\"",
                    message[1]));
  }
}

// A subscriber can read the writes that came before a message, and a resumed run repeats none.
Applied FollowedServer::publish_messages() {
  auto done = applier_.commit();
  if (done) {
    messages_.publish();
  }
  return done;
}

FollowedServer::Ended FollowedServer::follow_slot_import(const migration::SlotImportEvent& event,
                                                         std::uint64_t end) {
  using Kind = migration::SlotImportEvent::Kind;
  if (!context_.holders) {
    return std::nullopt;
  }
  if (event.kind == Kind::begin) {
    imports_.begin(event);
  } else {
    if (auto ended =
            event.kind == Kind::success ? take_over_slots(event.name, end) : std::nullopt) {
      return ended;
    }
    imports_.end(event.name);
  }
  applier_.set_resumable(!imports_.is_open());
  return std::nullopt;
}

// Builds each key of the slots anew from the changes of the import. From then on the changes of the
// old master do not count for the key, wherever its stream stands.
FollowedServer::Ended FollowedServer::take_over_slots(const std::string& import,
                                                      std::uint64_t end) {
  context_.apply_earlier_changes(name_);
  const migration::SlotSet slots =
      context_.holders->finish_import(name_, imports_.slots(import), end <= head_at_start_);
  std::set<migration::KeyName> rebuilt;
  const auto replayed = imports_.replay(import, [&](std::uint32_t db, migration::Args args) {
    bool counts = true;
    for (const migration::KeyUse& use : migration::uses_of_change(args, db)) {
      const migration::KeyName key{use.db, args[use.word]};
      if (use.is_pattern) {
        continue;
      }
      if (!slots[resp::key_slot(key.key)]) {
        counts = false;
        if (context_.holders->give_up_if_gone(key)) {
          (void)applier_.replay(key.db, {"DEL", key.key});
        }
      } else if (rebuilt.insert(key).second) {
        context_.holders->hand_over(name_, key);
        (void)applier_.replay(key.db, {"DEL", key.key});
      }
    }
    return !counts || applier_.replay(db, std::move(args));
  });
  if (!replayed) {
    return unreachable(replayed.error().message);
  }
  if (!rebuilt.empty() && rebuilt.rbegin()->db != 0) {  // its own replicas get them wrong, too
    left_out_.note(
        "move of whole slots with several databases, during which Valkey 9.1 may pass writes on "
        "for the wrong database; import again with --fresh",
        "");
  }
  return failure_in(applier_.drain());
}

FollowedServer::Ended FollowedServer::retire() {
  Ended ended;  // the end of its stream is no failure; one of the applier shows again below
  for (std::uint64_t reads = context_.reads + 1; !ended && reads != context_.reads;) {
    reads = context_.reads;
    ended = apply({});
  }
  replica_.reset();
  // Its last deletions may be lost with the connection. The keys that live on come from their new
  // masters.
  return failure_in(applier_.retire());
}

FollowedServer::Ended FollowedServer::read_moved_keys(std::vector<migration::KeyName>& keys) {
  return failure_in(applier_.refetch_moved(keys));
}

void FollowedServer::move_to(migration::RedisServer server) {
  server_ = std::move(server);
  replica_->move_to(server_);
  side_.reset();
  reader_.reset();
}

FollowedServer::Ended FollowedServer::save() {
  applier_.set_stream(replica_->stream());
  if (const auto done = applier_.refetch_expired(); !done) {
    return done.error();
  }
  if (const auto redis = ask(side_, query_timeout)) {
    auto missing = sample_.missing(**redis, context_.options.selection, context_.session.client());
    if (missing.count() > left_out().count()) {  // not only keys that the node has refused
      missing_ = std::move(missing);
    }
    if (!context_.holders || context_.holders->has_slots(name_)) {
      migration::note_lost_master(**redis, left_out_);
    }
  }
  return failure_in(applier_.finish());
}

FollowedServer::Asked FollowedServer::ask(std::unique_ptr<migration::RedisConnection>& redis,
                                          std::chrono::milliseconds timeout) const {
  if (!redis || redis->is_broken()) {
    auto opened = migration::RedisConnection::open(server_, timeout);
    if (!opened) {
      redis.reset();
      return std::unexpected(std::move(opened.error()));
    }
    redis = std::make_unique<migration::RedisConnection>(std::move(*opened));
  }
  return redis.get();
}

SourceRead FollowedServer::read_key(std::uint32_t db, const std::string& key) {
  const auto end = std::chrono::steady_clock::now() + context_.options.loader.retry_for;
  while (true) {
    const auto redis = ask(reader_, redis_timeout);
    auto value = redis ? migration::ask_value(**redis, db, key) : std::unexpected(redis.error());
    if (value && !*value) {
      return std::nullopt;
    }
    if (value) {
      SourceValue found{.offset = (*value)->offset};
      if ((*value)->dump) {
        const std::int64_t left_ms = (*value)->left_ms;
        found.restore = {std::to_string(left_ms < 0 ? 0 : unix_ms() + left_ms),
                         std::move(*(*value)->dump), "REPLACE", "ABSTTL"};
      }
      return found;
    }
    const bool may_pass = !redis || (*redis)->is_broken();
    if (!may_pass || value.error().is_about_access() || context_.is_stopped() ||
        std::chrono::steady_clock::now() > end) {
      const std::string need =
          fmt::format("a change needs the value that \"{}\" has there, but ", escaped_key(key));
      return std::unexpected(
          SourceReadError{unreachable(value.error().after(need)), value.error().is_denied()});
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
}

bool FollowedServer::look() {
  const auto redis = ask(side_, query_timeout);
  auto head = redis ? migration::ask_head(**redis) : std::unexpected(redis.error());
  if (head && !head->stream.empty() && head->stream != replica_->stream()) {
    head = std::unexpected("it has restarted, or has another master");  // its offsets are others
  }
  before_ = std::exchange(head_, head ? std::optional(head->offset) : std::nullopt);
  if (is_connected()) {
    (void)context_.lease.take(replica_->stream());  // it has a new id if the server was promoted
  }
  if (!head && std::exchange(side_error_, head.error().message) != head.error().message &&
      is_connected()) {
    context_.notify(fmt::format("{} does not report its replication offset: {}", address(),
                                head.error().message));
  }
  if (head) {
    unresponsive_since_.reset();
    watch_pauses(**redis);
  } else if (!unresponsive_since_) {
    unresponsive_since_ = std::chrono::steady_clock::now();
  }
  return head.has_value();
}

bool FollowedServer::is_unresponsive() const {
  return unresponsive_since_ && std::chrono::steady_clock::now() - *unresponsive_since_ >
                                    context_.options.loader.retry_for + query_timeout;
}

void FollowedServer::watch_pauses(migration::RedisConnection& redis) {
  using migration::ask_info;
  replica_->set_shutting_down(!ask_info(redis, "server", "shutdown_in_milliseconds").empty());
  const std::string state = ask_info(redis, "replication", "master_failover_state");
  const bool fails_over = !state.empty() && state != "no-failover";
  if (!std::exchange(is_failing_over_, fails_over) && fails_over) {
    context_.notify(
        fmt::format("warning: {} accepts no writes during its FAILOVER, and this import cannot "
                    "become its master. If it has no other replica, run FAILOVER ABORT there",
                    address()));
  }
}

bool FollowedServer::set_goal() {
  if (const auto redis = ask(side_, query_timeout)) {  // before the goal, so they are here then
    sample_.take(**redis, context_.options.selection);
  }
  goal_ = look() ? head_ : std::nullopt;
  return goal_.has_value();
}

std::uint64_t FollowedServer::bytes_behind() const {
  const std::uint64_t head = head_.value_or(0);
  return head - std::min(applier_.applied(), head);
}

migration::LeftOut FollowedServer::left_out() const {
  migration::LeftOut all = left_out_;
  all.add(applier_.left_out());
  all.add(messages_.left_out());
  all.add(missing_);
  return all;
}

}  // namespace starling::cli
