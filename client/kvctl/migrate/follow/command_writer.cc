#include "client/kvctl/migrate/follow/command_writer.h"

#include <utility>

#include "client/kvctl/migrate/follow/redis_batches.h"
#include "client/kvctl/redis/replication/plain_changes.h"

namespace starling::cli {

void CommandWriter::record(migration::RedisPart& part) {
  const Selection& selection = context_.selection;
  const auto target = selection.wants(part.db) ? selection.target(part.db) : std::nullopt;
  if (target && part.first && selection.has_slot_of(part.key)) {
    imported_.add(*target, part.key);
  }
  if (target && selection.wants(part.db, part.key)) {
    context_.options.replaces ? postponed_.postpone(*target, part) : ttls_.expiries().note(part);
  }
}

void CommandWriter::claim(std::uint8_t target, const std::string& key) {
  if (imported_.add(target, key) && context_.options.replaces) {
    erase(target, key);
    ++new_keys_;
  }
}

void CommandWriter::write(std::uint32_t db, migration::Args args) {
  const std::uint8_t target = *context_.selection.target(db);
  const auto uses = migration::uses_of_change(args, db);
  if (context_.options.replaces) {
    postponed_.postpone(target, args);
  } else {
    const std::int64_t now_ms = unix_ms();
    ttls_.expiries().note_sent(args, uses, sender_.change_end(), now_ms);
    ttls_.expiries().note(args, uses, now_ms);
  }
  if (uses.size() == 2 && (args.front() == "MOVE" || args.front() == "COPY")) {
    const std::string destination = std::to_string(*context_.selection.target(uses.back().db));
    args.resize(3);
    if (args.front() == "MOVE") {
      args[2] = destination;
    } else {
      args.insert(args.end(), {"DB", destination, "REPLACE"});
    }
  }
  sender_.add(redis_args(CommandCode::redis, target, std::move(args)));
}

// The payload may be larger than a node accepts, and may hold data that has to be reported.
void CommandWriter::restore(std::uint32_t db, migration::Args args) {
  if (auto commands = migration::commands_of_restore(args, unix_ms(), context_.left_out)) {
    for (migration::Args& command : *commands) {
      write(db, std::move(command));
    }
    return;
  }
  erase(*context_.selection.target(db), args[1]);  // the old master may delete the key only later
  args.front() = "RESTORE";
  write(db, std::move(args));
}

void CommandWriter::erase(std::uint8_t target, const std::string& key) {
  sender_.add({.code = CommandCode::del, .db = target, .key = key});
}

}  // namespace starling::cli
