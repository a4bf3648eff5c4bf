// Queues commands for the node, and records their keys and TTLs.
#pragma once

#include <cstdint>
#include <string>

#include "client/kvctl/migrate/follow/batch_sender.h"
#include "client/kvctl/migrate/follow/postponed_ttls.h"

namespace starling::cli {

// `db` is a database of the source, `target` one of the node.
class CommandWriter {
 public:
  CommandWriter(ApplyContext& context, ImportedKeys& imported, TtlTracker& ttls,
                BatchSender& sender)
      : context_(context), imported_(imported), ttls_(ttls), sender_(sender) {}

  // Records a part of a full copy, which a KeyLoader writes. TTLs from a file are postponed.
  void record(migration::RedisPart& part);
  // Records that the key is imported. A key from a file replaces the node's value.
  void claim(std::uint8_t target, const std::string& key);
  void write(std::uint32_t db, migration::Args args);
  void restore(std::uint32_t db, migration::Args args);
  void erase(std::uint8_t target, const std::string& key);

  PostponedTtls& postponed() { return postponed_; }
  [[nodiscard]] std::uint64_t new_keys() const { return new_keys_; }

 private:
  ApplyContext& context_;
  ImportedKeys& imported_;
  TtlTracker& ttls_;
  BatchSender& sender_;
  PostponedTtls postponed_;
  std::uint64_t new_keys_ = 0;
};

}  // namespace starling::cli
