#!/usr/bin/env python3
"""For how long does a node answer nobody while something large happens?

A client sends PING once a millisecond. The figures are the time of the event, and the longest wait for a reply.
"""

import argparse
import concurrent.futures
import contextlib
import pathlib
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab, Node  # noqa: E402
from redis_tools import ask, heal, load, load_command  # noqa: E402
from resp_client import Connection  # noqa: E402
from shim import Shim  # noqa: E402

Figures = tuple[float, float]  # seconds of the event, and of the longest wait
MEMORY = ["--memory", "1GiB"]
VALUE = "x" * 64
UNTIL_CHECKPOINT = 6  # seconds after a load


@contextlib.contextmanager
def steady_load(node: Node, command: str, keys: int = 1) -> Iterator[None]:
    with subprocess.Popen(load_command(node, 10**9, command, 1, keys), stdout=subprocess.DEVNULL) as process:
        try:
            time.sleep(1)
            yield
        finally:
            process.kill()


def watch(node: Node, event: Callable[[], object]) -> Figures:
    connection = Connection(node.doors["resp"], 2)
    begin, longest = time.monotonic(), 0.0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        result = pool.submit(event)
        while not result.done():
            before = time.monotonic()
            connection.ask(b"PING")
            longest = max(longest, time.monotonic() - before)
            time.sleep(0.001)
        result.result()
    connection.close()
    return time.monotonic() - begin, longest


def push(lab: Lab, restarts: bool = False) -> Figures:
    """a peer gets 150,000 single writes from the log"""
    a, b = lab.cluster("a", "b", flags=MEMORY)
    b.ok("partition")
    load(a, 150_000, "INCR key:#", pipeline=1)
    time.sleep(UNTIL_CHECKPOINT)
    return watch(a.restart() if restarts else a, lambda: heal(a, b))


def pull(lab: Lab) -> Figures:
    """the same after a restart, so that the peer pulls them"""
    return push(lab, restarts=True)


def state(lab: Lab) -> Figures:
    """the node has a million keys, and takes over a state with 200,000 more"""
    a, b = lab.cluster("a", "b", flags=[*MEMORY, "--log-budget", "1MiB"])
    for _ in range(100):
        load(a, 10_000, f"SET key:# {VALUE}")
    a.wait_converged(300)
    b.ok("partition")
    load(a, 200_000, f"SET key:# {VALUE}")
    time.sleep(2 * UNTIL_CHECKPOINT)
    return watch(b, lambda: heal(a, b))


def delete(lab: Lab) -> Figures:
    """a peer deletes a set of a million, while the node writes other keys"""
    a, b = lab.cluster("a", "b", flags=MEMORY)
    load(a, 1_000_000, "SADD set #")
    a.wait_converged(300)
    b.ok("partition")
    ask(b, "SET other 1")
    ask(a, "DEL set")
    return watch(b, lambda: heal(a, b))


def trim(lab: Lab, on_peer: bool = False) -> Figures:
    """`XTRIM` of 200,000 entries that are on disk, and `XLEN`"""
    a, b = lab.cluster("a", "b", flags=MEMORY)
    load(a, 200_000, f"XADD stream * job {VALUE}")
    a.wait_converged(300)
    time.sleep(UNTIL_CHECKPOINT)
    node = b if on_peer else a

    def trim_and_count() -> None:
        ask(a, "XTRIM stream MAXLEN 10")
        heal(a, b)
        ask(node, "XLEN stream")

    return watch(node, trim_and_count)


def trim_of_peer(lab: Lab) -> Figures:
    """the same, but a peer trims"""
    return trim(lab, on_peer=True)


def restart_with(lab: Lab, command: str) -> tuple[Node, Node]:
    """Two nodes with a large key. The second one has it only on disk."""
    a, b = lab.cluster("a", "b", flags=MEMORY)
    load(a, 700_000, command, keys=700_000)
    a.wait_converged(300)
    ask(b, "SAVE")
    b.restart()
    a.wait_converged(300)
    return a, b


def index(lab: Lab) -> Figures:
    """the first `BZPOPMIN` of 440,000 members after a restart"""
    _, b = restart_with(lab, "ZADD jobs # #")
    return watch(b, lambda: ask(b, "BZPOPMIN jobs 0"))


def increments(lab: Lab) -> Figures:
    """20 `HLEN`s of 440,000 fields after a restart, while a peer increments them"""
    command = "HINCRBY views # 1"
    a, b = restart_with(lab, command)
    with steady_load(a, command, keys=700_000):
        return watch(b, lambda: [ask(b, "HLEN views") for _ in range(20)])


def flush(lab: Lab) -> Figures:
    """`FLUSHALL` of a million strings and 300,000 hashes"""
    node = lab.node("a", *MEMORY)
    load(node, 1_000_000, f"SET key:# {VALUE}")
    load(node, 300_000, "HSET hash:# a 1 b 2")
    time.sleep(2 * UNTIL_CHECKPOINT)
    return watch(node, lambda: ask(node, "FLUSHALL"))


def slow_disk(lab: Lab) -> Figures:
    """checkpoints beside cold reads, on a disk whose syncs take 200 ms"""
    node = lab.prepare("a", "--memory", "64MiB")
    shim = Shim(node)
    load(node.start(), 1_000_000, f"SET key:# {VALUE}", keys=1_000_000)
    time.sleep(UNTIL_CHECKPOINT)
    shim.delay_syncs(0.2)
    with steady_load(node, "GET key:#", keys=1_000_000):
        return watch(node, lambda: load(node, 400_000, f"SET new:# {VALUE}", pipeline=4))


def main() -> None:
    functions: list[Callable[[Lab], Figures]] = [push, pull, state, delete, trim, trim_of_peer, index, increments, flush, slow_disk]
    events = {function.__name__: function for function in functions}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--events", nargs="+", choices=events, default=list(events))
    names = parser.parse_args().events
    print("| Event | Its time, s | Longest wait, ms |\n|---|---|---|")
    for name in names:
        with Lab() as lab:
            seconds, longest = events[name](lab)
        print(f"| {events[name].__doc__} | {seconds:.1f} | {longest * 1000:,.0f} |", flush=True)


if __name__ == "__main__":
    main()
