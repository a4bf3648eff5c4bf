// Gives a key a new text without a read of the old one (decision 0037).
#pragma once

#include <string_view>
#include <utility>

#include "server/replica/objects/object.h"

namespace starling::replica {

// The object for a command that writes this text, whatever the key holds. A text that is too long
// for a packed string saves nothing, because its checkpoint would read the old one.
[[nodiscard]] inline Object to_overwrite(Transaction& transaction, ObjectKey key,
                                         std::string_view text) {
  return text.size() <= PackedObject::most_row_bytes / 4
             ? Object(transaction, std::move(key), Object::ToOverwrite{})
             : Object(transaction, std::move(key));
}

}  // namespace starling::replica
