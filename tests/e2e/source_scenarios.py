"""Imports from sources that are no plain master, and imports that come after other ones."""

import pathlib
import signal
import subprocess
import tarfile

from current_writes import library
from follow_scenarios import Follower
from harness import BIN, check, check_contains, check_equal, eventually, freeze
from redis_contents import Door, check_same, contents
from servers import Redis

TO_THE_END = ("--follow", "--until-caught-up")


def server(*flags):
    return Redis("--repl-diskless-sync-delay", "0", *flags)


def scenario_a_replica_as_the_source(lab):
    """changes of a replica reach the database that its master had selected; a replica without its master is named"""
    a = lab.node("a")
    with server() as master, server("--replicaof", *master.address.rsplit(":", 1)) as replica:
        there = Door(master.address)
        eventually(lambda: b"link_status:up" in Door(replica.address).ok("INFO replication"), "the replica has a copy")
        there.ok("SET c 100", "SELECT 4", "SET c 1", "WAIT 1 10000")
        follower = Follower(lab, a, replica.address)
        follower.await_line("caught up")
        there.ok("INCR c", "WAIT 1 10000")
        follower.finish()
        check_same(contents(a.doors["resp"]), contents(master.address), "keys")
        check("master" not in follower.said(), follower.said())

        there.ok("ACL SETUSER default -psync -sync", "CLIENT KILL TYPE replica", "SET late 1")
        eventually(lambda: b"link_status:down" in Door(replica.address).ok("INFO replication"), "the replica has lost its master")
        check_contains(a.kvctl("import", "--from-redis", replica.address).stderr, "link to its master is down", "a plain import")
        check_contains(a.fails(1, "import", "--from-redis", replica.address, "--strict"), "link to its master is down", "--strict")


def scenario_each_selection_has_its_own_place(lab):
    """--follow of one database does not go on where that of another one stood, and imports of other keys may run meanwhile"""
    a = lab.node("a")
    with server() as redis:
        there = Door(redis.address)
        there.ok("SELECT 2", "SET c 2", "SELECT 1", "SET c 1")
        a.ok("import", "--from-redis", f"redis://{redis.address}/1", *TO_THE_END)
        there.ok("INCR c")
        follower = Follower(lab, a, f"redis://{redis.address}/2")
        follower.await_line("caught up")
        said = a.kvctl("import", "--from-redis", f"redis://{redis.address}/1", *TO_THE_END).stderr
        check_contains(said, "resuming where the last run stopped", "the second run of database 1")
        check_contains(a.fails(1, "import", "--from-redis", redis.address, "--follow", "--keys", "c*"), "another import", "the same keys")
        follower.finish()
        check_same(contents(a.doors["resp"]), contents(redis.address), "keys")


def scenario_no_change_counts_twice_after_another_import(lab):
    """--follow copies anew after an import with another address, another pattern or from the append-only file"""
    a = lab.node("a")
    with server("--appendonly", "yes", "--appendfsync", "always") as redis:
        there, first = Door(redis.address), ["--from-redis", redis.address, *TO_THE_END]
        a.ok("import", *first)
        by_name = ["--from-redis", redis.address.replace("127.0.0.1", "localhost"), *TO_THE_END]
        for other in by_name, [*first, "--keys", "?"], [f"{redis.directory}/appendonlydir"]:
            there.ok("INCR c", "RPUSH l x")
            a.ok("import", *other)
            a.ok("import", *first)
            check_same(contents(a.doors["resp"]), contents(redis.address), f"keys after {other}")


def scenario_a_journal_of_other_keys(lab):
    """an import does not skip the pages that a journal has noted for another pattern"""
    a, journal = lab.node("a"), lab.path / "journal"
    with server("--enable-debug-command", "yes") as redis:
        Door(redis.address).ok("DEBUG POPULATE 20000 a", "DEBUG POPULATE 20000 b")
        words = ["import", "--from-redis", redis.address, "--journal", journal]
        with subprocess.Popen([BIN / "kvctl", "-n", a.doors["client"], *words, "--keys", "a:*", "--rate", "5000"]) as first:
            eventually(lambda: journal.exists() and journal.read_text().count("\n") > 1, "a page is loaded", step=0.01)
            first.kill()
        a.ok(*words)
        check_equal(Door(a.doors["resp"]).ok("DBSIZE"), 40_000, "keys")


def scenario_a_journal_of_another_node(lab):
    """an import does not skip the pages that a node with another directory has got"""
    a, b, journal = lab.node("a"), lab.node("b"), lab.path / "journal"
    for node in a, b:
        Door(node.doors["resp"]).ok("ACL SETUSER default -crdt.status")  # the check needs no permission
    with server("--enable-debug-command", "yes") as redis:
        Door(redis.address).ok("DEBUG POPULATE 20000")
        words = ["import", "--from-redis", redis.address, "--journal", journal]
        with subprocess.Popen([BIN / "kvctl", "-n", a.doors["client"], *words, "--rate", "5000"]) as first:
            eventually(lambda: journal.exists() and journal.read_text().count("\n") > 1, "a page is loaded", step=0.01)
            first.kill()
        b.ok(*words)
        check_equal(Door(b.doors["resp"]).ok("DBSIZE"), 20_000, "keys")


def scenario_flushes_in_files_and_under_other_names(lab):
    """a flush in an append-only file spares the keys that only Starling has; a renamed flush is named"""
    a = lab.node("a")
    here = Door(a.doors["resp"])
    with server("--appendonly", "yes", "--appendfsync", "always", "--rename-command", "FLUSHALL", "zap") as redis:
        there = Door(redis.address)
        there.ok("SET old 1", "FLUSHDB", "SET new 1")
        here.ok("SET mine 1")
        a.ok("import", f"{redis.directory}/appendonlydir")
        check_equal(sorted(here.ok("KEYS *")), [b"mine", b"new"], "keys")
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        there.ok("zap")
        follower.finish()
        check_contains(follower.said(), 'command without a key that Starling does not know: "ZAP"', "the summary")


def scenario_a_new_copy_after_idle_connections_were_closed(lab):
    """--follow takes a new full copy although the server has closed all its connections; of an MSET only the large key is left out"""
    a = lab.node("a", "--max-value", "1MiB")
    with server("--repl-backlog-size", "16384") as redis:
        there = Door(redis.address)
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        freeze(follower.process)
        there.ok("CLIENT KILL TYPE normal", "CLIENT KILL TYPE replica", *(["SET", "long", "x" * 50_000] for _ in range(20)))
        follower.process.send_signal(signal.SIGCONT)
        follower.await_line("copied 1 keys")
        there.ok(["MSET", "first", "1", "large", "x" * 2_000_000, "last", "3"])
        follower.finish(7)
        check_contains(follower.said(), '(--max-value): "large"', "the summary")
        check_equal(Door(a.doors["resp"]).ok("MGET first last"), [b"1", b"3"], "the other keys")


def scenario_sources_that_are_mistaken(lab):
    """the cluster itself, an empty dump and an archive are refused with their cause; --strict refuses a database that is not there"""
    a, b = lab.cluster("a", "b")
    Door(a.doors["resp"]).ok("ACL SETUSER default -crdt.status")  # the check needs no permission
    for node in a, b:
        check_contains(a.fails(1, "import", "--from-redis", node.doors["resp"]), "a node of this cluster itself", "its own port")
    other = lab.node("other")
    Door(a.doors["resp"]).ok("SET k 1")
    check_contains(other.kvctl("import", "--from-redis", a.doors["resp"]).stderr, "imported 1 keys", "another cluster")
    empty = lab.path / "empty.rdb"
    empty.touch()
    check_contains(a.fails(1, "import", empty), "is empty, and a dump never is", "an empty dump")
    check_contains(a.kvctl("import", "-").stderr, "the input is empty", "an empty pipe")
    with tarfile.open(lab.path / "files.tar.gz", "w:gz") as archive:
        archive.add(empty, "dump.rdb")
    check_contains(a.fails(1, "import", lab.path / "files.tar.gz"), "is a tar archive", "an archive")
    with server("--databases", "32", "--rename-command", "PSYNC", "") as redis:
        Door(redis.address).ok("SET near 1", "SELECT 20", "SET far 1")
        check_contains(a.kvctl("import", "--from-redis", redis.address).stderr, "imported 1 keys; the source has 2 now", "the count")
        check_contains(a.fails(1, "import", "--from-redis", redis.address, "--strict"), "in database 20", "--strict")
        check_contains(a.fails(1, "import", "--from-redis", redis.address, "--follow"), "has renamed it", "without PSYNC")


def scenario_the_rights_that_the_manual_names(lab):
    """a user with the rights of the manual imports every type of two databases, and the function libraries"""
    a = lab.node("a")
    with server() as redis:
        there = Door(redis.address)
        there.ok("ACL SETUSER mover on >secret ~* +@read +info +select +function", library("first"), "SET s 1 EX 1000", "SELECT 2")
        there.ok("HSET h f 1", "RPUSH l 1", "SADD e 1", "ZADD z 1 m", "XADD x 1-1 f 1", "XGROUP CREATE x g 0")
        there.ok("XREADGROUP GROUP g c STREAMS x >")
        a.ok("import", "--from-redis", f"redis://mover:secret@{redis.address}", "--strict")
        check_same(contents(a.doors["resp"]), contents(redis.address), "keys")


def scenario_files_that_only_look_wrong(lab):
    """a dump with the end mark of a diskless transfer, and settings with the name "key", are imported"""
    a = lab.node("a")
    with server() as redis:
        Door(redis.address).ok("SET k 1", "SAVE")
        dump = pathlib.Path(redis.directory) / "dump.rdb"
        dump.write_bytes(dump.read_bytes() + b"0123456789abcdef0123" * 2)
        a.ok("import", dump)
    a.ok("import", "-", stdin='{"key":"abc","theme":"dark"}')
    check_equal(Door(a.doors["resp"]).ok("MGET k key theme"), [b"1", b"abc", b"dark"], "keys")
