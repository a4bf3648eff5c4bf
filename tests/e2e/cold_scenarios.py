"""Data beyond memory: a slow disk holds up only the clients that need it, and deleted data frees disk and memory."""

import errno
import os
import select
import shutil

import native
from harness import check, check_equal, eventually
from preload_scenarios import searches
from resp_client import OK
from resp_scenarios import speaks
from shim import Shim

LONG = {name: name.encode() + os.urandom(5000) for name in ("a", "b", "c", "d", "e", "f", "g")}  # each fills a block


def words(line):
    return [LONG[word[1:]] if word.startswith("#") else word.encode() for word in line.split()]


def cold_node(lab, *writes):
    """A node that has these writes only on its disk, and the key `warm` in memory."""
    node = lab.prepare("a", "--no-preload")
    shim = Shim(node)
    node.start()
    with speaks(node) as client:
        client.ask(b"MSET", *(word for i in range(1000) for word in (b"filler:%d" % i, os.urandom(5000))))
        for line in writes:
            client.ask(*words(line))
    node.digest()  # writes a checkpoint
    node.restart()
    with speaks(node) as client:
        client.ask(b"SET", b"warm", b"1")

        def knows_its_keys():
            before = searches(node)
            client.ask(b"EXISTS", *(os.urandom(8) for _ in range(100)))
            return searches(node) < before + 50

        eventually(knows_its_keys, "the node has read the filter of its keys")
    return node, shim


def while_disk_stalls(node, shim, begin, sockets):
    """Calls `begin`, whose requests must wait for the disk while another client is served."""
    shim.stall_reads()
    try:
        begin()
        eventually(lambda: shim.stalled_reads() > 0, "a read waits for the disk")
        with speaks(node) as other:
            check_equal(other.ask(b"GET", b"warm"), b"1", "the reply to another client")
        check_equal(select.select(sockets, [], [], 0.1)[0], [], "clients with a reply before the disk has answered")
    finally:
        shim.stall_reads(False)
    eventually(lambda: shim.stalled_reads() == 0, "the reads end")


def serves_others(lab, no_wait_errno):
    node, shim = cold_node(lab, "SET text #a", "SET watched #b", "HSET hash f #c", "RPUSH list #d", "RPUSH target #e", "SET native #f",
                           "SET configured #g")
    shim.fail_no_wait_reads(no_wait_errno)
    cases = [
        ([], "GET text", LONG["a"]),
        ([], "WATCH watched", OK),
        (["MULTI", "INCR n", "HGET hash f"], "EXEC", [1, LONG["c"]]),
        (["MULTI", "INCR n", "CONFIG SET slowlog-max-len 7", "GET configured"], "EXEC", [2, OK, LONG["g"]]),
        ([], "BLPOP list 0", [b"list", LONG["d"]]),
    ]
    for before, line, expected in cases:
        with speaks(node) as client:
            for earlier in before:
                client.ask(*words(earlier))
            while_disk_stalls(node, shim, lambda: client.send([words(line)]), [client.socket])
            check_equal(client.read(), expected, f"the reply to {line}")

    with speaks(node) as first, speaks(node) as second, speaks(node) as pusher:
        for count, (client, line) in enumerate([(first, "BLMOVE jobs target LEFT RIGHT 0"), (second, "BLPOP jobs 0")], 1):
            client.send([words(line)])
            eventually(lambda: b"blocked_clients:%d" % count in pusher.ask(b"INFO", b"clients"), "the client waits")
        while_disk_stalls(node, shim, lambda: pusher.ask(*words("RPUSH jobs 1 2")), [first.socket, second.socket])
        check_equal([first.read(), second.read()], [b"1", [b"jobs", b"2"]], "the elements, in the order of the clients")

    with native.Connection(node.doors["client"]) as client:
        requests = [native.request(1, [("get", b"native", [], 0)]), native.request(2, [("get", b"warm", [], 0)])]
        while_disk_stalls(node, shim, lambda: client.socket.sendall(b"".join(map(native.frame, requests))), [client.socket])
        check_equal([native.Answer(client.receive()).results for _ in requests], [[LONG["f"]], [b"1"]], "the native replies")


def scenario_end_of_a_long_list(lab):
    """a pop at the end of a long cold list reads the disk on other threads only"""
    pushes = ["RPUSH list " + " ".join(os.urandom(150).hex() for _ in range(3000)) for _ in range(3)]
    node, shim = cold_node(lab, *pushes, "RPUSH list last")
    shim.fail_no_wait_reads(errno.EAGAIN)
    with speaks(node) as client:
        check_equal(client.ask(*words("BRPOP list 0")), [b"list", b"last"], "the element")
    eventually(lambda: node.metrics()["starling_disk_fetches_total"] > 0, "the stops are counted")
    check(node.metrics()["starling_disk_fetches_total"] < 8, "the pop has used up its stops, and has then held up other clients")


def scenario_pause_during_a_disk_read(lab):
    """a native write that waits for the disk is refused if CLIENT PAUSE begins meanwhile"""
    node, shim = cold_node(lab, "SET text #a")
    shim.fail_no_wait_reads(errno.EAGAIN)
    with native.Connection(node.doors["client"]) as client, speaks(node) as admin:

        def begin():
            client.socket.sendall(native.frame(native.request(1, [("del", b"text", [], 0)])))
            eventually(lambda: shim.stalled_reads() > 0, "the delete waits for the disk")
            admin.ask(*words("CLIENT PAUSE 60000 WRITE"))

        while_disk_stalls(node, shim, begin, [client.socket])
        check("paused" in str(native.Answer(client.receive()).results[0]), "the delete is refused")
        check_equal(admin.ask(b"GET", b"text"), LONG["a"], "the value")


def scenario_waiting_requests_keep_their_order(lab):
    """native requests that have waited for a session run in their order, also if the first one needs the disk"""
    a, shim = cold_node(lab, "HSET hash f #a")
    b = lab.node("b", join=[a])
    a.wait_converged()
    a.restart()
    a.wait_converged()
    shim.fail_no_wait_reads(errno.EAGAIN)
    b.ok("partition")
    with native.Connection(b.doors["client"]) as writer, native.Connection(a.doors["client"]) as client:
        token = writer.ask(("set", b"other", [b"1"], 0)).token
        commands = [("hget", b"hash", [b"f"], 0), ("set", b"new", [b"1"], 0), ("get", b"other", [], 0)]
        requests = [native.request(i, [commands[i - 1]], token=token if i < 3 else b"", deadline_ms=60_000) for i in (1, 2, 3)]
        client.socket.sendall(b"".join(map(native.frame, requests)))
        check_equal(native.Answer(client.receive()).id, 3, "the request without a session")
        b.ok("heal")
        check_equal([native.Answer(client.receive()).id for _ in range(2)], [1, 2], "the order of the others")


def scenario_slow_disk_holds_up_nobody_else(lab):
    """while GET, WATCH, EXEC, a blocking pop or a native request waits for the disk, other clients are served"""
    serves_others(lab, errno.EAGAIN)


def scenario_slow_disk_without_no_wait_reads(lab):
    """the same on a file system without RWF_NOWAIT"""
    serves_others(lab, errno.EOPNOTSUPP)


def state_mib(node):
    sizes = []
    for table in (node.data / "state").glob("*.sst"):
        try:
            sizes.append(table.stat().st_size)
        except FileNotFoundError:
            pass
    return sum(sizes) >> 20


def scenario_deleted_large_values_free_the_disk(lab):
    """the space of a few large values returns after a DEL of them and many small keys, without BGREWRITEAOF or further writes"""
    node = lab.node("a")
    large = [b"large:%d" % i for i in range(40)]
    with speaks(node) as client:
        client.ask(b"MSET", *(word for i in range(40_000) for word in (b"small:%d" % i, b"v")))
        for key in large:
            client.ask(b"SET", key, os.urandom(1 << 20))
        node.digest()  # writes a checkpoint
        check(state_mib(node) >= 40, "the state has the values")
        deleted = large + [b"small:%d" % i for i in range(20_000)]
        check_equal(client.ask(b"DEL", *deleted), len(deleted), "deleted keys")
        node.digest()
        eventually(lambda: state_mib(node) < 5, "the state shrinks")
        check_equal(client.ask(b"DBSIZE"), 20_000, "the other keys")


def scenario_deleted_values_free_a_disk_with_little_room(lab):
    """the space of deleted values returns although the disk has less room than they take"""
    disk = lab.tmpfs("disk", 900)
    node = lab.node("a", data=disk / "a")
    large = [b"large:%d" % i for i in range(200)]
    with speaks(node) as client:
        for key in large:
            client.ask(b"SET", key, os.urandom(1 << 20))
        client.ask(b"BGREWRITEAOF")
        eventually(lambda: b"aof_rewrite_in_progress:0" in client.ask(b"INFO", b"persistence"), "the rewrite ends")
        for batch in range(4):  # a level above the last one, which the usual compactions leave alone
            client.ask(b"MSET", *(word for i in range(500) for word in (b"small:%d:%d" % (batch, i), b"v")))
            node.digest()
        with open(disk / "other", "wb") as other:
            os.posix_fallocate(other.fileno(), 0, shutil.disk_usage(disk).free - (150 << 20))
        check_equal(client.ask(b"DEL", *large[20:]), 180, "deleted keys")
        node.digest()
        eventually(lambda: state_mib(node) < 30, "the state shrinks")
