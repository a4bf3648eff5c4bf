#!/usr/bin/env python3
"""How long does a backup take beside a copy of the same bytes, and what do other clients notice?

usage: backup.py [KEYS] [VALUE_BYTES] [RUNS]
       a node with so many strings (1,000,000 of 100 bytes); medians of seven pairs
"""

import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Callable

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import BIN, Lab, Node  # noqa: E402
from large_collections import stolen  # noqa: E402
from resp_client import Connection  # noqa: E402


def fill(node: Node, keys: int, value_bytes: int) -> None:
    """Half of each value is random, so that it compresses to a little more than half."""
    connection = Connection(node.doors["resp"], 2)
    for first in range(0, keys, 20_000):
        batches = []
        for start in range(first, min(first + 20_000, keys), 1000):
            words = [b"MSET"]
            for i in range(start, min(start + 1000, keys)):
                half = os.urandom(value_bytes // 4).hex().encode()
                words += [b"user:%010d" % i, half + b"x" * (value_bytes - len(half))]
            batches.append(words)
        connection.send(batches)
        for _ in batches:
            connection.read()
    connection.close()


def seconds_of(*words: object) -> float:
    os.sync()  # the disk has nothing left to do of the run before
    begun = time.monotonic()
    subprocess.run([str(word) for word in words], check=True, capture_output=True)
    return time.monotonic() - begun


def latencies(node: Node, goes_on: Callable[[], bool]) -> list[float]:
    """Of a client that reads or writes a key in turn, and sleeps for a millisecond. A load generator would need a core of its own."""
    connection = Connection(node.doors["resp"], 2)
    times: list[float] = []
    while goes_on() or len(times) < 2:
        key = b"other:%d" % (len(times) // 2 % 100)
        begun = time.monotonic()
        connection.ask(*([b"GET", key] if len(times) % 2 else [b"SET", key, b"x" * 100]))
        times.append(time.monotonic() - begun)
        time.sleep(0.001)
    connection.close()
    return times


def p99_us(times: list[float]) -> float:
    return statistics.quantiles(times, n=100)[-1] * 1e6


def p99_pair(node: Node, command: list[str], runs: int) -> tuple[float, float]:
    """Just before a run of the command, and during it. Each of several runs waits up to a minute for a quiet hypervisor."""
    os.sync()
    for _ in range(20 if runs > 1 else 1):
        end, stolen_before = time.monotonic() + 3, stolen()
        before = latencies(node, lambda: time.monotonic() < end)
        if stolen() - stolen_before < 0.015:
            break
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as running:
        during = latencies(node, lambda: running.poll() is None)
    if running.returncode != 0:
        sys.exit(f"{command} has failed")
    return p99_us(before), p99_us(during)


def measure(node: Node, folder: pathlib.Path, options: list[str], runs: int) -> None:
    state, target = node.data / "state", folder / "backups"
    backup = [str(BIN / "kvctl"), "-n", node.doors["client"], "backup", f"{target}/", *options]

    def anew() -> None:
        shutil.rmtree(target, ignore_errors=True)

    times, latency = [], []
    for _ in range(runs):
        anew()
        copy = seconds_of("sh", "-c", f"cp -r '{state}' '{target}' && sync -f '{target}'")
        anew()
        times.append((copy, seconds_of(*backup)))
    for _ in range(runs):
        anew()
        latency.append(p99_pair(node, backup, runs))
    state_mb, backup_mb = (sum(file.stat().st_size for file in place.iterdir()) / 1e6 for place in (state, target))
    print(f"{' '.join(['kvctl backup', *options])}: state of {state_mb:.0f} MB, backup of {backup_mb:.0f} MB")
    for name, pairs in (("seconds of cp and fsync, and of the backup", times), ("p99 of another client in µs, before and during", latency)):
        first, second = (statistics.median(values) for values in zip(*pairs))
        ratios = sorted(other / one for one, other in pairs)
        print(f"  {name}: {first:.1f} and {second:.1f}; ratio {statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})")
    print(f"  incremental, hardly a key changed: {seconds_of(*backup):.1f} s")
    print(f"  verify of one backup: {seconds_of(BIN / 'kvctl', 'backup', 'verify', min(target.glob('*.backup'))):.1f} s", flush=True)


def main(keys: str = "1000000", value_bytes: str = "100", runs: str = "7") -> None:
    with Lab() as lab:
        node = lab.node("a", "--memory", "1GiB")
        fill(node, int(keys), int(value_bytes))
        node.ok("backup", lab.path / "first.backup", timeout=600)  # waits for a checkpoint, and gives compactions time
        first = seconds_of(BIN / "kvctl", "-n", node.doors["client"], "backup", lab.path / "checked", "--files")
        shutil.rmtree(lab.path / "checked")
        print(f"the first backup of files after a start, with the check of the node: {first:.1f} s")
        measure(node, lab.path, ["--files"], int(runs))
        measure(node, lab.path, [], int(runs))


if __name__ == "__main__":
    if {"-h", "--help"} & set(sys.argv):
        print(__doc__)
    else:
        main(*sys.argv[1:])
