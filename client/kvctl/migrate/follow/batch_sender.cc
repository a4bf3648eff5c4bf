#include "client/kvctl/migrate/follow/batch_sender.h"

#include <algorithm>
#include <chrono>
#include <iterator>

#include <fmt/format.h>

#include "client/kvctl/migrate/follow/redis_batches.h"
#include "client/kvctl/redis/replication/plain_changes.h"
#include "common/try.h"

namespace starling::cli {
namespace {

constexpr std::size_t max_queued_changes = 2000;
constexpr std::size_t max_queued_bytes = 1u << 20;

// Halves a lone command, so that a value that is too large costs no other one. The keys of MSET may
// also be refused for other reasons.
void halve_command(std::vector<Command>& commands, const Error& refusal) {
  if (commands.size() != 1 || commands.front().code != CommandCode::redis ||
      (refusal.code != ErrorCode::too_large && commands.front().args.front() != "MSET")) {
    return;
  }
  if (auto halves = migration::halves_of_change(commands.front().args)) {
    commands.front().args = std::move(halves->first);
    commands.push_back(
        redis_args(CommandCode::redis, commands.front().db, std::move(halves->second)));
  }
}

}  // namespace

void BatchSender::seek(ResumePoint to) {
  position_ = std::move(to);
  applied_ = change_end();
}

void BatchSender::add(Command command) {
  for (const std::string& arg : command.args) {
    queued_bytes_ += arg.size() + 16;
  }
  open_unit_.push_back(std::move(command));
}

Applied BatchSender::end_change() {
  if (!is_in_multi_) {
    end_unit();
  }
  return queued_.size() < max_queued_changes && queued_bytes_ < max_queued_bytes ? Applied()
                                                                                 : send();
}

void BatchSender::end_unit() {
  if (!open_unit_.empty()) {
    queued_.push_back({std::exchange(open_unit_, {}), position_});
  } else if (!queued_.empty()) {
    queued_.back().after = position_;
  } else if (in_flight_.empty()) {
    applied_ = change_end();
  }
}

Applied BatchSender::send() {
  if (reply_.valid() && queued_bytes_ < 4 * max_queued_bytes &&
      reply_.wait_for(std::chrono::seconds(0)) != std::future_status::ready) {
    return {};
  }
  auto done = await_batch();
  if (done) {
    start_batch();
  }
  return done;
}

Applied BatchSender::drain() {
  TRY(await_batch());
  start_batch();
  return await_batch();
}

Applied BatchSender::drain_earlier_changes() {
  const std::uint64_t after = std::exchange(position_.offset, change_begin_);
  end_unit();
  auto done = drain();
  position_.offset = after;
  return done;
}

Applied BatchSender::commit() {
  end_unit();
  if (auto done = drain(); !done || !resume_.is_enabled()) {
    return done;
  }
  const Unit empty{.commands = {}, .after = position_};
  const auto reply = execute({&empty, 1});
  return reply ? Applied() : resume_.failure(reply.error());
}

void BatchSender::start_batch() {
  if (context_.options.is_dry) {
    for (const Unit& unit : std::exchange(queued_, {})) {
      for (const Command& command : unit.commands) {
        note_usual_limits(first_key_of(command), command, context_.left_out);
      }
    }
    queued_bytes_ = 0;
  } else if (!queued_.empty()) {
    in_flight_ = std::exchange(queued_, {});
    queued_bytes_ = 0;
    reply_ = context_.client.start(request(in_flight_, ResumeStore::Size::full));
  }
}

Applied BatchSender::await_batch() {
  if (!reply_.valid()) {
    return {};
  }
  const std::vector<Unit> units = std::exchange(in_flight_, {});
  const auto reply = inspect(units, await_reply(std::move(reply_), context_.options.is_stopped));
  TRY(reply ? Applied() : bisect(units, reply.error()));
  const std::uint64_t end = units.back().after.offset - 1;
  applied_ = queued_.empty() && open_unit_.empty() ? std::max(end, change_end()) : end;
  if (resume_.is_enabled()) {  // each resume point iterates over them
    std::erase_if(ahead_.by_hash, [&](const auto& key) { return key.second.until < applied_; });
  }
  return {};
}

std::vector<Command> BatchSender::request(Units units, ResumeStore::Size size) const {
  std::vector<Command> commands;
  for (const Unit& unit : units) {
    commands.insert(commands.end(), unit.commands.begin(), unit.commands.end());
  }
  resume_.append_to(commands, units.back().after, size);
  return commands;
}

Result<Reply> BatchSender::execute(Units units) {
  return inspect(units, context_.client.execute(request(units, ResumeStore::Size::full)));
}

Result<Reply> BatchSender::inspect(Units units, Result<Reply> reply) {
  // The value that was too large may have been the resume state.
  if (!reply && reply.error().code == ErrorCode::too_large && resume_.is_enabled() &&
      !ahead_.by_hash.empty()) {
    reply = context_.client.execute(request(units, ResumeStore::Size::compact));
  }
  if (reply) {
    note_replies(units, *reply);
  }
  return resume_.check_fence(std::move(reply));
}

// Reports the changes that took effect at the source, and found no key here.
void BatchSender::note_replies(Units units, const Reply& reply) {
  auto value = reply.values.begin();
  for (const Unit& unit : units) {
    for (auto command = unit.commands.begin();
         command != unit.commands.end() && value != reply.values.end(); ++command, ++value) {
      const std::vector<std::string>& args = command->args;
      if (has_answer(*command, *value, "COPY", ":0\r\n")) {
        context_.left_out.note("copy of a key that is not here", args[2]);
      } else if (has_answer(*command, *value, "PEXPIREAT", ":0\r\n") && args.size() == 3 &&
                 !migration::is_due(std::max<std::int64_t>(migration::integer_in(args[2]), 1),
                                    unix_ms())) {
        context_.left_out.note(
            "deadline of a key that is not here: it was left out, or expired here first", args[1]);
      } else if (has_answer(*command, *value, "XCLAIM", "*0\r\n") &&
                 args[args.size() - 2] !=
                     "LASTID") {  // with it the source has dropped the entry, too
        context_.left_out.note(migration::pending_without_entry, args[1]);
      }
    }
  }
}

Applied BatchSender::bisect(Units units, const Error& refusal) {
  // A change and its resume point are one request, which a strong key cannot be part of.
  if (context_.options.is_strict || !is_about_data(refusal) ||
      refusal.reason == ErrorReason::mixed_keys) {
    return resume_.failure(refusal, &units.front().commands.front());
  }
  if (units.size() == 1) {
    return bisect_unit(units.front(), refusal);
  }
  for (const Units half : {units.first(units.size() / 2), units.subspan(units.size() / 2)}) {
    const auto reply = execute(half);
    TRY(reply ? Applied() : bisect(half, reply.error()));
  }
  return {};
}

// Redis applies the rest of a MULTI, too, if one of its commands fails. A MULTI may also have more
// commands than the node accepts at once.
Applied BatchSender::bisect_unit(Unit unit, const Error& refusal) {
  halve_command(unit.commands, refusal);
  if (unit.commands.size() == 1) {
    return skip(unit, refusal);
  }
  const auto middle = unit.commands.begin() + std::ssize(unit.commands) / 2;
  Unit second{.commands = {std::move_iterator(middle), std::move_iterator(unit.commands.end())},
              .after = unit.after};
  unit.commands.erase(middle, unit.commands.end());
  unit.after.stream = ResumePoint::no_stream;  // no run can resume between the halves
  const Unit halves[] = {std::move(unit), std::move(second)};
  return bisect(halves, refusal);
}

// Reports the only command of the unit. The old value of a string is deleted, because the source
// has replaced it.
Applied BatchSender::skip(const Unit& unit, const Error& refusal) {
  const Command& command = unit.commands.front();
  const std::string name = command.code == CommandCode::redis ? command.args.front() : "DEL";
  const std::string& key = first_key_of(command);
  const std::string what = fmt::format("{}, refused by the node: {}", name, refusal.message);
  // A message is no data, and a key that is missing has expired here first.
  const bool is_detail = name.ends_with("PUBLISH") || refusal.message.ends_with("no such key");
  is_detail ? context_.left_out.note(what, key.substr(0, 200))
            : context_.left_out.note_unwritten(what, key.substr(0, 200));
  if (name != "SET" && name != "MSET") {
    return {};
  }
  Unit removal{.commands = {}, .after = unit.after};
  removal.commands.push_back({.code = CommandCode::del, .db = command.db, .key = key});
  const auto reply = execute({&removal, 1});
  return reply || is_about_data(reply.error()) ? Applied()
                                               : resume_.failure(reply.error(), &command);
}

}  // namespace starling::cli
