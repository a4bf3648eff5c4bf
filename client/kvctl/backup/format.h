// The format of a backup file as plain values. docs/internals/backup-format.md describes the bytes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/error.h"
#include "crdt/version_vector.h"

namespace starling::backup {

// The content of the blocks: records of keys, or pieces of the files of a state. The number is the
// version in the first line.
enum class Content : char { records = '1', files = '2' };

inline constexpr std::string_view file_magic = "starling backup 1\n";
[[nodiscard]] std::string first_line(Content content);
inline constexpr std::string_view file_end = "complete";  // the last bytes of a whole file
inline constexpr std::size_t trailer_size = 16;
// Each section has a type, a size and a checksum around its content.
enum class Section : char { block = 'B', index = 'I' };
inline constexpr std::size_t section_head = 5;
inline constexpr std::size_t section_extra = section_head + 8;
inline constexpr std::uint64_t max_block_bytes = 128u << 20;

[[nodiscard]] std::string encode_section(Section type, std::string_view content);
// The content of a section that takes all of `bytes`. The error is the end of a sentence: "its
// checksum is wrong".
[[nodiscard]] Expected<std::string_view> decode_section(Section type, std::string_view bytes);

// The records of some keys that follow each other. The node makes blocks and compresses them. A
// piece of a file is a block without a place, keys and compression.
struct BlockHead {
  std::string hash;         // of the records, 16 bytes: equal blocks have equal hashes
  std::uint64_t place = 0;  // key hash of the first key: blocks are in this order
  std::uint64_t bytes = 0;  // of the records
  std::uint64_t keys = 0;   // that begin in this block

  friend bool operator==(const BlockHead&, const BlockHead&) = default;
};
struct Block {
  BlockHead head;
  std::string_view compressed;  // empty: an older file has the records
};
[[nodiscard]] BlockHead head_of_piece(std::string_view piece);
[[nodiscard]] std::string encode_block(const Block& block);
[[nodiscard]] std::optional<Block> decode_block(std::string_view bytes);
// These check size and hash.
[[nodiscard]] Expected<std::string> records_of(const Block& block);
[[nodiscard]] Expected<std::string> piece_of(const Block& block);

// The place of a block: a section of one of the files that the backup needs.
struct IndexEntry {
  BlockHead head;
  std::uint64_t file = 0;  // 0: this file; n: Index::needs[n - 1]
  std::uint64_t offset = 0;
  std::uint64_t size = 0;  // of the whole section

  friend bool operator==(const IndexEntry&, const IndexEntry&) = default;
};
struct NeededFile {
  std::string name;  // in the same directory
  std::string id;
  friend bool operator==(const NeededFile&, const NeededFile&) = default;
};
// The blocks have these files one after the other. No block has pieces of two.
struct StateFile {
  std::string name;
  std::uint64_t size = 0;
  friend bool operator==(const StateFile&, const StateFile&) = default;
};
// True for a name without a folder that is not hidden. Names from outside must pass this.
[[nodiscard]] bool is_plain_name(std::string_view name);

// The last section of a file.
struct Index {
  std::string id;  // 16 hex digits, drawn at random
  std::string cluster;
  std::string node;
  std::int64_t time_ms = 0;  // of the cut, Unix ms
  std::string cut;           // the version vector of the cut
  std::vector<NeededFile> needs;
  std::vector<IndexEntry> blocks;
  std::vector<StateFile> files{};  // empty in a backup of records
  std::string context{};           // kvd needs it to read the files
  std::string predecessors{};      // of the cluster (R8.3): node ids, u64 each
  std::string slots{};             // of the shard, as in "0-8191"; empty: all
  // Of the state, in a backup of files; not known before 0.4.0. `backups_in` also sets it for
  // records.
  std::optional<std::uint64_t> key_count{};
  // A version vector with the last op of each origin that is sealed in `cut`. Its own seals cover
  // the origins whose last op the node no longer knew. Empty before 0.4.0.
  std::string ends{};
  bool is_of_corrupt_node = false;  // so keys or items may be missing

  [[nodiscard]] VersionVector applied() const;  // `cut`, decoded
  [[nodiscard]] Content content() const {
    return files.empty() ? Content::records : Content::files;
  }
  [[nodiscard]] std::uint64_t keys() const;
  [[nodiscard]] std::uint64_t bytes() const;  // of all records or files
  // True if the node had seen every write that the other backup has.
  [[nodiscard]] bool covers(const Index& other) const;
  // Not `covers`, unless this cluster has more predecessors: it was restored since.
  [[nodiscard]] bool lacks_writes_of(const Index& other) const {
    return predecessors.size() <= other.predecessors.size() && !covers(other);
  }
  // True if this backup has ops beyond the last op of a sealed origin: the cluster has lost them.
  // `sealed` has the seals of a node, and `sealed_ends` is as `ends`.
  [[nodiscard]] bool has_lost_writes(const VersionVector& sealed,
                                     std::string_view sealed_ends) const;
  [[nodiscard]] std::string time_text() const;  // "2030-01-31T12:00:00Z"

  friend bool operator==(const Index&, const Index&) = default;
};
[[nodiscard]] std::string encode_index(const Index& index);
[[nodiscard]] std::optional<Index> decode_index(std::string_view section, Content content);

}  // namespace starling::backup
