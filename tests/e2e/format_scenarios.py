"""Data directories that earlier versions have written, and the move to format 4."""

import concurrent.futures
import contextlib
import random
import re
import shutil
import tarfile
import time

from feeds import Service
from golden_directory import GOLDEN, MIRROR, RETENTION
from harness import check, check_contains, check_equal, count_up, eventually
from redis_contents import Door
from rewrite_scenarios import rewrite
from shards import ask


def lines_of(export):
    return sorted(re.sub(r"\d{13}", "REMAINING_TTL", export).splitlines())


def disk_format(node):
    return int(re.search(r"format (\d+)", (node.data / "FORMAT").read_text())[1])


def cluster_of_format_1(lab, *names, flags=()):
    """The first node has no rows yet, so only its FORMAT differs from an older directory. The others follow it."""
    first = lab.node(names[0], *flags)
    first.stop()
    (first.data / "FORMAT").write_text("starling data directory\nformat 1\n")
    first.start()
    nodes = [first] + [lab.node(name, *flags, join=[first]) for name in names[1:]]
    eventually(lambda: all(count_up(node) == len(nodes) - 1 for node in nodes), "the members see each other")
    return nodes


def run_all(node, *commands):
    with contextlib.closing(Door(node.doors["resp"])) as client:
        return client.run(*commands)


def scenario_kill_during_format_upgrade(lab):
    """a cluster moves to format 4 through kill -9 during the command and the conversion of keys; a member that was down follows"""
    a, b, c = nodes = cluster_of_format_1(lab, "a", "b", "c", flags=("--checkpoint-bytes", "64K"))
    keys = [f"hash{i}" for i in range(600)]
    run_all(a, *(line for key in keys for line in (f"HSET {key} kept 1 removed 2", f"EXPIRE {key} 3600")))
    a.wait_converged()
    check_equal([disk_format(node) for node in nodes], [1, 1, 1], "the formats before the command")
    check_contains(a.ok("status"), "disk format 1", "the status")
    c.kill()
    for turn in range(4):
        with concurrent.futures.ThreadPoolExecutor() as pool:
            run_all(a, *(line for key in keys[turn::4] for line in (f"HDEL {key} removed", f"EXPIRE {key} 7200")))
            pool.submit(a.kvctl, "--timeout", "300ms", "raise-format")
            pool.submit(b.kvctl, "--timeout", "300ms", "status")  # begins checkpoints
            time.sleep(random.uniform(0, 0.03 * (turn + 1)))
            a.kill()
            b.kill()
        a.start()
        b.start()
    eventually(lambda: count_up(a) == 1, "a sees b")
    check_contains(a.ok("raise-format"), "still to follow: c", "the answer")
    c.start()
    eventually(lambda: count_up(a) == 2, "a sees c")
    a.wait_converged()
    for node in nodes:
        check_equal(node.status()["disk_format"], 4, f"the format of {node.name}")
        check_equal(set(run_all(node, *(f"HLEN {key}" for key in keys))), {1}, f"the sizes at {node.name}")
        check(min(run_all(node, *(f"TTL {key}" for key in keys))) > 3600, f"{node.name} has lost a renewal")
    a.ok("verify")


def unpacked(lab, archive):
    folder = lab.path / archive.name
    with tarfile.open(archive) as files:
        files.extraction_filter = getattr(tarfile, "data_filter", None)  # Python 3.11.2 of Debian 12 has no filters
        files.extractall(folder)
    return folder


def scenario_earlier_cursors(lab):
    """a reader of the feed and a mirror continue from the cursors of version 0.3.0"""
    folder = unpacked(lab, GOLDEN / "cursors_0.3.0.tar.xz")
    hub, edge = (lab.node(name, *RETENTION, data=folder / name) for name in ("hub", "edge"))
    changes = ask(hub, "CRDT.CHANGES", (folder / "cursor").read_bytes())[1]
    check_equal([change[:2] for change in changes], [[b"set", b"catalog:new"]], "the changes behind the cursor")
    # Without its cursors the mirror would refuse to start, because both sides have keys.
    with Service(lab, "-n", edge.doors["client"], "mirror", "--hub", hub.doors["client"], *MIRROR):
        eventually(lambda: ask(edge, "GET", "catalog:new") and ask(hub, "GET", "shop:new"), "the mirror copies the missed writes")


def scenario_earlier_directories(lab):
    """a data directory of every version since format 1 is opened, and everything in it is as it was"""
    archives = sorted(GOLDEN.glob("directory_*.tar.xz"))
    check(archives, f"there is none in {GOLDEN}")
    for archive in archives:
        folder = unpacked(lab, archive)
        expected = lines_of((folder / "export.ndjson").read_text())
        check(len(expected) > 10, f"{archive.name} holds too little to show anything")
        node = lab.prepare("a", data=folder / "data")
        node.start()
        check_equal(lines_of(node.ok("export")), expected, f"what {archive.name} holds")
        node.ok("forget", "--force", "b")
        node.ok("raise-format")
        check_equal(run_all(node, "SADD set d", "SREM set d", "HSET hash field value"), [1, 1, 0], "writes that convert keys")
        node.restart()
        check_equal(lines_of(node.ok("export")), expected, f"what {archive.name} holds in format 4")
        node.ok("verify")
        if any("lock:id" in line for line in expected):
            check_equal((len(node.status()["strong"]["rules"]), node.ok("incr", "lock:id")), (1, "3"), "the rule and a strong key")
        node.ok("set", "from now", "on")
        node.restart()
        check_equal(node.ok("get", "from now"), "on", "a new key in it")
        node.stop()
    return f"{len(archives)} directories"


def scenario_format_of_tables(lab):
    """checkpoints and compactions write tables of version 5, which every supported RocksDB reads"""
    node = lab.node("a")
    node.ok("set", "compacted", "value")
    rewrite(node)
    node.ok("set", "ingested", "value")
    node.digest()
    node.stop()
    versions = {int.from_bytes(table.read_bytes()[-12:-8], "little") for table in (node.data / "state").glob("*.sst")}
    check_equal(versions, {5}, "the versions in the footers")


def scenario_interrupted_replacement(lab):
    """a node that crashed between the renames that replace its state starts with the old state, or with the new one"""
    node = lab.node("a")
    state, replaced, old = node.data / "state", node.data / "state.replaced", lab.path / "old"
    for value, crash in (("old", lambda: state.rename(replaced)), ("new", lambda: old.rename(replaced))):
        node.ok("set", "key", value)
        node.digest()
        node.stop()
        if value == "old":
            shutil.copytree(state, old)
        expected = state.stat().st_ino
        crash()
        node.start()
        check_equal((node.ok("get", "key"), state.stat().st_ino, replaced.exists()), (value, expected, False), "value, folder and leftover")
