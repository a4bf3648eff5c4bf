// Commands that this server refuses: modules, leader and follower. Each
// error names the reason (merge-rules.md: never a fake OK).
#include <array>
#include <span>
#include <string>

#include "server/resp/commands/families.h"
#include "server/resp/commands/help.h"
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

std::span<const Binding> refused_commands() {
  static constexpr std::array bindings{
      Binding{"module|load", no_modules},  Binding{"module|unload", no_modules},
      Binding{"module|list", module_list}, Binding{"module|help", container_help},
      Binding{"replicaof", no_masters},    Binding{"slaveof", no_masters},
      Binding{"swapdb", swapdb},
  };
  return bindings;
}

}  // namespace starling::resp
