// Commands that look behind a key: OBJECT, DEBUG.
#include <algorithm>
#include <array>
#include <optional>
#include <string>
#include <vector>

#include "server/replica/objects/types/counted_register.h"
#include "server/resp/commands/families.h"
#include "server/resp/protocol/text.h"
#include "server/resp/session/session.h"
#include "server/resp/values/dump.h"
#include "server/resp/values/elements.h"

namespace starling::resp {
namespace {

using replica::CountedRegister;
using replica::Object;

// ---------------------------------------------------------------- OBJECT

// The encoding that Redis would choose with its default limits. Some clients decide by it.
std::string_view encoding(const Object& object) {
  constexpr std::int64_t small_hash = 512;
  constexpr std::int64_t small_sorted_set = 128;
  switch (object.type()) {
    case ObjectType::string: {
      const std::string text = CountedRegister::string(object).text().value_or("");
      return parse_integer(text) ? "int" : text.size() <= 44 ? "embstr" : "raw";
    }
    case ObjectType::hash:
      return object.size(ObjectType::hash) <= small_hash ? "listpack" : "hashtable";
    case ObjectType::sorted_set:
      return object.size(ObjectType::sorted_set) <= small_sorted_set ? "listpack" : "skiplist";
    case ObjectType::set: {
      bool integers = object.size(ObjectType::set) <= 512;
      if (integers) {
        for (const std::string& element : element_names(object, ObjectType::set)) {
          integers = integers && parse_integer(element);
        }
      }
      return integers ? "intset" : "hashtable";
    }
    case ObjectType::list:
      return "quicklist";
    case ObjectType::stream:
      return "stream";
    case ObjectType::hyperloglog:
    case ObjectType::json:
      return "raw";
    default:
      return "cells";  // types that Redis does not have
  }
}

void object_encoding(Call& call) {
  const Object object = call.object(call[2]);
  if (!object.exists()) {
    call.reply.nil();
    return;
  }
  const bool is_raw =
      object.is_bitmap() || (object.type() == ObjectType::string &&
                             call.server.raw_strings().has(object.key(), text_of(object)));
  call.reply.bulk(is_raw ? "raw" : encoding(object));
}

void object_refcount(Call& call) {
  call.object(call[2]).exists() ? call.reply.integer(1) : call.reply.nil();
}

// The time since the last write, as far as it is known without reading the whole object.
void object_idletime(Call& call) {
  const Object object = call.object(call[2]);
  if (!object.exists()) {
    call.reply.nil();
    return;
  }
  Hlc newest = object.types().front().hlc;
  if (object.type() == ObjectType::string) {
    const CellKind kind = object.is_bitmap() ? CellKind::bitmap_root : CellKind::string_register;
    if (const Sibling* winner = call.tx->dotted(object.cell(kind)).winner()) {
      newest = std::max(newest, winner->hlc);
    }
  }
  const auto written = static_cast<std::int64_t>(hlc_unix_ms(newest));
  call.reply.integer(newest == 0 ? 0
                                 : std::max<std::int64_t>(call.tx->now_ms() - written, 0) / 1000);
}

void object_freq(Call& call) {
  const Object object = call.object(call[2]);
  if (!object.exists()) {
    call.reply.nil();
    return;
  }
  if (const replica::KeyUses* uses = call.server.backend().replica().key_uses();
      uses != nullptr && uses->ranks_by_frequency()) {
    call.reply.integer(uses->frequency(hash_key(object.key())));
    return;
  }
  call.reply.error(
      "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that "
      "when switching between policies at runtime LRU and LFU data will take some time to adjust.");
}

void object_help(Call& call) {
  constexpr std::array<std::string_view, 5> lines{
      "OBJECT <subcommand> [<arg> ...]:",
      "ENCODING <key>: how Redis would encode the value.",
      "FREQ <key>: under an LFU policy, a logarithm of the number of uses.",
      "IDLETIME <key>: seconds since the last known write.",
      "REFCOUNT <key>: always 1.",
  };
  call.reply.array(lines.size());
  for (const std::string_view line : lines) {
    call.reply.simple(line);
  }
}

// ---------------------------------------------------------------- DEBUG

// The fields of Redis that have a meaning here.
void debug_object(Call& call) {
  const Object object = call.object(call[2]);
  if (!object.exists()) {
    call.reply.error("ERR no such key");
    return;
  }
  call.reply.simple("Value at:0x0 refcount:1 encoding:" + std::string(encoding(object)) +
                    " serializedlength:" + std::to_string(dump_of(object).size()) +
                    " lru:0 lru_seconds_idle:0");
}

// No client is served meanwhile. The node still exchanges entries with its peers.
void debug_sleep(Call& call) {
  const auto seconds = parse_score(call[2]);
  constexpr double longest_s = 3600;
  if (!seconds || *seconds < 0 || *seconds > longest_s) {
    call.reply.error("ERR the time to sleep is a number of seconds up to 3600");
    return;
  }
  const std::uint64_t until_us =
      call.session.request().arrived_us() + static_cast<std::uint64_t>(*seconds * 1e6);
  if (!call.may_wait || call.server.backend().now().monotonic_us >= until_us) {
    call.counts_wait = call.may_wait;
    call.reply.ok();
    return;
  }
  call.server.pause() = {.until_us = until_us};
  call.server.backend().wake_by(until_us);
  call.session.block(BlockReason::node_busy);
}

void debug(Call& call) {
  if (!call.server.options().allow_debug) {
    call.reply.error(
        "ERR DEBUG is for tests: start kvd with --allow-faults, but never in production");
  } else if (call.size() == 3 && is_word(call[1], "OBJECT")) {
    debug_object(call);
  } else if (call.size() == 3 && is_word(call[1], "SLEEP")) {
    debug_sleep(call);
  } else {
    call.reply.error("ERR DEBUG knows OBJECT key and SLEEP seconds");
  }
}

}  // namespace

CommandRows key_inspection_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"object", nullptr, -2, no_flags, no_keys,
     Group::generic, "2.2.3", ReplyShape::mixed, "subcommand ...",
     "Information about the storage of a value", "that of the subcommand"},
    {"object|encoding", object_encoding, 3, readonly | on_data | no_touch, key_range(2, 2, 1, "RO"),
     Group::generic, "2.2.3", ReplyShape::bulk_or_nil, "key",
     "The encoding that Redis would use for a value", "O(1)"},
    {"object|freq", object_freq, 3, readonly | on_data | no_touch, key_range(2, 2, 1, "RO"),
     Group::generic, "4.0.0", ReplyShape::integer, "key",
     "Under an LFU policy, a logarithm of the number of uses of a key", "O(1)"},
    {"object|help", object_help, 2, loading | stale | on_data, no_keys,
     Group::generic, "6.2.0", ReplyShape::array, "",
     "Help on OBJECT", "O(1)"},
    {"object|idletime", object_idletime, 3, readonly | on_data | no_touch, key_range(2, 2, 1, "RO"),
     Group::generic, "2.2.3", ReplyShape::integer, "key",
     "Seconds since a key was last written", "O(1)"},
    {"object|refcount", object_refcount, 3, readonly | on_data | no_touch, key_range(2, 2, 1, "RO"),
     Group::generic, "2.2.3", ReplyShape::integer, "key",
     "The number of references to a value", "O(1)"},
    {"debug", debug, -2, admin | noscript | loading | stale | on_data, no_keys,
     Group::server, "1.0.0", ReplyShape::mixed, "(OBJECT key|SLEEP seconds)",
     "OBJECT and SLEEP, for tests: kvd must have been started with --allow-faults",
     "O(N) for the elements of the value"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
