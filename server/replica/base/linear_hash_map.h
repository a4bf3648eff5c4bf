// A hash map that grows in small steps.
#pragma once

#include <bit>
#include <cstddef>
#include <deque>
#include <functional>
#include <iterator>
#include <type_traits>
#include <unordered_map>
#include <utility>

namespace starling::replica {

// std::unordered_map rehashes all of its elements when it grows. For a million elements that takes
// 0.2 s, in which the strand does nothing else. Linear hashing (Litwin, VLDB 1980) splits one shard
// at a time, so no insertion moves more than some thousand elements.
// Elements never move in memory, as in std::unordered_map. Any insertion invalidates all iterators,
// an erasure only those to the erased element. A moved-from map may only be destroyed or assigned
// to.
// Thread rule: as std::unordered_map.
template <typename Key, typename Value, typename Hash = std::hash<Key>,
          typename Equal = std::equal_to<Key>>
class LinearHashMap {
  using Shard = std::unordered_map<Key, Value, Hash, Equal>;
  template <bool is_const>
  class Iterator;

 public:
  using value_type = typename Shard::value_type;
  using iterator = Iterator<false>;
  using const_iterator = Iterator<true>;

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
    const std::size_t shard = shard_of(Hash()(key));
    const auto [it, fresh] =
        shards_[shard].try_emplace(std::forward<K>(key), std::forward<Args>(args)...);
    size_ += fresh ? 1 : 0;
    return {iterator(*this, shard, it), fresh};
  }
  // Returns the next element.
  iterator erase(iterator element) {
    --size_;
    iterator next(*this, element.shard_, shards_[element.shard_].erase(element.at_));
    next.to_element();
    return next;
  }

 private:
  static constexpr std::size_t shard_size = 4096;  // on average, once there are two shards

  template <bool is_const>
  class Iterator {
    using Map = std::conditional_t<is_const, const LinearHashMap, LinearHashMap>;
    using At =
        std::conditional_t<is_const, typename Shard::const_iterator, typename Shard::iterator>;

   public:
    using iterator_category = std::forward_iterator_tag;
    using value_type = typename Shard::value_type;
    using difference_type = std::ptrdiff_t;
    using reference = std::conditional_t<is_const, const value_type&, value_type&>;
    using pointer = std::conditional_t<is_const, const value_type*, value_type*>;

    Iterator() = default;
    [[nodiscard]] reference operator*() const { return *at_; }
    [[nodiscard]] pointer operator->() const { return &*at_; }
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
    const std::size_t shard = self.shard_of(Hash()(key));
    const auto at = self.shards_[shard].find(key);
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
    const std::size_t fresh = shards_.size();
    Shard& next = shards_.emplace_back();
    for (auto it = split.begin(); it != split.end();) {
      const auto element = it++;
      if (shard_of(Hash()(element->first)) == fresh) {
        next.insert(split.extract(element));
      }
    }
  }

  std::deque<Shard> shards_ = std::deque<Shard>(1);
  std::size_t size_ = 0;
};

}  // namespace starling::replica
