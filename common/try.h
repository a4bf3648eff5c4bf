// Passes an error upward.
//
//   const std::string text = TRY(read_file(path));
//   TRY(parse(text, config));
#pragma once

#include <expected>
#include <utility>

// Gives the value of a `std::expected`, or returns its error from the enclosing function. Use it as
// a statement or as a whole initializer, and not in coroutines. g++ and clang both have statement
// expressions.
#define TRY(...)                                             \
  ({                                                         \
    auto try_result = (__VA_ARGS__);                         \
    if (!try_result) [[unlikely]] {                          \
      return std::unexpected(std::move(try_result).error()); \
    }                                                        \
    *std::move(try_result);                                  \
  })
