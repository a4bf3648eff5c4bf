#include "client/kvctl/feed/mirror/key_parts.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <iterator>
#include <map>
#include <span>
#include <utility>

#include "client/kvctl/base/document_parts.h"
#include "client/kvctl/feed/mirror/named_parts.h"
#include "common/try.h"

namespace starling::cli {
namespace {

using Texts = std::vector<std::string>;

struct KeyCopy {
  CopySides& sides;
  const std::string& key;
  const std::string& type;
  std::size_t bytes;
  bool& keeps_own_value;

  [[nodiscard]] bool equalizes() const { return sides.mode == CopyMode::equalize; }
};

// The replies of the source and of the target.
Result<std::array<starling::RedisReply, 2>> read_both(const CopySides& sides,
                                                      const RedisCommand& command) {
  auto source = TRY(sides.source.read({command}));
  auto target = TRY(sides.target.read({command}));
  return std::array{std::move(source.front()), std::move(target.front())};
}

// `copy_page` handles up to so many parts, and returns true if no others follow. A page that fails
// on the link, or exceeds the limit of a reply, is repeated with fewer parts.
Result<void> copy_pages(const KeyCopy& copy,
                        const std::function<Result<bool>(std::size_t)>& copy_page) {
  MirrorLink& link = copy.sides.link;
  // A key beyond one step may consist of a few huge parts.
  for (PageSize size(copy.bytes > link.step_bytes() ? link.step_bytes() : 1);;) {
    const std::size_t count = size.items(link);
    const std::uint64_t bytes_before = link.total_bytes();
    const Result<bool> is_last = copy_page(count);
    if (is_last && *is_last) {
      return {};
    }
    if (is_last) {
      size.note_page(count, link.total_bytes() - bytes_before);
      link.note_success();
    } else if (is_about_key(is_last.error()) ? count > 1 : link.may_retry(is_last.error())) {
      size.shrink();
    } else {
      return std::unexpected(is_last.error());
    }
  }
}

// ---------------------------------------------------------------- hashes, sets and sorted sets

// Moves `cursor` on, and returns the names of a page.
Result<std::vector<KeyChange>> scan_names(const KeyCopy& copy, MirrorSide& side,
                                          std::string& cursor, std::size_t count) {
  RedisCommand scan{copy.type == "hash"  ? "HSCAN"
                    : copy.type == "set" ? "SSCAN"
                                         : "ZSCAN",
                    copy.key, cursor, "COUNT", std::to_string(count)};
  if (copy.type == "hash") {
    scan.emplace_back("NOVALUES");
  }
  const auto replies = TRY(side.read({scan}));
  std::vector<starling::RedisReply> page = replies.front().list();
  page.resize(2);
  cursor = page[0].text().value_or("0");
  Texts words = reply_texts(page[1]);
  std::vector<KeyChange> names;
  for (std::size_t i = 0; i < words.size(); i += copy.type == "zset" ? 2 : 1) {
    names.push_back({KeyChange::Kind::put, copy.key, copy.type, std::move(words[i])});
  }
  return names;
}

// If the key gets another type meanwhile, a feed names it again.
Result<void> copy_named_elements(CopySides& sides, std::span<const KeyChange> names) {
  const auto source = TRY(read_parts(sides.source, names));
  const auto target = TRY(read_parts(sides.target, names));
  if (std::ranges::any_of(source, is_whole_read) || std::ranges::any_of(target, is_whole_read)) {
    return {};
  }
  return write_differences(sides, source, target);
}

// Compares the elements whose names this side has.
Result<void> copy_elements_of(const KeyCopy& copy, MirrorSide& side) {
  std::string cursor = "0";
  std::vector<KeyChange> names;  // a scan may return more than it was asked for
  return copy_pages(copy, [&](std::size_t count) -> Result<bool> {
    if (names.empty()) {
      auto page = TRY(scan_names(copy, side, cursor, count));
      names = std::move(page);
    }
    const auto some = std::span(names).last(std::min(count, names.size()));
    TRY(copy_named_elements(copy.sides, some));
    names.resize(names.size() - some.size());
    return names.empty() && cursor == "0";
  });
}

// The elements of the target come first: a new key has none, so its copy reads each element once.
Result<void> copy_elements(const KeyCopy& copy) {
  TRY(copy.equalizes() ? copy_elements_of(copy, copy.sides.target) : Result<void>());
  return copy_elements_of(copy, copy.sides.source);
}

// ---------------------------------------------------------------- lists

// Keeps the common beginning. A push that runs twice is a difference in the next page.
Result<void> copy_list(const KeyCopy& copy) {
  std::size_t from = 0;
  bool may_trim = copy.equalizes();
  return copy_pages(copy, [&](std::size_t count) -> Result<bool> {
    const auto pages = TRY(read_both(
        copy.sides, {"LRANGE", copy.key, std::to_string(from), std::to_string(from + count - 1)}));
    const Texts source = reply_texts(pages[0]);
    const Texts target = reply_texts(pages[1]);
    const auto [missing, wrong] = std::ranges::mismatch(source, target);
    std::vector<RedisCommand> writes;
    if (wrong != target.end()) {
      if (!may_trim) {
        copy.keeps_own_value = true;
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
    TRY(copy.sides.write(writes));
    from += source.size();
    return source.empty();
  });
}

// ---------------------------------------------------------------- streams

using EntryId = std::pair<std::uint64_t, std::uint64_t>;
using EntryPage = std::map<EntryId, KeyChange>;

// Of several entries with one ID, a copy has the first.
EntryPage entries_of(const std::string& key, const starling::RedisReply& range) {
  EntryPage page;
  for (const starling::RedisReply& reply : range.list()) {
    KeyChange entry = entry_change(key, reply);
    const char* const end = entry.element.data() + entry.element.size();
    EntryId id;
    const char* const dash = std::from_chars(entry.element.data(), end, id.first).ptr;
    std::from_chars(dash == end ? end : dash + 1, end, id.second);
    page.emplace(id, std::move(entry));
  }
  return page;
}

// The entries up to `end`, and a `remove` for each that only `other` has.
std::vector<KeyChange> aligned_entries(EntryPage page, const EntryPage& other, const EntryId& end) {
  for (const auto& [id, entry] : other) {
    page.try_emplace(id, KeyChange{KeyChange::Kind::remove, entry.key, entry.type, entry.element});
  }
  std::vector<KeyChange> entries;
  for (auto at = page.begin(); at != page.end() && at->first <= end; ++at) {
    entries.push_back(std::move(at->second));
  }
  return entries;
}

Result<void> copy_stream(const KeyCopy& copy) {
  constexpr EntryId last_id{UINT64_MAX, UINT64_MAX};
  std::string from = "-";
  return copy_pages(copy, [&](std::size_t count) -> Result<bool> {
    const auto pages =
        TRY(read_both(copy.sides, {"XRANGE", copy.key, from, "+", "COUNT", std::to_string(count)}));
    const EntryPage source = entries_of(copy.key, pages[0]);
    const EntryPage target = entries_of(copy.key, pages[1]);
    const auto end_of = [&](const starling::RedisReply& range, const EntryPage& page) {
      return range.list().size() < count ? last_id : page.rbegin()->first;
    };
    const EntryId end = std::min(end_of(pages[0], source), end_of(pages[1], target));
    TRY(write_differences(copy.sides, aligned_entries(source, target, end),
                          aligned_entries(target, source, end)));
    from = "(" + std::to_string(end.first) + "-" + std::to_string(end.second);
    return end == last_id;
  });
}

// ---------------------------------------------------------------- types that are read whole

Result<void> copy_remove_wins_set(const KeyCopy& copy) {
  const auto members = TRY(read_both(copy.sides, {"CRDT.RWMEMBERS", copy.key}));
  const Texts source = reply_texts(members[0]);
  const Texts target = reply_texts(members[1]);
  const auto write_each = [&](const char* command, const Texts& of, const Texts& unless_in) {
    Texts left;
    std::ranges::set_difference(of, unless_in, std::back_inserter(left));  // both come sorted
    return copy_pages(copy, [&](std::size_t count) -> Result<bool> {
      std::vector<RedisCommand> writes;
      for (const std::string& member : std::span(left).last(std::min(count, left.size()))) {
        writes.push_back({command, copy.key, member});
      }
      TRY(copy.sides.write(writes));
      left.resize(left.size() - writes.size());
      return left.empty();
    });
  };
  TRY(copy.equalizes() ? write_each("CRDT.RWREM", target, source) : Result<void>());
  return write_each("CRDT.RWADD", source, target);
}

// A document that the target cannot read within its --command-memory is compared by the node.
Result<bool> target_holds(const KeyCopy& copy, const std::string& document) {
  MirrorSide& target = copy.sides.target;
  const auto present = target.read({{"JSON.GET", copy.key}});
  if (present) {
    return present->front().text() == document;
  }
  return is_about_key(present.error())
             ? holds_document(target.client(), target.db(), copy.key, document,
                              target.native_call(document.size()))
             : std::unexpected(present.error());
}

// Only native commands take a document that has grown beyond --max-value.
Result<void> copy_document(const KeyCopy& copy) {
  MirrorSide& target = copy.sides.target;
  const auto read = TRY(copy.sides.source.read({{"JSON.GET", copy.key}}));
  const auto exists = TRY(target.read({{"EXISTS", copy.key}}));
  const auto source = read.front().text();
  if (!source) {
    return {};
  }
  if (!copy.equalizes() && exists.front().number() != 0) {
    const bool is_unfinished = TRY(is_unfinished_document(target.client(), target.db(), copy.key));
    if (!is_unfinished) {
      const bool is_equal = TRY(target_holds(copy, *source));
      copy.keeps_own_value = !is_equal;
      return {};
    }
  }
  const bool was_equal = TRY(target_holds(copy, *source));
  if (was_equal) {
    return {};
  }
  TRY(copy.sides.before_write());
  copy.sides.written_keys.insert(copy.key);
  TRY(start_in_parts(target.client(), {{CommandCode::json_set, target.db(), copy.key, {*source}}},
                     target.native_call(source->size()))
          .get());
  const bool is_equal = TRY(target_holds(copy, *source));
  return is_equal ? Result<void>() : std::unexpected(gone_after_write({"JSON.GET", copy.key}));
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

Result<bool> copy_parts(CopySides& sides, const std::string& key, const std::string& type,
                        std::size_t bytes) {
  const PartCopier copier = part_copier(type);
  bool keeps_own_value = false;
  TRY(copier({sides, key, type, bytes, keeps_own_value}));
  return !keeps_own_value;
}

}  // namespace starling::cli
