#include "client/kvctl/feed/prefix_mirror.h"

#include <algorithm>
#include <iterator>
#include <ranges>
#include <thread>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/kvctl/base/terminal.h"

namespace starling::cli {
namespace {

using namespace std::chrono_literals;

// The bounds of one round.
constexpr int most_pages = 64;
constexpr std::size_t enough_changes = 1000;

// Waits for a first change, and adds the pages that follow at once.
Result<std::vector<KeyChange>> gather_changes(Watch& watch, std::chrono::milliseconds timeout) {
  constexpr std::size_t enough_bytes = 1u << 20;
  std::vector<KeyChange> all;
  std::size_t bytes = 0;
  for (int page = 0; page < most_pages && all.size() < enough_changes && bytes < enough_bytes;
       ++page) {
    auto changes = watch.next(page == 0 ? timeout : 0ms);
    if (!changes) {
      return changes;
    }
    for (KeyChange& change : *changes) {
      bytes += change.value.size();
      for (const std::string& field : change.fields) {
        bytes += field.size();
      }
      all.push_back(std::move(change));
    }
    if (watch.is_caught_up()) {
      break;
    }
  }
  return all;
}

// Removes the changes of this kind, and returns their number.
int take_marks(std::vector<KeyChange>& changes, KeyChange::Kind kind) {
  return static_cast<int>(
      std::erase_if(changes, [&](const KeyChange& change) { return change.kind == kind; }));
}

Error lost_state() { return {ErrorCode::behind, "the edge has lost the cursors of the mirror"}; }

std::string mirror_subject(const MirrorPlan& plan) {
  return fmt::format("mirror --{} '{}'", plan.is_up ? "up" : "down", escaped(plan.prefix));
}

}  // namespace

std::optional<Failure> mirror_prefix(const Globals& globals, const MirrorPlan& plan) {
  Outage outage(globals, mirror_subject(plan));
  for (bool is_new = plan.overwrites;;) {
    PrefixMirror mirror(globals, plan, outage);
    const auto followed = mirror.follow(is_new);
    if (followed || mirror.refusal()) {
      return mirror.refusal();
    }
    const Error& error = followed.error();
    is_new = is_new && !mirror.has_begun();
    if (error.reason == ErrorReason::foreign_cursor && !std::exchange(is_new, true)) {
      continue;
    }
    if (!may_pass(error) || (plan.is_once && error.reason != ErrorReason::cursor_expired)) {
      Failure failure = describe(error, mirror_subject(plan), {});
      failure.cause.clear();
      failure.advice = "--hub and the --hub-… options are for the hub, all others for the edge";
      return failure;
    }
    outage.failed(error.message);
  }
}

PrefixMirror::PrefixMirror(const Globals& globals, const MirrorPlan& plan, Outage& outage)
    : globals_(globals),
      plan_(plan),
      outage_(outage),
      subject_(mirror_subject(plan)),
      state_key_(
          fmt::format("{}{}:{}", mirror_state_prefix, plan.is_up ? "up" : "down", plan.prefix)),
      refused_key_(fmt::format("{}refused:{}:{}", mirror_state_prefix, plan.is_up ? "up" : "down",
                               plan.prefix)) {}

Watch PrefixMirror::watch(Client& side, std::string cursor) const {
  return side.watch({.prefix = plan_.prefix, .db = globals_.db, .cursor = std::move(cursor)});
}

Result<void> PrefixMirror::follow(bool is_new) {
  auto state = check_edge();
  state = state ? load_refused() : state;
  if (state) {
    state = is_new ? begin() : resume();
  }
  while (state && !(plan_.is_once && is_idle_)) {
    state = round();
  }
  if (state && !refused_.empty()) {
    refusal_ = {exit_refused,
                std::string(keys_refused),
                fmt::format("{}: keys that were not copied: {}", subject_, refused_.size()),
                {},
                "they exceed a limit of one side, as named above",
                "raise that limit or shrink these keys, and run the mirror again"};
  }
  return state;
}

// ---------------------------------------------------------------- the beginning

Result<void> PrefixMirror::resume() {
  const auto stored = edge_.string(state_key_, globals_.db).get();
  if (!stored) {
    return std::unexpected(stored.error());
  }
  const std::size_t line_end = stored->value_or("").find('\n');
  if (line_end == std::string::npos) {
    return begin();
  }
  owner_ = watch(owner_client_, (*stored)->substr(0, line_end));
  copy_ = watch(copy_client_, (*stored)->substr(line_end + 1));
  has_begun_ = true;
  return {};
}

Result<void> PrefixMirror::refuse(std::string what, std::string cause, std::string advice) {
  refusal_ = {exit_refused, "refused",        subject_ + ": " + what,
              {},           std::move(cause), std::move(advice)};
  return std::unexpected(Error{ErrorCode::refused, std::move(what)});
}

// A user without the permission for the status is not checked.
Result<void> PrefixMirror::check_edge() {
  const auto status = edge_.call<std::string>({.code = CommandCode::status});
  const auto json = nlohmann::json::parse(status.value_or("{}"), nullptr, false);
  if (json.is_object() && json.value("/data/max_bytes"_json_pointer, std::uint64_t{0}) > 0 &&
      json.value("/data/policy"_json_pointer, "") != "noeviction") {
    return refuse("the edge evicts keys",
                  "the mirror would delete them at the hub, or download them again and again",
                  "start the edge without --max-data, or with --maxmemory-policy noeviction");
  }
  return status || status.error().code == ErrorCode::refused ? Result<void>()
                                                             : std::unexpected(status.error());
}

Result<void> PrefixMirror::check_hub() {
  Watch of_edge = watch(edge_);
  const auto begun = of_edge.run({{"EXISTS", plan_.prefix}});
  const auto page =
      begun ? watch(hub_, of_edge.cursor()).next(0ms) : std::unexpected(begun.error());
  if (page) {
    return refuse("the edge is a member of the hub", "each write would be a new change",
                  "check -n and --hub");
  }
  if (page.error().reason != ErrorReason::foreign_cursor) {
    return std::unexpected(page.error());
  }
  // To a user without the permission, the feed would show an empty prefix.
  const auto allowed = watch(hub_).run({{"EXISTS", plan_.prefix}});
  if (!allowed || !allowed->front()) {
    return std::unexpected(allowed ? allowed->front().error() : allowed.error());
  }
  return {};
}

// Without cursors the owner may be an edge with a new disk, or the wrong hub.
Result<void> PrefixMirror::begin() {
  const bool adopts = plan_.adopts && plan_.is_up;
  auto done = check_hub();
  done = done && adopts ? adopt() : done;
  if (!done) {
    return done;
  }
  const auto has_keys = adopts || plan_.overwrites ? false : copy_has_keys();
  if (!has_keys) {
    return std::unexpected(has_keys.error());
  }
  if (*has_keys) {
    return refuse(
        fmt::format("the {} has keys with this prefix, which the mirror might delete",
                    plan_.is_up ? "hub" : "edge"),
        "the edge has no cursors for this hub: one of the two is new, or has lost its data",
        plan_.is_up ? "--adopt downloads them first; --overwrite replaces them"
                    : "check --hub; --overwrite replaces them by those of the hub");
  }
  return compare_all();
}

Result<bool> PrefixMirror::copy_has_keys() {
  for (Watch keys = watch(copy_client_); !keys.is_caught_up();) {
    auto changes = keys.next(0ms);
    if (!changes) {
      return std::unexpected(changes.error());
    }
    take_marks(*changes, KeyChange::Kind::reset);
    take_marks(*changes, KeyChange::Kind::synced);
    if (!changes->empty()) {
      return true;
    }
  }
  return false;
}

Result<void> PrefixMirror::adopt() {
  Watch hub = watch(copy_client_);
  Watch edge = watch(edge_);
  const CopySides sides{hub, edge, edge_, globals_.db, [] { return Result<void>(); }};
  for (bool is_synced = false; !is_synced;) {
    auto changes = hub.next(0ms);
    if (!changes) {
      return std::unexpected(changes.error());
    }
    take_marks(*changes, KeyChange::Kind::reset);
    is_synced = take_marks(*changes, KeyChange::Kind::synced) > 0;
    std::set<std::string> keys;
    std::ranges::transform(*changes, std::inserter(keys, keys.end()), &KeyChange::key);
    const auto refused = copy_keys(sides, keys, CopyMode::complete);
    if (!refused) {
      return std::unexpected(refused.error());
    }
    if (!refused->empty()) {
      return refuse(
          fmt::format("the edge cannot adopt {}: {}", escaped_key(refused->begin()->first),
                      escaped(refused->begin()->second)),
          "the mirror would then delete this key at the hub",
          "raise the limit at the edge, or shrink the key");
    }
  }
  return {};
}

// Each side names all of its keys, so the mirror needs no list of them.
Result<void> PrefixMirror::compare_all() {
  owner_ = watch(owner_client_);
  copy_ = watch(copy_client_);
  is_idle_ = false;
  return store_cursors();
}

// ---------------------------------------------------------------- a round

Result<void> PrefixMirror::round() {
  const bool may_wait = owner_.is_caught_up() && copy_.is_caught_up() && !plan_.is_once;
  auto of_owner = gather_changes(owner_, may_wait ? 1000ms : 0ms);
  auto of_copy = of_owner ? gather_copy() : std::unexpected(of_owner.error());
  if (!of_copy) {
    return std::unexpected(of_copy.error());
  }
  const bool has_reset = take_marks(*of_owner, KeyChange::Kind::reset) > 0;
  if (has_reset != of_copy->has_reset) {
    print_note(globals_, subject_, "a feed has expired or was flushed; comparing all keys");
    return compare_all();
  }
  scans_ = has_reset ? 2 : scans_;
  const int scans_ended = take_marks(*of_owner, KeyChange::Kind::synced) + of_copy->scans_ended;
  const bool has_changes = !of_owner->empty() || of_copy->has_changes;
  const bool is_caught_up = owner_.is_caught_up() && copy_.is_caught_up();
  is_idle_ = is_caught_up && !has_changes;
  const bool pauses = is_caught_up && !of_owner->empty() && !plan_.is_once;
  auto done = settle(std::move(*of_owner), std::move(of_copy->other_keys));
  if (done && (has_changes || scans_ended > 0 || plan_.is_once ||
               std::chrono::steady_clock::now() > stored_at_ + 10s)) {
    done = store_cursors();
  }
  if (done) {
    outage_.ended();
  }
  if (done && scans_ > 0) {
    scans_ -= scans_ended;
    if (scans_ == 0) {
      print_note(globals_, subject_, "all keys are compared");
    }
  }
  std::this_thread::sleep_for(done && pauses ? plan_.interval : 0ms);
  return done;
}

// The repair of a large key comes back in many pages. One comparison should cover all of them.
Result<PrefixMirror::CopyChanges> PrefixMirror::gather_copy() {
  constexpr int most_pages_of_repairs = 64 * most_pages;
  CopyChanges all;
  for (int page = 0; page < (all.other_keys.empty() ? most_pages : most_pages_of_repairs) &&
                     all.other_keys.size() < enough_changes;
       ++page) {
    auto changes = copy_.next(0ms);
    if (!changes) {
      return std::unexpected(changes.error());
    }
    if (take_marks(*changes, KeyChange::Kind::reset) > 0) {
      all.has_reset = true;
      echoes_.clear();
    }
    all.scans_ended += take_marks(*changes, KeyChange::Kind::synced);
    all.has_changes = all.has_changes || !changes->empty();
    all.other_keys.merge(echoes_.other_keys(*changes));
    if (copy_.is_caught_up()) {
      echoes_.clear();
      break;
    }
  }
  return all;
}

Result<void> PrefixMirror::settle(Changes of_owner, std::set<std::string> unsettled) {
  for (KeyChange& change : of_owner) {
    using enum KeyChange::Kind;
    change.kind = scans_ > 0 && change.kind == set ? read : change.kind;  // it may be equal
  }
  echoes_.expect(of_owner);
  const CopySides sides{owner_, copy_, copy_client_, globals_.db, [this] { return check_state(); }};
  if (const auto now = std::chrono::steady_clock::now(); now >= retry_at_) {
    retry_at_ = now + 1min;
    std::ranges::copy(std::views::keys(refused_), std::inserter(unsettled, unsettled.end()));
  }
  for (const KeyChange& change : of_owner) {
    if (change.kind != KeyChange::Kind::put && refused_.contains(change.key)) {
      unsettled.insert(change.key);  // it may have become small enough
    }
  }
  const auto copied = copy_changes(sides, of_owner, unsettled);
  const auto refused =
      copied ? copy_keys(sides, unsettled, CopyMode::equalize) : std::unexpected(copied.error());
  return refused ? note_refused(unsettled, *refused) : std::unexpected(refused.error());
}

// ---------------------------------------------------------------- refused keys

// The cursors pass a refused key, so only this set brings it back.
Result<void> PrefixMirror::load_refused() {
  const auto exists = edge_.exists(refused_key_, globals_.db);
  if (!exists || !*exists) {
    return exists ? Result<void>() : std::unexpected(exists.error());
  }
  const auto keys = edge_.command({"SMEMBERS", refused_key_}, globals_.db);
  if (!keys) {
    return std::unexpected(keys.error());
  }
  for (const starling::RedisReply& key : keys->list()) {
    refused_.emplace(key.text().value_or(""), "");
  }
  return {};
}

Result<void> PrefixMirror::note_refused(const std::set<std::string>& compared,
                                        const RefusedKeys& refused) {
  for (const std::string& key : compared) {
    const auto now = refused.find(key);
    const bool is_refused = now != refused.end();
    if (is_refused != refused_.contains(key)) {
      const auto noted =
          edge_.command({is_refused ? "SADD" : "SREM", refused_key_, key}, globals_.db);
      if (!noted) {
        return std::unexpected(noted.error());
      }
    }
    if (is_refused && std::exchange(refused_[key], now->second) != now->second) {
      print_note(globals_, subject_,
                 fmt::format("cannot copy {}: {}; the other keys follow", escaped_key(key),
                             escaped(now->second)));
    } else if (!is_refused && refused_.erase(key) > 0) {
      print_note(globals_, subject_, escaped_key(key) + " is copied now");
    }
  }
  return {};
}

// ---------------------------------------------------------------- the cursors

// Cursors of --up that are gone must stay so, or the next start would delete the keys of the hub.
Result<void> PrefixMirror::store_cursors() {
  RedisCommand set{"SET", state_key_, owner_.cursor() + "\n" + copy_.cursor()};
  if (plan_.is_up && has_begun_) {
    set.emplace_back("XX");
  }
  const auto reply = edge_.command(std::move(set), globals_.db);
  stored_at_ = std::chrono::steady_clock::now();
  if (!reply || reply->is_nil()) {
    return std::unexpected(reply ? lost_state() : reply.error());
  }
  has_begun_ = true;
  return {};
}

// A flush of the edge removes the cursors, too. It must not reach the hub.
Result<void> PrefixMirror::check_state() {
  const auto exists = plan_.is_up ? edge_.exists(state_key_, globals_.db) : true;
  if (!exists || !*exists) {
    return std::unexpected(exists ? lost_state() : exists.error());
  }
  return {};
}

}  // namespace starling::cli
