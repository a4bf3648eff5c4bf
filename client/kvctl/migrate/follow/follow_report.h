// The output of an import that follows a server, with one follower for each shard.
#pragma once

#include <cstddef>
#include <cstdint>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/kvctl/base/terminal.h"
#include "client/kvctl/migrate/load/import_options.h"

namespace starling::cli {

struct FollowState {
  std::uint64_t keys = 0;  // of full copies
  std::uint64_t changes = 0;
  std::uint64_t bytes_behind = 0;
  bool is_connected = true;
  bool is_caught_up = false;
  bool misses_keys = false;
  migration::LeftOut left_out{};
};

// `shard` is an index of ImportOptions::shards. Any thread may call it. Stores references.
class FollowReport {
 public:
  FollowReport(const Globals& globals, const ImportOptions& options)
      : globals_(globals), options_(options), states_(options.shards->size()) {}

  void notify(std::size_t shard, const std::string& news);
  void show_copy(std::size_t shard, std::uint64_t keys);
  void show_changes(std::size_t shard, FollowState state);
  void end(std::size_t shard, FollowState state, std::optional<Failure> failure);
  // Prints the summary, or the first failure. Returns the exit code.
  [[nodiscard]] int finish();

 private:
  void print(const std::string& news);
  [[nodiscard]] FollowState total() const;

  const Globals& globals_;
  const ImportOptions& options_;
  std::mutex mutex_;  // guards the rest
  std::vector<FollowState> states_;
  std::optional<Failure> failure_;
  std::set<std::string> reported_kinds_;  // of data that is left out
  bool has_caught_up_ = false;
  Progress progress_{0, Progress::Unit::keys};
};

}  // namespace starling::cli
