#include "client/kvctl/feed/mirror/named_parts.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "common/try.h"

namespace starling::cli {
namespace {

using PartKind = KeyChange::Kind;
using PartNames = std::span<const KeyChange>;

bool is_member_or_field(const KeyChange& name) {
  return (name.kind == PartKind::put || name.kind == PartKind::remove) && name.type != "stream";
}

// One command reads neighbours that are members or fields of the same key.
PartNames first_group(PartNames names) {
  const KeyChange& first = names.front();
  const auto end = std::find_if_not(names.begin() + 1, names.end(), [&](const KeyChange& name) {
    return is_member_or_field(first) && is_member_or_field(name) && name.key == first.key &&
           name.type == first.type;
  });
  return {names.begin(), end};
}

std::vector<RedisCommand> reads_of(PartNames group) {
  const KeyChange& first = group.front();
  const auto with_elements = [&](RedisCommand command) {
    std::ranges::transform(group, std::back_inserter(command), &KeyChange::element);
    return command;
  };
  if (first.is_ttl()) {
    return {RedisCommand{"PEXPIRETIME", first.key}};
  }
  if (first.kind == PartKind::set || first.kind == PartKind::del) {
    return {RedisCommand{"GET", first.key}, RedisCommand{"PEXPIRETIME", first.key}};
  }
  if (first.type == "stream") {
    return {RedisCommand{"XRANGE", first.key, first.element, first.element, "COUNT", "1"}};
  }
  if (first.type == "hash") {
    return {with_elements({"HMGET", first.key}),
            with_elements({"HPEXPIRETIME", first.key, "FIELDS", std::to_string(group.size())})};
  }
  return {with_elements({first.type == "set" ? "SMISMEMBER" : "ZMSCORE", first.key})};
}

KeyChange absent_element(const KeyChange& name) {
  return {.kind = PartKind::remove, .key = name.key, .type = name.type, .element = name.element};
}

void append_elements(const MirrorSide& side, PartNames group,
                     std::vector<starling::RedisReply> values,
                     std::vector<starling::RedisReply> expiries, std::vector<KeyChange>& parts) {
  values.resize(group.size());
  expiries.resize(group.size());
  for (std::size_t i = 0; i < group.size(); ++i) {
    KeyChange& part = parts.emplace_back(absent_element(group[i]));
    if (!values[i].is_nil() && values[i].number() != 0) {
      part.kind = PartKind::put;
      part.value = values[i].text().value_or("");
      part.expires_at_ms = side.expiry_of(expiries[i].number());
    }
  }
}

void append_parts(const MirrorSide& side, PartNames group,
                  std::span<const Result<starling::RedisReply>> replies,
                  std::vector<KeyChange>& parts) {
  constexpr std::int64_t key_is_missing = -2;
  const KeyChange& first = group.front();
  if (!replies.front() || !replies.back() ||
      (first.is_ttl() && replies.front()->number() == key_is_missing)) {
    parts.insert(parts.end(), group.size(), {.kind = PartKind::read, .key = first.key});
    return;
  }
  const starling::RedisReply& value = *replies.front();
  if (first.is_ttl()) {
    parts.push_back(ttl_change(first.key, side.expiry_of(value.number())));
  } else if (is_member_or_field(first)) {
    append_elements(side, group, value.list(),
                    replies.size() > 1 ? replies.back()->list() : decltype(value.list())(), parts);
  } else if (first.type == "stream") {
    const std::vector<starling::RedisReply> entries = value.list();
    parts.push_back(entries.empty() ? absent_element(first) : entry_change(first.key, entries[0]));
  } else if (value.is_nil()) {
    parts.push_back({.kind = PartKind::del, .key = first.key});
  } else {
    parts.push_back({.key = first.key,
                     .value = value.text().value_or(""),
                     .expires_at_ms = side.expiry_of(replies.back()->number())});
  }
}

// XADD takes no ID below the last one, but the native command does. A native write is read back
// through the watch, so that the watch's cursor includes it.
Result<void> add_entries(CopySides& sides, PartNames entries) {
  std::vector<RedisCommand> adds;
  for (const KeyChange& entry : entries) {
    sides.add_write(entry, adds);
  }
  const auto replies = TRY(sides.try_write(adds));
  std::vector<Command> puts;
  std::vector<RedisCommand> reads;
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < adds.size(); ++i) {
    if (const RedisCommand& add = adds[i]; !replies[i]) {
      puts.push_back(
          {CommandCode::stream_put, sides.target.db(), add[1], {add.begin() + 2, add.end()}});
      reads.push_back({"XRANGE", add[1], add[2], add[2]});
      std::ranges::for_each(add, [&](const std::string& word) { bytes += word.size(); });
    }
  }
  for (std::size_t from = 0, to = 0; from < puts.size(); from = to) {  // a request has one slot
    for (to = from; to < puts.size() && puts[to].key == puts[from].key;) {
      ++to;
    }
    const auto of_key = std::span(puts).subspan(from, to - from);
    TRY(sides.target.client().execute({of_key.begin(), of_key.end()},
                                      sides.target.native_call(bytes)));
  }
  const auto found = TRY(sides.target.read(reads));
  const bool has_all = std::ranges::none_of(
      found, [](const starling::RedisReply& range) { return range.list().empty(); });
  return has_all ? Result<void>() : std::unexpected(gone_after_write(reads.front()));
}

bool is_same_part(const KeyChange& one, const KeyChange& other) {
  return one.kind == other.kind && one.value == other.value && one.fields == other.fields &&
         is_same_expiry(one.expires_at_ms, other.expires_at_ms);
}

}  // namespace

Result<std::vector<KeyChange>> read_parts(MirrorSide& side, std::span<const KeyChange> names) {
  std::vector<std::pair<PartNames, std::size_t>> groups;  // with the number of their commands
  std::vector<RedisCommand> commands;
  for (PartNames rest = names; !rest.empty(); rest = rest.subspan(groups.back().first.size())) {
    const PartNames group = first_group(rest);
    std::vector<RedisCommand> reads = reads_of(group);
    groups.emplace_back(group, reads.size());
    std::ranges::move(reads, std::back_inserter(commands));
  }
  const auto replies = TRY(side.run(commands));
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (const auto& reply = replies[i]; !reply && reply.error().code != ErrorCode::wrong_type) {
      return std::unexpected(error_of_command(commands[i], reply.error()));
    }
  }
  std::vector<KeyChange> parts;
  std::span<const Result<starling::RedisReply>> unread = replies;
  for (const auto& [group, count] : groups) {
    append_parts(side, group, unread.first(count), parts);
    unread = unread.subspan(count);
  }
  return parts;
}

Result<void> write_differences(CopySides& sides, std::span<const KeyChange> wanted,
                               std::span<const KeyChange> present) {
  std::vector<KeyChange> writes;
  std::vector<KeyChange> entries;
  for (std::size_t i = 0; i < wanted.size(); ++i) {
    const bool is_absent = present[i].kind == PartKind::remove || present[i].kind == PartKind::del;
    if (is_same_part(wanted[i], present[i]) || (sides.mode == CopyMode::complete && !is_absent)) {
      continue;
    }
    (is_stream_entry(wanted[i]) ? entries : writes).push_back(wanted[i]);
    if (is_stream_entry(wanted[i]) && !is_absent) {
      writes.push_back(absent_element(wanted[i]));
    }
  }
  TRY(sides.write_changes(writes));
  return add_entries(sides, entries);
}

KeyChange entry_change(const std::string& key, const starling::RedisReply& entry) {
  std::vector<starling::RedisReply> parts = entry.list();
  parts.resize(2);
  return {.kind = PartKind::put,
          .key = key,
          .type = "stream",
          .element = parts[0].text().value_or(""),
          .fields = reply_texts(parts[1])};
}

std::vector<std::string> reply_texts(const starling::RedisReply& reply) {
  return convert_reply<std::vector<std::string>>(reply).value_or(std::vector<std::string>());
}

Error gone_after_write(const RedisCommand& read) {
  return error_of_command(read, {ErrorCode::behind, "a value is gone after its write"});
}

}  // namespace starling::cli
