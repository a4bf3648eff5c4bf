// Positions of list elements. A position is the name of a cell, and the byte order of the names is
// the order of the list.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "crdt/dotted_cell.h"
#include "crdt/origin.h"
#include "crdt/short_string.h"

namespace starling {

// A position is one step, or several if the element was inserted between neighbours. A step has 32
// bytes and sorts by its numbers:
//   line i64 | origin | order i64
// `origin` pushed the element, and `order` is the n of that op, negative at the left end. A push at
// an end stays on the line of its own origin, or begins the next line. Example: A pushes two
// elements at the right end, then B pushes one:
//   (0, A, 1), (0, A, 2), (1, B, 1)
// So consecutive pushes of one node stay together, whatever other nodes push at the same time.
// Paths like those of Logoot would interleave them (Weiss, Urso, Molli 2009; Kleppmann et al.
// 2019). Two producers that take turns do not make positions longer.
//
// The pair (origin, order) is unique. It identifies the element, even after a move (decision 0020).
inline constexpr std::size_t list_step_size = 32;
// Repeated insertions into the same gap make positions longer. Insertions beyond this limit are
// refused.
inline constexpr std::size_t max_list_steps = 64;

enum class ListEnd : std::uint8_t { left, right };

// Returns a position between `before` and `after`, which are neighbours in the list. A neighbour is
// empty if there is none; in an empty list both are. `dot` is the dot of the op that inserts.
// nullopt if no position is left there.
[[nodiscard]] std::optional<std::string> list_position(std::string_view before,
                                                       std::string_view after, const Dot& dot);
// The same for a push at an end, usually without an allocation. `last` is the element at that end,
// or empty if the list is empty.
[[nodiscard]] std::optional<Subkey> pushed_list_position(std::string_view last, ListEnd end,
                                                         const Dot& dot);
// True if the op with this dot created the position, as `list_position` does. No earlier op can
// have written a cell of that name.
[[nodiscard]] bool is_new_position(std::string_view position, const Dot& dot);
// The position of element number `dot.n`, counted from 1, if the elements of that origin were moved
// to the right end of an empty list in the order of their dots.
[[nodiscard]] std::string numbered_list_position(const Dot& dot);
// The new position of `element` after a move to an end of a list. `last` is the element at that
// end, or empty if the list is empty. If several nodes concurrently move one element to the same
// place, all of them compute the same position, so the element appears there once.
[[nodiscard]] std::optional<std::string> moved_list_position(std::string_view element, ListEnd end,
                                                             std::string_view last);

// The element that a cell shows; empty if the element was removed.
[[nodiscard]] inline std::string_view list_value(const DottedCell& element) {
  const Sibling* winner = element.winner();
  return winner == nullptr ? std::string_view() : std::string_view(winner->bytes);
}

}  // namespace starling
