#include "client/kvctl/feed/key_parts.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <map>
#include <span>
#include <utility>

#include "client/kvctl/base/document_parts.h"
#include "client/kvctl/feed/echoes.h"

namespace starling::cli {
namespace {

using Texts = std::vector<std::string>;

struct KeyCopy {
  const CopySides& sides;
  const std::string& key;
  const std::string& type;
  CopyMode mode;
};

Texts reply_texts(const starling::RedisReply& reply) {
  return convert_reply<Texts>(reply).value_or(Texts());
}

// The replies of the source and of the target.
Result<std::array<starling::RedisReply, 2>> read_both(const CopySides& sides,
                                                      const RedisCommand& command) {
  auto source = read_replies(sides.source, {command});
  auto target = source ? read_replies(sides.target, {command}) : source;
  if (!target) {
    return std::unexpected(target.error());
  }
  return std::array{std::move(source->front()), std::move(target->front())};
}

// `copy_page` handles up to so many parts, and returns true if no others follow. A page of large
// parts may exceed the limit of a reply, and is then repeated with fewer.
Result<void> copy_pages(const std::function<Result<bool>(std::size_t)>& copy_page) {
  for (std::size_t count = 256;;) {
    const Result<bool> is_last = copy_page(count);
    if (is_last && *is_last) {
      return {};
    }
    if (!is_last) {
      if (count == 1 || !is_about_key(is_last.error())) {
        return std::unexpected(is_last.error());
      }
      count /= 16;
    }
  }
}

Error gone_after_write(const RedisCommand& read) {
  return error_of_command(read, {ErrorCode::behind, "a value is gone after its write"});
}

// No cursor covers a native write until a read through the watch has found it.
Result<void> write_native(const CopySides& sides, std::vector<Command> writes,
                          const std::vector<RedisCommand>& reads,
                          const std::function<bool(const starling::RedisReply&)>& shows_write) {
  const auto written = sides.target_client.execute(std::move(writes), {.retry_elsewhere = true});
  const auto found = written ? read_replies(sides.target, reads) : std::unexpected(written.error());
  if (!found) {
    return std::unexpected(found.error());
  }
  if (!std::ranges::all_of(*found, shows_write)) {
    return std::unexpected(gone_after_write(reads.front()));
  }
  return {};
}

// ---------------------------------------------------------------- hashes, sets and sorted sets

// Moves `cursor` on, and returns the names of a page.
Result<Texts> scan_names(const KeyCopy& copy, Watch& side, std::string& cursor, std::size_t count) {
  RedisCommand scan{copy.type == "hash"  ? "HSCAN"
                    : copy.type == "set" ? "SSCAN"
                                         : "ZSCAN",
                    copy.key, cursor, "COUNT", std::to_string(count)};
  if (copy.type == "hash") {
    scan.emplace_back("NOVALUES");
  }
  const auto replies = read_replies(side, {scan});
  if (!replies) {
    return std::unexpected(replies.error());
  }
  std::vector<starling::RedisReply> page = replies->front().list();
  page.resize(2);
  cursor = page[0].text().value_or("0");
  Texts words = reply_texts(page[1]);
  Texts names;
  for (std::size_t i = 0; i < words.size(); i += copy.type == "zset" ? 2 : 1) {
    names.push_back(std::move(words[i]));
  }
  return names;
}

// A `put` or a `remove` for each name.
Result<std::vector<KeyChange>> read_elements(const KeyCopy& copy, Watch& side,
                                             std::span<const std::string> names) {
  const bool is_hash = copy.type == "hash";
  const std::string lookup = is_hash ? "HGET" : copy.type == "set" ? "SISMEMBER" : "ZSCORE";
  std::vector<RedisCommand> reads;
  for (const std::string& name : names) {
    reads.push_back({lookup, copy.key, name});
    if (is_hash) {
      reads.push_back({"HPEXPIRETIME", copy.key, "FIELDS", "1", name});
    }
  }
  const auto replies = read_replies(side, reads);
  if (!replies) {
    return std::unexpected(replies.error());
  }
  std::vector<KeyChange> elements;
  auto reply = replies->begin();
  for (const std::string& name : names) {
    const starling::RedisReply& value = *reply++;
    const auto expiry = is_hash ? (reply++)->list() : std::vector<starling::RedisReply>();
    const bool exists = !value.is_nil() && value.number() != 0;
    const bool expires = exists && !expiry.empty() && expiry.front().number() > 0;
    elements.push_back({.kind = exists ? KeyChange::Kind::put : KeyChange::Kind::remove,
                        .key = copy.key,
                        .type = copy.type,
                        .element = name,
                        .value = value.text().value_or(""),
                        .expires_at_ms = expires ? expiry.front().number() : std::nullopt});
  }
  return elements;
}

Result<void> copy_named_elements(const KeyCopy& copy, std::span<const std::string> names) {
  const auto source = read_elements(copy, copy.sides.source, names);
  const auto target = source ? read_elements(copy, copy.sides.target, names) : source;
  if (!target) {
    return std::unexpected(target.error());
  }
  std::vector<RedisCommand> writes;
  for (std::size_t i = 0; i < names.size(); ++i) {
    const KeyChange& wanted = (*source)[i];
    const KeyChange& present = (*target)[i];
    const bool is_equal = wanted.kind == present.kind && wanted.value == present.value &&
                          is_same_expiry(wanted.expires_at_ms, present.expires_at_ms);
    if (!is_equal && (copy.mode == CopyMode::equalize || present.kind == KeyChange::Kind::remove)) {
      std::ranges::move(writes_for(wanted, copy.mode), std::back_inserter(writes));
    }
  }
  return copy.sides.write(writes);
}

// Compares the elements whose names this side has.
Result<void> copy_elements_of(const KeyCopy& copy, Watch& side) {
  std::string cursor = "0";
  Texts names;  // a scan may return more than it was asked for
  return copy_pages([&](std::size_t count) -> Result<bool> {
    if (names.empty()) {
      auto page = scan_names(copy, side, cursor, count);
      if (!page) {
        return std::unexpected(page.error());
      }
      names = std::move(*page);
    }
    const auto some = std::span(names).last(std::min(count, names.size()));
    if (const auto copied = copy_named_elements(copy, some); !copied) {
      return std::unexpected(copied.error());
    }
    names.resize(names.size() - some.size());
    return names.empty() && cursor == "0";
  });
}

Result<void> copy_elements(const KeyCopy& copy) {
  const auto copied = copy_elements_of(copy, copy.sides.source);
  return copied && copy.mode == CopyMode::equalize ? copy_elements_of(copy, copy.sides.target)
                                                   : copied;
}

// ---------------------------------------------------------------- lists

// Keeps the common beginning. A push that runs twice is a difference in the next page.
Result<void> copy_list(const KeyCopy& copy) {
  std::size_t from = 0;
  bool may_trim = copy.mode == CopyMode::equalize;
  return copy_pages([&](std::size_t count) -> Result<bool> {
    const auto pages = read_both(
        copy.sides, {"LRANGE", copy.key, std::to_string(from), std::to_string(from + count - 1)});
    if (!pages) {
      return std::unexpected(pages.error());
    }
    const Texts source = reply_texts((*pages)[0]);
    const Texts target = reply_texts((*pages)[1]);
    const auto [missing, wrong] = std::ranges::mismatch(source, target);
    std::vector<RedisCommand> writes;
    if (wrong != target.end()) {
      if (!may_trim) {
        return true;
      }
      const std::size_t kept = from + static_cast<std::size_t>(wrong - target.begin());
      writes.push_back(kept == 0 ? RedisCommand{"DEL", copy.key}
                                 : RedisCommand{"LTRIM", copy.key, "0", std::to_string(kept - 1)});
    }
    if (missing != source.end()) {
      RedisCommand& push = writes.emplace_back(RedisCommand{"RPUSH", copy.key});
      push.insert(push.end(), missing, source.end());
      may_trim = true;
    }
    if (const auto written = copy.sides.write(writes); !written) {
      return std::unexpected(written.error());
    }
    from += source.size();
    return source.empty();
  });
}

// ---------------------------------------------------------------- streams

using EntryId = std::pair<std::uint64_t, std::uint64_t>;
using EntryPage = std::map<EntryId, Texts>;

std::string entry_id_text(const EntryId& id) {
  return std::to_string(id.first) + "-" + std::to_string(id.second);
}

// Of several entries with one ID, a copy has the first.
EntryPage entries_of(const starling::RedisReply& range) {
  EntryPage page;
  for (const starling::RedisReply& entry : range.list()) {
    std::vector<starling::RedisReply> parts = entry.list();
    parts.resize(2);
    const std::string text = parts[0].text().value_or("");
    const char* const end = text.data() + text.size();
    EntryId id;
    const char* const dash = std::from_chars(text.data(), end, id.first).ptr;
    std::from_chars(dash == end ? end : dash + 1, end, id.second);
    page.emplace(id, reply_texts(parts[1]));
  }
  return page;
}

// XADD takes no ID below the last one, but the native command does.
Result<void> add_entries(const KeyCopy& copy, const EntryPage& entries) {
  std::vector<RedisCommand> adds;
  for (const auto& [id, fields] : entries) {
    RedisCommand& add = adds.emplace_back(RedisCommand{"XADD", copy.key, entry_id_text(id)});
    add.insert(add.end(), fields.begin(), fields.end());
  }
  const auto replies = copy.sides.try_write(adds);
  if (!replies) {
    return std::unexpected(replies.error());
  }
  std::vector<Command> puts;
  std::vector<RedisCommand> reads;
  for (std::size_t i = 0; i < adds.size(); ++i) {
    if (const RedisCommand& add = adds[i]; !(*replies)[i]) {
      puts.push_back(
          {CommandCode::stream_put, copy.sides.db, copy.key, {add.begin() + 2, add.end()}});
      reads.push_back({"XRANGE", copy.key, add[2], add[2]});
    }
  }
  return write_native(copy.sides, std::move(puts), reads,
                      [](const starling::RedisReply& found) { return !found.list().empty(); });
}

Result<void> copy_stream(const KeyCopy& copy) {
  constexpr EntryId last_id{UINT64_MAX, UINT64_MAX};
  std::string from = "-";
  return copy_pages([&](std::size_t count) -> Result<bool> {
    const auto pages =
        read_both(copy.sides, {"XRANGE", copy.key, from, "+", "COUNT", std::to_string(count)});
    if (!pages) {
      return std::unexpected(pages.error());
    }
    EntryPage source = entries_of((*pages)[0]);
    EntryPage target = entries_of((*pages)[1]);
    const auto end_of = [&](const starling::RedisReply& range, const EntryPage& page) {
      return range.list().size() < count ? last_id : page.rbegin()->first;
    };
    const EntryId end = std::min(end_of((*pages)[0], source), end_of((*pages)[1], target));
    source.erase(source.upper_bound(end), source.end());
    target.erase(target.upper_bound(end), target.end());
    std::vector<RedisCommand> removals;
    for (const auto& [id, fields] : target) {
      const auto own = source.find(id);
      if (copy.mode == CopyMode::equalize && (own == source.end() || own->second != fields)) {
        removals.push_back({"XDEL", copy.key, entry_id_text(id)});
      } else {
        source.erase(id);
      }
    }
    auto done = copy.sides.write(removals);
    done = done ? add_entries(copy, source) : done;
    if (!done) {
      return std::unexpected(done.error());
    }
    from = "(" + entry_id_text(end);
    return end == last_id;
  });
}

// ---------------------------------------------------------------- types that are read whole

Result<void> copy_remove_wins_set(const KeyCopy& copy) {
  const auto members = read_both(copy.sides, {"CRDT.RWMEMBERS", copy.key});
  if (!members) {
    return std::unexpected(members.error());
  }
  const Texts source = reply_texts((*members)[0]);
  const Texts target = reply_texts((*members)[1]);
  const auto write_each = [&](const char* command, const Texts& of, const Texts& unless_in) {
    Texts left;
    std::ranges::set_difference(of, unless_in, std::back_inserter(left));  // both come sorted
    return copy_pages([&](std::size_t count) -> Result<bool> {
      std::vector<RedisCommand> writes;
      for (const std::string& member : std::span(left).last(std::min(count, left.size()))) {
        writes.push_back({command, copy.key, member});
      }
      if (const auto written = copy.sides.write(writes); !written) {
        return std::unexpected(written.error());
      }
      left.resize(left.size() - writes.size());
      return left.empty();
    });
  };
  const auto removed =
      copy.mode == CopyMode::equalize ? write_each("CRDT.RWREM", target, source) : Result<void>();
  return removed ? write_each("CRDT.RWADD", source, target) : removed;
}

// A document that the target cannot read within its --command-memory is compared by the node.
Result<bool> target_holds(const KeyCopy& copy, const std::string& document) {
  const auto present = read_replies(copy.sides.target, {{"JSON.GET", copy.key}});
  if (present) {
    return present->front().text() == document;
  }
  return is_about_key(present.error())
             ? holds_document(copy.sides.target_client, copy.sides.db, copy.key, document)
             : std::unexpected(present.error());
}

// Only native commands take a document that has grown beyond --max-value.
Result<void> copy_document(const KeyCopy& copy) {
  const auto read = read_replies(copy.sides.source, {{"JSON.GET", copy.key}});
  const auto exists = read ? read_replies(copy.sides.target, {{"EXISTS", copy.key}}) : read;
  if (!exists) {
    return std::unexpected(exists.error());
  }
  const auto source = read->front().text();
  if (!source) {
    return {};
  }
  if (copy.mode == CopyMode::complete && exists->front().number() != 0) {
    const auto is_unfinished =
        is_unfinished_document(copy.sides.target_client, copy.sides.db, copy.key);
    if (!is_unfinished || !*is_unfinished) {
      return is_unfinished ? Result<void>() : std::unexpected(is_unfinished.error());
    }
  }
  auto is_equal = target_holds(copy, *source);
  if (is_equal && !*is_equal) {
    if (auto allowed = copy.sides.before_write(); !allowed) {
      return allowed;
    }
    const auto written =
        start_in_parts(copy.sides.target_client,
                       {{CommandCode::json_set, copy.sides.db, copy.key, {*source}}},
                       {.retry_elsewhere = true})
            .get();
    is_equal = written ? target_holds(copy, *source) : std::unexpected(written.error());
  }
  if (!is_equal) {
    return std::unexpected(is_equal.error());
  }
  return *is_equal ? Result<void>() : std::unexpected(gone_after_write({"JSON.GET", copy.key}));
}

using PartCopier = Result<void> (*)(const KeyCopy&);

PartCopier part_copier(std::string_view type) {
  constexpr std::pair<std::string_view, PartCopier> copiers[] = {
      {"hash", copy_elements},     {"set", copy_elements},  {"zset", copy_elements},
      {"list", copy_list},         {"stream", copy_stream}, {"rwset", copy_remove_wins_set},
      {"ReJSON-RL", copy_document}};
  const auto* const found =
      std::ranges::find(copiers, type, &std::pair<std::string_view, PartCopier>::first);
  return found != std::end(copiers) ? found->second : nullptr;
}

}  // namespace

bool has_parts(std::string_view type) { return part_copier(type) != nullptr; }

Result<void> copy_parts(const CopySides& sides, const std::string& key, const std::string& type,
                        CopyMode mode) {
  const PartCopier copier = part_copier(type);
  return copier != nullptr ? copier({sides, key, type, mode}) : Result<void>();
}

}  // namespace starling::cli
