// EVAL, SCRIPT, FCALL and FUNCTION.

#include "server/resp/commands/families.h"
#include "server/resp/scripting/scripts.h"
#include "server/resp/server.h"

namespace starling::resp {
namespace {

template <void (Scripts::*function)(Call&)>
void scripting(Call& call) {
  (call.server.scripts().*function)(call);
}

template <void (Functions::*function)(Call&)>
void with_functions(Call& call) {
  (call.server.functions().*function)(call);
}

void script_kill(Call& call) { call.server.scripts().kill(call, /*kills_function=*/false); }
void function_kill(Call& call) { call.server.scripts().kill(call, /*kills_function=*/true); }

void script_debug(Call& call) {
  call.reply.error(
      "ERR there is no debugger: it would hold up all writes; run the script on a Redis server, or "
      "return what you want to see");
}

}  // namespace

CommandRows scripting_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"eval", scripting<&Scripts::eval>, -3, noscript | stale | skip_monitor | no_mandatory_keys |
     movablekeys | on_data | runs_script, found_keys(KeySearch::counted, 2, "RW access update"),
     Group::scripting, "2.6.0", ReplyShape::mixed, "script numkeys [key ...] [argument ...]",
     "Runs a Lua script", "that of the commands it runs",
     "Its writes merge as those of its commands."},
    {"evalsha", scripting<&Scripts::eval_sha>, -3, noscript | stale | skip_monitor |
     no_mandatory_keys | movablekeys | on_data | runs_script | by_digest,
     found_keys(KeySearch::counted, 2, "RW access update"),
     Group::scripting, "2.6.0", ReplyShape::mixed, "sha1 numkeys [key ...] [argument ...]",
     "Runs a script by its SHA-1", "that of the commands it runs",
     "Its writes merge as those of its commands."},
    {"eval_ro", scripting<&Scripts::eval>, -3, readonly | noscript | stale | skip_monitor |
     no_mandatory_keys | movablekeys | on_data | runs_script,
     found_keys(KeySearch::counted, 2, "RO access"),
     Group::scripting, "7.0.0", ReplyShape::mixed, "script numkeys [key ...] [argument ...]",
     "Runs a script that only reads", "that of the commands it runs"},
    {"evalsha_ro", scripting<&Scripts::eval_sha>, -3, readonly | noscript | stale | skip_monitor |
     no_mandatory_keys | movablekeys | on_data | runs_script | by_digest,
     found_keys(KeySearch::counted, 2, "RO access"),
     Group::scripting, "7.0.0", ReplyShape::mixed, "sha1 numkeys [key ...] [argument ...]",
     "Runs a script that only reads, by its SHA-1", "that of the commands it runs"},
    {"fcall", with_functions<&Functions::call>, -3, noscript | stale | skip_monitor |
     no_mandatory_keys | movablekeys | on_data | runs_script | by_function,
     found_keys(KeySearch::counted, 2, "RW access update"),
     Group::scripting, "7.0.0", ReplyShape::mixed, "function numkeys [key ...] [argument ...]",
     "Runs a function of a library", "that of the commands it runs",
     "Its writes merge as those of its commands."},
    {"fcall_ro", with_functions<&Functions::call>, -3, readonly | noscript | stale | skip_monitor |
     no_mandatory_keys | movablekeys | on_data | runs_script | by_function,
     found_keys(KeySearch::counted, 2, "RO access"),
     Group::scripting, "7.0.0", ReplyShape::mixed, "function numkeys [key ...] [argument ...]",
     "Runs a function that only reads", "that of the commands it runs"},
    {"script", nullptr, -2, no_flags, no_keys,
     Group::scripting, "2.6.0", ReplyShape::mixed, "subcommand ...",
     "Scripts that are known", "that of the subcommand"},
    {"script|debug", script_debug, 3, noscript, no_keys,
     Group::scripting, "3.2.0", ReplyShape::ok, "YES|SYNC|NO",
     "Refused here: there is no debugger", "O(1)"},
    {"script|exists", scripting<&Scripts::exists>, -3, noscript | on_data, no_keys,
     Group::scripting, "2.6.0", ReplyShape::array, "sha1 [sha1 ...]",
     "Whether each of these scripts is known", "O(N) for the scripts"},
    {"script|flush", scripting<&Scripts::flush>, -2, noscript | on_data | changes_scripts | audited,
     no_keys,
     Group::scripting, "2.6.0", ReplyShape::ok, "[ASYNC|SYNC]",
     "Forgets all scripts, on all nodes", "O(1)"},
    {"script|help", container_help, 2, loading | stale, no_keys,
     Group::scripting, "5.0.0", ReplyShape::array, "",
     "Help on SCRIPT", "O(1)"},
    {"script|kill", script_kill, 2, noscript | allow_busy, no_keys,
     Group::scripting, "2.6.0", ReplyShape::ok, "",
     "Stops the running script if it has written nothing", "O(1)"},
    {"script|load", scripting<&Scripts::load>, 3, noscript | stale | on_data | changes_scripts,
     no_keys,
     Group::scripting, "2.6.0", ReplyShape::bulk, "script",
     "Makes a script known to all nodes without running it", "O(1)"},
    {"function", nullptr, -2, no_flags, no_keys,
     Group::scripting, "7.0.0", ReplyShape::mixed, "subcommand ...",
     "Libraries of functions", "that of the subcommand"},
    {"function|delete", with_functions<&Functions::remove>, 3, write | noscript | on_data, no_keys,
     Group::scripting, "7.0.0", ReplyShape::ok, "library-name",
     "Deletes a library, on all nodes", "O(1)"},
    {"function|dump", with_functions<&Functions::dump>, 2, noscript | on_data, no_keys,
     Group::scripting, "7.0.0", ReplyShape::bulk, "",
     "All libraries as bytes for FUNCTION RESTORE, here or in Redis",
     "O(N) for the bytes of the libraries"},
    {"function|flush", with_functions<&Functions::flush>, -2, write | noscript | on_data | audited,
     no_keys,
     Group::scripting, "7.0.0", ReplyShape::ok, "[ASYNC|SYNC]",
     "Deletes all libraries, on all nodes", "O(1)"},
    {"function|help", container_help, 2, loading | stale, no_keys,
     Group::scripting, "7.0.0", ReplyShape::array, "",
     "Help on FUNCTION", "O(1)"},
    {"function|kill", function_kill, 2, noscript | allow_busy, no_keys,
     Group::scripting, "7.0.0", ReplyShape::ok, "",
     "Stops the running function if it has written nothing", "O(1)"},
    {"function|list", with_functions<&Functions::list>, -2, noscript | on_data, no_keys,
     Group::scripting, "7.0.0", ReplyShape::array, "[LIBRARYNAME pattern] [WITHCODE]",
     "The libraries", "O(N) for the functions"},
    {"function|load", with_functions<&Functions::load>, -3, write | denyoom | noscript | on_data,
     no_keys,
     Group::scripting, "7.0.0", ReplyShape::bulk, "[REPLACE] code",
     "Makes a library known to all nodes", "O(N) for the bytes of the library",
     "Of two libraries with one name the later stays."},
    {"function|restore", with_functions<&Functions::restore>, -3, write | denyoom | noscript |
     on_data | audited, no_keys,
     Group::scripting, "7.0.0", ReplyShape::ok, "serialized-value [FLUSH|APPEND|REPLACE]",
     "Loads the libraries of FUNCTION DUMP", "O(N) for the bytes of the libraries"},
    {"function|stats", with_functions<&Functions::stats>, 2, noscript | allow_busy | on_data,
     no_keys,
     Group::scripting, "7.0.0", ReplyShape::map, "",
     "The function that is running, and how many there are", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
