// User bytes in JSON: text where they are UTF-8, {"b64": …} where they are not, and where text of
// a megabyte or more has many control characters.
#pragma once

#include <string_view>

#include "common/text/json_writer.h"

namespace starling::replica {

void write_bytes(JsonWriter& json, std::string_view bytes);

}  // namespace starling::replica
