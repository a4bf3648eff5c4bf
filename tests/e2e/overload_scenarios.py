"""More requests than a node can serve, and nodes that are slow."""

import select
import signal
import socket
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from harness import PATIENCE, check, check_contains, check_equal, eventually, freeze, need_program, run_kvctl
from resp_client import Connection, encoded, is_error

# A command that takes the node about a millisecond, with a short reply.
BIG = 4_000_000  # bytes, so many that any machine is too slow for the crowd
HEAVY = encoded([b"BITCOUNT", b"big"])
GROWTH = 14  # seconds, after which a node has noticed backlogs that grow


class Crowd:
    """Clients that send at a fixed rate, whether or not they get replies. Each heavy command is followed by an ECHO."""

    def __init__(self, node, clients=60, every=0.02):
        self.sockets = [node.connect("resp") for _ in range(clients)]
        self.received = {sock: bytearray() for sock in self.sockets}
        self.sent, self.every, self.stopped = 0, every, False
        for sock in self.sockets:
            sock.setblocking(False)
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        due = time.monotonic()
        while not self.stopped:
            due += self.every
            request = HEAVY * 2 + encoded([b"ECHO", b"%d" % self.sent])
            for sock in self.sockets:
                check_equal(sock.send(request), len(request), "bytes that the socket takes")
            self.sent += 1
            self.read(max(0.0, due - time.monotonic()))

    def read(self, seconds):
        end = time.monotonic() + seconds
        while ready := select.select(self.sockets, [], [], max(0.0, end - time.monotonic()))[0]:
            for sock in ready:
                self.received[sock] += sock.recv(1 << 20)

    def refused(self):
        return sum(bytes(data).count(b"-TRYAGAIN") for data in self.received.values())

    def stop(self):
        self.stopped = True
        self.thread.join()

    def check_order(self):
        """Every request has its reply, in order."""
        for data in self.received.values():
            lines = bytes(data).split(b"\r\n")
            at = 0
            for number in range(self.sent):
                for _ in range(2):
                    check(lines[at].startswith((b":", b"-TRYAGAIN ")), f"a reply to BITCOUNT: {lines[at]}")
                    at += 1
                check_equal(lines[at + 1], b"%d" % number, "the ECHO behind it")
                at += 2

    def close(self):
        self.stop()
        for sock in self.sockets:
            sock.close()


def scenario_overload(lab):
    """a node that gets too much refuses a part with TRYAGAIN; replies stay in order, and others are served"""
    node = lab.node("a")
    one = Connection(node.doors["resp"], 2)
    one.ask(b"SETRANGE", b"big", b"%d" % BIG, b"x")
    crowd = Crowd(node)
    try:
        # The first refusals free the node, so the backlog of a few other clients may stop growing. They are served in full.
        eventually(lambda: 2 * sum(b"-TRYAGAIN" in data for data in crowd.received.values()) > len(crowd.sockets),
                   "most clients get refusals")
        check_equal(type(one.ask(b"BITCOUNT", b"big")), int, "the reply to a client that waits for it")
        check_equal(one.ask(b"PING"), (b"+", b"PONG"), "PING")
        check_equal(one.ask(b"EVAL", b"return redis.call('SET', KEYS[1], 'v')", b"1", b"k"), (b"+", b"OK"), "EVAL")
        for command in ([b"MULTI"], [b"GET", b"k"], [b"BITCOUNT", b"big"]):
            check(not is_error(one.ask(*command)), f"{command} of a transaction")
        results = one.ask(b"EXEC")
        check_equal((results[0], type(results[1])), (b"v", int), "EXEC")
        with node.connect("resp") as silent:
            silent.sendall(encoded([b"CLIENT", b"REPLY", b"OFF"]) + encoded([b"INCR", b"n"]) * 64 + encoded([b"CLIENT", b"REPLY", b"ON"]))
            check_equal(silent.recv(100), b"+OK\r\n", "CLIENT REPLY ON")
        check_equal(one.ask(b"EVAL", b"return redis.call('GET', 'n')", b"0"), b"64", "increments whose refusal nobody would read")
        check(node.is_ready(), "the node is ready")
        refused = 'starling_overload_refused_total{door="resp"}'
        eventually(lambda: node.metrics()[refused] > 0, "the metric counts the refused requests")
        check_contains(node.kvctl("doctor").stdout, "was overloaded", "kvctl doctor")
    finally:
        crowd.stop()
    one.ask(b"DEL", b"big")  # the requests that still wait would take a slow machine minutes
    eventually(lambda: crowd.read(0.1) or all(d.endswith(b"\r\n%d\r\n" % (crowd.sent - 1)) for d in crowd.received.values()),
               "every request is answered")  # fmt: skip
    crowd.check_order()
    crowd.close()


def scenario_long_pipelines(lab):
    """fifty clients that wait for the replies to each of their long pipelines are not refused"""
    node = lab.node("a")
    pipeline = encoded([b"SET", b"key", b"value"]) * 6_000

    def load(sock, seconds):
        end = time.monotonic() + seconds
        with sock.makefile("rb") as replies:
            while time.monotonic() < end:
                sock.sendall(pipeline)
                check_equal(replies.read(5 * 6_000).count(b"+OK\r\n"), 6_000, "writes of a pipeline")

    sockets = [node.connect("resp", PATIENCE) for _ in range(50)]
    with ThreadPoolExecutor(len(sockets)) as threads:
        list(threads.map(lambda sock: load(sock, 3), sockets))
    for sock in sockets:
        sock.close()


def scenario_shared_connections(lab):
    """fifty connections, each shared by thirty callers that wait for their replies, are not refused"""
    node = lab.node("a")
    Connection(node.doors["resp"], 2).ask(b"SETRANGE", b"big", b"%d" % BIG, b"x")
    idle = {node.connect("resp"): 30 for _ in range(50)}
    end = time.monotonic() + GROWTH
    while time.monotonic() < end:
        for sock in filter(idle.get, idle):
            sock.sendall(HEAVY)
            idle[sock] -= 1
        for sock in select.select(list(idle), [], [], 0.002)[0]:
            replies = sock.recv(1 << 16)
            check(replies and b"-" not in replies, f"replies: {replies[:100]}")
            idle[sock] += replies.count(b"\n")
    for sock in idle:
        sock.close()


def scenario_closed_pipeline(lab):
    """all writes of a client that closes its socket without reading run, also behind commands that take long"""
    slow = encoded([b"INCR", b"n"]) + encoded([b"EVAL", b"for i = 1, 3e6 do end", b"0"]) + encoded([b"GET", b"n"])
    for flags in ((), ("--io-threads", "2")):
        node = lab.node(f"n{len(flags)}", *flags)
        observer = Connection(node.doors["resp"], 2)
        for has_unread_reply in (False, True):  # then the socket closes with a reset
            observer.ask(b"DEL", b"n")
            with node.connect("resp") as sock:
                sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                sock.sendall(slow * 5)
                if has_unread_reply:
                    select.select([sock], [], [], PATIENCE)
                sock.sendall(encoded([b"INCR", b"n"]) * 1000)
            eventually(lambda: observer.ask(b"GET", b"n") == b"1005", "all increments have run")
            eventually(lambda: observer.ask(b"CLIENT", b"LIST").count(b"\n") == 1, "the connection ends")


def scenario_pause_holds_native_clients(lab):
    """CLIENT PAUSE refuses the writes of native clients, and with ALL their reads; questions about the node are answered"""
    node = lab.node("a")
    node.ok("set", "k", "before")
    operator = Connection(node.doors["resp"], 2)
    operator.ask(b"CLIENT", b"PAUSE", b"600000", b"WRITE")
    refused = node.kvctl("-t", "1s", "set", "k", "during")
    check_contains(refused.stderr, "CLIENT PAUSE", "a write in a pause")
    check_equal(refused.returncode, 6, "the exit code of a node that is not ready, which the client library leaves")
    check_equal(node.ok("get", "k"), "before", "a read in a pause of writes")
    operator.ask(b"CLIENT", b"UNPAUSE")
    node.ok("set", "k", "after")
    operator.ask(b"CLIENT", b"PAUSE", b"600000", b"ALL")
    check_contains(node.kvctl("-t", "1s", "get", "k").stderr, "CLIENT PAUSE", "a read in a pause of all")
    check_equal(node.status()["reasons"], [], "the status in a pause")
    check_contains(node.kvctl("doctor").stdout, "warn  the clients of this node are paused", "the doctor in a pause")


def scenario_kvctl_leaves_nodes_that_do_not_serve(lab):
    """kvctl with several addresses gets past nodes that are paused or hang"""
    a, b, c = lab.cluster("a", "b", "c")
    nodes = ",".join(node.doors["client"] for node in (a, b, c))
    operators = [Connection(node.doors["resp"], 2) for node in (a, b, c)]
    for operator in operators[:2]:
        operator.ask(b"CLIENT", b"PAUSE", b"600000", b"WRITE")
    check_equal(run_kvctl("-n", nodes, "set", "k", "v").returncode, 0, "the exit code of a write past two paused nodes")
    operators[2].ask(b"CLIENT", b"PAUSE", b"600000", b"WRITE")
    check_contains(run_kvctl("-n", nodes, "set", "k", "w").stderr, "CLIENT PAUSE", "a write that every node refuses")
    try:
        for node in (a, b):
            freeze(node.process)
        check_equal(run_kvctl("-n", nodes, "-t", "9s", "get", "k").stdout, "v\n", "a read past two nodes that hang")
    finally:
        for node in (a, b):
            node.process.send_signal(signal.SIGCONT)


def scenario_overload_waits(lab):
    """with --overload wait the same crowd gets no error; after CONFIG SET overload refuse it does"""
    node = lab.node("a", "--overload", "wait")
    one = Connection(node.doors["resp"], 2)
    one.ask(b"SETRANGE", b"big", b"%d" % BIG, b"x")
    crowd = Crowd(node)
    try:
        time.sleep(GROWTH)
        eventually(lambda: any(crowd.received.values()), "the node answers somebody")
        check_equal(crowd.refused(), 0, "refused requests")
        check_equal(one.ask(b"CONFIG", b"SET", b"overload", b"refuse"), (b"+", b"OK"), "CONFIG SET")
        eventually(crowd.refused, "the node refuses a part of the requests")
    finally:
        crowd.close()


def scenario_bursts_are_served(lab):
    """clients that wait for their replies see no error, however much they send at once; neither does an import"""
    need_program("redis-benchmark", "redis-tools")
    node = lab.node("a")
    host, port = node.doors["resp"].rsplit(":", 1)
    for clients, pipeline, size, requests in ((500, 100, 3, 1_000_000), (20, 10_000, 3, 1_000_000), (100, 1, 100_000, 30_000)):
        done = subprocess.run(
            ["redis-benchmark", "-h", host, "-p", port, "-t", "set", "-c", str(clients), "-P", str(pipeline),
             "-n", str(requests), "-r", "1000", "-d", str(size), "-q"],
            capture_output=True, text=True, timeout=PATIENCE * 10,
        )  # fmt: skip
        check_equal((done.returncode, done.stderr), (0, ""), f"{clients} clients with {pipeline} commands of {size} B at once")
    many = 1_000_000
    with node.connect("resp", timeout=PATIENCE * 4) as sock:
        threading.Thread(target=sock.sendall, args=(encoded([b"INCR", b"n"]) * many,), daemon=True).start()
        lines = 0
        while lines < many:
            data = sock.recv(1 << 20)
            check(data and b"-" not in data, f"an error in a long pipeline: {data[:100]}")
            lines += data.count(b"\n")
    check_equal([value for name, value in node.metrics().items() if name.startswith("starling_overload")], [0, 0], "refused")
