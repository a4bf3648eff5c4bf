// Answers the commands of the native protocol that are no reads or writes of keys, such as `scan`,
// `status` and `forget`.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "crdt/internal_db.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"
#include "server/replica/log_pages.h"
#include "server/replica/replica_impl.h"
#include "server/replica/write_barrier.h"
#include "wire/overview.h"
#include "wire/restore.h"
#include "wire/self_check.h"

namespace starling::replica {
namespace {

using wire::CommandCode;

bool is_special(const wire::Command& command) { return command.code >= CommandCode::scan; }

// True for the commands that an operator needs while the node serves no clients. The data of a node
// that is refused for good can still be saved.
bool works_while_not_ready(const wire::Command& command, bool is_refused_for_good) {
  using enum CommandCode;
  const CommandCode code = command.code;
  const bool saves_state =
      code == export_ || code == backup || code == salvage || wire::is_self_check(command);
  return code == status || code == partition || code == heal || code == forget ||
         code == shard_routes || (is_refused_for_good && saves_state);
}

wire::Result explain_key(Explainer explainer, const wire::Command& command) {
  const ObjectKey key{command.db, command.key};
  const auto path = command.args.empty() ? std::optional<std::string_view>() : command.args.front();
  auto text = command.code == CommandCode::why ? explainer.why(key, path) : explainer.explain(key);
  if (!text) {
    const bool is_refused = text.error().code == StoreError::Code::refused;
    return wire::Error{is_refused ? wire::ErrorCode::bad_request : wire::ErrorCode::storage,
                       text.error().message};
  }
  return std::move(*text);
}

ConflictQuery conflict_query(const wire::Command& command) {
  ConflictQuery query;
  if (!command.args.empty()) {
    query.key = ObjectKey{command.db, command.args.front()};
  }
  if (command.number > 0) {
    query.limit = static_cast<std::size_t>(command.number);
  }
  return query;
}

// True if the peer lacks entries that our log no longer has. An unreadable log counts as complete.
bool needs_our_state(const Link& peer, const Feed& feed, const VersionVector& floor) {
  return !floor.leq(peer.durable) || !feed.reaches(peer.durable).value_or(true);
}

wire::Result forget_members(Replicator& replicator, const wire::Command& command, Now now) {
  if (auto forgotten = replicator.removal().forget(command.args, command.number == 1, now);
      !forgotten) {
    return wire::Error{wire::ErrorCode::bad_request, std::move(forgotten.error().message)};
  }
  return wire::Ok{};
}

wire::Result upgrade_disk_format(Group& group, const Replicator& replicator) {
  if (auto known = replicator.features().check_format_4(); !known) {
    return wire::Error{wire::ErrorCode::refused, std::move(known.error().message)};
  }
  group.require_format_4();
  return wire::Ok{};
}

// True if writes of the backup are still on their way to this node. A restore would double them.
bool awaits_part_of(const VersionVector& cut, const VersionVector& applied,
                    const Replicator& replicator) {
  return std::ranges::any_of(replicator.links(), [&](const Link* link) {
    VersionVector offered = link->applied;
    offered.meet(cut);
    return !offered.leq(applied);
  });
}

// The name of a member that is away, if this node lacks writes of the backup; otherwise empty. That
// member may have them, whoever has written them.
std::string absent_holder(const VersionVector& cut, const VersionVector& applied,
                          const Replicator& replicator, Now now) {
  const std::vector<PeerView> peers = replicator.views(now);
  const auto absent = std::ranges::find(peers, false, &PeerView::connected);
  return cut.leq(applied) || absent == peers.end() || mutant("restore_precedes_originals")
             ? ""
             : absent->name;
}

wire::Result prepare_restore(Replicator& replicator, const VersionVector& applied,
                             const wire::Command& command, bool has_lost_shard, Now now) {
  const bool reports_repeat = command.args.size() == 3;
  const bool has_args = command.args.size() == 2 || reports_repeat;
  ByteReader in(has_args ? std::string_view(command.args[0]) : std::string_view());
  const VersionVector cut = read_version_vector(in);
  if (!has_args || !in.complete()) {
    return wire::Error{wire::ErrorCode::bad_request,
                       "the arguments must be the version vector of a backup and its predecessors"};
  }
  if (awaits_part_of(cut, applied, replicator)) {
    return wire::Error{wire::ErrorCode::busy,
                       "this node is still catching up with writes that the backup has; run `kvctl "
                       "wait converged --all` first"};
  }
  const NodeIds nodes =
      replicator.membership().predecessors_of(cut, decode_node_ids(command.args[1]));
  if (const std::string name = absent_holder(cut, applied, replicator, now);
      !name.empty() && replicator.membership().predecessors_of(cut, {}).empty() &&
      (command.number & wire::restore_forced) == 0) {
    return wire::Error{wire::ErrorCode::refused,
                       "the backup has writes that this node lacks, and " + name +
                           " is unreachable and may have them. When it returns, restored counters "
                           "and lists would be doubled. Start it, or run `kvctl forget " +
                           name + "` if it is gone for good; --force restores anyway"};
  }
  const auto is_predecessor = [&](std::uint64_t node) {
    return std::ranges::binary_search(replicator.membership().predecessors(), node);
  };
  if (reports_repeat && has_lost_shard && !nodes.empty() &&
      std::ranges::all_of(nodes, is_predecessor)) {
    return std::int64_t{2};
  }
  if ((command.number & wire::restore_dry_run) == 0 &&
      !replicator.membership().add_predecessors(nodes)) {
    return wire::Error{
        wire::ErrorCode::too_large,
        "this cluster has restored backups of too many other nodes; restore into a new cluster, "
        "and copy the keys from there with `kvctl export` and `kvctl import`"};
  }
  return std::int64_t{nodes.empty() ? 0 : 1};
}

bool begins_backup(const wire::Command& command) {
  return command.code == CommandCode::backup &&
         (command.key.empty() || command.key == FileBackups::key) &&
         (command.args.empty() || command.args.front().empty());
}

// Writes an op that changes nothing under this node's origin, so that a rollback to before a backup
// shows in the version vector. Writes of strong keys do not show it: their origin outlives a
// restart, and reuses the lost op numbers.
void write_backup_marker(Group& group, const Replicator& replicator, Now now) {
  const strong::Settings* const settings = group.strong().settings();
  if (settings == nullptr || group.full() || !group.has_room_to_delete(0) ||
      !group.locks().allows(internal_db, scripts_key, KeyLocks::Use::write)) {
    return;
  }
  // Members that miss the marker would take it for a lost write. Only a sole voter accepts that,
  // because no other voter has its log.
  const bool is_sole_voter = settings->voters == std::vector{group.self().node};
  if (is_sole_voter || std::ranges::all_of(replicator.views(now), &PeerView::connected)) {
    const CellKey unused{{internal_db, scripts_key}, {CellKind::string_register, {}}};
    (void)group.run([&](Transaction& transaction) { transaction.remove(unused); },
                    group.stamp_ms(now), group.deadline_clocks().now_ms(now));
  }
}

MemberCoverage coverage_of(const Group& group, const SealedOrigins& ends) {
  const strong::Settings* const settings = group.strong().settings();
  return {group.applied(), ends, settings != nullptr ? std::optional(*settings) : std::nullopt};
}

wire::Result salvage_page(SalvageSession& salvage, const wire::Command& command) {
  if (command.number == 1) {
    return salvage.skipped();
  }
  auto page = salvage.read(command.args);
  if (!page) {
    return std::move(page.error());
  }
  return std::move(*page);
}

}  // namespace

// Returns false if the request has only reads and writes of keys. Any other command must be alone
// in its request.
bool Replica::Impl::serve_special(const ClientRequest& request, Now now) {
  const auto& commands = request.request.commands;
  if (std::ranges::none_of(commands, is_special)) {
    return false;
  }
  const wire::Command& command = commands.front();
  const CommandCode code = command.code;
  const bool is_refused = !replicator_.connections().refused_for_good().empty();
  if (begins_backup(command) && !readiness_.cannot_serve()) {
    write_backup_marker(*group_, replicator_, now);
  }
  if (commands.size() > 1) {
    pending_.refuse(request,
                    {wire::ErrorCode::bad_request,
                     "a scan, an export or a command about the node must be alone in its request"});
  } else if (auto problem = works_while_not_ready(command, is_refused)
                                ? std::nullopt
                                : readiness_.cannot_serve()) {
    pending_.refuse(request, std::move(*problem));
  } else if (code == CommandCode::verify && command.args.size() == 1 &&
             command.args[0] == LastVerify::argument) {
    last_verify_.note(now);
    pending_.reply(request, wire::Result(wire::Ok{}));
  } else if (wire::is_self_check(command)) {
    pending_.reply(request, self_check_.answer(/*repeats=*/command.number == 1));
  } else if (code == CommandCode::strong) {
    strong_.administer(request, now);
  } else if (code == CommandCode::backup && command.key == FileBackups::key) {
    file_backups_.serve(request, command, now);
  } else if (code == CommandCode::backup && command.key == log_query_key) {
    pending_.reply(request, answer_log_query(command, store_, *group_, feed_, now));
  } else if (code == CommandCode::backup && command.key == SealedOrigins::query_key) {
    std::string ends;
    put_version_vector(ends, ends_.upper_bound(group_->applied()));
    pending_.reply(request, wire::Result(std::move(ends)));
  } else if (code == CommandCode::backup && command.key == LastBackup::key) {
    pending_.reply(request, last_backup_.note(command, now));
  } else if (code == CommandCode::backup || code == CommandCode::scan ||
             code == CommandCode::export_ || code == CommandCode::verify) {
    pages_.read(request, command, now);
  } else if (wire::is_overview(command)) {
    pending_.reply(request, wire::Result(overview(now)));
  } else if (code == CommandCode::status && command.number == 1 && readiness_.joined()) {
    digests_.begin(request, now);
  } else {
    pending_.reply(request, answer_at_once(command, now));
  }
  return true;
}

wire::Result Replica::Impl::answer_at_once(const wire::Command& command, Now now) {
  switch (command.code) {
    case CommandCode::status:
      return command.args.size() == 2 && command.args[0] == barrier_argument
                 ? check_barrier(command.args[1], node_, group_->applied(), replicator_.links(),
                                 now)
                 : status(now, nullptr);
    case CommandCode::why:
    case CommandCode::explain:
      return group_->shard().serves({command.db, command.key})
                 ? explain_key(explainer(), command)
                 : group_->shard().served()->refusal({command.db, command.key});
    case CommandCode::pipeline:  // the shell runs it
      return command.key.empty() || group_->shard().serves({0, command.key})
                 ? wire::Result(wire::Ok{})
                 : group_->shard().served()->refusal({0, command.key});
    case CommandCode::shard_routes:
      return shard::encode_routes(shards_.routes());
    case CommandCode::shard:
      return shards_.administer(command, now);
    case CommandCode::conflicts:
      return journal_json(group_->conflicts().journal(), conflict_query(command),
                          explainer().names());
    case CommandCode::repair:
      return repair(command);
    case CommandCode::raise_format:
      return upgrade_disk_format(*group_, replicator_);
    case CommandCode::forget:
      return forget_members(replicator_, command, now);
    case CommandCode::begin_restore:
      return prepare_restore(replicator_, group_->applied(), command, shards_.has_forgotten_shard(),
                             now);
    case CommandCode::salvage:
      return salvage_page(salvage_, command);
    case CommandCode::taken:
      pending_.sync_first();  // the client may then delete another copy
      return coverage_of(*group_, ends_).encode();
    case CommandCode::adopt:
      if (auto problem = adopt_salvaged(command.args, *group_, replicator_, readiness_, now)) {
        return std::move(*problem);
      }
      pending_.sync_first();  // as above
      return wire::Ok{};
    case CommandCode::partition:
    case CommandCode::heal:
      return cut_or_heal(command);
    default:
      return wire::Error{wire::ErrorCode::unsupported, "this node does not know that command"};
  }
}

wire::Result Replica::Impl::repair(const wire::Command& command) {
  const auto source =
      command.args.empty() ? 0 : replicator_.membership().ready_member_named(command.args[0]);
  if (!source || *source == node_) {
    return wire::Error{wire::ErrorCode::bad_request,
                       source ? "a node cannot be repaired from itself" : source.error().message};
  }
  // No member copies a state that awaits its repair, so both nodes would wait for ever (R7.5).
  for (const Link* link : replicator_.links()) {
    if ((*source == 0 || link->node == *source) && !damage_.is_noted() &&
        needs_our_state(*link, feed(), replicator_.progress().floor()) &&
        !mutant("repair_before_copy")) {
      return wire::Error{wire::ErrorCode::refused,
                         link->name +
                             " lacks writes that the log of this node no longer has; run `kvctl "
                             "wait converged`, and then repeat the repair",
                         wire::ErrorReason::no_repair_source};
    }
  }
  if (!transfer_.repair(*source)) {
    return wire::Error{wire::ErrorCode::refused,
                       "no other member is connected and ready, whose state could take the "
                       "place of that of this node",
                       wire::ErrorReason::no_repair_source};
  }
  return wire::Ok{};
}

wire::Result Replica::Impl::cut_or_heal(const wire::Command& command) {
  if (!config_.allow_faults) {
    return wire::Error{wire::ErrorCode::refused,
                       "fault injection needs a node started with --allow-faults"};
  }
  std::vector<std::uint64_t> nodes;
  for (const std::string& name : command.args) {
    const std::size_t before = nodes.size();
    // A node that has lost its disk has the name of the member that it was before.
    const auto add = [&](const auto& member) {
      if (member.name == name && member.node != node_) {
        nodes.push_back(member.node);
      }
    };
    std::ranges::for_each(replicator_.members().all(), add);
    for (const shard::Route& route : shards_.routes()) {
      std::ranges::for_each(route.members, add);
    }
    if (nodes.size() == before) {
      return wire::Error{wire::ErrorCode::bad_request,
                         "no other member is called \"" + name + "\"; `kvctl status` lists them"};
    }
  }
  command.code == CommandCode::partition ? replicator_.connections().cut(nodes)
                                         : replicator_.connections().heal(nodes);
  return wire::Ok{};
}

}  // namespace starling::replica
