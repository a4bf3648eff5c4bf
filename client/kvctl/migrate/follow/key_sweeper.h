// Scans the node to delete or count many keys: after FLUSHALL, a slot move or a new full copy.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <unordered_set>

#include "client/kvctl/migrate/follow/batch_sender.h"

namespace starling::cli {

class KeySweeper {
 public:
  using Load = std::function<Applied()>;

  KeySweeper(ApplyContext& context, KeyLedger& keys, TtlTracker& ttls, ResumeStore& resume,
             BatchSender& sender)
      : context_(context), keys_(keys), ttls_(ttls), resume_(resume), sender_(sender) {}

  // Applies FLUSHDB, FLUSHALL, CLUSTER FLUSHSLOT or TRIMSLOTS.
  [[nodiscard]] Applied flush(migration::ChangeKind kind, const migration::Args& args);
  // `db`: of the source; nullopt: all.
  [[nodiscard]] Applied delete_imported(std::optional<std::uint32_t> db);
  // See `ChangeApplier::full_copy`.
  [[nodiscard]] Applied replace_imported(const std::string& stream, const Load& load);

  // nullopt if the node does not list its keys, or has many times more of its own.
  [[nodiscard]] std::optional<std::uint64_t> count_imported() const;
  // True if the import has written into databases here, and all of them are empty now.
  [[nodiscard]] Result<bool> is_emptied() const;
  [[nodiscard]] std::uint64_t flushes() const { return flushes_; }

 private:
  using Choice = std::function<bool(std::uint8_t target, const std::string& key)>;

  Applied flush_databases(std::optional<std::uint32_t> db);
  Applied flush_slots(const migration::Args& args, bool have_moved);
  Applied flush_keys(std::optional<std::uint32_t> db, const Choice& is_chosen);
  Applied check_loss();
  Applied delete_stale_if(const std::function<bool()>& is_chosen);
  Applied delete_keys(std::uint32_t db, const Choice& is_chosen);

  ApplyContext& context_;
  KeyLedger& keys_;
  TtlTracker& ttls_;
  ResumeStore& resume_;
  BatchSender& sender_;
  std::unordered_set<std::uint64_t> stale_;  // hashes of the keys from before a full copy
  std::uint64_t flushes_ = 0;
};

}  // namespace starling::cli
