// Checks all small histories, where random ones only find the likely ones. It takes up to three
// operations (four with STARLING_DEEP=1) in all combinations: which of them had seen which others,
// on which nodes they ran, and what they did. For each it tries all orders in which a replica may
// apply them, and all pairs of states that may be joined. All of these must give the same state,
// and that state must match the specification (docs/internals/testing.md).
#include <cstddef>
#include <functional>
#include <iostream>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include <doctest/doctest.h>

#include "tests/crdt/as_specified.h"
#include "tests/crdt/history.h"
#include "tests/crdt/property.h"

namespace starling::test {
namespace {

const std::string the_key = "k";

// Operations are numbered in the order of their timestamps, which agrees with their causal order.
// So histories that differ only in numbers are checked once.
struct World {
  using Operations = unsigned;  // a set with one bit for each operation

  std::vector<Operations> seen;  // for each operation those that it had seen; transitive
  // Named by its first operation; a node sees all its earlier operations.
  std::vector<std::size_t> node;
  std::vector<std::size_t> act;  // indexes into the operations of the type

  [[nodiscard]] std::size_t size() const { return seen.size(); }
  [[nodiscard]] static bool has(Operations set, std::size_t i) { return (set >> i & 1) != 0; }
};

// Runs an operation on a replica and records it for the specification. False if it was refused or
// changed nothing.
using Act = std::function<bool(Replica&, Deed&)>;

Act meant(Verb verb, const std::function<void(Replica&, Deed&)>& act) {
  return [verb, act](Replica& replica, Deed& deed) {
    deed.verb = verb;
    act(replica, deed);
    return true;
  };
}

struct Type {
  std::string name;
  std::vector<Act> acts;
  History::Check check;
};

class Explorer {
 public:
  Explorer(const Type& type, const World& world) : type_(type), world_(world) {}

  // Returns an empty text or the first difference. Histories in which an operation changes nothing
  // are skipped, because a smaller one covers them.
  std::string explore() {
    for (std::size_t i = 0; i < world_.size(); ++i) {
      if (!write(i)) {
        return "";
      }
    }
    std::string wrong;
    for (const bool cold : {false, true}) {
      wrong = wrong.empty() ? apply_in_every_order(Replica(origin_of(99), cold), 0) : wrong;
    }
    return wrong.empty() ? join_every_pair() : wrong;
  }
  [[nodiscard]] std::size_t states() const { return states_; }

 private:
  bool write(std::size_t i) {
    Replica replica(origin_of(world_.node[i] + 1));
    for (std::size_t before = 0; before < i; ++before) {
      if (World::has(world_.seen[i], before)) {
        replica.receive(entries_[before]);
      }
    }
    Deed deed;
    deed.key = the_key;
    deed.seen = Deed::Seen(world_.seen[i]);
    replica.begin(1000 + i);
    const bool done = type_.acts[world_.act[i]](replica, deed);
    const Sent entry = replica.commit();
    if (!done || entry == nullptr) {
      return false;
    }
    deed.when = {entry->entry.hlc, replica.origin(), i};
    deeds_.push_back(std::move(deed));
    entries_.push_back(entry);
    return true;
  }

  std::string apply_in_every_order(const Replica& replica, World::Operations applied) {
    if (std::string wrong = arrive(replica, applied); !wrong.empty()) {
      return wrong;
    }
    for (std::size_t i = 0; i < world_.size(); ++i) {
      if (World::has(applied, i) || (world_.seen[i] & ~applied) != 0) {
        continue;
      }
      Replica next = replica;
      next.receive(entries_[i]);
      if (std::string wrong = apply_in_every_order(next, applied | 1u << i); !wrong.empty()) {
        return wrong;
      }
    }
    return "";
  }

  std::string arrive(const Replica& replica, World::Operations applied) {
    ++states_;
    const auto [known, first] = by_applied_.emplace(applied, replica);
    if (!first) {
      return replica == known->second ? "" : "two orders give two states";
    }
    return type_.check(replica, Specification(deeds_, Deed::Seen(applied)), the_key);
  }

  std::string join_every_pair() {
    for (const auto& [here, replica] : by_applied_) {
      for (const auto& [there, other] : by_applied_) {
        Replica joined = replica;
        joined.take_over(other);
        ++states_;
        if (!(joined == by_applied_.at(here | there))) {
          return "a state joined with another is not what all their entries give";
        }
      }
    }
    return "";
  }

  const Type& type_;
  const World& world_;
  std::vector<Sent> entries_;
  std::vector<Deed> deeds_;
  std::map<World::Operations, Replica> by_applied_;
  std::size_t states_ = 0;
};

// Calls `visit` with every history of this size.
void each_world(std::size_t size, std::size_t acts, World& world,
                const std::function<void(const World&)>& visit) {
  const std::size_t i = world.size();
  if (i == size) {
    visit(world);
    return;
  }
  for (World::Operations seen = 0; seen < 1u << i; ++seen) {
    bool closed = true;
    for (std::size_t j = 0; j < i; ++j) {
      closed = closed && (!World::has(seen, j) || (world.seen[j] & ~seen) == 0);
    }
    if (!closed) {
      continue;
    }
    for (std::size_t node = 0; node <= i; ++node) {
      bool possible = node == i || world.node[node] == node;
      for (std::size_t j = 0; j < i; ++j) {
        possible = possible && (world.node[j] != node || World::has(seen, j));
      }
      for (std::size_t act = 0; possible && act < acts; ++act) {
        world.seen.push_back(seen);
        world.node.push_back(node);
        world.act.push_back(act);
        each_world(size, acts, world, visit);
        world.seen.pop_back();
        world.node.pop_back();
        world.act.pop_back();
      }
    }
  }
}

std::string describe(const World& world) {
  std::string text;
  for (std::size_t i = 0; i < world.size(); ++i) {
    text += " [" + std::to_string(i) + ": operation " + std::to_string(world.act[i]) + " on node " +
            std::to_string(world.node[i]) + ", saw";
    for (std::size_t j = 0; j < i; ++j) {
      text += World::has(world.seen[i], j) ? " " + std::to_string(j) : "";
    }
    text += "]";
  }
  return text;
}

void check_small_worlds(const Type& type) {
  const std::size_t largest = cases(1) > 1 ? 4 : 3;
  std::size_t worlds = 0;
  std::size_t states = 0;
  for (std::size_t size = 1; size <= largest; ++size) {
    World world;
    each_world(size, type.acts.size(), world, [&](const World& complete) {
      Explorer explorer(type, complete);
      const std::string wrong = explorer.explore();
      REQUIRE_MESSAGE(wrong.empty(), type.name, ": ", wrong, " in", describe(complete));
      ++worlds;
      states += explorer.states();
    });
  }
  std::cout << "small worlds of a " << type.name << ": " << worlds << " of up to " << largest
            << " operations, " << states << " states compared\n";
}

Act write_text(const std::string& text) {
  return meant(Verb::write, [text](Replica& replica, Deed& deed) {
    deed.text = text;
    replica.set(the_key, text);
  });
}
Act clear_key() {
  return meant(Verb::clear_all, [](Replica& replica, Deed&) { replica.del(the_key); });
}
Act increase(std::int64_t by) {
  return [by](Replica& replica, Deed& deed) {
    deed.verb = Verb::increase;
    deed.quarters = 4 * by;
    return replica.incr(the_key, by);
  };
}

TEST_CASE("strings and counters agree in every small world") {
  check_small_worlds({"string",
                      {write_text("7"), write_text("milk"), increase(2), clear_key()},
                      string_as_specified});
}

TEST_CASE("hashes agree in every small world") {
  const auto hset = [](const std::string& field) {
    return meant(Verb::write, [field](Replica& replica, Deed& deed) {
      deed.part = field;
      deed.text = "7";
      replica.hset(the_key, field, "7");
    });
  };
  const Act hincr = [](Replica& replica, Deed& deed) {
    deed.verb = Verb::increase;
    deed.part = "x";
    deed.quarters = 8;
    return replica.hincr(the_key, "x", 2);
  };
  const Act hdel = meant(Verb::clear, [](Replica& replica, Deed& deed) {
    deed.part = "x";
    replica.hdel(the_key, "x");
  });
  check_small_worlds({"hash", {hset("x"), hset("y"), hincr, hdel, clear_key()}, hash_as_specified});
}

TEST_CASE("sets agree in every small world") {
  const auto add = [](const std::string& element) {
    return meant(Verb::put, [element](Replica& replica, Deed& deed) {
      deed.part = element;
      replica.add(the_key, element);
    });
  };
  const Act remove = meant(Verb::take_back, [](Replica& replica, Deed& deed) {
    deed.part = "x";
    replica.remove(the_key, "x");
  });
  check_small_worlds({"set", {add("x"), add("y"), remove, clear_key()}, set_as_specified});
}

TEST_CASE("flags agree in every small world") {
  const Act on = meant(Verb::put, [](Replica& replica, Deed&) { replica.enable(the_key); });
  const Act off = meant(Verb::take_back, [](Replica& replica, Deed&) { replica.disable(the_key); });
  check_small_worlds({"flag", {on, off, clear_key()}, flag_as_specified});
}

TEST_CASE("scores agree in every small world") {
  const auto zadd = [](std::int64_t score, ScoreRule rule, Preference preference) {
    return [=](Replica& replica, Deed& deed) {
      deed.verb = Verb::write;
      deed.part = "x";
      deed.quarters = 4 * score;
      deed.preference = preference;
      return replica.zadd(the_key, "x", static_cast<double>(score), rule);
    };
  };
  const Act zincrby = meant(Verb::increase, [](Replica& replica, Deed& deed) {
    deed.part = "x";
    deed.quarters = 8;
    replica.zincrby(the_key, "x", 2);
  });
  const Act zrem = meant(Verb::clear, [](Replica& replica, Deed& deed) {
    deed.part = "x";
    replica.zrem(the_key, "x");
  });
  check_small_worlds(
      {"sorted set",
       {zadd(1, ScoreRule::plain, Preference::latest),
        zadd(3, ScoreRule::raised, Preference::greatest),
        zadd(5, ScoreRule::raised, Preference::greatest),
        zadd(-1, ScoreRule::lowered, Preference::smallest), zincrby, zrem, clear_key()},
       scores_as_specified});
}

TEST_CASE("deadlines agree in every small world") {
  const auto expire_at = [](std::int64_t time) {
    return meant(Verb::limit, [time](Replica& replica, Deed& deed) {
      deed.until_ms = time;
      replica.expire_at(the_key, time);
    });
  };
  const Act write_anew = meant(Verb::write, [](Replica& replica, Deed& deed) {
    deed.text = "new";
    deed.keeps_limit = false;
    replica.set_anew(the_key, "new");
  });
  const Act expire = [](Replica& replica, Deed& deed) {
    deed.verb = Verb::clear_all;
    return replica.expire(the_key, 15);
  };
  check_small_worlds({"string with a deadline",
                      {write_text("kept"), write_anew, expire_at(10), expire_at(20),
                       expire_at(never_expires), expire},
                      deadline_as_specified});
}

TEST_CASE("multi-value registers agree in every small world") {
  const auto assign = [](const std::string& text) {
    return meant(Verb::write, [text](Replica& replica, Deed& deed) {
      deed.text = text;
      replica.assign(the_key, text);
    });
  };
  check_small_worlds(
      {"multi-value register", {assign("a"), assign("b"), clear_key()}, register_as_specified});
}

}  // namespace
}  // namespace starling::test
