#!/usr/bin/env python3
"""How many jobs run twice if the consumers of one queue wait at three distant nodes?

Node a takes the jobs at a fixed rate, or has all of them before the consumers come (rate 0). Each node has two consumers.
"""

import argparse
import collections
import contextlib
import pathlib
import statistics
import sys
import threading
import time
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab, eventually  # noqa: E402
from relay import distant_cluster  # noqa: E402
from resp_client import Connection, is_nil  # noqa: E402

PUSH = {"list": "RPUSH jobs", "stream": "XADD jobs * job"}


def connect(node: Any) -> contextlib.closing[Any]:
    return contextlib.closing(Connection(node.doors["resp"], 2))


def ask(connection: Any, line: str) -> Any:
    return connection.ask(*line.encode().split())


def take(connection: Any, kind: str, consumer: str) -> int | None:
    """The number of the next job; None if none has come within a second."""
    if kind == "list":
        reply = ask(connection, "BLPOP jobs 1")
        return None if is_nil(reply) else int(reply[1])
    reply = ask(connection, f"XREADGROUP GROUP g {consumer} COUNT 1 BLOCK 1000 NOACK STREAMS jobs >")
    return None if is_nil(reply) else int(reply[0][1][0][1][1])


def run(kind: str, delay_ms: float, rate: int, work_ms: float, jobs: int) -> str:
    pushed: dict[int, float] = {}
    taken: dict[int, list[float]] = collections.defaultdict(list)

    def consume(node: Any, name: str) -> None:
        with connect(node) as connection:
            while (job := take(connection, kind, name)) is not None or len(taken) < jobs:
                if job is not None:
                    taken[job].append(time.monotonic())
                    time.sleep(work_ms / 1000)

    def produce(producer: Any) -> None:
        begun = time.monotonic()
        for job in range(jobs):
            time.sleep(max(0, begun + job / rate - time.monotonic()) if rate else 0)
            pushed[job] = time.monotonic()
            ask(producer, f"{PUSH[kind]} {job}")

    with Lab() as lab, distant_cluster(lab, "abc", delay_ms / 1000) as nodes, connect(nodes[0]) as producer:
        if kind == "stream":
            ask(producer, "XGROUP CREATE jobs g 0 MKSTREAM")
        if not rate:
            produce(producer)
        nodes[0].wait_converged()
        time.sleep(1)
        consumers = [threading.Thread(target=consume, args=(node, f"{node.name}{i}"), daemon=True) for node in nodes for i in (1, 2)]
        begun = time.monotonic()
        for consumer in consumers:
            consumer.start()
        if rate:
            produce(producer)
        eventually(lambda: len(taken) == jobs, "all jobs are taken", seconds=120)
        seconds = time.monotonic() - begun
        for consumer in consumers:
            consumer.join()
    twice = sum(len(times) > 1 for times in taken.values())
    waits = statistics.quantiles([(times[0] - pushed[job]) * 1000 for job, times in taken.items()], n=100)
    waited = f"{waits[49]:.0f} / {waits[98]:.0f}" if rate else ""
    return f"| {kind} | {delay_ms:g} | {rate or 'backlog'} | {100 * twice / jobs:.1f} | {jobs / seconds:.0f} | {waited} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--kinds", nargs="+", choices=list(PUSH), default=list(PUSH))
    parser.add_argument("--delays", nargs="+", type=float, default=[0, 40], help="ms, one way")
    parser.add_argument("--rates", nargs="+", type=int, default=[200, 0], help="jobs a second")
    parser.add_argument("--work", type=float, default=10, help="ms for one job")
    parser.add_argument("--jobs", type=int, default=2000)
    options = parser.parse_args()
    print("| Queue | Delay, ms | Jobs a second | Run twice, % | Done a second | Wait p50 / p99, ms |\n|---|---|---|---|---|---|")
    for kind in options.kinds:
        for delay_ms in options.delays:
            for rate in options.rates:
                print(run(kind, delay_ms, rate, options.work, options.jobs), flush=True)


if __name__ == "__main__":
    main()
