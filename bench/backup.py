#!/usr/bin/env python3
"""How long does a backup take beside a copy of the same bytes, and what do other clients notice?

usage: backup.py [KEYS] [VALUE_BYTES]    a node with so many strings (1,000,000 of 100 bytes)
"""

import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import BIN, Lab, Node  # noqa: E402
from resp_client import Connection  # noqa: E402

RUNS = 3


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
    begun = time.monotonic()
    subprocess.run([str(word) for word in words], check=True, capture_output=True)
    return time.monotonic() - begun


def copied(source: pathlib.Path, target: pathlib.Path) -> float:
    """cp of all files of the state, and fsync."""
    seconds = seconds_of("sh", "-c", f"cp -r '{source}' '{target}' && sync -f '{target}'")
    shutil.rmtree(target)
    return seconds


def p99_us(node: Node, seconds: float) -> float:
    """Of a client that reads a key and sleeps for a millisecond. A load generator would need a core of its own."""
    connection = Connection(node.doors["resp"], 2)
    times: list[float] = []
    end = time.monotonic() + seconds
    while (begun := time.monotonic()) < end:
        connection.ask(b"GET", b"user:%010d" % (len(times) % 100))
        times.append(time.monotonic() - begun)
        time.sleep(0.001)
    connection.close()
    return statistics.quantiles(times, n=100)[-1] * 1e6


def main(keys: str = "1000000", value_bytes: str = "100") -> None:
    with Lab() as lab:
        node = lab.node("a", "--memory", "1GiB")
        fill(node, int(keys), int(value_bytes))
        target = lab.path / "backups"

        def backup(*more: str) -> float:
            return seconds_of(BIN / "kvctl", "-n", node.doors["client"], "backup", target, "--full", "--keep", 1, *more)

        backup()  # the first one waits for a checkpoint
        state = node.data / "state"
        size = sum(file.stat().st_size for file in state.iterdir())
        stored = sum(file.stat().st_size for file in target.iterdir())
        pairs = [(copied(state, lab.path / "copy"), backup()) for _ in range(RUNS)]
        copy, whole = (statistics.median(times) for times in zip(*pairs))
        print(f"{keys} keys, state of {size / 1e6:.0f} MB, backup of {stored / 1e6:.0f} MB")
        print(f"cp and fsync {copy:.2f} s, backup {whole:.2f} s: {whole / copy:.2f} times")
        print(f"incremental, nothing changed: {seconds_of(BIN / 'kvctl', '-n', node.doors['client'], 'backup', target):.2f} s")
        for more in ("", "--rate 32"):
            again = f"while :; do '{BIN}/kvctl' -n {node.doors['client']} backup '{target}' --full --keep 1 {more}; done"
            quiet, busy = [], []
            for _ in range(RUNS):
                quiet.append(p99_us(node, 5))
                running = subprocess.Popen(["sh", "-c", again], stdout=subprocess.DEVNULL, start_new_session=True)
                busy.append(p99_us(node, 5))
                os.killpg(running.pid, 15)  # the shell and its kvctl
                running.wait()
            print(f"p99 of others {statistics.median(quiet):.0f} µs, during a backup {more} {statistics.median(busy):.0f} µs")


if __name__ == "__main__":
    main(*sys.argv[1:])
