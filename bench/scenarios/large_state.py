#!/usr/bin/env python3
"""How do state transfers and flushes affect a node whose state is much larger than its memory?

Three quarters of the keys are strings with a deadline, and the others small hashes. A client writes up to 5,000 values a second to the
node. Such an event lasts until two more checkpoints have ended.
"""

import argparse
import concurrent.futures
import itertools
import pathlib
import socket
import sys
import time
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab, Node  # noqa: E402
from redis_tools import ask, heal, load, port_of  # noqa: E402

FLAGS = ["--memory", "128MiB", "--log-budget", "16MiB"]
STRING = f"SET key:# {'x' * 60} EX 100000"
SET = b"*3\r\n$3\r\nSET\r\n$10\r\nnew:%06d\r\n$300\r\n" + b"x" * 300 + b"\r\n"
BATCH = 50
UNTIL_CHECKPOINT = 8  # seconds after a load


def longest_write(node: Node, is_done: Callable[[], bool]) -> float:
    numbers = itertools.cycle(range(300_000))
    longest = 0.0
    with socket.create_connection(("127.0.0.1", int(port_of(node)))) as connection, connection.makefile("rb") as replies:
        while not is_done():
            begin = time.monotonic()
            connection.sendall(b"".join(SET % next(numbers) for _ in range(BATCH)))
            for _ in range(BATCH):
                if (reply := replies.readline()) != b"+OK\r\n":
                    sys.exit(f"{node.name} answered a SET with {reply!r}")
            longest = max(longest, time.monotonic() - begin)
            time.sleep(0.01)
    return longest


def await_checkpoint(node: Node) -> None:
    """Until a checkpoint has ended that began after this call."""
    second_next = node.metrics()["starling_checkpoints_total"] + 2
    while node.metrics()["starling_checkpoints_total"] < second_next:
        time.sleep(0.2)


def measure(title: str, node: Node, event: Callable[[], object], writes: bool = True) -> None:
    def run() -> None:
        event()
        if writes:
            await_checkpoint(node)

    pathlib.Path(f"/proc/{node.process.pid}/clear_refs").write_text("5")  # resets the peak of its memory
    begin = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        result = pool.submit(run)
        longest = f"{longest_write(node, result.done):.1f}" if writes else ""
        result.result()
    print(f"| {title} | {time.monotonic() - begin:.0f} | {node.peak_memory_mib():.0f} | {longest} |", flush=True)


def catch_up(title: str, a: Node, b: Node, keys: int, joins: bool) -> None:
    b.ok("partition")
    load(a, keys, STRING)
    time.sleep(UNTIL_CHECKPOINT)
    measure(title, b, lambda: heal(a, b))
    if ("rows were different" in b.log()) != joins:
        print("the node has caught up in the other way; ignore that row", file=sys.stderr)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=4_000_000)
    parser.add_argument("--kvd-flag", action="append", default=[], help="one more flag of the nodes, such as --kvd-flag=--io-threads=1")
    options = parser.parse_args()
    keys, flags = options.keys, FLAGS + options.kvd_flag
    print("| Event | Its time, s | Most memory, MiB | Longest write, s |\n|---|---|---|---|")
    with Lab() as lab:
        a = lab.node("a", *flags)
        load(a, keys * 3 // 4, STRING)
        load(a, keys // 4, "HSET hash:# a 1 b 2")
        time.sleep(UNTIL_CHECKPOINT)
        b = lab.prepare("b", *flags, join=[a])
        b.launch()
        measure("a new member copies the state", b, lambda: b.await_ready_line(3600), writes=False)
        catch_up(f"it gets {keys // 10:,} keys from the log", a, b, keys // 10, joins=False)
        catch_up(f"it joins a state with {keys // 4:,} more", a, b, keys // 4, joins=True)
        a.kill()
        ask(b, "-n 1 SET key 1")
        measure("`FLUSHDB` of another database, with one key", b, lambda: ask(b, "-n 1 FLUSHDB"))
        measure("`FLUSHALL`", b, lambda: ask(b, "FLUSHALL"))


if __name__ == "__main__":
    main()
