"""Nodes in the regions eu, us and ap, behind relays that delay the links between regions and count their bytes."""

import contextlib
import re
import socket

from harness import count_up, eventually
from relay import SlowLink, relay

REGIONS = ("eu", "us", "ap")
ROUND_TRIP_MS = {("eu", "us"): 70, ("ap", "us"): 80, ("ap", "eu"): 140}


class Regions(contextlib.ExitStack):
    """A node is called like its region and a digit. All nodes get `flags`."""

    def __init__(self, lab, flags=()):
        super().__init__()
        self.lab, self.flags = lab, flags
        self.nodes = {}  # by name
        self.links = {pair: SlowLink(ms / 2000) for pair, ms in ROUND_TRIP_MS.items()}
        self._addresses = {}

    def prepare(self, name, join=None):
        """A node with an empty directory, which is not started yet."""
        node = self.lab.prepare(name, "--zone", name[:2], "--memory", "64M", *self.flags, data=self.lab.path / f"{len(self.lab.nodes)}")

        def pass_on(client, server):
            if sender := re.search(rb"(eu|us|ap)\d\0", client.recv(4096, socket.MSG_PEEK)):  # the first name in its Hello
                self.links.get(tuple(sorted([sender[1].decode(), name[:2]])), SlowLink(0)).pass_on(client, server)

        self._addresses[name] = self.enter_context(relay(node.doors["peer"], pass_on))
        node.flags += ["--advertise", self._addresses[name]]
        node.join = [self._addresses[join]] if join else []
        self.nodes[name] = node
        return node

    def start(self, members=3):
        """Starts so many members in each region, and returns them."""
        first, *others = (f"{region}{number + 1}" for region in REGIONS for number in range(members))
        self.prepare(first).start()
        for name in others:
            self.prepare(name, join=first).launch()
        for name in others:
            self.nodes[name].await_ready_line()
        self.await_links()
        return list(self.nodes.values())

    def await_links(self):
        for node in self.nodes.values():
            eventually(lambda: node.is_ready() and count_up(node) == len(self.nodes) - 1, f"{node.name} sees all others")

    def of(self, region):
        return [node for name, node in self.nodes.items() if name.startswith(region)]

    def bytes_between(self):
        """All bytes between regions so far, with the headers of TLS, TCP and IP."""
        return sum(link.bytes + link.header_bytes for link in self.links.values())
