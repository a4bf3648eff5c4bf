"""A cluster that must answer like one Redis, to a client that goes from node to node with its session token.

No two writes are concurrent then. But most commands find data that came from a peer, from the disk or from a replay of
the log, and a single node that never stops has none of these.
"""

import collections
import random
import shutil

from resp_client import OK, Connection
from servers import Server, harness

# Both are shares of the commands.
SHARE_OF_MOVES = 0.25
SHARE_OF_FAULTS = 0.003
FLAGS = {
    "usual": [],
    "small": ["--checkpoint-age", "50", "--memory", "32MiB"],
    "slow": ["--long-cells", "2", "--turn-us", "0"],
}


def differs_in_a_cluster(command):
    """Nodes read each stream of XREADGROUP in a turn of its own (decision 0021), and put their tag into the IDs that they make.
    ENTRIESREAD can make the lag of a group negative, which a member of a cluster shows as 0."""
    name, *words = map(bytes.upper, command)
    return ((name == b"XREADGROUP" and b"BLOCK" in words) or b"ENTRIESREAD" in words
            or (name == b"XADD" and any(word.endswith(b"*") for word in words)))


class RoamingCluster(Server):
    """Three nodes. All connections are at the same one, and move together."""

    def __init__(self, seed):
        self.lab, self.random = harness.Lab(), random.Random(seed)
        self.connections = []
        self.away = None  # the node that is cut off
        self.done = collections.Counter()  # moves and faults, by name
        self.wiped = []  # names of the members that were replaced

    def __enter__(self):
        self.lab.__enter__()
        try:
            self.nodes = []
            for name, flags in FLAGS.items():
                self.nodes.append(self.lab.node(name, *flags, join=self.nodes[:1]))
            self.nodes[0].wait_converged()
        except BaseException as error:
            self.lab.__exit__(type(error), error, None)
            raise
        self.node = self.nodes[0]
        self.address = self.node.doors["resp"]
        return self

    def __exit__(self, kind, error, trace):
        self.lab.__exit__(kind, error, trace)

    def last_words(self):
        return "\n".join(node.log_tail() for node in self.nodes)

    def connect(self, protocol):
        self.connections.append(RoamingConnection(self, protocol))
        return self.connections[-1]

    def may_move(self, connection):
        if self.random.random() < SHARE_OF_MOVES and self._is_free():
            token = connection.at(self.node).ask(b"SESSION")
            self.node = self.random.choice(self._reachable())
            self._wait_for(token, connection, self.node)
            self.done["move"] += 1

    def may_fail(self, connection, commands):
        """For the end of a batch. Redis has run it by then, so times to live pass alike on both sides during the fault."""
        if self.random.random() < SHARE_OF_FAULTS * commands and self._is_free():
            token = connection.at(self.node).ask(b"SESSION")
            fault = self.random.choice([self._checkpoint, self._restart, self._kill, self._cut_or_heal, self._wipe])
            fault(self.random.choice(self.nodes))
            self.done[fault.__name__.strip("_")] += 1
            self._recover(token, connection)

    def _recover(self, token, connection):
        """Waits for all links, so that no move in the next batch takes long."""
        nodes = self._reachable()
        harness.eventually(lambda: all(harness.count_up(node) == len(nodes) - 1 for node in nodes), "the nodes see each other")
        for node in nodes:
            self._wait_for(token, connection, node)

    def _is_free(self):
        return not any(one.is_bound() for one in self.connections)

    def _reachable(self):
        return [node for node in self.nodes if node is not self.away]

    @staticmethod
    def _wait_for(token, connection, node):
        harness.eventually(lambda: connection.at(node).ask(b"SESSION", token) == OK, f"{node.name} has all writes")

    def _checkpoint(self, node):
        node.digest()

    def _restart(self, node):
        self._heal()
        node.restart()

    def _kill(self, node):
        self._heal()
        node.kill()
        node.start()

    def _wipe(self, node):
        self._heal()
        self.node.wait_converged(absent=self.wiped)
        self.wiped.append(node.name)
        node.kill()
        shutil.rmtree(node.data)
        node.join = [other.doors["peer"] for other in self.nodes if other is not node]
        node.start()

    def _cut_or_heal(self, node):
        if not self._heal() and node is not self.node:
            node.ok("partition")
            self.away = node

    def _heal(self):
        node, self.away = self.away, None
        if node:
            node.ok("heal")
        return node


class RoamingConnection:
    """Like a Connection. It sends one command at a time, and keeps the reply until it is read."""

    def __init__(self, cluster, protocol):
        self.cluster, self.protocol, self.address = cluster, protocol, cluster.address
        self.open = {}  # process of a node -> its Connection and database
        self.replies = collections.deque()
        self.database = b"0"
        self.queues = self.watches = False

    def is_bound(self):
        """True if the node has a state of this connection that cannot move."""
        return self.queues or self.watches

    def at(self, node):
        connection, database = self.open.get(node.process) or (Connection(node.doors["resp"], self.protocol), b"0")
        if database != self.database:
            connection.ask(b"SELECT", self.database)
        self.open[node.process] = connection, self.database
        return connection

    def send(self, commands):
        for command in commands:
            self.cluster.may_move(self)
            reply = self.at(self.cluster.node).ask(*command)
            self._follow(command, reply)
            self.replies.append(reply)
        self.cluster.may_fail(self, len(commands))

    def _follow(self, command, reply):
        name = command[0].upper()
        if name in (b"EXEC", b"DISCARD") and self.queues and len(command) == 1:
            self.queues = self.watches = False
        elif reply != OK:
            return
        elif name == b"MULTI":
            self.queues = True
        elif name in (b"WATCH", b"UNWATCH"):
            self.watches = name == b"WATCH"
        elif name == b"SELECT":
            self.database = command[1]

    def read(self):
        return self.replies.popleft()

    def ask(self, *command):
        self.send([command])
        return self.read()

    def close(self):
        self.cluster.connections.remove(self)
        for connection, _ in self.open.values():
            connection.close()
