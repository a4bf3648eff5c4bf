#!/usr/bin/env python3
"""Writes docs/images/web-page.png: the web page of a real cluster under load, while one of its three nodes is partitioned.

It takes five minutes, and needs Chromium and redis-benchmark. Run it after a change of the page's look.
"""

import pathlib
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "support"))

from browser import Browser, in_own_network  # noqa: E402
from harness import ROOT, Lab, need_program  # noqa: E402


def send_load(node, rounds):
    """Bursts of writes and reads, so that the charts have something to show."""
    host, port = node.doors["resp"].rsplit(":", 1)
    for _ in range(rounds):
        subprocess.run(["redis-benchmark", "-h", host, "-p", port, "-t", "set,get", "-r", "100000", "-n", "2000", "-c", "4"],
                       check=True, capture_output=True)
        time.sleep(1)


@in_own_network
def take_picture(lab):
    need_program("redis-benchmark", "redis-tools")
    berlin, _, oslo = lab.cluster("berlin", "paris", "oslo")
    berlin.ok("strong", "add", "--prefix", "lock:", "--voters", "berlin,paris,oslo", "--wait")
    send_load(berlin, 230)  # the charts show five minutes
    oslo.ok("partition")
    send_load(berlin, 10)
    with Browser() as browser:
        browser.open(f"http://{berlin.doors['http']}/")
        browser.shows("#state", "does not reach oslo")
        time.sleep(2)  # the charts are drawn after the state
        browser.save_screenshot(ROOT / "docs/images/web-page.png", last="#history")


if __name__ == "__main__":
    with Lab() as own_lab:
        take_picture(own_lab)
