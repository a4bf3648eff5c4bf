// Words with quotes, as in inline requests and in the first line of a script.
#pragma once

#include <deque>
#include <string>
#include <string_view>

namespace starling::resp {

// Splits a line into words like redis-cli: words are separated by spaces, "…" may contain \n \r \t
// \b \a \\ \" \xHH, '…' may contain \'. False if a quote is not closed or does not end its word.
[[nodiscard]] bool split_arguments(std::string_view line, std::deque<std::string>& words);

}  // namespace starling::resp
