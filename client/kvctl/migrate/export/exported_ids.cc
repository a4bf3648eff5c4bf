#include "client/kvctl/migrate/export/exported_ids.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

#include "client/kvctl/redis/stream_ids.h"
#include "common/try.h"
#include "crdt/types/stream_copy.h"

namespace starling::cli {
namespace {

StreamId id_in(const std::string& text) { return parse_stream_id(text).value_or(StreamId()); }

struct ExportedEntries {
  CopiedIds ids;
  std::uint64_t count = 0;
};

// A page may end between two entries of one ID, so the next page begins with that ID again.
migration::RedisResult<ExportedEntries> read_entries(migration::RedisConnection& node,
                                                     const std::string& key) {
  constexpr std::size_t page_entries = 100;
  ExportedEntries entries;
  for (std::string from = "-"; !from.empty();) {
    const auto page =
        TRY(node.call({"XRANGE", key, from, "+", "COUNT", std::to_string(page_entries)}));
    std::vector<StreamId> read;
    for (const migration::RedisReply& entry : page.parts) {
      read.push_back(entry.parts.empty() ? StreamId() : id_in(entry.parts.front().text));
    }
    from.clear();
    if (read.size() >= page_entries && read.front() != read.back()) {
      from = stream_id_text(read.back());
      read.erase(std::ranges::lower_bound(read, read.back()), read.end());
    }
    entries.count += read.size();
    for (auto first = read.begin(); first != read.end();) {
      const auto end = std::upper_bound(first, read.end(), *first);
      entries.ids.add(*first, static_cast<std::size_t>(end - first));
      first = end;
    }
  }
  return entries;
}

}  // namespace

migration::RedisResult<std::vector<std::vector<std::string>>> with_exported_ids(
    migration::RedisConnection& node, const std::string& key,
    std::vector<std::vector<std::string>> commands) {
  if (std::ranges::none_of(commands, [](const auto& words) { return words[0] == "XGROUP"; })) {
    return commands;
  }
  const auto [ids, count] = TRY(read_entries(node, key));
  std::vector<std::vector<std::string>> mapped;
  for (std::vector<std::string>& words : commands) {
    if (words[0] == "XCLAIM") {  // XCLAIM key group consumer 0 ID …
      for (const StreamId& id : ids.pending(id_in(words[5]))) {
        mapped.push_back(words);
        mapped.back()[5] = stream_id_text(id);
      }
      continue;
    }
    if (words[0] == "XSETID") {  // XSETID key ID ENTRIESADDED count …
      words[2] = stream_id_text(ids.position(id_in(words[2])));
      if (words.size() > 4) {
        words[4] = std::to_string(std::max(migration::leading_number(words[4]), count));
      }
    } else if (words[1] == "CREATE") {  // XGROUP CREATE key group ID …
      words[4] = stream_id_text(ids.position(id_in(words[4])));
    }
    mapped.push_back(std::move(words));
  }
  return mapped;
}

}  // namespace starling::cli
