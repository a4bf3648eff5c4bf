#!/usr/bin/env python3
"""Does a write cost the same CPU with more shards, and does each node store only its share?

Each cluster gets the same keys: one connection to each shard, which take turns at a pipeline. The CPU time is that of all nodes, and
includes a checkpoint at the end. The disk is the state without the log.
"""

import argparse
import contextlib
import itertools
import pathlib
import random
import statistics
import sys
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "e2e"))

from redis_tools import cpu_us_after_checkpoint  # noqa: E402

from harness import Lab  # noqa: E402  redis_tools has added its folder to the path
from resp_client import encoded  # noqa: E402
from support.shards import ShardedCluster, equal_ranges, slot_of  # noqa: E402

VALUE_BYTES = 64
OK = b"+OK\r\n"

Pipeline = tuple[bytes, bytes]  # commands, and their replies


def pipelines(slots: range, options: argparse.Namespace) -> list[Pipeline]:
    keys = [key for number in range(options.keys) if slot_of(key := b"key:%012d" % number) in slots]
    commands = [encoded([b"SET", key, random.randbytes(VALUE_BYTES)]) for key in keys]
    parts = (commands[first : first + options.pipeline] for first in range(0, len(commands), options.pipeline))
    replicas = b"%d" % (options.members - 1)
    return [*((b"".join(part), OK * len(part)) for part in parts), (encoded([b"WAIT", replicas, b"0"]), b":%b\r\n" % replicas)]


def write(nodes: list[Any], loads: list[list[Pipeline]]) -> None:
    with contextlib.ExitStack() as stack:
        streams = [stack.enter_context(stack.enter_context(node.connect("resp")).makefile("rwb")) for node in nodes]
        for turn in itertools.zip_longest(*loads, fillvalue=(b"", b"")):
            for node, stream, (commands, expected) in zip(nodes, streams, turn):
                stream.write(commands)
                stream.flush()
                if (line := stream.readline() if expected else b"") != expected[: len(line)]:
                    sys.exit(f"{node.name} answered {line!r}")
                if stream.read(len(expected) - len(line)) != expected[len(line) :]:
                    sys.exit(f"{node.name} has refused a write")


def measure(loads: list[list[Pipeline]], options: argparse.Namespace) -> tuple[float, int]:
    """(µs of CPU for a write, bytes on the disk of the largest node)"""
    with Lab() as lab:
        cluster = ShardedCluster(lab, len(loads), options.members, flags=("--memory", "1GiB"))
        before = sum(map(cpu_us_after_checkpoint, cluster.nodes))
        write([shard.nodes[0] for shard in cluster.shards], loads)
        used = sum(map(cpu_us_after_checkpoint, cluster.nodes)) - before
        return used / options.keys, max(node.table_bytes() for node in cluster.nodes)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--shards", nargs="+", type=int, default=[1, 2, 4, 8], help="ratios are to the first number")
    parser.add_argument("--members", type=int, default=1, help="of each shard")
    parser.add_argument("--keys", type=int, default=1_000_000, help="of the whole cluster; each is written once")
    parser.add_argument("--pipeline", type=int, default=256, help="commands")
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    if min(*options.shards, options.members, options.keys, options.pipeline, options.rounds) < 1:
        parser.error("all numbers must be at least 1")
    loads = {count: [pipelines(slots, options) for slots in equal_ranges(count)] for count in options.shards}
    rounds = [{count: measure(load, options) for count, load in loads.items()} for _ in range(options.rounds)]

    print("| Shards | CPU for a write, µs | Ratio | Least-most | Disk of the largest node, MB | Ratio to its share |")
    print("|---|---|---|---|---|---|")
    first = options.shards[0]
    disk = {count: statistics.median(figures[count][1] for figures in rounds) for count in loads}
    for count in loads:
        cpu = statistics.median(figures[count][0] for figures in rounds)
        ratios = [figures[count][0] / figures[first][0] for figures in rounds]
        print(f"| {count} | {cpu:.2f} | {statistics.median(ratios):.2f} | {min(ratios):.2f}-{max(ratios):.2f} "
              f"| {disk[count] / 1e6:.1f} | {disk[count] * count / (disk[first] * first):.2f} |")


if __name__ == "__main__":
    main()
