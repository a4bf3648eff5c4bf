// Random elements of a set, a hash or a sorted set, without a walk over all of them (decision
// 0005).
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/replica/objects/object.h"
#include "server/resp/call.h"

namespace starling::resp {

// Chooses elements at random, each with the same probability.
class Chooser {
 public:
  Chooser(Call& call, const replica::Object& object, ObjectType type)
      : call_(call), object_(object), type_(type), size_(object.size(type)) {}

  // nullopt if the collection is empty.
  [[nodiscard]] std::optional<std::string> one();
  // `count` different elements, or all if there are fewer.
  [[nodiscard]] std::vector<std::string> different(std::uint64_t count);
  // `count` elements, possibly with repetitions; nullopt if they are too many for a reply.
  [[nodiscard]] std::optional<std::vector<std::string>> any(std::uint64_t count);

 private:
  [[nodiscard]] std::uint64_t below(std::uint64_t bound);
  [[nodiscard]] std::string pick();
  [[nodiscard]] std::optional<std::string> pick_in_memory();

  Call& call_;
  const replica::Object& object_;
  ObjectType type_;
  std::int64_t size_;
};

// The COUNT of SRANDMEMBER, HRANDFIELD and ZRANDMEMBER. A negative one allows repetitions. If it is
// no number, or too large for any reply, answers the error and returns nullopt before anything is
// allocated.
[[nodiscard]] std::optional<std::int64_t> random_count(const Call& call, std::size_t argument);
// Chooses as COUNT says. If the reply would be too large, answers the error and returns nullopt.
[[nodiscard]] std::optional<std::vector<std::string>> choose(Call& call,
                                                             const replica::Object& object,
                                                             ObjectType type, std::int64_t count);
// HRANDFIELD and ZRANDMEMBER. `with` is WITHVALUES or WITHSCORES; `reply` writes the value or
// score.
void random_pairs(Call& call, ObjectType type, std::string_view with,
                  const std::function<void(const replica::Object&, std::string_view)>& reply);

}  // namespace starling::resp
