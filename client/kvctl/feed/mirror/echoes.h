// Tells the writes of a mirror from other changes of its copy (R13.6). The simulator runs this,
// too.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <starling/watch.h>

namespace starling::cli {

// Each node converts expiry times with its own clock.
[[nodiscard]] bool is_same_expiry(std::optional<std::int64_t> one,
                                  std::optional<std::int64_t> other);

// The feed of the copy shows each write of the mirror again. Such an echo needs no comparison: if
// the owner has changed since, its own feed names the key. Forgetting a write is always safe.
// Only hashes are kept, so the size of the values does not matter.
class Echoes {
 public:
  void expect(const KeyChange& written);
  void forget(const std::string& key);
  void clear() { written_.clear(); }
  void remove_from(std::vector<KeyChange>& of_copy) const;

 private:
  struct Write {
    std::size_t content_hash = 0;
    std::optional<std::int64_t> expires_at_ms;
  };

  std::map<std::pair<std::size_t, std::size_t>, Write> written_;  // by key, and by its part
};

}  // namespace starling::cli
