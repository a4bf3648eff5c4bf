"""A small Redis Cluster."""

import subprocess

import harness
from servers import Redis

SLOTS = 16384


class RedisCluster:
    """Masters that share the slots equally. They end with the `with` block."""

    def __init__(self, masters=3, flags=(), program="redis-server"):
        self.flags, self.program = flags, program
        self.nodes = [self.new_node() for _ in range(masters)]
        self.replicas = []

    def new_node(self):
        bus = harness.free_address().rsplit(":", 1)[1]
        flags = ["--cluster-enabled", "yes", "--cluster-node-timeout", "5000", "--repl-diskless-sync-delay", "0"]
        return Redis(*flags, *self.flags, "--cluster-port", bus, program=self.program)

    def __enter__(self):
        self.redis = harness.need_redis_py()
        for node in self.nodes:
            node.__enter__()
        self.clients = [self.redis.Redis(*self.place(node), socket_timeout=20) for node in self.nodes]
        self.ids = [client.execute_command("CLUSTER MYID").decode() for client in self.clients]
        for i, client in enumerate(self.clients):
            first, behind = (SLOTS * n // len(self.nodes) for n in (i, i + 1))
            client.execute_command("CLUSTER ADDSLOTSRANGE", first, behind - 1)
            client.execute_command("CLUSTER SET-CONFIG-EPOCH", i + 1)
            if i > 0:
                self.meet(client)
        for node in self.nodes:
            harness.eventually(lambda n=node: self.is_complete(n), "the Redis Cluster is complete")
        return self

    def meet(self, client):
        host, port = self.place(self.nodes[0])
        bus = self.clients[0].config_get("cluster-port")["cluster-port"]
        client.execute_command("CLUSTER MEET", host, port, bus)

    @staticmethod
    def place(node):
        host, port = node.address.rsplit(":", 1)
        return host, int(port)

    def is_complete(self, node):
        """All slots have a master, and the node knows all masters."""
        port = str(self.place(node)[1])
        info = subprocess.run(["redis-cli", "-p", port, "CLUSTER", "INFO"], capture_output=True, text=True, check=False).stdout
        return "cluster_state:ok" in info and f"cluster_size:{len(self.nodes)}" in info

    def add_master(self):
        """Returns the number of a new master without slots."""
        self.nodes.append(self.new_node())
        self.clients.append(self.redis.Redis(*self.place(self.nodes[-1].__enter__()), socket_timeout=20))
        self.ids.append(self.clients[-1].execute_command("CLUSTER MYID").decode())
        bus = self.clients[-1].config_get("cluster-port")["cluster-port"]
        for client in self.clients[:-1]:
            client.execute_command("CLUSTER MEET", *self.place(self.nodes[-1]), bus)

        def knows_all(client):
            known = {node["node_id"] for node in client.execute_command("CLUSTER NODES").values()}
            return known >= set(self.ids) and client.execute_command("CLUSTER INFO")["cluster_state"] == "ok"

        harness.eventually(lambda: all(map(knows_all, self.clients)), "the new master has joined")
        return len(self.nodes) - 1

    def add_replica(self, master):
        """Returns a client of a new node that has all keys of this master."""
        self.replicas.append(self.new_node())
        node = self.replicas[-1].__enter__()
        client = self.redis.Redis(*self.place(node), socket_timeout=20)
        self.meet(client)

        def replicates():
            try:
                return client.execute_command("CLUSTER REPLICATE", self.ids[master])
            except self.redis.ResponseError:  # it does not know that master yet
                return False

        harness.eventually(replicates, "the replica knows its master")
        harness.eventually(lambda: client.info("replication").get("master_link_status") == "up", "the replica has a copy")
        # A master votes only for a replica that it knows as one, and the next election is 20 s later.
        replica = client.execute_command("CLUSTER MYID").decode()
        for other in self.clients:
            harness.eventually(lambda n=other: self.knows_replica(n, replica, self.ids[master]), "all masters know the replica")
        return client

    @staticmethod
    def knows_replica(node, replica, master):
        return replica in str(node.execute_command("CLUSTER REPLICAS", master))

    def __exit__(self, *error):
        for node in self.nodes + self.replicas:
            node.__exit__(*error)

    @property
    def address(self):
        return self.nodes[0].address

    def client(self):
        """Finds the master of each key."""
        return self.redis.RedisCluster(*self.place(self.nodes[0]), socket_timeout=20)

    def open_slot(self, slot, source, target):
        """The slot is on its way from one master to another one (numbers of `nodes`)."""
        self.clients[target].execute_command("CLUSTER SETSLOT", slot, "IMPORTING", self.ids[source])
        self.clients[source].execute_command("CLUSTER SETSLOT", slot, "MIGRATING", self.ids[target])

    def move_keys(self, slot, source, target, count=10**6):
        """Moves so many keys of the slot; returns their number."""
        keys = self.clients[source].execute_command("CLUSTER GETKEYSINSLOT", slot, count)
        if keys:
            host, port = self.place(self.nodes[target])
            self.clients[source].execute_command("MIGRATE", host, port, "", 0, 10_000, "KEYS", *keys)
        return len(keys)

    def close_slot(self, slot, target):
        for client in [self.clients[target], *self.clients]:
            client.execute_command("CLUSTER SETSLOT", slot, "NODE", self.ids[target])

    def move_slot(self, slot, source, target):
        self.open_slot(slot, source, target)
        self.move_keys(slot, source, target)
        self.close_slot(slot, target)

    def await_agreement(self):
        """Call it before a slot moves again: Redis may take a move back if a master has missed the epoch of the last one."""

        def view(client):
            return sorted((node["node_id"], node["epoch"], node["slots"]) for node in client.execute_command("CLUSTER NODES").values())

        harness.eventually(lambda: all(view(client) == view(self.clients[0]) for client in self.clients), "the masters agree")
