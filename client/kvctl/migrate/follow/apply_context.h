// The options and the connection that the parts of a ChangeApplier share.
#pragma once

#include <chrono>
#include <cstdint>
#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "client/kvctl/migrate/load/import_options.h"
#include "client/kvctl/redis/redis_cluster.h"
#include "client/kvctl/redis/replication/change.h"
#include "client/kvctl/redis/words.h"

namespace starling::cli {

using Applied = std::expected<void, Failure>;

// The current value of a key at the source. It may be newer than the changes received so far.
struct SourceValue {
  std::uint64_t offset = 0;   // the value includes all changes up to here
  migration::Args restore{};  // the arguments of RESTORE after the key; empty: no such key
};
struct SourceReadError {
  Failure failure;
  bool is_denied = false;  // the user lacks a permission
};
// nullopt: another master of the cluster has the key now.
using SourceRead = std::expected<std::optional<SourceValue>, SourceReadError>;

// Each function may be empty.
struct ApplyOptions {
  std::chrono::milliseconds retry_for{60'000};
  bool is_strict = false;
  bool is_dry = false;                 // send nothing
  std::function<bool()> is_stopped{};  // by a signal
  std::string resume_key{};            // in `follow_notes_db`; empty: store no resume point
  // Removes the keys of a change that do not count, or all of it. Returns keys to delete first.
  std::function<std::vector<migration::KeyName>(std::uint32_t db, migration::Args& args)> filter{};
  // False for a key of another master, which a flush of this one spares.
  std::function<bool(const migration::KeyName& key)> holds{};
  // Of the slots that have left the server, returns those whose keys to delete.
  std::function<migration::SlotSet(const migration::SlotSet& slots)> trimmed_slots{};
  // Without it, a key whose value depends on skipped keys is skipped too, and reported.
  std::function<SourceRead(std::uint32_t db, const std::string& key)> read{};
  // For files that hold all changes from the beginning: a key replaces the node's earlier value.
  bool replaces = false;
};

struct ApplyContext {
  Session& session;
  const Selection& selection;
  const ApplyOptions options;
  Client client;
  migration::LeftOut left_out{};

  // The database of a source key at the node. nullopt: the key is skipped.
  [[nodiscard]] std::optional<std::uint8_t> target_of(std::uint32_t db,
                                                      const std::string& key) const {
    return selection.wants(db, key) ? selection.target(db) : std::nullopt;
  }
};

}  // namespace starling::cli
