// A hash map that grows in small steps.
#pragma once

#include <bit>
#include <cstddef>
#include <deque>
#include <functional>
#include <iterator>
#include <memory>
#include <tuple>
#include <type_traits>
#include <utility>

#include <boost/unordered/unordered_flat_set.hpp>

namespace starling::replica {

// std::unordered_map rehashes all of its elements when it grows. For a million elements that takes
// 0.2 s, in which the main thread does nothing else. Linear hashing (Litwin, VLDB 1980) splits one
// shard at a time, so no insertion moves more than some thousand elements. A shard is a flat table
// of hashes and pointers, so a split or a miss reads no element. Elements never move in memory, as
// in std::unordered_map. Any insertion invalidates all iterators, an erasure only those to the
// erased element. A moved-from map may only be destroyed or assigned to. Thread rule: as
// std::unordered_map.
template <typename Key, typename Value, typename Hash = std::hash<Key>,
          typename Equal = std::equal_to<Key>>
class LinearHashMap {
  struct Slot {
    std::size_t hash;
    mutable std::unique_ptr<std::pair<const Key, Value>> element;  // a split takes it
  };
  template <typename K>
  struct Probe {
    std::size_t hash;
    const K& key;
  };
  struct SlotHash {
    using is_transparent = void;
    std::size_t operator()(const auto& slot_or_probe) const { return slot_or_probe.hash; }
  };
  struct SlotEqual {
    using is_transparent = void;
    bool operator()(const Slot& a, const Slot& b) const { return a.element == b.element; }
    template <typename K>
    bool operator()(const Probe<K>& a, const Slot& b) const {
      return a.hash == b.hash && Equal()(a.key, b.element->first);
    }
  };
  using Shard = boost::unordered_flat_set<Slot, SlotHash, SlotEqual>;
  template <bool is_const>
  class Iterator;

 public:
  using value_type = std::pair<const Key, Value>;
  using iterator = Iterator<false>;
  using const_iterator = Iterator<true>;

  LinearHashMap() = default;
  LinearHashMap(LinearHashMap&&) = default;
  LinearHashMap& operator=(LinearHashMap&&) = default;

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool empty() const { return size_ == 0; }

  [[nodiscard]] iterator begin() { return first_from(*this, 0); }
  [[nodiscard]] const_iterator begin() const { return first_from(*this, 0); }
  [[nodiscard]] iterator end() { return first_from(*this, shards_.size()); }
  [[nodiscard]] const_iterator end() const { return first_from(*this, shards_.size()); }

  template <typename K>
  [[nodiscard]] iterator find(const K& key) {
    return find_in(*this, key);
  }
  template <typename K>
  [[nodiscard]] const_iterator find(const K& key) const {
    return find_in(*this, key);
  }
  template <typename K>
  [[nodiscard]] bool contains(const K& key) const {
    return find(key) != end();
  }

  template <typename K, typename... Args>
  std::pair<iterator, bool> try_emplace(K&& key, Args&&... args) {
    make_room();
    const std::size_t hash = Hash()(key);
    const std::size_t shard = shard_of(hash);
    Shard& slots = shards_[shard];
    if (const auto at = slots.find(Probe<std::decay_t<K>>{hash, key}); at != slots.end()) {
      return {iterator(*this, shard, at), false};
    }
    auto element = std::make_unique<value_type>(std::piecewise_construct,
                                                std::forward_as_tuple(std::forward<K>(key)),
                                                std::forward_as_tuple(std::forward<Args>(args)...));
    ++size_;
    return {iterator(*this, shard, slots.insert(Slot{hash, std::move(element)}).first), true};
  }
  void erase(iterator element) {
    --size_;
    shards_[element.shard_].erase(element.at_);
  }

 private:
  static constexpr std::size_t shard_size = 4096;  // on average, once there are two shards

  template <bool is_const>
  class Iterator {
    using Map = std::conditional_t<is_const, const LinearHashMap, LinearHashMap>;
    using At = typename Shard::const_iterator;

   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = std::pair<const Key, Value>;
    using difference_type = std::ptrdiff_t;
    using reference = std::conditional_t<is_const, const value_type&, value_type&>;
    using pointer = std::conditional_t<is_const, const value_type*, value_type*>;

    Iterator() = default;
    [[nodiscard]] reference operator*() const { return *at_->element; }
    [[nodiscard]] pointer operator->() const { return at_->element.get(); }
    Iterator& operator++() {
      ++at_;
      to_element();
      return *this;
    }
    Iterator operator++(int) {
      Iterator before = *this;
      ++*this;
      return before;
    }
    friend bool operator==(const Iterator&, const Iterator&) = default;

   private:
    friend LinearHashMap;
    Iterator(Map& map, std::size_t shard, At at) : map_(&map), shard_(shard), at_(at) {}

    // Skips empty shards. The end of the map is the end of the last shard.
    void to_element() {
      while (at_ == map_->shards_[shard_].end() && shard_ + 1 < map_->shards_.size()) {
        at_ = map_->shards_[++shard_].begin();
      }
    }

    Map* map_ = nullptr;
    std::size_t shard_ = 0;
    At at_{};
  };

  template <typename Self>
  static auto first_from(Self& self, std::size_t shard) {
    using It = Iterator<std::is_const_v<Self>>;
    if (shard == self.shards_.size()) {
      return It(self, shard - 1, self.shards_.back().end());
    }
    It it(self, shard, self.shards_[shard].begin());
    it.to_element();
    return it;
  }
  template <typename Self, typename K>
  static auto find_in(Self& self, const K& key) {
    using It = Iterator<std::is_const_v<Self>>;
    if (self.empty()) {
      return self.end();  // without the cost of a hash
    }
    const std::size_t hash = Hash()(key);
    const std::size_t shard = self.shard_of(hash);
    const auto at = self.shards_[shard].find(Probe<K>{hash, key});
    return at == self.shards_[shard].end() ? self.end() : It(self, shard, at);
  }

  // With 2^k <= shards < 2^(k+1), shards that are already split use k+1 bits of the hash, the rest
  // use k bits.
  [[nodiscard]] std::size_t shard_of(std::size_t hash) const {
    const std::size_t whole = std::bit_floor(shards_.size());
    const std::size_t shard = hash & (2 * whole - 1);
    return shard < shards_.size() ? shard : shard & (whole - 1);
  }

  void make_room() {
    if (size_ < shards_.size() * shard_size) {
      return;
    }
    Shard& split = shards_[shards_.size() - std::bit_floor(shards_.size())];
    const Shard old = std::exchange(split, Shard(shard_size));
    shards_.emplace_back(shard_size);
    for (const Slot& slot : old) {
      shards_[shard_of(slot.hash)].insert(Slot{slot.hash, std::move(slot.element)});
    }
  }

  std::deque<Shard> shards_ = std::deque<Shard>(1);
  std::size_t size_ = 0;
};

}  // namespace starling::replica
