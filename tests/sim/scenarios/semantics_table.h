// Reads tests/semantics.txt, whose first lines explain the format.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "wire/messages.h"

namespace starling::sim {

struct SemanticsStep {
  std::vector<std::string> commands{};  // several are a MULTI
  std::vector<wire::Result> replies{};  // one for each command, or one Nil for all; empty: no error
};

struct SemanticsRow {
  std::string rule;  // the heading: a line of docs/reference/merge-rules.md
  std::string sentence;
  std::uint8_t db = 0;
  std::vector<SemanticsStep> before;
  std::vector<SemanticsStep> a;
  std::vector<std::string> expires_on_a;
  std::vector<SemanticsStep> b;
  std::vector<SemanticsStep> both;
  std::vector<std::string> why;
  std::vector<SemanticsStep> then_b;
  std::vector<SemanticsStep> then_both;
  std::optional<std::size_t> siblings;
};

// Throws std::runtime_error with the number of the line that is wrong.
[[nodiscard]] std::vector<SemanticsRow> read_semantics_table();

}  // namespace starling::sim
