#!/usr/bin/env python3
"""How much CPU do commands on a long stream need, compared with Redis?

The rows follow the life of one stream: it is capped, a group takes all entries without XACK, and a trim drains it. The times include
all threads, and the checkpoints that fall into a run.
"""

import argparse
import itertools
import random
import socket
import time
from collections.abc import Iterable, Iterator

from redis_tools import cpu_us, port_of

from harness import Lab  # redis_tools has added its folder to the path
from resp_client import encoded
from servers import Redis

PIPELINE = 16


class Server:
    def __init__(self, pid: int, port: str) -> None:
        self.pid = pid
        self.socket = socket.create_connection(("127.0.0.1", int(port)))

    def run(self, lines: Iterable[str], seconds: float = float("inf")) -> float:
        """Sends lines until they or the time end, and returns the CPU time of one in µs. `;` separates the commands of a line."""
        rest, done = iter(lines), 0
        before, end = cpu_us(self.pid), time.monotonic() + seconds
        while time.monotonic() < end and (batch := list(itertools.islice(rest, PIPELINE))):
            self.socket.sendall(b"".join(encoded(command.encode().split()) for line in [*batch, "PING"] for command in line.split(";")))
            replies = bytearray(b"\n")
            while not replies.endswith(b"+PONG\r\n"):
                if not (more := self.socket.recv(1 << 20)):
                    raise SystemExit(f"the server has closed the connection at {batch[0]}")
                replies += more
            if (error := replies.find(b"\n-")) >= 0:
                raise SystemExit(f"{batch[0]} failed: {replies[error + 2:].splitlines()[0].decode()}")
            done += len(batch)
        return (cpu_us(self.pid) - before) / done


def measure(server: Server, size: int, seconds: float) -> Iterator[tuple[str, float]]:
    """Yields the name and the time of each row."""
    ids = itertools.count(1)

    def fill(options: str) -> float:
        return server.run(f"XADD s {options} {next(ids)}-1 job {i:032}" for i in range(size))

    def repeat(line: str) -> float:
        server.run([line])  # may build an index
        return server.run(itertools.repeat(line), seconds)

    def rest() -> None:
        server.run(["SAVE"])
        time.sleep(3)

    fill("")
    rest()
    for command in ("XRANGE s {} + COUNT 10", "XREVRANGE s {} - COUNT 10"):
        lines = (command.format(random.randrange(size)) for _ in itertools.count())
        yield f"`{command.split()[0]}` of ten, anywhere", server.run(lines, seconds)
    for cap in ("MAXLEN ~", "MAXLEN"):
        yield f"`XADD {cap}`", fill(f"{cap} {size}")
        rest()
    server.run(["XGROUP CREATE s g 0"])
    yield "`XREADGROUP` of one entry of the backlog", server.run(f"XREADGROUP GROUP g c{i % 4} COUNT 1 STREAMS s >" for i in range(size))
    rest()
    yield "`XPENDING`, all entries are pending", repeat("XPENDING s g")
    yield "`XINFO GROUPS`, the same", repeat("XINFO GROUPS s")
    yield "`XREADGROUP` of the history of a new consumer", repeat("XREADGROUP GROUP g new STREAMS s 0")
    server.run(["XTRIM s MAXLEN 0"])
    yield "`XADD` and `XDEL`, just after the drain", server.run((f"XADD s {i}-1 job x;XDEL s {i}-1" for i in ids), seconds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--entries", type=int, default=200_000)
    parser.add_argument("--seconds", type=float, default=1, help="of a row that does not visit all entries")
    options = parser.parse_args()
    if options.entries < 1 or options.seconds < 0.1:
        parser.error("--entries must be at least 1, and --seconds at least 0.1")
    with Lab() as lab:
        node = lab.node("a")
        with Redis("--appendonly", "yes") as redis:
            servers = Server(node.process.pid, port_of(node)), Server(redis.process.pid, redis.address.rsplit(":", 1)[1])
            print("| | kvd, µs | Redis, µs | Ratio |\n|---|---|---|---|")
            for (name, ours), (_, theirs) in zip(*(measure(server, options.entries, options.seconds) for server in servers)):
                print(f"| {name} | {ours:.1f} | {theirs:.1f} | {theirs / ours:.2f} |", flush=True)


if __name__ == "__main__":
    main()
