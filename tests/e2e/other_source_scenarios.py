"""Sources that no package provides, as mocks and hand-made files: KeyDB, Dragonfly, Redis 8.10. Also unusual files."""

import contextlib
import json
import socketserver
import struct
import subprocess
import threading

from follow_scenarios import Follower
from harness import HANG_TIMEOUT, check_contains, check_equal, eventually, free_address, need_program
from redis_contents import Door
from relay import arrivals, relay
from resp_client import encoded
from servers import Redis


def command(*words):
    return encoded([word if isinstance(word, bytes) else str(word).encode() for word in words])


def bulk(data):
    return b"$%d\r\n%s\r\n" % (len(data), data)


def strings(*texts):
    return b"".join(bytes([len(text)]) + text for text in texts)


def listpack(*texts):
    entries = b"".join(bytes([0x80 | len(text)]) + text + bytes([len(text) + 1]) for text in texts)
    return strings(struct.pack("<IH", len(entries) + 7, len(texts)) + entries + b"\xff")


def dump(version, body):
    return b"REDIS%04d\xfe\0%s\xff" % (version, body) + bytes(8)


def payload(text):
    return b"\0" + strings(text) + b"\x09\0" + bytes(8)


def file_with(lab, content, name="input"):
    (lab.path / name).write_bytes(content)
    return lab.path / name


class KeyDbConnection(socketserver.StreamRequestHandler):
    def handle(self):
        with contextlib.suppress(OSError):
            while head := self.rfile.readline():
                words = [self.rfile.read(int(self.rfile.readline()[1:]) + 2)[:-2] for _ in range(int(head[1:]))]
                self.wfile.write(self.server.answer(self.wfile, *words))


class KeyDb(socketserver.ThreadingTCPServer):
    """An empty KeyDB with `active-replica yes`. A DUMP of any key gives "current"."""

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), KeyDbConnection)
        self.address = f"127.0.0.1:{self.server_address[1]}"
        self.stream, self.replica, self.no_forward, self.tells_offset = b"", None, "no", True
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def answer(self, connection, name, *words):
        if name == b"PSYNC":
            self.replica, empty = connection, dump(9, b"")
            if words[0] == b"?":
                return b"+FULLRESYNC id %d\r\n$%d\r\n%s" % (len(self.stream), len(empty), empty)
            return b"+CONTINUE\r\n" + self.stream[int(words[1]) - 1:]
        if words[:1] == (b"ACK",):
            return b""
        offset = b"master_repl_offset:%d\r\n" % len(self.stream) if self.tells_offset or not self.replica else b""
        info = bulk(b"#\r\nrole:active-replica\r\nmaster_replid:id\r\n" + offset)
        return {
            b"INFO": info,
            b"CONFIG": command("multi-master-no-forward", self.no_forward),
            b"EXEC": b"*3\r\n" + bulk(payload(b"current")) + b":-1\r\n" + info,
        }.get(name, b"+OK\r\n")

    def replay(self, *changes, db=0):
        for change in changes:
            envelope = command("RREPLAY", "self", change, db, len(self.stream) + 1)
            self.stream += envelope
            with contextlib.suppress(OSError, ValueError):  # the replica may be gone
                self.replica.write(envelope)


def scenario_an_active_keydb(lab):
    """wrapped changes count once, in their database, also over a kill and from an append-only file"""
    a = lab.node("a")
    here = Door(a.doors["resp"])
    with KeyDb() as keydb:
        follower = Follower(lab, a, keydb.address, "--strict")
        follower.await_line("following the changes")
        of_b = command("RREPLAY", "b", command("INCR", "n"), 0, 7)
        keydb.replay(command("PING"), command("MULTI"), command("INCR", "n"), command("EXEC"))
        keydb.replay(of_b, command("RREPLAY", "c", of_b, 0, 9), db=3)
        commands = file_with(lab, keydb.stream)
        eventually(lambda: here.ok("GET n") == b"2", "the increments arrive")
        follower.process.kill()
        follower.process.wait()
        far = 4_000_000_000_000
        keydb.replay(
            command("HSET", "h", "f", 1),
            command("PEXPIREMEMBERAT", "h", "f", far),
            command("KEYDB.MVCCRESTORE", "stays", 1, 2**63 - 1, payload(b"merged")),
            command("KEYDB.MVCCRESTORE", "expires", 1, far, payload(b"merged")),
            command("RREPLAY", "b", command("KEYDB.MVCCRESTORE", "lost", 1, -1, payload(b"older")), 3, 8),
            db=3,
        )
        a.ok("import", "--from-redis", keydb.address, "--follow", "--until-caught-up", "--strict")
    check_equal(here.ok("GET n"), b"2", "the counter")
    check_equal(here.ok("SELECT 3", "MGET stays lost"), [b"merged", b"current"], "merged keys")
    check_equal(here.run("PTTL stays", "PEXPIRETIME expires", "HPEXPIRETIME h FIELDS 1 f"), [-1, far, [far]], "the TTLs")
    here.ok("FLUSHALL")
    a.ok("import", commands, "--strict")
    check_equal(a.ok("get", "n"), "2", "the counter of the file")


def scenario_changes_that_are_not_understood(lab):
    """an unknown change is reported when it arrives, whatever --keys selects; a source that hides changes is an error"""
    a = lab.node("a")
    with KeyDb() as keydb:
        follower = Follower(lab, a, keydb.address, "--keys", "user:*")
        follower.await_line("following the changes")
        keydb.replay(command("NEWSET", "user:1", 1), command("NEWMOVE", "other", "user:1"), command("SET", "other", 1))
        follower.await_line("leaving out: NEWSET")
        follower.await_line("leaving out: NEWMOVE")
        keydb.replay(command("SET", "user:1", 1)[:-3])
        check_equal((follower.process.wait(HANG_TIMEOUT), follower.said().count("leaving out")), (1, 2), "exit code and warnings")
        check_contains(follower.said(), "(RREPLAY) has an unknown format", "a truncated envelope")
        follow = ["import", "--from-redis", keydb.address, "--follow", "--fresh", "--until-caught-up", "--retry-for", "1s"]
        keydb.replica, keydb.tells_offset = None, False
        check_contains(a.fails(1, *follow), "are missing", "a source that stops telling its offset")
        keydb.no_forward = "yes"
        check_contains(a.fails(1, *follow), "multi-master-no-forward no", "a master that forwards nothing")


def as_dragonfly(client, server):
    renamed = {b"master_repl_offset": b"some_other_number_", b"run_id": b"no__id", b"multiplexing_api:e": b"dragonfly_version:",
               b"number_of_libraries": b"number_of_something", b"unknown command 'FUNCTION'": b"Unknown subcommand 'LIST'"}
    for sender, data in arrivals(client, server):
        for old, new in renamed.items():
            data = data.replace(old, new)
        (server if sender is client else client).sendall(data)


def scenario_dragonfly(lab):
    """a server without replication offset, run id and functions is copied; --follow names the reason"""
    a = lab.node("a")
    with Redis("--rename-command", "FUNCTION", "hidden") as redis, relay(redis.address, as_dragonfly) as address:
        Door(redis.address).ok("SET k v")
        a.ok("import", "--from-redis", address, "--strict", "--journal", lab.path / "journal")
        check_equal(a.ok("get", "k"), "v", "the key")
        check_contains(a.fails(1, "import", "--from-redis", address, "--follow"), "Dragonfly cannot be followed", "--follow")


def scenario_newer_and_older_dumps(lab):
    """hash templates of version 15 and the opcode of Redis Enterprise are read; --ignore-ttl keeps expired keys"""
    a = lab.node("a")
    here, fields, values = Door(a.doors["resp"]), (b"f", b"g"), (b"x", b"y")
    hashes = {
        29: b"\0" + listpack(*fields) + listpack(b"9", *values),
        30: listpack(b"5", *values),
        31: b"\1\2" + strings(*fields, *values),
        32: b"\5" + strings(*values),
    }
    keys = b"".join(bytes([kind]) + strings(b"%d" % kind) + value for kind, value in hashes.items())
    a.ok("import", file_with(lab, dump(15, b"\xf2\5\2" + strings(*fields) + keys)), "--strict")
    check_equal([here.ok(f"HMGET {kind} f g") for kind in hashes], [list(values)] * 4, "the hashes")
    check_contains(a.fails(1, "import", file_with(lab, dump(15, keys))), "template of a hash is missing", "no template")
    check_contains(a.fails(1, "import", file_with(lab, dump(15, b"\xf2\5\1\1f" + keys))), "does not match", "a short template")
    expired = b"\xfc" + struct.pack("<Q", 1000) + b"\x6b\x30\0" + strings(b"k", b"v")
    a.ok("import", file_with(lab, dump(12, expired)), "--ignore-ttl")
    check_equal(here.run("GET k", "TTL k"), [b"v", -1], "the expired key")


def scenario_unsupported_files(lab):
    """a file that cannot be imported is refused with its cause"""
    a = lab.node("a")
    a.ok("backup", lab.path / "x.backup")
    for content, cause in (
        ((lab.path / "x.backup").read_bytes(), "kvctl restore"),
        (b"SQLite format 3\0", "an SQLite database"),
        (b"\x04\x22\x4d\x18\x64", "compressed with lz4"),
        (b"\x89PNG\r\n\x1a\n\0\0\0\r", "a binary file"),
        (dump(12, b"\x6c\x30"), "no type 108"),
        (dump(9, b"\xfa" + strings(b"df-ver", b"1") + b"\x1e" + strings(b"k", b"{}")), "an extension of Dragonfly"),
    ):
        check_contains(a.fails(1, "import", file_with(lab, content)), cause, "the refusal")
    check_contains(a.fails(1, "import", file_with(lab, dump(9, b""), "dump-summary.dfs")), "SAVE RDB", "a part of a snapshot")


def scenario_reformatted_texts(lab):
    """an export may be indented or an array, and a table may have a title"""
    a = lab.node("a")
    here, record = Door(a.doors["resp"]), {"db": 0, "key": "k", "type": "set", "value": ["v"]}
    for text in json.dumps([record]), json.dumps([record], indent=2), json.dumps(record, indent=2) * 2:
        a.ok("import", file_with(lab, text.encode()))
        check_equal(here.run("SPOP k", "DBSIZE"), [b"v", 0], text)
    for title in b"People\n", b"People;\r\n;\r\n", b"People, by name\n", b"Created;today\n\n", b"sep=;\nPeople\n":
        said = a.kvctl("import", file_with(lab, title + b"id;name\n7;Ada\n"), "--key", "id").stderr
        check_contains(said, f"up to line {len(title.splitlines())}", "the title")
        check_equal(here.run("HGET 7 name", "DEL 7", "DBSIZE"), [b"Ada", 1, 0], f"the row under {title}")
    check_contains(a.fails(1, "import", lab.path / "input"), "there are: id, name", "a table without --key")
    check_contains(a.fails(1, "import", file_with(lab, b"a,b\nid,1\n2,3\n"), "--key", "id"), "there are: a, b", "a name in the data")


def scenario_a_certificate_without_a_hostname(lab):
    """--redis-skip-hostname-check accepts it, but only from the CA of --redis-ca"""
    need_program("openssl", "openssl")
    a, address = lab.node("a"), free_address()
    for name in "own", "other":
        request = f"openssl req -x509 -newkey ed25519 -nodes -subj /CN={name} -keyout {name}.key -out {name}.crt"
        subprocess.run(request.split(), cwd=lab.path, capture_output=True, check=True)
    files = ["--tls-cert-file", lab.path / "own.crt", "--tls-key-file", lab.path / "own.key"]
    with Redis("--tls-port", address.split(":")[1], "--tls-auth-clients", "no", *files) as redis:
        Door(redis.address).ok("SET k v")
        copy, skip = ["import", "--from-redis", f"rediss://{address}"], "--redis-skip-hostname-check"
        check_contains(a.fails(1, *copy, "--redis-ca", lab.path / "own.crt"), skip, "the advice")
        check_contains(a.fails(2, *copy, skip), "needs --redis-ca", "the CAs of the system")
        a.fails(1, *copy, skip, "--redis-ca", lab.path / "other.crt")
        a.ok(*copy, skip, "--redis-ca", lab.path / "own.crt")
        check_equal(a.ok("get", "k"), "v", "the key")
