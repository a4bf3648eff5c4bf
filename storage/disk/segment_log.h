// The log in log/: records at consecutive positions, in preallocated files that are used again
// (R5.1, docs/internals/decisions/0030).
#pragma once

#include <atomic>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/disk/failpoint.h"
#include "storage/disk/log_segment.h"
#include "storage/disk/page_writer.h"
#include "storage/disk/small_file.h"
#include "storage/store.h"

namespace starling {

// A segment is a file that begins with its head. Segments are sorted by their first positions.
// Records below the floor count as deleted, even if their segment still exists.
//
// Runs on: main thread for `append`, `take_file_request`, `read_record` and `bytes_behind`;
// log-sync thread for `sync` and `prepare_file`, one call at a time; any thread for `bounds`, the
// spares and `truncate`, one truncation at a time.
class SegmentLog {
 public:
  struct Options {
    std::uint64_t segment_bytes = 8 << 20;  // a multiple of the page size
    Failpoint failpoint;
  };
  // Reads only the heads of the segments. Does not change an existing log.
  [[nodiscard]] static StoreResult<std::unique_ptr<SegmentLog>> open(
      const std::filesystem::path& path, Options options);
  // Frees preallocated space that is not used.
  ~SegmentLog();
  SegmentLog(const SegmentLog&) = delete;
  SegmentLog& operator=(const SegmentLog&) = delete;

  // -- at open, before anything else, in this order (R5.4) --
  struct Found {
    std::uint64_t floor = 1;
    LogBounds bounds;
    std::optional<std::uint64_t> gap;  // first missing position in (W, last]
    std::uint64_t durable = 0;         // the records prove that the log was synced up to here
  };
  // Reads all records after W. Earlier records are read only on request.
  [[nodiscard]] StoreResult<Found> examine(std::uint64_t w);
  // Keeps the records in `kept` and continues after them. `kept` is all that was found, the records
  // before the gap, or none. On return the kept records are durable, and all others are deleted for
  // good. `proven` is the position up to which a sync has succeeded.
  [[nodiscard]] StoreResult<void> begin(LogBounds kept, std::uint64_t proven);

  [[nodiscard]] StoreResult<void> append(std::uint64_t position, std::string_view record);
  // True if the next record of this size needs new disk space.
  [[nodiscard]] bool wants_space(std::size_t record_bytes) const;
  [[nodiscard]] std::uint64_t segment_bytes() const { return options_.segment_bytes; }
  // True if the next segment will soon need a new file. Returns true only once per segment.
  [[nodiscard]] bool take_file_request() { return std::exchange(requests_file_, false); }
  // Makes that file. After a failure `append` tries again, and reports the error.
  void prepare_file();
  [[nodiscard]] StoreResult<std::uint64_t> sync();
  [[nodiscard]] std::uint64_t synced() const { return synced_; }
  [[nodiscard]] StoreResult<std::optional<std::string>> read_record(std::uint64_t position) const;
  [[nodiscard]] LogBounds bounds() const { return {first_, last_}; }
  [[nodiscard]] std::uint64_t bytes_behind(std::uint64_t position) const;
  // If the floor cannot be stored, nothing changes, and the log can be truncated later.
  [[nodiscard]] StoreResult<void> truncate(std::uint64_t first_kept);
  // Spare files are those that wait for the next records, and the last segment if all
  // records are truncated.
  [[nodiscard]] bool has_spares() const;
  [[nodiscard]] StoreResult<void> delete_spares();

 private:
  static constexpr std::string_view segment_extension = ".segment";

  // The start of a record.
  struct Mark {
    std::uint64_t position = 0;
    std::uint64_t offset = 0;
  };
  struct Segment {
    std::filesystem::path path;
    SegmentHead head;
    std::uint64_t end = 0;     // end of its last record; file size if the segment was not read
    std::uint64_t before = 0;  // log bytes in earlier segments
    std::vector<Mark> marks;   // a sparse index of the records, ascending

    void mark(std::uint64_t position, std::uint64_t offset);
    [[nodiscard]] Mark mark_before(std::uint64_t position) const;
  };
  using Segments = std::deque<Segment>;
  // The end of the last record of a segment.
  struct Place {
    std::size_t segment = 0;
    std::uint64_t offset = 0;
  };

  SegmentLog(std::filesystem::path path, Options options)
      : path_(std::move(path)), options_(std::move(options)) {}

  [[nodiscard]] StoreResult<void> find_segments();
  [[nodiscard]] StoreResult<void> cut_behind(Place end, std::uint64_t last, std::uint64_t proven);
  [[nodiscard]] static StoreResult<void> settle(const Segment& segment, std::uint64_t last,
                                                std::uint64_t proven);
  [[nodiscard]] StoreResult<void> store_floor(std::uint64_t floor);
  // Removes and returns the segments that have no record at or above the floor.
  [[nodiscard]] std::vector<Segment> take_dead();
  [[nodiscard]] bool has_next_file() const { return new_file_ || !spares_.empty(); }
  [[nodiscard]] bool has_empty_segment() const;
  [[nodiscard]] StoreResult<void> retire(const std::filesystem::path& file);
  [[nodiscard]] StoreResult<void> begin_segment(std::uint64_t first, std::uint64_t bytes);
  [[nodiscard]] StoreResult<PageWriter> take_file(std::uint64_t bytes);
  [[nodiscard]] StoreResult<PageWriter> make_file(std::uint64_t bytes);
  [[nodiscard]] StoreResult<std::string> find_record(Segment& segment,
                                                     std::uint64_t position) const;
  [[nodiscard]] StoreResult<std::string> search_record(Segment& segment,
                                                       std::uint64_t position) const;
  // Returns a copy of `record`. The next read continues at `next`.
  [[nodiscard]] std::string taken(std::string_view record, Mark next) const;
  // Returns at least `bytes` bytes of the segment from `offset` on, if the segment has them.
  [[nodiscard]] StoreResult<std::string_view> look(const Segment& segment, std::uint64_t offset,
                                                   std::uint64_t bytes) const;
  [[nodiscard]] StoreError failed_before() const;
  [[nodiscard]] StoreError no_record(std::uint64_t position) const;

  const std::filesystem::path path_;
  // Open all the time: a sync must not fail because clients have taken all file descriptors.
  FileDescriptor directory_;
  const Options options_;
  std::atomic<std::uint64_t> first_ = 1;
  std::atomic<std::uint64_t> last_ = 0;
  std::atomic<std::uint64_t> synced_ = 0;
  std::atomic<std::uint64_t> syncs_ = 0;
  std::atomic<bool> failed_ = false;
  std::atomic<std::uint64_t> bytes_ = 0;  // of all segments since the start, deleted ones included
  std::uint64_t floor_ = 1;               // as stored; used only by the thread that truncates
  std::atomic<std::uint64_t> next_number_ = 1;  // of a file
  bool requests_file_ = false;                  // used only by the main thread

  // Results of `examine` that `begin` needs.
  Place end_;
  Place before_gap_;
  std::optional<std::uint64_t> gap_;
  std::size_t examined_from_ = 0;
  std::vector<std::filesystem::path> headless_;
  std::vector<std::filesystem::path> unfinished_;  // copies of segments

  mutable std::mutex mutex_;  // for the members below; never held during a sync
  mutable Segments segments_;
  std::vector<std::filesystem::path> spares_;  // files to use again: full size, every block written
  std::optional<PageWriter> writer_;           // of the last segment, once a record was appended
  std::optional<PageWriter> new_file_;         // from `prepare_file`
  std::vector<std::shared_ptr<const FileDescriptor>> unsynced_;
  bool directory_changed_ = false;
  // The bytes that were read last, and the start of the next record. Most reads continue there.
  struct Reading {
    std::uint64_t first = 0;  // of its segment
    FileDescriptor file;
    std::uint64_t offset = 0;
    std::string bytes;
    Mark next;
  };
  mutable Reading reading_;
  // The log bytes before the record that follows position `behind`.
  struct Measured {
    std::uint64_t behind = UINT64_MAX;
    std::uint64_t before = 0;
  };
  mutable Measured measured_;
};

}  // namespace starling
