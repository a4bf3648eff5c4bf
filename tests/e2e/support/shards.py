"""Starts a cluster of several shards, and sends commands to the owners of their keys."""

import binascii
import contextlib
import itertools
import string

from harness import count_up, eventually
from resp_client import Connection, is_error

SLOTS = 16384


def slot_of(key):
    """The hash slot of a key, by the rule of Redis Cluster."""
    key = key.encode() if isinstance(key, str) else key
    tag, closed, _ = key.partition(b"{")[2].partition(b"}")
    return binascii.crc_hqx(tag if tag and closed else key, 0) % SLOTS


def equal_ranges(count):
    return [range(SLOTS * number // count, SLOTS * (number + 1) // count) for number in range(count)]


def slots_text(slots):
    return f"{slots[0]}-{slots[-1]}"


def key_in(slots, prefix="key"):
    """The first of PREFIX:0, PREFIX:1, … that has one of these slots."""
    return next(key for number in itertools.count() if slot_of(key := f"{prefix}:{number}") in slots)


def words_of(*command):
    return [word if isinstance(word, bytes) else str(word).encode() for word in command]


def ask(node, *command):
    """The reply of this node, on a new connection without TLS."""
    with contextlib.closing(Connection(node.doors["resp"], 2)) as connection:
        return connection.ask(*words_of(*command))


def error_of(reply):
    """The text of an error; empty for any other reply."""
    return reply[1].decode() if is_error(reply) else ""


def problems_of(node):
    return "\n".join(node.status()["shard"]["problems"])


def count_ready(node):
    """The members of all shards that this node reaches and that serve, itself included."""
    return node.kvctl("shard", "status").stdout.count("  ready")


class Shard:
    def __init__(self, name, slots, nodes):
        self.name, self.slots, self.nodes = name, slots, nodes

    def key(self, prefix="key"):
        return key_in(self.slots, prefix)


class ShardedCluster:
    """Shards s1, s2, … with equal shares of the slots. Their members are s1a, s1b, …; `prefix` goes before the names of the nodes.
    With a `certificates.Authority`, the nodes use TLS."""

    def __init__(self, lab, shards=2, members=1, flags=(), authority=None, prefix=""):
        self.lab, self.flags, self.authority = lab, flags, authority
        self.shards = []
        for number, slots in enumerate(equal_ranges(shards), 1):
            name = f"s{number}"
            meet = ["--meet", self.nodes[0].doors["peer"]] if self.shards else []
            founder = self.start_node(f"{prefix}{name}a", "--shard", name, "--slots", slots_text(slots), *meet)
            others = [self.start_node(f"{prefix}{name}{letter}", join=[founder]) for letter in string.ascii_lowercase[1:members]]
            self.shards.append(Shard(name, slots, [founder, *others]))
        self.await_healthy()
        for node in self.nodes:  # otherwise the choice of a member in MOVED may still change
            eventually(lambda: count_ready(node) == len(self.nodes), f"{node.name} reaches all members of all shards")

    @property
    def nodes(self):
        return [node for shard in self.shards for node in shard.nodes]

    def start_node(self, name, *flags, join=()):
        if self.authority:
            return self.authority.node(self.lab, name, *flags, *self.flags, join=join)
        return self.lab.node(name, *flags, *self.flags, join=join)

    def await_healthy(self):
        """Every node sees the members of its shard, and a ready member of each other shard."""
        for shard in self.shards:
            for node in shard.nodes:
                eventually(lambda: count_up(node) == len(shard.nodes) - 1, f"{node.name} sees the members of {shard.name}")
                eventually(lambda: not problems_of(node), f"{node.name} reaches the owners of all slots")

    def wait_converged(self):
        for shard in self.shards:
            shard.nodes[0].wait_converged()

    def owner(self, key):
        return next(shard for shard in self.shards if slot_of(key) in shard.slots)

    def ask(self, command, key, *args):
        """The reply of the first member of the key's owner."""
        return ask(self.owner(key).nodes[0], command, key, *args)
