// Passes requests of the native protocol to the parts that answer them, or lets them wait.
#include <algorithm>
#include <set>
#include <utility>

#include "crdt/mutants.h"
#include "server/replica/replica_impl.h"

namespace starling::replica {
namespace {

constexpr std::uint64_t patience_us = 10'000'000;  // of a request that waits for memory or a key

bool may_reach_internal_key(const wire::Command& command) {
  using enum wire::CommandCode;
  if (command.code == redis || command.code == redis_read) {
    return command.db == internal_db;
  }
  return command.code != restore && is_internal(command.db, command.key);
}

}  // namespace

void Replica::Impl::on(ClientRequest request, Now now) {
  commands_ += request.request.commands.size();
  if (!request.request.token.leq(group_->applied()) && !mutant("token_ignored")) {
    // The session has seen entries that this node lacks. Wait for them until the client's deadline.
    if (request.request.deadline_ms == 0) {
      pending_.refuse(request, {wire::ErrorCode::behind,
                                "this node has not yet seen what this session has seen"});
    } else {
      const std::uint64_t until =
          now.monotonic_us + std::uint64_t{request.request.deadline_ms} * 1000;
      wait(std::move(request), until);
    }
    return;
  }
  serve(std::move(request), now);
}

void Replica::Impl::on(ClientGone gone, Now) {
  const std::set<RequestId> ids(gone.ids.begin(), gone.ids.end());
  digests_.forget(ids);
  waiting_.forget(ids);
}

void Replica::Impl::serve(ClientRequest request, Now now) {
  if (request.request.commands.empty()) {
    pending_.refuse(request, {wire::ErrorCode::bad_request, "the request holds no command"});
    return;
  }
  if (std::ranges::any_of(request.request.commands, may_reach_internal_key)) {
    pending_.refuse(request,
                    {wire::ErrorCode::bad_request,
                     "the keys scripts, functions and users of database 255 belong to the "
                     "cluster, and Redis commands cannot run there; use another database"});
    return;
  }
  if (!serve_special(request, now) && !runner_.execute(request, now)) {
    wait(std::move(request), now.monotonic_us + patience_us);
  }
}

void Replica::Impl::wait(ClientRequest request, std::uint64_t until_us) {
  if (!waiting_.add(request, until_us)) {
    pending_.refuse(request, {wire::ErrorCode::busy, "too many requests are waiting; retry later"});
  }
}

// Requests that wait run again in each tick, or are refused if they have waited too long.
void Replica::Impl::retry_waiting(Now now) {
  runner_.end_stall(now);
  if (const auto until_us = waiting_.blocked_until_us(group_->applied());
      until_us > now.monotonic_us) {
    pending_.wake_at(*until_us);
    return;
  }
  for (std::size_t left = waiting_.size(); left > 0; --left) {
    WaitingRequests::Waiting waiting = waiting_.take();
    const bool seen = waiting.request.request.token.leq(group_->applied());
    if (now.monotonic_us >= waiting.until_us) {
      const wire::Error no_memory{wire::ErrorCode::busy,
                                  "memory is full of writes that are not yet on disk, or a command "
                                  "that takes long holds the key; retry later"};
      const wire::Error behind{
          wire::ErrorCode::behind,
          "this node did not catch up with what this session has seen in time"};
      pending_.refuse(waiting.request, seen ? no_memory : behind);
    } else if (seen && !group_->full() && !tick_full() &&
               runner_.is_unlocked(waiting.request.request)) {
      serve(std::move(waiting.request), now);
    } else {
      if (tick_full()) {
        pending_.want_tick();  // the next tick continues
      }
      pending_.wake_at(waiting.until_us);
      wait(std::move(waiting.request), waiting.until_us);
    }
  }
}

// Answers commands other than reads and writes of keys, for example `scan` and `status`. Such a
// command must be alone in its request. Returns false if the request has none.
bool Replica::Impl::serve_special(const ClientRequest& request, Now now) {
  using wire::CommandCode;
  const auto special = [](CommandCode code) {
    return static_cast<std::uint16_t>(code) >= static_cast<std::uint16_t>(CommandCode::scan);
  };
  const auto& commands = request.request.commands;
  if (std::ranges::none_of(commands, [&](const wire::Command& c) { return special(c.code); })) {
    return false;
  }
  if (commands.size() > 1) {
    pending_.refuse(request,
                    {wire::ErrorCode::bad_request,
                     "a scan, an export or a command about the node must be alone in its request"});
    return true;
  }
  const wire::Command& command = commands.front();
  const bool about_node = command.code == CommandCode::status ||
                          command.code == CommandCode::partition ||
                          command.code == CommandCode::forget || command.code == CommandCode::heal;
  // A refused node serves no clients, but its data can be exported and salvaged.
  const bool saves = !replicator_.refused_for_good().empty() &&
                     (command.code == CommandCode::export_ || command.code == CommandCode::backup ||
                      command.code == CommandCode::salvage);
  if (!about_node && !saves) {
    if (auto problem = readiness_.cannot_serve()) {
      pending_.refuse(request, std::move(*problem));
      return true;
    }
  }
  switch (command.code) {
    case CommandCode::backup:
      command.key == FileBackups::key ? file_backups_.serve(request, command, now)
                                      : pages_.read(request, command, now);
      break;
    case CommandCode::scan:
    case CommandCode::export_:
    case CommandCode::verify:
      pages_.read(request, command, now);
      break;
    case CommandCode::repair:
      if (!transfer_.has_replacement()) {
        pending_.refuse(request,
                        {wire::ErrorCode::refused,
                         "no other member is connected and ready, whose state could take the "
                         "place of that of this node"});
        break;
      }
      store_.known_damage().note({}, "`kvctl repair` was asked for");
      pending_.reply(request, wire::Result(wire::Ok{}));
      break;
    case CommandCode::why:
    case CommandCode::explain: {
      Explainer explainer = this->explainer();
      const ObjectKey key{command.db, command.key};
      auto text = command.code == CommandCode::why ? explainer.why(key) : explainer.explain(key);
      if (text) {
        pending_.reply(request, wire::Result(std::move(*text)));
      } else {
        pending_.refuse(request, {wire::ErrorCode::storage, text.error().message});
      }
      break;
    }
    case CommandCode::conflicts: {
      ConflictQuery query;
      if (!command.args.empty()) {
        query.key = ObjectKey{command.db, command.args.front()};
      }
      if (command.number > 0) {
        query.limit = static_cast<std::size_t>(command.number);
      }
      pending_.reply(request,
                     wire::Result(journal_json(group_->conflicts(), query, explainer().names())));
      break;
    }
    case CommandCode::status:
      if (command.number == 1 && readiness_.joined()) {
        digests_.begin(request, now);
      } else {
        pending_.reply(request, wire::Result(status(now, nullptr)));
      }
      break;
    case CommandCode::forget: {
      if (std::string problem = replicator_.forget(command.args, command.number == 1);
          !problem.empty()) {
        pending_.refuse(request, {wire::ErrorCode::bad_request, std::move(problem)});
      } else {
        pending_.reply(request, wire::Result(wire::Ok{}));
      }
      break;
    }
    case CommandCode::taken:
      pending_.sync_first();  // the client may then delete another copy
      pending_.reply(request, wire::Result(MemberCoverage{group_->applied(), ends_}.encode()));
      break;
    case CommandCode::salvage: {
      auto page = salvage_.read(command.args);
      if (page) {
        pending_.reply(request, wire::Result(std::move(*page)));
      } else {
        pending_.refuse(request, {wire::ErrorCode::refused, page.error().message});
      }
      break;
    }
    case CommandCode::adopt:
      if (auto problem = adopt_salvaged(command.args, *group_, replicator_, readiness_, now)) {
        pending_.refuse(request, std::move(*problem));
      } else {
        pending_.sync_first();  // as above
        pending_.reply(request, wire::Result(wire::Ok{}));
      }
      break;
    case CommandCode::partition:
    case CommandCode::heal: {
      if (!config_.allow_faults) {
        pending_.refuse(request, {wire::ErrorCode::refused,
                                  "faults on purpose need a node started with --allow-faults"});
        break;
      }
      std::optional<wire::Error> problem;
      const auto nodes = nodes_named(command.args, problem);
      if (problem) {
        pending_.refuse(request, std::move(*problem));
        break;
      }
      command.code == CommandCode::partition ? replicator_.cut(nodes) : replicator_.heal(nodes);
      pending_.reply(request, wire::Result(wire::Ok{}));
      break;
    }
    default:
      pending_.refuse(request,
                      {wire::ErrorCode::unsupported, "this node does not know that command"});
  }
  return true;
}

std::vector<std::uint64_t> Replica::Impl::nodes_named(const std::vector<std::string>& names,
                                                      std::optional<wire::Error>& problem) const {
  std::vector<std::uint64_t> nodes;
  for (const std::string& name : names) {
    const std::size_t before = nodes.size();
    // A node that has lost its disk has the name of the member that it was before.
    for (const wire::Member& member : replicator_.members().all()) {
      if (member.name == name && member.node != node_) {
        nodes.push_back(member.node);
      }
    }
    if (nodes.size() == before) {
      problem = wire::Error{wire::ErrorCode::bad_request, "no other member is called \"" + name +
                                                              "\"; `kvctl status` lists them"};
      return {};
    }
  }
  return nodes;
}

}  // namespace starling::replica
