#include "client/src/feed_reader.h"

#include <algorithm>
#include <array>
#include <ranges>
#include <utility>

#include "common/text/hex.h"
#include "crdt/origin_stream.h"

namespace starling {
namespace {

constexpr std::chrono::seconds longest_block{5};  // a dead node is noticed after it
constexpr auto phase_names = std::to_array<std::string_view>({"resetting", "syncing", "following"});
constexpr auto change_names =
    std::to_array<std::string_view>({"set", "del", "put", "remove", "read", "reset", "synced"});

Error malformed_page() { return {ErrorCode::protocol, "a page of the change feed is malformed"}; }

std::vector<RedisReply> take_list(RedisReply& reply) {
  auto* const list = std::get_if<std::vector<RedisReply>>(&reply.value);
  return list != nullptr ? std::move(*list) : std::vector<RedisReply>();
}

const std::string& key_of_command(const RedisCommand& words) {
  const bool has_subcommand = words[0] == "MEMORY" || words[0] == "XINFO" || words[0] == "OBJECT";
  return words[has_subcommand && words.size() > 2 ? 2 : 1];
}

// A flush, and a kind of a later version, give `reset`.
KeyChange change_of(RedisReply& reply) {
  std::vector<RedisReply> parts = take_list(reply);
  parts.resize(6);
  const auto* const kind = std::ranges::find(change_names, parts[0].text().value_or(""));
  KeyChange change{.kind = std::min(static_cast<KeyChange::Kind>(kind - change_names.begin()),
                                    KeyChange::Kind::reset),
                   .key = parts[1].text().value_or(""),
                   .type = parts[2].text().value_or(""),
                   .element = parts[3].text().value_or(""),
                   .value = parts[4].text().value_or(""),
                   .expires_at_ms = parts[5].number()};
  for (const RedisReply& field : take_list(parts[4])) {
    change.fields.push_back(field.text().value_or(""));
  }
  return change;
}

}  // namespace

std::string_view name(KeyChange::Kind kind) { return change_names.at(std::to_underlying(kind)); }

FeedReader::Part::Part(const shard::Slots& slots, std::string cursor)
    : slots(slots),
      key(slots == shard::Slots::all() ? "" : key_in_slot(slots.ranges().front().first)),
      cursor(std::move(cursor)) {}

FeedReader::FeedReader(std::shared_ptr<Dispatcher> dispatcher, WatchOptions options)
    : pipelines_(std::move(dispatcher)), options_(std::move(options)) {
  if (options_.cursor.empty() && options_.from_now) {
    parts_.emplace_back(shard::Slots::all(), "NOW");
  } else if (options_.cursor.empty()) {
    restart();
  } else if (!resume(options_.cursor)) {
    bad_cursor_ = {ErrorCode::bad_request,
                   "this is not the cursor of a watch with the same prefix and database"};
  }
}

void FeedReader::restart() {
  phase_ = Phase::resetting;
  parts_.clear();
  parts_.emplace_back(shard::Slots::all(), "ALL");
}

// ---------------------------------------------------------------- the cursor

std::string FeedReader::scope_hash() const {
  return to_hex(roll_hash(options_.db, options_.prefix));
}

std::string FeedReader::cursor() const {
  std::string text = std::string(phase_names.at(std::to_underlying(phase_))) + ";" + scope_hash();
  for (const Part& part : parts_) {
    text += ";" + part.slots.text() + "=" + part.cursor;
  }
  return bad_cursor_ ? options_.cursor : text;
}

bool FeedReader::resume(std::string_view cursor) {
  std::vector<std::string_view> words;
  for (const auto word : std::views::split(cursor, ';')) {
    words.emplace_back(word.begin(), word.end());
  }
  const auto* const phase = std::ranges::find(phase_names, words.front());
  if (words.size() < 3 || phase == phase_names.end() || words[1] != scope_hash()) {
    return false;
  }
  phase_ = static_cast<Phase>(phase - phase_names.begin());
  shard::Slots covered;
  for (const std::string_view word : words | std::views::drop(2)) {
    const std::size_t mark = word.find('=');
    const auto slots = shard::Slots::parse(word.substr(0, mark));
    if (mark == std::string_view::npos || !slots || slots->empty()) {
      return false;
    }
    covered = covered | *slots;
    parts_.emplace_back(*slots, std::string(word.substr(mark + 1)));
  }
  return covered == shard::Slots::all();
}

bool FeedReader::is_caught_up() const {
  return phase_ == Phase::following && std::ranges::all_of(parts_, [](const Part& part) {
           return part.progress == Progress::end;
         });
}

// ---------------------------------------------------------------- requests

RedisCommand FeedReader::request(const Part& part, std::size_t count) const {
  return {"CRDT.CHANGES", part.cursor, "PREFIX", options_.prefix, "COUNT", std::to_string(count)};
}

Pipelines::Answer FeedReader::send(const Part& part, const std::vector<RedisCommand>& commands,
                                   std::chrono::milliseconds transfer_time) {
  // A node may take five seconds to answer BEHIND, and a pipeline queues behind a poll.
  return pipelines_.send(pipeline_of(commands, part.key, options_.db),
                         waiting_call(dispatcher(), longest_block + transfer_time));
}

void FeedReader::poll(Part& part, Clock::time_point until) {
  const auto now = Clock::now();
  part.poll_ends = part.progress == Progress::end ? std::min(until, now + longest_block) : now;
  const auto block = std::chrono::ceil<std::chrono::milliseconds>(part.poll_ends - now).count();
  RedisCommand command = request(part, page_size_);
  if (block > 0) {
    command.insert(command.end(), {"BLOCK", std::to_string(block)});
  }
  part.polls_for_ttls = options_.names_ttls;
  if (options_.names_ttls) {
    command.insert(command.end(), {"DETAIL", "TTL"});
  }
  part.poll = send(part, {std::move(command)});
}

Result<RedisReplies> FeedReader::checked(Result<RedisReplies> replies) const {
  if (replies && options_.db != 0 && !replies->empty() && replies->front()) {
    replies->erase(replies->begin());
  }
  if (!replies) {
    return replies;
  }
  if (replies->empty()) {
    return std::unexpected(malformed_page());
  }
  const Result<RedisReply>& page = replies->front() ? replies->back() : replies->front();
  if (!page) {
    return std::unexpected(page.error());
  }
  return replies;
}

// ---------------------------------------------------------------- pages

Result<void> FeedReader::take_page(std::size_t part, RedisReply page,
                                   std::vector<KeyChange>& changes) {
  std::vector<RedisReply> items = take_list(page);
  items.resize(4);
  const shard::Slots asked = parts_[part].slots;
  const shard::Slots served =
      asked & shard::Slots::parse(items[3].text().value_or("")).value_or(shard::Slots());
  if (served.empty() || !items[0].text()) {
    return std::unexpected(malformed_page());
  }
  if (served != asked) {
    parts_.emplace_back(asked - served, parts_[part].cursor);
    parts_[part] = Part(served, {});
  }
  parts_[part].cursor = *items[0].text();
  parts_[part].progress = items[2].text() == "end"    ? Progress::end
                          : items[2].text() == "more" ? Progress::more
                                                      : Progress::scan;
  for (RedisReply& change : take_list(items[1])) {
    changes.push_back(change_of(change));
  }
  return {};
}

// A shard that fails does not hold up the changes of others.
Result<std::vector<KeyChange>> FeedReader::take_answers() {
  std::vector<KeyChange> changes;
  std::optional<Error> error;
  bool has_page = false;
  for (std::size_t i = 0; i < parts_.size(); ++i) {
    if (!parts_[i].poll || !parts_[i].poll->has_value()) {
      continue;
    }
    auto replies = checked(std::move(**std::exchange(parts_[i].poll, nullptr)));
    if (!replies && parts_[i].polls_for_ttls && replies.error().message == "ERR syntax error") {
      options_.names_ttls = false;  // the node is older than 0.4.0
      poll(parts_[i], Clock::now());
      continue;
    }
    const auto taken = replies ? take_page(i, std::move(*replies->front()), changes)
                               : std::unexpected(replies.error());
    if ((!taken && taken.error().reason == ErrorReason::cursor_expired) ||
        std::ranges::count(changes, KeyChange::Kind::reset, &KeyChange::kind) > 0) {
      restart();
      return {};
    }
    has_page = has_page || taken;
    error = taken ? error : taken.error();
  }
  if (has_page && phase_ == Phase::resetting) {
    phase_ = Phase::syncing;
    changes.insert(changes.begin(), {.kind = KeyChange::Kind::reset});
  }
  if (phase_ == Phase::syncing &&
      std::ranges::count(parts_, Progress::scan, &Part::progress) == 0) {
    phase_ = Phase::following;
    changes.push_back({.kind = KeyChange::Kind::synced});
  }
  if (changes.empty() && error) {
    return std::unexpected(std::move(*error));
  }
  return changes;
}

asio::awaitable<Result<std::vector<KeyChange>>> FeedReader::next(std::chrono::milliseconds timeout,
                                                                 std::stop_token stop) {
  if (bad_cursor_) {
    co_return std::unexpected(*bad_cursor_);
  }
  const auto until = Pipelines::after(timeout);
  const auto latest = until + dispatcher().options().reply_margin;
  const auto on_stop = pipelines_.wakeup().notify_on(stop);
  for (bool is_first = true; !stop.stop_requested(); is_first = false) {
    auto changes = take_answers();
    if (!changes || !changes->empty()) {
      co_return changes;
    }
    const bool has_time = is_first || Clock::now() < until;
    bool is_answer_due = false;
    for (Part& part : parts_) {
      if (!part.poll && (has_time || !part.has_begun())) {
        poll(part, until);
      }
      is_answer_due =
          is_answer_due || (part.poll && part.poll_ends <= std::max(until, Clock::now()));
    }
    if (!is_answer_due && Clock::now() >= until) {
      co_return changes;
    }
    if (Clock::now() >= latest) {
      co_return leave_late_answers();
    }
    co_await pipelines_.wait(is_answer_due ? latest : until);
  }
  co_return std::unexpected(cancelled_error());
}

// A later `next` takes them. The caller must learn that a watch `from_now` has not begun.
Result<std::vector<KeyChange>> FeedReader::leave_late_answers() {
  for (Part& part : parts_) {
    if (part.cursor == "NOW") {
      return std::unexpected(Error{ErrorCode::timeout, "no node has begun the watch in time"});
    }
    if (part.poll && part.progress == Progress::end) {
      part.progress = Progress::more;
    }
  }
  return {};
}

// The first request of a pipeline waits until the node has all that the reader has seen. The last
// one adds the commands to the cursor.
asio::awaitable<Result<RedisReplies>> FeedReader::run(std::vector<RedisCommand> commands,
                                                      std::chrono::milliseconds transfer_time) {
  if (bad_cursor_ || std::ranges::any_of(commands, [](auto& words) { return words.size() < 2; })) {
    co_return std::unexpected(
        bad_cursor_.value_or(Error{ErrorCode::bad_request, "each command needs a key"}));
  }
  RedisReplies results(commands.size());
  std::vector<bool> is_done(commands.size());
  std::vector<KeyChange> none;
  std::optional<Error> expiry;  // any other error goes first
  for (std::size_t i = 0; i < parts_.size();) {
    const bool has_begun = parts_[i].has_begun();
    std::vector<RedisCommand> pipeline(1, request(parts_[i], 0));
    std::vector<std::size_t> places;
    for (std::size_t place = 0; has_begun && place < commands.size(); ++place) {
      if (!is_done[place] && parts_[i].slots.has_key(key_of_command(commands[place]))) {
        is_done[place] = true;
        places.push_back(place);
        pipeline.push_back(std::move(commands[place]));
      }
    }
    if (has_begun && places.empty() && !commands.empty()) {
      ++i;
      continue;
    }
    pipeline.push_back(pipeline.front());
    parts_[i].poll = nullptr;  // its cursor would lack these commands
    const auto answer = send(parts_[i], pipeline, transfer_time);
    auto replies = co_await pipelines_.take(answer);
    replies = checked(std::move(replies));
    if (replies && replies->size() != places.size() + 2) {
      replies = std::unexpected(malformed_page());
    }
    const auto taken = replies ? take_page(i, std::move(*replies->back()), none)
                               : std::unexpected(replies.error());
    if (!taken && (!commands.empty() || taken.error().reason != ErrorReason::cursor_expired)) {
      co_return std::unexpected(taken.error());
    }
    expiry = taken ? expiry : taken.error();
    i += commands.empty() ? 1 : 0;
    for (std::size_t sent = 0; sent < places.size(); ++sent) {
      results[places[sent]] = std::move((*replies)[sent + 1]);
    }
  }
  if (expiry) {
    co_return std::unexpected(std::move(*expiry));
  }
  co_return results;
}

}  // namespace starling
