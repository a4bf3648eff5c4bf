// Sends commands to the node in atomic batches, each with the resume point at its end.
#pragma once

#include <cstddef>
#include <cstdint>
#include <future>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "client/kvctl/migrate/follow/resume_store.h"

namespace starling::cli {

// One batch is in flight at a time, because the order of changes matters. A batch that the node
// refuses for its data is bisected, and only the offending command is skipped.
class BatchSender {
 public:
  BatchSender(ApplyContext& context, ResumeStore& resume, KeysAhead& ahead)
      : context_(context), resume_(resume), ahead_(ahead) {}

  [[nodiscard]] const ResumePoint& position() const { return position_; }
  [[nodiscard]] std::uint64_t change_end() const { return position_.offset - 1; }
  [[nodiscard]] std::uint64_t applied() const { return applied_; }  // all changes up to here
  void seek(ResumePoint to);
  void set_stream(std::string id) { position_.stream = std::move(id); }
  void select(std::uint32_t db) { position_.db = db; }
  void set_in_multi(bool is_in_multi) { is_in_multi_ = is_in_multi; }

  // `end`: the offset of the last byte of the change.
  void begin_change(std::uint64_t end) { change_begin_ = std::exchange(position_.offset, end + 1); }
  void add(Command command);
  [[nodiscard]] Applied end_change();

  // Starts the next batch, unless one is in flight and the queue has room.
  [[nodiscard]] Applied send();
  // Waits until the node has all complete changes.
  [[nodiscard]] Applied drain();
  // Also sends the open part of a MULTI. The resume point stays before the current change.
  [[nodiscard]] Applied drain_earlier_changes();
  // Drains, and stores the position even if no change has moved it.
  [[nodiscard]] Applied commit();

 private:
  struct Unit {  // a change, or all of a MULTI
    std::vector<Command> commands;
    ResumePoint after;
  };
  using Units = std::span<const Unit>;

  void end_unit();
  void start_batch();
  Applied await_batch();
  [[nodiscard]] std::vector<Command> request(Units units, ResumeStore::Size size) const;
  Result<Reply> execute(Units units);
  Result<Reply> inspect(Units units, Result<Reply> reply);
  void note_replies(Units units, const Reply& reply);
  Applied bisect(Units units, const Error& refusal);
  Applied bisect_unit(Unit unit, const Error& refusal);
  Applied skip(const Unit& unit, const Error& refusal);

  ApplyContext& context_;
  ResumeStore& resume_;
  KeysAhead& ahead_;
  ResumePoint position_;  // after the current change
  std::uint64_t change_begin_ = 0;
  std::uint64_t applied_ = 0;
  bool is_in_multi_ = false;
  std::vector<Command> open_unit_;
  std::vector<Unit> queued_;
  std::size_t queued_bytes_ = 0;
  std::vector<Unit> in_flight_;
  std::future<Result<Reply>> reply_;
};

}  // namespace starling::cli
