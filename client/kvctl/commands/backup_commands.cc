// The commands that make, check and restore backups.
#include "client/kvctl/backup/commands.h"
#include "client/kvctl/commands/command_lists.h"

namespace starling::cli {

std::vector<CommandSpec> backup_commands() {
  return {
      {.name = "backup",
       .group = "In bulk",
       .summary = "save everything as it is at one moment, or check a backup",
       .positionals = {{.name = "DIR|FILE|verify", .kind = ArgKind::file},
                       {.name = "DIR|FILE", .kind = ArgKind::file, .optional = true}},
       .options = {{"--files", "",
                    "copy the node's files, about as fast as cp; only on its machine"},
                   {"--full", "", "store everything, although DIR has an earlier backup"},
                   {"--keep", "N",
                    "then delete this cluster's dated backups in DIR but the newest N and what "
                    "these need"},
                   {"--rate", "MIB", "read at most so many MiB a second"},
                   {"--kvd", "PATH",
                    "for verify: the program that reads a backup of --files; default: the kvd "
                    "beside kvctl"}},
       .details =
           "Reads one snapshot of the node while everybody goes on writing: all databases with "
           "deadlines, consumer groups, scripts, functions and users. In a directory each backup "
           "is a file of its own, and stores only what has changed since the last one. The file "
           "gets its name once it is whole, and replaces nothing but an earlier backup. `backup "
           "verify DIR|FILE` reads everything that a "
           "restore would read, and names the place of "
           "damage. Exit code 0 if there is none.",
       .examples = "kvctl backup /var/backups/starling --keep 30\n"
                   "kvctl backup /var/backups/starling --files --keep 7\n"
                   "kvctl backup before-upgrade.backup\n"
                   "kvctl backup verify /var/backups/starling",
       .run = backup::run_backup},
      {.name = "restore",
       .group = "In bulk",
       .summary = "bring back what a backup has and the cluster lacks",
       .positionals = {{.name = "DIR|FILE", .kind = ArgKind::file}},
       .options = {{"--keys", "PATTERN", "only keys that match, as in 'user:*'"},
                   {"--dry-run", "",
                    "write nothing; name the keys that would be written, and say how keys differ"},
                   {"--replace", "", "give keys that differ the value and TTL of the backup"},
                   {"--ignore-ttl", "",
                    "restore keys and fields without TTLs, also those that have expired since"},
                   {"--default-user", "",
                    "bring back the user default and its password although the cluster has keys"},
                   {"--kvd", "PATH",
                    "the program that reads a backup of --files; default: the kvd beside kvctl"}},
       .details =
           "Elements of sets, fields of hashes, members of sorted sets and entries of streams that "
           "are missing come back; a string, counter or list comes back if the key does not exist. "
           "Keys that still differ from the backup are named, and only --replace overwrites them. "
           "A second run changes nothing, and a run after an interruption goes on. Of a directory "
           "the newest backup is taken. --db 3 takes only database 3. Reads and checks the whole "
           "backup before it writes anything. After the restore of another cluster's backup, this "
           "cluster refuses the nodes of that one.",
       .examples = "kvctl restore /var/backups/starling --dry-run\n"
                   "kvctl restore /var/backups/starling --keys 'cart:*'\n"
                   "kvctl restore before-upgrade.backup",
       .run = backup::run_restore,
       .takes_options_once = true},
  };
}

}  // namespace starling::cli
