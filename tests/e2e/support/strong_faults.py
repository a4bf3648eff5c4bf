"""Faults of three voters while clients use strong keys at every node (strong_clients.py), and the checks afterwards.

A majority must answer during each fault, and every node after it. The history must be linearizable, and no lock may have had two holders.
"""

import contextlib
import signal
import time
from dataclasses import dataclass

from cluster_faults import HEALS_WITHIN, HOUR, Cluster, links
from harness import HANG_TIMEOUT, check, eventually, freeze
from loop_disk import LoopDisk
from shim import Shim
from strong_clients import PREFIX, Workload

DURATIONS = (0.3, 2, 7)  # seconds: too short for an election, long enough for one, and long enough for CLUSTERDOWN


@dataclass
class Figures:
    answered: int
    unknown: int
    refused: int
    grants: int
    failovers: list  # seconds from each kill of a leader until the first answer

    def __str__(self):
        failovers = "".join(f", an answer {seconds:.2f} s after the leader's kill" for seconds in self.failovers)
        return f"{self.answered} answered, {self.unknown} unknown, {self.refused} refused, {self.grants} locks granted{failovers}"


class StrongCluster(Cluster):
    """Nodes a, b and c. They sync only where Raft demands it."""

    def __init__(self, lab, seed, *, disks=False, shims=False):
        super().__init__(lab, seed)
        self.nodes, self.disks, self.shims, self.failovers = [], {}, {}, []
        for name in "abc":
            disk = LoopDisk(lab, f"disk-{name}", 512) if disks else None
            node = self.network.prepare(name, "--sync", "os", join=self.nodes[:1], data=disk and disk.path / "data")
            self.disks[node], self.shims[node] = disk, Shim(node) if shims else None
            self.nodes.append(node.start())
        self.await_links()
        self.workload = Workload(self.nodes, seed)

    def add_rule(self):
        self.nodes[0].ok("strong", "add", "--prefix", PREFIX, "--voters", "a,b,c", "--wait", "--timeout", f"{HANG_TIMEOUT}s")

    def leader(self):
        def find():
            leaders = [node for node in self.nodes if node.status()["strong"]["leader"] == node.name]
            return leaders[0] if len(leaders) == 1 else None

        return eventually(find, "one node is the leader")

    def others(self, node):
        return [other for other in self.nodes if other is not node]

    def await_majority(self, victim):
        self.workload.await_progress(self.others(victim), f"during the fault of {victim.name}")


# -- the faults: each lasts for the time of a `with` block, and yields its victim if it chooses one itself --


@contextlib.contextmanager
def kill(cluster, _):
    leader = cluster.leader()
    killed_at = time.monotonic()
    leader.kill()
    dead_at = time.monotonic()
    cluster.await_majority(leader)
    cluster.failovers.append(min(operation.end for operation in cluster.workload.answers(dead_at)) - killed_at)
    yield leader
    leader.start()


@contextlib.contextmanager
def pause(_, victim):
    freeze(victim.process)
    yield
    victim.process.send_signal(signal.SIGCONT)


def partition(cluster, victim):
    return links(cluster, cluster.network.between([victim], cluster.nodes), cut=True)


def outgoing_cut(cluster, victim):
    return links(cluster, cluster.network.between([victim], cluster.nodes, both_ways=False), cut=True)


def incoming_cut(cluster, victim):
    return links(cluster, cluster.network.between(cluster.nodes, [victim], both_ways=False), cut=True)


@contextlib.contextmanager
def without_power(cluster, nodes):
    for node in nodes:
        cluster.disks[node].cut()
    for node in nodes:
        node.kill()
    yield
    for node in nodes:
        cluster.disks[node].power_on()
    for node in nodes:
        node.launch()
    for node in nodes:
        node.await_ready_line()


def power_cut(cluster, victim):
    return without_power(cluster, [victim])


@contextlib.contextmanager
def power_cut_of_all(cluster, _):
    with without_power(cluster, cluster.nodes):
        pass
    yield


@contextlib.contextmanager
def wrong_clocks(cluster, victim):
    """The clocks jump under one leader. Then it is killed, so that a node with another time takes over."""
    for ahead_of_victim, ahead_of_others, speed in ((HOUR, 0, 10), (-HOUR, HOUR, 1)):
        for node, shim in cluster.shims.items():
            shim.set_clock(ahead_of_victim if node is victim else ahead_of_others, speed)
        cluster.workload.await_progress(cluster.nodes, "with wrong clocks")
    with kill(cluster, victim) as leader:
        yield leader
    for shim in cluster.shims.values():
        shim.right_clock()


FAULTS = {
    "kill -9 of the leader": (kill, {}),
    "pause": (pause, {}),
    "partition": (partition, {}),
    "one-way partition, outgoing": (outgoing_cut, {}),
    "one-way partition, incoming": (incoming_cut, {}),
    "power cut of one node": (power_cut, {"disks": True}),
    "power cut of all nodes": (power_cut_of_all, {"disks": True}),
    "wrong clocks, and kill -9 of the leader": (wrong_clocks, {"shims": True}),
}


def run(lab, fault, seed, rounds=1):
    """The first round hits the leader, and lasts until the others answer. Later ones hit any node, for a random time."""
    happen, equipment = FAULTS[fault]
    cluster = StrongCluster(lab, seed, **equipment)
    cluster.add_rule()
    with cluster.workload as workload:
        workload.await_progress(cluster.nodes, "before any fault")
        for number in range(rounds):
            leader = cluster.leader()
            victim = cluster.dice.choice([leader, *cluster.nodes]) if number else leader
            duration = cluster.dice.choice(DURATIONS) if number else 0
            with happen(cluster, victim) as chosen:
                time.sleep(duration)
                if duration != min(DURATIONS):
                    cluster.await_majority(chosen or victim)
            workload.await_progress(cluster.nodes, f"after the fault of round {number + 1}")
    workload.read_all(cluster.dice.choice(cluster.nodes))
    for problem in (workload.find_nonlinearizable(), workload.find_two_holders()):
        check(problem is None, f"{problem} (seed {seed})")
    cluster.await_links()
    cluster.nodes[0].wait_converged(HEALS_WITHIN)
    eventually(lambda: len({node.digest() for node in cluster.nodes}) == 1, "all nodes have the same digest")
    grants = sum(map(len, workload.grants.values()))
    return Figures(len(workload.answers()), len(workload.unknown), len(workload.refusals), grants, cluster.failovers)
