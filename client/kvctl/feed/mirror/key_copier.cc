#include "client/kvctl/feed/mirror/key_copier.h"

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "client/kvctl/feed/mirror/key_parts.h"
#include "common/try.h"

namespace starling::cli {
namespace {

struct KeyState {
  std::string type = "none";
  std::optional<std::int64_t> expires_at_ms{};
  std::size_t bytes = 0;
  std::optional<std::string> dump{};  // or the text of a string

  [[nodiscard]] bool exists() const { return type != "none"; }
};

struct KeyPair {
  std::string key;
  KeyState source{};
  KeyState target{};
  bool goes_in_parts = false;

  [[nodiscard]] bool has_same_type() const { return source.type == target.type; }
  [[nodiscard]] std::size_t bytes() const {
    return std::max(source.bytes, has_same_type() ? target.bytes : 0);
  }
};

Result<void> read_facts(MirrorSide& side, std::span<KeyPair> pairs, KeyState KeyPair::* state) {
  std::vector<RedisCommand> commands;
  for (const KeyPair& pair : pairs) {
    commands.push_back({"TYPE", pair.key});
    commands.push_back({"PEXPIRETIME", pair.key});
    commands.push_back({"MEMORY", "USAGE", pair.key});
  }
  const auto replies = TRY(side.run(commands));
  for (std::size_t i = 0; i < pairs.size(); ++i) {
    const auto facts = std::span(replies).subspan(3 * i, 3);
    if (!facts[0] || !facts[1]) {
      const std::size_t failed = facts[0] ? 1 : 0;
      return std::unexpected(error_of_command(commands[3 * i + failed], facts[failed].error()));
    }
    constexpr std::int64_t unknown_bytes = 16 << 10;  // for a user without that permission
    const std::int64_t bytes = facts[2] ? facts[2]->number().value_or(0) : unknown_bytes;
    pairs[i].*state = {facts[0]->text().value_or("none"), side.expiry_of(facts[1]->number()),
                       static_cast<std::size_t>(bytes)};
  }
  return {};
}

// Dumps compare many small keys in one round trip. But RESTORE would replace the consumer groups of
// a stream, and the dump of a hash has expiry times of the clock of its side.
bool needs_parts(const CopySides& sides, const KeyPair& pair) {
  const bool clocks_differ = sides.source.clock_skew_ms() != sides.target.clock_skew_ms();
  return has_parts(pair.source.type) &&
         (pair.bytes() > sides.link.max_dump_bytes() || pair.source.type == "stream" ||
          (pair.source.type == "hash" && clocks_differ));
}

Result<void> read_dumps(MirrorSide& side, std::span<KeyPair> pairs, KeyState KeyPair::* state) {
  std::vector<RedisCommand> commands;
  std::vector<KeyPair*> dumped;
  for (KeyPair& pair : pairs) {
    if (!pair.goes_in_parts && pair.source.exists() && (pair.*state).type == pair.source.type) {
      commands.push_back({pair.source.type == "string" ? "GET" : "DUMP", pair.key});
      dumped.push_back(&pair);
    }
  }
  auto dumps = TRY(side.run(commands));
  for (std::size_t i = 0; i < dumped.size(); ++i) {
    if (const auto& dump = dumps[i]) {
      (dumped[i]->*state).dump = dump->text();
    } else if (has_parts(dumped[i]->source.type)) {
      dumped[i]->goes_in_parts = true;  // the side has no memory for the dump
    } else {
      return std::unexpected(error_of_command(commands[i], dump.error()));
    }
  }
  return {};
}

void add_expiry_write(CopySides& sides, const KeyPair& pair, std::vector<RedisCommand>& writes) {
  const auto wanted = pair.source.expires_at_ms;
  const bool may_write =
      sides.mode == CopyMode::equalize || (wanted && pair.source.type != "string");
  if (may_write && !is_same_expiry(wanted, pair.target.expires_at_ms)) {
    sides.add_write(ttl_change(pair.key, wanted), writes);
  }
}

void add_whole_write(CopySides& sides, const KeyPair& pair, std::vector<RedisCommand>& writes) {
  const auto& [key, source, target, goes_in_parts] = pair;
  if (!source.dump) {
    if (target.exists() && sides.mode == CopyMode::equalize) {
      sides.echoes.expect({.kind = KeyChange::Kind::del, .key = key});
      writes.push_back({"DEL", key});
    }
  } else if (source.dump == target.dump) {
    add_expiry_write(sides, pair, writes);
  } else if (target.dump && sides.mode == CopyMode::complete) {
    return;
  } else if (source.type == "string") {
    sides.add_write({.key = key, .value = *source.dump, .expires_at_ms = source.expires_at_ms},
                    writes);
  } else {
    sides.echoes.forget(key);
    writes.push_back({"RESTORE", key,
                      source.expires_at_ms ? sides.target.expiry_text(*source.expires_at_ms) : "0",
                      *source.dump, "ABSTTL", "REPLACE"});
  }
}

// The consumer groups belong to the side of the copy. They keep their stream, without entries.
Result<void> remove_stream(CopySides& sides, const std::string& key) {
  const auto facts = TRY(sides.target.run({{"XINFO", "GROUPS", key}, {"XLEN", key}}));
  const auto& groups = facts.front();
  if (groups && groups->list().empty()) {
    return sides.write({{"DEL", key}});
  }
  const bool has_entries = facts.back() && facts.back()->number() > 0;
  return has_entries ? sides.write({{"XTRIM", key, "MAXLEN", "0"}}) : Result<void>();
}

Result<void> copy_in_parts(CopySides& sides, KeyPair& pair) {
  if (!pair.source.exists()) {
    return remove_stream(sides, pair.key);
  }
  std::vector<RedisCommand> writes;
  if (!pair.has_same_type() && pair.target.exists()) {
    sides.echoes.forget(pair.key);
    writes.push_back({"DEL", pair.key});
    pair.target = {};
  }
  if (!pair.has_same_type() && pair.source.type == "stream") {  // it exists without entries, too
    writes.push_back({"XADD", pair.key, "MAXLEN", "0", "0-1", "-", "-"});
  }
  TRY(sides.write(std::exchange(writes, {})));
  const bool is_copied = TRY(copy_parts(sides, pair.key, pair.source.type, pair.bytes()));
  if (is_copied) {
    add_expiry_write(sides, pair, writes);
  }
  return sides.write(writes);
}

Result<void> copy_dumps(CopySides& sides, std::span<KeyPair> pairs) {
  TRY(read_dumps(sides.source, pairs, &KeyPair::source));
  TRY(read_dumps(sides.target, pairs, &KeyPair::target));
  std::vector<RedisCommand> writes;
  std::vector<KeyPair*> written;  // for each write
  for (KeyPair& pair : pairs) {
    const bool merges = sides.mode == CopyMode::complete && has_parts(pair.source.type) &&
                        pair.has_same_type() && pair.source.dump != pair.target.dump;
    pair.goes_in_parts = pair.goes_in_parts || merges;
    if (!pair.goes_in_parts) {
      add_whole_write(sides, pair, writes);
      written.resize(writes.size(), &pair);
    }
    pair.source.dump = pair.target.dump = std::nullopt;
  }
  const auto replies = TRY(sides.try_write(writes));
  for (std::size_t i = 0; i < writes.size(); ++i) {
    if (const auto& reply = replies[i]; !reply && !has_parts(written[i]->source.type)) {
      return std::unexpected(error_of_command(writes[i], reply.error()));
    }
    // The dump may exceed --max-value of the target.
    written[i]->goes_in_parts = written[i]->goes_in_parts || !replies[i];
  }
  return {};
}

Result<std::vector<KeyPair>> plan_copies(CopySides& sides, std::span<const std::string> keys) {
  std::vector<KeyPair> pairs;
  for (const std::string& key : keys) {
    pairs.push_back({key});
  }
  TRY(read_facts(sides.source, pairs, &KeyPair::source));
  TRY(read_facts(sides.target, pairs, &KeyPair::target));
  for (KeyPair& pair : pairs) {
    if (sides.mode == CopyMode::complete && pair.target.exists() && !pair.has_same_type()) {
      pair.source = pair.target = {};
    }
    pair.goes_in_parts =
        needs_parts(sides, pair) || (!pair.source.exists() && pair.target.type == "stream");
  }
  return pairs;
}

// The first pairs whose dumps fit into one step, and at least one.
std::span<KeyPair> first_step(const MirrorLink& link, std::span<KeyPair> pairs) {
  std::size_t count = 0;
  for (std::size_t bytes = 0; count < pairs.size(); ++count) {
    bytes += pairs[count].goes_in_parts ? 0 : pairs[count].bytes();
    if (count > 0 && bytes > link.step_bytes()) {
      break;
    }
  }
  return pairs.first(count);
}

// Removes each key from `rest` once it is copied.
Result<void> copy_first_keys(CopySides& sides, std::span<const std::string>& rest,
                             std::size_t count) {
  auto pairs = TRY(plan_copies(sides, rest.first(std::min(count, rest.size()))));
  for (std::span<KeyPair> open = pairs; !open.empty();) {
    const std::span<KeyPair> step = first_step(sides.link, open);
    TRY(copy_dumps(sides, step));
    for (KeyPair& pair : step) {
      if (pair.goes_in_parts) {
        TRY(copy_in_parts(sides, pair));
      }
      rest = rest.subspan(1);
    }
    open = open.subspan(step.size());
    sides.link.note_success();
  }
  return {};
}

}  // namespace

Result<RefusedKeys> copy_keys(CopySides& sides, const std::set<std::string>& keys) {
  constexpr std::size_t bytes_of_facts = 256;
  constexpr std::size_t max_keys = 256;
  const std::vector<std::string> all(keys.begin(), keys.end());
  RefusedKeys refused;
  bool seeks_refused_key = false;
  for (std::span<const std::string> rest = all; !rest.empty();) {
    const std::size_t count =
        seeks_refused_key ? 1 : std::min(sides.link.step_bytes() / bytes_of_facts, max_keys);
    const auto copied = copy_first_keys(sides, rest, count);
    if (copied || sides.link.may_retry(copied.error())) {
      continue;
    }
    if (!is_about_key(copied.error())) {
      return std::unexpected(copied.error());
    }
    seeks_refused_key = !seeks_refused_key && rest.size() > 1;
    if (!seeks_refused_key) {
      refused.emplace(rest.front(), copied.error().message);
      rest = rest.subspan(1);
    }
  }
  return refused;
}

}  // namespace starling::cli
