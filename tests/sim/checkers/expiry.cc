// Checks that nodes delete keys only after their deadline.
#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "crdt/deadline.h"
#include "tests/sim/checkers/checkers.h"

namespace starling::sim {
namespace {

std::string shown(const ObjectKey& key) { return "\"" + std::string(key.key) + "\""; }

class AsTheWriterSaid final : public Checker {
 public:
  AsTheWriterSaid()
      : Checker("TTL", "a key lives as long as its writer said, whatever any clock shows") {}

  void heard(NodeHistory& node, replica::ConnectionId connection,
             const wire::PeerMessage& message) override {
    if (const auto* hello = std::get_if<wire::Hello>(&message)) {
      hellos_[{node.self, connection}] = hello->origin;
    }
  }
  // A node reads no clock of a peer that it refuses. Its first heartbeat shows that it accepts one.
  void sending(NodeHistory& node, const std::vector<replica::Send>& sends,
               const replica::Config&) override {
    for (const auto& [connection, message] : sends) {
      if (std::holds_alternative<wire::Heartbeat>(message)) {
        if (const auto hello = hellos_.extract({node.self, connection})) {
          heard_[node.self].insert(hello.mapped());
        }
      }
    }
  }

  void expired(const Expired& event) override {
    checked();
    for (const ObjectKey& key : event.keys) {
      std::uint64_t end_us = 0;
      for (const EntryId id : history().oracle().deadline_entries(key, event.entry.entry.deps)) {
        const OracleEntry& entry = history().oracle().entry(id);
        if (is_known(event, entry.origin)) {
          end_us = std::max(end_us, end_of(key, entry));
        }
      }
      if (event.now_us < end_us) {
        complain(event.node.name + " expires " + shown(key) + " " +
                 std::to_string((end_us - event.now_us) / 1000) +
                 " ms before the time that its writer gave it is over");
        return;
      }
    }
  }

 private:
  // True if the node, or a connected member, has heard the clock of the writer.
  bool is_known(const Expired& event, const Origin& writer) const {
    const auto has_heard = [&](const Origin& process) {
      const auto heard = heard_.find(process);
      return process == writer || (heard != heard_.end() && heard->second.contains(writer));
    };
    return has_heard(event.node.self) ||
           std::ranges::any_of(event.view.peers, [&](const replica::PeerView& peer) {
             return peer.connected && std::ranges::any_of(history().nodes(), [&](const auto& one) {
                      return one.second.id == peer.node && has_heard(one.second.self);
                    });
           });
  }
  // The virtual time before which no node may delete the key as expired. Two clocks that agree may
  // differ by one heartbeat, and by two in a thousand of the time since.
  std::uint64_t end_of(const ObjectKey& key, const OracleEntry& entry) const {
    constexpr std::int64_t agree_ms = 2 * replica::DeadlineClocks::agree_ms;
    const Written* written = history().beginning_at({entry.origin, entry.first});
    if (written == nullptr || written->born_us == 0) {
      return 0;
    }
    std::int64_t life_ms = 0;
    for (const Op& op : written->entry.ops) {
      const auto* assign = std::get_if<Assign>(&op.change);
      if (assign != nullptr && op.key.object == key && op.key.cell.kind() == CellKind::deadline) {
        const std::int64_t at_ms = decode_deadline(assign->bytes);
        life_ms = at_ms == never_expires ? 0 : at_ms - written->clock_ms;
      }
    }
    life_ms -= agree_ms + life_ms / 500;
    return written->born_us + static_cast<std::uint64_t>(std::max<std::int64_t>(life_ms, 0)) * 1000;
  }

  std::map<Origin, std::set<Origin>> heard_;  // processes whose clock each process has heard
  // The senders of Hellos that are not accepted yet, by receiver and connection.
  std::map<std::pair<Origin, replica::ConnectionId>, Origin> hellos_;
};

class SparesNewerValues final : public Checker {
 public:
  SparesNewerValues() : Checker("R4.4", "no deadline ends a key that was created after it") {}

  void expired(const Expired& event) override {
    checked();
    for (const ObjectKey& key : event.keys) {
      if (history().oracle().outlived(key, event.entry.entry.deps, event.expiry)) {
        complain(event.node.name + " expires " + shown(key) +
                 ", which was created after its deadline");
      }
    }
  }
};

class TimeIsOver final : public Checker {
 public:
  TimeIsOver() : Checker("TTL", "no key is deleted before its deadline") {}

  void expired(const Expired& event) override {
    constexpr std::int64_t rounding_ms = 2;
    checked();
    const auto deadline = [&](const ObjectKey& key) {
      return history().oracle().deadline(key, event.entry.entry.deps, event.expiry);
    };
    for (const ObjectKey& key : event.keys) {
      const auto at = deadline(key);
      if (!at || !at->of_a_key) {
        complain(event.node.name + " expires " + shown(key) + ", which does not expire");
      } else if (at->unix_ms > event.expiry.ms + rounding_ms) {
        complain(event.node.name + " expires " + shown(key) + " " +
                 std::to_string(at->unix_ms - event.expiry.ms) + " ms before its deadline");
      }
    }
    for (const ObjectKey& key : event.left_over) {
      if (const auto at = deadline(key); at && at->of_a_key) {
        complain(event.node.name + " takes the deadline off " + shown(key) + ", which exists");
      }
    }
  }
};

class CatchesUpFirst final : public Checker {
 public:
  CatchesUpFirst()
      : Checker("R4.4",
                "a node deletes no key before it has the writes that it missed, or that may be on "
                "their way") {}

  void looked(NodeHistory& node, const replica::View&, const replica::Config& config) override {
    waits_us_[node.name] = static_cast<std::uint64_t>(config.expiry_wait.count()) * 1'000'000;
  }

  void heard(NodeHistory& node, replica::ConnectionId, const wire::PeerMessage& message) override {
    if (const auto* hello = std::get_if<wire::Hello>(&message)) {
      hellos_[{node.self, hello->node}].push_back(hello->applied);
    }
  }

  void expired(const Expired& event) override {
    if (event.now_us >= event.node.started_us + waits_us_[event.node.name]) {
      return;
    }
    checked();
    const auto is_applied = [&](const VersionVector& told) { return told.leq(event.view.applied); };
    for (const replica::PeerView& peer : event.view.peers) {
      if (peer.connected &&
          std::ranges::none_of(hellos_[{event.node.self, peer.node}], is_applied)) {
        complain(event.node.name + " deletes expired keys before it has the writes of " +
                 peer.name);
      }
    }
    if (std::ranges::none_of(event.view.peers, &replica::PeerView::connected)) {
      return;
    }
    constexpr std::int64_t min_ms = 490;  // half a second, less rounding
    for (const ObjectKey& key : event.keys) {
      const auto at = history().oracle().deadline(key, event.entry.entry.deps, event.expiry);
      if (at && at->unix_ms > event.expiry.ms - min_ms) {
        complain(event.node.name + " deletes " + shown(key) + " only " +
                 std::to_string(event.expiry.ms - at->unix_ms) + " ms after its deadline");
      }
    }
  }

 private:
  std::map<std::string, std::uint64_t> waits_us_;  // by node name
  std::map<std::pair<Origin, std::uint64_t>, std::vector<VersionVector>> hellos_;
};

}  // namespace

Checkers checkers_of_expiry() {
  Checkers all;
  all.push_back(std::make_unique<SparesNewerValues>());
  all.push_back(std::make_unique<CatchesUpFirst>());
  // Both see a key that goes too early. Only the second one sees that the clock was wrong, too.
  all.push_back(std::make_unique<TimeIsOver>());
  all.push_back(std::make_unique<AsTheWriterSaid>());
  return all;
}

}  // namespace starling::sim
