#include "storage/rocksdb/object_prefix.h"

#include "storage/key_row.h"

namespace starling {
namespace {

class ObjectPrefix final : public rocksdb::SliceTransform {
 public:
  const char* Name() const override { return "starling.ObjectPrefix.0"; }
  bool InDomain(const rocksdb::Slice& key) const override {
    return object_prefix_of({key.data(), key.size()}).has_value();
  }
  rocksdb::Slice Transform(const rocksdb::Slice& key) const override {
    const auto prefix = object_prefix_of({key.data(), key.size()});
    return prefix ? rocksdb::Slice(prefix->data(), prefix->size()) : key;
  }
};

}  // namespace

std::shared_ptr<const rocksdb::SliceTransform> object_prefix_transform() {
  return std::make_shared<ObjectPrefix>();
}

}  // namespace starling
