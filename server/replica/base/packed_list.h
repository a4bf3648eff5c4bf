// An intrusive list whose links take 12 bytes instead of 16.
#pragma once

#include <cstddef>

#include <boost/intrusive/circular_list_algorithms.hpp>
#include <boost/intrusive/derivation_value_traits.hpp>
#include <boost/intrusive/list.hpp>

#include "server/replica/base/packed_pointer.h"
#include "server/replica/base/prefetch.h"

namespace starling::replica {

struct PackedLinks {
  PackedPointer<PackedLinks> next;
  PackedPointer<PackedLinks> previous;
};

// Tells Boost.Intrusive how to follow the links.
struct PackedLinkTraits {
  using node = PackedLinks;
  using node_ptr = node*;
  using const_node_ptr = const node*;

  static node* get_next(const node* links) { return links->next.get(); }
  static node* get_previous(const node* links) { return links->previous.get(); }
  static void set_next(node* links, node* next) { links->next = next; }
  static void set_previous(node* links, node* previous) { links->previous = previous; }
};

// `T` derives from `PackedLinks`, and calls `leave_list` in its destructor.
template <typename T>
using PackedList =
    boost::intrusive::list<T,
                           boost::intrusive::value_traits<boost::intrusive::derivation_value_traits<
                               T, PackedLinkTraits, boost::intrusive::auto_unlink>>,
                           boost::intrusive::constant_time_size<false>>;

// Each step through a long list waits for memory. The waits at its two ends overlap.
template <typename List, typename Visit>
void for_each_from_both_ends(const List& list, const Visit& visit) {
  constexpr std::size_t usual_bytes = 48;  // that a visitor reads
  for (auto front = list.begin(), back = list.end(); front != back;) {
    prefetch_bytes(front->next.get(), usual_bytes);
    visit(*front++);
    if (front != back) {
      prefetch_bytes((--back)->previous.get(), usual_bytes);
      visit(*back);
    }
  }
}

// Does nothing if the element is in no list.
inline void leave_list(PackedLinks& element) {
  using Algorithms = boost::intrusive::circular_list_algorithms<PackedLinkTraits>;
  if (!Algorithms::inited(&element)) {
    Algorithms::unlink(&element);
    Algorithms::init(&element);
  }
}

}  // namespace starling::replica
