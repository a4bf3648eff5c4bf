// Writes copies of JSON documents. A copy may exceed the size limit, as after a merge, so a large
// one is written in parts, parents first.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/error.h"
#include "server/replica/objects/object.h"
#include "wire/json/parts.h"

namespace starling::replica {

// Replaces everything under the key. An error is a reason for people; then nothing is written.
[[nodiscard]] Expected<void> restore_document(Object& object, std::string_view text);

// For parts that come in requests of their own. Until the last one, a cell of the document counts
// them. So an interrupted copy can resume, and no part is written twice or into another document.

[[nodiscard]] bool is_unfinished_copy(const Object& object);
// The number of parts that the key has; 0 if it holds no unfinished copy of this document.
[[nodiscard]] std::uint64_t copied_parts(const Object& object, const json::PartPlace& place);
// Part 0 replaces the value and keeps the TTL. Any other part must be the next one.
[[nodiscard]] Expected<void> restore_document_part(Object& object, std::string_view text,
                                                   const json::PartPlace& place);

}  // namespace starling::replica
