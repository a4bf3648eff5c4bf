#include "client/kvctl/feed/mirror/change_copier.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "client/kvctl/feed/mirror/named_parts.h"
#include "common/try.h"

namespace starling::cli {
namespace {

void leave_whole_keys(std::vector<KeyChange>& changes, std::set<std::string>& whole_keys) {
  for (const KeyChange& change : changes) {
    if (is_whole_read(change)) {
      whole_keys.insert(change.key);
    }
  }
  std::erase_if(changes, [&](const KeyChange& change) { return whole_keys.contains(change.key); });
}

// A comparison of whole keys finds the one that exceeds a limit, or has another type.
Result<void> fall_back_to_keys(const Error& error, const std::vector<KeyChange>& changes,
                               std::set<std::string>& whole_keys) {
  if (!is_about_key(error) && error.code != ErrorCode::wrong_type) {
    return std::unexpected(error);
  }
  std::ranges::transform(changes, std::inserter(whole_keys, whole_keys.end()), &KeyChange::key);
  return {};
}

// The changes may be only a part of a key that the target lacked: it has expired there, and a
// concurrent PERSIST has brought it back at the source. The number of its elements tells.
Result<void> check_new_keys(MirrorSide& source, const std::set<std::string>& new_keys,
                            const std::vector<KeyChange>& changes,
                            std::set<std::string>& whole_keys) {
  std::map<std::string, std::int64_t> elements;
  std::vector<RedisCommand> counts;
  for (const KeyChange& change : changes) {
    if (change.kind == KeyChange::Kind::put && new_keys.contains(change.key) &&
        ++elements[change.key] == 1) {
      counts.push_back({change.type == "hash"   ? "HLEN"
                        : change.type == "set"  ? "SCARD"
                        : change.type == "zset" ? "ZCARD"
                                                : "XLEN",
                        change.key});
    }
  }
  const auto replies = TRY(source.run(counts));
  std::set<std::string> partial = new_keys;
  for (std::size_t i = 0; i < counts.size(); ++i) {
    if (const auto& count = replies[i]; count && count->number() == elements[counts[i][1]]) {
      partial.erase(counts[i][1]);
    }
  }
  whole_keys.merge(partial);
  return {};
}

}  // namespace

Result<void> copy_changes(CopySides& sides, std::vector<KeyChange> of_source,
                          std::set<std::string>& whole_keys) {
  leave_whole_keys(of_source, whole_keys);
  std::vector<RedisCommand> commands;
  std::vector<const KeyChange*> causes;  // of each command; null for a probe
  std::set<std::string_view> probed;
  for (const KeyChange& change : of_source) {
    if ((change.kind == KeyChange::Kind::put || change.is_ttl()) &&
        probed.insert(change.key).second) {
      commands.push_back({"EXISTS", change.key});
      causes.push_back(nullptr);
    }
    sides.add_write(change, commands);
    causes.resize(commands.size(), &change);
  }
  const auto replies = sides.try_write(commands);
  if (!replies) {
    return fall_back_to_keys(replies.error(), of_source, whole_keys);
  }
  std::set<std::string> new_keys;
  std::vector<KeyChange> entries;  // the target has them already, or has later ones
  for (std::size_t i = 0; i < commands.size(); ++i) {
    const auto& reply = (*replies)[i];
    if (!reply && causes[i] != nullptr && is_stream_entry(*causes[i])) {
      entries.push_back(*causes[i]);
    } else if (!reply) {
      whole_keys.insert(commands[i][1]);
    } else if (causes[i] == nullptr && reply->number() == 0) {
      new_keys.insert(commands[i][1]);
    }
  }
  TRY(check_new_keys(sides.source, new_keys, of_source, whole_keys));
  return compare_changes(sides, sides.source, std::move(entries), whole_keys);
}

Result<void> compare_changes(CopySides& sides, const MirrorSide& told_by,
                             std::vector<KeyChange> changes, std::set<std::string>& whole_keys) {
  const bool is_of_source = &told_by == &sides.source;
  leave_whole_keys(changes, whole_keys);
  auto others = read_parts(is_of_source ? sides.target : sides.source, changes);
  if (!others) {
    return fall_back_to_keys(others.error(), changes, whole_keys);
  }
  leave_whole_keys(*others, whole_keys);
  leave_whole_keys(changes, whole_keys);
  const auto written = is_of_source ? write_differences(sides, changes, *others)
                                    : write_differences(sides, *others, changes);
  return written ? written : fall_back_to_keys(written.error(), changes, whole_keys);
}

}  // namespace starling::cli
