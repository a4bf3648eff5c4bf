#!/usr/bin/env python3
"""How fast are reads and writes of a node whose data is larger than its memory?

usage: cold_keys.py [KEYS] [MEMORY]    writes so many random keys (4,000,000 strings of 100 bytes, and a quarter as many
                                       hashes; two thirds of them differ) to a node with --memory MEMORY (64MiB)
"""

import pathlib
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab, Node  # noqa: E402
from redis_tools import cpu_us, load_command  # noqa: E402

VALUE = "x" * 100


def measure(node: Node, what: str, commands: int, pipeline: int, keys: int, *command: str) -> None:
    """Random keys, over 50 connections."""
    before = cpu_us(node.process.pid)
    begun = time.monotonic()
    words = load_command(node, commands, " ".join(command), pipeline, keys, clients=50)
    lines = subprocess.run(words, check=True, capture_output=True, text=True).stdout.splitlines()
    seconds = time.monotonic() - begun
    *_, p50, _p95, p99, _most = lines[-1].replace('"', "").split(",")
    cpu = (cpu_us(node.process.pid) - before) / commands
    print(f"{what:32} -P {pipeline:<3} {commands / seconds:9,.0f} a second  {cpu:6.1f} us of CPU  p50 {p50} ms  p99 {p99} ms", flush=True)


def main(keys: str = "4000000", memory: str = "64MiB") -> None:
    count = int(keys)
    with Lab() as lab:
        node = lab.node("a", "--memory", memory)
        measure(node, "SET, into an empty node", count, 64, count, "SET", "k__rand_int__", VALUE)
        measure(node, "HSET of a quarter as many", count // 4, 64, count // 4, "HSET", "h__rand_int__", "field", VALUE)
        time.sleep(5)  # checkpoint and compaction
        for pipeline, commands in ((1, min(count, 100_000)), (16, min(count, 300_000))):
            measure(node, "GET", commands, pipeline, count, "GET", "k__rand_int__")
            measure(node, "HGET", commands, pipeline, count // 4, "HGET", "h__rand_int__", "field")
            measure(node, "SET", commands, pipeline, count, "SET", "k__rand_int__", VALUE)
            measure(node, "INCR of a new key", commands, pipeline, 10**9, "INCR", f"n{pipeline}-__rand_int__")


if __name__ == "__main__":
    if {"-h", "--help"} & set(sys.argv):
        print(__doc__)
    else:
        main(*sys.argv[1:])
