#include "client/kvctl/backup/format.h"

#include <algorithm>
#include <chrono>
#include <limits>
#include <numeric>

#include <fmt/chrono.h>
#include <fmt/format.h>
#include <xxhash.h>
#include <zstd.h>

#include "crdt/origin_stream.h"
#include "crdt/varint.h"

namespace starling::backup {
namespace {

constexpr std::size_t hash_size = 16;
constexpr std::uint64_t unknown_key_count = std::numeric_limits<std::uint64_t>::max();

std::string hash_of(std::string_view records) {
  const XXH128_hash_t hash = XXH3_128bits(records.data(), records.size());
  std::string bytes;
  put_be(bytes, std::uint64_t{hash.high64});
  put_be(bytes, std::uint64_t{hash.low64});
  return bytes;
}

void put_head(std::string& out, const BlockHead& head) {
  out.append(head.hash);
  put_be(out, head.place);
  put_varint(out, head.bytes);
  put_varint(out, head.keys);
}

BlockHead read_head(ByteReader& in) {
  BlockHead head;
  head.hash = in.take(hash_size);
  head.place = in.be<std::uint64_t>();
  head.bytes = in.varint();
  head.keys = in.varint();
  if (head.bytes == 0 || head.bytes > max_block_bytes || head.keys > head.bytes) {
    in.fail();
  }
  return head;
}

// The name comes from a file that anybody may have written.
std::string read_name(ByteReader& in) {
  const std::string_view name = in.bytes();
  if (!is_plain_name(name)) {
    in.fail();
  }
  return std::string(name);
}

VersionVector decode_vector(std::string_view bytes) {
  ByteReader in(bytes);
  return read_version_vector(in);
}

bool blocks_fill_files(const Index& index) {
  auto block = index.blocks.begin();
  for (const StateFile& file : index.files) {
    std::uint64_t bytes = 0;
    for (; bytes < file.size && block != index.blocks.end(); ++block) {
      bytes += block->head.bytes;
    }
    if (bytes != file.size) {
      return false;
    }
  }
  return index.files.empty() || block == index.blocks.end();
}

}  // namespace

std::string first_line(Content content) {
  std::string line(file_magic);
  line[line.size() - 2] = static_cast<char>(content);
  return line;
}

bool is_plain_name(std::string_view name) {
  return !name.empty() && !name.contains('/') && !name.starts_with('.');
}

std::string encode_section(Section type, std::string_view content) {
  std::string out;
  out.reserve(content.size() + section_extra);
  out.push_back(static_cast<char>(type));
  put_be(out, static_cast<std::uint32_t>(content.size()));
  out.append(content);
  put_be(out, std::uint64_t{XXH3_64bits(out.data(), out.size())});
  return out;
}

Expected<std::string_view> decode_section(Section type, std::string_view bytes) {
  ByteReader in(bytes);
  const char found = static_cast<char>(in.u8());
  const std::string_view content = in.take(in.be<std::uint32_t>());
  const auto checksum = in.be<std::uint64_t>();
  if (!in.complete() || found != static_cast<char>(type)) {
    return errors::corrupt("its boundaries are wrong");
  }
  if (checksum != XXH3_64bits(bytes.data(), bytes.size() - sizeof checksum)) {
    return errors::corrupt("its checksum is wrong");
  }
  return content;
}

BlockHead head_of_piece(std::string_view piece) {
  return {.hash = hash_of(piece), .bytes = piece.size()};
}

std::string encode_block(const Block& block) {
  std::string out;
  put_head(out, block.head);
  return std::move(out.append(block.compressed));
}

std::optional<Block> decode_block(std::string_view bytes) {
  ByteReader in(bytes);
  Block block;
  block.head = read_head(in);
  block.compressed = in.rest();
  return in.ok() ? std::optional(std::move(block)) : std::nullopt;
}

Expected<std::string> records_of(const Block& block) {
  const auto size = static_cast<std::size_t>(block.head.bytes);
  if (ZSTD_getFrameContentSize(block.compressed.data(), block.compressed.size()) != size) {
    return errors::corrupt("its records have the wrong size");
  }
  std::string records(size, '\0');
  const std::size_t done =
      ZSTD_decompress(records.data(), size, block.compressed.data(), block.compressed.size());
  if (ZSTD_isError(done) != 0 || done != size) {
    return errors::corrupt("its records cannot be decompressed");
  }
  if (hash_of(records) != block.head.hash) {
    return errors::corrupt("its records have the wrong hash");
  }
  return records;
}

Expected<std::string> piece_of(const Block& block) {
  if (head_of_piece(block.compressed) != block.head) {
    return errors::corrupt("its bytes have the wrong hash");
  }
  return std::string(block.compressed);
}

VersionVector Index::applied() const { return decode_vector(cut); }

bool Index::covers(const Index& other) const {
  return other.applied().leq(applied()) && !other.has_lost_writes(applied(), ends);
}

bool Index::has_lost_writes(const VersionVector& sealed, std::string_view sealed_ends) const {
  if (sealed_ends.empty()) {
    return false;
  }
  const VersionVector accepted = decode_vector(sealed_ends);
  const auto is_lost = [&](const VersionVector::Component& last) {
    return sealed.sealed(last.origin) && !accepted.covers({last.origin, last.n});
  };
  // The node is asked for `ends` after the cut, so they may include later seals.
  const VersionVector own = applied();
  return std::ranges::any_of(own.components(), is_lost) ||
         std::ranges::any_of(decode_vector(ends).components(), [&](const auto& last) {
           return own.sealed(last.origin) && is_lost(last);
         });
}

std::string Index::time_text() const {
  const std::chrono::sys_time<std::chrono::seconds> time{std::chrono::seconds(time_ms / 1000)};
  return fmt::format("{:%FT%TZ}", fmt::gmtime(time));
}

std::uint64_t Index::keys() const {
  return std::accumulate(blocks.begin(), blocks.end(), std::uint64_t{0},
                         [](std::uint64_t sum, const IndexEntry& e) { return sum + e.head.keys; });
}

std::uint64_t Index::bytes() const {
  return std::accumulate(blocks.begin(), blocks.end(), std::uint64_t{0},
                         [](std::uint64_t sum, const IndexEntry& e) { return sum + e.head.bytes; });
}

// The facts come first, as a piece of bytes of its own, so that later versions can add some.
std::string encode_index(const Index& index) {
  std::string facts;
  put_bytes(facts, index.id);
  put_bytes(facts, index.cluster);
  put_bytes(facts, index.node);
  put_be(facts, static_cast<std::uint64_t>(index.time_ms));
  put_bytes(facts, index.cut);
  put_varint(facts, index.needs.size());
  for (const NeededFile& file : index.needs) {
    put_bytes(facts, file.name);
    put_bytes(facts, file.id);
  }
  if (index.content() == Content::files) {
    put_varint(facts, index.files.size());
    for (const StateFile& file : index.files) {
      put_bytes(facts, file.name);
      put_varint(facts, file.size);
    }
    put_bytes(facts, index.context);
  }
  const bool has_ends = !index.ends.empty() || index.is_of_corrupt_node;
  const bool has_count = index.key_count || has_ends;
  if (!index.predecessors.empty() || !index.slots.empty() || has_count) {
    put_bytes(facts, index.predecessors);
  }
  if (!index.slots.empty() || has_count) {
    put_bytes(facts, index.slots);
  }
  if (has_count) {
    put_varint(facts, index.key_count.value_or(unknown_key_count));
  }
  if (has_ends) {
    put_bytes(facts, index.ends);
  }
  if (index.is_of_corrupt_node) {
    put_varint(facts, 1);
  }
  std::string out;
  put_bytes(out, facts);
  for (const IndexEntry& entry : index.blocks) {
    put_head(out, entry.head);
    put_varint(out, entry.file);
    put_varint(out, entry.offset);
    put_varint(out, entry.size);
  }
  return out;
}

std::optional<Index> decode_index(std::string_view section, Content content) {
  ByteReader in(section);
  ByteReader facts(in.bytes());
  Index index;
  index.id = facts.bytes();
  index.cluster = facts.bytes();
  index.node = facts.bytes();
  index.time_ms = static_cast<std::int64_t>(facts.be<std::uint64_t>());
  index.cut = facts.bytes();
  for (std::uint64_t left = facts.count(); left > 0 && facts.ok(); --left) {
    NeededFile& file = index.needs.emplace_back();
    file.name = read_name(facts);
    file.id = facts.bytes();
  }
  if (content == Content::files) {
    for (std::uint64_t left = facts.count(); left > 0 && facts.ok(); --left) {
      index.files.push_back({read_name(facts), facts.varint()});
    }
    index.context = facts.bytes();
  }
  if (!facts.at_end()) {
    index.predecessors = facts.bytes();
  }
  if (!facts.at_end()) {
    index.slots = facts.bytes();
  }
  if (const auto count = facts.at_end() ? unknown_key_count : facts.varint();
      count != unknown_key_count) {
    index.key_count = count;
  }
  if (!facts.at_end()) {
    index.ends = facts.bytes();
  }
  index.is_of_corrupt_node = !facts.at_end() && facts.varint() != 0;
  while (facts.ok() && in.ok() && !in.at_end()) {
    IndexEntry& entry = index.blocks.emplace_back();
    entry.head = read_head(in);
    entry.file = in.varint();
    entry.offset = in.varint();
    entry.size = in.varint();
    if (entry.file > index.needs.size() || entry.size > max_block_bytes * 2) {
      in.fail();
    }
  }
  const bool is_valid =
      facts.ok() && in.ok() && index.content() == content && blocks_fill_files(index);
  return is_valid ? std::optional(std::move(index)) : std::nullopt;
}

}  // namespace starling::backup
