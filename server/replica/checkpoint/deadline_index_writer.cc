#include "server/replica/checkpoint/deadline_index_writer.h"

#include <algorithm>

#include <boost/sort/pdqsort/pdqsort.hpp>

#include "crdt/deadline.h"
#include "crdt/varint.h"
#include "server/replica/base/prefetch.h"
#include "server/replica/memtable/deadlines.h"

namespace starling::replica {

void DeadlineIndexWriter::move(std::string_view object_prefix, std::string_view field,
                               std::int64_t from_ms, std::int64_t to_ms) {
  if (from_ms == to_ms) {
    return;
  }
  const auto add = [&](std::int64_t unix_ms, bool is_put) {
    if (unix_ms != never_expires) {
      changes_.push_back({std::max<std::int64_t>(unix_ms, 0), names_.size() & INT64_MAX, is_put});
    }
  };
  const std::size_t before = changes_.size();
  add(from_ms, false);
  add(to_ms, true);
  put_varint(names_, object_prefix.size() + field.size());
  names_.append(object_prefix).append(field);
  if (before > 0 && name_of(changes_.back()) < name_of(changes_[before - 1])) {
    names_ascend_ = false;
  }
}

std::string_view DeadlineIndexWriter::name_of(const Change& change) const {
  return ByteReader(std::string_view(names_).substr(change.name_at)).bytes();
}

StoreResult<void> DeadlineIndexWriter::write(CheckpointWriter& writer, RowIterator* stale) {
  boost::sort::pdqsort_branchless(
      changes_.begin(), changes_.end(), [this](const Change& a, const Change& b) {
        if (a.unix_ms != b.unix_ms) {
          return a.unix_ms < b.unix_ms;
        }
        return names_ascend_ ? a.name_at < b.name_at : name_of(a) < name_of(b);
      });
  std::string row;
  for (auto next = changes_.begin(); next != changes_.end();) {
    if (constexpr std::ptrdiff_t ahead = 8; changes_.end() - next > ahead) {
      prefetch_line(&names_[next[ahead].name_at]);
    }
    const std::int64_t unix_ms = next->unix_ms;
    const std::string_view name = name_of(*next);
    // Two times before 1970 share a row, and so do a key and its field with the empty name.
    bool is_put = false;
    for (; next != changes_.end() && next->unix_ms == unix_ms && name_of(*next) == name; ++next) {
      is_put = is_put || next->is_put;
    }
    row.assign(deadline_rows_from(unix_ms)).append(name);
    if (auto erased = erase_stale_before(row, stale, writer); !erased) {
      return erased;
    }
    if (auto written = is_put ? writer.put(row, {}) : writer.erase(row); !written) {
      return written;
    }
  }
  return erase_stale_before(deadline_rows_end(), stale, writer);
}

StoreResult<void> erase_stale_before(std::string_view row, RowIterator* stale,
                                     CheckpointWriter& writer) {
  if (stale == nullptr) {
    return {};
  }
  for (; stale->valid() && stale->key() <= row; stale->next()) {
    if (stale->key() != row) {
      if (auto erased = writer.erase(stale->key()); !erased) {
        return erased;
      }
    }
  }
  return stale->status();
}

}  // namespace starling::replica
