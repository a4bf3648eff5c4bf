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
       .run = run_status,
       .scope = Scope::node},
      {.name = "doctor",
       .group = "Cluster",
       .summary = "diagnose a node and suggest fixes",
       .positionals = {},
       .options = {},
       .details = "Checks the clock, disk, limits, ports, certificates and other members, and "
                  "finds keys that should be strong. Run it "
                  "on the machine of the node. Exit code 6 if there is a warning.",
       .examples = "kvctl doctor",
       .run = run_doctor,
       .scope = Scope::node},
      {.name = "top",
       .group = "Cluster",
       .summary = "watch members, links, rates and conflicts",
       .positionals = {},
       .options = {{"--every", "TIME", "refresh interval (1s)"},
                   {"--frames", "N",
                    "exit after N refreshes (0: never; 1 if the output is not a terminal)"}},
       .details =
           "Queries every member, so each shows its own links. q or Ctrl-C exits. kvd serves the "
           "same view as a web page at its --http address.",
       .examples = "kvctl top\nkvctl top --frames 2 -o json",
       .run = run_top},
      {.name = "wait",
       .group = "Cluster",
       .summary = "wait until all reachable members have converged",
       .positionals = {{.name = "converged", .kind = ArgKind::word, .words = "converged"}},
       .options = {{"--all", "", "exit with 9 if a member is unreachable"}},
       .details = "Converged members have equal version vectors and equal digests. While clients "
                  "write, it is enough that each has all writes from before the call. Unreachable "
                  "members are listed. Exit code 6 if the others have not converged after "
                  "--timeout (10s), with the names of those that lag.",
       .examples = "kvctl wait converged --all --timeout 30s",
       .run = run_wait,
       .scope = Scope::shard},
      {.name = "profile",
       .group = "Cluster",
       .summary = "save the options of a connection under a name",
       .positionals = {{.name = "list|save|remove",
                        .kind = ArgKind::word,
                        .words = "list save remove"},
                       {.name = "NAME", .optional = true}},
       .options = {},
       .details = "`save` stores --node, --tls-ca, --tls-cert, --tls-key, --user and "
                  "--password-file of its command line in ~/.config/starling/profiles.toml. "
                  "--profile NAME then stands for them. The profile `default` applies when no "
                  "node and no other profile is named.",
       .examples = "kvctl profile save prod -n db1:7001 --tls-ca ca.crt --user admin\n"
                   "kvctl --profile prod status",
       .run = run_profile},
      {.name = "user",
       .group = "Cluster",
       .summary = "list, change and remove users",
       .positionals = {{.name = "list|set|password|remove",
                        .kind = ArgKind::word,
                        .words = "list set password remove"},
                       {.name = "NAME", .optional = true},
                       {.name = "RULE", .optional = true, .repeated = true}},
       .options = {},
       .details = "Changes reach every shard; the command fails if it misses one. `set` takes the "
                  "rules of "
                  "ACL SETUSER. `password` replaces the passwords by one from the terminal, or "
                  "from standard input. Options of kvctl stand before the word `user`.",
       .examples = "kvctl user set app on '~app:*' +@all -@dangerous\nkvctl user password app",
       .run = run_user,
       .takes_all = true,
       .scope = Scope::cluster},
      {.name = "strong",
       .group = "Cluster",
       .summary = "make keys linearizable, for locks, IDs and job queues",
       .positionals = {{.name = "status|voters|lead|add|remove",
                        .kind = ArgKind::word,
                        .words = "status voters lead add remove"},
                       {.name = "NODE", .optional = true, .repeated = true}},
       .options = {{"--prefix", "TEXT", "the keys that begin so; in all databases without --db"},
                   {"--voters", "A,B,C", "for add: name these voters if there are none yet"},
                   {"--wait", "", "wait for nodes that are not up yet, for --timeout (300s)"},
                   {"--accept-loss", "", "for voters: most of the old ones are lost for good"}},
       .details =
           "`voters` names the 1, 3 or 5 members of which a majority must have each strong "
           "write; it also replaces them. `lead` makes a voter the leader, and `lead auto` lets "
           "the leader follow the callers until a voter is named again. `add` returns when its "
           "rule is in force, and needs "
           "every member. Existing keys keep their values, also after `remove`. `status` "
           "exits with 6 if it shows a warning or no leader. --accept-loss forgets the unreachable "
           "voters, with all writes that only they have. See docs/guide/strong-keys.md.",
       .examples = "kvctl strong voters a b c\nkvctl strong add --prefix bull:\n"
                   "kvctl strong add --db 1\nkvctl strong lead b\nkvctl strong status",
       .run = run_strong,
       .takes_options_once = true,
       .scope = Scope::shard},
      {.name = "escrow",
       .group = "Cluster",
       .summary = "load the functions for a stock that is never oversold",
       .positionals = {{.name = "load", .kind = ArgKind::word, .words = "load"}},
       .options = {},
       .details = "Loads or replaces the function library escrow in every shard. Each node then "
                  "sells from its own share of a stock, also during a partition. The nodes need "
                  "--sync always. See docs/guide/escrow.md.",
       .examples = "kvctl escrow load\nkvctl redis FCALL escrow_add 1 stock:lamps 100",
       .run = run_escrow,
       .scope = Scope::cluster},
      {.name = "shard",
       .group = "Cluster",
       .summary = "list, create and split shards",
       .positionals = {{.name = "ACTION",
                        .kind = ArgKind::word,
                        .words = "status init split assign forget"},
                       {.name = "SHARD", .optional = true}},
       .options =
           {{"--slots", "RANGES", "for init and split: the slots of the new shard, as in 0-99,200"},
            {"--new", "NAME", "for split: the name of the new shard"},
            {"--members", "A,B,C", "for split: the members of SHARD that form the new shard"},
            {"--yes", "", "for the first split: confirm that all clients speak Redis Cluster"},
            {"--no-wait", "", "for split: return when it has begun"},
            {"--wait", "", "for init: wait for nodes that are not up yet, for --timeout (300s)"},
            {"--force", "", "for forget: also if another node may still reach the shard"}},
       .details =
           "`status` lists the shards, and exits with 6 if it shows a warning. `init` makes the "
           "addressed cluster a shard with all slots; --slots is for new nodes that were started "
           "with --shard and --join. `split` shows its progress until both halves have deleted "
           "each other's keys. A split cannot be cancelled: it continues after Ctrl-C or "
           "--timeout, and the same command shows it again. `assign` puts the addressed node, "
           "which has joined during a split, into a half. `forget` frees the slots of a shard that "
           "is lost for good. See docs/operate/shards.md.",
       .examples = "kvctl shard status\nkvctl shard init s1\n"
                   "kvctl shard split s1 --new s2 --slots 8192-16383 --members d,e,f",
       .run = run_shard,
       .takes_options_once = true},
      {.name = "why",
       .group = "Cluster",
       .summary = "explain why a key has its value",
       .positionals = {key, {.name = "PATH", .optional = true}},
       .options = {},
       .details = "PATH names values of a JSON document, as in JSON.GET.",
       .examples = "kvctl why greeting\nkvctl why user:1 '$.address.city'",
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
       .summary = "list writes that lost a conflict, newest first",
       .positionals = {{.name = "KEY", .kind = ArgKind::key, .optional = true}},
       .options = {{"--limit", "N", "at most N of them (100)"}},
       .details = "The journal of the addressed node: what was lost, to what, when and between "
                  "which nodes. It survives restarts and keeps the latest 10,000 (kvd "
                  "--conflict-lines), with the first 64 bytes of each value; `kvctl lost` prints "
                  "whole values. With KEY only what happened to that key.",
       .examples = "kvctl conflicts\nkvctl conflicts greeting --limit 5 -o json",
       .run = run_conflicts,
       .scope = Scope::shard},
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
       .summary = "partition this node from other members",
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
       .details = "Returns when the links are up, or after two seconds, and then lists the members "
                  "that are not connected: they may be down, or have cut the link themselves.",
       .examples = "kvctl -n 127.0.0.1:7001 heal",
       .run = run_heal},
      {.name = "forget",
       .group = "Cluster",
       .summary = "remove members permanently",
       .positionals = {{.name = "NODE", .repeated = true}},
       .options = {{"--force", "",
                    "even if another member reaches it, or this node reaches no majority"}},
       .details =
           "For nodes that will never return, or that returned with an empty disk and so are new "
           "nodes. All members stop keeping the log for them, and `kvctl status` and /health omit "
           "them. This cannot be undone: a removed node is refused if it returns. `kvctl salvage` "
           "recovers the writes that only it has. A node that cannot reach most of the others may "
           "be partitioned, and refuses; use --force on the last remaining node. A member that "
           "another one still reaches needs --force, too.",
       .examples = "kvctl forget south",
       .run = run_forget},
      {.name = "salvage",
       .group = "Cluster",
       .summary = "recover the writes that only a refused node has",
       .positionals = {{.name = "MEMBER"}},
       .options = {},
       .details = "For a node that was removed, or ran on a copy of another node's directory, and "
                  "has writes that no other node has; `kvctl status` there reports this. Sends "
                  "these writes to MEMBER: the name of a member that is not refused, or its client "
                  "address. They merge with concurrent writes by the rules of "
                  "docs/reference/merge-rules.md. If the shard has been split since, they go to "
                  "both halves. It is safe to run twice.",
       .examples = "kvctl -n 127.0.0.1:7101 salvage 127.0.0.1:7001",
       .run = run_salvage},
      {.name = "verify",
       .group = "Cluster",
       .summary = "check all stored data, and compare the members",
       .positionals = {},
       .options = {{"--rate", "MIB", "limit reads to this many MiB per second (64)"},
                   {"--repair", "", "repair one member that a majority outvotes, and verify again"},
                   {"--save-to", "DIR",
                    "the directory for the old state of that member (outvoted)"}},
       .details = "Reads every row at the addressed node and at all members that it is connected "
                  "to, while they serve. Lists keys whose rows are corrupt or missing, and keys "
                  "that stay different. Exit code 0 if there are none, else 6. A member is "
                  "outvoted if more than half of all members agree on a key that it has "
                  "differently. Keys that clients change during the run are not compared. "
                  "--repair changes nothing if any key lacks such a majority, or if the old state "
                  "cannot be saved. It waits for the repair for --timeout (1h).",
       .examples = "kvctl verify\nkvctl verify --rate 10 --repair",
       .run = run_verify,
       .scope = Scope::shard},
      {.name = "repair",
       .group = "Cluster",
       .summary = "replace the state of the addressed node by that of another member",
       .positionals = {},
       .options = {{"--from", "NAME", "the member whose state is copied"}},
       .details = "For a node that `verify` or `status` reports as different. Without --from, more "
                  "than half of the reachable members must have equal data, and one of them is "
                  "copied. Readers of the change feed begin again. A node that detects "
                  "corruption repairs itself. Writes that only this node has are kept. It is not "
                  "ready during the repair.",
       .examples = "kvctl -n 127.0.0.1:7101 repair\nkvctl -n 127.0.0.1:7101 repair --from a",
       .run = run_repair},
      {.name = "raise-format",
       .group = "Cluster",
       .summary = "move the cluster to disk format 4",
       .positionals = {},
       .options = {},
       .details =
           "The last step of an upgrade from a version before 0.3.0. Format 4 stores a small "
           "key in one row. This cannot be undone: older programs can then neither open the "
           "directories nor join. Refused until every member has run the new program. "
           "Members that are down follow when they return. It is safe to run twice.",
       .examples = "kvctl raise-format",
       .run = run_raise_format},
      {.name = "health",
       .group = "Cluster",
       .summary = "exit code 0 if the node is ready, 6 if not",
       .positionals = {},
       .options = {},
       .details = "For health checks of containers and scripts.",
       .examples = "kvctl health || echo not yet",
       .run = run_health,
       .scope = Scope::node},

      {.name = "cert",
       .group = "Cluster",
       .summary = "create or inspect TLS certificates",
       .positionals = {{.name = "new|sign|setup|show",
                        .kind = ArgKind::word,
                        .words = "new sign setup show"},
                       {.name = "NAME|FILE", .optional = true, .repeated = true}},
       .options = {{"--dir", "DIR", "directory of the CA and its certificates (certs)"},
                   {"--cluster", "NAME",
                    "the cluster of the nodes, as for kvd (that of `new`, or starling)"},
                   {"--client", "",
                    "sign for a client, which can read and write but cannot join as a node"},
                   {"--browser", "", "as --client, and also write a file that browsers import"},
                   {"--days", "N", "validity in days (new 3650, sign and setup 365)"}},
       .details =
           "`new` makes a CA. `sign NAME [HOST...]` makes DIR/NAME/tls.crt, tls.key and ca.crt, "
           "the files that kvd requires; HOST is an address that others use for the node. Run it "
           "again to renew them. `setup NAME...` does both for new nodes and for the client "
           "`client`, and writes a random password into DIR/client/password; run again, it renews "
           "the certificates and keeps CA and password. `show FILE...` prints names and dates.",
       .examples =
           "kvctl cert new\nkvctl cert sign a 10.0.0.1 db1.example\n"
           "kvctl cert sign --client app\nkvctl cert setup a b c\nkvctl cert show certs/a/tls.crt",
       .run = run_cert},
  };
}

}  // namespace starling::cli
