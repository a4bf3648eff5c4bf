// The judge of a simulated cluster. It records the history, passes every event to all checkers, and
// keeps the first violation.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/checkers/checker.h"
#include "tests/sim/checkers/coverage.h"
#include "tests/sim/world/redis_port.h"

namespace starling::sim {

struct Violation {
  std::string rule;  // from replication.md: I1, I2, R2.2, …
  std::string sentence;
  std::string checker;  // the property of the checker; empty if another part reported it
};

class Judge {
 public:
  explicit Judge(Coverage& coverage);

  // For clusters with strong keys: the oracle knows no batches. Only complaints count from now on.
  void leave_data_unjudged() { judges_data_ = false; }
  [[nodiscard]] bool judges_data() const { return judges_data_; }
  // From now on no entries, rows or files may travel between this node and the others (I13).
  void keep_apart(std::size_t node) { strangers_.insert(node); }

  // -- events of the cluster, in this order --
  void added(std::size_t node, const replica::Config& config);
  void clock(std::size_t node, std::uint64_t wall_ms);
  void requested(std::size_t node, replica::RequestId id, const wire::Request& request,
                 const ExpiryTime& expiry);
  // A tick has ended. None of its effects was performed yet.
  struct Tick {
    const replica::Effects& effects;
    const std::vector<RedisAnswer>& redis;  // the answers of its Redis port
    std::uint64_t now_us = 0;
    std::uint64_t wall_ms = 0;
    ExpiryTime expiry;
    const std::function<replica::View()>& view;
  };
  void ticked(std::size_t node, const Tick& tick);
  void committed(std::size_t node, const replica::LogWrite& write);
  void replied(std::size_t node, const wire::Response& response, std::uint64_t now_us);
  void sending(std::size_t node, const std::vector<replica::Send>& sends,
               const replica::Config& config);
  void said(std::size_t node, const wire::PeerMessage& message);
  void unsent(std::size_t node, replica::ConnectionId connection, std::uint64_t bytes);
  struct Hearing {
    std::size_t from = 0;
    replica::ConnectionId connection = 0;
    const wire::PeerMessage& message;
  };
  void heard(std::size_t node, const Hearing& hearing, std::uint64_t now_us);
  void synced(std::size_t node, std::uint64_t position);
  void digested(std::size_t node, const VersionVector& applied, const Digest& digest);
  void froze(std::size_t node);
  void ingested(std::size_t node, const FaultyStore& store);
  void installed(std::size_t node, const FaultyStore& store);
  // The node has decided to truncate its log below `first_kept`.
  void truncating(std::size_t node, std::uint64_t first_kept, const replica::View& view,
                  const FaultyStore& store);
  void crashed(std::size_t node, const Crash& crash);
  void restored(std::size_t node, const FaultyStore& store);
  void copied(std::size_t from, std::size_t to);
  // An operator has forgotten this node, under its present id.
  void forgotten(std::size_t node);
  // A salvage has reported that `to` has everything that only `from` had.
  void saved(std::size_t from, std::size_t to);
  void started(std::size_t node, const FaultyStore& store, const replica::View& view,
               std::uint64_t now_us);
  void looked(std::size_t node, const replica::View& view, const replica::Config& config);
  void noted(std::size_t node, const replica::ConflictJournal& journal);
  void finally(std::size_t node, const replica::View& view);

  // For properties that no checker watches, such as those at the end of a seed or in a scenario.
  void complain(std::string rule, std::string sentence, std::string checker = {});
  void checked(std::string_view property) { coverage_.hit("checker " + std::string(property)); }
  [[nodiscard]] const std::optional<Violation>& violation() const { return violation_; }
  [[nodiscard]] History& history() { return history_; }
  [[nodiscard]] Coverage& coverage() { return coverage_; }

 private:
  template <typename Event>
  void show(const Event& event);
  void read_salvaged(NodeHistory& node, const Run& run);
  void read_own(NodeHistory& node, const Run& run, VersionVector& seen, std::vector<Written*>& own);
  void take_state(NodeHistory& node, const FaultyStore& store);
  void replay(NodeHistory& node, const FaultyStore& store);
  void read_log(NodeHistory& node, const std::string& record, std::uint64_t position, bool replay);
  // A command that ran and was answered.
  struct Ran {
    const wire::Request& request;
    const wire::Response& response;
    std::vector<ExpiryTime> times;  // keys were taken as expired by one of these times
    const LongRun* run = nullptr;   // set if it was a long command
    bool by_script = false;
    [[nodiscard]] bool in_parts() const { return run != nullptr && run->parts > 0; }
  };
  [[nodiscard]] Answer::Kind kind_of(const NodeHistory& node, const Ran& ran);
  void wrote_part(NodeHistory& node, const RedisAnswer& part);
  void answered(NodeHistory& node, const Ran& ran);
  void answer_all(NodeHistory& node, const Tick& tick);
  [[nodiscard]] Oracle::Answer wanted(const Ran& ran, const Written* entry,
                                      const VersionVector& seen);
  [[nodiscard]] Oracle::Answer wanted_of_parts(const Ran& ran);
  [[nodiscard]] static bool has_met_other_type(const Ran& ran);
  void count(const Ran& ran, const Oracle::Answer& wanted);
  void swept(NodeHistory& node, Written& written);
  void expired(NodeHistory& node, Written& written, const Tick& tick);
  void collected(NodeHistory& node, Written& written);
  [[nodiscard]] std::vector<const OracleEntry*> applied_before(NodeHistory& node,
                                                               const wire::Request& request,
                                                               const VersionVector& seen);

  Coverage& coverage_;
  History history_;
  std::vector<std::unique_ptr<Checker>> checkers_;
  std::optional<Violation> violation_;
  std::set<std::size_t> strangers_;
  bool judges_data_ = true;
  bool knows_all_ = true;  // false if the oracle misses a write, and so cannot judge answers
};

template <typename Event>
void Judge::show(const Event& event) {
  for (const auto& checker : checkers_) {
    if (!violation_) {
      event(*checker);
    }
  }
}

// All properties that the simulator checks, as "rule property".
[[nodiscard]] std::vector<std::string> names_of_checkers();

}  // namespace starling::sim
