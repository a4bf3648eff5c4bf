// The answers of nodes to their clients, and the ones that the oracle expects.
#include <algorithm>
#include <limits>
#include <ranges>
#include <set>

#include "crdt/deadline.h"
#include "tests/sim/base/redis_command.h"
#include "tests/sim/checkers/judge.h"

namespace starling::sim {
namespace {

using wire::ErrorCode;

// True for commands that read a snapshot or the node itself. Their answers are checked at the end
// of a seed.
bool is_special(const wire::Request& request) {
  return request.commands.empty() ||
         (request.commands.front().code >= wire::CommandCode::scan && !is_redis(request));
}

const wire::Error* refusal(const wire::Response& response) {
  const auto* error =
      response.results.size() == 1 ? std::get_if<wire::Error>(&response.results.front()) : nullptr;
  const bool refuses = error != nullptr &&
                       (error->code == ErrorCode::behind || error->code == ErrorCode::busy ||
                        error->code == ErrorCode::not_ready || error->code == ErrorCode::refused ||
                        error->code == ErrorCode::no_space || error->code == ErrorCode::storage);
  return refuses ? error : nullptr;
}

// Lua has only floating-point numbers, so a script loses the last digits of a great integer.
void through_lua(wire::Result& result) {
  constexpr std::int64_t exact = std::int64_t{1} << 53;
  auto* number = std::get_if<std::int64_t>(&result);
  if (number != nullptr && (*number > exact || *number < -exact)) {
    const auto real = static_cast<double>(*number);
    constexpr double end = 9223372036854775808.0;
    *number =
        real < end ? static_cast<std::int64_t>(real) : std::numeric_limits<std::int64_t>::min();
  }
}

// True if WATCH noticed a change, so that EXEC ran nothing.
bool watch_failed(const wire::Request& request, const wire::Response& response) {
  return is_redis(request) && request.commands.size() > 1 && response.results.size() == 1 &&
         std::holds_alternative<wire::Nil>(response.results.front());
}

}  // namespace

void Judge::requested(std::size_t index, replica::RequestId id, const wire::Request& request,
                      const ExpiryTime& expiry) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  node.asked.insert_or_assign(id, NodeHistory::Asked{request, expiry, node.tick});
}

std::vector<const OracleEntry*> Judge::applied_before(NodeHistory& node,
                                                      const wire::Request& request,
                                                      const VersionVector& seen) {
  std::vector<const OracleEntry*> entries;
  if (request.op_id) {
    for (const EntryId id : history_.under(*request.op_id)) {
      const OracleEntry& entry = history_.oracle().entry(id);
      // The token also covers entries that later requests wrote in this tick.
      const std::uint64_t n = entry.origin == node.self ? node.answered : seen.at(entry.origin);
      if (n >= entry.last) {
        entries.push_back(&entry);
      }
    }
  }
  return entries;
}

// Finds the kind of an answer. The entry of a write is the last one of this origin that the token
// covers.
Answer::Kind Judge::kind_of(const NodeHistory& node, const Ran& ran) {
  const wire::Response& response = ran.response;
  if (const wire::Error* error = refusal(response)) {
    switch (error->code) {
      case ErrorCode::storage:
        complain("I3", node.name + " cannot read what it stored: " + error->message);
        break;
      case ErrorCode::behind:
        coverage_.hit("branch answer behind its session");
        break;
      case ErrorCode::not_ready:
        coverage_.hit("branch answer not ready");
        break;
      case ErrorCode::no_space:
        coverage_.hit("branch answer no space");
        break;
      case ErrorCode::refused:
        coverage_.hit("branch answer no streams yet");
        break;
      default:
        coverage_.hit("branch answer busy");
    }
    return Answer::Kind::refused;
  }
  if (response.repeated) {
    coverage_.hit("branch answer repeated");
    return Answer::Kind::repeated;
  }
  return ran.in_parts() || response.token.at(node.self) > node.answered ? Answer::Kind::write
                                                                        : Answer::Kind::read;
}

// The answer of the specification. If several times for expiry are possible, the one that fits the
// answer is used.
Oracle::Answer Judge::wanted(const Ran& ran, const Written* entry, const VersionVector& seen) {
  Oracle& oracle = history_.oracle();
  std::multiset<ObjectKey> kills;
  std::map<ObjectKey, std::int64_t> deadlines;
  static const std::vector<Op> none;
  for (const Op& op : entry != nullptr ? entry->entry.ops : none) {
    const auto* kill = std::get_if<Kill>(&op.change);
    const auto* assign = std::get_if<Assign>(&op.change);
    if (kill != nullptr && kill->level == ScopeLevel::key) {
      kills.insert(op.key.object);
    }
    if (assign != nullptr && op.key.cell.kind() == CellKind::deadline) {
      deadlines[op.key.object] = decode_deadline(assign->bytes);
    }
  }
  Oracle::Answer answer;
  const auto fits = [&](const ExpiryTime& time) {
    oracle.undo();  // of the previous attempt
    answer = oracle.execute(ran.request.commands, seen, time, entry ? entry->id : no_entry);
    if (ran.by_script) {
      std::ranges::for_each(answer.results, through_lua);
    }
    const bool leaves_the_same =
        entry == nullptr ? !answer.wrote : answer.kills == kills && answer.deadlines == deadlines;
    return same(ran.response.results, answer.results) && leaves_the_same;
  };
  if (!std::ranges::any_of(ran.times, fits)) {
    // Commands of one request may have run at different times, most of them at the latest. A script
    // runs at one time, which its deadlines tell.
    const auto gives_them = [&](const ExpiryTime& time) {
      return fits(time) || (same(ran.response.results, answer.results) &&
                            (!ran.by_script || answer.deadlines == deadlines));
    };
    // A pop of the last element kills its key, too, and the oracle does not count that.
    const auto kills_no_other = [&](const ExpiryTime& time) {
      return gives_them(time) && std::ranges::includes(kills, answer.kills);
    };
    const auto latest_first = std::views::reverse(ran.times);
    (void)(std::ranges::any_of(latest_first, kills_no_other) ||
           std::ranges::any_of(latest_first, gives_them));
  }
  oracle.keep();
  return answer;
}

// Records one entry of a running long command with the effects of its ops. Whether they are right
// is checked when the command has ended.
void Judge::wrote_part(NodeHistory& node, const RedisAnswer& part) {
  const Dot last{node.self, part.response.token.at(node.self)};
  Written* entry = history_.ending_at(last);
  if (entry == nullptr || violation_) {
    return;
  }
  history_.link(*entry, {});
  node.answered = last.n;
  history_.oracle().apply(entry->entry, entry->id);
  coverage_.hit("branch part of a long command");
}

// The answer and effects that a finished long command would have if it had run alone, on the data
// that its node had when the keys were locked.
Oracle::Answer Judge::wanted_of_parts(const Ran& ran) {
  const wire::Command& command = ran.request.commands.front();
  const Oracle& oracle = history_.oracle();
  const std::string left =
      oracle.shown({command.db, command.key}, history_.full(ran.response.token));
  Oracle::Answer answer;
  for (const ExpiryTime& time : ran.times) {
    answer = history_.oracle().read(ran.request.commands, history_.full(ran.run->begun_at), time);
    answer.leaves_the_same = answer.leaves == left;
    if (same(ran.response.results, answer.results) && answer.leaves_the_same) {
      break;
    }
  }
  return answer;
}

// True for a batch that was refused as a whole, because of the type of a key.
bool Judge::has_met_other_type(const Ran& ran) {
  const auto& results = ran.response.results;
  const auto* error = results.size() == 1 ? std::get_if<wire::Error>(&results.front()) : nullptr;
  return ran.request.commands.size() > 1 && error != nullptr &&
         error->code == wire::ErrorCode::wrong_type;
}

void Judge::answered(NodeHistory& node, const Ran& ran) {
  const wire::Request& request = ran.request;
  const wire::Response& response = ran.response;
  if (is_special(request) || watch_failed(request, response)) {
    return;
  }
  const Answer::Kind kind = kind_of(node, ran);
  const Dot last{node.self, response.token.at(node.self)};
  const bool one_entry = kind == Answer::Kind::write && !ran.in_parts();
  Written* entry = one_entry ? history_.ending_at(last) : nullptr;
  if (one_entry && entry == nullptr) {
    return;  // it is not in the record of this tick; R2.2 is violated if this answer leaves
  }
  const VersionVector seen = entry            ? entry->entry.deps
                             : ran.in_parts() ? history_.full(ran.run->begun_at)
                                              : history_.full(response.token);
  Answer answer{node,
                request,
                response,
                kind,
                entry,
                seen,
                applied_before(node, request, history_.full(response.token)),
                ran.times,
                ran.run,
                ran.by_script,
                {}};
  if (entry != nullptr) {
    history_.link(*entry, response.results);
    node.answered = last.n;
  }
  if (kind == Answer::Kind::write || kind == Answer::Kind::read) {
    answer.wanted =
        entry == nullptr && ran.in_parts() ? wanted_of_parts(ran) : wanted(ran, entry, answer.seen);
    if (entry == nullptr && answer.wanted.needs_timestamp && has_met_other_type(ran)) {
      answer.wanted = {};  // no entry tells the timestamp with which the node has tried the batch
      answer.wanted.results = response.results;
    }
    knows_all_ = knows_all_ && answer.wanted.known;
    count(ran, answer.wanted);
  }
  if (knows_all_ || answer.kind == Answer::Kind::refused) {
    show([&](Checker& checker) { checker.answered(answer); });
  }
}

void Judge::count(const Ran& ran, const Oracle::Answer& wanted) {
  if (ran.run != nullptr) {
    coverage_.hit("branch command ran in turns");
    coverage_.hit("branch command wrote several entries", ran.run->parts > 1 ? 1 : 0);
    coverage_.hit("branch script ran in turns", ran.by_script ? 1 : 0);
  }
  coverage_.hit("branch script wrote an entry", ran.by_script && wanted.wrote ? 1 : 0);
  for (std::size_t i = 0; i < wanted.results.size() && is_redis(ran.request); ++i) {
    const Words& words = ran.request.commands[i].args;
    std::string name = words.front();
    for (const char* option : {"GT", "LT", "PX", "KEEPTTL"}) {
      if (std::ranges::find(words, option) != words.end()) {
        name += std::string(" ") + option;
      }
    }
    coverage_.hit("command " + name);
  }
  for (const std::string& branch : wanted.branches) {
    coverage_.hit(branch);
  }
}

void Judge::replied(std::size_t index, const wire::Response& response, std::uint64_t now_us) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  const Written* entry = nullptr;
  if (!response.repeated && refusal(response) == nullptr) {
    entry = history_.ending_at({node.self, response.token.at(node.self)});
  }
  show([&](Checker& checker) { checker.replied(node, response, entry, now_us); });
}

}  // namespace starling::sim
