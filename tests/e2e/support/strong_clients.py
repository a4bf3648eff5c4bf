"""Clients of strong keys at every node, the history of their operations, and its checks.

An operation that is answered CLUSTERDOWN or TRYAGAIN stays out of the history, so the check fails if it took effect. After a closed
connection or a timeout its outcome is unknown: it may take effect at any later time, or never.
"""

import contextlib
import itertools
import random
import subprocess
import threading
import time
from dataclasses import dataclass

from harness import BIN, HANG_TIMEOUT, Failed, check, eventually
from resp_client import OK, Closed, Connection, is_error, is_nil

PREFIX = "s:"
# The keys change after so many, because the search for an order grows exponentially with the unknown outcomes of a key.
OPERATIONS_PER_GENERATION, UNKNOWN_PER_GENERATION = 300, 10
LOCK_TTLS_MS = (300, 3000, 1_800_000)  # shorter than an election, longer than one, and longer than a run
# Seconds; each node has a client for each. The short one lets new requests reach a node that was paused or cut off meanwhile.
TIMEOUTS = (1, 10, 10)
COMPARE_AND_SET = "if (redis.call('GET', ARGV[1]) or 'nil') ~= ARGV[2] then return 0 end redis.call('SET', ARGV[1], ARGV[3]) return 1"


class Refused(Exception):
    """The command was not done."""


@dataclass
class Operation:
    node: object
    key: str
    words: tuple  # as in tests/sim/checkers/linearizability.h
    begin: float
    end: float
    result: str | None  # None: unknown

    def line(self):
        return f"{self.key} {int(self.begin * 1e6)} {int(self.end * 1e6) + 1} {self.result or '?'} {' '.join(self.words)}\n"


@dataclass
class Grant:
    """A lock was granted at some time between `begin` and `end`."""

    node: object
    begin: float
    end: float


def result_text(reply):
    if type(reply) is list:  # of BLPOP
        reply = reply[-1]
    return "nil" if is_nil(reply) else "ok" if reply == OK else reply.decode() if type(reply) is bytes else str(reply)


class Client:
    """One connection at a time to one node. It belongs to one thread."""

    def __init__(self, workload, node, timeout, seed):
        self.workload, self.node, self.timeout, self.dice = workload, node, timeout, random.Random(seed)
        self.connection = None

    def run(self):
        try:
            while not self.workload.is_over.wait(self.dice.uniform(0, self.dice.choice((0.002, 0.04)))):
                self.attempt(self.act)
        except Exception as error:  # noqa: BLE001: the main thread raises it
            self.workload.errors.append(error)
        finally:
            self.close()

    def attempt(self, action):
        """The result of the action; None if it was refused or its connection broke."""
        try:
            if self.connection is None:
                self.connection = Connection(self.node.doors["resp"], 2)
                self.connection.socket.settimeout(self.timeout)
            return action()
        except (Refused, Closed, OSError):
            self.close()  # which also ends a WATCH or MULTI
            time.sleep(0.02)
            return None

    def close(self):
        if self.connection is not None:
            self.connection.close()
            self.connection = None

    def ask(self, *words):
        reply = self.connection.ask(*(str(word).encode() for word in words))
        if is_error(reply):
            check(reply[1].startswith((b"CLUSTERDOWN", b"TRYAGAIN")), f"{self.node.name} answers {words} with {reply[1]}")
            self.workload.refusals.append(reply[1])
            raise Refused
        return reply

    def operate(self, key, words, command=None, result_of=result_text):
        """Records one operation. `result_of` returns None for a reply which says that nothing was done."""
        begin = time.monotonic()
        try:
            result = result_of(self.ask(*(command or (words[0], key, *words[1:]))))
        except (Closed, OSError):
            self.workload.history.append(Operation(self.node, key, words, begin, time.monotonic(), None))
            self.workload.unknown.append(key)
            raise
        if result is not None:
            self.workload.history.append(Operation(self.node, key, words, begin, time.monotonic(), result))
        return result

    def act(self):
        generation = len(self.workload.history) // OPERATIONS_PER_GENERATION + len(self.workload.unknown) // UNKNOWN_PER_GENERATION
        text, number, queue = (f"{PREFIX}{kind}{generation}" for kind in ("text", "number", "queue"))
        value = str(next(self.workload.values))
        actions = (
            (1, lambda: self.operate(text, ("GET",))),
            (1, lambda: self.operate(text, ("SET", value))),
            (1, lambda: self.operate(text, ("SETNX", value))),
            (1, lambda: self.operate(text, ("DEL",))),
            (1, lambda: self.swap_by_script(text, value)),
            (1, lambda: self.swap_by_watch(text, value)),
            (3, lambda: self.operate(number, ("INCR",))),
            (2, lambda: self.operate(number, ("GET",))),
            (2, lambda: self.operate(queue, ("RPUSH", value))),
            (1, lambda: self.operate(queue, ("LPOP",))),
            (1, lambda: self.operate(queue, ("LPOP",), ("BLPOP", queue, 0.2))),
            (3, lambda: self.take_lock(self.dice.choice(LOCK_TTLS_MS))),
            (1, lambda: self.ask("INCR", f"ordinary{self.dice.randrange(8)}")),  # strong writes depend on these
        )
        self.dice.choices([action for _, action in actions], [weight for weight, _ in actions])[0]()

    def swap_by_script(self, key, value):
        """The script declares no key."""
        old = self.operate(key, ("GET",))
        self.operate(key, ("CAS", old, value), ("EVAL", COMPARE_AND_SET, 0, key, old, value))

    def swap_by_watch(self, key, value):
        self.ask("WATCH", key)
        old = self.operate(key, ("GET",))
        self.ask("MULTI")
        self.ask("SET", key, value)
        self.operate(key, ("CAS", old, value), ("EXEC",), lambda reply: None if is_nil(reply) else "1" if reply == [OK] else "error")

    def take_lock(self, ttl_ms):
        """No client releases a lock, so each one must last for its TTL."""
        begin = time.monotonic()
        if self.ask("SET", f"{PREFIX}lock{ttl_ms}", self.node.name, "NX", "PX", ttl_ms) == OK:
            self.workload.grants[ttl_ms].append(Grant(self.node, begin, time.monotonic()))


class Workload:
    """Its clients run for the time of a `with` block. They only append to its lists."""

    def __init__(self, nodes, seed):
        check((BIN / "sim").exists(), f"no sim in {BIN}; `./dev build sim` makes it")
        self.history, self.unknown, self.refusals, self.errors = [], [], [], []
        self.grants = {ttl_ms: [] for ttl_ms in LOCK_TTLS_MS}
        self.values = itertools.count(1)
        self.is_over = threading.Event()
        places = enumerate(itertools.product(nodes, TIMEOUTS))
        self.threads = [threading.Thread(target=Client(self, node, timeout, f"{seed} {i}").run) for i, (node, timeout) in places]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        for thread in self.threads:
            thread.join()
        if self.errors:
            raise self.errors[0]

    def answers(self, since=0):
        """The answered operations that began after this time."""
        return [operation for operation in self.history if operation.result is not None and operation.begin > since]

    def await_progress(self, nodes, when, answers=30):
        """Waits until each of the nodes has answered new operations, and the shortest lock has expired and been granted again."""
        since = time.monotonic()

        def has_answered(node):
            return self.errors or sum(operation.node is node for operation in self.answers(since)) >= answers

        for node in nodes:
            eventually(lambda n=node: has_answered(n), f"{node.name} answers {when}")
        grants = self.grants[min(LOCK_TTLS_MS)]
        eventually(lambda: self.errors or any(grant.begin > since for grant in grants), f"a lock expires {when}")
        if self.errors:
            raise self.errors[0]

    def read_all(self, node):
        """Reads every key and empties every queue, so that the history shows a lost write of any generation."""
        with contextlib.closing(Client(self, node, HANG_TIMEOUT, 0)) as client:

            def read(key, command):
                return eventually(lambda: client.attempt(lambda: client.operate(key, (command,))), f"{node.name} reads {key}")

            for key in sorted({operation.key for operation in self.history}):
                if key.startswith(f"{PREFIX}queue"):
                    while read(key, "LPOP") != "nil":
                        pass
                else:
                    read(key, "GET")

    def find_nonlinearizable(self):
        """A description of operations that have no valid order, or None."""
        lines = "".join(operation.line() for operation in self.history)
        done = subprocess.run([BIN / "sim", "--history"], input=lines, capture_output=True, text=True, timeout=HANG_TIMEOUT)
        if done.returncode != 0 and not done.stdout.startswith("no order"):
            raise Failed(f"sim --history ended with {done.returncode}: {done.stdout}{done.stderr}")
        return done.stdout.strip().replace("; ", "\n  ") if done.returncode != 0 else None

    def find_two_holders(self):
        """A description of two grants of a lock within its TTL, or None. A deadline has whole milliseconds."""
        for ttl_ms, grants in self.grants.items():
            for one, other in itertools.combinations(list(grants), 2):
                apart_ms = 1000 * max(other.end - one.begin, one.end - other.begin)
                if apart_ms < ttl_ms - 1:
                    return f"{one.node.name} and {other.node.name} granted a lock of {ttl_ms} ms within {apart_ms:.0f} ms"
        return None
