"""TCP relays on the loopback, for scenarios that delay or change the bytes between two programs."""

import collections
import contextlib
import itertools
import select
import socket
import threading
import time

from harness import count_up, eventually


@contextlib.contextmanager
def relay(address, pass_on):
    """Yields another address for the server at `address`, or for each of a list in turn. pass_on(client, server) gets the two
    sockets of each connection, in a thread of its own. Both are closed when it returns."""
    addresses = itertools.cycle(address if isinstance(address, list) else [address])

    def connect(client):
        host, port = next(addresses).rsplit(":", 1)
        with contextlib.suppress(OSError), client, socket.create_connection((host, int(port))) as server:
            for end in client, server:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            pass_on(client, server)

    def serve():
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=connect, args=(listener.accept()[0],), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield f"127.0.0.1:{listener.getsockname()[1]}"
        listener.shutdown(socket.SHUT_RDWR)  # ends the accept


def arrivals(*ends):
    """Yields (socket, bytes), until one of the sockets is closed."""
    while data := (sender := select.select(ends, [], [])[0][0]).recv(1 << 16):
        yield sender, data


def balancer(addresses):
    """A load balancer that takes the next server for each connection."""
    def pass_on(client, server):
        for sender, data in arrivals(client, server):
            (server if sender is client else client).sendall(data)

    return relay(addresses, pass_on)


class SlowLink:
    """Bytes arrive `seconds` later, in both directions. With a rate, they also wait behind all earlier bytes."""

    def __init__(self, seconds, bytes_per_second=None):
        self.seconds = seconds
        self.bytes_per_second = bytes_per_second
        self.bytes = 0  # that were sent so far
        self.header_bytes = 0  # that TLS, TCP and IP would add: a record for each read, in packets of 1,400 bytes
        self._lock = threading.Lock()

    def pass_on(self, client, server):
        back = threading.Thread(target=self._one_way, args=(server, client), daemon=True)
        back.start()
        self._one_way(client, server)
        back.join()

    def _one_way(self, sender, receiver):
        under_way = collections.deque()  # (time of arrival, bytes); no bytes: the sender has closed
        rate, free_at = self.bytes_per_second, 0
        with contextlib.suppress(OSError):
            is_open = True
            while is_open or under_way:
                left = max(0, under_way[0][0] - time.monotonic()) if under_way else None
                if select.select([sender] if is_open else [], [], [], left)[0]:
                    data = sender.recv(1 << 14 if rate else 1 << 18)
                    is_open = bool(data)
                    with self._lock:
                        self.bytes += len(data)
                        self.header_bytes += 22 + 52 * -(-len(data) // 1400)
                    free_at = max(free_at, time.monotonic()) + (len(data) / rate if rate else 0)
                    under_way.append((free_at + self.seconds, data))
                while under_way and under_way[0][0] <= time.monotonic():
                    receiver.sendall(under_way.popleft()[1])
        with contextlib.suppress(OSError):
            receiver.shutdown(socket.SHUT_RDWR)


@contextlib.contextmanager
def distant_nodes(lab, names, link, flags=()):
    """Yields nodes that are not started yet. They reach each other over `link`, and join the first one."""
    with contextlib.ExitStack() as relays:
        nodes, first = [], []
        for name in names:
            node = lab.prepare(name, *flags)
            address = relays.enter_context(relay(node.doors["peer"], link.pass_on))
            node.flags += ["--advertise", address]
            node.join, first = first, first or [address]
            nodes.append(node)
        yield nodes


@contextlib.contextmanager
def distant_cluster(lab, names, seconds):
    """Like Lab.cluster, with this one-way delay between any two nodes."""
    with distant_nodes(lab, names, SlowLink(seconds)) as nodes:
        for node in nodes:
            node.start()
        for node in nodes:
            eventually(lambda n=node: n.is_ready() and count_up(n) == len(names) - 1, f"{node.name} sees all others")
        yield nodes
