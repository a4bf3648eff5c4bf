"""A new member copies the files of a large state."""

import random

from harness import check, check_contains, check_equal, eventually
from power_cuts import Resp

KEYS = 4000


def node_with_large_state(lab):
    """40 MB, of which the log has nothing any more."""
    node = lab.node("a")
    values = random.Random(1)
    with Resp(node) as client:
        for first in range(0, KEYS, 100):
            client.ask_all([(b"SET", b"key %d" % i, values.randbytes(10_000)) for i in range(first, first + 100)])
        client.ask_all([(b"SADD", b"fruit", b"apple"), (b"EXPIRE", b"fruit", b"3600"), (b"INCR", b"visits"),
                        (b"XADD", b"events", b"*", b"a", b"1")])
    node.digest()
    eventually(lambda: not list((node.data / "log").glob("*.segment")), "an idle node deletes its empty log")
    return node


def scenario_new_member_copies_files(lab):
    """a new member copies the files of a large state, keeps them after a kill, and passes them on"""
    a = node_with_large_state(lab)
    a.kill()
    a.start()
    b = lab.node("b", join=[a])
    eventually(lambda: "its files were copied" in b.log(), "the new member reports a copy of files")
    check_contains((b.data / "FORMAT").read_text(), "format 4", "the format of a directory with copied key rows")
    b.ok("incr", "visits")
    b.kill()
    b.start()
    a.wait_converged()
    b.ok("verify")
    digest = a.digest()
    a.stop()
    c = lab.node("c", join=[b])
    eventually(lambda: "its files were copied" in c.log(), "the third member reports a copy of files")
    check_equal(c.ok("get", "visits"), "2", "a counter that two nodes have raised")
    check_equal(c.digest(), digest, "the digest of a copy of a copy")


def scenario_damaged_files_do_not_spread(lab):
    """a new member refuses files with a changed bit, and their source learns of its damage"""
    a = node_with_large_state(lab)
    table = max((a.data / "state").glob("*.sst"), key=lambda file: file.stat().st_size)
    with table.open("r+b") as file:
        file.seek(100_000)
        byte = file.read(1)[0]
        file.seek(100_000)
        file.write(bytes([byte ^ 1]))
    b = lab.prepare("b", join=[a])
    b.launch()
    eventually(lambda: "checksum mismatch" in b.log(), "the new member finds the damage")
    eventually(lambda: "stored data is corrupt" in "; ".join(a.status()["reasons"]), "the source finds it in its rows")
    check(not b.is_ready(), "a member with a damaged copy is ready")
