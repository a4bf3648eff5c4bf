// The state of a long command in a session (decision 0008).
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "server/resp/session/session.h"

namespace starling::resp {

struct Session::Long {
  Long(Session& session, const Command& runs, Args said);
  ~Long();
  Long(const Long&) = delete;
  Long& operator=(const Long&) = delete;

  const Command& command;
  std::vector<std::string> args;
  std::vector<Queued> queued;                        // the commands of EXEC
  std::vector<std::string_view> words;               // views of `args`
  std::vector<std::string> keys;                     // locked
  std::vector<replica::KeyLocks::Pattern> patterns;  // locked, such as w_*
  replica::KeyLocks& locks;
  std::size_t& running;
  std::unique_ptr<replica::OpenWrites::Guard> open_write;  // null if it only reads
  std::string out;
  ReplyWriter reply = ReplyWriter(out);
  replica::Replica::Outcome outcome;
  std::unique_ptr<LongCommand> run;  // null: the system has refused a thread
};

[[nodiscard]] bool is_flush(const CommandInfo& info);
// True if the command stays one entry although it takes long, for example MSET.
[[nodiscard]] bool is_one_entry(const CommandInfo& info);
// True if no long command holds a key of this command against it.
[[nodiscard]] bool keys_are_unlocked(const replica::KeyLocks& locks, std::uint8_t db,
                                     const CommandInfo& info,
                                     std::span<const std::string_view> args);
// True if the command writes a key that it also reads. If its writes were split, a crash between
// two parts could lose data that it has read.
[[nodiscard]] bool reads_its_target(const CommandInfo& info,
                                    std::span<const std::string_view> args);

}  // namespace starling::resp
