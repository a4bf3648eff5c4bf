// Slots that move to a master as a whole: CLUSTER MIGRATION of Redis 8.4, CLUSTER MIGRATESLOTS of
// Valkey 9.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/kvctl/redis/redis_cluster.h"
#include "client/kvctl/redis/replication/spool.h"
#include "client/kvctl/redis/words.h"
#include "common/error.h"

namespace starling::migration {

// The new master tells its replicas when an import of slots begins and how it ends.
struct SlotImportEvent {
  enum class Kind : std::uint8_t { begin, success, failure };
  Kind kind = Kind::begin;
  std::string name{};
  SlotSet slots{};  // with `begin`
};
// Reads CLUSTER SYNCSLOTS …; nullopt for any other command.
[[nodiscard]] std::optional<SlotImportEvent> slot_import_event(const Args& words);
// Reads a task of Redis: "ID:SOURCE:TARGET:import:connecting:5-5 3300-3301".
[[nodiscard]] std::optional<SlotImportEvent> slot_import_of_task(std::string_view task);

// The slots whose keys TRIMSLOTS or CLUSTER FLUSHSLOT deletes.
[[nodiscard]] SlotSet flushed_slots(const Args& words);

// During an import the new master passes on a snapshot of the slots, and then every change that the
// old master passes on, too. The old master has the truth until the import succeeds. So the changes
// of the new one wait in a temporary file, and are dropped if the import fails.
class SlotImports {
 public:
  void begin(const SlotImportEvent& event);
  // Drops the changes that wait for these slots, because the master begins the import again.
  void restart(const SlotSet& slots);
  void end(const std::string& name) { open_.erase(name); }
  void clear() { open_.clear(); }
  [[nodiscard]] bool is_open() const { return !open_.empty(); }
  [[nodiscard]] bool has(std::uint16_t slot) const;
  [[nodiscard]] SlotSet slots(const std::string& name) const;

  // Keeps the change if it belongs to an open import. Returns false for all other commands.
  bool hold(std::uint32_t db, const Args& words);
  // Visits the changes of an import in their order, until `visit` returns false. The error is a
  // sentence about the temporary file.
  [[nodiscard]] Expected<void> replay(
      const std::string& name, const std::function<bool(std::uint32_t db, Args words)>& visit);

 private:
  struct Import {
    SlotSet slots;
    std::unique_ptr<Spool> changes = std::make_unique<Spool>();
  };
  std::map<std::string, Import> open_;
};

}  // namespace starling::migration
