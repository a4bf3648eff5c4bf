// The commands of operators.
#include "client/kvctl/commands/command_lists.h"

namespace starling::cli {

std::vector<CommandSpec> cluster_commands() {
  constexpr Positional key{.name = "KEY", .kind = ArgKind::key};
  return {
      {.name = "status",
       .group = "Cluster",
       .summary = "members, lag and digests, from any one node",
       .positionals = {},
       .options = {{"--no-digest", "", "skip the digests, which read all data"}},
       .details = "",
       .examples = "kvctl status\nkvctl status -o json",
       .run = run_status},
      {.name = "doctor",
       .group = "Cluster",
       .summary = "look for trouble around a node, with the mend",
       .positionals = {},
       .options = {},
       .details =
           "Clock, disk, limits, ports, certificates and other members. Run it on the machine "
           "of the node. Exit code 6 if something needs a look.",
       .examples = "kvctl doctor",
       .run = run_doctor},
      {.name = "top",
       .group = "Cluster",
       .summary = "watch members, links, rates and conflicts",
       .positionals = {},
       .options = {{"--every", "TIME", "time between two looks (1s)"},
                   {"--frames", "N", "end after N looks (0, for ever; 1 if this is no terminal)"}},
       .details = "Asks every member, so each shows its own links. Ctrl-C ends it. The same for a "
                  "browser is at the address of kvd's --http.",
       .examples = "kvctl top\nkvctl top --frames 2 -o json",
       .run = run_top},
      {.name = "wait",
       .group = "Cluster",
       .summary = "wait until all reachable members are equal",
       .positionals = {{.name = "converged", .kind = ArgKind::word, .words = "converged"}},
       .options = {{"--all", "", "exit with 9 if a member is away or cut off"}},
       .details =
           "Equal means: equal version vectors and equal digests. Members that are not reachable "
           "are named. Exit code 6 if the others are not equal after --timeout (10s), with the "
           "names of those that lag.",
       .examples = "kvctl wait converged --all --timeout 30s",
       .run = run_wait},
      {.name = "why",
       .group = "Cluster",
       .summary = "why a key has this value, in sentences",
       .positionals = {key},
       .options = {},
       .details = "",
       .examples = "kvctl why greeting",
       .run = run_why},
      {.name = "explain",
       .group = "Cluster",
       .summary = "dots, origins, siblings and metadata of a key",
       .positionals = {key},
       .options = {},
       .details = "",
       .examples = "kvctl explain greeting",
       .run = run_explain},
      {.name = "conflicts",
       .group = "Cluster",
       .summary = "what lost to a write that had not seen it, newest first",
       .positionals = {{.name = "KEY", .kind = ArgKind::key, .optional = true}},
       .options = {{"--limit", "N", "at most N of them (100)"}},
       .details = "The journal of the addressed node: what was lost, to what, when and between "
                  "which nodes. It survives restarts and keeps the latest 10,000 (kvd "
                  "--conflict-lines), with the first 64 bytes of each value; `kvctl lost` prints "
                  "whole values. With KEY only what happened to that key.",
       .examples = "kvctl conflicts\nkvctl conflicts greeting --limit 5 -o json",
       .run = run_conflicts},
      {.name = "lost",
       .group = "Cluster",
       .summary = "print the whole values of a key that lost a conflict",
       .positionals = {{.name = "KEY", .kind = ArgKind::key}, {.name = "ID", .optional = true}},
       .options = {},
       .details = "A value that lost stays stored until the next write of its string, field, "
                  "member or list element. Prints each with its ID; with ID only that value. Exit "
                  "code 3 if there is none.",
       .examples = "kvctl lost greeting\nkvctl lost greeting berlin:31622400:7",
       .run = run_lost},
      {.name = "promote",
       .group = "Cluster",
       .summary = "make a value that lost a conflict the winner",
       .positionals = {{.name = "KEY", .kind = ArgKind::key}, {.name = "ID", .optional = true}},
       .options = {},
       .details =
           "The value replaces the winner on all nodes, and TTLs stay. If several values have "
           "lost, name one by its ID from `kvctl lost`. Exit code 3 if it is not stored any more.",
       .examples = "kvctl promote greeting\nkvctl promote greeting berlin:31622400:7",
       .run = run_promote},
      {.name = "partition",
       .group = "Cluster",
       .summary = "cut this node off from others",
       .positionals = {{.name = "NODE", .optional = true, .repeated = true}},
       .options = {},
       .details =
           "Cuts the links between the addressed node and the members named, or all of them. "
           "Only where kvd runs with --allow-faults. `kvctl heal` restores them.",
       .examples = "kvctl -n 127.0.0.1:7001 partition south",
       .run = run_partition},
      {.name = "heal",
       .group = "Cluster",
       .summary = "restore the links that `partition` cut",
       .positionals = {{.name = "NODE", .optional = true, .repeated = true}},
       .options = {},
       .details =
           "Returns when they are up again, or after two seconds, and then names those that are "
           "not: they may be down, or have cut the link themselves.",
       .examples = "kvctl -n 127.0.0.1:7001 heal",
       .run = run_heal},
      {.name = "forget",
       .group = "Cluster",
       .summary = "wait no more for members that will not return",
       .positionals = {{.name = "NODE", .repeated = true}},
       .options = {{"--force", "", "also if another member hears it, or this node misses most"}},
       .details =
           "For nodes that are away for good, or came back with an empty disk, which makes "
           "them new ones. No log is kept for them any more, and `kvctl status` and /health "
           "leave them out; all members hear of it. It cannot be taken back: one that "
           "returns all the same is refused. `kvctl salvage` saves the writes that only it "
           "has. A node "
           "that misses most of the others may only be cut off, and refuses; say --force to "
           "the last one that is left. A member that another one still hears needs --force, too.",
       .examples = "kvctl forget south",
       .run = run_forget},
      {.name = "salvage",
       .group = "Cluster",
       .summary = "save what only a refused node has",
       .positionals = {{.name = "MEMBER"}},
       .options = {},
       .details =
           "For a node that was forgotten, or lived on a copy of another one's directory, while it "
           "wrote "
           "something that nobody else has: `kvctl status` there says so. Gives these writes to "
           "MEMBER, "
           "the name of one that is not refused, or host:port of its client door, as if they had "
           "come in time: what "
           "was written elsewhere meanwhile stays beside them, by the rules of "
           "docs/reference/merge-rules.md. "
           "Doing it twice does no harm.",
       .examples = "kvctl -n 127.0.0.1:7101 salvage 127.0.0.1:7001",
       .run = run_salvage},
      {.name = "verify",
       .group = "Cluster",
       .summary = "read everything that is stored, and compare the members",
       .positionals = {},
       .options = {{"--rate", "MIB", "read so many MiB a second (64)"}},
       .details = "Reads every row at the addressed node and at all members that it is connected "
                  "to, while "
                  "they serve. Names keys whose rows are damaged or missing, and keys that stay "
                  "different. "
                  "Exit code 0 if there are none, else 6.",
       .examples = "kvctl verify\nkvctl verify --rate 10",
       .run = run_verify},
      {.name = "repair",
       .group = "Cluster",
       .summary = "replace the state of the addressed node by that of another member",
       .positionals = {},
       .options = {},
       .details = "For a node that `verify` or `status` calls different. One that has met damage "
                  "by itself "
                  "does so without being asked. Writes that only it has stay. It is not ready "
                  "meanwhile.",
       .examples = "kvctl -n 127.0.0.1:7101 repair",
       .run = run_repair},
      {.name = "health",
       .group = "Cluster",
       .summary = "exit code 0 if the node serves, 6 if not",
       .positionals = {},
       .options = {},
       .details = "For health checks of containers and scripts.",
       .examples = "kvctl health || echo not yet",
       .run = run_health},

      {.name = "cert",
       .group = "Cluster",
       .summary = "make certificates for TLS, or read them",
       .positionals = {{.name = "new|sign|setup|show",
                        .kind = ArgKind::word,
                        .words = "new sign setup show"},
                       {.name = "NAME|FILE", .optional = true, .repeated = true}},
       .options = {{"--dir", "DIR", "where the authority and its certificates are (certs)"},
                   {"--cluster", "NAME",
                    "the cluster of the nodes, as for kvd (that of `new`, or starling)"},
                   {"--client", "", "sign for a client: it can read and write, but is no node"},
                   {"--days", "N", "valid for so long (new 3650, sign and setup 365)"}},
       .details = "`new` makes an authority. `sign NAME [HOST...]` makes DIR/NAME/tls.crt, tls.key "
                  "and ca.crt, the files that kvd wants; HOST is an address that others use for "
                  "the node. Run it again to renew them. `setup NAME...` does both for new nodes "
                  "and for the client `client`, and writes a random password into "
                  "DIR/client/password; run again, it renews the certificates and keeps authority "
                  "and password. `show FILE...` prints names and dates.",
       .examples =
           "kvctl cert new\nkvctl cert sign a 10.0.0.1 db1.example\n"
           "kvctl cert sign --client app\nkvctl cert setup a b c\nkvctl cert show certs/a/tls.crt",
       .run = run_cert},
  };
}

}  // namespace starling::cli
