#!/usr/bin/env python3
"""How long do clients for Sentinel wait for a new master?

The master of three nodes gets a fault while a client writes. The times run from the fault until another node names the new master,
and until it sends +switch-master. Faults of the disk need root.
"""

import argparse
import contextlib
import statistics
import time
from typing import Any

from redis_tools import ask, port_of

from harness import Lab, freeze  # redis_tools has added its folder to the path
from resp_client import Connection
from unfit_nodes import full_disk, hung_disk, prepare_for_disk_faults

FAULTS = "kill", "freeze", "full disk", "hung disk"


def master_at(node: Any) -> str:
    return ask(node, "SENTINEL GET-MASTER-ADDR-BY-NAME starling").split()[-1]


def measure(fault: str) -> tuple[float, float]:
    with Lab() as lab, contextlib.ExitStack() as stack:
        a = prepare_for_disk_faults(lab, "a").start() if "disk" in fault else lab.node("a")
        b, _ = (lab.node(name, join=[a]) for name in "bc")
        events = stack.enter_context(contextlib.closing(Connection(b.doors["resp"], 2)))
        events.ask(b"SUBSCRIBE", b"+switch-master")
        if master_at(b) != port_of(a):
            raise SystemExit("the first node is not the master")
        stack.callback(a.kill)
        start = time.monotonic()
        if "disk" in fault:
            stack.enter_context(full_disk(a) if fault == "full disk" else hung_disk(a))
        elif fault == "kill":
            a.kill()
        else:
            freeze(a.process)
        while master_at(b) == port_of(a) and time.monotonic() < start + 30:
            ask(b, "INCR n")
            time.sleep(0.01)
        named = time.monotonic()
        events.read()
        announced = time.monotonic()
    return named - start, announced - start


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--faults", nargs="+", choices=FAULTS, default=FAULTS)
    parser.add_argument("--runs", type=int, choices=range(1, 100), default=3, metavar="N")
    options = parser.parse_args()
    print("| Fault | New master named, s | Announced, s |\n|---|---|---|")
    for fault in options.faults:
        named, announced = map(statistics.median, zip(*(measure(fault) for _ in range(options.runs))))
        print(f"| {fault} | {named:.1f} | {announced:.1f} |", flush=True)


if __name__ == "__main__":
    main()
