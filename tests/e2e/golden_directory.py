#!/usr/bin/env python3
"""Writes tests/golden/directory_NAME.tar.xz: a data directory of the programs in $STARLING_BIN, and its export.

Every later version must open it and read the same (format_scenarios.py). Run it once for each release:

  tests/e2e/golden_directory.py 0.3.0

From 0.3.0 on it also writes a directory of format 3, and cursors_NAME.tar.xz: a hub and an edge with cursors of the feed and the mirror.
"""

import sys
import tarfile

import power_cuts  # its first lines make the modules of support/ known
import harness
from feeds import Service
from harness import ROOT, eventually
from shards import ask

GOLDEN = ROOT / "tests" / "golden"
COMMANDS = """SET text "some words"
SET number 40
INCRBY number 2
INCRBYFLOAT float 0.25
SET later x PXAT 4000000000000
HSET hash field value count 1
HINCRBY hash count 2
SADD set a b c
SREM set b
ZADD zset 1.5 one -2 two
ZINCRBY zset 1 one
RPUSH list a b c
LPUSH list first
PFADD visitors a b c
SET gone x
DEL gone"""
OF_FORMAT_2 = """
XADD stream 1-1 field one
XADD stream 2-1 field two
XGROUP CREATE stream group 0
XREADGROUP GROUP group reader COUNT 1 STREAMS stream >
HSET fields kept x expiring y
HPEXPIREAT fields 4000000000000 FIELDS 1 expiring"""
OF_FORMAT_4 = """
JSON.SET document $ {"n":1,"list":[1.5,"two"]}
JSON.NUMINCRBY document $.n 2
CRDT.RWADD revocable a b
CRDT.RWREM revocable a
CRDT.DWENABLE switch
SETBIT bits 9 1"""
RETENTION = "--feed-retention", "3650d"
MIRROR = "--down", "catalog:", "--up", "shop:", "--interval", "20ms"


def write(lab, version, disk_format):
    """Creates a node with a peer, a checkpoint, and records after it. Kills the node, so that its last segment keeps its full length."""
    a = lab.prepare("a", "--checkpoint-age", "1000")
    a.start()
    if disk_format == 3:
        a.stop()
        (a.data / "FORMAT").write_text("starling data directory\nformat 1\n")
        a.start()
    b = lab.node("b", join=[a])
    commands = COMMANDS + (OF_FORMAT_2 if disk_format >= 2 else "") + (OF_FORMAT_4 if disk_format >= 4 else "")
    fill(a, b"0", commands)
    fill(b, b"1", commands)
    if disk_format >= 3:
        a.ok("strong", "add", "--prefix", "lock:", "--voters", "a", "--wait")
        b.ok("incr", "lock:id")
    if disk_format >= 4:
        a.ok("shard", "init", "s1")
    for node in (a, b):
        node.ok("batch", "-", stdin="flag flag on\nmv register one\n")
    eventually(lambda: a.export() == b.export(), "both nodes have the same data")  # 0.1.0 lacks `wait converged --all`
    eventually(lambda: a.metrics().get("starling_checkpoints_total", 0) >= 1, "a checkpoint")
    a.stop()
    a.flags = ()
    a.start()
    b.kill()
    a.ok("set", "behind the checkpoint", "yes")
    if disk_format >= 3:
        a.ok("incr", "lock:id")
    (lab.path / "export.ndjson").write_text(a.ok("export"))
    a.kill()
    save(f"directory_{version}", {"data": a.data, "export.ndjson": lab.path / "export.ndjson"})


def write_cursors(lab, version):
    """Each side has a write that the cursors have passed, and one behind them."""
    hub, edge = lab.node("hub", *RETENTION), lab.node("edge", *RETENTION)
    hub.ok("set", "catalog:old", "copied")
    edge.ok("set", "shop:old", "copied")
    with Service(lab, "-n", edge.doors["client"], "mirror", "--hub", hub.doors["client"], *MIRROR):
        eventually(lambda: len(ask(edge, "KEYS", "*")) == 4 and ask(hub, "GET", "shop:old"), "the mirror has copied both keys")
    (lab.path / "cursor").write_bytes(ask(hub, "CRDT.CHANGES", "NOW")[0])
    hub.ok("set", "catalog:new", "missed")
    edge.ok("set", "shop:new", "missed")
    hub.stop()
    edge.stop()
    save(f"cursors_{version}", {"hub": hub.data, "edge": edge.data, "cursor": lab.path / "cursor"})


def fill(node, db, commands):
    with power_cuts.Resp(node) as client:
        client.ask(b"SELECT", db)
        for line in commands.splitlines():
            client.ask(*(word.strip('"').encode() for word in line.replace("some words", "some-words").split()))


def of_the_format(entry):
    """Leaves out files that later versions need not have."""
    return None if entry.name.split("/")[-1] in ("LOG", "LOCK", "ballast") or ".old." in entry.name else entry


def save(name, paths):
    target = GOLDEN / f"{name}.tar.xz"
    with tarfile.open(target, "w:xz") as archive:
        for name_in_archive, path in paths.items():
            archive.add(path, name_in_archive, filter=of_the_format)
    print(f"{target.relative_to(ROOT)}: {target.stat().st_size} bytes")


def main():
    version = sys.argv[1]
    disk_format = {"0.1.0": 1, "0.2.0": 2}.get(version, 4)
    with harness.Lab() as lab:
        write(lab, version, disk_format)
    if disk_format >= 4:
        with harness.Lab() as lab:
            write(lab, f"{version}_format_3", 3)
        with harness.Lab() as lab:
            write_cursors(lab, version)


if __name__ == "__main__":
    main()
