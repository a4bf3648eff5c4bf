"""Workers of a job queue on strong keys find their node through Sentinel and through a client for Redis Cluster, while each node in
turn has a fault. A ledger tells whether every acknowledged job has run, and none twice."""

import collections
import contextlib
import itertools
import logging
import random
import shutil
import threading
import time

from harness import HANG_TIMEOUT, PATIENCE, check_equal, count_up, eventually, need_redis_py
from unfit_nodes import full_disk, hung_disk, prepare_for_disk_faults

QUEUE = "{jobs}waiting"
SENTINEL, CLUSTER = "Sentinel", "cluster"

logging.getLogger("redis.cluster").disabled = True  # it prints a traceback for each redirection


class Workload:
    """One producer, and two workers for each way to find a node. A worker pops with BLPOP, so a pop without a reply loses its job."""

    def __init__(self, nodes):
        self.redis = need_redis_py()
        self.addresses = [(host, int(port)) for host, port in (node.doors["resp"].split(":") for node in nodes)]
        self.accepted, self.ran = [], []  # job numbers; (job number, way of the worker)
        self.errors = collections.Counter()
        self.numbers = itertools.count()
        self.produces, self.works = True, True
        self.producer = threading.Thread(target=self.repeat, args=(SENTINEL, self.produce, lambda: self.produces))
        self.workers = [threading.Thread(target=self.repeat, args=(way, self.work, lambda: self.works)) for way in (SENTINEL, CLUSTER) * 2]

    def __enter__(self):
        for thread in self.producer, *self.workers:
            thread.start()
        return self

    def __exit__(self, kind, error, _):
        self.produces = self.works = False
        for thread in self.producer, *self.workers:
            thread.join()
        if error:
            error.add_note(f"errors of the clients: {dict(self.errors)}")

    def connect(self, way):
        if way == SENTINEL:
            return self.redis.Sentinel(self.addresses, socket_timeout=1).master_for("starling", socket_timeout=PATIENCE)
        seeds = [self.redis.cluster.ClusterNode(*address) for address in self.addresses]
        return self.redis.RedisCluster(startup_nodes=seeds, socket_timeout=PATIENCE)

    def repeat(self, way, step, goes_on):
        """Keeps its client after an error reply, as an application does. So the nodes have to move it."""
        client = None
        while goes_on():
            try:
                client = client or self.connect(way)
                step(client, way)
            except (self.redis.RedisError, self.redis.exceptions.RedisClusterException) as error:
                self.errors[str(error)[:100]] += 1
                client = client if isinstance(error, self.redis.ResponseError) else None
                time.sleep(0.05)

    def produce(self, client, _):
        number = next(self.numbers)
        client.rpush(QUEUE, number)
        self.accepted.append(number)
        time.sleep(0.005)

    def work(self, client, way):
        if popped := client.blpop(QUEUE, 1):
            self.ran.append((int(popped[1]), way))
            time.sleep(0.04)  # so slow that the producer has jobs for all workers

    def await_progress(self, when):
        start = len(self.ran)
        for way in SENTINEL, CLUSTER:
            eventually(lambda: sum(by == way for _, by in self.ran[start:]) >= 10, f"{way} workers get jobs {when}")

    def lost(self):
        return sorted(set(self.accepted) - {number for number, _ in self.ran})

    def check_ledger(self):
        self.produces = False
        self.producer.join()
        end = time.monotonic() + HANG_TIMEOUT
        while self.lost() and time.monotonic() < end:
            time.sleep(0.1)
        check_equal(self.lost(), [], "acknowledged jobs that never ran")
        counts = collections.Counter(number for number, _ in self.ran)
        check_equal([number for number, count in counts.items() if count > 1], [], "jobs that ran twice")


@contextlib.contextmanager
def restart(node, others):
    node.stop()
    yield
    node.start()


@contextlib.contextmanager
def fill_disk(node, others):
    with full_disk(node):
        yield


@contextlib.contextmanager
def hang_disk(node, others):
    with hung_disk(node):
        eventually(lambda: not node.is_ready(), f"{node.name} notices its hung disk")
        yield


@contextlib.contextmanager
def wipe(node, others):
    """The node returns with an empty directory and its usual flags, and replaces its former self as a voter."""
    former = node.status()["node"]
    node.stop()
    shutil.rmtree(node.data)
    node.start()
    yield
    others[0].ok("strong", "voters", "a", "b", "c", "--timeout", f"{PATIENCE}s")
    eventually(lambda: others[0].kvctl("forget", former).returncode == 0, f"the former {node.name} is forgotten")


FAULTS = {"rolling restart": restart, "full disk": fill_disk, "hung disk": hang_disk, "wiped node": wipe}


def await_whole(nodes):
    for node in nodes:
        eventually(lambda: node.is_ready() and count_up(node) == len(nodes) - 1, f"{node.name} is ready, and sees the others")


def run(lab, fault, seed):
    """Returns the figures of the run as a text that begins with the number of jobs."""
    nodes = []
    for name in "abc":
        nodes.append(prepare_for_disk_faults(lab, name, "--redis-cluster", join=nodes[:1]).start())
    for node in nodes:
        node.join = [one.doors["peer"] for one in nodes]
    await_whole(nodes)
    nodes[0].ok("strong", "add", "--prefix", "{jobs}", "--voters", "a,b,c", "--wait", "--timeout", f"{PATIENCE}s")
    with Workload(nodes) as workload:
        for node in random.Random(seed).sample(nodes, len(nodes)):
            workload.await_progress("while all nodes are fit")
            with FAULTS[fault](node, [other for other in nodes if other is not node]):
                workload.await_progress(f"during the fault of {node.name}")
            await_whole(nodes)
        workload.check_ledger()
    return f"{len(workload.accepted)} jobs, {workload.errors.total()} errors"
