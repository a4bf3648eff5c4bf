// JSON text to values (RFC 8259).
#pragma once

#include <string>
#include <string_view>

#include "common/error.h"
#include "crdt/json/value.h"

namespace starling::json {

// Of two members with one name, the value of the second takes the place of the first. An error
// says what is wrong and where: "expected value at line 1 column 7". Charges each value.
[[nodiscard]] Expected<Value> parse(std::string_view text, const Charge& charge = {});

}  // namespace starling::json
