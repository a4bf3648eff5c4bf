// Decides the format of the data directory (docs/internals/storage-format.md, "Versions").
#pragma once

#include <algorithm>
#include <optional>
#include <string>

#include "storage/store.h"
#include "wire/messages.h"

namespace starling::replica {

// Formats 1 to 3 tell which kinds of data the cluster has. Format 4 is a layout of any of them, so
// a fact keeps that number. FORMAT and the fact together give `key_rows`, and each state between
// the two writes is valid (decision 0064).
// Runs on: main thread.
class DiskFormat {
 public:
  explicit DiskFormat(const Store& store);

  // Call one of these at each start, before the store is used.
  [[nodiscard]] static StoreResult<void> create(Store& store, bool founds_cluster);
  [[nodiscard]] static StoreResult<void> recover(Store& store);

  // The format that the kinds of data need: 1, 2 or 3.
  [[nodiscard]] unsigned of_data() const { return of_data_; }
  [[nodiscard]] unsigned of_directory() const {
    return has_key_rows(key_rows_) ? key_row_format : of_data_;
  }
  [[nodiscard]] wire::KeyRows key_rows() const { return key_rows_; }

  void note_data(unsigned format) { of_data_ = std::max(of_data_, format); }
  void note_peer(wire::KeyRows theirs);
  // A node that is still undecided has met only new nodes, and founds a cluster with them.
  void note_joined() { note_peer(wire::KeyRows::on); }
  void require_key_rows() { key_rows_ = wire::KeyRows::required; }

  // The value of `fact_format`, if it has changed.
  [[nodiscard]] std::optional<std::string> take_fact();

 private:
  unsigned of_data_ = 1;
  wire::KeyRows key_rows_ = wire::KeyRows::off;
  std::string fact_;
};

}  // namespace starling::replica
