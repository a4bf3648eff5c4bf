"""The clients of the soak test, and their ledgers."""

import collections
import contextlib
import itertools
import random
import threading
import time

from harness import Failed, check, check_equal, tls_context
from resp_client import Closed, is_error
from rest import Http
from shards import slot_of, words_of
from soak_cluster import PASSWORD, connect

TIMEOUT = 2  # seconds, after which a client tries another node
REFUSALS = ("CLUSTERDOWN", "TRYAGAIN", "LOADING", "MOVED", "BUSY", "OOM", "MISCONF")  # the request had no effect


class Refused(Exception):
    pass


def raise_error(text):
    if text.startswith(REFUSALS):
        raise Refused(text)
    raise Failed(f"an error that no fault explains: {text}")


class RespClient:
    def __init__(self, node):
        self.connection = connect(node)
        self.connection.socket.settimeout(TIMEOUT)

    def transaction(self, *commands):
        self.connection.send([words_of(*command) for command in (["MULTI"], *commands, ["EXEC"])])
        replies = [self.connection.read() for _ in range(len(commands) + 2)]
        for reply in replies:
            if is_error(reply):
                raise_error(reply[1].decode())
        check(not any(map(is_error, replies[-1])), f"a part of a transaction has failed: {replies[-1]}")
        return replies[-1]

    def close(self):
        self.connection.close()


class HttpClient:
    def __init__(self, node):
        self.http = Http(node, tls_context(node.certificate))
        self.http.socket.settimeout(TIMEOUT)

    def transaction(self, *commands):
        try:
            response = self.http.ask("/multi-exec", commands, token=f"app:{PASSWORD}")
        except IndexError:
            raise Closed("no status line") from None
        if response.status != 200:
            raise_error(response.json["error"])
        return [part["result"] for part in response.json]

    def close(self):
        self.http.__exit__()


class Ledger:
    """The writes to one list, one set and one counter. Each write is a transaction that adds a new ID to all three."""

    def __init__(self, prefix, slots, is_strong):
        tag = next(tag for number in itertools.count() if slot_of(tag := f"{prefix}{number}") in slots)
        self.keys = self.list, self.set, self.counter = [f"{prefix}{{{tag}}}{kind}" for kind in ("list", "set", "counter")]
        self.is_strong = is_strong
        self.acknowledged, self.unknown = [], set()
        self.ids = itertools.count()
        self.last_count = 0

    def write(self, client):
        id_ = str(next(self.ids))
        self.unknown.add(id_)
        try:
            *_, count = client.transaction(["RPUSH", self.list, id_], ["SADD", self.set, id_], ["INCR", self.counter])
        except Refused:
            self.unknown.remove(id_)
            raise
        self.unknown.remove(id_)
        self.acknowledged.append(id_)
        check(not self.is_strong or count > self.last_count, f"{self.counter} went from {self.last_count} to {count}")
        self.last_count = count

    def check_at(self, client):
        listed, members, count = client.transaction(["LRANGE", self.list, 0, -1], ["SMEMBERS", self.set], ["GET", self.counter])
        times = collections.Counter(id_.decode() for id_ in listed)
        check_equal([id_ for id_ in self.acknowledged if id_ not in times], [], f"lost writes of {self.list}")
        check_equal([id_ for id_ in times if times[id_] > 1], [], f"doubled writes of {self.list}")
        check_equal(set(times) - set(self.acknowledged) - self.unknown, set(), f"refused writes in {self.list}")
        check_equal((set(members), int(count or 0)), (set(listed), len(listed)), f"the set and the counter of {self.list}")


class Worker(threading.Thread):
    """Calls `step` with a client at one of the nodes, 20 times a second. It takes another node each second, and after a failure."""

    def __init__(self, nodes, client_class, seed):
        super().__init__(daemon=True)
        self.nodes, self.client_class, self.dice = nodes, client_class, random.Random(seed)
        self.lock = threading.Lock()  # held during a step
        self.is_stopping = False
        self.error = None

    def run(self):
        try:
            while not self.is_stopping:
                try:
                    self.use_one_node()
                except (Refused, Closed, OSError):
                    time.sleep(0.1)
        except Exception as error:  # noqa: BLE001: check_alive raises it
            self.error = error

    def use_one_node(self):
        with contextlib.closing(self.client_class(self.dice.choice(self.nodes))) as client:
            for _ in range(20):
                with self.lock:
                    self.step(client)
                time.sleep(0.05)

    def check_alive(self):
        if self.error:
            raise self.error

    def stop(self):
        self.is_stopping = True
        self.join()
        self.check_alive()


class LedgerWriter(Worker):
    """Writes at `nodes`. Its writes must also reach `copies`."""

    def __init__(self, prefix, slots, nodes, seed, client_class=RespClient, copies=(), is_strong=False):
        super().__init__(nodes, client_class, seed)
        self.readers = [*nodes, *copies]
        self.ledgers = (Ledger(f"{prefix}{number}:", slots, is_strong) for number in itertools.count())
        self.ledger = next(self.ledgers)

    def step(self, client):
        self.ledger.write(client)

    def close_ledger(self):
        """Returns the ledger so far, and continues with new keys."""
        with self.lock:
            closed, self.ledger = self.ledger, next(self.ledgers)
        return closed


class CacheUser(Worker):
    """Adds hashes with a TTL without end, and reads earlier ones. Each must be whole or absent."""

    FIELDS, FIELD_BYTES = 4, 2000

    def __init__(self, shard, seed):
        super().__init__(shard.nodes, RespClient, seed)
        self.tag, self.written = shard.key(), 0

    def step(self, client):
        self.written += 1
        key = self.key(self.written)
        fields = [word for field in range(self.FIELDS) for word in (field, self.dice.randbytes(self.FIELD_BYTES))]
        client.transaction(["HSET", key, *fields], ["EXPIRE", key, 24 * 3600])
        key = self.key(self.dice.randint(1, self.written))
        values, ttl = client.transaction(["HVALS", key], ["TTL", key])
        sizes = [len(value) for value in values]
        check((sizes, ttl) == ([], -2) or (sizes == [self.FIELD_BYTES] * self.FIELDS and ttl >= 0), f"{key} is torn: {sizes}, TTL {ttl}")

    def key(self, number):
        return f"cache:{{{self.tag}}}{number}"
