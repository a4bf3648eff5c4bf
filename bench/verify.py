#!/usr/bin/env python3
"""How long does `kvctl verify` take, with and without a client that writes without a pause?

Two nodes have the keys of large_state.py, and little memory.
"""

import argparse
import subprocess
import time

from large_state import FLAGS, STRING, UNTIL_CHECKPOINT
from redis_tools import load, load_command

from harness import Lab, Node  # redis_tools has added its folder to the path


def measure(title: str, node: Node, timeout: float) -> None:
    before = node.metrics()["starling_checkpoints_total"]
    begin = time.monotonic()
    try:
        node.ok("verify", timeout=timeout)
        seconds = f"{time.monotonic() - begin:.0f}"
    except subprocess.TimeoutExpired:
        seconds = f"more than {timeout:.0f}"
    print(f"| {title} | {seconds} | {node.metrics()['starling_checkpoints_total'] - before:.0f} |", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=1_000_000)
    parser.add_argument("--timeout", type=float, default=600, metavar="SECONDS")
    options = parser.parse_args()
    print("| Load | Time, s | Checkpoints |\n|---|---|---|")
    with Lab() as lab:
        a = lab.node("a", *FLAGS)
        load(a, options.keys * 3 // 4, STRING)
        load(a, options.keys // 4, "HSET hash:# a 1 b 2")
        time.sleep(UNTIL_CHECKPOINT)
        b = lab.prepare("b", *FLAGS, join=[a])
        b.launch()
        b.await_ready_line(options.timeout)
        measure("none", a, options.timeout)
        with subprocess.Popen(load_command(a, 10**9, "SET new:# value", 1, 100_000), stdout=subprocess.DEVNULL) as writer:
            try:
                time.sleep(3)
                measure("one client writes without a pause", a, options.timeout)
            finally:
                writer.terminate()


if __name__ == "__main__":
    main()
