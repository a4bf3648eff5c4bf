// Consumer groups of streams (replica/objects/types/consumer_group.h): XGROUP, XACK, XPENDING, and
// XDELEX and XACKDEL, which remove entries with regard to the groups.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/types/string.h"
#include "server/replica/objects/types/consumer_group.h"
#include "server/resp/commands/families.h"
#include "server/resp/session/take_or_wait.h"
#include "server/resp/values/named_group.h"
#include "server/resp/values/stream_ids.h"

namespace starling::resp {
namespace {

using replica::ConsumerGroup;
using replica::Object;
using replica::Stream;

// ---------------------------------------------------------------- XGROUP

constexpr std::string_view key_must_exist =
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
    "the MKSTREAM option to create an empty stream automatically.";

struct GroupOptions {
  bool makes_stream = false;
  std::int64_t entries_read = StreamGroup::unknown;
};

std::optional<GroupOptions> group_options(const Call& call, bool creates) {
  GroupOptions options;
  for (std::size_t i = 5; i < call.size(); ++i) {
    if (creates && is_word(call[i], "MKSTREAM")) {
      options.makes_stream = true;
    } else if (is_word(call[i], "ENTRIESREAD") && i + 1 < call.size()) {
      const auto read = call.integer(++i);
      if (!read) {
        return std::nullopt;
      }
      if (*read < 0 && *read != StreamGroup::unknown) {
        call.reply.error("ERR value for ENTRIESREAD must be positive or -1");
        return std::nullopt;
      }
      options.entries_read = *read;
    } else {
      call.wrong_subcommand();
      return std::nullopt;
    }
  }
  return options;
}

// The stream and the group of an XGROUP subcommand.
struct Managed {
  explicit Managed(Call& call)
      : object(call.object(call[2])), group(object, std::string(call[3])) {}
  Managed(const Managed&) = delete;
  Managed& operator=(const Managed&) = delete;
  ~Managed() = default;

  [[nodiscard]] bool has_stream(const Call& call) const {
    if (!object.is(ObjectType::stream)) {
      call.wrong_type();
      return false;
    }
    if (!object.exists()) {
      call.reply.error(key_must_exist);
    }
    return object.exists();
  }
  [[nodiscard]] bool has_group(const Call& call) const {
    if (!has_stream(call)) {
      return false;
    }
    if (!group.exists()) {
      call.reply.error("NOGROUP No such consumer group " + in_quotes(call[3]) + " for key name " +
                       in_quotes(call[2]));
    }
    return group.exists();
  }

  Object object;
  ConsumerGroup group;
};

void xgroup_create(Call& call) {
  const auto options = group_options(call, true);
  if (!options || !call.elements_fit(3, call.size())) {
    return;
  }
  Managed managed(call);
  if (!(options->makes_stream && !managed.object.exists()) && !managed.has_stream(call)) {
    return;
  }
  const auto last =
      call[4] == "$" ? std::optional(Stream(managed.object).state().last) : stream_id_at(call, 4);
  if (!last) {
    return;
  }
  if (managed.group.exists()) {
    call.reply.error("BUSYGROUP Consumer Group name already exists");
    return;
  }
  managed.group.create(*last, options->entries_read);
  call.notify(managed.object, EventClass::stream, "xgroup-create");
  call.reply.ok();
}

void xgroup_setid(Call& call) {
  const auto options = group_options(call, false);
  if (!options) {
    return;
  }
  Managed managed(call);
  if (!managed.has_group(call)) {
    return;
  }
  std::optional<StreamId> last;
  if (call[4] == "$") {
    last = Stream(managed.object).state().last;
  } else if (call[4] == "-" || call[4] == "+") {
    last = call[4] == "-" ? StreamId{} : last_stream_id;
  } else {
    last = stream_id_at(call, 4);
  }
  if (last) {
    managed.group.set(*last, options->entries_read);
    call.notify(managed.object, EventClass::stream, "xgroup-setid");
    call.reply.ok();
  }
}

void xgroup_destroy(Call& call) {
  Managed managed(call);
  if (!managed.has_stream(call)) {
    return;
  }
  const bool existed = managed.group.exists();
  if (existed) {
    managed.group.destroy();
    call.notify(managed.object, EventClass::stream, "xgroup-destroy");
  }
  call.reply.integer(existed ? 1 : 0);
}

void xgroup_createconsumer(Call& call) {
  if (!call.elements_fit(4)) {
    return;
  }
  Managed managed(call);
  if (!managed.has_group(call)) {
    return;
  }
  const bool existed = managed.group.has_consumer(call[4]);
  if (!existed) {
    managed.group.see_consumer(call[4], false);
    call.notify(managed.object, EventClass::stream, "xgroup-createconsumer");
  }
  call.reply.integer(existed ? 0 : 1);
}

void xgroup_delconsumer(Call& call) {
  Managed managed(call);
  if (managed.has_group(call)) {
    call.reply.integer(static_cast<std::int64_t>(managed.group.remove_consumer(call[4])));
    call.notify(managed.object, EventClass::stream, "xgroup-delconsumer");
  }
}

// ---------------------------------------------------------------- XACK, XPENDING

void xack(Call& call) {
  NamedGroup named(call);
  if (!named.object.is(ObjectType::stream)) {
    call.wrong_type();
    return;
  }
  std::vector<StreamId> ids;
  for (std::size_t i = 3; i < call.size() && named.group.exists(); ++i) {
    const auto id = stream_id_at(call, i);
    if (!id) {
      return;
    }
    ids.push_back(*id);
  }
  std::int64_t removed = 0;
  for (const StreamId& id : ids) {
    if (named.group.pending(id)) {
      named.group.acknowledge(id);
      ++removed;
    }
  }
  call.reply.integer(removed);
}

void reply_pending_summary(Call& call, const ConsumerGroup& group) {
  auto consumers = group.consumers();
  std::erase_if(consumers, [](const ConsumerGroup::Consumer& one) { return one.pending == 0; });
  StreamId first = last_stream_id;
  StreamId last;
  std::int64_t size = 0;
  for (const ConsumerGroup::Consumer& consumer : consumers) {
    first = std::min(first, consumer.first_pending);
    last = std::max(last, consumer.last_pending);
    size += static_cast<std::int64_t>(consumer.pending);
  }
  call.reply.array(4);
  call.reply.integer(size);
  if (size == 0) {
    call.reply.nil();
    call.reply.nil();
    call.reply.nil_array();
    return;
  }
  call.reply.bulk(stream_id_text(first));
  call.reply.bulk(stream_id_text(last));
  call.reply.array(consumers.size());
  for (const ConsumerGroup::Consumer& consumer : consumers) {
    call.reply.array(2);
    call.reply.bulk(consumer.name);
    call.reply.bulk(std::to_string(consumer.pending));
  }
}

// XPENDING key group [[IDLE ms] first last count [consumer]]
void xpending(Call& call) {
  constexpr std::size_t max = 9;
  const bool is_summary = call.size() == 3;
  if (!is_summary && (call.size() < 6 || call.size() > max)) {
    call.syntax_error();
    return;
  }
  std::int64_t min_idle = 0;
  std::size_t at = 3;
  std::int64_t count = 0;
  std::optional<StreamRange> range;
  if (!is_summary) {
    if (is_word(call[3], "IDLE")) {
      const auto idle = call.integer(4);
      if (!idle) {
        return;
      }
      if (call.size() < 8) {
        call.syntax_error();
        return;
      }
      min_idle = *idle;
      at = 5;
    }
    const auto given = call.integer(at + 2);
    if (!given) {
      return;
    }
    count = std::max<std::int64_t>(*given, 0);
    range = stream_range(call, at, at + 1);
    if (!range) {
      return;
    }
  }
  const NamedGroup named(call);
  if (!named.is_there(call)) {
    return;
  }
  if (is_summary) {
    reply_pending_summary(call, named.group);
    return;
  }
  const std::uint64_t now = now_ms(call);
  std::vector<std::pair<StreamId, PendingEntry>> found;
  const auto add = [&](const StreamId& id, const PendingEntry& entry) {
    if (idle_ms(now, entry.delivered_ms) >= min_idle) {
      found.emplace_back(id, entry);
      call.tx->charge(entry.consumer.size());
    }
    return std::cmp_less(found.size(), count) && !call.tx->error();
  };
  if (count > 0 && at + 3 < call.size()) {
    named.group.for_each_pending_of(call[at + 3], range->first, range->last, add);
  } else if (count > 0) {
    named.group.for_each_pending(range->first, range->last, add);
  }
  call.reply.array(found.size());
  for (const auto& [id, entry] : found) {
    call.reply.array(4);
    call.reply.bulk(stream_id_text(id));
    call.reply.bulk(entry.consumer);
    call.reply.integer(idle_ms(now, entry.delivered_ms));
    call.reply.integer(static_cast<std::int64_t>(entry.deliveries));
  }
}

// ---------------------------------------------------------------- XDELEX, XACKDEL

// The answer for one ID.
enum class Removal : std::int8_t { not_found = -1, removed = 1, still_needed = 2 };
// KEEPREF, DELREF and ACKED.
enum class References : std::uint8_t { keep, remove, must_be_none };

struct RemovalOptions {
  std::optional<References> references;
  std::size_t first_id = 0;  // argument
  std::size_t ids = 0;
};

std::optional<References> references_option(std::string_view word) {
  return is_word(word, "KEEPREF")  ? std::optional(References::keep)
         : is_word(word, "DELREF") ? std::optional(References::remove)
         : is_word(word, "ACKED")  ? std::optional(References::must_be_none)
                                   : std::nullopt;
}

// Answers the error if they are invalid.
std::optional<RemovalOptions> removal_options(const Call& call, std::size_t first) {
  const auto refuse = [&](std::string_view why) {
    call.reply.error("ERR " + std::string(why));
    return std::nullopt;
  };
  RemovalOptions options;
  for (std::size_t i = first; i < call.size(); ++i) {
    if (const auto references = references_option(call[i]); references && !options.references) {
      options.references = references;
    } else if (is_word(call[i], "IDS") && i + 1 < call.size()) {
      const auto count = parse_integer(call[++i]).value_or(0);
      if (count < 1) {
        return refuse("Number of IDs must be a positive integer");
      }
      if (std::cmp_greater_equal(count, call.size() - i)) {
        return refuse("The `numids` parameter must match the number of arguments");
      }
      options.first_id = i + 1;
      options.ids = static_cast<std::size_t>(count);
      i += options.ids;
    } else {
      return refuse("syntax error");
    }
  }
  return options.ids > 0 ? std::optional(options) : refuse("IDS option is required");
}

class EntryRemover {
 public:
  EntryRemover(Object& object, References references) : object_(object), references_(references) {
    if (references != References::keep) {
      for (std::string& name : ConsumerGroup::names(object)) {
        groups_.emplace_back(object, std::move(name));
      }
    }
  }

  Removal remove(const StreamId& id) {
    for (ConsumerGroup& group : groups_) {
      if (references_ == References::must_be_none && group.needs(id)) {
        return Removal::still_needed;
      }
      if (references_ == References::remove && group.pending(id)) {
        group.acknowledge(id);
      }
    }
    const bool is_removed = Stream(object_).remove({&id, 1}) > 0;
    has_removed_ = has_removed_ || is_removed;
    return is_removed ? Removal::removed : Removal::not_found;
  }

  // An entry that was pending counts as removed, also if the stream had lost it before.
  Removal acknowledge_and_remove(ConsumerGroup& group, const StreamId& id) {
    if (!group.pending(id)) {
      return Removal::not_found;
    }
    group.acknowledge(id);
    return std::max(remove(id), Removal::removed);
  }

  [[nodiscard]] bool has_removed() const { return has_removed_; }

 private:
  Object& object_;
  References references_;
  std::deque<ConsumerGroup> groups_;
  bool has_removed_ = false;
};

void remove_entries(Call& call, bool acknowledges) {
  auto object = call.object(call[1], ObjectType::stream);
  const auto options = object ? removal_options(call, acknowledges ? 3 : 2) : std::nullopt;
  if (!options) {
    return;
  }
  std::optional<ConsumerGroup> group;
  const bool is_there =
      acknowledges ? group.emplace(*object, std::string(call[2])).exists() : object->exists();
  std::vector<StreamId> ids(options->ids);
  for (std::size_t i = 0; i < ids.size() && is_there; ++i) {
    const auto id = stream_id_at(call, options->first_id + i);
    if (!id) {
      return;
    }
    ids[i] = *id;
  }
  EntryRemover remover(*object, options->references.value_or(References::keep));
  call.reply.array(ids.size());
  for (const StreamId& id : ids) {
    const Removal removal = !is_there ? Removal::not_found
                            : group   ? remover.acknowledge_and_remove(*group, id)
                                      : remover.remove(id);
    call.reply.integer(static_cast<std::int64_t>(removal));
  }
  if (remover.has_removed()) {
    call.notify(*object, EventClass::stream, "xdel");
  }
}

void xackdel(Call& call) { remove_entries(call, true); }
void xdelex(Call& call) { remove_entries(call, false); }

}  // namespace

CommandRows consumer_group_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"xack", xack, -4, write | fast | on_data, one_key("RW update"),
     Group::stream, "5.0.0", ReplyShape::integer, "key group id [id ...]",
     "Removes entries from the pending ones of a group", "O(log N) for each ID",
     "Removes the deliveries that this node has seen."},
    {"xgroup", nullptr, -2, no_flags, no_keys,
     Group::stream, "5.0.0", ReplyShape::mixed, "subcommand [argument ...]",
     "Manages consumer groups", "that of the subcommand",
     "A group stays if a consumer on another node reads it meanwhile."},
    {"xgroup|create", xgroup_create, -5, write | denyoom | on_data, key_range(2, 2, 1, "RW insert"),
     Group::stream, "5.0.0", ReplyShape::ok, "key group id|$ [MKSTREAM] [ENTRIESREAD entries_read]",
     "Creates a consumer group, which reads the entries behind an ID", "O(1)",
     "A group stays if a consumer on another node reads it meanwhile."},
    {"xgroup|createconsumer", xgroup_createconsumer, 5, write | denyoom | on_data,
     key_range(2, 2, 1, "RW insert"),
     Group::stream, "6.2.0", ReplyShape::integer, "key group consumer",
     "Creates a consumer in a group", "O(1)"},
    {"xgroup|delconsumer", xgroup_delconsumer, 5, write | on_data, key_range(2, 2, 1, "RW delete"),
     Group::stream, "5.0.0", ReplyShape::integer, "key group consumer",
     "Removes a consumer with its pending entries",
     "O(C log N) for up to 256 pending entries of the consumer; else O(N) for those of the group",
     "Removes the deliveries that this node has seen."},
    {"xgroup|destroy", xgroup_destroy, 4, write | on_data, key_range(2, 2, 1, "RW delete"),
     Group::stream, "5.0.0", ReplyShape::integer, "key group",
     "Removes a consumer group", "O(N) for the consumers and pending entries of the group",
     "A group stays if a consumer on another node reads it meanwhile."},
    {"xgroup|help", container_help, 2, loading | stale | on_data, no_keys,
     Group::stream, "5.0.0", ReplyShape::text, "",
     "Explains the subcommands", "O(1)"},
    {"xgroup|setid", xgroup_setid, -5, write | on_data, key_range(2, 2, 1, "RW update"),
     Group::stream, "5.0.0", ReplyShape::ok, "key group id|$ [ENTRIESREAD entries_read]",
     "Sets the last delivered ID of a group", "O(1)", "The later change holds."},
    {"xpending", xpending, -3, readonly | on_data, one_key("RO access"),
     Group::stream, "5.0.0", ReplyShape::mixed,
     "key group [[IDLE min-idle-time] start end count [consumer]]",
     "The entries that were delivered and not acknowledged",
     "O(C log N) for the consumers, or the entries that it scans; O(N) for the pending entries "
     "until they have an index"},
    {"xackdel", xackdel, -6, write | fast | on_data, one_key("RW update delete"),
     Group::stream, "8.2.0", ReplyShape::array,
     "key group [KEEPREF|DELREF|ACKED] IDS numids id [id ...]",
     "Acknowledges pending entries, and removes them from the stream",
     "O(G log N) for each ID and the groups of the stream",
     "Removes the entries and deliveries that this node has seen."},
    {"xdelex", xdelex, -5, write | fast | on_data, one_key("RW delete"),
     Group::stream, "8.2.0", ReplyShape::array, "key [KEEPREF|DELREF|ACKED] IDS numids id [id ...]",
     "Removes entries by their IDs, with regard to the consumer groups",
     "O(G log N) for each ID and the groups of the stream",
     "Removes the entries and deliveries that this node has seen."},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
