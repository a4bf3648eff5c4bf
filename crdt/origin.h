// Identities of process starts (origins) and of ops (dots).
#pragma once

#include <compare>
#include <cstdint>
#include <functional>

namespace starling {

// One process start of one node (R1.2). The node id is drawn when the data directory is created.
// Every start takes a higher epoch and a new nonce. So a dot never names two ops, even after a
// crash, a restored backup or a copied disk.
//
// Origins sort by node, then epoch, then nonce. Totals are added in this order, and it breaks ties.
struct Origin {
  std::uint64_t node = 0;
  std::uint32_t epoch = 0;
  std::uint32_t nonce = 0;

  friend auto operator<=>(const Origin&, const Origin&) = default;
  // The same order, but faster, because version vectors are searched all the time.
  friend bool operator<(const Origin& a, const Origin& b) {
    return a.node != b.node ? a.node < b.node : a.start() < b.start();
  }
  // Epoch and nonce in one number. It identifies a start of the node and sorts like the origins.
  [[nodiscard]] std::uint64_t start() const {
    return (static_cast<std::uint64_t>(epoch) << 32) | nonce;
  }
};

// The node id of S, the origin of all writes of strong keys (R10). The ids of nodes are odd.
inline constexpr std::uint64_t strong_node = 0x5354'524F'4E47'0000;
[[nodiscard]] constexpr bool is_strong(const Origin& origin) { return origin.node == strong_node; }

// The permanent name of one op (R1.3): the n-th of its origin, counted from 1. n = 0 names no op.
struct Dot {
  Origin origin;
  std::uint64_t n = 0;

  friend auto operator<=>(const Dot&, const Dot&) = default;
};

struct OriginHash {
  [[nodiscard]] std::size_t operator()(const Origin& origin) const {
    return static_cast<std::size_t>(origin.node ^ (origin.start() * 0x9E3779B97F4A7C15ULL));
  }
};

}  // namespace starling
