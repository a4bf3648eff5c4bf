"""A TCP balancer on the loopback, which spreads the connections of an application over several nodes."""

import contextlib
import random
import socket
import threading

from relay import arrivals


def random_orders(addresses):
    """Yields the order in which a connection tries the addresses. Each address is the first once in each round."""
    while True:
        order = random.sample(addresses, len(addresses))
        for first in range(len(order)):
            yield order[first:] + order[:first]


def connect_to_first(addresses):
    for address in addresses:
        host, port = address.rsplit(":", 1)
        with contextlib.suppress(OSError):
            return socket.create_connection((host, int(port)))
    raise ConnectionRefusedError(f"none of {addresses} listens")


def pass_on(client, addresses):
    with contextlib.suppress(OSError), client, connect_to_first(addresses) as server:
        for end in client, server:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        for sender, data in arrivals(client, server):
            (server if sender is client else client).sendall(data)


@contextlib.contextmanager
def balancer(addresses):
    """Yields an address. Each connection to it goes to a random one of the servers that listen, and ends if that server dies."""

    def serve():
        with contextlib.suppress(OSError):
            for order in random_orders(addresses):
                threading.Thread(target=pass_on, args=(listener.accept()[0], order), daemon=True).start()

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        try:
            yield f"127.0.0.1:{listener.getsockname()[1]}"
        finally:
            listener.shutdown(socket.SHUT_RDWR)  # ends the accept
