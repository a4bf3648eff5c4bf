// The command escrow: loads the functions of escrow.lua.
#include "client/kvctl/base/output.h"
#include "client/kvctl/base/shards.h"
#include "client/kvctl/base/terminal.h"
#include "client/kvctl/commands/command_table.h"

namespace starling::cli {

extern const char* const escrow_library;  // the build generates it

int run_escrow(Session& session, const Invocation& call) {
  const Globals& globals = session.globals();
  if (call.args.front() != "load") {
    return fail(globals, usage_failure("escrow: the argument is load", "kvctl help escrow"));
  }
  auto shards = all_shards(session);
  if (!shards) {
    return fail(globals, session, "escrow load", shards.error());
  }
  for (Shard& shard : *shards) {
    if (const auto loaded = shard.session.client().load_functions(escrow_library); !loaded) {
      return fail(globals, shard.session, "escrow load", loaded.error());
    }
  }
  print_line(globals.json ? R"({"library":"escrow"})" : "loaded the library escrow");
  return exit_ok;
}

}  // namespace starling::cli
