// A vector whose first N elements need no allocation. Most cells have one sibling and most version
// vectors have few components, so the usual operation never touches the heap. Boost's container is
// header-only and well maintained; see docs/internals/dependencies.md.
#pragma once

#include <cstddef>

#include <boost/container/small_vector.hpp>

namespace starling {

template <typename T, std::size_t N>
using SmallVector = boost::container::small_vector<T, N>;

}  // namespace starling
