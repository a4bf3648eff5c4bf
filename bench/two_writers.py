#!/usr/bin/env python3
"""Does a write cost more if another node takes writes at the same time?

Two nodes get the same number of commands: first in turns, and then, as new nodes, at the same time. The figures are the CPU time of
both nodes for each command, until their checkpoints have ended, and the peak memory of one node.
"""

import argparse
import pathlib
import statistics
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab, Node  # noqa: E402
from redis_tools import cpu_us, load_command  # noqa: E402
from resp_client import Connection  # noqa: E402

VALUE = "x" * 64
WORKLOADS = {  # `#` is a random number
    "SET": f"SET key:# {VALUE}",
    "SET-EX": f"SET key:# {VALUE} EX 1000",
    "INCR": "INCR key:#",
    "HSET-small": f"HSET key:# field {VALUE}",
    "HSET": f"HSET key field:# {VALUE}",
    "SADD": "SADD key member:#",
    "ZADD": "ZADD key # member:#",
    "ZINCRBY": "ZINCRBY key 1 member:#",
    "LPUSH": f"LPUSH key {VALUE}",
    "XADD": f"XADD key * field {VALUE}",
}


def start_load(node: Node, workload: str, options: argparse.Namespace) -> subprocess.Popen[bytes]:
    command = load_command(node, options.commands, WORKLOADS[workload], 16, options.keys, clients=8)
    return subprocess.Popen(command, stdout=subprocess.DEVNULL)


def await_load(node: Node, load: subprocess.Popen[bytes]) -> None:
    """Until the other node has all of it."""
    if load.wait() != 0:
        sys.exit(f"redis-benchmark has failed\n{node.log_tail()}")
    connection = Connection(node.doors["resp"], 2)
    connection.ask(b"INCR", b"loads")
    while connection.ask(b"WAIT", b"1", b"1000") != 1:
        pass
    connection.close()


def final_cpu_us(nodes: list[Node]) -> float:
    """A checkpoint begins three seconds after a load."""
    quiet_us = 20_000  # in half a second
    time.sleep(4)
    before = 0.0
    while (now := sum(cpu_us(node.process.pid) for node in nodes)) > before + quiet_us:
        before = now
        time.sleep(0.5)
    return now


def measure(workload: str, in_turns: bool, options: argparse.Namespace) -> tuple[float, float]:
    with Lab() as lab:
        nodes = lab.cluster("a", "b", flags=["--memory", options.memory])
        before = sum(cpu_us(node.process.pid) for node in nodes)
        for writers in [nodes[:1], nodes[1:]] if in_turns else [nodes]:
            for node, load in [(node, start_load(node, workload, options)) for node in writers]:
                await_load(node, load)
        return (final_cpu_us(nodes) - before) / (2 * options.commands), nodes[0].peak_memory_mib()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--workloads", nargs="+", choices=WORKLOADS, default=list(WORKLOADS))
    parser.add_argument("--commands", type=int, default=400_000, help="for each node")
    parser.add_argument("--keys", type=int, default=500_000, help="or fields, or members")
    parser.add_argument("--memory", default="1GiB")
    parser.add_argument("--pairs", type=int, default=3)
    options = parser.parse_args()
    print("| | in turns, µs | at the same time, µs | ratio | in turns, MiB | at the same time, MiB |\n|---|---|---|---|---|---|")
    for workload in options.workloads:
        pairs = [(*measure(workload, True, options), *measure(workload, False, options)) for _ in range(options.pairs)]
        turns_us, turns_mib, both_us, both_mib = (float(statistics.median(column)) for column in zip(*pairs))
        ratio = both_us / turns_us
        print(f"| `{workload}` | {turns_us:.1f} | {both_us:.1f} | {ratio:.2f} | {turns_mib:.0f} | {both_mib:.0f} |", flush=True)


if __name__ == "__main__":
    main()
