#!/usr/bin/env python3
"""How long do commands on large collections take if these are larger than memory, or if another node writes them?

usage: beyond_memory.py [ELEMENTS] [MEMORY] [SECONDS_PER_COMMAND]
       a hash, a sorted set, a set, a list and a stream of so many elements
       (1,000,000) in nodes with --memory MEMORY (256MiB)
"""

import functools
import pathlib
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterable

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab  # noqa: E402
from resp_client import Connection, is_error  # noqa: E402

VALUE = "x" * 40


def send_all(client: Connection, lines: Iterable[str]) -> None:
    """Sends a pipeline and passes over the replies."""
    commands = [[word.encode() for word in line.split(" ")] for line in lines]
    client.send(commands)
    for _ in commands:
        if is_error(reply := client.read()):
            raise SystemExit(reply[1].decode())


def milliseconds(client: Connection, line: str) -> float:
    begun = time.monotonic()
    send_all(client, [line])
    return (time.monotonic() - begun) * 1000


def fill(client: Connection, elements: int) -> None:
    for first in range(0, elements, 1000):
        numbers = range(first, min(first + 1000, elements))
        send_all(client, (f"HSET hash f{i} {VALUE}" for i in numbers))
        send_all(client, (f"ZADD scores {i * 7 % elements} m{i}" for i in numbers))
        send_all(client, (f"SADD set m{i}" for i in numbers))
        send_all(client, (f"RPUSH list {VALUE}" for i in numbers))
        send_all(client, (f"XADD stream {i + 1}-1 f {VALUE}" for i in numbers))


def measure_for(client: Connection, name: str, line: Callable[[], str], seconds: float) -> None:
    """The first time may read a whole collection, so it stands apart."""
    first = milliseconds(client, line())
    end = time.monotonic() + seconds
    times: list[float] = []
    while time.monotonic() < end or len(times) < 10:
        times.append(milliseconds(client, line()))
    percentiles = statistics.quantiles(times, n=100)
    print(f"{name:34} first {first:8.2f}   p50 {percentiles[49]:6.2f}   p99 {percentiles[98]:6.2f}   most {max(times):7.2f} ms", flush=True)


def main(elements: str = "1000000", memory: str = "256MiB", seconds: str = "2") -> None:
    measure = functools.partial(measure_for, seconds=float(seconds))
    count = int(elements)

    def some() -> int:
        return random.randrange(count)

    with Lab() as lab:
        node = lab.node("a", "--memory", memory)
        fill(Connection(node.doors["resp"], 2), count)
        other = lab.node("b", "--memory", memory, join=[node])
        node.restart()
        client = Connection(node.doors["resp"], 2)
        print(f"{count} elements each, --memory {memory}, after a restart")
        measure(client, "HGET", lambda: f"HGET hash f{some()}")
        measure(client, "HSET of a new field", lambda: f"HSET hash new{some()} {VALUE}")
        measure(client, "ZADD of a new member", lambda: f"ZADD scores {some()} new{some()}")
        measure(client, "SADD of a new element", lambda: f"SADD set new{some()}")
        measure(client, "LPUSH", lambda: f"LPUSH list {VALUE}")
        measure(client, "XADD", lambda: f"XADD stream * f {VALUE}")
        measure(client, "ZRANGE of the first ten", lambda: "ZRANGE scores 0 9")

        other.restart()
        reader = Connection(other.doors["resp"], 2)
        port = node.doors["resp"].rsplit(":", 1)[1]
        words = ["-n", "100000000", "-r", str(count), "-P", "16", "-c", "4", "-q", "HSET", "hash", "f__rand_int__", VALUE]
        load = subprocess.Popen(["redis-benchmark", "-p", port, *words], stdout=subprocess.DEVNULL)
        print("while the other node writes to the hash")
        measure(reader, "HLEN", lambda: "HLEN hash")
        measure(reader, "HGET", lambda: f"HGET hash f{some()}")
        load.kill()
        load.wait()


if __name__ == "__main__":
    main(*sys.argv[1:])
