#include "server/replica/objects/keyspace.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "server/replica/memtable/object_walk.h"
#include "server/replica/memtable/visibility.h"

namespace starling::replica {
namespace {

std::optional<ListedKey> listed(const Transaction& transaction, const ObjectKey& object,
                                const VisibleType& shown) {
  const ObjectType type = client_type(shown.type());
  const KeyGuard* const guard = transaction.guard();
  return type == ObjectType::none || (guard != nullptr && !guard->serves(object))
             ? std::nullopt
             : std::optional(ListedKey{std::string(object.key), type, shown.deadline()});
}

constexpr std::uint64_t beyond = ~std::uint64_t{0};  // behind every key hash
constexpr std::size_t max_strangers = 1000;          // keys of other databases in one page
constexpr std::size_t max_hidden = 10'000;           // deleted and expired keys in one page

// Merges the keys of the memtable and the keys that the transaction has changed, in the order of
// their hashes. Keys with the same hash come in no particular order. As far as the memtable has a
// list of the keys, the walk looks only at these.
class KeyWalk {
 public:
  KeyWalk(Transaction& transaction, std::uint8_t db, std::uint64_t from_place,
          std::uint64_t to_place = beyond)
      : tx_(transaction),
        db_(db),
        lists_(transaction.memtable().key_lists()),
        list_(transaction.emptied(db) ? nullptr : lists_.find(db)),
        met_from_(std::max(from_place, list_ != nullptr ? list_->known_to : 0)),
        below_(transaction.memtable(), transaction.emptied(db) ? beyond : met_from_) {
    for (ObjectKey& object : transaction.touched(db)) {
      if (const std::uint64_t place = hash_key(object); place >= from_place) {
        by_key_.push_back({place, std::move(object), true});
      }
    }
    if (list_ != nullptr) {
      for (auto next = list_->keys.lower_bound({from_place, {}});
           next != list_->keys.end() && next->first < to_place; ++next) {
        if (ObjectKey object{db, next->second}; !transaction.has_touched(object)) {
          by_key_.push_back({next->first, std::move(object), false});
        }
      }
    }
    std::ranges::sort(by_key_, {}, &ByKey::place);
    note_error();
  }

  [[nodiscard]] bool valid() const { return !tx_.error() && (below_.valid() || mine_valid()); }
  [[nodiscard]] std::uint64_t place() const {
    return is_mine() ? by_key_[next_].place : below_.place();
  }
  [[nodiscard]] bool of_other_database() const { return !is_mine() && below_.object().db != db_; }
  // How many of these it has passed.
  [[nodiscard]] std::size_t strangers() const { return strangers_; }

  // Returns the current key and moves to the next one; nullopt if the key is not visible.
  std::optional<ListedKey> take() { return is_mine() ? take_mine() : take_below(); }

  // Call this when the walk ends. If keys of other databases were in the way, the memtable gets a
  // list, or a longer one.
  void learn() {
    const bool goes_on_from_list = met_from_ == (list_ != nullptr ? list_->known_to : 0);
    if (has_met_all_ && goes_on_from_list && strangers_ >= strangers_per_key * (met_.size() + 1) &&
        !tx_.error()) {
      lists_.learn(db_, met_, below_.valid() ? below_.place() : beyond);
    }
  }
  // Ends the walk between two places, for a later one that continues there.
  void suspend() { below_.suspend(std::max(place(), met_from_)); }

 private:
  static constexpr std::size_t strangers_per_key = 16;
  struct ByKey {
    std::uint64_t place = 0;
    ObjectKey object;
    bool is_touched = false;  // by the transaction; otherwise it is from the list
  };

  [[nodiscard]] bool mine_valid() const { return next_ < by_key_.size(); }
  [[nodiscard]] bool is_mine() const {
    return mine_valid() && (!below_.valid() || by_key_[next_].place <= below_.place());
  }
  void note_error() {
    if (!below_.status()) {
      tx_.fail(below_.status().error());
    }
  }

  std::optional<ListedKey> take_mine() {
    const auto& [place, object, is_touched] = by_key_[next_++];
    VisibleType shown(tx_.now_ms(), tx_.memtable().offsets());
    bool has_cells = false;
    tx_.for_each(object, [&](const CellName& name, const CellValue& value) {
      has_cells = true;
      return shown.see(name, value);
    });
    if (!has_cells && !is_touched && !tx_.error()) {
      lists_.forget(db_, {place, object.key});
    }
    return listed(tx_, object, shown);
  }

  std::optional<ListedKey> take_below() {
    std::optional<ListedKey> found;
    const ObjectKey& object = below_.object();
    constexpr std::size_t few = 64;  // with more keys among so few strangers there is no list
    if (object.db != db_) {
      ++strangers_;
    } else if (has_met_all_) {
      met_.emplace_back(below_.place(), object.key);
      has_met_all_ = met_.size() <= few + strangers_ / strangers_per_key;
    }
    if (object.db == db_ && !tx_.has_touched(object)) {
      VisibleType shown(tx_.now_ms(), tx_.memtable().offsets());
      const auto seen = below_.cells(
          [&](const CellName& name, const CellValue& value) { return shown.see(name, value); });
      if (!seen) {
        tx_.fail(seen.error());
        return found;
      }
      found = listed(tx_, object, shown);
    }
    below_.next();
    note_error();
    return found;
  }

  Transaction& tx_;
  std::uint8_t db_;
  KeyLists& lists_;
  const KeyLists::List* list_;
  std::uint64_t met_from_;
  ObjectWalk below_;
  std::vector<KeyLists::Key> met_;  // keys of this database in `below_`
  bool has_met_all_ = true;         // false: there were too many, and `met_` lacks the later ones
  std::size_t strangers_ = 0;
  std::vector<ByKey> by_key_;
  std::size_t next_ = 0;
};

}  // namespace

KeyPage scan(Transaction& transaction, std::uint8_t db, std::uint64_t cursor, std::size_t count) {
  constexpr std::size_t max_page_bytes = 8u << 20;
  KeyPage page;
  std::size_t bytes = 0;
  std::size_t left = std::max<std::size_t>(count, 1);
  std::size_t strangers = 0;
  std::size_t hidden = 0;
  std::uint64_t place = cursor;
  KeyWalk walk(transaction, db, cursor);
  while (walk.valid()) {
    if (walk.place() != place &&
        (left == 0 || strangers == max_strangers || hidden == max_hidden)) {
      page.next = walk.place();
      walk.learn();
      walk.suspend();
      return page;
    }
    place = walk.place();
    const bool is_stranger = walk.of_other_database();
    if (auto key = walk.take()) {
      bytes += key->key.size();
      page.keys.push_back(std::move(*key));
      left = left > 0 && bytes < max_page_bytes ? left - 1 : 0;
    } else if (is_stranger) {
      strangers = std::min(strangers + 1, max_strangers);
    } else {
      hidden = std::min(hidden + 1, max_hidden);
    }
  }
  walk.learn();
  return page;
}

std::int64_t key_count(Transaction& transaction, std::uint8_t db) {
  if (transaction.error()) {
    return 0;
  }
  MemTable& memtable = transaction.memtable();
  const bool emptied = transaction.emptied(db);
  const auto below = emptied ? StoreResult<std::int64_t>(0) : memtable.key_counts().exact(db);
  if (!below) {
    transaction.fail(below.error());
    return 0;
  }
  std::int64_t count = *below;
  for (const ObjectKey& object : transaction.touched(db)) {
    ExistsFinder now;
    transaction.for_each(
        object, [&](const CellName& name, const CellValue& value) { return now.see(name, value); });
    const auto before = emptied ? StoreResult<bool>(false) : memtable.exists(object);
    if (!before) {
      transaction.fail(before.error());
      return 0;
    }
    count += (now.exists() ? 1 : 0) - (*before ? 1 : 0);
  }
  return transaction.error() ? 0 : count;
}

namespace {

// The estimate of the keys if an exact count would need more reads than `max_count`; otherwise
// nullopt.
std::optional<std::int64_t> estimate_if_slow(Transaction& transaction, std::uint8_t db,
                                             std::size_t max_count) {
  if (transaction.error() || !transaction.empty()) {
    return std::nullopt;
  }
  const auto estimate = transaction.memtable().key_counts().estimate(db);
  if (!estimate) {
    transaction.fail(estimate.error());
  }
  return estimate && estimate->reads > max_count ? std::optional(estimate->keys) : std::nullopt;
}

}  // namespace

std::int64_t rough_key_count(Transaction& transaction, std::uint8_t db) {
  constexpr std::size_t few = 1'000;
  const auto estimate = estimate_if_slow(transaction, db, few);
  // Programs that copy data skip a database without keys, and a sample may miss a small one.
  return estimate ? std::max<std::int64_t>(*estimate, 1) : key_count(transaction, db);
}

std::int64_t patient_key_count(Transaction& transaction, std::uint8_t db) {
  constexpr std::size_t few = 5'000;
  const auto is_slow = [&] { return estimate_if_slow(transaction, db, few).has_value(); };
  if (!is_slow() || !transaction.await_checkpoint() || !is_slow()) {
    return key_count(transaction, db);
  }
  // Many keys have changed again. The count of the checkpoint was true while this command ran.
  const auto stored = transaction.memtable().key_counts().stored(db);
  if (!stored) {
    transaction.fail(stored.error());
  }
  return stored.value_or(0);
}

namespace {

// The visible keys with hashes in [from, to). Once there is a key, the walk ends after so many keys
// of other databases.
std::vector<ListedKey> keys_between(Transaction& transaction, std::uint8_t db, std::uint64_t from,
                                    std::uint64_t to, std::size_t strangers = SIZE_MAX) {
  std::vector<ListedKey> keys;
  KeyWalk walk(transaction, db, from, to);
  while (walk.valid() && walk.place() < to && (keys.empty() || walk.strangers() < strangers)) {
    if (auto key = walk.take()) {
      keys.push_back(std::move(*key));
    }
  }
  walk.learn();
  return keys;
}

// Returns the next visible key. The choice is not quite fair, because a key behind a wide gap is
// more likely. Used only for databases whose keys have nearly all expired, or that have few keys
// among those of other databases.
std::optional<ListedKey> next_key(Transaction& transaction, std::uint8_t db, std::uint64_t from) {
  for (const std::uint64_t begin : {from, std::uint64_t{0}}) {
    for (KeyWalk walk(transaction, db, begin); walk.valid();) {
      if (auto key = walk.take()) {
        return key;
      }
    }
  }
  return std::nullopt;
}

// Draws among the objects in memory. Returns nullopt if few of them are visible keys of `db`.
std::optional<ListedKey> random_in_memory(Transaction& transaction, std::uint8_t db,
                                          const std::function<std::uint64_t()>& random) {
  constexpr int draws = 64;
  for (int i = 0; i < draws && !transaction.error(); ++i) {
    const ObjectEntry* const entry = transaction.memtable().objects().draw(random());
    if (entry == nullptr || entry->db() != db) {
      continue;
    }
    const ObjectKey object = entry->object();
    VisibleType shown(transaction.now_ms(), transaction.memtable().offsets());
    transaction.for_each(object, [&](const CellName& name, const CellValue& value) {
      return shown.see(name, value);
    });
    if (auto key = listed(transaction, object, shown)) {
      return key;
    }
  }
  return std::nullopt;
}

}  // namespace

std::optional<ListedKey> random_key(Transaction& transaction, std::uint8_t db,
                                    const std::function<std::uint64_t()>& random) {
  constexpr std::uint64_t places = std::uint64_t{1} << key_hash_bits;
  constexpr std::uint64_t keys_per_window = 8;
  constexpr std::size_t bound = 2 * keys_per_window;  // one window in 270 has more keys
  constexpr std::uint64_t few = 40;
  constexpr int tries = 64;
  const auto count = static_cast<std::uint64_t>(patient_key_count(transaction, db));
  if (count == 0 || transaction.error()) {
    return std::nullopt;
  }
  if (transaction.empty() &&
      std::cmp_equal(count, transaction.memtable().generations().keys_in_memory(db))) {
    if (auto key = random_in_memory(transaction, db, random)) {
      return key;
    }
  }
  if (count <= few) {
    // Until there is a list of all these keys, the choice is among those that are known.
    auto keys = keys_between(transaction, db, 0, places, 20 * max_strangers);
    return keys.empty() ? std::nullopt : std::optional(std::move(keys[random() % keys.size()]));
  }
  const std::uint64_t windows = count / keys_per_window;
  const std::uint64_t width = places / windows + 1;
  for (int i = 0; i < tries; ++i) {
    const std::uint64_t window = random() % windows;
    auto keys = keys_between(transaction, db, window * width, (window + 1) * width);
    // Choose as if every window had `bound` keys, some of them empty. So each key has the same
    // probability, except that it is a tenth lower in a fuller window. Each try costs an iterator.
    if (const std::uint64_t choice = random() % std::max(bound, keys.size());
        choice < keys.size()) {
      return std::move(keys[choice]);
    }
  }
  return next_key(transaction, db, random() % places);
}

}  // namespace starling::replica
