// Holds back the changes of a MULTI until its EXEC has come.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "client/kvctl/redis/replication/change.h"
#include "client/kvctl/redis/replication/keydb_envelopes.h"
#include "client/kvctl/redis/words.h"

namespace starling::migration {

// A file or a stream may end within a MULTI. Then none of its changes count, as in Redis.
class WholeTransactions {
 public:
  struct Changes {
    std::vector<Args> words;
    std::vector<std::uint64_t> ends;  // the offset of the last byte of each change
  };

  // `before` and `end`: the offsets of the last bytes of the previous change and of this one.
  void add(Args words, std::uint64_t before, std::uint64_t end) {
    auto wrapped = is_word(words.front(), "RREPLAY") ? envelopes_.unwrap(words) : std::nullopt;
    if (!wrapped) {
      hold(std::move(words), end);
      return;
    }
    for (Args& command : *wrapped) {  // no run can resume within an envelope
      const bool is_last = &command == &wrapped->back();
      hold(std::move(command), is_last ? end : before);
    }
  }
  // Removes and returns the changes before the open MULTI.
  [[nodiscard]] Changes take() { return std::exchange(whole_, {}); }
  [[nodiscard]] bool is_open() const { return !open_.words.empty(); }

 private:
  void hold(Args words, std::uint64_t end) {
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

  KeyDbEnvelopes envelopes_;
  Changes whole_;
  Changes open_;
};

}  // namespace starling::migration
