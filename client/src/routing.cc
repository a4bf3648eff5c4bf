#include "client/src/routing.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <tuple>
#include <utility>

#include "client/src/engine.h"
#include "crdt/varint.h"

namespace starling {
namespace {

constexpr std::string_view sharded_cursor_mark = "\xff\xffshards";  // no row key begins so

// A wrong guess costs a redirection.
const std::string* first_redis_key(const std::vector<std::string>& words) {
  constexpr auto with_key_in_third_word = std::to_array<std::string_view>(
      {"BITOP", "LMPOP", "MEMORY", "MSETEX", "OBJECT", "SINTERCARD", "XGROUP", "XINFO", "ZDIFF",
       "ZINTER", "ZINTERCARD", "ZMPOP", "ZUNION"});
  const auto is = [&](std::string_view name) {
    return !words.empty() && equals_upper_case(words[0], name);
  };
  std::size_t at = std::ranges::any_of(with_key_in_third_word, is) ? 2 : 1;
  if (is("XREAD") || is("XREADGROUP")) {
    while (at < words.size() && !equals_upper_case(words[at - 1], "STREAMS")) {
      ++at;
    }
  }
  return at < words.size() ? &words[at] : nullptr;
}

const std::string* routing_key(const wire::Command& command) {
  using enum wire::CommandCode;
  switch (command.code) {
    case redis:
    case redis_read:
      return command.key.empty() ? first_redis_key(command.args) : &command.key;
    case conflicts:
      return command.args.empty() ? nullptr : &command.args.front();
    case pipeline:
      return command.key.empty() ? nullptr : &command.key;
    case why:
    case explain:
      return &command.key;
    default:
      return command.code < scan ? &command.key : nullptr;
  }
}

}  // namespace

bool equals_upper_case(std::string_view word, std::string_view upper) {
  return std::ranges::equal(word, upper,
                            [](char a, char b) { return a == b || a == b + 'a' - 'A'; });
}

Result<std::optional<shard::Slot>> slot_of(std::span<const wire::Command> commands) {
  std::optional<shard::Slot> found;
  for (const wire::Command& command : commands) {
    if (const std::string* key = routing_key(command)) {
      const shard::Slot slot = resp::key_slot(*key);
      if (found && *found != slot) {
        return std::unexpected(cross_slot_error(*found, slot));
      }
      found = slot;
    }
  }
  return found;
}

Error cross_slot_error(shard::Slot one, shard::Slot other) {
  return {.code = ErrorCode::bad_request,
          .message = "the keys of this request have the slots " + std::to_string(one) + " and " +
                     std::to_string(other) +
                     "; use separate requests, or one hash tag as in cart:{42} and user:{42}",
          .reason = ErrorReason::cross_slot};
}

Error unowned_slot_error(shard::Slot slot) {
  return {.code = ErrorCode::not_ready,
          .message = "no shard with a client address owns slot " + std::to_string(slot) +
                     "; see `kvctl shard status`",
          .reason = ErrorReason::no_slots};
}

shard::Routes merge_routes(const shard::Routes& known, const shard::Routes& told) {
  shard::Routes merged;
  std::ranges::copy_if(told, std::back_inserter(merged), [&](const shard::Route& route) {
    return std::ranges::none_of(known, [&](const shard::Route& later) {
      return later.claim.descends_from(route.claim.id);
    });
  });
  // The parent comes last, for the slots of a half that nobody has named yet.
  shard::Slots free = shard::unowned_slots(merged);
  for (const shard::Routes* source : {&known, &told}) {
    for (shard::Route route : *source) {
      route.claim.slots = route.claim.slots & free;
      if (!route.claim.slots.empty()) {
        free = free - route.claim.slots;
        merged.push_back(std::move(route));
      }
    }
  }
  return merged;
}

std::vector<std::string> endpoints_of(const shard::Route& route, const Options& options,
                                      const std::map<std::uint64_t, std::string>& reached) {
  std::vector<shard::Member> members = route.members;
  for (shard::Member& member : members) {
    if (const auto address = reached.find(member.node); address != reached.end()) {
      member.client_address = address->second;
    }
  }
  const auto place = [&](const shard::Member& member) {
    return std::ranges::find(options.endpoints, member.client_address);
  };
  const auto is_named = [&](const shard::Member& member) {
    return place(member) != options.endpoints.end();
  };
  std::ranges::stable_sort(members, {}, [&](const shard::Member& member) {
    return std::tuple(place(member), !member.is_ready, std::string_view(member.name));
  });
  const bool takes_others = options.learn_endpoints || std::ranges::none_of(members, is_named);
  std::vector<std::string> addresses;
  for (const shard::Member& member : members) {
    if (is_named(member) || (takes_others && is_callable(member.client_address))) {
      addresses.push_back(member.client_address);
    }
  }
  return addresses;
}

std::optional<ScanPosition> ScanPosition::decode(std::string_view cursor) {
  ScanPosition position;
  if (!cursor.starts_with(sharded_cursor_mark)) {
    position.parts_.push_back({shard::Slots::all(), std::string(cursor)});
    return position;
  }
  ByteReader in(cursor.substr(sharded_cursor_mark.size()));
  do {
    auto slots = shard::Slots::parse(in.bytes());
    std::string of_node(in.bytes());
    if (!in.ok() || !slots || slots->empty()) {
      return std::nullopt;
    }
    position.parts_.push_back({std::move(*slots), std::move(of_node)});
  } while (!in.at_end());
  return position;
}

std::string ScanPosition::encode() const {
  std::string bytes(parts_.empty() ? "" : sharded_cursor_mark);
  for (const Part& part : parts_) {
    put_bytes(bytes, part.slots.text());
    put_bytes(bytes, part.cursor);
  }
  return bytes;
}

void ScanPosition::narrow(const shard::Slots& slots) {
  Part inside{current().slots & slots, current().cursor};
  if (inside.slots != current().slots) {
    parts_.back().slots = current().slots - slots;
    parts_.push_back(std::move(inside));
  }
}

void ScanPosition::advance(std::string cursor) {
  if (cursor.empty()) {
    parts_.pop_back();
  } else {
    parts_.back().cursor = std::move(cursor);
  }
}

}  // namespace starling
