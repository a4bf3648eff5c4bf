#!/usr/bin/env python3
"""How much CPU does a SCAN over all keys need, compared with Redis?

kvd restarts after the load, so its memtable has none of the keys.
"""

import argparse
import socket
import statistics
import subprocess

from redis_tools import cpu_us, port_of

from harness import Lab  # redis_tools has added its folder to the path
from servers import Redis


def fill(port: str, keys: int) -> None:
    commands = b"".join(b"SET key:%012d %064d\r\n" % (i, i) for i in range(keys))
    subprocess.run(["redis-cli", "-p", port, "--pipe"], input=commands, check=True, stdout=subprocess.DEVNULL)


def cpu_us_per_key(pid: int, port: str, count: int) -> float:
    before = cpu_us(pid)
    keys = cursor = 0
    with socket.create_connection(("127.0.0.1", int(port))) as server, server.makefile("rb") as replies:
        while True:
            words = (b"SCAN %d COUNT %d" % (cursor, count)).split()
            server.sendall(b"*4\r\n" + b"".join(b"$%d\r\n%s\r\n" % (len(word), word) for word in words))
            head = [replies.readline() for _ in range(4)]
            cursor, size = int(head[2]), int(head[3][1:])
            replies.read(size * len(b"$16\r\nkey:000000000000\r\n"))
            keys += size
            if cursor == 0:
                return (cpu_us(pid) - before) / keys


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--pairs", type=int, default=3)
    options = parser.parse_args()
    if min(options.keys, options.pairs) < 1:
        parser.error("--keys and --pairs must be at least 1")
    with Lab() as lab:
        node = lab.node("a")
        fill(port_of(node), options.keys)
        node.restart("--no-preload")
        with Redis() as redis:
            pid, port = redis.process.pid, redis.address.rsplit(":", 1)[1]
            fill(port, options.keys)
            print("| `COUNT` | kvd, µs a key | Redis, µs a key | Ratio |\n|---|---|---|---|")
            for count in (10, 100, 1000):
                pairs = [(cpu_us_per_key(node.process.pid, port_of(node), count), cpu_us_per_key(pid, port, count))
                         for _ in range(options.pairs)]
                ours, theirs = map(statistics.median, zip(*pairs))
                print(f"| {count} | {ours:.2f} | {theirs:.2f} | {statistics.median(b / a for a, b in pairs):.2f} |", flush=True)


if __name__ == "__main__":
    main()
