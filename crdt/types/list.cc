#include "crdt/types/list.h"

#include <cstring>
#include <limits>

#include "crdt/mutants.h"
#include "crdt/varint.h"

namespace starling {
namespace {

constexpr std::uint64_t sign = std::uint64_t{1} << 63;  // flipped: negative numbers sort first

struct Step {
  std::int64_t line = 0;
  Origin origin;
  std::int64_t order = 0;
};

// The encoded form of a step.
struct StepBytes {
  std::uint64_t line;
  std::uint64_t node;
  std::uint32_t epoch;
  std::uint32_t nonce;
  std::uint64_t order;
};
static_assert(sizeof(StepBytes) == list_step_size);

StepBytes bytes_of(const Step& step) {
  return {big_endian(static_cast<std::uint64_t>(step.line) ^ sign), big_endian(step.origin.node),
          big_endian(step.origin.epoch), big_endian(step.origin.nonce),
          big_endian(static_cast<std::uint64_t>(step.order) ^ sign)};
}

std::string_view text_of(const StepBytes& bytes) {
  return {reinterpret_cast<const char*>(&bytes), sizeof bytes};
}

std::string encode(const Step& step, std::string_view parent = {}) {
  std::string out;
  out.reserve(parent.size() + list_step_size);
  out += parent;
  out += text_of(bytes_of(step));
  return out;
}

// A peer may send any bytes as a position. Missing bytes read as zeros.
Step decode(std::string_view position) {
  StepBytes bytes{};
  if (position.size() >= sizeof bytes) {
    std::memcpy(&bytes, position.data(), sizeof bytes);  // a known size needs no call
  } else {
    position.copy(reinterpret_cast<char*>(&bytes), position.size());
  }
  return {static_cast<std::int64_t>(big_endian(bytes.line) ^ sign),
          {big_endian(bytes.node), big_endian(bytes.epoch), big_endian(bytes.nonce)},
          static_cast<std::int64_t>(big_endian(bytes.order) ^ sign)};
}

// All but the last step.
std::string_view parent_of(std::string_view position) {
  return position.substr(0, (position.size() - 1) / list_step_size * list_step_size);
}

std::optional<std::int64_t> next_line(std::int64_t line, ListEnd end) {
  const auto limit = end == ListEnd::right ? std::numeric_limits<std::int64_t>::max()
                                           : std::numeric_limits<std::int64_t>::min();
  return line == limit ? std::nullopt : std::optional(end == ListEnd::right ? line + 1 : line - 1);
}

// The step after `step` in this direction: on the same line if the origin is the same, else on the
// next line.
std::optional<Step> beside(const Step& step, ListEnd end, const Dot& dot) {
  const auto n = static_cast<std::int64_t>(dot.n);
  const std::int64_t order = end == ListEnd::right ? n : -n;
  if (step.origin == dot.origin && !mutant("list_line_torn")) {
    return Step{step.line, dot.origin, order};
  }
  const auto line = next_line(step.line, end);
  return line ? std::optional(Step{*line, dot.origin, order}) : std::nullopt;
}

}  // namespace

std::optional<std::string> list_position(std::string_view before, std::string_view after,
                                         const Dot& dot) {
  const auto fits = [&](const std::string& position) {
    return (before.empty() || before < position) && (after.empty() || position < after) &&
           position.size() <= max_list_steps * list_step_size;
  };
  const auto go_on = [&](std::string_view parent, std::string_view from,
                         ListEnd end) -> std::optional<std::string> {
    const auto step = beside(decode(from), end, dot);
    if (!step) {
      return std::nullopt;
    }
    std::string position = encode(*step, parent);
    return fits(position) ? std::optional(std::move(position)) : std::nullopt;
  };
  const Step first{0, dot.origin, static_cast<std::int64_t>(dot.n)};
  if (before.empty() && after.empty()) {
    return encode(first);
  }
  // Try a position of one step first, so that pushes at an end do not make positions longer.
  if (after.empty() || before.empty()) {
    auto pushed =
        after.empty() ? go_on({}, before, ListEnd::right) : go_on({}, after, ListEnd::left);
    if (pushed) {
      return pushed;
    }
  }
  if (!before.empty()) {
    const std::string_view parent = parent_of(before);
    if (auto next = go_on(parent, before.substr(parent.size()), ListEnd::right)) {
      return next;
    }
  }
  if (!after.empty()) {
    const std::string_view parent = parent_of(after);
    if (auto next = go_on(parent, after.substr(parent.size()), ListEnd::left)) {
      return next;
    }
  }
  std::string below = encode(first, before);
  return fits(below) ? std::optional(std::move(below)) : std::nullopt;
}

std::optional<Subkey> pushed_list_position(std::string_view last, ListEnd end, const Dot& dot) {
  if (const auto step = last.empty() ? std::nullopt : beside(decode(last), end, dot)) {
    const StepBytes bytes = bytes_of(*step);
    if (end == ListEnd::left ? text_of(bytes) < last : last < text_of(bytes)) {
      return text_of(bytes);
    }
  }
  return end == ListEnd::left ? list_position({}, last, dot) : list_position(last, {}, dot);
}

bool is_new_position(std::string_view position, const Dot& dot) {
  if (position.empty() || position.size() % list_step_size != 0) {
    return false;
  }
  const Step last = decode(position.substr(position.size() - list_step_size));
  const auto n = static_cast<std::int64_t>(dot.n);
  return last.origin == dot.origin && (last.order == n || last.order == -n);
}

std::string numbered_list_position(const Dot& dot) {
  const auto n = static_cast<std::int64_t>(dot.n);
  return encode({n - 1, dot.origin, n});
}

std::optional<std::string> moved_list_position(std::string_view element, ListEnd end,
                                               std::string_view last) {
  const Step identity = decode(element.substr(parent_of(element).size()));
  if (last.empty()) {
    return encode({0, identity.origin, identity.order});
  }
  const auto line = next_line(decode(last).line, end);
  return line ? std::optional(encode({*line, identity.origin, identity.order})) : std::nullopt;
}

}  // namespace starling
