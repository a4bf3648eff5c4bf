#!/usr/bin/env python3
"""What do the change feed and an edge cost?

Latency: from the write of a key until a blocked reader has the change, at the same node and at another one.
Idle readers: the CPU of a node under steady writes, without and with readers whose prefixes do not change.
Edge: sensors write at a steady rate, once to an edge with a mirror and once to a full member. A relay counts the bytes of the link.
Changed field: the bytes on the link for one HSET of 100 bytes in a large hash, alone and with 99 others.
Lag: from a write at a hub that takes 2 MB/s of other writes until the edge has it, with round trips of 600 ms.
"""

import argparse
import contextlib
import pathlib
import re
import statistics
import sys
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from feeds import Service, addresses, run_all  # noqa: E402
from harness import Lab, Node, eventually  # noqa: E402
from redis_tools import cpu_us  # noqa: E402
from relay import SlowLink, distant_nodes, relay  # noqa: E402
from resp_client import Connection  # noqa: E402


def connect(node: Node) -> Connection:
    return Connection(node.doors["resp"], 2)


def measure_latency(count: int) -> None:
    with Lab() as lab:
        nodes = lab.cluster("a", "b", "c")
        writer = connect(nodes[0])
        for where, reader in ("the same node", connect(nodes[0])), ("another node", connect(nodes[1])):
            times = []
            nodes[0].wait_converged()
            cursor = reader.ask(b"CRDT.CHANGES", b"NOW")[0]
            for _ in range(count):
                reader.send([[b"CRDT.CHANGES", cursor, b"BLOCK", b"0"]])
                time.sleep(0.01)
                begun = time.perf_counter()
                writer.ask(b"SET", b"k", b"v")
                cursor = reader.read()[0]
                times.append((time.perf_counter() - begun) * 1000)
            print(f"latency at {where}: median {statistics.median(times):.2f} ms, p99 {sorted(times)[count * 99 // 100]:.2f} ms")


def write_steadily(node: Node, keys: list[bytes], per_second: int, seconds: float) -> float:
    """Writes all keys `per_second` times a second. Returns the longest time for them, in ms."""
    longest, begun = 0.0, time.monotonic()
    with contextlib.closing(connect(node)) as writer:
        for turn in range(int(seconds * per_second)):
            time.sleep(max(begun + turn / per_second - time.monotonic(), 0))
            sent = time.monotonic()
            writer.send([[b"SET", key, b"%.2f" % (20 + turn % 997 / 100)] for key in keys])
            for _ in keys:
                writer.read()
            longest = max(longest, time.monotonic() - sent)
    return longest * 1000


def cpu_beside_readers(readers: int, seconds: float) -> float:
    with Lab() as lab:
        node = lab.node("a")
        waiting = [connect(node) for _ in range(readers)]
        for number, reader in enumerate(waiting):
            cursor = reader.ask(b"CRDT.CHANGES", b"NOW")[0]
            reader.send([[b"CRDT.CHANGES", cursor, b"PREFIX", b"shop%d:" % number, b"BLOCK", b"0"]])
        before = cpu_us(node.process.pid)
        write_steadily(node, [b"session:%d" % number for number in range(10)], 1000, seconds)
        return float(cpu_us(node.process.pid) - before)


def peak_mib(pid: int) -> float:
    return int(re.findall(r"VmHWM:\s+(\d+) kB", pathlib.Path(f"/proc/{pid}/status").read_text())[0]) / 1024


def measure_edge(seconds: float) -> None:
    sensors = [b"shop17:sensor:%d" % number for number in range(100)]
    link = SlowLink(0.02)
    with Lab() as lab, distant_nodes(lab, ["hub", "member"], link) as nodes:
        for node in nodes:
            node.start()
        before = link.bytes
        write_steadily(nodes[1], sensors, 10, seconds)
        of_member = (link.bytes - before) / seconds
    with Lab() as lab:
        hub, edge = lab.node("hub"), lab.node("edge", "--memory", "32M")
        with relay(addresses(hub), link.pass_on) as address, Service(lab, "-n", addresses(edge), "mirror", "--hub", address,
                                                                     "--down", "catalog:", "--up", "shop17:") as mirror:  # fmt: skip
            mirror.await_note("all keys are compared", 2)
            before = link.bytes
            longest = write_steadily(edge, sensors, 10, seconds)
            of_edge = (link.bytes - before) / seconds
            link.seconds = 3600
            longest = max(longest, write_steadily(edge, sensors, 10, seconds))
            print(f"bytes a second: member {of_member:,.0f}, edge {of_edge:,.0f}, {100 - 100 * of_edge / of_member:.0f} % fewer")
            print(f"longest time for the 100 writes at the edge, also with a silent link: {longest:.1f} ms")
            print(f"peak memory: edge {peak_mib(edge.process.pid):.0f} MiB, mirror {peak_mib(mirror.process.pid):.0f} MiB")


def measure_changed_field(direction: str) -> None:
    link, value = SlowLink(0), "v" * 100
    with Lab() as lab:
        hub, edge = lab.node("hub"), lab.node("edge")
        owner, copy = (edge, hub) if direction == "--up" else (hub, edge)
        run_all(owner, *(("HSET", "shop:h", number, value) for number in range(5000)))
        with relay(addresses(hub), link.pass_on) as address, Service(lab, "-n", addresses(edge), "mirror", "--hub", address,
                                                                     direction, "shop:") as mirror:  # fmt: skip
            mirror.await_note("all keys are compared")
            for fields in 1, 100:
                costs = []
                for turn in range(5):
                    time.sleep(1.5)
                    before, changed = link.bytes, f"{fields}-{turn}".ljust(100)
                    run_all(owner, *(("HSET", "shop:h", number, changed) for number in range(fields)))
                    eventually(lambda: run_all(copy, ("HGET", "shop:h", fields - 1)) == [changed.encode()], "the field arrives")
                    time.sleep(1.2)
                    costs.append((link.bytes - before) / fields)
                print(f"bytes for each of {fields} changed fields of 100 bytes, {direction}: {statistics.median(costs):,.0f}")


def measure_lag(count: int) -> None:
    round_trip, is_over, lags = 0.6, threading.Event(), []
    with Lab() as lab:
        hub, edge = lab.node("hub"), lab.node("edge")

        def write_other_keys() -> None:
            while not is_over.wait(0.05 - time.monotonic() % 0.05):
                run_all(hub, ("SET", "other", "v" * 100_000))

        link = SlowLink(round_trip / 2)
        with relay(addresses(hub), link.pass_on) as address, Service(lab, "-n", addresses(edge), "mirror", "--hub", address,
                                                                     "--down", "catalog:") as mirror:  # fmt: skip
            mirror.await_note("all keys are compared")
            threading.Thread(target=write_other_keys, daemon=True).start()
            for number in range(count):
                time.sleep(number % 5 * 0.3)
                run_all(hub, f"SET catalog:{number} 1")
                begun = time.monotonic()
                eventually(lambda: run_all(edge, f"EXISTS catalog:{number}") == [1], "the key arrives", step=0.01)
                lags.append((time.monotonic() - begun) / round_trip)
            is_over.set()
    print(f"lag beside a busy hub, in round trips: median {statistics.median(lags):.1f}, max {max(lags):.1f}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seconds", type=float, default=15, help="of each run (default: %(default)s)")
    parser.add_argument("--readers", type=int, default=500, help="idle ones (default: %(default)s)")
    parser.add_argument("--pairs", type=int, default=3, help="of runs without and with them (default: %(default)s)")
    options = parser.parse_args()
    measure_latency(int(options.seconds * 20))
    ratios = [cpu_beside_readers(options.readers, options.seconds) / cpu_beside_readers(0, options.seconds) for _ in range(options.pairs)]
    print(f"CPU at 10,000 writes/s with {options.readers} idle readers: {', '.join(f'{one:.2f}' for one in ratios)} times")
    measure_edge(options.seconds)
    if options.seconds >= 5:  # these have fixed waits
        measure_changed_field("--up")
        measure_changed_field("--down")
    measure_lag(max(int(options.seconds * 2), 1))


if __name__ == "__main__":
    main()
