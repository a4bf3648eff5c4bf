// Commands that this server refuses: modules, leader and follower. Each
// error names the reason (merge-rules.md: never a fake OK).
#include <span>
#include <string>

#include "server/resp/commands/families.h"
#include "server/resp/session/session.h"

namespace starling::resp {
namespace {

// ---------------------------------------------------------------- modules, replicas

void no_modules(Call& call) {
  call.reply.error("ERR there are no modules: every node must know every type of value");
}
void module_list(Call& call) { call.reply.array(0); }

void no_masters(Call& call) {
  call.reply.error(
      "ERR nodes do not follow one another here, all of them take writes: start kvd with --join to "
      "make a node a member");
}

void swapdb(Call& call) {
  call.reply.error(
      "ERR SWAPDB is not supported: a swap and what other nodes write meanwhile cannot be merged "
      "without loss; copy the keys, or choose the database by SELECT");
}

}  // namespace

CommandRows refused_commands() {
  using enum CommandFlag;
  // clang-format off
  static constexpr CommandInfo rows[] = {
    {"swapdb", swapdb, 3, write | fast | acl_dangerous | acl_keyspace, no_keys,
     Group::server, "4.0.0", ReplyShape::ok, "index1 index2",
     "Refused here: a swap cannot be merged", "O(1)"},
    {"replicaof", no_masters, 3, admin | noscript | stale | no_async_loading, no_keys,
     Group::server, "5.0.0", ReplyShape::ok, "host|NO port|ONE",
     "Refused here: nodes do not follow one another, use --join", "O(1)"},
    {"slaveof", no_masters, 3, admin | noscript | stale | no_async_loading, no_keys,
     Group::server, "1.0.0", ReplyShape::ok, "host|NO port|ONE",
     "Refused here: the old name of REPLICAOF", "O(1)"},
    {"module", nullptr, -2, no_flags, no_keys,
     Group::server, "4.0.0", ReplyShape::mixed, "subcommand ...",
     "Refused here: there are no modules", "that of the subcommand"},
    {"module|help", container_help, 2, loading | stale, no_keys,
     Group::server, "5.0.0", ReplyShape::array, "",
     "Help on MODULE", "O(1)"},
    {"module|list", module_list, 2, admin | noscript, no_keys,
     Group::server, "4.0.0", ReplyShape::array, "",
     "The loaded modules: none", "O(1)"},
    {"module|load", no_modules, -3, admin | noscript | no_async_loading, no_keys,
     Group::server, "4.0.0", ReplyShape::ok, "path [argument ...]",
     "Refused here", "O(1)"},
    {"module|unload", no_modules, 3, admin | noscript | no_async_loading, no_keys,
     Group::server, "4.0.0", ReplyShape::ok, "name",
     "Refused here", "O(1)"},
  };
  // clang-format on
  return rows;
}

}  // namespace starling::resp
