// The channels and patterns of one client.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "server/resp/access/user.h"
#include "server/resp/events/pubsub.h"

namespace starling::resp {

// Only PubSub changes them, together with its own index from names to clients.
class Subscriptions {
 public:
  using Names = std::set<std::string, std::less<>>;
  static constexpr std::size_t max_bytes = 16u << 20;
  [[nodiscard]] static std::size_t bytes_for(std::string_view name) { return name.size() + 256; }

  // False if the client has that subscription already.
  bool add(Space space, std::string_view channel) {
    return insert(space == Space::shard ? shard_channels_ : channels_, channel);
  }
  bool add_pattern(std::string_view pattern) { return insert(patterns_, pattern); }
  // The subscription must exist.
  void remove(Space space, std::string_view channel) {
    erase(space == Space::shard ? shard_channels_ : channels_, channel);
  }
  void remove_pattern(std::string_view pattern) { erase(patterns_, pattern); }

  [[nodiscard]] const Names& channels(Space space) const {
    return space == Space::shard ? shard_channels_ : channels_;
  }
  [[nodiscard]] const Names& patterns() const { return patterns_; }
  // The number in replies to SUBSCRIBE and its relatives.
  [[nodiscard]] std::size_t count(Space space) const {
    return space == Space::shard ? shard_channels_.size() : channels_.size() + patterns_.size();
  }
  [[nodiscard]] bool any() const { return bytes_ > 0; }
  [[nodiscard]] std::size_t bytes() const { return bytes_; }

  [[nodiscard]] bool are_allowed_for(const User& user) const {
    const auto allows = [&](const Names& names, bool are_patterns) {
      return std::ranges::all_of(
          names, [&](const std::string& name) { return user.allows_channel(name, are_patterns); });
    };
    return allows(channels_, false) && allows(shard_channels_, false) && allows(patterns_, true);
  }

 private:
  bool insert(Names& names, std::string_view name) {
    const bool is_new = names.emplace(name).second;
    bytes_ += is_new ? bytes_for(name) : 0;
    return is_new;
  }
  void erase(Names& names, std::string_view name) {
    bytes_ -= bytes_for(name);
    names.erase(names.find(name));
  }

  std::size_t bytes_ = 0;
  Names channels_;
  Names shard_channels_;
  Names patterns_;
};

}  // namespace starling::resp
