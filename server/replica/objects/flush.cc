#include "server/replica/objects/flush.h"

#include <cstddef>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "crdt/mutants.h"
#include "server/replica/memtable/object_walk.h"
#include "server/replica/objects/keyspace.h"

namespace starling::replica {
namespace {

using InScope = std::function<bool(std::uint8_t db)>;

// The visible counter cells of the object at which the walk stands.
std::vector<CellName> counters_at(Transaction& transaction, ObjectWalk& walk) {
  std::vector<CellName> names;
  if (const auto seen = walk.counters(collect_counters(names)); !seen) {
    transaction.fail(seen.error());
  }
  return names;
}

// Turns a flush that outgrows its entry into a long command, or refuses it.
void check_size(Transaction& transaction) {
  if (!transaction.fits_entry() && transaction.step(SIZE_MAX)) {  // it cannot become a long command
    transaction.fail(
        {StoreError::Code::refused,
         std::string("there are too many counters to flush them in one step; ") +
             (transaction.is_batch() ? "a flush of strong keys has only one, so delete keys first"
                                     : "send the flush outside of MULTI and scripts")});
  }
}

void reset_all(Transaction& transaction, const ObjectKey& object,
               const std::vector<CellName>& counters) {
  for (const CellName& name : counters) {
    transaction.reset({object, name});
    check_size(transaction);
  }
}

void kill_rest(Transaction& transaction, ScopeLevel level, std::uint8_t db) {
  if (!transaction.error()) {
    transaction.kill_all(level, db);
    check_size(transaction);
  }
}

void reset_counters(Transaction& transaction, const InScope& in_scope) {
  std::set<ObjectKey> touched;
  for (unsigned db = 0; db < 256; ++db) {
    for (ObjectKey& object : transaction.touched(static_cast<std::uint8_t>(db))) {
      if (in_scope(object.db)) {
        touched.insert(std::move(object));
      }
    }
  }
  for (const ObjectKey& object : touched) {
    std::vector<CellName> counters;
    transaction.for_each(object, collect_counters(counters));
    reset_all(transaction, object, counters);
  }
  ObjectWalk walk(transaction.memtable(), 0);
  for (; walk.valid() && transaction.step(); walk.next()) {
    const ObjectKey& object = walk.object();
    if (in_scope(object.db) && !touched.contains(object) && !transaction.emptied(object.db)) {
      reset_all(transaction, object, counters_at(transaction, walk));
    }
  }
  if (!walk.status()) {
    transaction.fail(walk.status().error());
  }
}

// The keys with counters among some keys from a hash on, and the hash of the next page.
struct CounterPage {
  std::vector<ObjectKey> keys;
  std::optional<std::uint64_t> next;
};

CounterPage find_counters(Transaction& transaction, const InScope& in_scope, std::uint64_t from) {
  constexpr std::size_t keys_per_page = 250;
  CounterPage page;
  ObjectWalk walk(transaction.memtable(), from);
  for (std::size_t seen = 0; walk.valid(); ++seen, walk.next()) {
    if (std::exchange(from, walk.place()) != walk.place() && seen >= keys_per_page) {
      page.next = walk.place();
      break;
    }
    if (in_scope(walk.object().db) && !counters_at(transaction, walk).empty()) {
      page.keys.push_back(walk.object());
    }
  }
  if (!walk.status()) {
    transaction.fail(walk.status().error());
  }
  return page;
}

// Deletes whole keys: if the command does not reach its end, resets alone would leave each counter
// with the value that was assigned to it before its increments.
void delete_keys_with_counters(Transaction& transaction, const InScope& in_scope) {
  for (std::optional<std::uint64_t> from = 0; from && transaction.end_part();) {
    const CounterPage page = find_counters(transaction, in_scope, *from);
    for (const ObjectKey& key : page.keys) {
      transaction.kill(key);
    }
    from = page.next;
  }
}

// Call this before the kill, so that the context of the kill covers the resets.
void remove_counters(Transaction& transaction, const InScope& in_scope) {
  if (transaction.is_long()) {
    delete_keys_with_counters(transaction, in_scope);
  } else {
    reset_counters(transaction, in_scope);
  }
}

void kill_scope(Transaction& transaction, ScopeLevel level, std::uint8_t db) {
  const bool is_all = level == ScopeLevel::group;
  // An empty database has no counters, and the search would pass over the keys of all others.
  const bool is_empty =
      !is_all && rough_key_count(transaction, db) == 0 && key_count(transaction, db) == 0;
  if (!is_empty && !mutant("flush_leaves_totals")) {
    remove_counters(transaction, [&](std::uint8_t of) { return is_all || of == db; });
  }
  kill_rest(transaction, level, db);
}

}  // namespace

void kill_database(Transaction& transaction, std::uint8_t db) {
  transaction.touch_database(db);
  kill_scope(transaction, ScopeLevel::database, db);
}

void kill_group(Transaction& transaction) { kill_scope(transaction, ScopeLevel::group, 0); }

void kill_all_databases_but(Transaction& transaction, std::uint8_t spared) {
  std::set<std::uint8_t> databases;  // that have anything
  remove_counters(transaction, [&](std::uint8_t db) {
    if (db != spared) {
      databases.insert(db);
    }
    return db != spared;
  });
  for (const std::uint8_t db : databases) {
    kill_rest(transaction, ScopeLevel::database, db);
  }
}

std::optional<CellName> delete_part(Transaction& transaction, const ObjectKey& key,
                                    const std::optional<CellName>& from, bool expired) {
  constexpr std::size_t counters_per_part = 512;  // each may need two reads of the disk
  constexpr std::size_t bytes_per_part = 256u << 10;
  std::optional<CellName> next;
  std::vector<CellName> counters;
  std::size_t seen = 0;
  std::size_t bytes = 0;
  transaction.for_each(key, from.value_or(CellName::first_at(CellKind{0})), CellKind{0xFF},
                       [&](const CellName& name, const CellValue& value) {
                         if (!is_totals(name.kind())) {
                           return MemTable::Walk::next_kind;
                         }
                         if (++seen > counters_per_part || bytes > bytes_per_part) {
                           next = name;
                           return MemTable::Walk::stop;
                         }
                         if (is_present(value)) {
                           counters.push_back(name);
                           bytes += name.subkey().size();
                         }
                         return MemTable::Walk::on;
                       });
  for (const CellName& name : counters) {
    transaction.reset({key, name});
  }
  if (next) {
    return next;
  }
  // Increments may have arrived meanwhile, and an earlier part in a batch may have been lost.
  if (const Counts left = transaction.counts(key);
      from && left.field_totals + left.member_totals > 0) {
    return CellName::first_at(CellKind{0});
  }
  transaction.kill(key, expired, CellName::first_at(CellKind{0xFF}));
  return std::nullopt;
}

}  // namespace starling::replica
