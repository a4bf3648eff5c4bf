#include "server/config/flags.h"

#include <array>

namespace starling {
namespace {

// A new flag needs a line here, one in `configure` and one in deploy/package/kvd.toml.
constexpr std::array table{
    Flag{"--data", "DIR", "Where this node keeps its data (required)"},
    Flag{"--name", "NAME", "Unique in the cluster; default: the host's name"},
    Flag{"--cluster", "NAME", "Only nodes of the same cluster talk; default: starling"},
    Flag{"--client", "ADDR", "Door for kvctl and native clients; default: 127.0.0.1:7001"},
    Flag{"--peer", "ADDR", "Door for other nodes; default: 127.0.0.1:7002"},
    Flag{"--resp", "ADDR", "Door for Redis clients; default: 127.0.0.1:6380"},
    Flag{"--http", "ADDR", "Door for health and metrics; default: 127.0.0.1:7080"},
    Flag{"--advertise", "ADDR", "What other nodes dial; default: the address of --peer"},
    Flag{"--advertise-client", "ADDR",
         "What clients of other nodes are told; default: the host of --advertise, the port of "
         "--client"},
    Flag{
        "--advertise-resp", "ADDR",
        "What Redis clients of other nodes are told; default: the host of --advertise, the port of "
        "--resp"},
    Flag{"--redis-cluster", "",
         "Answer Redis clients as a Redis Cluster of one shard, for clients that speak to nothing "
         "else"},
    Flag{"--join", "ADDR[,ADDR]", "Peer doors of members to meet"},
    Flag{"--sync", "MODE",
         "os, everysec or always: when a write is safe from a power cut; default: everysec",
         Flag::Kind::while_running},
    Flag{"--memory", "SIZE", "Bound for tables and caches; default: half of what there is"},
    Flag{"--no-preload", "", "After a start, read each key from the disk only when it is used"},
    Flag{"--command-memory", "SIZE", "Working memory of one command; default: follows --memory"},
    Flag{"--max-value", "SIZE", "Largest value; default: 8M"},
    Flag{"--conflict-lines", "N", "Latest lines of the conflict journal to keep; default: 10000"},
    Flag{"--max-clients", "N", "So many native clients, and so many Redis clients; default: 10000",
         Flag::Kind::while_running},
    Flag{"--io-threads", "N",
         "Threads that read and write clients' sockets beside the one that runs commands; default: "
         "0, that one does it itself"},
    Flag{"--output-limit", "SIZE",
         "Unread replies after which the next commands of a client wait; a subscriber is cut off; "
         "default: 64M",
         Flag::Kind::while_running},
    Flag{"--overload", "MODE",
         "refuse or wait: the fate of requests beyond what the node can run; default: refuse",
         Flag::Kind::while_running},
    Flag{"--log-budget", "SIZE",
         "Log to keep for members that are away; beyond it they get the state itself; default: a "
         "tenth of the disk",
         Flag::Kind::while_running},
    Flag{"--away-limit", "HOURS",
         "A member that no other has heard for so long is forgotten, as by kvctl forget, if most "
         "are up; 0: never; default: 72",
         Flag::Kind::while_running},
    Flag{"--expiry-wait", "SECONDS",
         "Expired keys are hidden but not deleted for so long while a member is out of reach, "
         "because it may have renewed them; default: 300",
         Flag::Kind::while_running},
    Flag{"--notify-keyspace-events", "LETTERS",
         "Changes of keys that subscribers hear, as in Redis, for example Ex; default: none",
         Flag::Kind::while_running},
    Flag{"--slowlog-log-slower-than", "US",
         "SLOWLOG has commands that took longer; -1: none; default: 10000",
         Flag::Kind::while_running},
    Flag{"--slowlog-max-len", "N", "Latest commands that SLOWLOG keeps; default: 128",
         Flag::Kind::while_running},
    Flag{"--latency-monitor-threshold", "MS",
         "LATENCY notes commands that take so long; default: 0, none", Flag::Kind::while_running},
    Flag{"--busy-reply-threshold", "MS",
         "While a script runs for longer, others get BUSY; default: 5000",
         Flag::Kind::while_running},
    Flag{"--tracking-table-max-keys", "N",
         "Keys in clients' caches that the node remembers; 0: no limit; default: 1000000",
         Flag::Kind::while_running},
    Flag{"--traces", "URL",
         "Send traces to this OpenTelemetry collector, by OTLP over HTTP: http://HOST:4318"},
    Flag{"--trace-one-in", "N",
         "Of the requests that bring no trace one in N begins a trace; 0: none; default: 1"},
    Flag{"--tls-cert", "FILE", "Certificate of this node; with it every door speaks TLS"},
    Flag{"--tls-key", "FILE", "Its key"},
    Flag{"--tls-ca", "FILE", "Authority that signs the certificates of nodes and clients"},
    Flag{"--tls-clients", "MODE", "require, ask or off: certificates of clients; default: require"},
    Flag{"--tls-allow-plain", "", "Serve connections without TLS as well, while TLS is turned on"},
    Flag{"--default-password-file", "FILE",
         "At the start the user default gets the password in this file and all rights"},
    Flag{"--acl-file", "FILE",
         "Users of ACL LOAD and ACL SAVE; a cluster without users reads them at the start"},
    Flag{"--insecure", "",
         "Allow doors beyond loopback, although clients need neither certificate nor password"},
    Flag{"--allow-faults", "", "Allow kvctl to cut links between nodes, and DEBUG"},
    Flag{"--accept-loss", "",
         "Open a directory with a damaged log, with what is left of it (sole member only)"},
    Flag{"--checkpoint-bytes", "SIZE", "Checkpoint after this much change; default: 64M",
         Flag::Kind::test},
    Flag{"--state-file-bytes", "SIZE", "Files of the state end at about this size; default: 64M",
         Flag::Kind::test},
    Flag{"--checkpoint-age", "MS", "Checkpoint this long after a change; default: 60000",
         Flag::Kind::test},
    Flag{"--long-cells", "N",
         "Commands of Redis clients that look at more run in turns; default: 4096",
         Flag::Kind::test},
    Flag{"--turn-us", "US", "How long such a turn is; default: 1000", Flag::Kind::test},
    Flag{"--heartbeat-ms", "MS", "Between two heartbeats to a peer; default: 100",
         Flag::Kind::test},
    Flag{"--peer-timeout-ms", "MS", "A peer silent for so long is away; default: 5000",
         Flag::Kind::test},
    Flag{"--hello-timeout-ms", "MS", "For the first message of a connection; default: 10000",
         Flag::Kind::test},
    Flag{"--config", "FILE", "Read flags from this TOML file: memory = \"4G\"; flags win",
         Flag::Kind::command_line},
    Flag{"--check-config", "", "Check the flags and the files that they name, and end",
         Flag::Kind::command_line},
    Flag{"--convert-backup", "", "Read a backup of files for kvctl restore, which starts this",
         Flag::Kind::command_line},
};

}  // namespace

std::span<const Flag> flags() { return table; }

}  // namespace starling
