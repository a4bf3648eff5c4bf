// Commands that read or write many keys.
#include "client/kvctl/commands/command_lists.h"
#include "client/kvctl/migrate/export/export_command.h"
#include "client/kvctl/migrate/import/import_command.h"

namespace starling::cli {

std::vector<CommandSpec> bulk_commands() {
  return {
      {.name = "batch",
       .group = "In bulk",
       .summary = "run a file of commands as one atomic entry",
       .positionals = {{.name = "FILE|-", .kind = ArgKind::file}},
       .options = {},
       .details = "One command per line, as on the command line without `kvctl`; quotes as in a "
                  "shell, \\n, \\t and \\xHH inside \"...\"; lines that begin with # are skipped. "
                  "All writes become visible at once, here and everywhere, or none has an effect. "
                  "Prints one answer per command.",
       .examples = "printf 'set a 1\\nincr visits\\n' | kvctl batch -",
       .run = run_batch},
      {.name = "import",
       .group = "In bulk",
       .summary = "load a running Redis, its files, CSV, JSON, or what `export` has written",
       .positionals = {{.name = "FILE|-", .kind = ArgKind::file, .optional = true}},
       .options =
           {{"--from-redis", "URL",
             "read the Redis, Valkey or KeyDB at host:port or redis://USER@HOST:PORT/DB; "
             "one node of a cluster is enough"},
            {"--follow", "",
             "after the copy, replicate every change until Ctrl-C; nothing is lost, and increments "
             "stay increments"},
            {"--until-caught-up", "", "with --follow: exit after catching up with the Redis"},
            {"--fresh", "", "with --follow: start with a full copy instead of resuming"},
            {"--key", "COLUMN",
             "for CSV and JSON: the column or field that is the key, or 'user:{id}'"},
            {"--value", "COLUMN", "with --key: load strings of that column, not hashes"},
            {"--encoding", "NAME",
             "encoding of a text file that is not UTF-8, such as windows-1252"},
            {"--keys", "PATTERN", "only keys that match, as in SCAN: user:*"},
            {"--strict", "", "stop at a key that the node refuses, instead of skipping it"},
            {"--dry-run", "", "read everything and write nothing"},
            {"--rate", "N", "load at most N keys or lines per second"},
            {"--session", "ID",
             "ID of this import; a second run with the same file and ID applies no line twice"},
            {"--retry-for", "TIME",
             "keep trying that long while the node or the Redis restarts (60s); if "
             "given, also for the first connection to the Redis"},
            {"--batch-lines", "N", "lines per atomic entry, at most (100)"},
            {"--batch-bytes", "N", "bytes per atomic entry, about (262144)"},
            {"--journal", "FILE",
             "record progress in this file; run again with it to resume. For lines, JSON and "
             "tables: append 'FIRST LAST' for every acknowledged batch; --session resumes those"},
            {"--ignore-ttl", "", "import keys without their TTLs"},
            {"--redis-ca", "FILE",
             "CA certificate of a rediss:// server, if the system does not trust it"},
            {"--redis-skip-hostname-check", "", "accept any certificate of that CA"},
            {"--redis-cert", "FILE", "client certificate for the Redis"},
            {"--redis-key", "FILE", "private key of that certificate"}},
       .details = "Takes dump files of Redis 2.4 to 8, Valkey and KeyDB, and everything compressed "
                  "with gzip or zstd. A key replaces what is here under its name, so a second run "
                  "is idempotent; so do JSON and tables, in which later records of a key add to "
                  "the first one. A key that the node refuses and data without a counterpart here "
                  "are left out, counted and reported. --db 3:0 takes only database 3, and puts it "
                  "into database 0. The password of the Redis is taken from $REDISCLI_AUTH.\n\n"
                  "A line of `export` is {\"db\":0,\"key\":...,\"type\":...,\"value\":...}; bytes "
                  "that are not UTF-8 are {\"b64\":\"...\"}. Types: string (text, or an integer), "
                  "counter (an integer that is added), set and rwset (array; added), hash (object, "
                  "or array "
                  "of [field, value]), flag and dwflag (true or false), zset (array of [member, "
                  "score]), list "
                  "(array; added at its end), stream (array of [ID, [field, value, ...]]), mvreg "
                  "(array), json (the document). Stops at the first line that is wrong and names "
                  "it; what came before "
                  "stays. With --session a batch that holds a wrong line is not loaded at all, so "
                  "that running the fixed file again counts every line once.",
       .examples = "kvctl import --from-redis 127.0.0.1:6379 --follow\n"
                   "kvctl import --from-redis rediss://app@redis.example:6380 --redis-ca ca.crt\n"
                   "kvctl import /var/lib/redis/dump.rdb --keys 'user:*'\n"
                   "kvctl import people.csv --key 'user:{id}'\n"
                   "kvctl export | kvctl -n other:7001 import -\n"
                   "kvctl import words.ndjson --session words-2024 --journal words.done",
       .run = run_import,
       .scope = Scope::cluster},
      {.name = "export",
       .group = "In bulk",
       .summary = "write everything as NDJSON, or into a Redis",
       .positionals = {{.name = "FILE", .kind = ArgKind::file, .optional = true}},
       .options = {{"--to-redis", "URL",
                    "write to the Redis at host:port instead, or to the masters of a cluster, of "
                    "which one node is enough"},
                   {"--redis-ca", "FILE",
                    "CA certificate of a rediss:// server, if the system does not trust it"},
                   {"--redis-skip-hostname-check", "", "accept any certificate of that CA"},
                   {"--redis-cert", "FILE", "client certificate for the Redis"},
                   {"--redis-key", "FILE", "private key of that certificate"}},
       .details =
           "Reads from snapshots of the node. A large collection spans several lines with the same "
           "key. In a Redis each key replaces what was there under its name; flags and registers "
           "with several values have no equivalent and are counted. --db 3 writes only database 3, "
           "not with --to-redis. URL is that of `import --from-redis`, with TLS, too.",
       .examples = "kvctl export backup.ndjson\nkvctl export | gzip > backup.ndjson.gz\n"
                   "kvctl export --to-redis 127.0.0.1:6379",
       .run = run_export,
       .scope = Scope::cluster},
  };
}

}  // namespace starling::cli
