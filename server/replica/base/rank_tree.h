// A sorted set that finds an item by its rank, and the rank of an item.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <numeric>
#include <span>
#include <utility>
#include <vector>

namespace starling::replica {

// A B+ tree whose inner nodes know the number of items under each child (an order-statistic tree;
// Cormen et al., section 14.1). A search among a million items passes four nodes.
//
// Invariants: only the root may be empty. No copy of an erased item stays in the tree, so an item
// may point to memory that ends with it. Thread rule: as std::set.
template <typename Item, std::size_t fan_out = 64>
class RankTree {
 public:
  // Requires that the tree does not have the item.
  void insert(const Item& item) {
    if (root_.is_full()) {
      Node old = std::exchange(root_, {});
      root_.add_child(0, std::move(old));
    }
    root_.insert(item);
  }
  // Requires that the tree has the item.
  void erase(const Item& item) {
    root_.erase(item);
    while (root_.children.size() == 1) {
      root_ = Node(std::move(root_.children.front()));
    }
  }

  // `before` must be true for a first part of the items and false for the rest.
  template <typename Before>
  [[nodiscard]] std::size_t count_before(const Before& before) const {
    std::size_t count = 0;
    for (const Node* node = &root_;;) {
      const std::size_t i = node->bound(before);
      count += node->count_of_first(i);
      if (i >= node->children.size()) {
        return count;
      }
      node = &node->children[i];
    }
  }

  struct Place {
    std::span<const Item> leaf;  // valid until the next change
    std::size_t index = 0;
  };
  // Requires that the tree has more than `rank` items.
  [[nodiscard]] Place find(std::size_t rank) const {
    const Node* node = &root_;
    while (!node->is_leaf()) {
      std::size_t i = 0;
      while (rank >= node->counts[i]) {
        rank -= node->counts[i++];
      }
      node = &node->children[i];
    }
    return {node->items, rank};
  }

 private:
  static auto at(auto& vector, std::size_t i) {
    return vector.begin() + static_cast<std::ptrdiff_t>(i);
  }

  struct Node {
    std::vector<Item> items;          // of an inner node: the last item under each child
    std::vector<std::size_t> counts;  // of the items under each child
    std::vector<Node> children;

    [[nodiscard]] bool is_leaf() const { return children.empty(); }
    [[nodiscard]] bool is_full() const { return items.size() == fan_out; }
    [[nodiscard]] std::size_t bound(const auto& before) const {
      return static_cast<std::size_t>(std::ranges::partition_point(items, before) - items.begin());
    }
    [[nodiscard]] std::size_t index_of(const Item& item) const {
      return bound([&](const Item& other) { return other < item; });
    }
    [[nodiscard]] std::size_t count_of_first(std::size_t n) const {
      return is_leaf() ? n : std::reduce(counts.begin(), at(counts, n));
    }

    // Requires that the node is not full.
    void insert(const Item& item) {
      std::size_t i = index_of(item);
      if (is_leaf()) {
        items.insert(at(items, i), item);
        return;
      }
      const bool is_last = i == items.size();
      i -= is_last ? 1 : 0;
      if (children[i].is_full()) {
        // Items that come in order, such as times, leave nodes that are nearly full.
        split_child(i, is_last ? fan_out - 1 : fan_out / 2);
        i += items[i] < item ? 1 : 0;
      }
      children[i].insert(item);
      ++counts[i];
      if (is_last) {
        items[i] = item;
      }
    }
    void erase(const Item& item) {
      const std::size_t i = index_of(item);
      if (is_leaf()) {
        items.erase(at(items, i));
        return;
      }
      children[i].erase(item);
      if (--counts[i] == 0) {
        drop_child(i);
        return;
      }
      items[i] = children[i].items.back();
      if (fits_with_next(i)) {
        merge_with_next(i);
      } else if (i > 0 && fits_with_next(i - 1)) {
        merge_with_next(i - 1);
      }
    }

    void split_child(std::size_t i, std::size_t from) {
      Node upper;
      children[i].move_tail(from, upper);
      add_child(i + 1, std::move(upper));
      items[i] = children[i].items.back();
      counts[i] -= counts[i + 1];
    }
    // A quarter stays free, so that a merge and a split do not take turns.
    [[nodiscard]] bool fits_with_next(std::size_t i) const {
      return i + 1 < children.size() &&
             children[i].items.size() + children[i + 1].items.size() <= fan_out * 3 / 4;
    }
    void merge_with_next(std::size_t i) {
      children[i + 1].move_tail(0, children[i]);
      items[i] = items[i + 1];
      counts[i] += counts[i + 1];
      drop_child(i + 1);
    }

    void add_child(std::size_t i, Node child) {
      items.insert(at(items, i), child.items.back());
      counts.insert(at(counts, i), child.count_of_first(child.items.size()));
      children.insert(at(children, i), std::move(child));
    }
    void drop_child(std::size_t i) {
      items.erase(at(items, i));
      counts.erase(at(counts, i));
      children.erase(at(children, i));
    }
    // Moves the slots from this one on to the end of another node.
    void move_tail(std::size_t from, Node& to) {
      const auto move = [from](auto& source, auto& target) {
        std::move(at(source, from), source.end(), std::back_inserter(target));
        source.erase(at(source, from), source.end());
      };
      move(items, to.items);
      if (!is_leaf()) {
        move(counts, to.counts);
        move(children, to.children);
      }
    }
  };

  Node root_;
};

}  // namespace starling::replica
