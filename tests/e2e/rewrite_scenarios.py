"""BGREWRITEAOF compacts and compresses the data of a node."""

import os
import random
import shutil
import time

from harness import check, check_contains, check_equal, eventually
from resp_scenarios import speaks

KEYS = 3000  # fewer than the deletes that begin a compaction
MIB = 1 << 20


def value(i):
    return random.Random(i).randbytes(2000).hex().encode()


def fill(node):
    with speaks(node) as client:
        for first in range(0, KEYS, 100):
            client.ask(b"MSET", *(word for i in range(first, first + 100) for word in (b"%d" % i, value(i))))
    return node.digest()  # writes a checkpoint


def persistence(node):
    with speaks(node) as client:
        return dict(line.split(":") for line in client.ask(b"INFO", b"persistence").decode().split() if ":" in line)


def await_end(node):
    eventually(lambda: persistence(node)["aof_rewrite_in_progress"] == "0", "the rewrite ends")
    info = persistence(node)
    return info["aof_last_bgrewrite_status"], int(info["aof_rewrites"]), int(info["aof_rewrites_consecutive_failures"])


def rewrite(node):
    with speaks(node) as client:
        client.ask(b"BGREWRITEAOF")
    return await_end(node)


def scenario_rewrite_frees_the_disk(lab):
    """BGREWRITEAOF compresses the state and drops all earlier deletes, also those that came during another rewrite"""
    a = lab.node("a")
    check_equal(persistence(a)["aof_last_rewrite_time_sec"], "-1", "the time before the first rewrite")
    check_equal(rewrite(a), ("ok", 1, 0), "the rewrite of an empty node")
    digest = fill(a)
    before = a.table_bytes()
    check_equal(rewrite(a), ("ok", 2, 0), "the rewrite")
    eventually(lambda: a.table_bytes() < 0.6 * before, "hexadecimal digits take half of their bytes")
    check_equal(a.digest(), digest, "the digest")
    check_contains(a.log(), "BGREWRITEAOF has ended", "the log")
    with speaks(a) as client:
        client.ask(b"BGREWRITEAOF")
        client.ask(b"DEL", *(b"%d" % i for i in range(100, KEYS)))
        client.ask(b"BGREWRITEAOF")
    check_equal(await_end(a), ("ok", 4, 0), "two rewrites in a row")
    eventually(lambda: a.table_bytes() < 0.03 * before, "the deleted values have left the disk")
    a.restart()
    with speaks(a) as client:
        check_equal(client.ask(b"MGET", b"99", b"100"), [value(99), None], "a key that stays, and a deleted one")


def scenario_rewrite_is_interrupted(lab):
    """a stop or a kill -9 in a rewrite loses nothing"""
    a = lab.node("a")
    digest = fill(a)
    for end in (a.stop, a.kill) * 2:
        tables = set((a.data / "state").glob("*.sst"))
        with speaks(a) as client:
            client.ask(b"BGREWRITEAOF")
        eventually(lambda: any(t.name > max(tables).name for t in (a.data / "state").glob("*.sst")), "a new table", step=0.001)
        end()
        a.start()
        check_equal(a.digest(), digest, f"the digest after a {end.__name__}")


def scenario_rewrite_without_room(lab):
    """a rewrite on a nearly full disk fails with a reason, and works once there is room"""
    disk = lab.tmpfs("small", 96)
    a = lab.node("a", data=disk / "data")
    fill(a)
    eventually(lambda: a.metrics()["starling_log_bytes"] == 0, "the log is empty")
    with open(disk / "other", "wb") as other:
        # The node may still delete log segments, and reads the free space only ten times a second.
        while (excess := shutil.disk_usage(disk).free - 20 * MIB) > 0:
            os.posix_fallocate(other.fileno(), os.fstat(other.fileno()).st_size, excess)
            time.sleep(0.5)
    check_equal(rewrite(a), ("err", 1, 1), "the rewrite without room")
    check_contains(a.log(), "the disk is too full; free space and try again", "the log")
    (disk / "other").unlink()
    check_equal(rewrite(a), ("ok", 2, 0), "the rewrite with room")
    check(a.kvctl("set", "k", "v").returncode == 0, "the node takes writes")
