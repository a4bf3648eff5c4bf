// The newest ops of a transaction, which its overlay does not have yet.
#pragma once

#include <bitset>
#include <cstddef>
#include <memory>
#include <span>

#include "crdt/cell_key.h"
#include "crdt/entry.h"
#include "crdt/small_vector.h"
#include "server/replica/memtable/cells/counts.h"

namespace starling::replica {

// Tells a write whether an element, field or member existed before. `base` is about the element
// itself or its register, `totals` about its counter cell. The counts of the object need this.
struct Seen {
  Presence base = Presence::unknown;
  Presence totals = Presence::unknown;
};

// A list of ops that finds out quickly that it has none about an object or a cell. Most requests
// with a thousand commands write a thousand keys, and read none of them again. A short list is
// searched from end to end; a long one has a filter of hashes. A command that writes many fields of
// one hash asks again and again for the ops that it has just added, so the list knows where these
// begin.
class PendingOps {
 public:
  struct Pending {
    std::size_t op;  // its index in the ops of the transaction
    Seen seen;
  };

  // Adds the last one of `ops`.
  void add_last(std::span<const Op> ops, Seen seen);
  // `ops`: those of the transaction.
  [[nodiscard]] bool have(std::span<const Op> ops, const ObjectKey& object) const {
    return !list_.empty() && search(ops, object);
  }
  // A part of the list that has all ops about the object, and perhaps others.
  [[nodiscard]] std::span<const Pending> around(std::span<const Op> ops,
                                                const ObjectKey& object) const;
  [[nodiscard]] bool have(std::span<const Op> ops, const ObjectKey& object,
                          const CellName& cell) const {
    return !list_.empty() && search(ops, object, cell);
  }
  [[nodiscard]] std::size_t size() const { return list_.size(); }
  [[nodiscard]] const Pending* begin() const { return list_.data(); }
  [[nodiscard]] const Pending* end() const { return list_.data() + list_.size(); }
  void clear();

 private:
  static constexpr std::size_t max_without_filter = 16;
  using Filter = std::bitset<std::size_t{1} << 14>;

  void filter(const CellKey& key);
  [[nodiscard]] bool search(std::span<const Op> ops, const ObjectKey& object) const;
  [[nodiscard]] bool search(std::span<const Op> ops, const ObjectKey& object,
                            const CellName& cell) const;

  SmallVector<Pending, 2> list_;
  // No op before this place is about the object of the last one.
  std::size_t newest_object_ = 0;
  std::unique_ptr<Filter> filter_;  // null if the list is short
};

}  // namespace starling::replica
