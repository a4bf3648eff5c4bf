#include "client/kvctl/migrate/export/exported_ids.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "client/kvctl/redis/stream_ids.h"
#include "common/try.h"
#include "crdt/types/stream_copy.h"

namespace starling::cli {
namespace {

StreamId id_in(const std::string& text) { return parse_stream_id(text).value_or(StreamId()); }

// The reply of CRDT.COPYIDS.
struct StreamCopy {
  std::uint64_t entries = 0;
  CopiedIds ids;
  std::map<std::string, std::string> positions;  // by group
};

migration::RedisResult<StreamCopy> ask_copy(migration::RedisConnection& node,
                                            const std::string& key) {
  auto reply = TRY(node.call({"CRDT.COPYIDS", key}));
  reply.parts.resize(3);
  StreamCopy copy;
  copy.entries = static_cast<std::uint64_t>(reply.parts[0].integer);
  const auto& moves = reply.parts[1].parts;
  for (std::size_t i = 0; i + 1 < moves.size(); i += 2) {
    copy.ids.add(id_in(moves[i].text), static_cast<std::size_t>(moves[i + 1].integer));
  }
  const auto& groups = reply.parts[2].parts;
  for (std::size_t i = 0; i + 1 < groups.size(); i += 2) {
    copy.positions[groups[i].text] = groups[i + 1].text;
  }
  return copy;
}

}  // namespace

migration::RedisResult<void> use_exported_ids(migration::RedisConnection& node,
                                              const std::string& key,
                                              std::vector<std::vector<std::string>>& commands) {
  const StreamCopy copy = TRY(ask_copy(node, key));
  for (std::vector<std::string>& words : std::exchange(commands, {})) {
    if (words[0] == "XCLAIM") {  // XCLAIM key group consumer 0 ID …
      for (const StreamId& id : copy.ids.pending(id_in(words[5]))) {
        commands.push_back(words);
        commands.back()[5] = stream_id_text(id);
      }
      continue;
    }
    if (words[0] == "XSETID") {  // XSETID key ID ENTRIESADDED count …
      words[2] = stream_id_text(copy.ids.position(id_in(words[2])));
      if (words.size() > 4) {
        words[4] = std::to_string(std::max(migration::leading_number(words[4]), copy.entries));
      }
    } else if (words[1] == "CREATE" && copy.positions.contains(words[3])) {
      words[4] = copy.positions.at(words[3]);  // XGROUP CREATE key group ID …
    }
    commands.push_back(std::move(words));
  }
  return {};
}

}  // namespace starling::cli
