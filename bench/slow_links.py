#!/usr/bin/env python3
"""How long does a new member take to copy the state over a slow link, and how many bytes cross it?"""

import argparse
import contextlib
import os
import pathlib
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[1]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab, check_equal, eventually  # noqa: E402
from relay import SlowLink, distant_nodes  # noqa: E402
from resp_client import Connection  # noqa: E402

SHORT_LOG = ("--log-budget", "64K", "--checkpoint-age", "200")  # so that the new member needs the state


def run(delay_ms: float, kb_per_second: int, payload: int, value_bytes: int) -> str:
    link = SlowLink(delay_ms / 1000, kb_per_second * 1000)
    with Lab() as lab, distant_nodes(lab, "ab", link, SHORT_LOG) as (old, new):
        with contextlib.closing(Connection(old.start().doors["resp"], 2)) as connection:
            for key in range(payload // value_bytes):
                connection.ask(b"SET", b"%d" % key, os.urandom(value_bytes))
        eventually(lambda: old.metrics()["starling_log_bytes"] < 64 << 10, "the log is truncated")
        begun = time.monotonic()
        new.launch()
        eventually(lambda: new.is_live() and new.is_ready(), "the new member is ready", seconds=3600)
        seconds, sent = time.monotonic() - begun, link.bytes
        check_equal(new.metrics()["starling_state_syncs_total"], 1, "state transfers")
        check_equal(new.digest(), old.digest(), "the digest of the new member")
    least_seconds = payload / link.bytes_per_second
    return f"| {delay_ms:g} | {kb_per_second:,} | {seconds:.1f} | {seconds / least_seconds:.2f} | {sent / payload:.2f} |"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--delays", nargs="+", type=float, default=[150], help="ms, one way")
    parser.add_argument("--rates", nargs="+", type=int, default=[128, 1000], help="KB a second")
    parser.add_argument("--megabytes", type=int, default=10, help="of values")
    parser.add_argument("--value-bytes", type=int, default=1000)
    options = parser.parse_args()
    print("| One-way delay, ms | KB a second | Ready after, s | / time of the values alone | Bytes sent / values |\n|---|---|---|---|---|")
    for delay_ms in options.delays:
        for rate in options.rates:
            print(run(delay_ms, rate, options.megabytes * 1_000_000, options.value_bytes), flush=True)


if __name__ == "__main__":
    main()
