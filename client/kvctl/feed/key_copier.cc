#include "client/kvctl/feed/key_copier.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "client/kvctl/feed/echoes.h"
#include "client/kvctl/feed/key_parts.h"

namespace starling::cli {
namespace {

struct KeyState {
  std::string type;
  std::optional<std::int64_t> expires_at_ms;
  // Or the text of a string. Nothing for a stream, and for a key that exceeds the limit of a reply.
  std::optional<std::string> dump{};
};

Result<std::vector<KeyState>> read_states(Watch& side, std::span<const std::string> keys) {
  std::vector<RedisCommand> commands;
  for (const std::string& key : keys) {
    commands.push_back({"TYPE", key});
    commands.push_back({"PEXPIRETIME", key});
  }
  const auto facts = read_replies(side, std::exchange(commands, {}));
  if (!facts) {
    return std::unexpected(facts.error());
  }
  std::vector<KeyState> states;
  std::vector<std::size_t> dumped;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const std::int64_t expiry = (*facts)[2 * i + 1].number().value_or(-1);
    states.push_back({(*facts)[2 * i].text().value_or("none"),
                      expiry < 0 ? std::nullopt : std::optional(expiry)});
    // RESTORE would remove the consumer groups of a stream.
    if (states[i].type != "stream" && states[i].type != "none") {
      commands.push_back({states[i].type == "string" ? "GET" : "DUMP", keys[i]});
      dumped.push_back(i);
    }
  }
  const auto dumps = side.run(commands);
  if (!dumps) {
    return std::unexpected(dumps.error());
  }
  for (std::size_t i = 0; i < dumped.size(); ++i) {
    KeyState& state = states[dumped[i]];
    if (const auto& dump = (*dumps)[i]) {
      state.dump = dump->text();
    } else if (!has_parts(state.type)) {
      return std::unexpected(error_of_command(commands[i], dump.error()));
    }
  }
  return states;
}

// For a key that both sides have with the same type.
std::vector<RedisCommand> expiry_writes(const std::string& key, const KeyState& source,
                                        const KeyState& target, CopyMode mode) {
  const std::string expiry = std::to_string(source.expires_at_ms.value_or(0));
  if (is_same_expiry(source.expires_at_ms, target.expires_at_ms)) {
    return {};
  }
  if (mode == CopyMode::equalize) {
    return {source.expires_at_ms ? RedisCommand{"PEXPIREAT", key, expiry}
                                 : RedisCommand{"PERSIST", key}};
  }
  if (source.expires_at_ms && source.type != "string") {
    return {{"PEXPIREAT", key, expiry, "NX"}};
  }
  return {};
}

std::vector<RedisCommand> whole_writes(const std::string& key, const KeyState& source,
                                       const KeyState& target, CopyMode mode) {
  if (source.type == target.type && (source.dump == target.dump || mode == CopyMode::complete)) {
    return expiry_writes(key, source, target, mode);
  }
  if (!source.dump) {
    return {{"DEL", key}};
  }
  if (source.type == "string") {
    return writes_for({.key = key, .value = *source.dump, .expires_at_ms = source.expires_at_ms});
  }
  return {{"RESTORE", key, std::to_string(source.expires_at_ms.value_or(0)), *source.dump, "ABSTTL",
           "REPLACE"}};
}

// Dumps compare many small keys in one round trip. A large key usually differs in few parts. A
// target may take a dump that it has no memory to give, and would then get it again and again.
bool goes_in_parts(const KeyState& source, const KeyState& target, CopyMode mode) {
  constexpr std::size_t large_bytes = 1u << 20;
  const bool merges = mode == CopyMode::complete && source.type == target.type;
  const bool has_dumps = source.dump && (target.dump || source.type != target.type);
  return has_parts(source.type) && (!has_dumps || (source.dump != target.dump &&
                                                   (merges || source.dump->size() > large_bytes)));
}

Result<void> copy_in_parts(const CopySides& sides, const std::string& key, const KeyState& source,
                           const KeyState& target, CopyMode mode) {
  const bool is_new = source.type != target.type;
  std::vector<RedisCommand> first;
  if (is_new && target.type != "none") {
    first.push_back({"DEL", key});
  }
  if (is_new && source.type == "stream") {  // it exists without entries, too
    first.push_back({"XADD", key, "MAXLEN", "0", "0-1", "-", "-"});
  }
  auto done = sides.write(first);
  done = done ? copy_parts(sides, key, source.type, mode) : done;
  return done ? sides.write(expiry_writes(key, source, is_new ? KeyState() : target, mode)) : done;
}

Result<void> copy_some(const CopySides& sides, std::span<const std::string> keys, CopyMode mode) {
  const auto sources = read_states(sides.source, keys);
  const auto targets = sources ? read_states(sides.target, keys) : sources;
  if (!targets) {
    return std::unexpected(targets.error());
  }
  std::vector<RedisCommand> writes;
  std::vector<std::size_t> written;  // the place of the key of each write
  std::vector<std::size_t> in_parts;
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const KeyState& source = (*sources)[i];
    const KeyState& target = (*targets)[i];
    if (mode == CopyMode::complete && target.type != "none" && target.type != source.type) {
      continue;
    }
    if (goes_in_parts(source, target, mode)) {
      in_parts.push_back(i);
    } else {
      std::ranges::move(whole_writes(keys[i], source, target, mode), std::back_inserter(writes));
      written.resize(writes.size(), i);
    }
  }
  const auto replies = sides.try_write(writes);
  if (!replies) {
    return std::unexpected(replies.error());
  }
  for (std::size_t i = 0; i < writes.size(); ++i) {
    if (const auto& reply = (*replies)[i]; !reply) {
      if (!has_parts((*sources)[written[i]].type)) {
        return std::unexpected(error_of_command(writes[i], reply.error()));
      }
      in_parts.push_back(written[i]);  // the dump may exceed --max-value of the target
    }
  }
  for (const std::size_t i : in_parts) {
    if (auto copied = copy_in_parts(sides, keys[i], (*sources)[i], (*targets)[i], mode); !copied) {
      return copied;
    }
  }
  return {};
}

}  // namespace

Result<void> copy_changes(const CopySides& sides, std::span<const KeyChange> changes,
                          std::set<std::string>& unsettled) {
  std::vector<RedisCommand> commands;
  for (const KeyChange& change : changes) {
    std::vector<RedisCommand> writes = writes_for(change);
    if (writes.empty()) {
      unsettled.insert(change.key);
    }
    std::ranges::move(writes, std::back_inserter(commands));
  }
  const auto replies = sides.try_write(commands);
  if (!replies && is_about_key(replies.error())) {
    std::ranges::transform(changes, std::inserter(unsettled, unsettled.end()), &KeyChange::key);
    return {};
  }
  if (!replies) {
    return std::unexpected(replies.error());
  }
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (!(*replies)[i]) {  // another type, or an entry that is not the last one
      unsettled.insert(commands[i][1]);
    }
  }
  return {};
}

Result<RefusedKeys> copy_keys(const CopySides& sides, const std::set<std::string>& keys,
                              CopyMode mode) {
  const std::vector<std::string> all(keys.begin(), keys.end());
  RefusedKeys refused;
  std::size_t step = 64;
  for (std::span<const std::string> rest = all; !rest.empty();) {
    const auto some = rest.first(std::min(step, rest.size()));
    const auto copied = copy_some(sides, some, mode);
    if (!copied && !is_about_key(copied.error())) {
      return std::unexpected(copied.error());
    }
    if (!copied && some.size() > 1) {
      step = 1;
      continue;
    }
    if (!copied) {
      refused.emplace(some.front(), copied.error().message);
    }
    rest = rest.subspan(some.size());
  }
  return refused;
}

}  // namespace starling::cli
