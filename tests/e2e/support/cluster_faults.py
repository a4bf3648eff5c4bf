"""Faults of a cluster of three nodes while clients write to every node, and the checks afterwards.

After every fault all nodes have the same data, with every acknowledged write and without any removed value. No client
ever sees half of an EXEC.
"""

import contextlib
import random
import time

import harness
from harness import check, eventually, freeze
from loop_disk import LoopDisk
from packet_network import PacketNetwork
from shim import Shim
from witness import NEAR_MS, Account, Witness

BEFORE, DURING, AFTER = 1.0, 3.0, 0.5  # seconds
HEALS_WITHIN = 90
HOUR = 3600


class Cluster:
    """Nodes a, b and c; the faults happen to c."""

    def __init__(self, lab, seed):
        self.lab, self.dice = lab, random.Random(seed)
        self.network = PacketNetwork(lab, seed)
        self.losses = []  # (node, from, to): writes that it acknowledged in this time may be lost
        self.notes = []

    def prepare(self, disk=None, shim=False):
        """`disk`: the directory for the data of c."""
        prepare = self.network.prepare
        self.a = prepare("a").start()
        self.b = prepare("b", join=[self.a]).start()
        self.c = prepare("c", join=[self.a], data=disk and disk / "data")
        self.shim = Shim(self.c) if shim else None
        self.c.start()
        self.nodes = [self.a, self.b, self.c]
        self.await_links()

    def await_links(self):
        for node in self.nodes:
            eventually(lambda n=node: harness.count_up(n) == 2, f"{node.name} sees all others", seconds=HEALS_WITHIN)

    def excused(self, node, write):
        return write.answered is not None and any(
            node is lost and since <= write.answered <= until for lost, since, until in self.losses
        )


@contextlib.contextmanager
def links(cluster, chosen, **faults):
    for link in chosen:
        for name, value in faults.items():
            setattr(link, name, value)
    yield
    cluster.network.calm()


# -- the faults: each gets a cluster under load --


def no_fault(cluster):
    time.sleep(DURING)


def partition(cluster):
    with links(cluster, cluster.network.between([cluster.c], [cluster.a, cluster.b]), cut=True):
        time.sleep(2 * DURING)  # long enough for the peers to notice


def one_way_partition(cluster):
    with links(cluster, cluster.network.between([cluster.c], [cluster.a, cluster.b], both_ways=False), cut=True):
        time.sleep(2 * DURING)


def bad_links(cluster):
    with links(cluster, cluster.network.links.values(), loss=0.3, twice=0.1, late_ms=20):
        time.sleep(2 * DURING)


def pause(cluster):
    import signal

    freeze(cluster.c.process)
    time.sleep(2 * DURING)
    cluster.c.process.send_signal(signal.SIGCONT)


def kill(cluster, times=20):
    for _ in range(times):
        time.sleep(cluster.dice.uniform(0, 0.3))
        node = cluster.dice.choice(cluster.nodes)
        node.kill()
        node.start()
    cluster.notes.append(f"{times} kills")


def wrong_clock(cluster):
    for ahead, speed in ((HOUR, 1), (-HOUR, 1), (0, 10)):
        cluster.shim.set_clock(ahead, speed)
        time.sleep(DURING / 2)
    cluster.shim.right_clock()


def full_disk(cluster):
    filler = cluster.c.data.parent / "filler"
    end = time.monotonic() + DURING
    with open(filler, "wb", buffering=0) as file:
        while time.monotonic() < end:  # also fills the space that the node frees meanwhile
            try:
                file.write(bytes(1 << 20))
            except OSError:
                time.sleep(0.05)
    filler.unlink()


def power_cut(cluster, within=2.0):
    at = cluster.disk.cut()
    time.sleep(0.05)
    cluster.c.kill()
    cluster.losses.append((cluster.c, at - within, time.monotonic()))
    cluster.disk.power_on()
    cluster.c.start()


def lying_disk(cluster):
    """The syncs of c do nothing. The writes that it had sent come back from the others."""
    cluster.shim.lie()
    time.sleep(DURING)
    try:
        power_cut(cluster)
    except harness.Failed:
        # The kernel has written some files back by itself. So c can tell that synced records are lost, and names the remedy.
        if "start with an empty one and --join" not in cluster.c.log():
            raise
        cluster.c.process.wait()
        cluster.c.data.rename(cluster.c.data.with_name("corrupt"))
        cluster.c.start()
        eventually(lambda: cluster.a.kvctl("forget", "c").returncode == 0, "a forgets the old c")
        cluster.notes.append("c has refused its directory, and joined with an empty one")


def on_plain_disk(cluster):
    cluster.prepare()


def with_shim(cluster):
    cluster.prepare(shim=True)


def on_small_disk(cluster):
    cluster.prepare(disk=cluster.lab.tmpfs("small", 96))


def on_loop_disk(cluster, shim=False):
    cluster.disk = LoopDisk(cluster.lab, "disk", 512)
    cluster.prepare(disk=cluster.disk.path, shim=shim)


FAULTS = {
    "no fault": (on_plain_disk, no_fault),
    "partition": (on_plain_disk, partition),
    "one-way partition": (on_plain_disk, one_way_partition),
    "30 % loss, reordering, duplicates": (on_plain_disk, bad_links),
    "pause": (on_plain_disk, pause),
    "kill -9": (on_plain_disk, kill),
    "clock an hour off, and ten times as fast": (with_shim, wrong_clock),
    "full disk": (on_small_disk, full_disk),
    "power cut": (on_loop_disk, power_cut),
    "power cut of a disk that lies about syncs": (lambda cluster: on_loop_disk(cluster, shim=True), lying_disk),
}


def run(lab, fault, seed):
    """A sentence with figures."""
    prepare, happen = FAULTS[fault]
    cluster = Cluster(lab, seed)
    prepare(cluster)
    witnesses = [Witness(node, seed + i) for i, node in enumerate(cluster.nodes)]
    for witness in witnesses:
        witness.start()
    time.sleep(BEFORE)
    happen(cluster)
    time.sleep(AFTER)
    for witness in witnesses:
        witness.stop()
    time.sleep(2 * NEAR_MS / 1000)  # so that the last short deadline has passed
    healing = time.monotonic()
    for node in cluster.nodes:
        check(node.alive(), f"{node.name} has ended\n{node.log_tail()}")
    cluster.await_links()
    cluster.a.wait_converged(HEALS_WITHIN)
    healed = time.monotonic() - healing
    # Keys expire meanwhile, and the node that deletes them writes an entry.
    eventually(lambda: len({node.digest() for node in cluster.nodes}) == 1, "all nodes have the same digest")
    with Account(cluster.a, witnesses, cluster.excused) as account:
        answers = account.settle()
    return ", ".join([f"{answers} answered writes", *cluster.notes, f"healed in {healed:.1f} s (seed {seed})"])
