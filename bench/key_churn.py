#!/usr/bin/env python3
"""Does a node stay fast while new keys come and expire, as in a cache or a session store?

Each round writes new keys that live for a second, and waits until they are gone.
"""

import argparse
import pathlib
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab, eventually  # noqa: E402
from redis_tools import ask, load  # noqa: E402

KEYS_AT_A_TIME = 100_000


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--memory", default="128MiB")
    parser.add_argument("--rounds", "--millions", type=int, default=5)
    parser.add_argument("--keys", type=int, default=1_000_000, help="of a round")
    options = parser.parse_args()
    print("| Round | CPU for each key, µs | Waits for the disk |\n|---|---|---|")
    with Lab() as lab:
        node = lab.node("a", "--memory", options.memory)
        for number in range(1, options.rounds + 1):
            before = node.metrics()
            for written in range(0, options.keys, KEYS_AT_A_TIME):
                load(node, min(KEYS_AT_A_TIME, options.keys - written), "SET session:#:# value EX 1")
                eventually(lambda: ask(node, "DBSIZE") == "0", "the keys have expired", 600, 0.2)
            after = node.metrics()
            cpu, fetches = (after[name] - before[name] for name in ["process_cpu_seconds_total", "starling_disk_fetches_total"])
            print(f"| {number} | {cpu * 1e6 / options.keys:.1f} | {fetches:,.0f} |", flush=True)


if __name__ == "__main__":
    main()
