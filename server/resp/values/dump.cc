#include "server/resp/values/dump.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <span>
#include <utility>

#include "crdt/entry.h"
#include "crdt/types/stream.h"
#include "crdt/varint.h"
#include "server/resp/values/redis_dump.h"

namespace starling::resp {
namespace {

constexpr std::size_t checksum_bytes = 8;
constexpr std::size_t dumped_id_bytes = 16;
constexpr std::uint8_t hash_with_deadlines = 10;  // the type in the dump

std::uint64_t checksum(std::string_view bytes) { return roll_hash(0, bytes); }

// The number of parts that each element has in a dump; 0 if the type cannot be dumped.
std::size_t parts_of_element(ObjectType type) {
  switch (type) {
    case ObjectType::string:
    case ObjectType::flag:
    case ObjectType::dw_flag:
    case ObjectType::mv_register:
    case ObjectType::json:
    case ObjectType::list:
    case ObjectType::set:
    case ObjectType::rw_set:
      return 1;
    case ObjectType::hash:
    case ObjectType::sorted_set:
    case ObjectType::stream:  // the state under an empty ID, then the entries
      return 2;
    case ObjectType::hyperloglog:  // dumped as the string that it is in Redis
    case ObjectType::bitmap:
    case ObjectType::none:
      break;
  }
  return 0;
}

// False if an element comes twice. Many elements usually come in the order of their hashes.
bool are_unique(const Dumped& dumped, std::size_t step) {
  std::vector<std::pair<std::uint32_t, std::string_view>> names;
  names.reserve(dumped.parts.size() / step);
  for (std::size_t i = 0; i < dumped.parts.size(); i += step) {
    names.emplace_back(hash_key(dumped.parts[i]), dumped.parts[i]);
  }
  if (!std::ranges::is_sorted(names)) {
    std::ranges::sort(names);
  }
  return std::ranges::adjacent_find(names) == names.end();
}

// A pair of empty parts stands between the entries of a stream and its groups.
std::size_t end_of_entries(std::span<const std::string_view> parts) {
  std::size_t end = 2;
  while (end < parts.size() && !parts[end].empty()) {
    end += 2;
  }
  return end;
}

bool are_groups(std::span<const std::string_view> parts) {
  if (parts.size() < 4 || !parts[1].empty() || !parts[2].starts_with(dumped_group)) {
    return false;
  }
  for (std::size_t i = 2; i < parts.size(); i += 2) {
    const std::string_view name = parts[i];
    if (!(name.starts_with(dumped_group) && group_of_dump(parts[i + 1])) &&
        !name.starts_with(dumped_consumer) &&
        !(name.starts_with(dumped_pending) && name.size() == 1 + dumped_id_bytes)) {
      return false;
    }
  }
  return true;
}

// True if the state comes first, then entries with ascending IDs, and then perhaps groups.
bool is_stream(const Dumped& dumped) {
  const std::span parts = dumped.parts;
  for (std::size_t i = 2; i < dumped.groups_begin; i += 2) {
    if (parts[i].size() != dumped_id_bytes || parts[i] <= parts[i - 2]) {
      return false;
    }
  }
  return parts.front().empty() && decode_stream_state(parts[1]) &&
         (dumped.groups_begin == parts.size() || are_groups(parts.subspan(dumped.groups_begin)));
}

bool are_scores(const Dumped& dumped) {
  for (std::size_t i = 1; i < dumped.parts.size(); i += 2) {
    if (dumped.parts[i].size() != sizeof(double) || std::isnan(score_of_dump(dumped.parts[i]))) {
      return false;
    }
  }
  return true;
}

bool are_deadlines(const Dumped& dumped) {
  for (std::size_t i = 2; i < dumped.parts.size(); i += 3) {
    if (dumped.parts[i].size() != sizeof(std::uint64_t) || deadline_of_dump(dumped.parts[i]) < 0) {
      return false;
    }
  }
  return true;
}

}  // namespace

DumpWriter::DumpWriter(ObjectType type, bool has_deadlines) {
  put_u8(bytes_, dump_version);
  put_u8(bytes_, has_deadlines ? hash_with_deadlines : static_cast<std::uint8_t>(type));
}

void DumpWriter::add(std::string_view part) { put_bytes(bytes_, part); }

void DumpWriter::add_group(std::string_view name, const StreamId& last, std::int64_t entries_read) {
  if (!std::exchange(has_groups_, true)) {
    add({});
    add({});
  }
  std::string position = stream_subkey(last);
  put_signed(position, entries_read);
  add(std::string(1, dumped_group).append(name));
  add(position);
}

void DumpWriter::add_consumer(std::string_view name, const std::optional<ConsumerTimes>& times) {
  add(std::string(1, dumped_consumer).append(name));
  add(times ? encode_consumer(*times, true) : std::string());
}

void DumpWriter::add_pending(const StreamId& id, const PendingEntry& entry) {
  add(std::string(1, dumped_pending).append(stream_subkey(id)));
  add(encode_pending_entry(entry));
}

std::string DumpWriter::finish() {
  put_be(bytes_, checksum(bytes_));
  return std::move(bytes_);
}

namespace {

// nullopt if the bytes were not written by a DumpWriter.
std::optional<Dumped> read_own_dump(std::string_view bytes) {
  if (bytes.size() < checksum_bytes + 2) {
    return std::nullopt;
  }
  const std::string_view body = bytes.substr(0, bytes.size() - checksum_bytes);
  if (ByteReader(bytes.substr(body.size())).be<std::uint64_t>() != checksum(body)) {
    return std::nullopt;
  }
  ByteReader in(body);
  const std::uint8_t version = in.u8();
  const std::uint8_t type = in.u8();
  Dumped dumped{.type = static_cast<ObjectType>(type), .has_deadlines = false, .parts = {}};
  if (type == hash_with_deadlines) {
    dumped.type = ObjectType::hash;
    dumped.has_deadlines = true;
  }
  while (in.ok() && !in.at_end()) {
    dumped.parts.push_back(in.bytes());
  }
  const std::size_t step = parts_of_element(dumped.type) + (dumped.has_deadlines ? 1 : 0);
  const bool single = dumped.type == ObjectType::string || dumped.type == ObjectType::flag ||
                      dumped.type == ObjectType::json;
  const bool may_be_empty = dumped.type == ObjectType::rw_set || dumped.type == ObjectType::dw_flag;
  if (!in.ok() || version != dump_version || step == 0 || (dumped.parts.empty() && !may_be_empty) ||
      dumped.parts.size() % step != 0 || (single && dumped.parts.size() != 1)) {
    return std::nullopt;
  }
  dumped.groups_begin = dumped.type == ObjectType::stream ? end_of_entries(dumped.parts) : 0;
  const bool by_hash =
      !single && !(dumped.type == ObjectType::list || dumped.type == ObjectType::stream);
  const auto has_name = [](std::string_view part) { return !part.empty(); };
  if ((by_hash && !are_unique(dumped, step)) ||
      (dumped.type == ObjectType::dw_flag && std::ranges::any_of(dumped.parts, has_name)) ||
      (dumped.type == ObjectType::stream && !is_stream(dumped))) {
    return std::nullopt;
  }
  if ((dumped.type == ObjectType::sorted_set && !are_scores(dumped)) ||
      (dumped.has_deadlines && !are_deadlines(dumped))) {
    return std::nullopt;
  }
  return dumped;
}

}  // namespace

std::optional<Dumped> read_dump(std::string_view bytes) {
  if (auto own = read_own_dump(bytes)) {
    return own;
  }
  auto translated = translate_redis_dump(bytes);
  if (!translated) {
    return std::nullopt;
  }
  auto kept = std::make_unique<const std::string>(std::move(*translated));
  auto dumped = read_own_dump(*kept);
  if (dumped) {
    dumped->bytes = std::move(kept);
  }
  return dumped;
}

std::optional<DumpedGroup> group_of_dump(std::string_view part) {
  ByteReader in(part);
  const StreamId last = stream_id(in.take(dumped_id_bytes));
  const Int128 entries_read = in.signed_varint();
  return in.complete() && entries_read >= StreamGroup::unknown && entries_read <= INT64_MAX
             ? std::optional(DumpedGroup{last, static_cast<std::int64_t>(entries_read)})
             : std::nullopt;
}

std::string dumped_deadline(std::int64_t unix_ms) {
  std::string part;
  put_be(part, static_cast<std::uint64_t>(unix_ms));
  return part;
}

std::int64_t deadline_of_dump(std::string_view part) {
  return static_cast<std::int64_t>(ByteReader(part).be<std::uint64_t>());
}

std::string dumped_score(double score) {
  std::string part;
  put_double(part, score);
  return part;
}

double score_of_dump(std::string_view part) { return ByteReader(part).real(); }

}  // namespace starling::resp
