// The keys that clients have copied into caches of their own (CLIENT TRACKING).
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "crdt/cell_key.h"
#include "server/replica/base/object_key_hash.h"

namespace starling::replica {

// Remembers who has read which key, and reports a key to its readers when it changes here: by a
// client, by another node, or at its deadline. The key is then forgotten: a reader that reads it
// again is remembered again.
// The table is bounded. A key that has to go is reported as if it had changed, so that nobody keeps
// a copy without being told of changes.
// Runs on: main thread.
class TrackedKeys {
 public:
  using Reader = std::uint64_t;
  struct Limits {
    std::size_t keys = 1'000'000;
    std::size_t bytes = std::numeric_limits<std::size_t>::max();
  };
  struct Changes {
    struct Read {
      ObjectKey key;
      std::vector<Reader> readers;
    };
    std::vector<Read> read;          // keys that had readers
    std::vector<ObjectKey> written;  // all keys, while `set_lists_all` is on
    bool everything = false;         // every key may have changed
  };
  // The length of Changes::written; further writes count as a change of everything.
  static constexpr std::size_t max_written = 100'000;
  // The memory of one key besides its name and its readers.
  static constexpr std::size_t bytes_of_key = 128;
  static constexpr std::size_t bytes_of_deadline = 64;

  void limit(Limits limits);
  [[nodiscard]] const Limits& limits() const { return limits_; }
  // `ends_ms`: when the key or one of its fields expires next.
  void remember(const ObjectKey& key, Reader reader, std::optional<std::int64_t> ends_ms = {});
  // For a read at another node, whose keys are known only afterwards. Pass the result of the first
  // call to the second one, which reports the key at once if it may have changed in between.
  [[nodiscard]] std::uint64_t begin_remote_read();
  void remember_since(std::uint64_t begin, const ObjectKey& key, Reader reader,
                      std::optional<std::int64_t> ends_ms);
  // Reports all written keys, too, whoever has read them.
  void set_lists_all(bool wanted) { lists_all_ = wanted; }

  // False if no write needs to be reported.
  [[nodiscard]] bool wants(const ObjectKey& key) const {
    return lists_all_ || !last_writes_.empty() || (!keys_.empty() && keys_.contains(key));
  }
  [[nodiscard]] bool any() const { return lists_all_ || !last_writes_.empty() || !keys_.empty(); }
  void wrote(const ObjectKey& key);
  [[nodiscard]] bool has_deadlines() const { return !deadlines_.empty(); }
  // Reports the keys whose time has come, because their deletes may be minutes away. Returns the
  // milliseconds until the next call has work.
  [[nodiscard]] std::int64_t report_ended(std::int64_t now_ms);
  // After a flush or a state transfer.
  void wrote_everything();

  void clear();  // nobody is tracked any more

  [[nodiscard]] bool has_changes() const { return has_changes_; }
  // The changes since the last call.
  [[nodiscard]] Changes take();

  [[nodiscard]] std::size_t keys() const { return keys_.size(); }
  [[nodiscard]] std::size_t readers() const { return readers_; }  // summed over all keys

 private:
  using Deadlines = std::multimap<std::int64_t, const ObjectKey*>;  // the keys are in `keys_`
  struct Tracked {
    std::vector<Reader> readers;
    std::optional<Deadlines::iterator> deadline;
  };
  using Table = std::unordered_map<ObjectKey, Tracked, ObjectKeyHash>;

  void report(Table::iterator at);
  void make_room();

  Limits limits_;
  Table keys_;
  Deadlines deadlines_;
  std::size_t readers_ = 0;
  std::size_t bytes_ = 0;
  std::size_t next_to_go_ = 0;  // a bucket of `keys_`
  // The number of the last write, by a hash of the key. Empty until a remote read begins.
  std::vector<std::uint64_t> last_writes_;
  std::uint64_t writes_ = 0;
  std::uint64_t cleared_ = 0;  // the writes up to this one are missing from `last_writes_`
  bool lists_all_ = false;
  bool has_changes_ = false;
  Changes changes_;
};

}  // namespace starling::replica
