// A reader of the change feed that keeps a copy of database 0, and asks any node (I12).
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/world/cluster.h"
#include "wire/resp/reply_parser.h"

namespace starling::sim {

class FeedReader {
 public:
  explicit FeedReader(Cluster& cluster) : cluster_(cluster) {}

  // Takes one page. Returns the changes in it; none if the node does not answer at once.
  std::vector<resp::Reply> poll(std::size_t node, std::size_t count = 1000);
  // Polls random nodes until this time.
  void roam(std::uint64_t seed, std::uint64_t until_us);
  // Reads to the end of the feed, and complains if the copy differs from the keys of the node.
  void check_copy(std::size_t node);

  [[nodiscard]] std::size_t resets() const { return resets_; }

 private:
  struct Copy {
    std::string type;
    std::map<std::string, std::string> elements;  // a string has one without a name
    std::set<std::string> expiring;               // those with a TTL
    bool expires = false;
  };

  [[nodiscard]] bool catch_up(std::size_t node);
  void reset();
  void apply(const resp::Reply& change);
  [[nodiscard]] bool read_again(std::size_t node, const std::string& key, Copy& copy);

  Cluster& cluster_;
  std::string cursor_ = "ALL";
  std::string last_error_;
  bool is_at_end_ = false;
  std::size_t resets_ = 0;
  std::map<std::string, Copy> keys_;
  std::set<std::string> unread_;
};

}  // namespace starling::sim
