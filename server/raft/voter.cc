#include "server/raft/voter.h"

#include <algorithm>
#include <iterator>

#include "crdt/mutants.h"

namespace starling::strong {
namespace {

// Further messages behind a record that is not synced are dropped. Raft repeats them.
constexpr std::size_t max_unsynced_messages = 256;

}  // namespace

// The base of a batch is the entry before it, which Raft has checked.
bool Voter::is_covered(const RaftMessage& message, const VersionVector& applied) const {
  if (const auto* snapshot = std::get_if<RaftSnapshot>(&message.body)) {
    return applied.at(message.instance.origin) >= snapshot->last_dot ||
           mutant("raft_early_snapshot");
  }
  const auto* append = std::get_if<Append>(&message.body);
  return append == nullptr || !append->entry || !append->entry->batch ||
         append->entry->batch->dependencies.leq(applied) || mutant("raft_early_entry");
}

void Voter::receive(std::uint64_t from, RaftMessage message, const VersionVector& applied,
                    std::uint64_t now_ms) {
  if (message.instance != state().instance() && !mutant("raft_any_instance")) {
    return;
  }
  if (!is_covered(message, applied)) {
    early_ = {from, message};
    auto* append = std::get_if<Append>(&message.body);
    if (append == nullptr) {
      return;
    }
    append->entry.reset();  // it still counts as a heartbeat
  }
  pass_on({from, std::move(message)}, now_ms);
}

void Voter::pass_on(Received received, std::uint64_t now_ms) {
  if (!engine_.receive(received.from, std::move(received.message), now_ms)) {
    ++invalid_messages_;
  }
}

void Voter::advance(const VersionVector& applied, std::uint64_t now_ms) {
  if (early_ && is_covered(early_->message, applied)) {
    pass_on(*std::exchange(early_, std::nullopt), now_ms);
  }
  engine_.advance(now_ms);
}

bool Voter::propose(Batch batch, std::uint64_t now_ms) {
  return (batch.base >= state().last_dot(state().last_index()) || mutant("raft_any_base")) &&
         engine_.submit(std::make_shared<const Batch>(std::move(batch)), now_ms);
}

std::optional<RaftWrite> Voter::end_tick(std::uint64_t position) {
  std::optional<RaftWrite> write = engine_.take_write();
  if (write && !mutant("raft_skips_sync")) {
    unsynced_.push_back({position, state().term()});
  }
  if (unsynced_.empty()) {
    release({position, state().term(), engine_.take_messages(), engine_.commit_index()});
    return write;
  }
  Unsynced& output = unsynced_.back();
  for (RaftSend& send : engine_.take_messages()) {
    auto* append = std::get_if<Append>(&send.message.body);
    if (append != nullptr && send.message.term == synced_term_) {
      // The library's commit index may count our own unsynced copy.
      append->commit_index = std::min(append->commit_index, commit_index_);
      released_.push_back(std::move(send));
    } else if (std::holds_alternative<Handover>(send.message.body)) {
      released_.push_back(std::move(send));
    } else if (output.messages.size() < max_unsynced_messages) {
      output.messages.push_back(std::move(send));
    }
  }
  output.commit_index = engine_.commit_index();
  return write;
}

void Voter::synced(std::uint64_t position) {
  for (; !unsynced_.empty() && unsynced_.front().position <= position; unsynced_.pop_front()) {
    release(std::move(unsynced_.front()));
  }
}

void Voter::release(Unsynced output) {
  std::ranges::move(output.messages, std::back_inserter(released_));
  commit_index_ = output.commit_index;
  synced_term_ = output.term;
}

std::vector<std::shared_ptr<const Batch>> Voter::committed(const VersionVector& applied) const {
  const std::uint64_t applied_dot = applied.at(state().instance().origin);
  std::vector<std::shared_ptr<const Batch>> batches;
  for (std::uint64_t index = commit_index_;
       index > state().snapshot().end.index && state().last_dot(index) > applied_dot; --index) {
    if (const auto& batch = state().at(index).batch) {
      batches.push_back(batch);
    }
  }
  std::ranges::reverse(batches);
  return batches;
}

void Voter::trim(const VersionVector& durable, std::size_t kept_bytes) {
  const std::uint64_t durable_dot = durable.at(state().instance().origin);
  for (std::uint64_t index = state().snapshot().end.index + 1;
       index <= commit_index_ && state().bytes() > kept_bytes &&
       (state().last_dot(index) <= durable_dot || mutant("raft_trims_unapplied"));
       ++index) {
    engine_.trim(index);
  }
}

}  // namespace starling::strong
