#include "server/replica/objects/types/hyperloglog.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "crdt/mutants.h"

namespace starling::replica {
namespace {

CellKey root_cell(const Object& object) { return object.cell(CellKind::hyperloglog_root); }
CellKey chunk_cell(const Object& object, std::size_t number) {
  return object.cell(CellKind::hyperloglog_chunk, std::string(1, static_cast<char>(number)));
}

bool counts_for(Transaction& tx, const Sibling& sibling) {
  return !mutant("hll_own_only") || sibling.dot.origin == tx.upcoming().origin;
}

// Joins the registers in the root cell. Returns true if further registers are in chunks.
bool join_root(const Object& object, HyperLogLog& into) {
  bool spread = false;
  if (object.holds(ObjectType::hyperloglog)) {
    Transaction& tx = object.transaction();
    for (const Sibling& sibling : tx.dotted(root_cell(object)).siblings()) {
      spread = spread || sibling.bytes.view() == HyperLogLog::spread;
      if (counts_for(tx, sibling)) {
        into.join_root(sibling.bytes);
      }
    }
  }
  return spread;
}

void join_chunk(const Object& object, std::size_t number, HyperLogLog& into) {
  Transaction& tx = object.transaction();
  for (const Sibling& sibling : tx.dotted(chunk_cell(object, number)).siblings()) {
    if (counts_for(tx, sibling)) {
      into.join_chunk(number, sibling.bytes);
    }
  }
}

// True if the register was raised. nullopt if that needs a join: of siblings, or into another form.
std::optional<bool> raise_in_place(Object& object, const HyperLogLog::Register& wanted) {
  Transaction& tx = object.transaction();
  const auto number = static_cast<char>(wanted.index / HyperLogLog::chunk_registers);
  const CellName name(CellKind::hyperloglog_chunk, {&number, 1});
  const auto chunks = tx.dotted(object.key(), name).siblings();
  if (std::ranges::any_of(chunks, [&](const Sibling& chunk) {
        return HyperLogLog::chunk_covers(chunk.bytes, wanted);
      })) {
    return false;
  }
  const auto raised =
      chunks.size() == 1 ? HyperLogLog::raised_chunk(chunks.front().bytes, wanted) : std::nullopt;
  bool is_spread = true;
  for (const Sibling& root : tx.dotted(root_cell(object)).siblings()) {
    if (HyperLogLog::root_covers(root.bytes, wanted)) {
      return false;
    }
    is_spread = is_spread && root.bytes.view() == HyperLogLog::spread;
  }
  if (!raised || !is_spread) {
    return std::nullopt;
  }
  const auto write = [&] {
    object.create(ObjectType::hyperloglog);
    tx.assign({object.key(), name}, *raised);
    tx.assign(root_cell(object), HyperLogLog::spread);
  };
  tx.together(std::cref(write));
  return true;
}

}  // namespace

HyperLogLog read_hyperloglog(const Object& object) {
  HyperLogLog all;
  if (join_root(object, all)) {
    for (std::size_t i = 0; i < HyperLogLog::chunk_count; ++i) {
      join_chunk(object, i, all);
    }
  }
  return all;
}

std::uint64_t count_hyperloglog(const Object& object) {
  Transaction& tx = object.transaction();
  HyperLogLogEstimates& estimates = tx.memtable().indexes().estimates;
  const bool is_committed = object.holds(ObjectType::hyperloglog) && !tx.has_changed(object.key());
  if (const auto known = is_committed ? estimates.get(object.key()) : std::nullopt) {
    return *known;
  }
  const std::uint64_t count = read_hyperloglog(object).count();
  if (is_committed && !tx.error()) {
    estimates.put(object.key(), count);
  }
  return count;
}

// The root is written with every chunk. So the root exists as long as any chunk does, whatever a
// concurrent delete removes, and readers know that there are chunks.
bool join_hyperloglog(Object& object, const HyperLogLog& more) {
  Transaction& tx = object.transaction();
  HyperLogLog root;
  const bool was_spread = join_root(object, root);
  HyperLogLog seen = root;
  for (std::size_t i = 0; was_spread && i < HyperLogLog::chunk_count; ++i) {
    if (more.used(i) > 0) {
      join_chunk(object, i, seen);
    }
  }
  // A key that this command has just made anew has no root yet.
  if (object.holds(ObjectType::hyperloglog) && seen.covers(more) &&
      !tx.dotted(root_cell(object)).empty()) {
    return false;
  }
  root.join(more);
  if (!was_spread && root.used() <= HyperLogLog::max_in_root) {
    object.create(ObjectType::hyperloglog);
    tx.assign(root_cell(object), root.root());
    return true;
  }
  // The registers of the root move to the chunks, too.
  std::vector<std::pair<std::size_t, std::string>> raised;
  for (std::size_t i = 0; i < HyperLogLog::chunk_count; ++i) {
    if (root.used(i) > 0) {
      HyperLogLog chunk;
      if (was_spread) {
        join_chunk(object, i, chunk);
      }
      if (!chunk.covers(root, i)) {
        chunk.join(root);
        raised.emplace_back(i, chunk.chunk(i));
      }
    }
  }
  tx.together([&] {
    object.create(ObjectType::hyperloglog);
    for (const auto& [number, bytes] : raised) {
      tx.assign(chunk_cell(object, number), bytes);
    }
    tx.assign(root_cell(object), HyperLogLog::spread);
  });
  return true;
}

bool add_to_hyperloglog(Object& object, std::string_view element) {
  if (object.holds(ObjectType::hyperloglog)) {
    if (const auto raised = raise_in_place(object, HyperLogLog::register_of(element))) {
      return *raised;
    }
  }
  HyperLogLog more;
  more.add(element);
  return join_hyperloglog(object, more);
}

}  // namespace starling::replica
