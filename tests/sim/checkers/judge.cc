#include "tests/sim/checkers/judge.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "server/replica/replication/seals/salvage.h"
#include "server/replica/state_machine/observers/feed_waits.h"
#include "server/replica/state_machine/record.h"
#include "tests/sim/checkers/checkers.h"

namespace starling::sim {
namespace {

using replica::Record;

Checkers all_checkers() {
  Checkers all;
  for (auto* some :
       {checkers_of_entries, checkers_of_answers, checkers_of_expiry, checkers_of_disks,
        checkers_of_conflicts, checkers_of_peers, checkers_of_documents}) {
    std::ranges::move(some(), std::back_inserter(all));
  }
  return all;
}

std::string full_name(const Checker& checker) { return checker.rule() + " " + checker.property(); }

// The times at which a long command may have run, with the most likely one last.
std::vector<ExpiryTime> times_of_long_command(const ExpiryTime& asked, const RedisAnswer& answer) {
  std::vector<ExpiryTime> seen = answer.run->times;
  seen.insert(seen.begin(), asked);
  seen.push_back(answer.expiry);  // it may have run once more, and not been long
  std::vector<ExpiryTime> times;
  for (auto time = seen.rbegin(); time != seen.rend(); ++time) {
    // The clock for deadlines follows the wall clock, so a turn may see it a millisecond off.
    times.insert(times.end(), {{time->ms - 1, time->clocks}, {time->ms + 1, time->clocks}});
    // The command keeps its time, but reads the latest offsets of other clocks (R4.4).
    for (auto later = time.base(); later != seen.end(); ++later) {
      if (later->clocks != std::prev(later)->clocks) {
        times.push_back({time->ms, later->clocks});
      }
    }
  }
  times.append_range(seen);
  return times;
}

}  // namespace

// ---------------------------------------------------------------- checkers

void Checker::belongs_to(Judge& judge) {
  judge_ = &judge;
  checks_ = &judge.coverage().counter("checker " + full_name(*this));
}
History& Checker::history() const { return judge_->history(); }
void Checker::hit(std::string_view branch, std::uint64_t times) const {
  judge_->coverage().hit(branch, times);
}
void Checker::complain(std::string sentence) const {
  judge_->complain(rule_, std::move(sentence), full_name(*this));
}

std::vector<std::string> names_of_checkers() {
  std::vector<std::string> names;
  for (const auto& checker : all_checkers()) {
    names.push_back(full_name(*checker));
  }
  return names;
}

Judge::Judge(Coverage& coverage) : coverage_(coverage), checkers_(all_checkers()) {
  for (const auto& checker : checkers_) {
    checker->belongs_to(*this);
  }
}

void Judge::complain(std::string rule, std::string sentence, std::string checker) {
  if (!violation_) {
    violation_ = Violation{std::move(rule), std::move(sentence), std::move(checker)};
  }
}

// ---------------------------------------------------------------- entries

void Judge::added(std::size_t index, const replica::Config& config) {
  NodeHistory& node = history_.node(index);
  node.name = config.name;
  node.founder = config.join.empty();
}

void Judge::clock(std::size_t index, std::uint64_t wall_ms) {
  if (!judges_data_) {
    return;
  }
  const std::uint64_t id = history_.node(index).id;
  for (const auto& [other, one] : history_.nodes()) {
    if (other == index ||
        (one.id == id && id != 0)) {  // a copied directory has the same id, and its timestamps
      NodeHistory& node = history_.node(other);
      node.latest_wall_ms = std::max(node.latest_wall_ms, wall_ms);
    }
  }
}

void Judge::ticked(std::size_t index, const Tick& tick) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  // A node that hears nobody goes on from the time that was agreed, also if its clock is set back.
  if (node.latest_wall_us != 0) {
    node.latest_wall_ms += (tick.now_us - node.latest_wall_us) / 1000;
  }
  node.latest_wall_us = tick.now_us;
  const replica::Effects& effects = tick.effects;
  std::vector<Written*> own;
  if (effects.record) {
    const auto record = Record::decode(effects.record->record);
    if (!record) {
      complain("I3", node.name + " writes a record that does not decode");
      return;
    }
    VersionVector seen = node.applied;
    for (const Run& run : record->runs()) {
      if (run.origin == node.self) {
        read_own(node, run, seen, own);
      } else if (replica::is_salvaged_name(run.origin)) {
        read_salvaged(node, run);
      }
      seen.advance({run.origin, run.last});
    }
  }
  for (Written* written : own) {
    written->born_us = tick.now_us;
    written->clock_ms = tick.expiry.ms;
  }
  answer_all(node, tick);
  for (Written* written : own) {
    if (written->id == no_entry && !violation_) {
      expired(node, *written, tick);
    }
  }
  ++node.tick;
}

// Checks the answers of both ports in the order in which the commands ran. The order follows from
// their tokens. A write comes before the reads that saw it.
void Judge::answer_all(NodeHistory& node, const Tick& tick) {
  struct Next {
    replica::RequestId id;
    const wire::Response* response;
    const RedisAnswer* redis;
  };
  const auto seen = [&](const Next& next) { return next.response->token.at(node.self); };
  std::vector<Next> all;
  auto native = tick.effects.replies.begin();
  for (const RedisAnswer& redis : tick.redis) {
    const Next next{redis.id, &redis.response, &redis};
    const bool wrote = redis.before < seen(next);
    for (; native != tick.effects.replies.end(); ++native) {
      const Next other{native->id, &native->response, nullptr};
      if (seen(other) > seen(next) || (wrote && seen(other) == seen(next))) {
        break;
      }
      all.push_back(other);
    }
    all.push_back(next);
  }
  for (; native != tick.effects.replies.end(); ++native) {
    all.push_back({native->id, &native->response, nullptr});
  }
  for (const Next& next : all) {
    if (next.redis != nullptr && next.redis->is_part) {
      wrote_part(node, *next.redis);
      continue;
    }
    const auto request = node.asked.find(next.id);
    if (request == node.asked.end()) {
      complain("R2.2", node.name + " answers a request that nobody made, or answers twice");
      return;
    }
    const NodeHistory::Asked was = std::move(request->second);
    node.asked.erase(request);
    Ran ran{was.request, *next.response, {tick.expiry}};
    if (next.redis != nullptr && next.redis->run != nullptr) {
      ran.run = next.redis->run.get();
      ran.times = times_of_long_command(was.expiry, *next.redis);
    } else if (next.redis != nullptr) {
      // The answer may be noticed later than the command ran.
      ran.times = {was.expiry, next.redis->expiry};
    } else if (was.tick != node.tick) {
      // The command has waited, and may have run just before this tick, or before a message of this
      // tick changed the offsets of other clocks.
      ran.times = {{tick.expiry.ms - 1, tick.expiry.clocks},
                   {tick.expiry.ms, was.expiry.clocks},
                   tick.expiry};
    } else if (was.expiry != tick.expiry) {
      // The command ran when it came, or at the end of this tick.
      ran.times = {was.expiry, tick.expiry};
    }
    ran.by_script = next.redis != nullptr && next.redis->by_script;
    if (!violation_) {
      answered(node, ran);
    }
  }
}

// Handles an entry without a request: a seal, or a deletion of tombstones, of orphans or of expired
// or evicted keys.
void Judge::expired(NodeHistory& node, Written& written, const Tick& tick) {
  if (std::holds_alternative<Seal>(written.entry.ops.front().change)) {
    history_.link(written, {});
    node.answered = written.last().n;
    coverage_.hit("branch ended origins sealed");
    return;
  }
  if (replica::announces_repair(written.entry.ops.front())) {
    history_.link(written, {});
    node.answered = written.last().n;
    return;
  }
  if (written.entry.ops.front().key.cell.kind() == CellKind::json_node) {
    swept(node, written);
    return;
  }
  if (written.entry.evicted_bytes > 0) {
    history_.link(written, {});
    node.answered = written.last().n;
    history_.oracle().apply(written.entry, written.id);
    return;
  }
  if (is_removal(written.entry.ops.front().key.cell.kind())) {
    collected(node, written);
    return;
  }
  const replica::View view = tick.view();
  Expired event{node, written, {}, {}, tick.expiry, tick.wall_ms, tick.now_us, view};
  bool plausible = true;
  for (const Op& op : written.entry.ops) {
    if (const auto* kill = std::get_if<Kill>(&op.change)) {
      plausible = plausible && kill->level == ScopeLevel::key;
      event.keys.push_back(op.key.object);
    } else if (std::holds_alternative<Remove>(op.change)) {
      plausible = plausible && op.key.cell.kind() == CellKind::deadline;
      event.left_over.push_back(op.key.object);
    } else {  // the counters of the key that was just killed
      plausible = plausible && std::holds_alternative<Reset>(op.change) && !event.keys.empty() &&
                  event.keys.back() == op.key.object;
    }
  }
  if (!plausible) {
    complain("R1.3", node.name + " wrote entry " + history_.shown(written.first()) +
                         " that belongs to no request");
    return;
  }
  if (knows_all_) {
    show([&](Checker& checker) { checker.expired(event); });
  }
  history_.link(written, {});
  node.answered = written.last().n;
  history_.oracle().expire(event.keys, event.left_over, written.entry.deps, written.id);
  coverage_.hit("branch key expired", event.keys.size());
  coverage_.hit("branch deadline of no key removed", event.left_over.size());
}

// The entry deletes tombstones of remove-wins sets. That must change no read.
void Judge::collected(NodeHistory& node, Written& written) {
  const Entry& entry = written.entry;
  history_.link(written, {});
  node.answered = written.last().n;
  Oracle& oracle = history_.oracle();
  oracle.apply(entry, written.id);
  VersionVector after = entry.deps;
  after.advance(written.last());
  for (const auto& [key, change] : entry.ops) {
    const ObjectType type = object_type(key.cell.kind());
    if (!std::holds_alternative<Remove>(change) || (knows_all_ && is_removal(key.cell.kind()) &&
                                                    oracle.unmasked(key.object, type, entry.deps) !=
                                                        oracle.unmasked(key.object, type, after))) {
      complain("R9.4", node.name + " changes the value of \"" + std::string(key.object.key) +
                           "\" when it deletes a tombstone");
      return;
    }
  }
  coverage_.hit("branch tombstone of a remove deleted");
}

// The oracle ignores such an entry. So a later answer shows if it has removed a visible value.
void Judge::swept(NodeHistory& node, Written& written) {
  if (!std::ranges::all_of(written.entry.ops, [](const Op& op) {
        return op.key.cell.kind() == CellKind::json_node &&
               std::holds_alternative<Remove>(op.change);
      })) {
    complain("R1.3", node.name + " edits a document without a request");
  }
  history_.link(written, {});
  node.answered = written.last().n;
  coverage_.hit("branch orphans removed");
}

// Reads the entries that the node itself has written in this tick.
void Judge::read_own(NodeHistory& node, const Run& run, VersionVector& seen,
                     std::vector<Written*>& own) {
  RunReader reader(run);
  while (!violation_ && !reader.done() && reader.next()) {
    const Dot first{run.origin, reader.first()};
    const OriginStream& head = history_.head(run.origin);
    const std::uint64_t expected = head.n + 1;
    const Hlc hlc_before = head.hlc;
    const Written* earlier = history_.beginning_at(first);
    Written* written = first.n == expected ? history_.write(run.origin, reader.bytes()) : nullptr;
    const Birth birth{node, first, reader.bytes(), expected, written, earlier, hlc_before, seen};
    show([&](Checker& checker) { checker.born(birth); });
    seen.advance({run.origin, reader.last()});
    if (written != nullptr) {
      own.push_back(written);
    }
  }
}

// Entries of a salvaged origin are copies of entries of the old one. The first node that accepts
// such a copy adds it to the history. No request belongs to it.
void Judge::read_salvaged(NodeHistory& node, const Run& run) {
  RunReader reader(run);
  while (!violation_ && !reader.done() && reader.next()) {
    const Dot first{run.origin, reader.first()};
    if (first.n <= history_.head(run.origin).n) {
      continue;  // it is compared once it is in the log
    }
    Written* written = history_.write(run.origin, reader.bytes());
    const Written* original = written != nullptr ? history_.original(*written) : nullptr;
    if (original == nullptr || original->entry.op_id != written->entry.op_id ||
        original->entry.ops.size() != written->entry.ops.size()) {
      complain("R8.2", node.name + " takes in " + history_.shown(first) +
                           " as salvaged, which nobody has written");
      return;
    }
    written->committed = true;
    history_.link(*written, history_.oracle().entry(original->id).results);
    history_.oracle().apply(written->entry, written->id);
    coverage_.hit("branch entry salvaged");
  }
}

void Judge::committed(std::size_t index, const replica::LogWrite& write) {
  if (!judges_data_) {
    return;
  }
  read_log(history_.node(index), write.record, write.position, false);
}

// Reads a record that is now in the log of this node, so its entries are applied.
void Judge::read_log(NodeHistory& node, const std::string& bytes, std::uint64_t position,
                     bool replay) {
  const auto record = Record::decode(bytes);
  if (!record) {
    complain("I3", node.name + " serves a log with a hole");
    return;
  }
  for (const Run& run : record->runs()) {
    RunReader reader(run);
    while (!violation_ && !reader.done() && reader.next()) {
      const Dot first{run.origin, reader.first()};
      Written* written = history_.beginning_at(first);
      if (written == nullptr || written->bytes != reader.bytes()) {
        complain("I1", node.name + " has other bytes in its log for " + history_.shown(first) +
                           " than its origin wrote");
        return;
      }
      if (replay && node.applied.covers(written->last())) {
        continue;  // the state came from a node that had the entry
      }
      show([&](Checker& checker) { checker.logging(node, *written); });
      history_.log(node, *written, position,
                   replay ? run.origin.node == node.id : run.origin == node.self);
      show([&](Checker& checker) { checker.logged(node, *written); });
    }
  }
  node.position = position;
  node.applied_at[position] = node.applied;
}

// ---------------------------------------------------------------- messages

void Judge::sending(std::size_t index, const std::vector<replica::Send>& sends,
                    const replica::Config& config) {
  if (!judges_data_) {
    return;
  }
  if (sends.empty()) {
    return;
  }
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.sending(node, sends, config); });
}

void Judge::said(std::size_t index, const wire::PeerMessage& message) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.said(node, message); });
}

void Judge::unsent(std::size_t index, replica::ConnectionId connection, std::uint64_t bytes) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.unsent(node, connection, bytes); });
}

void Judge::heard(std::size_t index, const Hearing& hearing, std::uint64_t now_us) {
  if (strangers_.contains(index) != strangers_.contains(hearing.from) &&
      (std::holds_alternative<wire::Push>(hearing.message) ||
       std::holds_alternative<wire::StateRows>(hearing.message))) {
    complain("I13", history_.node(index).name + " gets data from the stranger " +
                        history_.node(hearing.from).name);
  }
  if (!judges_data_) {
    return;
  }
  const auto& [from, connection, message] = hearing;
  NodeHistory& node = history_.node(index);
  std::optional<std::uint64_t> clock_ms;
  if (const auto* hello = std::get_if<wire::Hello>(&message)) {
    clock_ms = hello->clock_ms;
  } else if (const auto* heartbeat = std::get_if<wire::Heartbeat>(&message)) {
    clock_ms = heartbeat->clock_ms;
  }
  if (clock_ms) {
    const auto ahead_ms = static_cast<std::int64_t>(*clock_ms - now_us / 1000);
    const auto known = node.clocks_ahead_ms.try_emplace(history_.node(from).id, ahead_ms).first;
    known->second = std::max(known->second, ahead_ms);
  }
  show([&](Checker& checker) { checker.heard(node, connection, message); });
}

void Judge::digested(std::size_t index, const VersionVector& applied, const Digest& digest) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.digested(node, applied, digest); });
}

// ---------------------------------------------------------------- looking

void Judge::looked(std::size_t index, const replica::View& view, const replica::Config& config) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.looked(node, view, config); });
}

void Judge::noted(std::size_t index, const replica::ConflictJournal& journal) {
  if (!judges_data_) {
    return;
  }
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.noted(node, journal); });
}

void Judge::finally(std::size_t index, const replica::View& view) {
  NodeHistory& node = history_.node(index);
  show([&](Checker& checker) { checker.finally(node, view); });
}

}  // namespace starling::sim
