#include "tests/sim/world/faulty_store.h"

#include <utility>

#include "tests/sim/world/simulated_files.h"

namespace starling::sim {
namespace {

std::unexpected<StoreError> died() {
  return std::unexpected(StoreError{StoreError::Code::io, "the simulated node died here"});
}
std::unexpected<StoreError> no_room() {
  return std::unexpected(StoreError{StoreError::Code::no_space, "no room for the checkpoint"});
}

}  // namespace

class FaultyCheckpoint final : public CheckpointWriter {
 public:
  FaultyCheckpoint(FaultyStore& store, std::unique_ptr<CheckpointWriter> writer, bool new_state)
      : store_(store), writer_(std::move(writer)), new_state_(new_state) {}

  StoreResult<void> put(std::string_view key, std::string_view value) override {
    auto room = row();
    return room ? writer_->put(key, value) : room;
  }
  StoreResult<void> erase(std::string_view key) override {
    auto room = row();
    return room ? writer_->erase(key) : room;
  }
  StoreResult<void> finish() override {
    auto room = row();
    return room ? writer_->finish() : room;
  }
  StoreResult<void> ingest() override {
    if (!store_.lives()) {
      return died();
    }
    if (store_.no_room_) {
      return no_room();
    }
    auto ingested = writer_->ingest();
    if (ingested && new_state_) {
      store_.spoiled_.clear();
    }
    return ingested;
  }

 private:
  StoreResult<void> row() {
    if (!store_.lives()) {
      return died();
    }
    if (store_.rows_.burns_down()) {
      return no_room();
    }
    return {};
  }

  FaultyStore& store_;
  std::unique_ptr<CheckpointWriter> writer_;
  bool new_state_;
};

class SpoiledSnapshot final : public Snapshot {
 public:
  SpoiledSnapshot(const FaultyStore& store, std::unique_ptr<Snapshot> snapshot)
      : store_(store), snapshot_(std::move(snapshot)) {}
  std::uint64_t position() const override { return snapshot_->position(); }
  StoreResult<std::optional<std::string>> get(std::string_view key) const override {
    if (store_.is_spoiled(key)) {
      return std::unexpected(store_.spoiled(key));
    }
    return snapshot_->get(key);
  }
  std::unique_ptr<RowIterator> scan(std::string_view from, std::string_view to) const override {
    return std::make_unique<Rows>(store_, snapshot_->scan(from, to), store_.is_spoiled(from));
  }
  StoreResult<std::vector<std::string>> last_keys(std::string_view from, std::string_view to,
                                                  std::size_t count) const override {
    return snapshot_->last_keys(from, to, count);
  }

 private:
  class Rows final : public RowIterator {
   public:
    Rows(const FaultyStore& store, std::unique_ptr<RowIterator> rows, bool within)
        : store_(store), spoiled_(store.spoiled_), rows_(std::move(rows)), within_(within) {
      skip();
    }
    bool valid() const override { return !within_ && rows_->valid(); }
    std::string_view key() const override { return rows_->key(); }
    std::string_view value() const override { return rows_->value(); }
    std::string_view key_row() const override { return rows_->key_row(); }
    void next() override {
      rows_->next();
      skip();
    }
    void seek(std::string_view key) override {
      rows_->seek(key);
      skip();
    }
    StoreResult<void> status() const override {
      return within_ ? std::unexpected(store_.spoiled(spoiled_)) : rows_->status();
    }

   private:
    void skip() {
      while (rows_->valid() && !spoiled_.empty() && rows_->key().starts_with(spoiled_)) {
        rows_->next();
      }
    }
    const FaultyStore& store_;
    std::string spoiled_;
    std::unique_ptr<RowIterator> rows_;
    bool within_;  // true if the scan began at the damaged rows
  };

  const FaultyStore& store_;
  std::unique_ptr<Snapshot> snapshot_;
};

StoreError FaultyStore::spoiled(std::string_view key) const {
  StoreError error{StoreError::Code::corruption, "a block is corrupt"};
  known_damage().note(key, error.message);
  return error;
}

std::unique_ptr<Snapshot> FaultyStore::snapshot() const {
  return spoiled_.empty() ? disk_->snapshot()
                          : std::make_unique<SpoiledSnapshot>(*this, disk_->snapshot());
}

bool FaultyStore::lives() {
  if (fuse_.burns_down()) {
    dead_ = true;
  }
  return !dead_;
}

void FaultyStore::revive() {
  dead_ = false;
  fuse_.light(0);
}

StoreResult<std::optional<std::string>> FaultyStore::get(std::string_view key) const {
  if (damaged_) {
    return std::unexpected(StoreError{StoreError::Code::corruption, "a block is corrupt"});
  }
  if (is_spoiled(key)) {
    return std::unexpected(spoiled(key));
  }
  return disk_->get(key);
}

bool FaultyStore::lose_row(std::string_view key) {
  const auto writer = disk_->begin_checkpoint(disk_->state_position());
  has_lost_row_ = disk_->get(key).value_or(std::nullopt) && writer && (*writer)->erase(key) &&
                  (*writer)->ingest();
  return has_lost_row_;
}

void FaultyStore::restore(std::unique_ptr<MemoryStore> backup) {
  damaged_ = false;
  spoiled_.clear();
  disk_ = std::move(backup);
  synced_ = disk_->bounds().last;
}

StoreResult<void> FaultyStore::append(std::uint64_t position, std::string_view record) {
  return lives() ? disk_->append(position, record) : died();
}

StoreResult<std::uint64_t> FaultyStore::sync() {
  if (!lives()) {
    return died();
  }
  auto position = disk_->sync();
  synced_ = position ? *position : synced_;
  return position;
}

StoreResult<void> FaultyStore::truncate(std::uint64_t first_kept) {
  return lives() ? disk_->truncate(first_kept) : died();
}

StoreResult<std::unique_ptr<CheckpointWriter>> FaultyStore::begin_checkpoint(
    std::uint64_t position) {
  auto writer = disk_->begin_checkpoint(position);
  if (!writer) {
    return writer;
  }
  return std::make_unique<FaultyCheckpoint>(*this, std::move(*writer), false);
}

StoreResult<std::unique_ptr<CheckpointWriter>> FaultyStore::begin_new_state(
    std::uint64_t position) {
  auto writer = disk_->begin_new_state(position);
  if (!writer) {
    return writer;
  }
  return std::make_unique<FaultyCheckpoint>(*this, std::move(*writer), true);
}

StoreResult<std::shared_ptr<const StateFiles>> FaultyStore::link_state_files() const {
  auto files = files_of(SpoiledSnapshot(*this, disk_->stored_rows()));
  links_ = files;
  return files;
}

StoreResult<std::shared_ptr<IncomingFiles>> FaultyStore::receive_state_files(
    std::uint64_t /*bytes*/) {
  ++file_copies_;
  if (refuses_files_) {
    return std::unexpected(StoreError{StoreError::Code::corruption, "an unknown format"});
  }
  return incoming_files_for(*this);
}

StoreResult<void> FaultyStore::raise_format(unsigned format) {
  return format <= disk_->format() || lives() ? disk_->raise_format(format) : died();
}

StoreResult<void> FaultyStore::put_fact(std::string_view name, std::string_view value) {
  return lives() ? disk_->put_fact(name, value) : died();
}

}  // namespace starling::sim
