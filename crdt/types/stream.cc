#include "crdt/types/stream.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <system_error>
#include <tuple>
#include <utility>

#include "crdt/varint.h"

namespace starling {
namespace {

constexpr std::uint64_t greatest = std::numeric_limits<std::uint64_t>::max();
constexpr unsigned tag_bits = 32;
constexpr std::uint64_t max_rounds = std::uint64_t{1} << (63 - tag_bits);

void put_id(std::string& out, const StreamId& id) {
  put_be(out, id.ms);
  put_be(out, id.seq);
}

StreamId read_id(ByteReader& in) {
  StreamId id;
  id.ms = in.be<std::uint64_t>();
  id.seq = in.be<std::uint64_t>();
  return id;
}

// The least number with this tag that is greater than `seq`.
std::optional<std::uint64_t> next_seq(std::uint64_t seq, StreamTag tag) {
  if (tag == 0) {
    return seq == greatest ? std::nullopt : std::optional(seq + 1);
  }
  const std::uint64_t round =
      (seq >> tag_bits) + (static_cast<StreamTag>(seq) < tag ? std::uint64_t{0} : 1);
  return round >= max_rounds ? std::nullopt : std::optional(round << tag_bits | tag);
}

}  // namespace

// ---------------------------------------------------------------- IDs

std::string stream_id_text(const StreamId& id) {
  constexpr std::size_t digits = 20;
  std::array<char, 2 * digits + 1> text{};
  char* end = std::to_chars(text.data(), text.data() + digits, id.ms).ptr;
  *end++ = '-';
  return {text.data(), std::to_chars(end, end + digits, id.seq).ptr};
}

std::optional<StreamId> parse_stream_id(std::string_view text) {
  StreamId id;
  const char* const end = text.data() + text.size();
  const auto ms = std::from_chars(text.data(), end, id.ms);
  if (ms.ec != std::errc() || ms.ptr == end || *ms.ptr != '-') {
    return std::nullopt;
  }
  const auto seq = std::from_chars(ms.ptr + 1, end, id.seq);
  return seq.ec == std::errc() && seq.ptr == end ? std::optional(id) : std::nullopt;
}

std::optional<StreamId> next_stream_id(const StreamId& id) {
  if (id.seq < greatest) {
    return StreamId{id.ms, id.seq + 1};
  }
  return id.ms < greatest ? std::optional(StreamId{id.ms + 1, 0}) : std::nullopt;
}

std::optional<StreamId> previous_stream_id(const StreamId& id) {
  if (id.seq > 0) {
    return StreamId{id.ms, id.seq - 1};
  }
  return id.ms > 0 ? std::optional(StreamId{id.ms - 1, greatest}) : std::nullopt;
}

std::string stream_subkey(const StreamId& id) {
  std::string subkey;
  put_id(subkey, id);
  return subkey;
}

StreamId stream_id(std::string_view subkey) {
  constexpr std::size_t size = 2 * sizeof(std::uint64_t);
  if (subkey.size() != size) {
    std::string bytes(subkey.substr(0, size));
    bytes.resize(size);
    return stream_id(bytes);
  }
  ByteReader in(subkey);
  return read_id(in);
}

std::optional<StreamId> new_stream_id_within(std::uint64_t ms, const StreamId& last,
                                             StreamTag tag) {
  if (ms < last.ms) {
    return std::nullopt;
  }
  if (ms > last.ms) {
    return StreamId{ms, tag};
  }
  const auto seq = next_seq(last.seq, tag);
  return seq ? std::optional(StreamId{ms, *seq}) : std::nullopt;
}

std::optional<StreamId> new_stream_id(const StreamId& last, std::uint64_t now_ms, StreamTag tag) {
  const std::uint64_t ms = std::max(now_ms, last.ms);
  if (const auto id = new_stream_id_within(ms, last, tag)) {
    return id;
  }
  return ms < greatest ? std::optional(StreamId{ms + 1, tag}) : std::nullopt;
}

// ---------------------------------------------------------------- entries

std::string encode_stream_entry(std::uint64_t number, std::span<const std::string_view> fields) {
  std::size_t size = varint_size(number);
  for (const std::string_view part : fields) {
    size += varint_size(part.size()) + part.size();
  }
  std::string payload;
  append_in_place(payload, size, [&](char* to) {
    to = write_varint(to, number);
    for (const std::string_view part : fields) {
      to = write_varint(to, part.size());
      to += part.copy(to, part.size());
    }
  });
  return payload;
}

std::string encode_stream_entry(const StreamEntry& entry) {
  std::string payload;
  put_varint(payload, entry.number);
  return payload.append(entry.fields);
}

StreamEntry decode_stream_entry(std::string_view payload) {
  ByteReader in(payload);
  StreamEntry entry;
  entry.number = in.varint();
  entry.fields = in.rest();
  return entry;
}

std::size_t stream_value_bytes(std::string_view payload) {
  std::size_t bytes = 0;
  for (const std::string_view part : stream_fields(decode_stream_entry(payload).fields)) {
    bytes += part.size();
  }
  return bytes;
}

std::vector<std::string_view> stream_fields(std::string_view fields) {
  constexpr std::size_t usual = 8;
  std::vector<std::string_view> parts;
  parts.reserve(usual);
  ByteReader in(fields);
  while (in.ok() && !in.at_end()) {
    parts.push_back(in.bytes());
  }
  if (!in.ok() || parts.size() % 2 != 0) {
    parts.clear();
  }
  return parts;
}

std::vector<StreamEntry> stream_entries(const DottedCell& cell) {
  std::vector<StreamEntry> entries;
  for (const Sibling& sibling : cell.siblings()) {  // sorted by origin
    const StreamEntry entry = decode_stream_entry(sibling.bytes);
    if (std::ranges::find(entries, entry.fields, &StreamEntry::fields) == entries.end()) {
      entries.push_back(entry);
    }
  }
  return entries;
}

// ---------------------------------------------------------------- state

std::string encode_stream_state(const StreamState& state) {
  std::string payload;
  put_id(payload, state.last);
  put_id(payload, state.deleted);
  put_varint(payload, state.added);
  return payload;
}

std::optional<StreamState> decode_stream_state(std::string_view payload) {
  ByteReader in(payload);
  StreamState state;
  state.last = read_id(in);
  state.deleted = read_id(in);
  state.added = in.varint();
  return in.complete() ? std::optional(state) : std::nullopt;
}

StreamState stream_state(const DottedCell& cell) {
  StreamState all;
  for (const Sibling& sibling : cell.siblings()) {
    const StreamState one = decode_stream_state(sibling.bytes).value_or(StreamState{});
    std::tie(all.last, all.added) =
        std::max(std::pair(all.last, all.added), std::pair(one.last, one.added));
    all.deleted = std::max(all.deleted, one.deleted);
  }
  return all;
}

}  // namespace starling
