#!/usr/bin/env python3
"""How much CPU does one build of kvd need for a command, compared with another build?

Both run on the first core, and get the same commands in turn from the second one. Each run ends with a checkpoint, whose time counts.
"""

import argparse
import os
import pathlib
import statistics
import subprocess
from typing import NamedTuple

from redis_tools import cpu_us_after_checkpoint, load, load_command

from harness import Lab, Node  # redis_tools has added its folder to the path


class Workload(NamedTuple):
    command: str  # `#` is a random number below `keys`
    preload: str = ""
    keys: int = 0  # 0: --keys
    pipeline: int = 16
    cost: int = 1  # a run has so many times fewer commands


VALUE = "x" * 64
WORKLOADS = {
    "SET": Workload(f"SET key:# {VALUE}"),
    "SET-P1": Workload(f"SET key:# {VALUE}", pipeline=1, cost=8),
    "GET": Workload("GET key:#", f"SET key:# {VALUE}"),
    "GET-P1": Workload("GET key:#", f"SET key:# {VALUE}", pipeline=1, cost=8),
    "INCR": Workload("INCR key:#"),
    "SADD": Workload("SADD key member:#"),
    "EVAL": Workload("EVAL return(redis.call('GET',KEYS[1])) 1 key:#", f"SET key:# {VALUE}", cost=2),
    "HSET": Workload(f"HSET key field:# {VALUE}"),
    "LPUSH": Workload(f"LPUSH key {VALUE}", cost=2),
    "LRANGE": Workload("LRANGE key 0 99", f"LPUSH key {VALUE}", keys=1000, cost=10),
    "XADD": Workload(f"XADD key * field {VALUE}", cost=2),
    # `kvbench train` has none of these commands.
    "GETSET": Workload(f"GETSET key:# {VALUE}"),
    "ZINCRBY": Workload("ZINCRBY key 1 member:#", cost=2),
    "GEOADD": Workload("GEOADD key 13.# 52.# place:#", cost=2),
    "SINTER": Workload("SINTER key key", "SADD key member:#", keys=100, cost=20),
    "SORT": Workload("SORT key", "LPUSH key #", keys=100, cost=20),
    "SCAN": Workload("SCAN 0 COUNT 100", f"SET key:# {VALUE}", cost=100),
}


def cpu_us_per_command(node: Node, workload: Workload, commands: int) -> float:
    before = cpu_us_after_checkpoint(node)
    count = -(-commands // workload.cost // workload.pipeline) * workload.pipeline
    command = load_command(node, count, workload.command, workload.pipeline, workload.keys, clients=50)
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return (cpu_us_after_checkpoint(node) - before) / count


def compare(name: str, options: argparse.Namespace, core: int) -> str:
    workload = WORKLOADS[name]._replace(keys=WORKLOADS[name].keys or options.keys)
    with Lab() as lab:
        nodes = [lab.prepare(role, "--memory", "4GiB") for role in ("old", "new")]
        own_cores = os.sched_getaffinity(0)
        for node, program in zip(nodes, (options.old, options.new)):
            node.program = program.absolute()
            os.sched_setaffinity(0, {core})  # the node inherits it
            node.start()
            os.sched_setaffinity(0, own_cores)
            if workload.preload:
                load(node, 2 * workload.keys, workload.preload, 50, workload.keys)
        times: list[list[float]] = [[], []]
        for pair in range(options.pairs):
            for side in (pair % 2, 1 - pair % 2):
                times[side].append(cpu_us_per_command(nodes[side], workload, options.commands))
    ratios = [new / old for old, new in zip(*times)]
    old_us, new_us = (statistics.median(side) for side in times)
    return f"| {name} | {old_us:.2f} | {new_us:.2f} | {statistics.median(ratios):.2f} | {min(ratios):.2f}-{max(ratios):.2f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", type=pathlib.Path, help="a kvd")
    parser.add_argument("new", type=pathlib.Path, help="another kvd")
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=list(WORKLOADS))
    parser.add_argument("--commands", type=int, default=240_000, help="of a run")
    parser.add_argument("--keys", type=int, default=100_000, help="or elements")
    parser.add_argument("--pairs", type=int, default=5)
    options = parser.parse_args()
    if min(options.commands, options.keys, options.pairs) < 1:
        parser.error("--commands, --keys and --pairs must be at least 1")
    for program in (options.old, options.new):
        if not program.is_file() or not os.access(program, os.X_OK):
            parser.error(f"{program} is no program; `./dev build` and `./dev optimize` each make a kvd")
    cores = sorted(os.sched_getaffinity(0))
    os.sched_setaffinity(0, cores[1:2] or cores)
    print("| | old, µs | new, µs | ratio | least-most |\n|---|---|---|---|---|")
    for name in options.workloads:
        print(compare(name, options, cores[0]), flush=True)


if __name__ == "__main__":
    main()
