#include "crdt/deadline.h"

#include <algorithm>

#include "crdt/mutants.h"

namespace starling {

std::optional<std::int64_t> deadline_of(const DottedCell& cell) {
  std::optional<std::int64_t> latest;
  for (const Sibling& sibling : cell.siblings()) {
    const std::int64_t at = decode_deadline(sibling.bytes);
    latest = !latest                    ? at
             : mutant("first_deadline") ? std::min(*latest, at)
                                        : std::max(*latest, at);
  }
  return latest == never_expires ? std::nullopt : latest;
}

}  // namespace starling
