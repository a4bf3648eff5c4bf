#!/usr/bin/env python3
"""How long after its push does an idle worker get a job of a strong queue, with one build of kvd and with another?

Each build runs three voters. The producer is at one follower, and the worker waits in BLPOP at the other one or at the leader. The
builds take turns job by job, so both meet the same load of the machine.
"""

import argparse
import pathlib
import statistics
import sys
import time
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests" / "e2e" / "support"))

from harness import Lab, Node, count_up, eventually  # noqa: E402
from resp_client import Connection  # noqa: E402

IDLE_SECONDS = 0.02


def start_voters(lab: Lab, kvd: pathlib.Path, suffix: str) -> list[Any]:
    """Returns a connection to each voter, that to the leader first."""
    nodes: list[Node] = []
    for name in "abc":
        node = lab.prepare(name + suffix, join=nodes[:1])
        node.program = kvd
        nodes.append(node.start())
    eventually(lambda: all(count_up(node) == 2 for node in nodes), "the nodes are connected")
    nodes[0].ok("strong", "add", "--prefix", "jobs", "--voters", ",".join(node.name for node in nodes), "--wait")
    leader = str(nodes[0].status()["strong"]["leader"])
    nodes.sort(key=lambda node: str(node.name) != leader)
    return [Connection(node.doors["resp"], 2) for node in nodes]


def pickup_ms(producer: Any, worker: Any) -> float:
    worker.send([(b"BLPOP", b"jobs", b"0")])
    time.sleep(IDLE_SECONDS)
    start = time.perf_counter()
    producer.send([(b"RPUSH", b"jobs", b"job")])
    if (reply := worker.read()) != [b"jobs", b"job"]:
        raise SystemExit(f"the worker got {reply}")
    took = time.perf_counter() - start
    producer.read()
    return took * 1000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("kvd", nargs=2, type=pathlib.Path)
    parser.add_argument("--jobs", type=int, default=300, help="for each build and place")
    options = parser.parse_args()
    with Lab() as lab:
        clusters = [start_voters(lab, kvd.resolve(), str(number)) for number, kvd in enumerate(options.kvd)]
        for place, index in ("the leader", 0), ("a follower", 2):
            pairs = [[pickup_ms(cluster[1], cluster[index]) for cluster in clusters] for _ in range(options.jobs)]
            for kvd, times in zip(options.kvd, zip(*pairs)):
                p90 = statistics.quantiles(times, n=10)[-1]
                print(f"worker at {place}, {kvd}: p50 {statistics.median(times):.2f} ms, p90 {p90:.2f} ms")


if __name__ == "__main__":
    main()
