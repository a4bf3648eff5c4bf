"""Splits a shard of four nodes while a client writes at each of them, with a fault at each step of the split.

A write is one transaction: it increments a counter, and appends a unique ID to the list beside it. At the end each member has every
acknowledged ID of its slots once, no refused ID, counters that equal the lengths of their lists, and no foreign key.
"""

import collections
import contextlib
import itertools
import random
import re
import signal
import threading
import time

from harness import check, check_equal, count_up, eventually, freeze
from loop_disk import LoopDisk
from resp_client import Closed, Connection, is_error
from shards import Shard, ask, equal_ranges, error_of, slot_of, slots_text, words_of

STAYS, MOVES = equal_ranges(2)
STEPS = ["collect", "spread", "part", "seal", "sweep"]
TAGS = [f"{{{number}}}" for number in range(32)]
FILLERS = [f"filler:{number}" for number in range(20_000)]  # they make the sweep long enough for a fault
LOST_IN_POWER_CUT = 2.0  # seconds, as in cluster_faults.py

Write = collections.namedtuple("Write", "tag id address answered")


def pipeline(node, commands):
    with contextlib.closing(Connection(node.doors["resp"], 2)) as connection:
        connection.send([words_of(*command) for command in commands])
        return [connection.read() for _ in commands]


class Writer(threading.Thread):
    """Sends each write to its own node first, and follows MOVED. It never repeats a write whose outcome is unknown."""

    def __init__(self, node, seed):
        super().__init__(name=node.name, daemon=True)
        self.home, self.dice = node.doors["resp"], random.Random(seed)
        self.connections = {}
        self.acknowledged, self.unknown, self.errors = [], set(), []
        self.redirections = 0
        self.stopping = threading.Event()

    def run(self):
        for number in itertools.count():
            if self.stopping.wait(0.01):
                break
            self.write(self.dice.choice(TAGS), f"{self.name}{number}".encode(), self.home)
        for connection in self.connections.values():
            connection.close()

    def write(self, tag, id_, address):
        commands = [["MULTI"], ["INCR", f"{tag}count"], ["RPUSH", f"{tag}ids", id_], ["EXEC"]]
        try:
            if address not in self.connections:
                self.connections[address] = Connection(address, 2)
            self.connections[address].send([words_of(*command) for command in commands])
            replies = [self.connections[address].read() for _ in commands]
        except (OSError, Closed):
            if address in self.connections:
                self.connections.pop(address).close()
                self.unknown.add(id_)
            return
        error = next(map(error_of, filter(is_error, replies)), "")
        if not error:
            self.acknowledged.append(Write(tag, id_, address, time.monotonic()))
        elif error.startswith("MOVED") and address == self.home:
            self.redirections += 1
            self.write(tag, id_, error.split()[2])
        else:
            self.errors.append(error)


class Load:
    """A writer at each node, for the time of a `with` block."""

    def __init__(self, nodes, seed=0):
        self.writers = [Writer(node, seed + number) for number, node in enumerate(nodes)]
        self.losses = []  # (address, from, to): writes that this node acknowledged in this time may be lost

    def __enter__(self):
        for writer in self.writers:
            writer.start()
        self.await_writes()
        return self

    def __exit__(self, *_):
        for writer in self.writers:
            writer.stopping.set()
        for writer in self.writers:
            writer.join()

    def await_writes(self):
        for writer, before in [(writer, len(writer.acknowledged)) for writer in self.writers]:
            eventually(lambda: len(writer.acknowledged) > before + 30, f"the client of {writer.name} writes")

    def failures(self):
        return [failure for writer in self.writers for failure in [*writer.errors, *writer.unknown]]

    def may_be_lost(self, write):
        return any(write.address == address and since <= write.answered <= until for address, since, until in self.losses)

    def check(self, shard):
        """Compares the writes with the data of each member. Returns the number of acknowledged writes."""
        tags = [tag for tag in TAGS if slot_of(tag) in shard.slots]
        writes = [write for writer in self.writers for write in writer.acknowledged if write.tag in tags]
        needed = {write.id for write in writes if not self.may_be_lost(write)}
        possible = {write.id for write in writes}.union(*(writer.unknown for writer in self.writers))
        for node in shard.nodes:
            lists = pipeline(node, [["LRANGE", f"{tag}ids", 0, -1] for tag in tags])
            counters = pipeline(node, [["GET", f"{tag}count"] for tag in tags])
            found = collections.Counter(id_ for ids in lists for id_ in ids)
            check_equal(needed - found.keys(), set(), f"acknowledged writes that {node.name} lacks")
            check_equal(found.keys() - possible, set(), f"refused writes that {node.name} has")
            check_equal([id_ for id_, times in found.items() if times > 1], [], f"writes that {node.name} has twice")
            check_equal([int(counter or 0) for counter in counters], list(map(len, lists)), f"the counters at {node.name}")
        return len(writes)


def ready_nodes(node):
    """The names of the nodes of all shards that this one takes for ready."""
    return set(re.findall(r"^  (\S+)  \S+  ready$", node.kvctl("shard", "status").stdout, re.MULTILINE))


def await_links(*nodes):
    """These are all running members of one shard."""
    for node in nodes:
        eventually(lambda: count_up(node) == len(nodes) - 1 and ready_nodes(node) >= {other.name for other in nodes},
                   f"{node.name} knows that the members of its shard are ready")


def split_command(*members, parent="s1", new="s2", slots=MOVES):
    return ["shard", "split", parent, "--new", new, "--slots", slots_text(slots), "--members", ",".join(node.name for node in members)]


def await_split(*nodes):
    for node in nodes:
        eventually(lambda: (shard := node.status()["shard"])["epoch"] > 1 and "split" not in shard, f"the split has ended at {node.name}")


def step_of(node):
    """The number of the latest step that the log names; -1 before the split."""
    return max(map(STEPS.index, re.findall(r"is at the step (\w+)", node.log())), default=-1)


class Cluster:
    """Members a and b stay in s1, and c and d move to s2."""

    def __init__(self, lab, seed, disks="", flags=()):
        """`disks` has the names of the nodes on each disk whose power can be cut, separated by spaces."""
        self.dice = random.Random(seed)
        self.disks = {}
        for names in disks.split():
            self.disks |= dict.fromkeys(names, LoopDisk(lab, f"disk of {names}", 256 * len(names)))
        self.nodes = []
        for name in "abcd":
            data = self.disks[name].path / name if disks else None
            self.nodes.append(lab.node(name, *flags, join=self.nodes[:1], data=data))
        self.nodes[0].ok("shard", "init", "s1", "--wait")
        await_links(*self.nodes)
        pipeline(self.nodes[0], [["SET", key, "x"] for key in FILLERS])
        self.nodes[0].wait_converged()
        self.halves = [Shard("s1", STAYS, self.nodes[:2]), Shard("s2", MOVES, self.nodes[2:])]
        self.load = Load(self.nodes, seed)

    def first_at(self, step):
        """The first node that begins this step, or a later one."""
        nodes = self.dice.sample(self.nodes, len(self.nodes))
        return eventually(lambda: next((node for node in nodes if step_of(node) >= step), None), f"the step {STEPS[step]}", step=0.005)


# -- the faults: each gets the cluster, and the node that it hits --


def kill(cluster, node):
    node.kill()
    node.start()


def pause(cluster, node):
    freeze(node.process)
    time.sleep(cluster.dice.uniform(0.5, 7))  # the others may close their links
    node.process.send_signal(signal.SIGCONT)


def partition(cluster, node):
    node.ok("partition")
    time.sleep(cluster.dice.uniform(0.5, 1.5))
    node.ok("heal")


def cut_power(disk, nodes):
    """Returns the time of the cut."""
    at = disk.cut()
    for node in nodes:
        node.kill()
    disk.power_on()
    for node in nodes:
        node.start()
    return at


def power_cut_of_one(cluster, node):
    at = cut_power(cluster.disks[node.name], [node])
    cluster.load.losses.append((node.doors["resp"], at - LOST_IN_POWER_CUT, time.monotonic()))


def power_cut_of_all(cluster, node):
    cut_power(cluster.disks[node.name], cluster.nodes)


FAULTS = {
    "kill -9": (kill, {}),
    "pause": (pause, {}),
    "partition": (partition, {}),
    "power cut of one node": (power_cut_of_one, {"disks": "a b c d"}),
    "power cut of all nodes, with --sync always": (power_cut_of_all, {"disks": "abcd", "flags": ("--sync", "always")}),
}


def run(lab, fault, seed):
    """A sentence with figures."""
    happen, setup = FAULTS[fault]
    cluster = Cluster(lab, seed, **setup)
    hits = []
    with cluster.load as load:
        cluster.nodes[0].ok(*split_command(*cluster.halves[1].nodes), "--yes", "--no-wait")
        while (step := max(map(step_of, cluster.nodes)) + 1 if hits else 0) < len(STEPS):
            first = cluster.first_at(step)
            victim = cluster.dice.choice([first, cluster.dice.choice(cluster.nodes)])
            hits.append(f"{victim.name} at {STEPS[step_of(first)]}")
            happen(cluster, victim)
        await_split(*cluster.nodes)
        load.await_writes()
    writes = 0
    for half in cluster.halves:
        await_links(*half.nodes)
        half.nodes[0].wait_converged()
        writes += load.check(half)
        own_keys = sum(slot_of(key) in half.slots for key in FILLERS + 2 * TAGS)
        check_equal([ask(node, "DBSIZE") for node in half.nodes], [own_keys] * 2, f"the number of keys in {half.name}")
    check(all(writer.redirections for writer in load.writers), "a client was never redirected")
    return f"{writes} answered writes, faults of {', '.join(hits)} (seed {seed})"
