// Exchanges entries and the member list with peers: connections, push, pull, acknowledgements and
// heartbeats (R6).
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <deque>
#include <expected>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/replica/base/clock.h"
#include "server/replica/base/config.h"
#include "server/replica/replication/catch_up.h"
#include "server/replica/replication/channels.h"
#include "server/replica/replication/members.h"
#include "server/replica/replication/peer_breaker.h"
#include "server/replica/replication/peer_clock.h"
#include "server/replica/replication/peer_effects.h"
#include "server/replica/replication/peer_view.h"
#include "server/replica/replication/push_pace.h"
#include "server/replica/replication/round_trip.h"
#include "server/replica/replication/seal_promises.h"
#include "server/replica/replication/stall_timer.h"
#include "server/replica/state_machine/group.h"

namespace starling::replica {

// A running process that has lost its connections dials again within this time.
inline constexpr std::uint64_t redial_us = 10'000'000;
// The delay before the next attempt to connect. It doubles with every failure, up to a limit.
// Jitter keeps nodes from dialling in step.
[[nodiscard]] std::uint64_t dial_backoff_us(std::uint64_t failures, std::uint64_t random);
// Of the addresses of --join, in any order.
[[nodiscard]] std::uint64_t hash_of_join(const Config& config);

// One connection to a peer. Nothing in it survives the connection: the next one begins with a new
// Hello.
struct Link {
  ConnectionId connection = 0;
  bool outbound = false;
  std::string dialed;  // the address, if outbound
  std::uint64_t opened_us = 0;

  // The Hello of a stranger that has dialled, until its next message shows that it accepts this
  // node. So a node never becomes a member of a cluster that it refuses (R8.4).
  std::optional<wire::Hello> offer;
  bool greeted = false;  // the Hello of the peer was accepted
  std::uint64_t node = 0;
  std::string name;
  Origin origin;
  std::string resp_address;
  bool ready = false;
  std::uint32_t feature_level = 0;
  bool has_strong_keys = false;  // its program
  wire::KeyRows key_rows = wire::KeyRows::off;
  wire::KeyRows told_key_rows = wire::KeyRows::off;  // ours, in the last heartbeat
  wire::ShardTag shard;
  wire::ShardTag told_shard;
  std::optional<wire::Standing> standing;  // empty before its first heartbeat, and before 0.4.0
  wire::Standing told_standing;
  std::vector<std::uint64_t> linked;  // the nodes to which the peer is connected, as last reported
  std::size_t told_linked = 0;        // the number of ours in the last heartbeat
  VersionVector applied;              // V of the peer, as last reported
  bool may_offer = true;              // `applied` may cover ops that this node lacks
  VersionVector durable;              // D of the peer, as last reported
  VersionVector floor;                // ops up to here were not in its log when it connected
  std::uint64_t last_heard_us = 0;
  std::uint64_t last_heartbeat_us = 0;  // sent
  std::int64_t clock_skew_ms = 0;
  PeerClock wall_clock;
  PeerClock deadline_clock;
  RoundTrip round_trip;
  SendTimes send_times;
  StallTimer inbound_stall;
  StallTimer outbound_stall;
  std::uint64_t told_clocks = 0;  // revision of our deadline clocks that the peer has
  std::uint64_t members_hash = 0;
  std::uint64_t members_sent_us = 0;

  // Push of our own entries. All up to `cursor` were sent.
  std::uint64_t cursor = 0;
  std::uint64_t confirmed = 0;  // the last own op that the peer has applied
  std::uint64_t cursor_moved_us = 0;
  PushPace pace;
  std::uint64_t sent_bytes = 0;
  std::uint64_t acknowledged_bytes = 0;
  std::uint64_t credit = 0;
  std::uint64_t next_bytes = 0;  // size of the next run, if the credit was too small for it
  // The cursor behind which the log no longer has entries. The peer pulls them and gets a PullNack.
  std::optional<std::uint64_t> below_floor;
  // Since when entries wait for credit without an acknowledgement. 0: none wait.
  std::uint64_t blocked_since_us = 0;

  PeerBreaker breaker;  // for pulls to the peer

  // Entries from the peer.
  std::uint64_t received_bytes = 0;
  std::uint64_t granted = 0;  // the credit that the peer has last been given
  bool ack_due = false;
  std::optional<std::uint64_t> late_ack_us;  // when to acknowledge pushes whose Ack may wait

  MessageReceiver messages;  // published ones

  // Key eviction. The peer tells its bound before its first heartbeat.
  bool has_heartbeat = false;
  wire::Usage::Bound bound;
  wire::Usage::Bound told_bound;  // ours
  struct UseBytes {
    std::uint64_t sent = 0;
    std::uint64_t acknowledged = 0;
    std::uint64_t received = 0;
    std::uint64_t told = 0;  // `received` in our last message
  };
  UseBytes use_bytes;

  struct SealQuestion {
    std::uint64_t asked_us = 0;
    std::uint64_t heard_us = 0;
    wire::Closed said;
  };
  // The reports of the peer on ended origins (R8.1), by node id.
  std::map<std::uint64_t, SealQuestion> asked_to_close;

  // Bytes of entries in flight: sent and not acknowledged yet.
  [[nodiscard]] std::uint64_t under_way() const {
    return sent_bytes - std::min(sent_bytes, acknowledged_bytes);
  }
};

// The time in a Hello or Heartbeat on the sender's steady clock, which does not jump when its wall
// clock is set. Older versions send only their wall clock.
template <typename Message>
[[nodiscard]] std::uint64_t steady_clock_ms(const Message& message) {
  return message.deadline_clock_ms != 0 ? message.deadline_clock_ms : message.clock_ms;
}

// Exchanges entries and the member list with peers, and seals ended origins.
// A node pushes its own entries to every member, within the credit that the member grants. It pulls
// entries of other origins from any peer that has them. The log is the buffer: each peer has a
// cursor and no queue (R6.1, I8).
// Files: replicator_links.cc has the connections, _hello.cc their first and last message, _push.cc
// the outgoing and _pull.cc the incoming entries, _admission.cc new members, _members.cc the member
// list, _seals.cc the ended origins, _predecessors.cc the clusters of restored backups, _shards.cc
// the border of the shard, _usage.cc the messages for key eviction. replicator.cc has the parts
// that they share. Runs on: main thread.
class Replicator {
 public:
  // Stored facts from before this start.
  struct Known {
    std::optional<Origin> previous;  // the origin of the previous process
    Members members;
    FeatureLevels features;
    SealPromises promises;
    std::string fence;  // see refused_for_good
    NodeIds predecessors;
    bool joined = false;        // see has_joined
    bool join_is_used = false;  // the present --join has given this node its first data
  };
  Replicator(Group& group, const Config& config, std::uint64_t node, Known known);

  // -- inputs --
  void connected(const PeerConnected& input, Now now);
  void dial_failed(const DialFailed& input, Now now);
  void closed(const PeerClosed& input, Now now);
  void received(PeerReceived&& input, Now now);
  void heard(PeerHeard input, Now now);
  // Takes the own entries of this tick, so that pushes need not read them from the log.
  void wrote(Run own);
  // A client waits until peers have its writes: the next tick sends all of them.
  void hurry() { hurries_ = true; }
  void stop(Now now);
  [[nodiscard]] bool is_stopping() const { return stopping_; }

  // -- effects of this tick --
  // Call `collect` after the record of the tick was taken.
  void collect(PeerEffects& effects, bool ready, Now now);
  void set_standing(const wire::Standing& standing) { standing_ = standing; }  // for heartbeats
  // The time of the next tick that is needed even without input.
  [[nodiscard]] std::uint64_t next_due_us() const { return next_due_us_; }
  // False for ten seconds after a start, unless every member was heard. A member may know better
  // than this node how far the clocks of its earlier processes were off. Until then this node must
  // not delete expired keys (R4.4).
  [[nodiscard]] bool knows_clocks(Now now) const;
  // Brings `catch_up` up to date. Call it once in each tick.
  void follow_members(bool copies_state, Now now);
  [[nodiscard]] const CatchUp& catch_up() const { return catch_up_; }
  // The time of the oldest entry that may still come, from any member. 0: this node has not heard
  // every member since its start. Entries that `kvctl salvage` brings back may be older.
  [[nodiscard]] Hlc horizon(Now now);
  // The number of connected members that have applied all of `upto`.
  [[nodiscard]] std::size_t members_with(const VersionVector& upto) const;
  // The number of connected members that have all of `upto` on their disks.
  [[nodiscard]] std::size_t members_synced(const VersionVector& upto) const;
  // The longest round trip to a connected member. 0 if none is known.
  [[nodiscard]] std::uint64_t round_trip_us() const;
  [[nodiscard]] bool wants_tick() const { return wants_tick_; }

  // -- faults on purpose (`kvctl partition`) --
  void cut(const std::vector<std::uint64_t>& nodes);  // empty: all
  void heal(const std::vector<std::uint64_t>& nodes);
  [[nodiscard]] bool is_cut(std::uint64_t node) const { return cut_all_ || cut_.contains(node); }

  // -- a new node (R5.7) --
  // False until this node has everything that the first ready member had when they met.
  [[nodiscard]] bool has_joined() const { return joined_; }
  // Call it once in each tick. Returns the value of `fact_joined` if that has changed.
  [[nodiscard]] std::optional<std::string> update_join(Now now);

  // -- members that will not return --
  // Forgets the members with these names or node ids that are away. No log is kept for them, and
  // health no longer reports them. If a forgotten node returns, the members refuse it and tell it
  // what to do.
  // A node that does not see most members does this only with `force`. Returns a problem for
  // people, and then forgets nobody; or an empty string.
  [[nodiscard]] std::string forget(const std::vector<std::string>& names, bool force);
  // The reason why the other members refuse this node for good. Empty if they do not.
  [[nodiscard]] const std::string& refused_for_good() const { return fence_; }
  void refuse_for_good(const std::string& why,
                       const std::string& rescue = "`kvctl salvage MEMBER` gives them to a member");
  // Makes a connected node refuse itself, because it has data that no member may accept (R10.6).
  void expel(std::uint64_t node, const std::string& why, Now now);
  [[nodiscard]] bool fence_changed();  // since the last call: persist refused_for_good()

  // -- predecessors: nodes of other clusters whose backups were restored into this one (R8.3) --
  // The predecessors that the restore of a backup brings; none if it is a backup of this cluster.
  // `inherited`: the predecessors of the backup's cluster.
  [[nodiscard]] NodeIds predecessors_of(const VersionVector& cut, const NodeIds& inherited) const;
  // False, without a change, if they would not fit into a Hello.
  bool add_predecessors(NodeIds nodes);
  [[nodiscard]] const NodeIds& predecessors() const { return predecessors_; }
  [[nodiscard]] bool predecessors_changed();  // since the last call: persist them

  // -- ended origins --
  // Seals ended origins as soon as all members have promised (R8.1). Call it before the record is
  // taken.
  void seal_ended(Now now);
  // True if the origin is sealed, or if this node has promised to accept no more entries of it.
  [[nodiscard]] bool has_ended(const Origin& origin) const;
  // A sentence if writes of an ended process or a former member may still arrive; otherwise empty.
  [[nodiscard]] std::string missing_seals() const;
  [[nodiscard]] const SealPromises& promises() const { return promises_; }
  [[nodiscard]] bool promises_changed();  // since the last call: persist them before any send

  // -- digests of all connected members --
  void request_digest(ConnectionId to, wire::DigestRequest request);
  struct DigestAnswer {
    std::uint64_t node = 0;
    wire::DigestReply reply;
  };
  [[nodiscard]] std::vector<DigestAnswer> take_digest_answers();
  struct DigestQuestion {
    ConnectionId from = 0;
    std::uint64_t id = 0;
    std::uint64_t wait_ms = 0;  // how long the peer waits for the answer; 0: unknown
  };
  [[nodiscard]] std::vector<DigestQuestion> take_digest_questions();
  void answer_digest(ConnectionId to, wire::DigestReply reply);

  // -- state transfer (R7.1) --
  // Connected nodes that have entries which this node lacks and no log can supply. The node with
  // the most such entries comes first. Empty while some log may still have them.
  [[nodiscard]] const std::vector<std::uint64_t>& state_sources() const { return state_sources_; }
  void pull_state(const Link& link, wire::StatePull pull) { say(link.connection, std::move(pull)); }
  struct StateRowsOf {
    std::uint64_t node = 0;
    wire::StateRows slice;
  };
  [[nodiscard]] std::optional<StateRowsOf> take_state_rows();
  struct StateQuestion {
    ConnectionId from = 0;
    std::uint64_t node = 0;
    wire::StatePull pull;
  };
  [[nodiscard]] std::vector<StateQuestion> take_state_questions();
  void answer_state(ConnectionId to, wire::StateRows slice);
  // Call this before the peer gets data of other processes. It needs their clocks for the
  // deadlines.
  void tell_new_clocks(ConnectionId to, Now now);

  // -- published messages --
  [[nodiscard]] Channels& channels() { return channels_; }
  [[nodiscard]] const Channels& channels() const { return channels_; }

  // -- strong keys --
  struct StrongBytes {
    ConnectionId from = 0;
    Origin sender;
    std::string bytes;
  };
  [[nodiscard]] bool has_strong() const { return !strong_.empty(); }
  [[nodiscard]] std::vector<StrongBytes> take_strong() { return std::exchange(strong_, {}); }
  void send_strong(ConnectionId to, std::string bytes);
  // Sends entries of S to all members that have credit. The others pull them.
  void push_strong(const Run& run);
  [[nodiscard]] bool is_open(ConnectionId connection) const { return links_.contains(connection); }

  // -- shards --
  // After `part`, drops the links to the other half and its members. Call it before any send.
  void follow_shard(Now now) {
    if (shard_revision_ != group_.shard().revision()) {
      drop_other_shards(now);
    }
  }
  [[nodiscard]] bool all_members_have_parted() const;
  // True if a connected member has the plan to split the shard of this node.
  [[nodiscard]] bool knows_of_plan() const;
  // A problem for people if a half of the plan has no members but these; otherwise empty.
  [[nodiscard]] std::string would_empty_half(const std::vector<wire::Member>& away) const;
  // Gives up an accepted connection that has not sent a Hello. False if there is none.
  [[nodiscard]] bool release(ConnectionId connection);

  // -- key eviction --
  // Tells the peers the bound if it is new to them. Those with a bound get the report of KeyUses.
  void share_usage(const wire::Usage::Bound& own, const std::string& uses);
  [[nodiscard]] bool has_heard_bound() const { return has_heard_bound_; }  // since the start

  // -- features --
  // The rules for the present members. nullopt if they are as in the last call.
  [[nodiscard]] std::optional<FeatureRules> new_feature_rules();
  // Names a member that may not know disk format 4, for people. Empty if all know it.
  [[nodiscard]] std::string format_4_problem() const;
  [[nodiscard]] const FeatureLevels& features() const { return features_; }
  [[nodiscard]] bool features_changed();  // since the last call: persist them

  // -- queries --
  [[nodiscard]] const Members& members() const { return members_; }
  [[nodiscard]] std::expected<std::uint64_t, std::string> ready_member_named(
      const std::string& name) const;
  // True at one of the connected members, which does the work that is needed only once.
  [[nodiscard]] bool is_first_ready_member() const;
  [[nodiscard]] bool members_changed();  // since the last call: persist them
  [[nodiscard]] std::vector<const Link*> links() const;
  [[nodiscard]] const Link* link_to(std::uint64_t node) const;  // null: not connected
  // True if an attempt to connect to the member has failed at that time or later.
  [[nodiscard]] bool has_failed_to_reach(const wire::Member& member, std::uint64_t since_us) const;
  [[nodiscard]] std::string name_of(ConnectionId connection) const;  // empty: not connected
  [[nodiscard]] std::vector<PeerView> views(Now now) const;
  // Problems with the identity of nodes, as sentences for people: two live nodes share a name or a
  // node id, a refused node keeps connecting, or two nodes have different histories of one origin.
  [[nodiscard]] std::vector<std::string> conflicts(Now now) const;
  // Entries that a connected peer has and that this node does not accept, as sentences for people.
  [[nodiscard]] std::vector<std::string> stalls() const;
  // The number of Goodbye messages that this node has sent, by reason.
  using Refused = std::array<std::uint64_t, wire::goodbye_reasons>;
  [[nodiscard]] const Refused& refused() const { return refused_; }
  // Why the addresses of --join have led to no member so far. Empty if no problem is known.
  [[nodiscard]] std::string join_problems() const;
  // V of the first ready member that this node has met. A joining node waits until it has all of it
  // (R5.7).
  [[nodiscard]] const std::optional<VersionVector>& join_goal() const { return join_goal_; }
  // The ops that are on the disks of all members. Empty until every member was heard once after the
  // start.
  [[nodiscard]] VersionVector durable_everywhere() const;
  [[nodiscard]] const VersionVector& durable_at(std::uint64_t node) const;
  // The ops that are stable (R9.2): on the disks of all members, with no entry on its way that was
  // written without having seen them. Counter tombstones that only waited for this may be deleted.
  // Empty if a member is away, or if an ended origin is not sealed.
  [[nodiscard]] VersionVector stable() const;
  // Records that the log no longer has the entries which `floor` covers. New connections learn it
  // from the Hello and do not pull these entries. Peers that are already connected get a PullNack.
  void raise_floor(const VersionVector& floor) { floor_.join(floor); }
  [[nodiscard]] const VersionVector& floor() const { return floor_; }

 private:
  struct DialState {
    DialId dial = 0;  // the attempt in progress; 0: none
    std::uint64_t failures = 0;
    std::uint64_t next_us = 0;
    std::string why;              // why the last attempt failed
    std::uint64_t failed_us = 0;  // when
  };
  // Figures about a member from its closed links, for status and metrics.
  struct PastLinks {
    std::uint64_t last_heard_us = 0;
    std::int64_t clock_skew_ms = 0;
    std::uint64_t sent_bytes = 0;
    std::uint64_t received_bytes = 0;
  };
  // Once this node has applied `needs`, all other entries of the member have a later time than
  // `next`.
  struct Horizon {
    Hlc reached = 0;
    Hlc next = 0;
    VersionVector needs;
  };
  struct PullState {
    std::uint64_t lacking_since_us = 0;
    std::uint64_t asked_us = 0;
    std::uint64_t n_then = 0;
    std::size_t turn = 0;            // the index of the next peer to ask
    ConnectionId asked = 0;          // the last one, until it has answered
    bool must_retry = false;         // the last pull has brought nothing
    bool is_answered = false;        // its answer is complete
    std::set<ConnectionId> refused;  // peers whose logs begin too late
    // Peers that may be sending the entries, and since when: a pull has no answer yet, or the peer
    // pushes them.
    std::map<ConnectionId, std::uint64_t> awaited_us;
  };

  static constexpr std::uint32_t all_epochs = UINT32_MAX;

  using Links = std::map<ConnectionId, Link>;
  // Removes a link and keeps its figures in `past_links_`. Returns the next link.
  Links::iterator lose(Links::iterator it);
  void lose(const Link& link) { lose(links_.find(link.connection)); }

  void say(ConnectionId connection, wire::PeerMessage message);
  void end(Link& link, wire::Goodbye::Reason reason, std::string detail, Now now);
  void disconnect(const Link& link, Now now);  // without a Goodbye
  void rest(const std::string& dialed, Now now);
  void dial_later(const Link& link, Now now);
  void event(Severity severity, std::string text);
  [[nodiscard]] wire::Hello hello(Now now) const;
  [[nodiscard]] wire::Member self_facts() const;

  // The times in a Hello or Heartbeat, which took at most `delay_us`.
  struct Clocks {
    std::uint64_t wall_ms;
    std::uint64_t deadline_ms;
    std::vector<wire::ProcessClock> others;
    std::uint64_t delay_us;
  };
  void note_clocks(Link& link, Clocks heard, Now now);
  void agree_on_time(Now now);
  [[nodiscard]] bool is_credible(std::int64_t ahead_ms, Now now) const;
  void say_heartbeat(Link& link, bool ready, Now now);
  void note_features(Link& link, std::uint32_t level);
  void note_key_rows(Link& link, wire::KeyRows theirs);
  [[nodiscard]] std::optional<wire::Member> member_below(std::uint32_t level) const;
  [[nodiscard]] bool allows_format_4() const;
  [[nodiscard]] std::string level_6_problem() const;
  [[nodiscard]] std::string must_know(std::string_view features, const wire::Member& member) const;
  void note_horizon(const Link& link, Hlc hlc);
  [[nodiscard]] Hlc promised_time(Now now);
  void note_vectors(Link& link, const VersionVector& applied, const VersionVector& durable);
  void on(Link& link, const wire::Hello& message, Now now);
  void on(Link& link, wire::Push& message, Now now);
  void on(Link& link, const wire::Pull& message, Now now);
  void on(Link& link, const wire::PullNack& message, Now now);
  void on(Link& link, const wire::Ack& message);
  void on(Link& link, const wire::Heartbeat& message, Now now);
  void on(Link& link, const wire::MemberFacts& message, Now now);
  void on(Link& link, const wire::Goodbye& message, Now now);
  void on(Link& link, const wire::Closed& message, Now now);
  void on(Link& link, const wire::Usage& message);

  [[nodiscard]] bool acceptable(Link& link, const wire::Hello& hello, Now now);
  // True if the two nodes have no member in common.
  [[nodiscard]] bool is_stranger(const wire::Hello& hello) const;
  [[nodiscard]] bool knows_no_data() const;
  [[nodiscard]] bool survives_wipe(const wire::Hello& hello);
  [[nodiscard]] bool admits_stranger(Link& link, const wire::Hello& hello, Now now);
  void refuse_as_foreign(Link& link, const std::string& text, Now now);
  [[nodiscard]] bool admits_shard(Link& link, const wire::Hello& hello, Now now);
  void drop_other_shards(Now now);
  [[nodiscard]] bool has_our_members(const Link& link) const;
  [[nodiscard]] bool is_in_our_half(const Link& link) const;
  bool refuses_as_outdated(Link& link, const std::string& name, std::uint32_t level,
                           bool has_strong_keys, Now now);
  // Ends the link if one of the two clusters was restored from a backup of the other.
  bool refuses_as_restored(Link& link, const std::string& name, const wire::MemberFacts& theirs,
                           Now now);
  void end_as_restored(Link& link, const std::string& name, bool is_predecessor, Now now);
  void drop_predecessors(Now now);
  [[nodiscard]] static NodeIds writers_in(const VersionVector& vector);
  [[nodiscard]] bool has_member_among(const NodeIds& nodes) const;
  [[nodiscard]] std::string name_conflict(std::uint64_t other) const;
  // A connected process that has the same node id and started later. Null if there is none.
  [[nodiscard]] const Link* later_process(const Link& link) const;
  [[nodiscard]] static std::string identity_conflict(const Link& one, const Link& other);
  void note_conflict(const std::string& text, Now now);
  void note_dial_problem(const Link& link, std::string why);
  // Also logs the problem, unless it is known or `is_logged`.
  void note_join_problem(const std::string& address, const std::string& why,
                         bool is_logged = false);
  void note_join_to_itself(const std::string& address);
  // Closes duplicate connections to one process. Both sides keep the same one.
  void drop_duplicates(Link& link, Now now);
  void learn(const std::vector<wire::Member>& facts);
  void tell_if_full(const wire::Member& member);
  void consider_join_goal(const Link& link);
  [[nodiscard]] bool begins_cluster(Now now) const;

  void push_all(Now now);
  void drop_recent_own(std::uint64_t upto);
  // Sends own entries up to `end`, the last own op.
  void push(Link& link, std::uint64_t end, Now now);
  [[nodiscard]] bool has_room(Link& link, std::uint64_t bytes, Now now) const;
  static void note_blocked(Link& link, Now now);
  [[nodiscard]] std::vector<Run> runs_behind(const Link& link) const;
  [[nodiscard]] bool lacks_earlier_origin(const Link& link) const;
  void send_due(Now now, bool ready);
  [[nodiscard]] std::uint64_t credit_for(const Link& link) const;
  [[nodiscard]] bool is_linked(std::uint64_t node) const { return link_to(node) != nullptr; }
  [[nodiscard]] std::uint64_t heartbeat_us() const {
    return static_cast<std::uint64_t>(config_.heartbeat_interval.count()) * 1000;
  }
  // The shortest time from the discovery of a missing entry to its pull, because a push may already
  // bring it.
  [[nodiscard]] std::uint64_t pull_pause_us() const { return heartbeat_us() / 10; }
  [[nodiscard]] std::uint64_t pull_timeout_us() const { return 4 * heartbeat_us(); }
  void pull_missing(Now now);
  using Sources = std::map<Origin, std::vector<Link*>>;  // the peers that have more of an origin
  struct Offers {
    Sources sources;           // without the origins whose entries a promise forbids
    std::set<Origin> origins;  // with them
  };
  [[nodiscard]] Offers find_offers(Now now);
  void pass_over_waiting(Sources& sources);
  bool pull(const Origin& origin, std::vector<Link*>& links, Now now);
  [[nodiscard]] bool pushes_next(const Link& link, const Origin& origin) const;
  PullState& note_progress(const Origin& origin, const std::vector<Link*>& links, Now now);
  [[nodiscard]] std::uint64_t pull_due_us(const Origin& origin, const PullState& pull,
                                          const std::vector<Link*>& links) const;
  [[nodiscard]] bool can_use_more(const Origin& origin, const PullState& pull) const;
  void ask(const Origin& origin, PullState& pull, const std::vector<Link*>& links, Now now);
  void has_answered(Link& link, const Origin& origin, Now now);
  void note_state_sources(const std::vector<Link*>& links);
  // Links to peers that have ops which no log can supply, because their origins were sealed before
  // this node came.
  [[nodiscard]] std::vector<Link*> beyond_logs(const std::set<Origin>& offered);

  [[nodiscard]] std::uint32_t ended_epoch() const;
  [[nodiscard]] NodeIds unsealed_former_members() const;
  [[nodiscard]] bool all_members_are_linked() const;
  [[nodiscard]] wire::Closed closed(std::uint64_t node, std::uint32_t epoch, bool asks) const;
  void ask_to_close(Link& link, const wire::Closed& question, Now now);
  void ask_for_more(Link& link, const Origin& origin, Now now);
  // Promises to accept no more entries of these origins than this node has and `told` covers
  // (R8.1).
  void close(std::uint64_t node, std::uint32_t epoch, const VersionVector& told);
  [[nodiscard]] bool may_live(const Link& asker, const wire::Closed& question, Now now) const;
  void drop_left(Now now);
  void forget(wire::Member member, const std::string& why);
  // The members that `forget` means by this name, or a problem.
  [[nodiscard]] std::expected<std::vector<wire::Member>, std::string> away_with_name(
      std::string_view name) const;
  [[nodiscard]] std::string misses_most() const;
  // The link of a member that is connected to this node; null if none says so.
  [[nodiscard]] const Link* link_that_hears(std::uint64_t node) const;
  // The reason to think that a member without a link to this node still runs; empty if there is
  // none.
  [[nodiscard]] std::string sign_of_life(std::uint64_t node) const;
  void forget_long_away(Now now);
  [[nodiscard]] bool is_voter(std::uint64_t node) const;
  [[nodiscard]] bool is_long_away(std::uint64_t node, Now now) const;
  [[nodiscard]] bool others_miss(std::uint64_t node, Now now);
  void seal(std::uint64_t node, std::uint32_t epoch, Now now);

  void look_around(Now now);
  // Runs the next `look_around` at `at_us` or earlier.
  void look_again(std::uint64_t at_us) { look_around_us_ = std::min(look_around_us_, at_us); }
  void dial_missing(Now now);
  void drop_silent(Now now);
  [[nodiscard]] std::string silence(const Link& link, Now now);
  // The number of ops that `from` covers and `in` does not.
  [[nodiscard]] static std::uint64_t missing_ops(const VersionVector& from,
                                                 const VersionVector& in);
  void due(std::uint64_t at_us) { next_due_us_ = std::min(next_due_us_, at_us); }
  [[nodiscard]] std::uint64_t random();

  Group& group_;
  const Config& config_;
  std::uint64_t node_;
  std::optional<Origin> previous_;
  std::uint64_t window_;  // limit for the entries in flight to or from a peer
  bool full_ = false;     // memory is full or peers are paused: accept no entries
  Members members_;
  bool members_changed_ = true;
  FeatureLevels features_;  // of members; survives the connection
  bool features_changed_ = false;
  bool features_are_new_ = true;          // for `new_feature_rules`
  std::uint64_t members_with_rules_ = 0;  // the hash of the member list at that time
  wire::KeyRows key_rows_with_rules_ = wire::KeyRows::off;
  SealPromises promises_;
  CatchUp catch_up_;
  bool promises_changed_ = false;
  std::uint64_t begun_us_ = UINT64_MAX;   // time of the first tick
  std::set<std::uint64_t> heard_clocks_;  // nodes that were heard since the start
  std::string fence_;
  bool fence_changed_ = false;
  NodeIds predecessors_;  // sorted; none of them is in `members_`
  bool predecessors_changed_ = false;
  bool joined_;
  bool join_is_used_;                     // as in Known; such a list asks for no merge
  std::optional<std::string> join_fact_;  // not stored yet
  bool told_full_ = false;
  bool has_heard_bound_ = false;
  std::uint64_t shard_revision_ = 0;  // at the last `follow_shard`
  Links links_;                       // a greeted link never goes to a node that is cut
  std::map<std::string, DialState> dials_;
  std::set<std::string> own_addresses_;               // addresses that led to this node itself
  std::map<std::string, std::string> join_problems_;  // address of --join -> its problem
  std::set<std::string> led_to_members_;              // addresses of --join
  DialId last_dial_ = 0;
  std::map<Origin, PullState> pulls_;
  std::size_t pull_round_ = 0;
  std::deque<Run> recent_own_;  // the latest own runs that a connected peer lacks, in order
  std::size_t recent_own_bytes_ = 0;
  bool hurries_ = false;
  std::uint64_t prompt_acks_until_us_ = 0;  // a client has waited for peers, and may do so again
  std::set<std::uint64_t> cut_;
  bool cut_all_ = false;
  bool stopping_ = false;
  bool ready_ = false;
  wire::Standing standing_;
  std::optional<VersionVector> join_goal_;
  Refused refused_{};
  // True if this node has met another process with its node id, on a copy of the data directory.
  // This node may not know all entries of that process, so it does not seal its earlier origins.
  // The next start does.
  bool has_met_twin_ = false;
  std::map<std::string, std::uint64_t> conflicts_;       // sentence -> when it was last true
  std::map<std::uint64_t, VersionVector> last_durable_;  // of members; survives the connection
  std::map<std::uint64_t, PastLinks> past_links_;        // of members
  std::map<std::uint64_t, Horizon> horizons_;            // of members
  std::vector<DigestQuestion> digest_questions_;
  std::vector<DigestAnswer> digest_answers_;
  Channels channels_;
  VersionVector floor_;
  std::vector<std::uint64_t> state_sources_;
  std::optional<StateRowsOf> state_rows_;  // the latest slice; only one is requested at a time
  std::vector<StateQuestion> state_questions_;
  std::vector<StrongBytes> strong_;
  std::uint64_t random_state_;
  std::uint64_t next_due_us_ = 0;
  bool wants_tick_ = true;
  bool has_more_to_push_ = false;
  std::uint64_t look_around_us_ = 0;  // 0: in the next tick
  std::uint64_t pull_missing_us_ = 0;

  // Effects since the last `collect`.
  std::vector<Send> sends_;
  std::vector<Dial> new_dials_;
  std::vector<Close> closes_;
  std::vector<Event> events_;
};

}  // namespace starling::replica
