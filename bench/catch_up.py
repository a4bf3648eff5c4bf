#!/usr/bin/env python3
"""How long does a node take to catch up after several others have written at the same time?

One member is stopped while the others take the same number of writes in all: first one of them, then all at once. Entries that were
written at the same time depend on each other in turn, so the node needs all origins to go on. It gets them by push, or by pull if the
writers have been restarted meanwhile.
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
from redis_tools import load_command  # noqa: E402
from resp_client import Connection  # noqa: E402

COMMAND = "SET key:# " + "x" * 200


def write_at_once(writers: list[Node], commands: int) -> None:
    """The last write of each node is the key `done:NAME`."""
    loads = [subprocess.Popen(load_command(node, commands // len(writers), COMMAND, 16, 50_000, clients=4), stdout=subprocess.DEVNULL)
             for node in writers]
    for node, load in zip(writers, loads):
        if load.wait() != 0:
            sys.exit(f"redis-benchmark has failed\n{node.log_tail()}")
        node.ok("set", f"done:{node.name}", "1")


def seconds_until_done(node: Node, writers: list[Node], patience: float) -> float:
    connection = Connection(node.doors["resp"], 2)
    marks = [f"done:{writer.name}".encode() for writer in writers]
    begun = time.monotonic()
    while connection.ask(b"EXISTS", *marks) != len(marks):
        if time.monotonic() > begun + patience:
            sys.exit(f"{node.name} has not caught up after {patience:g} s; --patience waits longer\n{node.log_tail()}")
        time.sleep(0.02)
    connection.close()
    return time.monotonic() - begun


def measure(writer_count: int, restarts: bool, options: argparse.Namespace) -> tuple[float, float]:
    """Returns the seconds, and the megabytes that the node has received."""
    with Lab() as lab:
        late, *others = lab.cluster(*(f"n{i}" for i in range(options.writers + 1)), flags=["--memory", options.memory])
        late.stop()
        writers = others[:writer_count]
        write_at_once(writers, options.commands)
        for node in others:
            seconds_until_done(node, writers, options.patience)
        for node in others if restarts else []:
            node.restart()
        late.start()
        seconds = seconds_until_done(late, writers, options.patience)
        return seconds, sum(late.metric_of(node.name, "push_received_bytes_total") for node in others) / 1e6


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--writers", type=int, default=4)
    parser.add_argument("--commands", type=int, default=400_000, help="of all writers together")
    parser.add_argument("--memory", default="1GiB")
    parser.add_argument("--pairs", type=int, default=3)
    parser.add_argument("--patience", type=float, default=60, help="the longest wait, in seconds")
    options = parser.parse_args()
    print(f"| | one writer, s | {options.writers} writers, s | ratio | one writer, MB | {options.writers} writers, MB |")
    print("|---|---|---|---|---|---|")
    for name, restarts in (("by push", False), ("by pull", True)):
        pairs = [(*measure(1, restarts, options), *measure(options.writers, restarts, options)) for _ in range(options.pairs)]
        one, one_mb, all_at_once, all_mb = (float(statistics.median(column)) for column in zip(*pairs))
        print(f"| {name} | {one:.1f} | {all_at_once:.1f} | {all_at_once / one:.2f} | {one_mb:.0f} | {all_mb:.0f} |", flush=True)


if __name__ == "__main__":
    main()
