#include "server/resp/scripting/script_output.h"

#include <algorithm>
#include <utility>

#include "server/replica/strong/batches.h"
#include "server/resp/server.h"

namespace starling::resp {

void ScriptLog::write(bool warns, std::string_view line) {
  const std::uint64_t second = backend_.now().monotonic_us / replica::second_us;
  if (second != second_) {
    second_ = second;
    written_ = 0;
    if (const std::size_t lines = std::exchange(left_out_, 0); lines > 0) {
      backend_.log_line(true, std::to_string(lines) +
                                  " lines of scripts were left out; the limit is " +
                                  std::to_string(max_per_second) + " lines a second");
    }
  }
  if (written_ == max_per_second) {
    leave_out(1);
    return;
  }
  ++written_;
  backend_.log_line(warns, line);
}

void ScriptOutput::publish(wire::Message message) {
  message_bytes_ += sizeof message + message.channel.size() + message.text.size();
  messages_.push_back(std::move(message));
}

// A connection that has so much unread output is closed, so more lines are of no use.
void ScriptOutput::monitor(std::string line) {
  if (monitored_bytes_ <= Monitors::max_unsent_bytes) {
    monitored_bytes_ += line.size();
    monitored_.push_back(std::move(line));
  }
}

void ScriptOutput::log(bool warns, std::string_view line) {
  if (logged_.size() < ScriptLog::max_per_second) {
    logged_.push_back({warns, std::string(line)});
  } else {
    ++unlogged_;
  }
}

void ScriptOutput::deny(DenialLog::Entry denial) {
  constexpr std::size_t max_denials = 128;
  if (denials_.size() < max_denials) {
    denials_.push_back(std::move(denial));
  }
}

ScriptOutput::Counts& ScriptOutput::counts_of(const CommandInfo* info) {
  const auto found = std::ranges::find(counts_, info, &Counts::info);
  return found != counts_.end() ? *found : counts_.emplace_back(Counts{info});
}

void ScriptOutput::count_error(std::string_view error) {
  constexpr std::size_t enough = 64;
  errors_.note(error);
  last_error_ = error.substr(0, enough);
}

void ScriptOutput::count_call(const CommandInfo& info, std::string_view error) {
  Counts& counts = counts_of(&info);
  ++counts.calls;
  if (!error.empty()) {
    ++counts.failed;
    count_error(error);
  }
}

void ScriptOutput::count_rejection(const CommandInfo* info, std::string_view error) {
  ++counts_of(info).rejected;
  count_error(error);
}

void ScriptOutput::take_counts(bool runs_again) {
  Statistics& statistics = server_.statistics();
  if (!runs_again) {
    for (const Counts& mine : counts_) {
      if (mine.info != nullptr) {
        CommandCounts& all = statistics.commands[mine.info];
        all.calls += mine.calls;
        all.rejected += mine.rejected;
        all.failed += mine.failed;
      }
    }
    for (const auto& [code, times] : errors_.by_code()) {
      statistics.errors.note(code, times);
    }
  }
  counts_.clear();
  errors_ = {};
  last_error_.clear();
}

void ScriptOutput::take_lines(bool runs_again) {
  monitored_bytes_ = 0;
  const auto monitored = std::exchange(monitored_, {});
  auto denials = std::exchange(denials_, {});
  if (runs_again) {
    return;
  }
  for (const std::string& line : monitored) {
    server_.monitors().notify(line);
  }
  for (DenialLog::Entry& denial : denials) {
    server_.users().denials().note(std::move(denial));
  }
}

void ScriptOutput::take_lua_changes(bool kept) {
  has_lua_changes_ = false;
  server_.scripts().end_transaction(kept);
  server_.functions().end_transaction(kept);
  const auto logged = std::exchange(logged_, {});
  const std::size_t unlogged = std::exchange(unlogged_, 0);
  if (!kept) {
    return;
  }
  for (const LogLine& line : logged) {
    server_.script_log().write(line.warns, line.text);
  }
  server_.script_log().leave_out(unlogged);
}

void ScriptOutput::take_messages(bool kept) {
  message_bytes_ = 0;
  auto messages = std::exchange(messages_, {});
  if (kept && is_in_batch_) {
    server_.backend().replica().batches().publish(std::move(messages));
  } else if (kept) {
    for (const auto& [channel, text, to_shard] : messages) {
      const std::size_t receivers =
          server_.pubsub().publish(to_shard ? Space::shard : Space::channel, channel, text);
      server_.backend().want_tick(receivers * text.size());
    }
  }
}

}  // namespace starling::resp
