// Tells the writes of a mirror from other changes of its copy (R13.6). The simulator runs this,
// too.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>

#include <starling/watch.h>

namespace starling::cli {

// The clocks of two clusters differ, and each converts expiry times.
[[nodiscard]] bool is_same_expiry(std::optional<std::int64_t> one,
                                  std::optional<std::int64_t> other);

// The feed of the copy shows each write of the mirror again. Such an echo needs no comparison: if
// the owner has changed since, its own feed names the key. Forgetting a write is always safe.
class Echoes {
 public:
  void expect(std::span<const KeyChange> written);
  // The keys of the changes that are no echoes.
  [[nodiscard]] std::set<std::string> other_keys(std::span<const KeyChange> of_copy) const;
  void clear() { written_.clear(); }

 private:
  [[nodiscard]] bool is_echo(const KeyChange& change) const;

  std::map<std::string, std::map<std::string, KeyChange>> written_;  // by key and element
};

}  // namespace starling::cli
