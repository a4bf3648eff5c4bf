#!/usr/bin/env python3
"""Runs a deployment with every feature on under random faults, and checks each acknowledged write.

Each round has one fault. After it, every node and mirror copy must have the writes of the round once, and none of the keys that an
earlier round has deleted. At the end, memory, disk and descriptors must have levelled off, and the last backup must restore.

`./dev torture soak` builds what it needs first.
"""

import argparse
import collections
import contextlib
import os
import pathlib
import random
import signal
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "support"))

from harness import HANG_TIMEOUT, Failed, Lab, check, check_equal, freeze  # noqa: E402
from resp_client import Closed  # noqa: E402
from soak_clients import CacheUser, HttpClient, LedgerWriter, Refused, RespClient  # noqa: E402
from soak_cluster import DOWN, MAX_DATA, RETENTION, STRONG, UP, ZONES, BackupTimer, Hub, Mirror, connect  # noqa: E402

MIB = 1 << 20
MAX_GROWTH = 1.25  # of a peak in the last third of the run over that in the second
SLACK = {"memory (MiB)": 8, "disk (MiB)": 64, "descriptors": 16}  # beyond that; a checkpoint or a connection comes and goes


class Soak:
    def __init__(self, lab, seed):
        self.lab, self.dice = lab, random.Random(seed)
        self.hub = Hub(lab)
        self.edge = lab.node("edge", "--memory", "32M", *RETENTION)
        self.backups = BackupTimer(lab, self.hub)
        self.writers = [writer for shard in self.hub.shards for writer in self.writers_of(shard)]
        self.workers = self.writers + [CacheUser(shard, self.dice.random()) for shard in self.hub.shards]
        self.survivors = [shard.nodes[0] for shard in self.hub.shards]  # never restarted, so that a leak shows
        self.audited, self.deleted = [], []  # (writer, ledger), of the last round and of the one before
        self.acknowledged = 0
        self.samples = collections.defaultdict(list)  # (process, resource) -> (time, amount)
        self.leaked = []

    def writers_of(self, shard):
        def writer(prefix, nodes=shard.nodes, **options):
            return LedgerWriter(f"{prefix}{shard.name}:", shard.slots, nodes, self.dice.random(), **options)

        return [writer("resp:"), writer("http:", client_class=HttpClient),
                writer(f"{STRONG}resp:", is_strong=True), writer(f"{STRONG}http:", is_strong=True, client_class=HttpClient),
                writer(DOWN, copies=[self.edge]), writer(UP, [self.edge], copies=shard.nodes)]  # fmt: skip

    def restartable(self):
        return self.dice.choice([node for node in [*self.hub.nodes, self.edge] if node not in self.survivors])

    def wait(self):
        time.sleep(self.dice.uniform(1, 10))

    def audit(self):
        closed = [(writer, writer.close_ledger()) for writer in self.writers]
        for worker in self.workers:
            worker.check_alive()
        for writer, ledger in closed:
            for node in writer.readers:
                retry_at(node, ledger.check_at)
            self.acknowledged += len(ledger.acknowledged)
        for writer, ledger in self.deleted:
            for node in writer.readers:
                retry_at(node, lambda client: check_equal(client.transaction(["EXISTS", *ledger.keys]), [0], f"{ledger.list}, deleted"))
        for writer, ledger in self.audited:
            retry_at(self.dice.choice(writer.nodes), lambda client: client.transaction(["DEL", *ledger.keys]))
        self.audited, self.deleted = closed, self.audited

    def sample(self, mirror):
        amounts = {("backups", "disk (MiB)"): disk_mib(self.backups.directory)}
        for node in [*self.hub.nodes, self.edge]:
            amounts[node.name, "disk (MiB)"] = disk_mib(node.data)
        for program in [*self.survivors, mirror]:
            check(program.process.poll() is None, f"{program.name} has ended")
            proc = pathlib.Path(f"/proc/{program.process.pid}")
            amounts[program.name, "memory (MiB)"] = int((proc / "statm").read_text().split()[1]) * os.sysconf("SC_PAGESIZE") // MIB
            amounts[program.name, "descriptors"] = len(os.listdir(proc / "fd"))
        for name, amount in amounts.items():
            self.samples[name].append((time.monotonic(), amount))

    def check_levels(self, start, end):
        print("\n| Process | Resource | Peak of the first third | Second | Last |\n|---|---|---|---|---|")
        growing = []
        for (name, resource), samples in sorted(self.samples.items()):
            peaks = [0, 0, 0]
            for at, amount in samples:
                third = min(2, int(3 * (at - start) / (end - start)))
                peaks[third] = max(peaks[third], amount)
            print(f"| {name} | {resource} | {' | '.join(map(str, peaks))} |")
            if peaks[2] > MAX_GROWTH * peaks[1] + SLACK[resource]:
                growing.append(f"{resource} of {name}")
        check_equal(growing, [], "resources that still grow")

    def check_bound(self):
        for node in self.survivors:
            with contextlib.closing(connect(node, "admin")) as connection:
                info = dict(line.split(":", 1) for line in connection.ask(b"INFO").decode().splitlines() if ":" in line)
            print(f"{node.name}: {int(info['data_bytes']) // MIB} MiB of data, {info['evicted_keys']} evicted keys")
            check(int(info["evicted_keys"]) > 0, f"{node.name} has evicted nothing: the run was too short")
            check(int(info["data_bytes"]) < 1.1 * MAX_DATA, f"the data of {node.name} exceeds the bound")

    def check_backups(self):
        codes = self.backups.exit_codes
        print(f"{codes.count(0)} of {len(codes)} scheduled backups succeeded")
        check(2 * codes.count(0) >= len(codes), f"the exit codes of the scheduled backups: {codes}")
        with contextlib.closing(RespClient(self.backups.restore_last(self.lab))) as client:
            for _, ledger in self.audited:
                ledger.check_at(client)


def retry_at(node, action):
    """Calls action(client) until it passes: the last writes may still be on their way to the node."""
    end = time.monotonic() + HANG_TIMEOUT
    while True:
        try:
            with contextlib.closing(RespClient(node)) as client:
                return action(client)
        except (Failed, Refused, Closed, OSError) as error:
            if time.monotonic() > end:
                raise Failed(f"at {node.name}, still after {HANG_TIMEOUT} s: {error}") from None
            time.sleep(0.3)


def disk_mib(directory):
    total = 0
    for folder, _, files in os.walk(directory):
        for file in files:
            with contextlib.suppress(FileNotFoundError):
                total += os.stat(f"{folder}/{file}").st_blocks * 512
    return total // MIB


def kill(soak):
    node = soak.restartable()
    node.kill()
    soak.wait()
    node.start()


def restart(soak):
    soak.restartable().restart()
    soak.wait()


def pause(soak):
    process = soak.dice.choice([*soak.hub.nodes, soak.edge]).process
    freeze(process)
    soak.wait()
    process.send_signal(signal.SIGCONT)


def partition_node(soak):
    node = soak.dice.choice(soak.hub.nodes)
    node.ok("partition")
    soak.wait()
    node.ok("heal")


def partition_zones(soak):
    east = [node for node in soak.hub.nodes if ZONES[node.name] == "east"]
    for node in east:
        node.ok("partition", *(name for name, zone in ZONES.items() if zone == "west"))
    soak.wait()
    for node in east:
        node.ok("heal")


def slow_disk(soak):
    shim = soak.hub.shims[soak.dice.choice(soak.hub.nodes)]
    shim.delay_syncs(6)
    soak.wait()
    shim.delay_syncs(0)


def move_leader(soak):
    node = soak.dice.choice(soak.hub.nodes)
    node.kvctl("strong", "lead", soak.dice.choice([node.name, "auto"]))  # refused while the node is behind
    soak.wait()


def plant_loss(soak):
    """One acknowledged write disappears from all members."""
    soak.wait()
    writer = soak.writers[0]
    retry_at(writer.nodes[0], lambda client: client.transaction(["LPOP", writer.ledger.list]))


def plant_leak(soak):
    """A node keeps more descriptors with each round."""
    soak.leaked += [connect(soak.survivors[0]) for _ in range(20)]
    soak.wait()


FAULTS = [kill, restart, pause, partition_node, partition_zones, slow_disk, move_leader]
PLANTS = {"loss": plant_loss, "leak": plant_leak}


def run(lab, seed, seconds, faults):
    soak = Soak(lab, seed)
    with Mirror(lab, soak.edge, soak.hub) as mirror:
        for thread in [*soak.workers, soak.backups]:
            thread.start()
        start = time.monotonic()
        while time.monotonic() - start < seconds:
            time.sleep(5)
            fault = soak.dice.choice(faults)
            print(f"{time.monotonic() - start:5.0f} s  {soak.acknowledged:9,} writes checked  {fault.__name__}", flush=True)
            fault(soak)
            soak.audit()
            soak.sample(mirror)
        end = time.monotonic()
        for thread in [*soak.workers, soak.backups]:
            thread.stop()
        soak.audit()
    print(f"{soak.acknowledged:,} acknowledged writes, none lost or doubled")
    soak.check_levels(start, end)
    soak.check_bound()
    soak.hub.wait_converged()
    soak.check_backups()


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=30, help="default: %(default)s; the data needs about 10 to reach its bound")
    parser.add_argument("--plant", choices=PLANTS, help="replace the faults by one that the run must fail on")
    parser.add_argument("--seed", type=int, default=random.SystemRandom().randrange(1 << 30))
    options = parser.parse_args()
    print(f"seed {options.seed}")
    with Lab() as lab:
        run(lab, options.seed, 60 * options.minutes, [PLANTS[options.plant]] if options.plant else FAULTS)
    print("1 passed, 0 failed")


if __name__ == "__main__":
    main()
