// The part of a stored key that names the object. Bloom filters contain these prefixes as well as
// whole keys.
#pragma once

#include <memory>

#include <rocksdb/slice_transform.h>

namespace starling {

// The name of the transform is stored in every file. Change the name if the prefix of any key
// changes.
[[nodiscard]] std::shared_ptr<const rocksdb::SliceTransform> object_prefix_transform();

}  // namespace starling
