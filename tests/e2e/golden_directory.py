#!/usr/bin/env python3
"""Writes tests/golden/directory_NAME.tar.xz: a data directory of the programs in $STARLING_BIN, and its export.

Every later version must open it and read the same (format_scenarios.py). Run it once for each release:

  tests/e2e/golden_directory.py 0.2.0
"""

import sys
import tarfile
import tempfile

import power_cuts  # its first lines make the modules of support/ known
import harness
from harness import ROOT, eventually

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


def write(lab):
    """Creates a node with a peer, a checkpoint, and records after it. Kills the node, so that its last segment keeps its full length."""
    a = lab.prepare("a", "--checkpoint-age", "1000")
    a.start()
    b = lab.node("b", join=[a])
    fill(a, "mine")
    fill(b, "theirs")
    for node in (a, b):
        node.ok("batch", "-", stdin="flag flag on\nmv register one\n")
    eventually(lambda: a.export() == b.export(), "both nodes have the same data")  # 0.1.0 lacks `wait converged --all`
    eventually(lambda: a.metrics().get("starling_checkpoints_total", 0) >= 1, "a checkpoint")
    a.stop()
    a.flags = ()
    a.start()
    b.kill()
    a.ok("set", "behind the checkpoint", "yes")
    exported = a.ok("export")
    a.kill()
    return a.data, exported


def fill(node, prefix):
    with power_cuts.Resp(node) as client:
        client.ask(b"SELECT", b"0" if prefix == "mine" else b"1")
        for line in (COMMANDS if sys.argv[1] == "0.1.0" else COMMANDS + OF_FORMAT_2).splitlines():
            client.ask(*(word.strip('"').encode() for word in line.replace("some words", "some-words").split()))


def of_the_format(entry):
    """Leaves out files that later versions need not have."""
    return None if entry.name.split("/")[-1] in ("LOG", "LOCK", "ballast") or ".old." in entry.name else entry


def main():
    target = GOLDEN / f"directory_{sys.argv[1]}.tar.xz"
    with harness.Lab() as lab, tempfile.TemporaryDirectory() as folder:
        data, exported = write(lab)
        export = lab.path / "export.ndjson"
        export.write_text(exported)
        target.parent.mkdir(exist_ok=True)
        with tarfile.open(target, "w:xz") as archive:
            archive.add(data, "data", filter=of_the_format)
            archive.add(export, "export.ndjson")
        print(f"{target.relative_to(ROOT)}: {target.stat().st_size} bytes")


if __name__ == "__main__":
    main()
