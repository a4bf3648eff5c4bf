// Dials members and the addresses of --join, with exponential backoff.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "server/replica/base/config.h"
#include "server/replica/base/splitmix.h"
#include "server/replica/replication/link.h"
#include "server/replica/replication/members/members.h"
#include "server/replica/replication/partition.h"
#include "server/replica/replication/peer_outbox.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// A running process that has lost its connections dials again within this time.
inline constexpr std::uint64_t redial_us = 10'000'000;
// The delay before the next attempt to connect. It doubles with every failure, up to a limit.
// Jitter keeps nodes from dialling in step.
[[nodiscard]] std::uint64_t dial_backoff_us(std::uint64_t failures, std::uint64_t random);

// Decides when to dial which address, and keeps the reason of each failure for `kvctl status`.
// Invariant: an address has at most one attempt in progress, and none while an earlier one is
// connected. Runs on: main thread.
class Dialer {
 public:
  Dialer(const Group& group, const Config& config, const OwnStatus& own, const LinkTable& links,
         PeerOutbox& outbox, const Members& members);

  // Dials the members without a link, and the addresses of --join that have led to no member.
  void dial_missing(const Partition& partition, Now now);
  // Ends the attempt that has led to this connection, and returns its address. Empty if the peer
  // has dialled.
  [[nodiscard]] std::string finish_dial(const PeerConnected& input);
  void dial_failed(const DialFailed& input, Now now);
  // Schedules the next attempt after the end of a link.
  void dial_later(const Link& link, Now now);
  void back_off_fully(const std::string& dialed, Now now);
  // All addresses may be dialled at once.
  void reset_backoff();
  void note_dial_problem(const Link& link, std::string why);
  // Also logs the problem, unless it is known or `is_logged`.
  void note_join_problem(const std::string& address, const std::string& why,
                         bool is_logged = false);
  // The address has led to this node itself, and is not dialled again.
  void note_own_address(const std::string& address);
  void note_reached_member(const std::string& address, std::uint64_t node);
  // True if the address has led to a member, or to this node itself.
  [[nodiscard]] bool has_led_to_cluster(const std::string& address) const {
    return led_to_members_.contains(address) || own_addresses_.contains(address);
  }
  // True if an attempt to connect to the member has failed at that time or later.
  [[nodiscard]] bool has_failed_to_reach(const wire::Member& member, std::uint64_t since_us) const;
  // True while the first attempt to reach some address has no result yet.
  [[nodiscard]] bool has_first_attempt() const;
  // Why the last attempt has failed. Empty if that is unknown.
  [[nodiscard]] std::string dial_problem(const std::string& address) const;
  // Why the addresses of --join have led to no member so far. Empty if no problem is known.
  [[nodiscard]] std::string join_problems() const;

 private:
  struct DialState {
    DialId dial = 0;  // the attempt in progress; 0: none
    std::uint64_t failures = 0;
    std::uint64_t next_us = 0;
    std::string why;              // why the last attempt failed
    std::uint64_t failed_us = 0;  // when
  };

  void note_join_to_itself(const std::string& address);
  [[nodiscard]] std::uint64_t random();

  const Group& group_;
  const Config& config_;
  const OwnStatus& own_;
  const LinkTable& links_;
  PeerOutbox& outbox_;
  const Members& members_;

  std::map<std::string, DialState> dials_;               // by address
  std::set<std::string> own_addresses_;                  // addresses that led to this node itself
  std::map<std::string, std::string> join_problems_;     // address of --join -> its problem
  std::map<std::string, std::uint64_t> led_to_members_;  // dialled address -> node id
  DialId last_dial_ = 0;
  std::uint64_t random_state_ = splitmix64(config_.random_seed ^ own_.node);
};

}  // namespace starling::replica
