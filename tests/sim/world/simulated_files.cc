#include "tests/sim/world/simulated_files.h"

#include <string>
#include <utility>
#include <vector>

#include "crdt/varint.h"
#include "storage/expanded_snapshot.h"
#include "tests/support/memory_store.h"

namespace starling::sim {
namespace {

StoreResult<std::unique_ptr<Snapshot>> load_rows(std::string_view bytes, MemoryStore& store) {
  const auto writer = *store.begin_checkpoint(0);
  for (ByteReader in(bytes); !in.at_end();) {
    const std::string_view key = in.bytes();
    if (!writer->put(key, in.bytes()) || !in.ok()) {
      return std::unexpected(StoreError{StoreError::Code::corruption, "a file is corrupt"});
    }
  }
  (void)writer->ingest();
  return expand_key_rows(store.stored_rows());
}

// The second file is empty, like RocksDB's own log.
class SimulatedFiles final : public StateFiles {
 public:
  explicit SimulatedFiles(std::string bytes)
      : bytes_(std::move(bytes)), sizes_{bytes_.size() / 3, 0, bytes_.size() - bytes_.size() / 3} {}

  const std::string& folder() const override { return folder_; }
  const std::vector<std::string>& names() const override { return names_; }
  const std::vector<std::uint64_t>& sizes() const override { return sizes_; }
  StoreResult<void> read(std::string_view name, std::uint64_t offset, std::size_t size,
                         std::string& out) const override {
    out.append(bytes_, offset + (name == names_[0] ? 0 : sizes_[0]), size);
    return {};
  }
  StoreResult<std::unique_ptr<Snapshot>> open() const override {
    MemoryStore store;  // its snapshots own their rows
    return load_rows(bytes_, store);
  }
  StoreResult<void> check(std::string_view /*name*/) const override { return {}; }

 private:
  std::string bytes_;
  std::string folder_ = "/simulated";
  std::vector<std::string> names_{"1", "2", "3"};
  std::vector<std::uint64_t> sizes_;
};

// Changes the rows of the files, and then writes all of them as a new state.
class CheckpointOfFiles final : public CheckpointWriter {
 public:
  CheckpointOfFiles(std::unique_ptr<MemoryStore> files, std::unique_ptr<CheckpointWriter> state)
      : files_(std::move(files)),
        changes_(*files_->begin_checkpoint(0)),
        state_(std::move(state)) {}

  StoreResult<void> put(std::string_view key, std::string_view value) override {
    return changes_->put(key, value);
  }
  StoreResult<void> erase(std::string_view key) override { return changes_->erase(key); }
  StoreResult<void> finish() override {
    if (changes_ == nullptr) {
      return {};
    }
    auto written = std::exchange(changes_, nullptr)->ingest();
    for (const auto rows = files_->snapshot()->scan({}, {}); written && rows->valid();
         rows->next()) {
      written = state_->put(rows->key(), rows->value());
    }
    return written;
  }
  StoreResult<void> ingest() override {
    const auto finished = finish();
    return finished ? state_->ingest() : finished;
  }

 private:
  std::unique_ptr<MemoryStore> files_;
  std::unique_ptr<CheckpointWriter> changes_;
  std::unique_ptr<CheckpointWriter> state_;
};

class SimulatedIncomingFiles final : public IncomingFiles {
 public:
  explicit SimulatedIncomingFiles(Store& store) : store_(store) {}

  StoreResult<void> append(std::string_view /*name*/, std::string_view bytes) override {
    bytes_.append(bytes);
    return {};
  }
  StoreResult<std::unique_ptr<Snapshot>> finish() override { return load_rows(bytes_, *rows_); }
  StoreResult<std::unique_ptr<CheckpointWriter>> begin_new_state(std::uint64_t position) override {
    auto state = store_.begin_new_state(position);
    if (!state) {
      return state;
    }
    return std::make_unique<CheckpointOfFiles>(std::move(rows_), std::move(*state));
  }

 private:
  Store& store_;
  std::string bytes_;
  std::unique_ptr<MemoryStore> rows_ = std::make_unique<MemoryStore>();
};

}  // namespace

std::shared_ptr<const StateFiles> files_of(const Snapshot& state) {
  std::string bytes;
  for (const auto rows = state.scan({}, {}); rows->valid(); rows->next()) {
    put_bytes(bytes, rows->key());
    put_bytes(bytes, rows->value());
  }
  return std::make_shared<SimulatedFiles>(std::move(bytes));
}

std::shared_ptr<IncomingFiles> incoming_files_for(Store& store) {
  return std::make_shared<SimulatedIncomingFiles>(store);
}

}  // namespace starling::sim
