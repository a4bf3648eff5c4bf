// The commands of kvctl as data. The parser, the help, the completion and `batch` use this table.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/kvctl/base/command.h"

namespace starling::cli {

[[nodiscard]] std::span<const CommandSpec> command_table();
[[nodiscard]] std::span<const OptionSpec> global_options();
[[nodiscard]] const CommandSpec* find_command(std::string_view name);
[[nodiscard]] std::vector<std::string> command_names();
// The command that a mistyped word may mean; empty if there is none.
[[nodiscard]] std::string likely_command(const std::string& word);

// Returns an error sentence if the number of arguments is wrong.
[[nodiscard]] std::optional<std::string> check_arguments(const CommandSpec& command,
                                                         const std::vector<std::string>& args);

// Runs a command of the table, of either kind. Returns the exit code.
int run_command(Session& session, const Invocation& call);

// The functions of the table. Each group of commands has a file of its own.
int run_data_command(Session& session, const Invocation& call);
int run_scan(Session& session, const Invocation& call);
int run_batch(Session& session, const Invocation& call);
int run_status(Session& session, const Invocation& call);
int run_redis(Session& session, const Invocation& call);
int run_shell(Session& session, const Invocation& call);
int run_doctor(Session& session, const Invocation& call);
int run_profile(Session& session, const Invocation& call);
int run_user(Session& session, const Invocation& call);
int run_top(Session& session, const Invocation& call);
int run_wait(Session& session, const Invocation& call);
int run_partition(Session& session, const Invocation& call);
int run_heal(Session& session, const Invocation& call);
int run_raise_format(Session& session, const Invocation& call);
int run_forget(Session& session, const Invocation& call);
int run_salvage(Session& session, const Invocation& call);
int run_why(Session& session, const Invocation& call);
int run_explain(Session& session, const Invocation& call);
int run_conflicts(Session& session, const Invocation& call);
int run_lost(Session& session, const Invocation& call);
int run_promote(Session& session, const Invocation& call);
int run_verify(Session& session, const Invocation& call);
int run_escrow(Session& session, const Invocation& call);
int run_strong(Session& session, const Invocation& call);
int run_shard(Session& session, const Invocation& call);
int run_repair(Session& session, const Invocation& call);
int run_health(Session& session, const Invocation& call);
int run_cert(Session& session, const Invocation& call);
int run_demo(Session& session, const Invocation& call);
int run_completion(Session& session, const Invocation& call);
int run_help(Session& session, const Invocation& call);
int run_version(Session& session, const Invocation& call);

}  // namespace starling::cli
