#include "server/replica/objects/pending_ops.h"

#include <algorithm>
#include <functional>
#include <string_view>

#include "server/replica/base/object_key_hash.h"

namespace starling::replica {
namespace {

std::size_t hash_of(const ObjectKey& object, const CellName& cell) {
  const std::size_t name = cell.place() != 0 || cell.subkey().empty()
                               ? cell.order()
                               : std::hash<std::string_view>()(cell.subkey());
  return (ObjectKeyHash()(object) ^ name) * 0x9E3779B97F4A7C15u >> 32u;
}

}  // namespace

void PendingOps::filter(const CellKey& key) {
  filter_->set(ObjectKeyHash()(key.object) % filter_->size());
  filter_->set(hash_of(key.object, key.cell) % filter_->size());
}

void PendingOps::add_last(std::span<const Op> ops, Seen seen) {
  const ObjectKey& object = ops.back().key.object;
  if (!list_.empty() && ops[list_.back().op].key.object != object) {
    newest_object_ = have(ops, object) ? 0 : list_.size();
  }
  list_.push_back({ops.size() - 1, seen});
  if (filter_ != nullptr) {
    filter(ops.back().key);
  } else if (list_.size() > max_without_filter) {
    filter_ = std::make_unique<Filter>();
    for (const Pending& pending : list_) {
      filter(ops[pending.op].key);
    }
  }
}

std::span<const PendingOps::Pending> PendingOps::around(std::span<const Op> ops,
                                                        const ObjectKey& object) const {
  if (filter_ != nullptr && !filter_->test(ObjectKeyHash()(object) % filter_->size())) {
    return {};
  }
  const std::span<const Pending> all(begin(), end());
  return !all.empty() && ops[all.back().op].key.object == object ? all.subspan(newest_object_)
                                                                 : all;
}

bool PendingOps::search(std::span<const Op> ops, const ObjectKey& object) const {
  return std::ranges::any_of(around(ops, object), [&](const Pending& pending) {
    return ops[pending.op].key.object == object;
  });
}

bool PendingOps::search(std::span<const Op> ops, const ObjectKey& object,
                        const CellName& cell) const {
  if (filter_ != nullptr && !filter_->test(hash_of(object, cell) % filter_->size())) {
    return false;
  }
  return std::ranges::any_of(list_, [&](const Pending& pending) {
    const CellKey& key = ops[pending.op].key;
    return key.cell == cell && key.object == object;
  });
}

void PendingOps::clear() {
  list_.clear();
  newest_object_ = 0;
  filter_.reset();
}

}  // namespace starling::replica
