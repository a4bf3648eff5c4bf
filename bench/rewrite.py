#!/usr/bin/env python3
"""How much time and room does BGREWRITEAOF need, and how much CPU does a read from the disk need afterwards?

Each kvd gets a copy of the same data: strings of 240 digits, far more than its memory.
"""

import argparse
import pathlib
import shutil
import time

from redis_tools import ask, cpu_us, load

from harness import BIN, Lab, Node  # redis_tools has added its folder to the path

FLAGS = ("--memory", "256MiB")


def state_mb(node: Node) -> int:
    return int(node.table_bytes()) // 10**6


def cpu_us_when_quiet(node: Node) -> float:
    while True:
        before = cpu_us(node.process.pid)
        time.sleep(2)
        if cpu_us(node.process.pid) - before < 100_000:
            return before


def cpu_us_per_get(node: Node, keys: int) -> float:
    """The restart empties the caches of the node, but not that of the kernel."""
    commands = 96_000
    node.restart()
    before = cpu_us_when_quiet(node)
    load(node, commands, "GET key:#", 16, keys)
    return (cpu_us(node.process.pid) - before) / commands


def measure(node: Node, keys: int) -> str:
    get_us = cpu_us_per_get(node, keys)
    before = most = state_mb(node)
    begin = time.monotonic()
    ask(node, "BGREWRITEAOF")
    while "aof_rewrite_in_progress:1" in ask(node, "INFO persistence"):
        most = max(most, state_mb(node))
        time.sleep(0.1)
    seconds = time.monotonic() - begin
    if "aof_last_bgrewrite_status:ok" not in ask(node, "INFO persistence"):
        raise SystemExit(f"the rewrite has failed\n{node.log_tail()}")
    later_get_us = cpu_us_per_get(node, keys)
    return f"| {seconds:.0f} | {before} | {most} | {state_mb(node)} | {get_us:.0f} | {later_get_us:.0f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("programs", nargs="*", type=pathlib.Path, default=[BIN / "kvd"], metavar="KVD", help="one row for each")
    parser.add_argument("--keys", type=int, default=7_000_000, help="so many random writes; two thirds of the keys differ")
    options = parser.parse_args()
    print("| Time, s | State before, MB | most | after | CPU of a `GET` before, µs | after |\n|---|---|---|---|---|---|")
    with Lab() as lab:
        first = lab.node("a", *FLAGS)
        load(first, options.keys, "SET key:# " + "#" * 20, 64, options.keys)
        ask(first, "BGSAVE")
        cpu_us_when_quiet(first)
        first.stop()
        for program in options.programs:
            node = lab.prepare("a", *FLAGS, data=shutil.copytree(first.data, lab.path / "copy"))
            node.program = program.absolute()
            print(measure(node.start(), options.keys), flush=True)
            node.stop()
            shutil.rmtree(node.data)


if __name__ == "__main__":
    main()
