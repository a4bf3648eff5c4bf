// Holds back the changes of a MULTI until its EXEC has come.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "client/migration/change.h"
#include "client/migration/words.h"

namespace starling::migration {

// A file or a stream may end within a MULTI. Then none of its changes count, as in Redis.
class WholeTransactions {
 public:
  struct Changes {
    std::vector<Words> words;
    std::vector<std::uint64_t> ends;  // the offset of the last byte of each change
  };

  void add(Words words, std::uint64_t end) {
    const ChangeKind kind = kind_of_change(words);
    const bool stays_open = kind == ChangeKind::begin || (is_open() && kind != ChangeKind::end);
    open_.words.push_back(std::move(words));
    open_.ends.push_back(end);
    if (stays_open) {
      return;
    }
    for (std::size_t i = 0; i < open_.words.size(); ++i) {
      whole_.words.push_back(std::move(open_.words[i]));
      whole_.ends.push_back(open_.ends[i]);
    }
    open_.words.clear();
    open_.ends.clear();
  }
  // Removes and returns the changes before the open MULTI.
  [[nodiscard]] Changes take() { return std::exchange(whole_, {}); }
  [[nodiscard]] bool is_open() const { return !open_.words.empty(); }

 private:
  Changes whole_;
  Changes open_;
};

}  // namespace starling::migration
