#include "server/raft/raft_state.h"

#include <algorithm>
#include <utility>

namespace starling::strong {
namespace {

std::size_t bytes_of(const RaftEntry& entry) {
  return sizeof entry + (entry.batch ? sizeof(Batch) + entry.batch->entry.size() : 0);
}

}  // namespace

std::uint64_t RaftState::last_dot(std::uint64_t index) const {
  for (; index > snapshot_.end.index; --index) {
    if (const auto& batch = at(index).batch) {
      return batch->last;
    }
  }
  return snapshot_.last_dot;
}

void RaftState::set_vote(std::uint64_t term, std::uint64_t voted_for) {
  term_ = term;
  voted_for_ = voted_for;
}

void RaftState::append(RaftEntry entry) {
  bytes_ += bytes_of(entry);
  entries_.push_back(std::move(entry));
}

void RaftState::drop_from(std::uint64_t index) {
  while (!entries_.empty() && last_index() >= index) {
    bytes_ -= bytes_of(entries_.back());
    entries_.pop_back();
  }
}

void RaftState::set_snapshot(const RaftSnapshot& snapshot) {
  for (std::uint64_t index = snapshot_.end.index; !entries_.empty() && index < snapshot.end.index;
       ++index) {
    bytes_ -= bytes_of(entries_.front());
    entries_.pop_front();
  }
  snapshot_ = snapshot;
}

RaftWrite RaftState::write_from(std::uint64_t first_index) const {
  RaftWrite write{term_, voted_for_, snapshot_, std::max(first_index, snapshot_.end.index + 1), {}};
  for (std::uint64_t index = write.first_index; index <= last_index(); ++index) {
    write.entries.push_back(at(index));
  }
  return write;
}

void RaftState::apply(const RaftWrite& write) {
  set_vote(write.term, write.voted_for);
  set_snapshot(write.snapshot);
  drop_from(write.first_index);
  for (const RaftEntry& entry : write.entries) {
    append(entry);
  }
}

}  // namespace starling::strong
