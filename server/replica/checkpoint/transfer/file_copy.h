// Copies the files of a peer's state to a node that has nothing (R7.1, decision 0057).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <utility>

#include "server/replica/checkpoint/row_sorter.h"
#include "server/replica/checkpoint/transfer/state_copy.h"
#include "storage/state_files.h"

namespace starling::replica {

// No cell is decoded. After the last piece, one checkpoint makes the state ours: it gets our log
// position, and loses the rows about the log and the conflicts of the peer.
class FileCopy final : public StateCopy {
 public:
  // `promised`: the files must have at least these entries.
  FileCopy(Store& store, VersionVector promised, std::uint64_t position, std::size_t sort_bytes)
      : store_(store),
        seen_(std::move(promised)),
        position_(position),
        changes_(store, sort_bytes) {}

  [[nodiscard]] StoreResult<void> take(std::string_view rows, bool last) override;
  [[nodiscard]] bool complete() const override { return file_ != nullptr; }
  [[nodiscard]] std::uint64_t rows() const override { return 0; }
  [[nodiscard]] const VersionVector& seen() const override { return seen_; }
  [[nodiscard]] std::unique_ptr<CheckpointWriter> take_file() override { return std::move(file_); }

 private:
  [[nodiscard]] StoreResult<void> find_changes();
  [[nodiscard]] StoreResult<void> write_changes();

  Store& store_;
  VersionVector seen_;
  std::uint64_t position_;
  std::uint64_t received_bytes_ = 0;
  std::shared_ptr<IncomingFiles> files_;
  RowSorter changes_;
  std::unique_ptr<CheckpointWriter> file_;
};

}  // namespace starling::replica
