// Checks the entries that nodes write, and those that they accept.
#include <algorithm>
#include <map>
#include <set>

#include "crdt/hybrid_clock.h"
#include "tests/sim/checkers/checkers.h"

namespace starling::sim {
namespace {

class OneMeaning final : public Checker {
 public:
  OneMeaning() : Checker("I1", "a dot names one entry, for ever and on every node") {}

  void born(const Birth& birth) override {
    checked();
    if (birth.first.n < birth.expected) {
      if (birth.taken == nullptr || birth.taken->bytes != birth.bytes) {
        complain("dot " + history().shown(birth.first) + " has two meanings: " + birth.node.name +
                 " used it again for another entry");
      }
    } else if (birth.first.n > birth.expected) {
      complain(birth.node.name + " skipped dots of its origin: " + history().shown(birth.first) +
               " is not the next");
    } else if (birth.entry == nullptr) {
      complain("entry " + history().shown(birth.first) + " of " + birth.node.name +
               " does not decode");
    }
  }
};

class Dependencies final : public Checker {
 public:
  Dependencies()
      : Checker("R1.3", "an entry depends on exactly the entries that its node had applied") {}

  void born(const Birth& birth) override {
    checked();
    if (birth.entry != nullptr && birth.entry->entry.deps != birth.seen) {
      complain("entry " + history().shown(birth.first) + " depends on something else than what " +
               birth.node.name + " had applied");
    }
  }
};

class ClockAdoption final : public Checker {
 public:
  ClockAdoption()
      : Checker("R6.2", "timestamps grow, and none is two seconds ahead of every clock") {}

  void born(const Birth& birth) override {
    checked();
    if (birth.entry == nullptr) {
      return;
    }
    const Hlc hlc = birth.entry->entry.hlc;
    const auto adopted = static_cast<std::uint64_t>(max_clock_adoption.count());
    constexpr std::uint64_t rounding_ms = 1500;  // nodes with equal clocks may differ by this
    std::uint64_t latest_ms = 0;
    for (const auto& [index, node] : history().nodes()) {
      latest_ms = std::max(latest_ms, node.latest_wall_ms);
    }
    if (hlc_unix_ms(hlc) > latest_ms + adopted + rounding_ms) {
      complain(birth.node.name + " stamps an entry " +
               std::to_string(hlc_unix_ms(hlc) - latest_ms) +
               " ms ahead of the latest time that any clock ever showed");
    } else if (hlc <= birth.hlc_before) {
      complain(birth.node.name + " stamps an entry no later than the one before it");
    }
  }
};

class Gate final : public Checker {
 public:
  Gate()
      : Checker("I4",
                "entries enter a log in the order of their origin, after their dependencies") {}

  void logging(NodeHistory& node, const Written& written) override {
    checked();
    const std::uint64_t n = node.applied.at(written.entry.origin);
    if (written.entry.first != n + 1) {
      complain(node.name + " applied " + history().shown(written.first()) +
               " when it had applied up to " + history().shown({written.entry.origin, n}));
    } else if (!history().has_all(node.applied, written.entry.deps)) {
      complain(node.name + " applied " + history().shown(written.first()) +
               " before what that entry had seen");
    }
  }
};

class CommitFirst final : public Checker {
 public:
  CommitFirst() : Checker("R2.2", "an entry leaves a node only once it is in its log") {}

  void logging(NodeHistory& node, const Written& written) override {
    checked();
    if (written.entry.origin.node != node.id && !written.committed) {
      complain("entry " + history().shown(written.first()) + " reached " + node.name +
               " before its origin had it in its log");
    }
  }
  void replied(NodeHistory& node, const wire::Response& response, const Written*,
               std::uint64_t) override {
    checked();
    if (!history().is_within(response.token, node.applied)) {
      complain(node.name + " answers a client with what is not in its log yet");
    }
  }
  void said(NodeHistory& node, const wire::PeerMessage& message) override {
    const VersionVector* told = nullptr;
    if (const auto* hello = std::get_if<wire::Hello>(&message)) {
      told = &hello->applied;
    } else if (const auto* ack = std::get_if<wire::Ack>(&message)) {
      told = &ack->applied;
    } else if (const auto* heartbeat = std::get_if<wire::Heartbeat>(&message)) {
      told = &heartbeat->applied;
    } else if (const auto* push = std::get_if<wire::Push>(&message)) {
      if (push->run.last > node.applied.at(push->run.origin)) {
        complain(node.name + " sends an entry that is not in its log");
      }
    }
    if (told != nullptr) {
      checked();
      if (!history().is_within(*told, node.applied)) {
        complain(node.name + " tells a peer that it has what is not in its log");
      }
    }
  }
};

class Seals final : public Checker {
 public:
  Seals()
      : Checker("R8.1",
                "sealed origins are complete on the disks of all members, and no node has more of "
                "them") {}

  void looked(NodeHistory& node, const replica::View& view, const replica::Config&) override {
    std::set<std::uint64_t>& members = members_[{node.name, node.id}];
    members.clear();  // some members may have been forgotten
    for (const replica::PeerView& peer : view.peers) {
      members.insert(peer.node);
    }
  }
  void restored(NodeHistory& node) override { swapped_.insert(node.name); }
  void forgotten(NodeHistory& node) override { forgotten_.insert(node.id); }
  void started(NodeHistory& node, const replica::View&, const FaultyStore&) override {
    swapped_.erase(node.name);
  }
  void born(const Birth& birth) override {
    const auto* seal = birth.entry == nullptr
                           ? nullptr
                           : std::get_if<Seal>(&birth.entry->entry.ops.front().change);
    if (seal == nullptr) {
      return;
    }
    checked();
    for (const End& end : seal->ends) {
      for (const auto& [index, other] : history().nodes()) {
        const bool unasked =
            (other.id == seal->node && &other != &birth.node) || forgotten_.contains(other.id);
        const bool known = members_[{birth.node.name, birth.node.id}].contains(other.id);
        if (unasked || !known || swapped_.contains(other.name) || has_twin(other)) {
          continue;  // it was forgotten, runs unseen, or is not a member yet
        }
        if (!other.durable().covers({end.origin, end.n})) {
          complain(birth.node.name + " seals " + history().shown({end.origin, end.n}) + ", which " +
                   other.name + " has not on its disk");
          return;
        }
        if (other.applied.at(end.origin) > end.n) {
          complain(birth.node.name + " seals " + history().shown({end.origin, end.n}) + ", and " +
                   other.name + " has more of that origin");
          return;
        }
      }
    }
  }

 private:
  // True if another process runs on a copy of this node's directory. Peers cannot tell the two
  // apart.
  [[nodiscard]] bool has_twin(const NodeHistory& node) {
    return std::ranges::any_of(history().nodes(), [&](const auto& one) {
      return &one.second != &node && one.second.id == node.id;
    });
  }

  // All members that a node knows. Two nodes may have the same id.
  std::map<std::pair<std::string, std::uint64_t>, std::set<std::uint64_t>> members_;
  std::set<std::uint64_t> forgotten_;
  std::set<std::string> swapped_;  // nodes whose disk was replaced and that have not started since
};

}  // namespace

Checkers checkers_of_entries() {
  Checkers all;
  all.push_back(std::make_unique<OneMeaning>());
  all.push_back(std::make_unique<Dependencies>());
  all.push_back(std::make_unique<ClockAdoption>());
  all.push_back(std::make_unique<Gate>());
  all.push_back(std::make_unique<CommitFirst>());
  all.push_back(std::make_unique<Seals>());
  return all;
}

}  // namespace starling::sim
