// Both stores, for tests that each of them must pass: TEST_CASE_TEMPLATE("...", Harness,
// EVERY_STORE).
#pragma once

#include <memory>

#include "storage/rocksdb/rocksdb_store.h"
#include "tests/storage/store_helpers.h"
#include "tests/support/memory_store.h"
#include "tests/support/temp_dir.h"

namespace starling::test {

class Memory {
 public:
  Store& store() { return *store_; }
  void reopen() { store_ = store_->clone(); }

 private:
  std::unique_ptr<MemoryStore> store_ = std::make_unique<MemoryStore>();
};

class OnDisk {
 public:
  Store& store() { return *store_; }
  void reopen() {
    store_.reset();
    store_ = must(RocksDbStore::open(directory_ / "data"));
  }

 private:
  TempDir directory_;
  std::unique_ptr<RocksDbStore> store_ = must(RocksDbStore::open(directory_ / "data"));
};

#define EVERY_STORE Memory, OnDisk

}  // namespace starling::test
