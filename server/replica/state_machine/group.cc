#include "server/replica/state_machine/group.h"

#include <algorithm>
#include <memory>
#include <span>
#include <utility>

#include "common/free_buffer.h"
#include "common/try.h"
#include "crdt/mutants.h"
#include "crdt/varint.h"

namespace starling::replica {

// Results of reads are not stored, because a retry reads again.
// Example: an increment with the result 7 and a set give the bytes 2, varint(7), 1. The reply of a
// Redis command gives 3 and the bytes; a long one is not kept and gives 4.
std::string encode_results(const std::vector<wire::Command>& commands,
                           const std::vector<wire::Result>& results) {
  std::string out;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (!wire::is_write(commands[i].code)) {
      continue;
    }
    if (const auto* integer = std::get_if<std::int64_t>(&results[i])) {
      put_u8(out, 2);
      put_signed(out, *integer);
    } else if (const auto* text = std::get_if<std::string>(&results[i])) {
      constexpr std::size_t max_kept = 1024;
      put_u8(out, text->size() <= max_kept ? 3 : 4);
      if (text->size() <= max_kept) {
        put_bytes(out, *text);
      }
    } else {
      put_u8(out, 1);
    }
  }
  return out;
}

namespace {

std::deque<wire::Result> decode_results(std::string_view bytes) {
  ByteReader in(bytes);
  std::deque<wire::Result> results;
  while (in.ok() && !in.at_end()) {
    switch (in.u8()) {
      case 2:
        results.emplace_back(saturate(in.signed_varint()));
        break;
      case 3:
        results.emplace_back(std::string(in.bytes()));
        break;
      case 4:
        results.emplace_back(wire::Error{wire::ErrorCode::too_large,
                                         "the command took effect at the first attempt, but its "
                                         "reply was too long to be kept",
                                         wire::ErrorReason::already_applied});
        break;
      default:
        results.emplace_back(wire::Ok{});
    }
  }
  return results;
}

constexpr std::size_t max_answer_bytes = 64u << 20;  // must fit a frame

// True if the first command restores a record, or deletes the key of the record that follows.
bool is_part_of_restore(std::span<const wire::Command> rest) {
  const bool replaces = rest.size() > 1 && rest[0].code == wire::CommandCode::del &&
                        rest[0].db == rest[1].db && rest[0].key == rest[1].key;
  return rest[replaces ? 1 : 0].code == wire::CommandCode::restore;
}

}  // namespace

Group::Group(const Store& store, const Limits& limits)
    : store_(store),
      limits_(limits),
      state_(store, limits.memtable),
      disk_format_(store),
      has_format_2_(disk_format_.of_data() >= format_2),
      log_(store),
      admission_(state_, locks_, limits.hold_bytes),
      evictions_(state_, limits.memtable.memory_bytes),
      observers_(state_, evictions_),
      conflicts_(state_, limits.conflicts) {}

std::expected<Group::Executed, wire::Error> Group::run_request(Transaction& transaction,
                                                               const wire::Request& request,
                                                               std::uint64_t unix_ms) {
  if (request.op_id) {
    const auto known = outcome_of(*request.op_id, unix_ms);
    if (!known) {
      return std::unexpected(wire::Error{wire::ErrorCode::storage, known.error().message});
    }
    if (*known) {
      return repeat(request, **known, transaction);
    }
  }
  KeyUses& uses = evictions_.key_uses();
  transaction.set_key_uses(uses.is_on() ? &uses : nullptr);
  Executed executed;
  std::size_t answer_bytes = 0;
  const std::span<const wire::Command> commands = request.commands;
  for (std::size_t i = 0; i < commands.size(); ++i) {
    state_.memtable.prefetch_at(i, commands, [](const wire::Command& command) {
      return hash_key(command.db, command.key);
    });
    if (!is_part_of_restore(commands.subspan(i))) {  // every backup must fit every node
      transaction.begin_command();
    }
    wire::Result result = run_command(transaction, commands[i], limits_.commands);
    answer_bytes += result_bytes(result);
    if (answer_bytes > max_answer_bytes) {
      return std::unexpected(
          wire::Error{wire::ErrorCode::too_large,
                      "the answer would have more than 64 MiB; ask for less at a time, or export"});
    }
    if (answer_bytes > limits_.memtable.command_bytes) {
      return std::unexpected(client_error(out_of_command_memory(limits_.memtable.command_bytes)));
    }
    if (auto* error = std::get_if<wire::Error>(&result)) {
      return std::unexpected(std::move(*error));
    }
    executed.results.push_back(std::move(result));
  }
  return executed;
}

std::expected<Group::Executed, wire::Error> Group::execute(const wire::Request& request,
                                                           std::uint64_t unix_ms,
                                                           std::int64_t expiry_ms,
                                                           std::string_view trace, KeyGuard* guard,
                                                           std::string* missing_row) {
  state_.memtable.eviction().evict();  // only here: references must stay valid within a request
  Transaction transaction = begin_transaction(state_.self, unix_ms, expiry_ms);
  transaction.set_trace(trace);
  transaction.set_guard(guard);
  state_.memtable.loader().set_waits_for_disk(missing_row == nullptr);
  auto executed = run_request(transaction, request, unix_ms);
  state_.memtable.loader().set_waits_for_disk(true);
  if (const auto& error = transaction.error();
      missing_row != nullptr && error && !error->row.empty()) {
    *missing_row = error->row;
    return std::unexpected(client_error(*error));
  }
  if (!executed || transaction.writes_nothing()) {
    return executed;
  }
  std::optional<OpId> op_id;
  std::string outcome;
  if (request.op_id && !mutant("op_id_lost")) {
    op_id = request.op_id;
    outcome = encode_results(request.commands, executed->results);
  }
  TRY(write(transaction, op_id, outcome, true));
  return executed;
}

std::expected<void, wire::Error> Group::run(const CommandFn& work, std::uint64_t unix_ms,
                                            std::int64_t expiry_ms) {
  state_.memtable.eviction().evict();
  Transaction transaction = begin_transaction(state_.self, unix_ms, expiry_ms);
  work(transaction);
  if (const auto& error = transaction.error()) {
    return std::unexpected(client_error(*error));
  }
  if (transaction.writes_nothing()) {
    transaction.take_ops(own_entry_.ops);
    own_entry_.ops.clear();
    return {};
  }
  return write(transaction);
}

const OriginStream& Group::stream_of(const Origin& origin) const {
  static const OriginStream unwritten;
  const auto found = state_.streams.find(origin);
  return found == state_.streams.end() ? unwritten : found->second;
}

Transaction Group::begin_transaction(const Origin& origin, std::uint64_t unix_ms,
                                     std::int64_t expiry_ms) {
  Transaction transaction(
      state_.memtable, origin, stream_of(origin).n + 1, clock_.next(unix_ms), expiry_ms,
      {.applied = &state_.applied,
       .feature_rules = &feature_rules_,
       .group_starts = &observers_.group_starts(),
       .eviction_marks = &evictions_.marks(),
       .removed_ttls = is_volatile(evictions_.policy()) ? &evictions_.removed_ttls() : nullptr,
       .is_single_node = is_single_node_});
  transaction.reuse(own_entry_.ops);
  return transaction;
}

std::expected<void, wire::Error> Group::write(Transaction& transaction,
                                              const std::optional<OpId>& op_id,
                                              std::string_view outcome, bool emits_events) {
  if (!transaction.fits_entry() || transaction.bytes() + outcome.size() > max_entry_payload) {
    return std::unexpected(client_error(transaction.too_large()));
  }
  // The guard of a request stops it earlier. This is for the node's own writes.
  if (const Op* op = state_.strong.rules() != nullptr
                         ? state_.first_strong_op(transaction.ops(), true)
                         : nullptr) [[unlikely]] {
    return std::unexpected(wire::Error{
        wire::ErrorCode::busy, "the key " + key_for_people(op->key.object) + " has become strong",
        wire::ErrorReason::rule_pending});
  }
  if (state_.shard.plan() != nullptr) [[unlikely]] {
    if (auto refusal = state_.shard.refusal_of(transaction.ops())) {
      return std::unexpected(std::move(*refusal));
    }
  }
  if (!mutant("clock_stands")) {
    clock_.reach(transaction.hlc());
  }
  transaction.take_ops(own_entry_.ops);
  if (op_id) {
    own_entry_.op_id = op_id;
    own_entry_.outcome = outcome;
  }
  if (!transaction.trace().empty()) {
    own_entry_.trace = transaction.trace();
  }
  own_entry_.is_blocking_pop = transaction.is_blocking_pop();
  own_entry_.evicted_bytes = transaction.evicted_bytes();
  if (!emits_events && own_entry_.evicted_bytes == 0) {
    append_own_entry(transaction.hlc());
    return {};
  }
  const std::vector<ObjectKey> expired =
      observers_.emit_keyspace_events(own_entry_, /*is_own=*/true);
  append_own_entry(transaction.hlc());
  observers_.emit_expired(expired);
  return {};
}

void Group::append_own_entry(Hlc hlc) {
  OriginStream& stream = state_.streams[state_.self];
  Entry& entry = own_entry_;
  entry.origin = state_.self;
  entry.first = stream.n + 1;
  entry.hlc = mutant("stamped_at_the_end") || mutant("clock_stands") ? clock_.last() : hlc;
  entry.deps = mutant("deps_behind") ? log_.durable() : state_.applied;
  if (mutant("deps_ahead")) {
    for (const auto& seen : state_.applied.components()) {
      entry.deps.advance({seen.origin, seen.n + (seen.origin == state_.self ? 0 : 1)});
    }
  }
  log_.record().begin_run(state_.self, entry.first, stream);
  encoded_.clear();
  encode_entry(entry, stream, encoded_);
  log_.record().add(entry.last(), encoded_);
  apply(entry);
  entry.ops.clear();
  entry.op_id.reset();
  entry.outcome.clear();
  entry.trace.clear();
  entry.is_blocking_pop = false;
  entry.evicted_bytes = 0;
  constexpr std::size_t max_kept = 4096;
  if (entry.ops.capacity() > max_kept || entry.outcome.capacity() > max_kept) {
    free_buffer(entry);
  }
  if (constexpr std::size_t max_kept_bytes = 2 << 20; encoded_.capacity() > max_kept_bytes) {
    free_buffer(encoded_);
  }
}

void Group::seal(Seal ended, std::uint64_t unix_ms) {
  own_entry_.ops.emplace_back(CellKey(), std::move(ended));
  append_own_entry(clock_.tick(unix_ms));
}

// Writes get their stored results, and reads run again.
std::expected<Group::Executed, wire::Error> Group::repeat(const wire::Request& request,
                                                          const OpOutcome& outcome,
                                                          const Transaction& transaction) {
  Executed executed;
  executed.repeated = true;
  state_.memtable.loader().set_waits_for_disk(true);  // errors of these reads become results
  auto written = decode_results(outcome.outcome);
  const std::int64_t time_ms = mutant("retry_shows_expired") ? 0 : transaction.now_ms();
  Transaction reading(state_.memtable, state_.self, 1, 0, time_ms);
  reading.set_guard(transaction.guard());
  for (const wire::Command& command : request.commands) {
    if (!wire::is_write(command.code)) {
      executed.results.push_back(run_command(reading, command, limits_.commands));
    } else if (!written.empty()) {
      if (auto* error = std::get_if<wire::Error>(&written.front())) {
        return std::unexpected(std::move(*error));
      }
      executed.results.push_back(std::move(written.front()));
      written.pop_front();
    } else {
      return std::unexpected(wire::Error{wire::ErrorCode::bad_request,
                                         "this op id was used for another request before",
                                         wire::ErrorReason::op_id_reused});
    }
  }
  return executed;
}

StoreResult<std::optional<OpOutcome>> Group::outcome_of(const OpId& id, std::uint64_t unix_ms) {
  // A row is found by the hour of the timestamp of its entry. The clock that stamped the entry may
  // be ahead of ours.
  constexpr std::uint64_t hours_ahead = 24;
  const std::uint64_t now = hour_of(std::max(clock_.last(), hlc_at(unix_ms)));
  const std::uint64_t newest = std::clamp(hour_of(newest_), now, now + hours_ahead);
  return answers_.find(id, {now - std::min(now, outcome_hours_kept), newest});
}

}  // namespace starling::replica
