// Checks properties on random cases. STARLING_DEEP=1 (`./dev test --deep`) runs a hundred times as
// many cases, the sanitizer builds a tenth. A failure prints the smallest case found, and a line
// for RC_PARAMS that reproduces it.
#pragma once

#include <chrono>
#include <iostream>
#include <sstream>
#include <string>
#include <string_view>

#include <doctest/doctest.h>
#include <rapidcheck.h>
#include <rapidcheck/detail/TestListenerAdapter.h>

#include "tests/support/cases.h"

namespace starling::test {

template <typename Property>
void check_property(const std::string& sentence, int normal_cases, Property&& property) {
  rc::detail::TestMetadata metadata;
  metadata.id = sentence;
  metadata.description = sentence;
  rc::detail::TestParams params = rc::detail::configuration().testParams;
  params.maxSuccess = cases(normal_cases);
  rc::detail::TestListenerAdapter quiet;
  const auto start = std::chrono::steady_clock::now();
  const auto result =
      rc::detail::checkProperty(rc::detail::toProperty(std::forward<Property>(property)), metadata,
                                params, quiet, rc::detail::configuration().reproduce);
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
  std::ostringstream report;
  rc::detail::printResultMessage(result, report);
  CHECK_MESSAGE(result.template is<rc::detail::SuccessResult>(), sentence, ": ", report.str());
  std::cout << sentence << ": " << params.maxSuccess << " cases, " << took.count() << " s, seed "
            << params.seed << '\n';
}

}  // namespace starling::test
