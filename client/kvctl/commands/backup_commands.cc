// The commands that make, check and restore backups, and list the log.
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/commands/command_lists.h"

namespace starling::cli {

std::vector<CommandSpec> backup_commands() {
  return {
      {.name = "backup",
       .group = "In bulk",
       .summary = "make a point-in-time backup, or verify one",
       .positionals = {{.name = "DIR|FILE|verify", .kind = ArgKind::file},
                       {.name = "DIR|FILE", .kind = ArgKind::file, .optional = true}},
       .options =
           {{"--files", "", "copy the node's files; on its machine about as fast as cp"},
            {"--full", "", "make a full backup even if DIR has an earlier one"},
            {"--keep", "N",
             "keep only this cluster's newest N dated backups in DIR, and those that they "
             "depend on; also the last one before a fall to less than half of the keys"},
            {"--this-shard", "", "save only the shard of the addressed node"},
            {"--rate", "MIB", "limit reads to this many MiB per second"},
            {"--from", "DIR|FILE",
             "save an earlier moment: apply the node's log to a backup of --files"},
            {"--before", "ID",
             "for --from: leave out this write of `kvctl log`, and all that followed it"},
            {"--until", "TIME",
             "for --from: leave out the writes from this time on, as in 2030-01-31T12:00:00Z"},
            {"--memory", "MIB", "for --from: the size of the replay's memtable; default: 256"},
            {"--kvd", "PATH",
             "for verify and --from: the program that reads a backup of --files; default: the kvd "
             "beside kvctl"}},
       .details =
           "Reads a snapshot of the node while writes continue: all databases with TTLs, consumer "
           "groups, scripts, functions and users. Backups in a directory are incremental, one file "
           "each. The file gets its name once it is complete, and replaces only an earlier backup. "
           "With shards, DIR gets a folder for each, and a manifest once all are saved. "
           "`backup verify DIR|FILE` reads everything that a restore would read, and reports where "
           "it is corrupt. Exit code 0 if it is valid.",
       .examples =
           "kvctl backup /var/backups/starling --keep 30\n"
           "kvctl backup /var/backups/starling --files --keep 7\n"
           "kvctl backup before-upgrade.backup\n"
           "kvctl backup undo.backup --from /var/backups/starling --until 2026-01-31T12:00:00Z\n"
           "kvctl backup verify /var/backups/starling",
       .run = backup::run_backup,
       .scope = Scope::cluster},
      {.name = "log",
       .group = "In bulk",
       .summary = "list the flushes and changes in a node's log",
       .positionals = {},
       .options = {{"--keys", "PATTERN",
                    "also list the changes of keys that match, as in 'cart:*'"}},
       .details = "Prints ID, time, node and changes of each command, the oldest first. `kvctl "
                  "backup --from DIR --before ID` saves the data as it was before a command. --db "
                  "3 lists only the keys of database 3. The node's --feed-retention decides how "
                  "far the log goes back. Requires the permissions of a backup.",
       .examples = "kvctl log\n"
                   "kvctl log --keys 'cart:*'",
       .run = backup::run_log,
       .scope = Scope::shard},
      {.name = "restore",
       .group = "In bulk",
       .summary = "restore missing data from a backup",
       .positionals = {{.name = "DIR|FILE", .kind = ArgKind::file}},
       .options = {{"--keys", "PATTERN", "only keys that match, as in 'user:*'"},
                   {"--dry-run", "",
                    "write nothing; list the keys that would be written, and how keys differ"},
                   {"--replace", "", "give keys that differ the value and TTL of the backup"},
                   {"--ignore-ttl", "",
                    "restore keys and fields without TTLs, also those that have expired since"},
                   {"--default-user", "",
                    "restore the default user and its password even if the cluster has keys"},
                   {"--force", "",
                    "also restore writes that an unreachable member may still have; they are "
                    "doubled if it returns. Also restore users and libraries that differ at "
                    "another shard"},
                   {"--shard", "NAME", "only the keys that this shard owns now"},
                   {"--kvd", "PATH",
                    "the program that reads a backup of --files; default: the kvd beside kvctl"}},
       .details = "Restores missing set elements, hash fields, sorted set members and stream "
                  "entries; a string, counter or list is restored if the key does not exist. Keys "
                  "that still differ from the backup are reported, and only --replace overwrites "
                  "them. A second run changes nothing, and an interrupted run can be resumed. For "
                  "a directory, the newest backup is used. --db 3 restores only database 3. "
                  "Each key goes to the shard that owns its slot now. If some of these shards "
                  "were lost and started anew, the others are left out. "
                  "Verifies the whole backup before it writes anything. After restoring another "
                  "cluster's backup, this cluster refuses the nodes of that cluster.",
       .examples = "kvctl restore /var/backups/starling --dry-run\n"
                   "kvctl restore /var/backups/starling --keys 'cart:*'\n"
                   "kvctl restore before-upgrade.backup",
       .run = backup::run_restore,
       .takes_options_once = true,
       .scope = Scope::cluster},
  };
}

}  // namespace starling::cli
