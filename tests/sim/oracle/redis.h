// A Redis command under the specification. The commands for lists and for sorted sets have files of
// their own.
#pragma once

#include <array>
#include <charconv>
#include <cmath>
#include <cstdlib>
#include <span>
#include <string>

#include "tests/sim/base/redis_command.h"
#include "tests/sim/oracle/act.h"

namespace starling::sim {

class OracleCommand {
 public:
  OracleCommand(Act& act, const wire::Command& command) : act_(act), words_(command.args) {}

 protected:
  [[nodiscard]] std::span<const std::string> from(std::size_t first) const {
    return std::span(words_).subspan(first);
  }
  static wire::Result wrong_type() { return wire::Error{wire::ErrorCode::wrong_type, {}}; }
  // Runs `command` if the key has this type or does not exist.
  template <typename Do>
  wire::Result of_type(ObjectType type, const Do& command) {
    return act_.wrong(type) ? wrong_type() : wire::Result(command());
  }

  static std::int64_t integer(const std::string& word) {
    std::int64_t value = 0;
    std::from_chars(word.data(), word.data() + word.size(), value);
    return value;
  }

  static double real(const std::string& word) { return std::strtod(word.c_str(), nullptr); }

  static std::string text_of(double score) {
    if (std::isinf(score)) {
      return score > 0 ? "inf" : "-inf";
    }
    std::array<char, 400> text{};  // no score of a run is so far from 1 that it gets an exponent
    return {text.data(),
            std::to_chars(text.begin(), text.end(), score, std::chars_format::fixed).ptr};
  }

  static wire::Result text_or_nil(const std::optional<std::string>& text) {
    return text ? wire::Result(*text) : wire::Result(wire::Nil{});
  }

  Act& act_;
  const Words& words_;
};

// nullopt: the command is for another type, or the oracle does not know it.
[[nodiscard]] std::optional<wire::Result> act_on_list(Act& act, const wire::Command& command);
[[nodiscard]] std::optional<wire::Result> act_on_json(Act& act, const wire::Command& command);
[[nodiscard]] std::optional<wire::Result> act_on_stream(Act& act, const wire::Command& command);
[[nodiscard]] std::optional<wire::Result> act_on_sorted_set(Act& act, const wire::Command& command);

}  // namespace starling::sim
