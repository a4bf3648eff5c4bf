// Streams: one cell per entry, in the order of IDs (crdt/types/stream.h).
#include <algorithm>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/types/string.h"
#include "server/replica/objects/types/stream.h"
#include "server/resp/commands/families.h"
#include "server/resp/server.h"
#include "server/resp/session/session.h"
#include "server/resp/session/take_or_wait.h"
#include "server/resp/strong/proxy.h"
#include "server/resp/values/stream_ids.h"
#include "server/resp/values/stream_reading.h"
#include "server/resp/values/stream_replies.h"

namespace starling::resp {
namespace {

using replica::Object;
using replica::Stream;
using replica::StreamTrim;

std::optional<Object> stream_at(Call& call, std::string_view key) {
  return call.object(key, ObjectType::stream);
}

// ---------------------------------------------------------------- XADD, XTRIM

// The options of XADD and XTRIM.
struct AddOrTrim {
  std::optional<StreamTrim> trim;
  bool only_if_there = false;  // NOMKSTREAM
  std::optional<IdToAdd> id;   // nullopt: `*`
  std::size_t fields = 0;      // the first argument behind the ID
};

class AddOrTrimParser {
 public:
  AddOrTrimParser(const Call& call, bool adds) : call_(call), adds_(adds) {}

  // Answers the error if the options are invalid.
  std::optional<AddOrTrim> parse() {
    for (next_ = 2; next_ < call_.size(); ++next_) {
      if (adds_ && call_[next_] == "*") {
        break;
      }
      if (is_word(call_[next_], "MAXLEN") && left() > 0) {
        if (!threshold(true)) {
          return std::nullopt;
        }
      } else if (is_word(call_[next_], "MINID") && left() > 0) {
        if (!threshold(false)) {
          return std::nullopt;
        }
      } else if (is_word(call_[next_], "LIMIT") && left() > 0) {
        limit_ = call_.integer(++next_);
        if (!limit_ || *limit_ < 0) {
          return limit_ ? refused("The LIMIT argument must be >= 0.") : std::nullopt;
        }
      } else if (adds_ && is_word(call_[next_], "NOMKSTREAM")) {
        options_.only_if_there = true;
      } else if (is_word(call_[next_], "KEEPREF")) {
        // pending entries always stay
      } else if (adds_) {
        const bool may_be_option = !call_[next_].empty() && call_[next_].front() > '9';
        options_.id =
            may_be_option && call_.refuses_option(next_) ? std::nullopt : id_to_add(call_, next_);
        if (!options_.id) {
          return std::nullopt;
        }
        break;
      } else {
        call_.syntax_error();
        return std::nullopt;
      }
    }
    return finish();
  }

 private:
  [[nodiscard]] std::size_t left() const { return call_.size() - next_ - 1; }

  std::optional<AddOrTrim> refused(std::string_view why) const {
    call_.reply.error("ERR " + std::string(why));
    return std::nullopt;
  }

  // MAXLEN [=|~] count, MINID [=|~] id
  bool threshold(bool is_length) {
    if (options_.trim) {
      (void)refused("syntax error, MAXLEN and MINID options at the same time are not compatible");
      return false;
    }
    StreamTrim trim;
    const std::string_view how = call_[next_ + 1];
    trim.in_blocks = left() >= 2 && how == "~";
    next_ += left() >= 2 && (how == "~" || how == "=") ? 2 : 1;
    if (is_length) {
      const auto length = call_.integer(next_);
      if (!length || *length < 0) {
        if (length) {
          (void)refused("The MAXLEN argument must be >= 0.");
        }
        return false;
      }
      trim.length = static_cast<std::uint64_t>(*length);
    } else {
      const auto min_id = stream_id_at(call_, next_);
      if (!min_id) {
        return false;
      }
      trim.min_id = *min_id;
    }
    options_.trim = trim;
    return true;
  }

  std::optional<AddOrTrim> finish() {
    if (limit_.value_or(0) != 0 && !options_.trim) {
      return refused("syntax error, LIMIT cannot be used without specifying a trimming strategy");
    }
    if (!adds_ && !options_.trim) {
      return refused("syntax error, XTRIM must be called with a trimming strategy");
    }
    if (limit_ && (!options_.trim || !options_.trim->in_blocks)) {
      return refused("syntax error, LIMIT cannot be used without the special ~ option");
    }
    if (options_.trim && options_.trim->in_blocks) {
      constexpr std::int64_t usual_limit = 10'000;
      options_.trim->limit = static_cast<std::uint64_t>(limit_.value_or(usual_limit));
    }
    options_.fields = next_ + 1;
    return options_;
  }

  const Call& call_;
  bool adds_;
  std::size_t next_ = 0;
  std::optional<std::int64_t> limit_;
  AddOrTrim options_;
};

// The ID of the new entry; nullopt if the given one is not behind the last one.
std::optional<StreamId> id_of_new(const Call& call, const std::optional<IdToAdd>& given,
                                  const StreamId& last) {
  const StreamTag tag = call.tx->stream_tag();
  if (!given) {
    return new_stream_id(last, hlc_unix_ms(call.tx->hlc()), tag);
  }
  if (!given->has_seq) {
    return new_stream_id_within(given->id.ms, last, tag);
  }
  return given->id > last ? std::optional(given->id) : std::nullopt;
}

void xadd(Call& call) {
  const auto options = AddOrTrimParser(call, true).parse();
  if (!options) {
    return;
  }
  if (call.size() < options->fields + 2 || (call.size() - options->fields) % 2 != 0) {
    call.wrong_arity();
    return;
  }
  if (options->id && options->id->has_seq && options->id->id == StreamId{}) {
    call.reply.error("ERR The ID specified in XADD must be greater than 0-0");
    return;
  }
  const auto fields = call.args.subspan(options->fields);
  std::size_t bytes = 0;
  for (const std::string_view part : fields) {
    bytes += part.size();
  }
  auto object = call.value_fits(bytes) ? stream_at(call, call[1]) : std::nullopt;
  if (!object) {
    return;
  }
  if (options->only_if_there && !object->exists()) {
    call.reply.nil();
    return;
  }
  Stream stream(*object);
  const StreamState before = stream.state();
  if (before.last == last_stream_id) {
    call.reply.error("ERR The stream has exhausted the last possible ID, unable to add more items");
    return;
  }
  const auto id = id_of_new(call, options->id, before.last);
  if (!id) {
    call.reply.error(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
    return;
  }
  stream.add(*id, fields, before);
  call.notify(*object, EventClass::stream, "xadd");
  if (options->trim && stream.trim(*options->trim) > 0) {
    call.notify(*object, EventClass::stream, "xtrim");
  }
  call.reply.bulk(stream_id_text(*id));
}

void xtrim(Call& call) {
  const auto options = AddOrTrimParser(call, false).parse();
  auto object = options ? stream_at(call, call[1]) : std::nullopt;
  if (object) {
    call.reply.integer(static_cast<std::int64_t>(Stream(*object).trim(*options->trim)));
    call.notify(*object, EventClass::stream, "xtrim");
  }
}

void xdel(Call& call) {
  auto object = stream_at(call, call[1]);
  if (!object) {
    return;
  }
  std::vector<StreamId> ids;
  for (std::size_t i = 2; i < call.size() && object->exists(); ++i) {
    const auto id = stream_id_at(call, i);
    if (!id) {
      return;
    }
    ids.push_back(*id);
  }
  call.reply.integer(static_cast<std::int64_t>(Stream(*object).remove(ids)));
  call.notify(*object, EventClass::stream, "xdel");
}

void xsetid(Call& call) {
  const auto last = stream_id_at(call, 2);
  if (!last) {
    return;
  }
  std::optional<std::int64_t> added;
  std::optional<StreamId> deleted;
  for (std::size_t i = 3; i < call.size(); i += 2) {
    const bool has_value = i + 1 < call.size();
    if (has_value && is_word(call[i], "ENTRIESADDED")) {
      added = call.integer(i + 1);
      if (!added) {
        return;
      }
      if (*added < 0) {
        call.reply.error("ERR entries_added must be positive");
        return;
      }
    } else if (has_value && is_word(call[i], "MAXDELETEDID")) {
      deleted = stream_id_at(call, i + 1);
      if (!deleted) {
        return;
      }
      if (*last < *deleted) {
        call.reply.error(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
        return;
      }
    } else {
      call.syntax_error();
      return;
    }
  }
  auto object = stream_at(call, call[1]);
  if (!object) {
    return;
  }
  if (!object->exists()) {
    call.reply.error("ERR no such key");
    return;
  }
  Stream stream(*object);
  if (const auto top = stream.last_entry(); top && *last < *top) {
    call.reply.error("ERR The ID specified in XSETID is smaller than the target stream top item");
    return;
  }
  if (added && std::cmp_less(*added, stream.size())) {
    call.reply.error(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
    return;
  }
  StreamState state = stream.state();
  state.last = *last;
  state.added = added ? static_cast<std::uint64_t>(*added) : state.added;
  state.deleted = deleted && *deleted != StreamId{} ? *deleted : state.deleted;
  stream.set_state(state);
  call.notify(*object, EventClass::stream, "xsetid");
  call.reply.ok();
}

// ---------------------------------------------------------------- reading

void xlen(Call& call) {
  if (auto object = stream_at(call, call[1])) {
    call.reply.integer(static_cast<std::int64_t>(Stream(*object).size()));
  }
}

void reply_range(Call& call, bool backwards) {
  const auto range = backwards ? stream_range(call, 3, 2) : stream_range(call, 2, 3);
  if (!range) {
    return;
  }
  std::optional<std::int64_t> count;
  for (std::size_t i = 4; i < call.size(); i += 2) {
    if (!is_word(call[i], "COUNT") || i + 1 == call.size()) {
      call.syntax_error();
      return;
    }
    count = call.integer(i + 1);
    if (!count) {
      return;
    }
  }
  auto object = stream_at(call, call[1]);
  if (!object) {
    return;
  }
  if (object->exists() && count && *count <= 0) {
    call.reply.nil_array();
    return;
  }
  EntryList entries(call, static_cast<std::uint64_t>(std::max<std::int64_t>(count.value_or(0), 0)));
  const auto add = [&](const StreamId& id, const DottedCell& cell) {
    return entries.add(id, cell);
  };
  const Stream stream(*object);
  backwards ? stream.for_each_back(range->first, range->last, add)
            : stream.for_each(range->first, range->last, add);
  entries.write(call.reply);
}

void xrange(Call& call) { reply_range(call, false); }
void xrevrange(Call& call) { reply_range(call, true); }

// The ID behind which XREAD reads a stream.
std::optional<StreamId> read_after(const Call& call, Object& object, std::size_t argument) {
  if (call[argument] == "$") {
    return Stream(object).state().last;
  }
  if (call[argument] == "+") {  // of Redis 7.4: the last entry
    const auto last = Stream(object).last_entry();
    return last ? previous_stream_id(*last) : Stream(object).state().last;
  }
  if (call[argument] == ">") {
    call.reply.error(
        "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
        "<consumer> option.");
    return std::nullopt;
  }
  return stream_id_at(call, argument);
}

// A client that waits is offered a stream that has changed, and reads only that one, as in Redis.
void xread(Call& call) {
  const auto options = stream_read_options(call, /*in_group=*/false);
  if (!options) {
    return;
  }
  const Waiters& waiters = call.server.waiters();
  const ObjectKey* const offered = waiters.offered();
  replica::StreamArrivals& arrivals = call.server.backend().replica().stream_arrivals();
  std::vector<ObjectKey> keys;
  std::vector<Object> objects;
  std::vector<StreamReader> readers;
  for (std::size_t i = 0; i < options->streams; ++i) {
    const std::string_view key = call[options->keys + i];
    keys.push_back({call.db, key});
    objects.push_back(call.object(key));
    StreamId after;
    if (offered != nullptr) {
      after = waiters.after(call.session).at(i);
    } else if (!objects.back().is(ObjectType::stream)) {
      call.wrong_type();
      return;
    } else if (const auto& of_try = call.session.forwarding().read_after(); i < of_try.size()) {
      after = of_try[i];  // the local copy may have entries that came after the try
    } else {
      const std::size_t argument = options->keys + options->streams + i;
      const auto id = read_after(call, objects.back(), argument);
      if (!id) {
        return;
      }
      after = *id;
    }
    // `$` asks for new entries only. Within MULTI and scripts a read stands for itself.
    const bool goes_on =
        call.may_wait && (offered != nullptr || call[options->keys + options->streams + i] != "$");
    readers.push_back(goes_on
                          ? call.session.stream_readers.find(keys.back(), after, arrivals.last())
                          : StreamReader{after, after, arrivals.last()});
  }
  constexpr std::uint64_t max_after_waiting = 1000;
  const std::uint64_t count =
      options->count == 0 && offered != nullptr ? max_after_waiting : options->count;
  StreamReadReply found(call);
  for (std::size_t i = 0; i < options->streams; ++i) {
    if (!objects[i].exists() || !objects[i].is(ObjectType::stream) ||
        (offered != nullptr && (*offered != keys[i] || !found.empty()))) {
      continue;
    }
    EntryList entries(call, count);
    readers[i] = entries.add_next(keys[i], Stream(objects[i]), arrivals, readers[i]);
    if (entries.size() > 0) {
      found.add(keys[i].key, entries);
    }
  }
  if (call.may_wait && !call.tx->must_retry()) {
    call.session.stream_readers.make_room();
    arrivals.make_room(call.server.backend().replica().blocked_keys());
    for (std::size_t i = 0; i < options->streams; ++i) {
      call.session.stream_readers.note(keys[i], readers[i]);
      arrivals.follow(keys[i]);
    }
  }
  if (!found.empty()) {
    found.write(call.reply);
    return;
  }
  std::vector<StreamId> after;
  std::ranges::transform(readers, std::back_inserter(after), &StreamReader::last);
  if (options->timeout_ms && call.may_wait) {
    wait_for_keys(call, keys, ObjectType::stream, *options->timeout_ms,
                  {.after = std::move(after)});
  } else {
    if (Proxy* const proxy = call.session.proxy(); proxy != nullptr && proxy->runs_try()) {
      proxy->set_read_after(std::move(after));
    }
    call.reply.nil_array();
  }
}

}  // namespace

CommandRows stream_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"xadd", xadd, -5, write | denyoom | fast | on_data, one_key("RW update"),
     Group::stream, "5.0.0", ReplyShape::mixed,
     "key [NOMKSTREAM] [MAXLEN|MINID [=|~] threshold [LIMIT count]] *|id field value [field "
     "value ...]",
     "Adds an entry behind all others, and may remove the oldest ones",
     "O(log N), and O(C) for the removed entries",
     "Entries of both sides are kept, in the order of their IDs. Two nodes never make the same "
     "ID."},
    {"xdel", xdel, -3, write | fast | on_data, one_key("RW delete"),
     Group::stream, "5.0.0", ReplyShape::integer, "key id [id ...]",
     "Removes entries by their IDs", "O(log N) for each ID",
     "Removes the entries that this node has seen."},
    {"xlen", xlen, 2, readonly | fast | on_data, one_key("RO"),
     Group::stream, "5.0.0", ReplyShape::integer, "key",
     "The number of entries of a stream", "O(1)", "Counts the writes that this node has seen."},
    {"xrange", xrange, -4, readonly | on_data, one_key("RO access"),
     Group::stream, "5.0.0", ReplyShape::array, "key start end [COUNT count]",
     "The entries in a range of IDs", "O(log N + C) for the returned entries"},
    {"xread", xread, -4, readonly | blocking | movablekeys | on_data,
     found_keys(KeySearch::streams, 1, "RO access"),
     Group::stream, "5.0.0", ReplyShape::mixed,
     "[COUNT count] [BLOCK milliseconds] STREAMS key [key ...] id [id ...]",
     "The entries behind an ID in each stream, or waits for one",
     "O(log N + C) for the returned entries",
     "A client that keeps reading also gets an entry that arrives late, with a lower ID than the "
     "last one."},
    {"xrevrange", xrevrange, -4, readonly | on_data, one_key("RO access"),
     Group::stream, "5.0.0", ReplyShape::array, "key end start [COUNT count]",
     "The entries in a range of IDs, the last one first", "O(log N + C) for the returned entries"},
    {"xsetid", xsetid, -3, write | denyoom | fast | on_data, one_key("RW update"),
     Group::stream, "5.0.0", ReplyShape::ok,
     "key last-id [ENTRIESADDED entries_added] [MAXDELETEDID max_deleted_entry_id]",
     "Sets the last ID of a stream", "O(log N)", "The greater ID of both sides holds."},
    {"xtrim", xtrim, -4, write | on_data, one_key("RW delete"),
     Group::stream, "5.0.0", ReplyShape::integer, "key MAXLEN|MINID [=|~] threshold [LIMIT count]",
     "Removes the oldest entries", "O(C log N) for the removed entries",
     "Removes the entries that this node has seen."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
