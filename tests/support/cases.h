// The number of cases of a random test.
#pragma once

#include <cstdlib>
#include <string_view>

namespace starling::test {

// STARLING_DEEP=1 (`./dev test --deep`) gives a hundred times as many.
template <typename Number>
Number cases(Number normal) {
  const char* deep = std::getenv("STARLING_DEEP");
#ifdef STARLING_SANITIZED
  normal /= 10;  // a case takes twenty times as long
#endif
  return deep != nullptr && std::string_view(deep) != "0" ? normal * 100 : normal;
}

}  // namespace starling::test
