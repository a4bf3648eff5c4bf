// Reads ahead in a pipeline, so that memory of later requests can be prefetched.
#pragma once

#include <string_view>

#include "crdt/small_vector.h"
#include "server/replica/replica.h"

namespace starling::resp {

// The number of requests that are read together.
inline constexpr std::size_t lookahead = 16;

struct Ahead {
  // For each request the words that probably name its key and an element.
  SmallVector<replica::Replica::PrefetchHint, lookahead> asked;
  std::size_t requests = 0;
  std::string_view rest;  // the bytes after the last of `max` requests; else empty
};

// Reads complete requests from the front of `bytes`, up to `max`, in the form of arrays
// that every client library sends. The result is a guess, good enough for a prefetch: reading ends
// at the first request in another form.
[[nodiscard]] Ahead look_ahead(std::string_view bytes, std::size_t max = lookahead);

}  // namespace starling::resp
