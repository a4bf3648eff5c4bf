// The output of kvctl restore: keys, their differences from the backup, and the summary.
#pragma once

#include <cstdint>
#include <string>

#include "client/kvctl/backup/cluster_data.h"
#include "client/kvctl/backup/record_loader.h"

namespace starling::backup {

// Stores a reference to the globals.
class RestoreReport {
 public:
  RestoreReport(const cli::Globals& globals, bool is_dry_run, bool replaces)
      : globals_(globals), is_dry_run_(is_dry_run), replaces_(replaces) {}

  void add(const KeyOutcome& key);
  void add(const ClusterChanges& changes);
  void note_other_cluster();
  // Returns the exit code.
  [[nodiscard]] int finish(const std::string& file) const;

 private:
  void print_key(const KeyOutcome& key) const;
  void add_difference(const KeyOutcome& key);
  void print_cluster_changes() const;
  void print_json(const std::string& file) const;
  void print_summary() const;

  const cli::Globals& globals_;
  bool is_dry_run_;
  bool replaces_;
  bool is_of_other_cluster_ = false;
  ClusterChanges changes_;  // of all shards, without records
  // Each key counts once, but it may be both restored and different.
  std::uint64_t restored_ = 0;
  std::uint64_t replaced_ = 0;
  std::uint64_t unchanged_ = 0;
  std::uint64_t expired_ = 0;
  std::uint64_t refused_ = 0;
  std::uint64_t different_ = 0;
  std::uint64_t other_type_ = 0;  // among the different ones
  std::uint64_t cut_short_ = 0;   // likewise
  std::int64_t elements_ = 0;     // of the restored keys
  std::string differences_;       // objects of JSON, with commas between them
};

}  // namespace starling::backup
