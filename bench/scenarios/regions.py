#!/usr/bin/env python3
"""What do three regions cost in traffic and latency, and how long does the loss of one stop strong keys?

Nine nodes run behind relays, with round trips of 70 ms (eu, us), 80 ms (us, ap) and 140 ms (eu, ap). Bytes include the headers that TLS,
TCP and IP would add. All nodes have written once; then eu1 writes sessions with a TTL. The traffic of idle links is subtracted.
"""

import argparse
import contextlib
import json
import pathlib
import random
import statistics
import sys
import threading
import time
from collections.abc import Callable
from typing import Any

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab, check  # noqa: E402
from resp_client import Connection, is_error  # noqa: E402
from three_regions import REGIONS, Regions  # noqa: E402

LOADS = [(100, 1), (1000, 1), (4000, 20)]  # sessions a second, and in one pipeline


def connect(node: Any) -> contextlib.closing[Any]:
    return contextlib.closing(Connection(node.doors["resp"], 2))


def ask(connection: Any, line: str) -> Any:
    reply = connection.ask(*line.encode().split())
    check(not is_error(reply), f"{line}: {reply}")
    return reply


def session() -> list[bytes]:
    expires = f"2027-01-05T{random.randrange(24):02}:{random.randrange(60):02}:11.{random.randrange(999)}Z"
    cookie = {"originalMaxAge": 86400000, "expires": expires, "httpOnly": True, "path": "/"}
    value = json.dumps({"cookie": cookie, "user": random.randrange(10**6), "csrf": random.randbytes(12).hex()})
    return [b"SET", b"sess:" + random.randbytes(16).hex().encode(), value.encode(), b"EX", b"86400"]


def cpu_seconds(node: Any) -> float:
    threads = pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/schedstat")
    return sum(int(thread.read_text().split()[0]) for thread in threads) / 1e9


def measure_traffic(regions: Any, seconds: float) -> dict[str, float]:
    writer = regions.nodes["eu1"]
    for node in regions.nodes.values():
        node.ok("incr", "started")
    time.sleep(min(seconds, 2))

    def usage() -> tuple[float, float, float]:
        return time.monotonic(), regions.bytes_between(), cpu_seconds(writer)

    def cost_of(work: Callable[[], object]) -> list[float]:
        before = usage()
        work()
        time.sleep(0.3)  # the last acknowledgements
        return [after - earlier for after, earlier in zip(usage(), before)]

    def write(rate: int, depth: int, pipelines: list[list[list[bytes]]]) -> None:
        with connect(writer) as connection:
            begun = time.monotonic()
            for number, pipeline in enumerate(pipelines):
                time.sleep(max(0, begun + number * depth / rate - time.monotonic()))
                connection.send(pipeline)
                check(not any(is_error(connection.read()) for _ in pipeline), "a write was refused")

    idle_seconds, idle_bytes, idle_cpu = cost_of(lambda: time.sleep(seconds))
    figures = {"idle links, KB a second": idle_bytes / idle_seconds / 1000}
    for rate, depth in LOADS:
        pipelines = [[session() for _ in range(depth)] for _ in range(max(1, round(rate * seconds / depth)))]
        took, sent, cpu = cost_of(lambda: write(rate, depth, pipelines))
        load = f"{rate:,} a second" + (f" in pipelines of {depth}" if depth > 1 else "")
        figures[f"bytes of a write, {load}"] = (sent - idle_bytes * took / idle_seconds) / len(pipelines) / depth
        figures[f"CPU µs of its node, {load}"] = (cpu - idle_cpu * took / idle_seconds) * 1e6 / len(pipelines) / depth
    return figures


def print_latencies(regions: Any, title: str, lines: list[str], calls: int) -> None:
    medians = []
    for region in REGIONS:
        with connect(regions.nodes[f"{region}1"]) as connection:
            times = []
            for _ in range(calls):
                begun = time.monotonic()
                for line in lines:
                    ask(connection, line)
                times.append(time.monotonic() - begun)
        medians.append(f"{statistics.median(times) * 1000:.0f}")
    print(f"| {title} | {' | '.join(medians)} |", flush=True)


def longest_call_ms(node: Any, event: Callable[[], object]) -> float:
    """Of one client that increments a strong key, from before the event until after it."""
    actor = threading.Timer(0.2, event)
    actor.start()
    longest, calls_after = 0.0, 0
    with connect(node) as connection:
        while calls_after < 3:
            calls_after += not actor.is_alive()
            begun = time.monotonic()
            while is_error(connection.ask(b"INCR", b"lock:id")):
                check(time.monotonic() < begun + 60, "strong keys do not return")
            longest = max(longest, time.monotonic() - begun)
    return longest * 1000


def print_strong_keys(regions: Any, calls: int) -> None:
    eu1 = regions.nodes["eu1"]
    print("\n| Median, ms | Client in eu | in us | in ap |\n|---|---|---|---|")
    print_latencies(regions, "ordinary write", ["INCR visits"], calls)
    print_latencies(regions, "the same with `WAIT 3`, which needs another region", ["INCR visits", "WAIT 3 0"], calls)
    eu1.ok("strong", "add", "--prefix", "lock:", "--voters", "eu1,us1,ap1", "--wait")
    for region in REGIONS:
        eu1.ok("strong", "lead", f"{region}1")
        print_latencies(regions, f"strong write, leader in {region}", ["INCR lock:id"], calls)
    print("\n| Event | Longest strong call in us, ms |\n|---|---|")
    us2 = regions.nodes["us2"]
    print(f"| handover from ap to eu | {longest_call_ms(us2, lambda: us2.ok('strong', 'lead', 'eu1')):.0f} |")
    print(f"| loss of eu, with the leader | {longest_call_ms(us2, lambda: [node.kill() for node in regions.of('eu')]):.0f} |")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=3, help="of each load")
    parser.add_argument("--calls", type=int, default=5, help="for each median")
    options = parser.parse_args()
    with Lab() as lab, Regions(lab) as regions:
        regions.start()
        plain = measure_traffic(regions, options.seconds)
    with Lab() as lab, Regions(lab, ["--compress-zones"]) as regions:
        regions.start()
        compressed = measure_traffic(regions, options.seconds)
        print("| Between regions | Plain | `--compress-zones` |\n|---|---|---|")
        for name in sorted(plain, key=lambda name: name.startswith("CPU")):
            print(f"| {name} | {plain[name]:,.0f} | {compressed[name]:,.0f} |")
        print_strong_keys(regions, options.calls)


if __name__ == "__main__":
    main()
