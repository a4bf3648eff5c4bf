// Removes entries of a stream with regard to its consumer groups: XDELEX, XACKDEL.
#include <algorithm>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/replica/objects/consumer_group.h"
#include "server/resp/commands/families.h"
#include "server/resp/values/stream_ids.h"

namespace starling::resp {
namespace {

using replica::ConsumerGroup;
using replica::Object;
using replica::Stream;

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

CommandRows group_delete_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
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
