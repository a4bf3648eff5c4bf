// The pages of a backup: records of objects, in compressed blocks
// (docs/internals/backup-format.md).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_set>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "server/replica/checkpoint/jobs.h"
#include "server/replica/checkpoint/pages/object_records.h"
#include "server/replica/checkpoint/pages/snapshot_reader.h"

struct ZSTD_CCtx_s;

namespace starling::replica {

// Gathers records and cuts them into blocks. The content alone decides where a block ends: behind
// one of 256 keys, which its hash chooses, or at 1 MiB. So a change of a few keys changes a few
// blocks, and an incremental backup stores only these.
// A block: XXH3-128 of the records (16 bytes), key hash of the first key u64, varint size of the
// records, varint number of keys that begin here, and the records compressed with zstd. Without the
// last part the client has the block already.
class BackupBlocks {
 public:
  static constexpr std::size_t hash_size = 16;

  // `known`: hashes of blocks that the client has.
  explicit BackupBlocks(std::string_view known);
  BackupBlocks(const BackupBlocks&) = delete;
  BackupBlocks& operator=(const BackupBlocks&) = delete;
  ~BackupBlocks();

  // Append records of the key with this hash here, then call `key_ended` or `part_ended`.
  [[nodiscard]] std::string& records(std::uint64_t key_hash) {
    if (records_.empty()) {
      first_ = key_hash;
    }
    return records_;
  }
  void key_began() { ++keys_; }
  void key_ended(std::uint64_t key_hash) {
    if (key_hash % keys_per_block == 0 || records_.size() >= block_bytes) {
      end();
    }
  }
  void part_ended() {
    if (records_.size() >= block_bytes) {
      end();
    }
  }
  void end();

  // True between two blocks, once the blocks have so many bytes of records.
  [[nodiscard]] bool at_end(std::size_t bytes) const { return records_.empty() && bytes_ >= bytes; }
  [[nodiscard]] std::vector<std::string> take() { return std::exchange(blocks_, {}); }

 private:
  static constexpr std::uint64_t keys_per_block = 256;
  static constexpr std::size_t block_bytes = 1u << 20;

  std::unordered_set<std::string_view> known_;
  ZSTD_CCtx_s* compressor_;
  std::string records_;
  std::string scratch_;  // a compressed block
  std::uint64_t first_ = 0;
  std::uint64_t keys_ = 0;
  std::size_t bytes_ = 0;
  std::vector<std::string> blocks_;
};

// Writes blocks until a page is full. A page ends between two blocks, perhaps inside a large
// collection.
class BackupPage {
 public:
  BackupPage(const SnapshotJob::Params& params, SnapshotReader& reader, SnapshotJobDone& done)
      : params_(params), reader_(reader), done_(done), blocks_(params.known) {}

  // Returns the cursor of the next page; empty: this is the last one. Also counts the keys, so that
  // the client can tell whether it has got all.
  [[nodiscard]] std::string write();

 private:
  // The next element of a large collection.
  struct Inside {
    CellKey next;
    std::uint64_t before = 0;  // elements in earlier records
    std::string mark;          // of the element of a list before it
    std::uint64_t items = 0;   // before it, as Counts has them
  };
  [[nodiscard]] std::string write_blocks();
  [[nodiscard]] static std::string cursor_at(const Inside& inside);
  [[nodiscard]] static std::optional<Inside> inside_at(std::string_view cursor);

  // Writes keys that are strings without anything else. Returns the first row of another object;
  // nullopt if the page is full, at the end and on an error.
  [[nodiscard]] std::optional<SnapshotRow> pass_plain_strings();
  // These return where the page ended inside the object; nullopt: the object is complete.
  [[nodiscard]] std::optional<Inside> write_object(const SnapshotRow& first,
                                                   std::optional<Inside> from);
  [[nodiscard]] std::optional<Inside> write_elements(Inside at, ObjectType type,
                                                     const ObjectRecords& whole);
  // Of a stream that is too large for one record.
  void write_groups_of_large(const ObjectKey& object, const ObjectRecords& whole);

  const SnapshotJob::Params& params_;
  SnapshotReader& reader_;
  SnapshotJobDone& done_;
  BackupBlocks blocks_;
  std::string key_;  // the row that `pass_plain_strings` has read last
  std::string value_;
};

}  // namespace starling::replica
