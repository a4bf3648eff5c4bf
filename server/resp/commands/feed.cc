// CRDT.CHANGES: the change feed (R13).
#include "server/replica/feed.h"

#include <algorithm>
#include <limits>
#include <memory>
#include <optional>
#include <string>

#include "server/replica/objects/keyspace.h"
#include "server/resp/commands/change_list.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"

namespace starling::resp {

// A page between two of its steps.
struct UnfinishedFeedPage {
  replica::FeedCursor cursor;
  ChangeList::Contents changes;
  VersionVector values_cover;
};

namespace {

using replica::Feed;
using replica::FeedCursor;

struct FeedRequest {
  replica::FeedScope scope;
  std::size_t count = 1000;
  bool names_ttls = false;
  bool tells_eviction = false;
  std::optional<std::uint64_t> until_us{};  // of BLOCK
};

// After wrong arguments, answers the error and returns nullopt.
std::optional<FeedRequest> parse_feed_request(const Call& call) {
  constexpr std::int64_t max_changes = 10'000;
  constexpr std::int64_t longest_block_ms = std::int64_t{1} << 40;
  FeedRequest request{.scope = {call.db}};
  for (std::size_t i = 2; i < call.size(); i += 2) {
    const std::string_view detail =
        i + 1 < call.size() && is_word(call[i], "DETAIL") ? call[i + 1] : "";
    if (is_word(detail, "TTL") || is_word(detail, "EVICTION")) {
      (is_word(detail, "TTL") ? request.names_ttls : request.tells_eviction) = true;
      continue;
    }
    const bool is_count = is_word(call[i], "COUNT");
    const bool is_prefix = is_word(call[i], "PREFIX");
    if (i + 1 == call.size() || !(is_count || is_prefix || is_word(call[i], "BLOCK"))) {
      call.syntax_error();
      return std::nullopt;
    }
    const auto number = is_prefix ? std::optional<std::int64_t>(0) : call.integer(i + 1);
    if (!number) {
      return std::nullopt;
    }
    if (*number < 0) {
      call.reply.error("ERR " + upper_case(call[i]) + " must not be negative");
      return std::nullopt;
    }
    if (is_prefix) {
      request.scope.prefix = call[i + 1];
    } else if (is_count) {
      request.count = static_cast<std::size_t>(std::min(*number, max_changes));
    } else {
      const std::int64_t ms = *number == 0 ? longest_block_ms : std::min(*number, longest_block_ms);
      request.until_us =
          call.session.request().arrived_us() + static_cast<std::uint64_t>(ms) * 1000;
    }
  }
  return request;
}

void refuse_cursor(const Call& call, const Feed::Refusal& refusal) {
  using enum Feed::Refusal::Kind;
  constexpr std::uint64_t timeout_us = 5'000'000;  // as for SESSION
  const std::uint64_t deadline_us = call.session.request().arrived_us() + timeout_us;
  if (refusal.kind == behind && call.session.request().now_us() < deadline_us) {
    call.server.backend().wake_by(deadline_us);
    call.session.block(BlockReason::session_token);
    return;
  }
  call.reply.error(
      refusal.kind == behind    ? "BEHIND " + refusal.message + "; try again, or ask another node"
      : refusal.kind == expired ? "EXPIRED " + refusal.message + "; begin again with ALL"
      : refusal.kind == foreign ? "FOREIGN " + refusal.message + "; check the address, or use ALL"
                                : "ERR " + refusal.message);
}

// Only the patterns of keys count, so a new password resets no reader.
std::uint32_t hash_of_permissions(const Call& call) {
  const User& user = *call.session.auth().user();
  if (call.session.auth().is_unrestricted() || user.may_read_any_key(call.info)) {
    return 0;
  }
  std::uint64_t hash = 0;
  for (const Selector& selector : user.selectors) {
    AccessRequest request(call.info, call.args);
    if (selector.check(request).denial == Denial::none) {
      hash = roll_hash(hash, selector.describe_keys());
    }
  }
  return static_cast<std::uint32_t>(hash) | 1U;
}

// One step of a page: a bounded part of the log and of the keys. Strong keys are read from the
// state of this node, as by SCAN.
class FeedPage {
 public:
  // `earlier` stays as it is, because a step runs again after a read from the disk.
  FeedPage(Call& call, const FeedRequest& request, const UnfinishedFeedPage* earlier)
      : call_(call),
        request_(request),
        changes_(*call.tx, call.reply.protocol(),
                 earlier != nullptr ? earlier->changes : ChangeList::Contents()),
        values_cover_(earlier != nullptr ? earlier->values_cover : VersionVector()) {
    call.tx->set_guard(nullptr);
    call.tx->set_key_uses(nullptr);
  }

  [[nodiscard]] std::expected<void, Feed::Refusal> fill(const Feed& feed, FeedCursor& cursor) {
    if (!has_room()) {
      return {};
    }
    if (empty()) {
      values_cover_ = cursor.seen;
    }
    auto read = feed.read(cursor, request_.scope, [&](const Op& op) {
      if (values_cover_ != cursor.seen && !cursor.position.leq(values_cover_)) {
        changes_.forget_names();
        values_cover_ = cursor.seen;
      }
      const auto* const kill = std::get_if<Kill>(&op.change);
      if ((kill != nullptr && kill->level != ScopeLevel::key) || shows(op.key.object)) {
        changes_.add(op, request_.names_ttls);
      }
      return has_room();
    });
    if (read && cursor.scan) {  // beside the log, which may be truncated during a long scan
      scan(cursor);
    }
    return read;
  }

  // Other keys must not cost a distant reader a round trip for each step, so steps go on for a
  // while.
  [[nodiscard]] bool needs_step(const FeedCursor& cursor) const {
    constexpr std::uint64_t max_page_us = 1'000'000;
    const auto& timing = call_.session.request();
    const std::uint64_t until_us =
        std::min(timing.arrived_us() + max_page_us, request_.until_us.value_or(UINT64_MAX));
    return has_room() && (cursor.scan || cursor.position != cursor.seen) &&
           timing.now_us() < until_us;
  }

  [[nodiscard]] UnfinishedFeedPage suspend(FeedCursor cursor) {
    return {std::move(cursor), changes_.take_contents(), std::move(values_cover_)};
  }

  [[nodiscard]] bool empty() const { return changes_.size() == 0; }

  void write(const FeedCursor& cursor) const {
    const replica::ServedSlots* const served = call_.server.shard().served();
    call_.reply.array(request_.tells_eviction ? 6 : 4);
    call_.reply.bulk(cursor.text());
    changes_.write(call_.reply);
    call_.reply.bulk(cursor.scan ? "scan" : cursor.position != cursor.seen ? "more" : "end");
    call_.reply.bulk((served != nullptr ? served->slots : shard::Slots::all()).text());
    if (request_.tells_eviction) {
      const NodeFacts facts = call_.server.backend().facts();
      const auto& [max_bytes, policy] = facts.data_bound;
      call_.reply.integer(max_bytes > 0 && policy != replica::EvictionPolicy::noeviction ? 1 : 0);
      call_.reply.integer(static_cast<std::int64_t>(facts.eviction_periods));
    }
  }

 private:
  static constexpr std::size_t max_page_bytes = 1u << 20;  // and one more value
  static constexpr std::size_t keys_per_step = 1000;

  [[nodiscard]] bool has_room() const {
    return changes_.size() < request_.count && changes_.bytes() < max_page_bytes &&
           !call_.tx->error() && !call_.tx->must_retry();
  }

  [[nodiscard]] bool shows(const ObjectKey& key) const {
    const AuthState& auth = call_.session.auth();
    return call_.server.shard().serves(key) &&
           (auth.is_unrestricted() || auth.user()->may_read_key(call_.info, key.key.view()));
  }

  // A page ends only between two key hashes, and has at least one key.
  void scan(FeedCursor& cursor) {
    const replica::KeyPage page = replica::scan(*call_.tx, call_.db, *cursor.scan, keys_per_step);
    std::optional<std::uint64_t> last;
    for (const replica::ListedKey& listed : page.keys) {
      const ObjectKey key{call_.db, listed.key};
      if (last && !has_room() && hash_key(key) != *last) {
        cursor.scan = hash_key(key);
        return;
      }
      last = hash_key(key);
      if (listed.key.starts_with(request_.scope.prefix) && shows(key)) {
        changes_.add_key(key);
      }
    }
    cursor.scan = page.next != 0 ? std::optional(page.next) : std::nullopt;
  }

  Call& call_;
  const FeedRequest& request_;
  ChangeList changes_;
  VersionVector values_cover_;  // the values of the names in `changes_` include these ops
};

void follow_changes(Call& call) {
  const auto request = parse_feed_request(call);
  if (!request) {
    return;
  }
  Feed& feed = call.server.backend().replica().feed();
  const replica::Now now = call.session.request().now();
  auto& earlier = call.session.blocked().feed_page();
  const bool is_all = !earlier && is_word(call[1], "ALL");
  const bool is_new = is_all || is_word(call[1], "NOW");
  auto cursor = earlier ? earlier->cursor : is_new ? feed.end(now) : FeedCursor::parse(call[1]);
  if (!cursor) {
    call.reply.error("ERR this is no cursor of CRDT.CHANGES; NOW or ALL gives one");
    return;
  }
  cursor->scan = is_all ? 0 : cursor->scan;
  auto outcome = is_new ? std::expected<void, Feed::Refusal>() : feed.adopt(*cursor, now);
  const std::uint32_t permissions = hash_of_permissions(call);
  if (std::exchange(cursor->permissions, permissions) != permissions && !is_new && outcome) {
    outcome = std::unexpected(Feed::Refusal{Feed::Refusal::Kind::expired,
                                            "the user may read other keys than at this cursor"});
  }
  auto& wait = call.session.blocked().feed_wait();
  if (const auto ended = std::exchange(wait, nullptr); ended && outcome) {
    cursor->position = ended->quiet_until().value_or(cursor->seen);
    cursor->scan.reset();
  }
  // A scan tells which keys are absent. COUNT 0 guards the reads of a pipeline, which may do so.
  const bool may_show_absence = cursor->scan || request->count == 0;
  FeedPage page(call, *request, earlier.get());
  if (outcome) {
    outcome = page.fill(feed, *cursor);
  }
  if (!outcome) {
    refuse_cursor(call, outcome.error());
  } else if ((may_show_absence || !page.empty()) && feed.is_state_corrupt()) {
    call.reply.error(
        "LOADING the stored data of this node is corrupt; ask another node, or repair it");
  } else if (page.needs_step(*cursor)) {
    earlier = std::make_shared<const UnfinishedFeedPage>(page.suspend(std::move(*cursor)));
    call.session.block(BlockReason::time_slice);
  } else if (!is_new && !is_word(call[1], "ALL") && page.empty() && !cursor->scan &&
             cursor->position == cursor->seen && now.monotonic_us < request->until_us.value_or(0) &&
             !call.tx->error()) {
    wait = std::make_unique<replica::FeedWaits::Wait>(feed.waits(), call.session.id(),
                                                      request->scope, *request->until_us);
    call.session.block(BlockReason::change);
  } else {
    page.write(*cursor);
  }
}

}  // namespace

CommandRows feed_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"crdt.changes", follow_changes, -2, readonly | noscript | blocking | no_multi | on_data,
     no_keys,
     Group::starling, "0.3.0", ReplyShape::mixed,
     "<NOW | ALL | cursor> [PREFIX prefix] [COUNT count] [BLOCK milliseconds] [DETAIL TTL|EVICTION]",
     "The keys that have changed since a cursor, with their present values; any node takes the "
     "cursor", "O(N) for the changes of all keys since the cursor",
     "Shows the writes of the other side when the partition heals."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
