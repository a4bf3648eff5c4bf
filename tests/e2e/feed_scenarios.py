"""The change feed: CRDT.CHANGES, kvctl watch, and the library."""

import contextlib
import json
import os
import select
import socket
import subprocess
import time

from feeds import Service, addresses, run_all, strings_in
from harness import BIN, PATIENCE, ROOT, check, check_contains, check_equal, cut_off, eventually
from resp_client import Connection
from shards import ShardedCluster, ask, error_of
from tutorial_scenarios import blocks

RETENTION = "--feed-retention", "1h"


def changes(node, cursor, *options):
    """Reads to the end of the feed. Returns the next cursor, and each change as a tuple without its nils."""
    found = []
    while True:
        reply = ask(node, "CRDT.CHANGES", cursor, *options)
        check_equal(error_of(reply), "", f"the feed at {node.name}")
        cursor, page, state, _ = reply
        found += [tuple(part for part in change if part is not None) for change in page]
        if state == b"end":
            return cursor, found


def as_text(found):
    return [" ".join(" ".join(map(bytes.decode, part)) if type(part) is list else str(part) if type(part) is int else part.decode()
                     for part in change).strip() for change in found]  # fmt: skip


def scenario_each_type(lab):
    """the feed of another node tells values, elements and expiry times, or that a key must be read again"""
    a, b = lab.cluster("a", "b", flags=RETENTION)
    cursor, _ = changes(a, "NOW")
    later = int(time.time() + 3600) * 1000
    steps = [
        (["SET s 1", "INCRBY s 2", "SELECT 1", "SET other 1"], ["set s string 3"]),
        ([f"PEXPIREAT s {later}"], [f"set s string 3 {later}"]),
        (["HSET h x 1 y 2", "HINCRBY h x 4"], ["put h hash x 5", "put h hash y 2"]),
        (["HDEL h y", f"HPEXPIREAT h {later} FIELDS 1 x"], ["remove h hash y", f"put h hash x 5 {later}"]),
        (["SADD t m n", "SREM t n", "ZADD z 1.5 m"], ["put t set m", "remove t set n", "put z zset m 1.5"]),
        (["XADD x 1-1 f v", "XGROUP CREATE x g 0", "XREADGROUP GROUP g c STREAMS x >"], ["put x stream 1-1 f v"]),
        (["XADD x MAXLEN 1 2-1 f w"], ["put x stream 2-1 f w", "remove x stream 1-1"]),
        (["XADD empty MAXLEN 0 1-1 f v"], ["read empty stream"]),
        (["RPUSH l a b", f"PEXPIREAT t {later}"], ["read l list", f"read t set {later}"]),
        (["SETBIT bits 1 1", ("EVAL", "redis.call('SET', KEYS[1], 'lua')", 1, "e")], ["set bits string @", "set e string lua"]),
        (['JSON.SET j $ {"n":1,"a":[]}'], ["read j ReJSON-RL"]),
        (["JSON.NUMINCRBY j $.n 1", "JSON.ARRAPPEND j $.a 1"], ["read j ReJSON-RL"]),
        (["CRDT.RWADD r m n", "CRDT.DWENABLE d"], ["read r rwset", "read d dwflag"]),
        (["CRDT.RWREM r m", "JSON.DEL j $.a"], ["read r rwset", "read j ReJSON-RL"]),
        (["DEL h", "RENAME e f"], ["del h none", "del e none", "set f string lua"]),
        (["SELECT 1", "FLUSHDB"], []),
    ]
    for commands, expected in steps:
        run_all(a, *commands, "WAIT 1 0")
        cursor, found = changes(b, cursor)
        check_equal(sorted(as_text(found)), sorted(expected), f"changes after {commands}")
    run_all(a, "PERSIST t", "SADD t o", "PERSIST s")
    cursor, found = changes(a, cursor, "DETAIL", "TTL")
    check_equal(as_text(found), ["read t set ttl", "put t set o", "set s string 3"], "changes with DETAIL TTL")
    run_all(a, f"PEXPIREAT s {later}")
    cursor, _ = changes(a, cursor)
    a.ok("flag", "switch", "on")
    check_equal(as_text(changes(a, cursor)[1]), ["read switch flag"], "a flag")
    check_equal(as_text(changes(a, "ALL", "PREFIX", "s", "COUNT", 1)[1]).count(f"set s string 3 {later}"), 1, "a key of the scan")
    run_all(a, "FLUSHALL")
    check(("flush",) in [tuple(map(bytes.decode, each[:1])) for each in changes(a, cursor)[1]], "the flush is told")


def scenario_expiry_eviction_and_strong_keys(lab):
    """a copy loses expired and evicted keys, and follows strong keys at a node that does not lead"""
    nodes = lab.cluster("a", "b", "c", flags=(*RETENTION, "--max-data", "1M", "--maxmemory-policy", "allkeys-random"))
    nodes[0].ok("strong", "add", "--prefix", "lock:", "--voters", "a", "--wait")
    with Service(lab, "-n", addresses(nodes[2]), "watch", "-o", "json") as watch:
        run_all(nodes[1], "SET lock:1 mine", "SET lock:2 brief PX 100", "SET brief 1 PX 100",
                *(("SET", f"k{number}", "v" * 1000) for number in range(1500)))  # fmt: skip

        def is_equal():
            keys = {key.decode() for key in ask(nodes[2], "KEYS", "*")}
            return len(keys) < 1100 and not keys & {"brief", "lock:2"} and strings_in(watch.lines()).keys() == keys

        eventually(is_equal, "the copy has the keys of the node", step=0.3)
        check_equal(strings_in(watch.lines())["lock:1"], "mine", "a strong key")


def scenario_block(lab):
    """BLOCK wakes only for its prefix, and its timeout gives a cursor behind the writes of other prefixes"""
    node = lab.node("a")
    cursor, _ = changes(node, "NOW")
    with contextlib.closing(Connection(node.doors["resp"], 3)) as reader:
        reader.send([[b"CRDT.CHANGES", cursor, b"PREFIX", b"cart:", b"BLOCK", b"0"]])
        eventually(lambda: b"blocked_clients:1" in ask(node, "INFO", "clients"), "the reader waits")
        run_all(node, "SET car 1", "SET other 1", "SELECT 2", "SET cart:1 1", "SELECT 0", "SET cart:2 x")
        cursor, page, *_ = reader.read()
        check_equal(page, [[b"set", b"cart:2", b"string", None, b"x", None]], "the page")
        reader.send([[b"CRDT.CHANGES", cursor, b"PREFIX", b"cart:", b"BLOCK", b"200"]])
        check_equal(reader.read()[1:], [[], b"end", b"0-16383"], "the page after a timeout")
        reader.send([[b"CRDT.CHANGES", cursor, b"PREFIX", b"cart:", b"BLOCK", b"0"]])
    eventually(lambda: b"blocked_clients:0" in ask(node, "INFO", "clients"), "the wait ends with its client")
    run_all(node, "SET cart:3 x")


def scenario_bad_cursors(lab):
    """malformed, foreign and expired cursors get their errors; kvctl refuses the first two, and resets after the third"""
    a, other = lab.node("a", "--log-budget", "1", "--checkpoint-bytes", "4096"), lab.node("other")
    run_all(a, "SET gone 1", "SET stays 1")
    cursor, _ = changes(a, "NOW")
    for wrong in (cursor[:-2], cursor + b"00", b"", b"\xff", cursor[:-1] + (b"0" if cursor[-1:] != b"0" else b"1")):
        check_contains(error_of(ask(a, "CRDT.CHANGES", wrong)), "ERR this is no cursor", repr(wrong))
    check_contains(error_of(ask(other, "CRDT.CHANGES", cursor)), "FOREIGN", "another cluster")
    check_contains(error_of(ask(a, "CRDT.CHANGES", cursor, "COUNT", -1)), "negative", "COUNT")
    file = lab.path / "cursor"
    check_equal(sorted(a.ok("watch", "--once", "--cursor-file", file).splitlines()),
                ["reset", "set gone 1", "set stays 1", "synced"], "keys")
    check_contains(other.fails(7, "watch", "--cursor-file", file), "another cluster", "kvctl at another cluster")
    check_contains(a.fails(7, "watch", "--cursor-file", file, "--prefix", "x"), "same prefix", "kvctl with another prefix")
    run_all(a, "DEL gone", ("SET", "odd key", b'"\n\xff'))

    def has_expired():
        run_all(a, ("SET", "stays", "x" * 5000), "SET stays 1")
        return error_of(ask(a, "CRDT.CHANGES", cursor)).startswith("EXPIRED")

    eventually(has_expired, "the cursor expires", step=0.2)
    check_equal(sorted(a.ok("watch", "--once", "--cursor-file", file).splitlines()),
                ["reset", 'set "odd key" "\\"\\n\\xff"', "set stays 1", "synced"], "keys after the reset")  # fmt: skip
    check_equal(a.ok("watch", "--once", "--cursor-file", file), "", "changes behind the stored cursor")


def scenario_whole_lines(lab):
    """each write of kvctl watch ends with a line"""
    node = lab.node("a")
    run_all(node, *(("SET", f"key:{number}", "v" * number) for number in range(300)))
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)  # keeps the bounds of writes
    with ours, subprocess.Popen([BIN / "kvctl", "-n", addresses(node), "watch", "--once"], stdout=theirs):
        theirs.close()
        writes = list(iter(lambda: ours.recv(1 << 16), b""))
    check_equal(b"".join(writes).count(b"set key:"), 300, "lines")
    check_equal({write[-1:] for write in writes}, {b"\n"}, "the last bytes of the writes")


def scenario_reader_of_a_pipe_crashes(lab):
    """the cursor file passes the lines that a reader has taken from its pipe or socket, and no others"""
    node = lab.node("a", *RETENTION)
    for kind, ends in ("pipe", os.pipe()), ("socket", [end.detach() for end in socket.socketpair()]):
        cursor = lab.path / f"{kind}.cursor"
        options = "watch", "--prefix", kind, "--cursor-file", cursor
        run_all(node, f"SET {kind}:taken 1")
        with subprocess.Popen([BIN / "kvctl", "-n", addresses(node), *options], stdout=ends[1]) as watch:
            try:
                os.close(ends[1])
                with open(ends[0], "rb", buffering=0) as reader:
                    check_equal([reader.readline() for _ in range(3)][-1], b"synced\n", "the third line")
                    eventually(cursor.exists, "the cursor is stored")
                    run_all(node, *(f"SET {kind}:{number} 1" for number in range(100)))
                    check(select.select([reader], [], [], PATIENCE)[0], "the changes are not printed")
                    time.sleep(2.5)  # the cursor is stored once a second
                check_equal(watch.wait(PATIENCE), 0, "the exit code without a reader")
            finally:
                watch.kill()
        with subprocess.Popen([BIN / "kvctl", "-n", addresses(node), *options, "--once"], stdout=subprocess.PIPE) as once:
            check(select.select([once.stdout], [], [], PATIENCE)[0], "--once prints nothing")
            time.sleep(0.3)  # this reader takes no line either
        check_equal(sorted(node.ok(*options, "--once").splitlines()), sorted(f"set {kind}:{number} 1" for number in range(100)), "lines")
        check_equal(node.ok(*options, "--once"), "", "lines behind the cursor")


def scenario_batches_of_the_guide(lab):
    """the loop of docs/guide/changes.md repeats the keys of a batch that its program has read and failed to handle"""
    node = lab.node("a", *RETENTION)
    (loop,) = (block for block in blocks(ROOT / "docs/guide/changes.md", "sh") if "./handle" in block)

    def run_with(program):
        (lab.path / "handle").write_text(f"#!/bin/sh\n{program}\n")
        (lab.path / "handle").chmod(0o755)
        environment = {"PATH": f"{BIN}:{os.environ['PATH']}", "KVCTL_NODE": addresses(node)}
        return subprocess.run(["sh", "-c", loop], cwd=lab.path, env=environment, capture_output=True, text=True, timeout=PATIENCE).stdout

    run_all(node, "SET cart:1 a")
    check_equal(run_with("grep reset && kvctl set cart:2 b"), "reset\nok\n", "one batch succeeds, and the next one fails")
    check_equal(run_with("grep ."), "set cart:2 b\n", "the failed batch")


def scenario_permissions(lab):
    """a user sees only the keys that it may read"""
    node = lab.node("a")
    run_all(node, "MSET mine:1 a yours:1 b write:1 c", "ACL SETUSER app on >secret ~mine:* %W~write:* +@read",
            "ACL SETUSER none on >secret")
    (lab.path / "password").write_text("secret")
    (lab.path / "password").chmod(0o600)
    login = "--password-file", lab.path / "password", "--user"
    check_contains(node.fails(7, *login, "none", "watch"), "crdt.changes", "a user without the command")
    with Service(lab, "-n", addresses(node), *login, "app", "watch") as watch:
        eventually(lambda: "synced" in watch.lines(), "the scan ends")
        run_all(node, "MSET yours:2 d write:2 e", "DEL yours:1", "SET mine:2 f")
        eventually(lambda: "set mine:2 f" in watch.lines(), "the change arrives")
        check_equal(watch.lines(), ["reset", "set mine:1 a", "synced", "set mine:2 f"], "lines")
        run_all(node, "ACL SETUSER app ~yours:*")
        eventually(lambda: "set yours:2 d" in watch.lines(), "new permissions bring their keys")


def scenario_pages_are_bounded(lab):
    """a page ends at a mebibyte, also within one entry and within a scan"""
    node = lab.node("a")
    cursor, _ = changes(node, "NOW")
    run_all(node, ("MSET", *(word for number in range(20) for word in (f"k{number}", "v" * 300_000))))
    for start in (cursor, "ALL"):
        check_equal(len(ask(node, "CRDT.CHANGES", start)[1]), 4, "changes in a page")
        check_equal(len({change[1] for change in changes(node, start)[1]}), 20, "keys in all pages")


def scenario_nodes_and_readers_die(lab):
    """kvctl watch misses nothing and never resets while it and its nodes are killed, and a partition heals"""
    nodes = lab.cluster("a", "b", "c", flags=RETENTION)
    expected = {}

    def write(node, name):
        values = {f"k:{name}:{number}": name for number in range(200)} | {f"k:{node.name}": name}
        run_all(node, *(("SET", *pair) for pair in values.items()), f"DEL k:{name}:7", "SET other 1")
        expected.update(values)
        del expected[f"k:{name}:7"]

    with Service(lab, "-n", addresses(*nodes), "watch", "--prefix", "k:", "--cursor-file", lab.path / "cursor", "-o", "json") as watch:
        eventually((lab.path / "cursor").exists, "the cursor is stored")
        for turn, node in enumerate(nodes):
            write(node, f"before{turn}")
            node.kill()
            write(nodes[turn - 1], f"after{turn}")
            watch.restart()
            node.start()
        with cut_off(nodes[0]):
            write(nodes[0], "left")
            write(nodes[1], "right")
        eventually(lambda: strings_in(watch.lines()) == expected, "the copy is complete")
        check_equal([json.loads(line)["change"] for line in watch.lines()].count("reset"), 1, "resets")


def scenario_shards(lab):
    """one watch covers all shards, goes on while one is dead, and resets after a split"""
    cluster = ShardedCluster(lab, shards=2, members=2, flags=RETENTION)
    first, second = cluster.shards
    expected = {}

    def write(name, shards):
        for key in (f"{name}:{number}" for number in range(40)):
            if cluster.owner(key) in shards:
                check_equal(error_of(cluster.ask("SET", key, name)), "", key)
                expected[key] = name

    write("old", cluster.shards)
    cursor, _ = changes(first.nodes[0], "NOW")
    check_contains(error_of(ask(second.nodes[0], "CRDT.CHANGES", cursor)), "FOREIGN", "the cursor of another shard")
    with Service(lab, "-n", addresses(first.nodes[0]), "watch", "-o", "json") as watch:
        eventually(lambda: strings_in(watch.lines()) == expected, "the keys of both shards arrive")
        for node in second.nodes:
            node.kill()
        write("alone", [first])
        eventually(lambda: strings_in(watch.lines()) == expected, "the changes of the living shard arrive")
        for node in second.nodes:
            node.start()
        cluster.await_healthy()
        first.nodes[0].ok("shard", "split", "s1", "--new", "s3", "--slots", "0-4095", "--members", "s1b", "--timeout", "120s")
        check_contains(error_of(ask(first.nodes[1], "CRDT.CHANGES", cursor)), "EXPIRED", "a cursor from before the split")
        for key in list(expected)[::2]:
            first.nodes[0].ok("set", key, "new")
            expected[key] = "new"
        eventually(lambda: strings_in(watch.lines()) == expected, "the copy has the keys of three shards")


def scenario_local_copy(lab):
    """the example of the library keeps a copy of a prefix"""
    node = lab.node("a")
    run_all(node, "MSET price:tea 3 price:jam 4 other 5")
    with subprocess.Popen([BIN / "example_local_copy", addresses(node)], stdout=subprocess.PIPE, text=True) as example:
        try:
            check_equal(example.stdout.readline(), "price:jam=4 price:tea=3 \n", "the first copy")
            run_all(node, "DEL price:jam", "SET price:tea 2", "SET price:end 1")
            check_equal(example.communicate(timeout=PATIENCE)[0].splitlines()[-1], "price:end=1 price:tea=2 ", "the last copy")
        finally:
            example.kill()


def scenario_library(lab):
    """both clients of the library watch, publish, subscribe and wait for replicas"""
    a, b = lab.cluster("a", "b")
    done = subprocess.run([BIN / "live_library_test"], env={**os.environ, "NODE_A": addresses(a), "NODE_B": addresses(b)},
                          capture_output=True, text=True, timeout=5 * PATIENCE)  # fmt: skip
    check_equal(done.returncode, 0, done.stdout + done.stderr)
    check_contains(done.stdout, "5 passed", "the summary")
