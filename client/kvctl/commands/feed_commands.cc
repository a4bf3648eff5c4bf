// Commands that follow changes.
#include "client/kvctl/commands/command_lists.h"
#include "client/kvctl/feed/commands.h"

namespace starling::cli {

std::vector<CommandSpec> feed_commands() {
  return {
      {.name = "watch",
       .group = "Changes",
       .summary = "print the keys of a prefix, and then each change",
       .positionals = {},
       .options = {{"--prefix", "TEXT", "only keys that begin so"},
                   {"--cursor-file", "FILE", "continue behind the lines that were read last"},
                   {"--now", "", "without a cursor: leave out the keys that exist"},
                   {"--once", "", "exit when there are no further changes"}},
       .details = "A line tells what has changed and what it is now: set, del, put, remove, or "
                  "read for a key that you have to read again. All keys stand between reset and "
                  "synced, at first and whenever the cluster no longer knows all changes since "
                  "the cursor. Each changed key is printed, whichever nodes of -n answer; a line "
                  "may come twice. The cursor passes a line once it has left the pipe, so a "
                  "program that crashes loses the lines that it has read and not handled. To miss "
                  "none, run --once with a copy of the cursor file, and keep that copy when the "
                  "program has succeeded.",
       .examples = "kvctl watch --prefix cart: --cursor-file cart.cursor\n"
                   "kvctl watch --now -o json",
       .run = run_watch,
       .takes_options_once = true,
       .scope = Scope::cluster},
      {.name = "mirror",
       .group = "Changes",
       .summary = "copy prefixes between an edge node and a cluster",
       .positionals = {},
       .options = {{"--hub", "ADDR[,ADDR]", "nodes of the cluster; -n names the edge"},
                   {"--down", "PREFIX[,PREFIX]", "keys that the hub owns and the edge reads"},
                   {"--up", "PREFIX[,PREFIX]", "keys that the edge owns and the hub reads"},
                   {"--interval", "TIME", "gather changes for so long after a transfer (1s)"},
                   {"--once", "", "exit when the copies are equal"},
                   {"--adopt", "",
                    "after a loss at the edge: first download the keys of --up from the hub"},
                   {"--overwrite", "",
                    "replace the copies of --down, or those of --up; implies --once"},
                   {"--hub-name", "NAME", "keeps the cursors apart, for a second hub of a prefix"},
                   {"--hub-tls-ca", "FILE", "ca.crt of the hub; turns TLS on"},
                   {"--hub-tls-cert", "FILE", "client certificate for the hub"},
                   {"--hub-tls-key", "FILE", "its private key"},
                   {"--hub-user", "NAME", "log in at the hub as this user"},
                   {"--hub-password-file", "FILE", "file with the password in its first line"}},
       .details = "Each prefix has one side that writes it; the mirror undoes other writes to the "
                  "copy. The edge works while the hub is unreachable for any time. The cursors "
                  "are stored in the edge. If a side is new, restored or emptied, the mirror "
                  "refuses to overwrite keys that may be newer, and names the remedy.",
       .examples = "kvctl mirror --hub a:7001,b:7001,c:7001 --down catalog: --up shop17:",
       .run = run_mirror,
       .takes_options_once = true,
       .scope = Scope::cluster},
      {.name = "mqtt",
       .group = "Changes",
       .summary = "store messages of an MQTT broker, and publish changes there",
       .positionals = {},
       .options = {{"--broker", "ADDR", "a broker for MQTT 5, host:port (127.0.0.1:1883)"},
                   {"--keys", "FILTER[,FILTER]",
                    "store the latest message of these topics as strings"},
                   {"--streams", "FILTER[,FILTER]",
                    "append the messages of these topics to streams"},
                   {"--key-prefix", "TEXT", "the key is this text and the topic"},
                   {"--max-entries", "N", "trim each stream to N entries (no limit)"},
                   {"--publish", "PREFIX", "publish these keys as retained messages"},
                   {"--topic-prefix", "TEXT/", "it takes the place of PREFIX in their topics"},
                   {"--client-id", "NAME",
                    "of this bridge at the broker (a unique one that restarts keep)"},
                   {"--broker-tls-ca", "FILE", "CA of the broker; turns TLS on"},
                   {"--broker-tls-cert", "FILE", "client certificate for the broker"},
                   {"--broker-tls-key", "FILE", "its private key"},
                   {"--broker-user", "NAME", "log in at the broker as this user"},
                   {"--broker-password-file", "FILE", "file with the password in its first line"}},
       .details = "A message with QoS 1 or 2 is stored at least once: the broker gets its "
                  "acknowledgement after the write, and queues messages while the bridge is away. "
                  "Each published key ends with its latest value as the retained message, and a "
                  "deleted or expired key with none. The bridge reconnects to both sides, and "
                  "never stores the topics that it publishes. A filter may be shared, as "
                  "$share/group/alerts/#.",
       .examples = "kvctl mqtt --keys 'sensors/#' --streams 'alerts/#' --key-prefix shop17:\n"
                   "kvctl mqtt --publish catalog: --topic-prefix catalog/",
       .run = run_mqtt,
       .takes_options_once = true,
       .scope = Scope::cluster},
  };
}

}  // namespace starling::cli
