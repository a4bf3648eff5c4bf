// The settings of strong keys and the latest mark, as this node has applied them (R10.1).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "server/raft/messages.h"
#include "server/raft/settings.h"
#include "server/replica/memtable/memtable.h"

namespace starling::replica {

// A decoded copy of two cells of `internal_db`. If operators have named the first voters at two
// nodes at once, each cell has a value of each S, and that of the greater origin holds.
// Runs on: main thread.
class StrongState {
 public:
  // Call it after each entry that may have changed the cells. Returns the retry answers of a new
  // mark. If the settings cannot be read but `must_exist`, every key counts as pending.
  std::vector<strong::RetryAnswer> read(MemTable& memtable, const Origin& self, bool must_exist);
  // Marks may have been passed over, as by a state transfer.
  void note_gap() { ++gaps_; }

  // Null until voters are named. The address stays the same from then on.
  [[nodiscard]] const strong::Settings* settings() const {
    return settings_ ? &*settings_ : nullptr;
  }
  [[nodiscard]] const Dot& settings_dot() const { return settings_dot_; }
  // Null if all keys are ordinary.
  [[nodiscard]] const strong::Settings* rules() const {
    return settings_ && !settings_->rules.empty() ? &*settings_ : nullptr;
  }
  [[nodiscard]] bool is_voter(std::uint64_t node) const {
    return settings_ && settings_->is_voter(node);
  }
  [[nodiscard]] bool is_readable() const { return is_readable_; }

  // Without its receipts and retry answers. Empty before the first batch.
  [[nodiscard]] const strong::Mark& mark() const { return mark_; }
  [[nodiscard]] const Dot& mark_dot() const { return mark_dot_; }
  // The receipts for this process since the last call.
  [[nodiscard]] std::vector<strong::Receipt> take_receipts() {
    return std::exchange(receipts_, {});
  }
  // The messages that batches have published since the last call.
  [[nodiscard]] std::vector<wire::Message> take_messages() { return std::exchange(messages_, {}); }
  void drop_messages() { messages_.clear(); }
  [[nodiscard]] std::uint64_t gaps() const { return gaps_; }

 private:
  [[nodiscard]] bool read_settings(MemTable& memtable);
  [[nodiscard]] bool read_mark(MemTable& memtable, const Origin& self);

  std::optional<strong::Settings> settings_;
  Dot settings_dot_;
  strong::Mark mark_;
  Dot mark_dot_;
  std::vector<strong::Receipt> receipts_;
  std::vector<wire::Message> messages_;
  std::uint64_t gaps_ = 0;
  bool is_readable_ = true;
};

// Why the data of a node is refused (R10.6), for people.
[[nodiscard]] std::string wrote_strong_key(const ObjectKey& key);
[[nodiscard]] CellKey strong_settings_cell();
[[nodiscard]] CellKey strong_mark_cell();

}  // namespace starling::replica
