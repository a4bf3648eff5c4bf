#!/usr/bin/env python3
"""Checks every #include line against the borders in docs/internals/architecture.md. CMake targets catch what links; this catches headers.

usage: check_borders.py [ROOT]       prints file:line and the broken rule, exits 1 if there is one
       check_borders.py --self-test  plants wrong includes and proves that each is found
"""

import pathlib
import re
import sys
import tempfile

# The folders of the core, each with the folders below it that it may include.
CORE_ROOMS = {
    "replication": ["state_machine", "base"],
    "state_machine": ["checkpoint", "objects", "conflicts", "memtable", "base"],
    "checkpoint": ["conflicts", "memtable", "base"],
    "objects": ["conflicts", "memtable", "base"],
    "conflicts": ["memtable", "base"],
    "memtable": ["base"],
    "base": [],
}
# Folders of the Redis protocol that see little of the others.
RESP_ROOMS = {
    "protocol": [],
    "table": ["commands/families.h", "call.h", "protocol/arguments.h"],
    "values": ["call.h", "server.h", "session/session.h"],
}
OUTSIDE_RESP = ["crdt/", "wire/json/", "wire/rdb/", "wire/resp/", "wire/shard/", "common/text/", "wire/trace_context.h",
                "wire/overview.h", "wire/self_check.h", "server/replica/", "server/scripts/", "server/raft/"]
OUTSIDE_THE_CORE = ["crdt/", "storage/store.h", "storage/state_files.h", "storage/key_row.h", "wire/messages.h",
                    "wire/fields.h", "wire/json/", "wire/overview.h", "wire/self_check.h", "wire/restore.h", "wire/shard/", "common/text/", "server/raft/"]
# The parts of a replica that its snapshot jobs and admin commands may use.
REPLICA_PARTS = [*(f"{room}/" for room in CORE_ROOMS), "checkpoint_scheduler.h", "effects.h", "pending_effects.h", "readiness.h",
                 "replica.h", "seal_check.h", "state_damage.h"]
# The folders of the shell, each with the folders below it. Only node/ and offline/ see RocksDB's store.
SHELL = {
    "node": ["security", "traces", "http", "net", "runtime", "telemetry", "config", "resp"],
    "offline": ["security", "config", "resp"],
    "security": ["net", "runtime", "telemetry", "config", "rest", "resp"],
    "traces": ["runtime", "telemetry", "config", "resp"],
    "http": ["net", "runtime", "telemetry", "config"],
    "net": ["runtime", "telemetry", "config", "rest", "resp"],
    "runtime": ["telemetry", "resp"],
    "telemetry": [],
    "config": ["resp"],
}
BELOW_THE_SHELL = ["common/", "crdt/", "storage/", "wire/", "server/replica/"]
BELOW_THE_SIMULATOR = [*BELOW_THE_SHELL, "server/resp/", "server/scripts/", "server/raft/", "tests/support/"]
SIMULATOR = {
    "scenarios": ["world", "checkers", "oracle", "base"],
    "world": ["checkers", "oracle", "base"],
    "checkers": ["world", "oracle", "base"],
    "oracle": ["base"],
    "base": [],
}


def layers(parent, folders, outside):
    """Borders that let each folder include itself, the folders that it lists, and `outside`."""
    return [(f"{parent}{folder}/", outside + [f"{parent}{other}/" for other in (folder, *below)]) for folder, below in folders.items()]


# The folders of kvctl, each with the folders below it that it may include.
KVCTL_FOLDERS = {
    "commands": ["backup", "migrate/export", "feed", "migrate/import", "base", "redis", "os"],
    "backup": ["migrate/follow", "base", "redis", "os"],
    "feed": ["base", "os"],
    "migrate/export": ["migrate/import/text", "migrate/follow", "migrate/load", "base", "redis", "os"],
    "migrate/import/text": ["migrate/follow", "migrate/load", "base", "redis", "os"],
    "migrate/import": ["migrate/follow", "migrate/load", "base", "redis", "os"],
    "migrate/follow": ["migrate/load", "base", "redis", "os"],
    "migrate/load": ["base", "redis", "os"],
    "base": ["redis"],
    "redis": ["os"],
    "os": [],
}
EVERYWHERE = ["common/check.h", "common/error.h", "common/free_buffer.h", "common/try.h"]
# Which of our files a folder may include. The first prefix that fits a file decides; "" is every folder of ours.
BORDERS = [
    ("common/tls/", ["common/text/", "common/tls/"]),
    ("common/file/", ["common/file/"]),
    ("common/", ["common/text/"]),
    ("crdt/", ["crdt/"]),
    ("storage/disk/", ["crdt/", "common/file/", "storage/store.h", "storage/disk/"]),
    ("storage/rocksdb/", ["crdt/", "storage/"]),
    ("storage/", ["crdt/", "storage/"]),
    ("wire/messages", ["crdt/", "wire/messages", "wire/native_commands.h", "wire/shard/fitness.h"]),
    ("wire/resp/", ["wire/resp/"]),
    ("wire/json/", ["crdt/", "wire/json/"]),
    ("wire/rdb/", ["crdt/json/value.h", "wire/rdb/"]),
    ("wire/", ["common/", "crdt/", "wire/"]),
    ("server/replica/replication/seals/salvage.cc",  # it names the strong keys that it leaves out, as the guard does
     OUTSIDE_THE_CORE + [f"server/replica/{part}" for part in ("replication/", "state_machine/", "base/", "objects/key_guard.h")]),
    *layers("server/replica/", CORE_ROOMS, OUTSIDE_THE_CORE),
    *layers("server/replica/", {"snapshots": [], "admin": []}, OUTSIDE_THE_CORE + [f"server/replica/{part}" for part in REPLICA_PARTS]),
    ("server/raft/", ["crdt/", "wire/fields.h", "wire/messages.h", "server/raft/"]),
    ("server/scripts/libraries/", ["common/text/", "server/scripts/libraries/", "server/scripts/lua/"]),
    ("server/scripts/lua/", ["server/scripts/lua/"]),
    ("server/replica/", [*OUTSIDE_THE_CORE, "server/replica/"]),
    ("server/scripts/", ["wire/resp/", "common/text/", "server/scripts/",
                         "server/resp/protocol/reply_writer.h", "server/resp/protocol/inline_arguments.h"]),
    *((f"server/resp/{room}/", OUTSIDE_RESP + [f"server/resp/{other}" for other in (f"{room}/", *others)])
      for room, others in RESP_ROOMS.items()),
    ("server/resp/", [*OUTSIDE_RESP, "server/resp/"]),
    ("server/rest/", ["common/text/", "wire/resp/", "server/resp/protocol/", "server/resp/table/command_table.h", "server/rest/"]),
    *layers("server/", SHELL, BELOW_THE_SHELL),
    ("server/", ["common/", "crdt/", "storage/", "wire/", "server/"]),
    *((f"client/kvctl/{folder}/", ["common/", "crdt/", "wire/"] + [f"client/kvctl/{other}/" for other in (folder, *below)])
      for folder, below in KVCTL_FOLDERS.items()),
    ("client/kvctl/", ["client/kvctl/commands/", "client/kvctl/base/"]),
    ("client/src/", ["common/", "crdt/", "wire/", "client/src/"]),
    ("client/", ["client/include/"]),
    ("bench/kvbench/", ["common/", "crdt/", "storage/", "wire/", "client/", "server/replica/", "bench/kvbench/"]),
    ("bench/", ["common/", "crdt/", "storage/", "wire/", "server/replica/", "server/resp/", "bench/", "tests/support/memory_store.h"]),
    ("tests/sim/scenarios/feeds.cc", ["tests/sim/", "client/kvctl/feed/mirror/echoes.h"]),
    *layers("tests/sim/", SIMULATOR, BELOW_THE_SIMULATOR),
    ("tests/sim/", [*BELOW_THE_SIMULATOR, "tests/sim/"]),
    ("tests/support/", ["common/", "crdt/", "storage/", "wire/", "server/replica/", "tests/support/"]),
    ("tests/", [""]),
]
# storage/rocksdb/ is reached by its own files, by the composition root and shell, by benchmarks and by tests outside sim.
ROCKSDB_STORE_USERS = ["storage/rocksdb/", "server/node/", "server/offline/", "bench/", "tests/storage/", "tests/server/", "tests/e2e/"]
# The functions of the commands are reached through the table.
COMMANDS_USERS = ["server/resp/commands/", "server/resp/table/command_table.cc", "tests/"]

# Libraries with one home: (what it is, what its includes look like, who may include it).
ASIO_HOMES = ["server/net/", "server/http/", "server/node/", "client/", "bench/",
              "tests/server/", "tests/client/", "tests/e2e/"]
HOMES = [
    ("RocksDB", r"rocksdb/", ["storage/rocksdb/", "tests/storage/"]),
    ("Cap'n Proto", r"capnp/|kj/|.*\.capnp\.h$", ["wire/", "tests/wire/"]),
    ("Asio", r"asio(/|\.hpp$)", ASIO_HOMES),
    ("Boost.Beast", r"boost/beast", ["server/rest/http_parser.cc"]),
    ("toml++", r"toml\+\+/", ["server/config/config_file", "client/kvctl/commands/profiles"]),
    ("libedit", r"editline/", ["client/kvctl/base/line_editor"]),
    ("libmosquitto", r"mosquitto\.h$|mqtt_protocol\.h$", ["client/kvctl/feed/mqtt/broker.cc"]),
    ("zlib and zstd", r"zlib\.h$|zstd\.h$", ["client/", "server/net/link_compression.cc", "server/replica/checkpoint/", "tests/"]),
    ("libmicrohttpd", r"microhttpd\.h$", ["server/http/", "server/net/"]),
    ("OpenSSL", r"openssl/", ["common/tls/", "common/text/base64.cc", "server/scripts/sha1.cc", "tests/common/tls/"]),
    ("libraft", r"raft\.h$", ["server/raft/raft_engine.cc"]),
    ("PEGTL and PCRE2", r"tao/|pcre2\.h$", ["wire/json/"]),
    ("libcurl", r"curl/", ["server/traces/"]),
    ("GnuTLS", r"gnutls/", ["server/http/"]),
    ("Lua", r"lua5\.1/|lua.*\.h(pp)?$|lauxlib\.h$", ["server/scripts/", "tests/server/scripts/"]),
    ("the internals of Lua", r"l(do|gc|state|string|table)\.h$", ["server/scripts/lua/"]),
    ("doctest and rapidcheck", r"doctest|rapidcheck", ["tests/"]),
    ("Google Benchmark", r"benchmark/", ["bench/"]),
]
# The pure part owns no thread, socket, file or terminal. common/file/ writes files, and common/tls/ reads certificates.
PURE = ["common/", "crdt/", "wire/", "server/replica/", "server/resp/", "server/rest/", "server/scripts/", "server/raft/"]
IMPURE = (r"thread$|mutex$|shared_mutex$|atomic$|condition_variable$|future$|semaphore$|fstream$|filesystem$|iostream$|random$"
          r"|sys/|netinet/|arpa/|pthread\.h$|unistd\.h$|fcntl\.h$|poll\.h$|time\.h$")
# Third-party headers that crdt/ may see; headers without a slash or suffix are the standard library's.
CRDT_MAY_SEE = r"boost/container/|xxhash\.h$|[a-z0-9_]+$|std[a-z]+\.h$"

FOLDERS = ("common/", "crdt/", "storage/", "wire/", "server/", "client/", "bench/", "tests/")
INCLUDE = re.compile(r'\s*#\s*include\s*([<"])([^>"]+)[>"]')


def starts(path, prefixes):
    return any(path.startswith(prefix) for prefix in prefixes)


def broken_rule(file, quoted, included):
    """The sentence to print, or None where the include is fine."""
    if quoted and not starts(included, FOLDERS):
        return "our headers are included by their path from the root"
    for library, pattern, homes in HOMES:
        if re.match(pattern, included) and not starts(file, homes):
            return f"only {', '.join(homes)} may see {library}"
    if included.startswith("starling/") and included != "starling/codes.h" and not starts(file, ["client/", "bench/", "tests/"]):
        return "the server sees only <starling/codes.h> of the client library"
    if file.startswith("wire/messages") and re.match(r"capnp/|kj/|.*\.capnp\.h$", included):
        return "the plain message structs do not see Cap'n Proto"
    if not quoted and starts(file, PURE) and not starts(file, ["common/file/", "common/tls/"]) and re.match(IMPURE, included):
        return "the pure part owns no threads, sockets, files or clocks"
    if not quoted and file.startswith("crdt/") and not re.match(CRDT_MAY_SEE, included):
        return "crdt/ sees the standard library, boost/container and xxhash only"
    if starts(included, FOLDERS):
        allowed = next(allowed for prefix, allowed in BORDERS if file.startswith(prefix))
        if not starts(included, [*allowed, *EVERYWHERE]):
            return f"may include only {', '.join(allowed)}"
        if included.startswith("storage/rocksdb/") and not starts(file, ROCKSDB_STORE_USERS):
            return f"only {', '.join(ROCKSDB_STORE_USERS)} may include storage/rocksdb/"
        if included.startswith("server/resp/commands/") and not starts(file, COMMANDS_USERS):
            return f"only {', '.join(COMMANDS_USERS)} may include server/resp/commands/"
    return None


def violations(root):
    files = (path for folder in FOLDERS for path in sorted((root / folder).rglob("*")))
    for path in files:
        if path.suffix not in (".h", ".cc", ".capnp") or not path.is_file():
            continue
        file = path.relative_to(root).as_posix()
        for number, line in enumerate(path.read_text(errors="replace").splitlines(), 1):
            include = INCLUDE.match(line)
            rule = include and broken_rule(file, include[1] == '"', include[2])
            if rule:
                yield f"{file}:{number}: {line.strip()}: {rule}"


def self_test():
    wrong = [
        ("server/net/acceptor.cc", '#include "server/node/node.h"'),
        ("server/replica/snapshots/preload.cc", '#include "server/replica/replica_impl.h"'),
        ("tests/sim/oracle/oracle.cc", '#include "tests/sim/world/cluster.h"'),
        ("crdt/a.h", '#include "storage/store.h"'),
        ("crdt/a.h", "#include <fmt/format.h>"),
        ("crdt/a.h", "#include <mutex>"),
        ("crdt/a.h", '#include "cell.h"'),
        ("storage/store.h", "#include <rocksdb/db.h>"),
        ("storage/key_row.cc", '#include "storage/rocksdb/rocksdb_store.h"'),
        ("storage/key_row.cc", '#include "server/replica/replica.h"'),
        ("storage/disk/segment_log.cc", '#include "storage/rocksdb/slice.h"'),
        ("wire/messages.h", "#include <capnp/message.h>"),
        ("server/net/tls_connection.cc", "#include <openssl/ssl.h>"),
        ("common/tls/channel.cc", '#include "server/config/config.h"'),
        ("wire/messages.h", '#include "wire/codec.h"'),
        ("server/replica/replica.cc", '#include "wire/codec.h"'),
        ("server/replica/replica.cc", '#include "storage/disk/facts.h"'),
        ("server/replica/replica.cc", "#include <asio.hpp>"),
        ("server/replica/memtable/memtable.cc", '#include "server/replica/checkpoint/checkpoint.h"'),
        ("server/replica/replication/replicator.h", '#include "server/replica/effects.h"'),
        ("server/scripts/libraries/struct.cc", '#include "server/resp/session/session.h"'),
        ("server/resp/protocol/lookahead.cc", '#include "server/resp/call.h"'),
        ("server/resp/values/dump.cc", '#include "server/resp/scripting/scripts.h"'),
        ("server/resp/session/session.cc", '#include "server/resp/commands/families.h"'),
        ("server/resp/parser.cc", "#include <lua5.1/lua.hpp>"),
        ("server/resp/parser.cc", "#include <asio/buffer.hpp>"),
        ("server/node/node.cc", '#include "wire/peer.capnp.h"'),
        ("server/node/node.cc", '#include "client/client.h"'),
        ("client/src/engine.cc", '#include "client/kvctl/base/output.h"'),
        ("client/include/starling/error.h", '#include "wire/messages.h"'),
        ("client/kvctl/migrate/follow/follow.cc", '#include "client/kvctl/migrate/import/aof_import.h"'),
        ("client/client.h", '#include "server/config/config.h"'),
        ("tests/sim/world.cc", "#include <asio.hpp>"),
        ("tests/sim/world.cc", "#include <rocksdb/db.h>"),
        ("tests/sim/world.cc", '#include "storage/rocksdb/rocksdb_store.h"'),
        ("bench/kvbench/main.cc", '#include "server/node/node.h"'),
    ]
    right = [
        ("crdt/a.h", '#include "crdt/cell.h"'),
        ("crdt/a.h", "#include <boost/container/small_vector.hpp>"),
        ("crdt/a.h", "#include <xxhash.h>"),
        ("crdt/a.h", "#include <stdint.h>"),
        ("storage/rocksdb/rocksdb_store.cc", "#include <rocksdb/db.h>"),
        ("wire/codec.cc", "#include <capnp/serialize.h>"),
        ("wire/codec.cc", '#include "wire/peer.capnp.h"'),
        ("server/replica/replica.h", '#include "wire/messages.h"'),
        ("server/replica/checkpoint/checkpoint.cc", '#include "server/replica/memtable/memtable.h"'),
        ("server/net/listener.cc", "#include <asio.hpp>"),
        ("server/node/node.cc", '#include "storage/rocksdb/rocksdb_store.h"'),
        ("tests/sim/world.cc", '#include "tests/support/memory_store.h"'),
    ]
    mistakes = 0
    for planted, expected in [(case, 1) for case in wrong] + [(case, 0) for case in right]:
        with tempfile.TemporaryDirectory() as folder:
            file = pathlib.Path(folder, planted[0])
            file.parent.mkdir(parents=True)
            file.write_text(f"#pragma once\n{planted[1]}\n")
            found = list(violations(pathlib.Path(folder)))
            if len(found) != expected:
                mistakes += 1
                print(f"{planted[0]}: {planted[1]}: expected {expected} violations, found {found}")
    print(f"check_borders self-test: {len(wrong)} wrong and {len(right)} right includes, {mistakes} mistakes")
    return 1 if mistakes else 0


def main():
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    root = pathlib.Path(sys.argv[1]) if len(sys.argv) > 1 else pathlib.Path(__file__).resolve().parent.parent
    found = list(violations(root))
    print("\n".join(found), end="\n" if found else "")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
