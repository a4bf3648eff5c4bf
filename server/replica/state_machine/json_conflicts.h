// Finds conflicts and orphans where concurrent writes have met in a JSON document.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "crdt/json/reader.h"
#include "server/replica/conflicts/conflict_journal.h"
#include "server/replica/memtable/memtable.h"
#include "server/replica/state_machine/orphan_sweep.h"

namespace starling::replica {

class AppliedJsonCells;

// Each op costs a few lookups, and a container is walked at most once for an entry. Consecutive
// concurrent entries of one tick share these walks through a cache.
// Invariant: the cache is valid only until an entry is applied without `check_entry`.
// Runs on: main thread.
class JsonConflicts {
 public:
  JsonConflicts(MemTable& memtable, ConflictJournal& journal, OrphanSweep& orphans)
      : memtable_(memtable), journal_(journal), orphans_(orphans) {}

  // Call it after a concurrent entry is applied.
  void check_entry(const Entry& entry);
  void check_document(const ObjectKey& key);
  void clear_cache() {
    if (!cache_.array_steps.empty() || !cache_.container_texts.empty()) {
      cache_ = {};
    }
  }

 private:
  struct Cache {
    json::ArraySteps array_steps;
    std::map<Dot, std::string> container_texts;  // by the write that created the container
  };

  void check_cell(const ObjectKey& key, std::string_view name);
  void compare_values(AppliedJsonCells& cells, std::string_view name);
  void look_for_orphans(AppliedJsonCells& cells, std::string_view prefix);
  void note_orphans(const ObjectKey& key, std::string_view prefix);

  MemTable& memtable_;
  ConflictJournal& journal_;
  OrphanSweep& orphans_;
  Cache cache_;
};

}  // namespace starling::replica
