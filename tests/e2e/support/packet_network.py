"""A simulated network between the peer ports of a cluster. It carries every packet itself.

Every node lives in a network namespace, and its peer port listens on a TUN device. This program reads the packets of
each device and delivers them as the link between the two nodes says: late, twice, out of order, in one direction only, or
not at all. (The kernel's netem does the same, but many machines lack it.) Clients use another, undisturbed interface.
"""

import ctypes
import fcntl
import heapq
import itertools
import os
import pathlib
import random
import select
import struct
import subprocess
import threading
import time
from dataclasses import dataclass

from certificates import Authority, tls_flags
from harness import Node, Skip, check, free_address, need_program, need_root

CLONE_NEWNET = 0x40000000
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
LARGEST_PACKET = 65536


@dataclass
class Link:
    """One direction between two nodes."""

    cut: bool = False
    loss: float = 0.0  # of packets
    twice: float = 0.0
    late_ms: float = 0.0  # the most; packets then overtake each other


class PacketNetwork:
    """The network of one lab, which calls `close`."""

    def __init__(self, lab, seed):
        need_root("a network namespace")
        need_program("ip", "iproute2")
        if not os.path.exists("/dev/net/tun"):
            raise Skip("there is no /dev/net/tun")
        self.dice = random.Random(seed)
        unique = int(free_address().split(":")[1])  # no other scenario of this machine has this port now
        self.tag = f"kv{os.getpid():x}-{unique:04x}"
        self.subnet = f"10.{64 + (unique >> 8)}.{unique & 255}"
        self.tuns = []  # one for each node, by its number
        self.links = {}  # (from, to) -> Link
        self.late = []  # (time, number of the packet, to, packet)
        self.numbers = itertools.count()
        self.wake, self.waker = os.pipe()
        self.carrier = threading.Thread(target=self._carry, daemon=True)
        self.lab = lab
        self.authority = None  # gives nodes certificates; clients must show theirs, too
        # With STARLING_TLS nodes speak TLS to each other, and clients need none.
        self.links_authority = Authority(lab, "links") if os.environ.get("STARLING_TLS") else None
        lab.networks.append(self)
        self.carrier.start()

    # -- nodes --

    def prepare(self, name, *flags, join=(), data=None):
        """Like Lab.prepare, but the node is in a network namespace of its own."""
        number = len(self.tuns)
        space = f"{self.tag}{number}"
        peer, cable = f"{self.subnet}.{number + 1}", f"{self.subnet}.{128 + 4 * number}"
        here, there = f"{cable.rsplit('.', 1)[0]}.{129 + 4 * number}", f"{cable.rsplit('.', 1)[0]}.{130 + 4 * number}"
        _ip("netns", "add", space)
        self.tuns.append(_tun_in(space))
        for link in itertools.product([number], range(number)):
            self.links[link], self.links[link[::-1]] = Link(), Link()
        _ip("link", "add", space, "type", "veth", "peer", "name", "clients", "netns", space)
        _ip("addr", "add", f"{here}/30", "dev", space)
        _ip("link", "set", space, "up")
        for device, address in (("clients", f"{there}/30"), ("peers", f"{peer}/25")):
            _ip("-n", space, "addr", "add", address, "dev", device)
            _ip("-n", space, "link", "set", device, "up")
        _ip("-n", space, "link", "set", "lo", "up")
        rights = ["--insecure"]
        if self.links_authority:
            rights = self.links_authority.flags(name, "--tls-allow-plain", "--insecure")
        if self.authority:
            rights = tls_flags(self.authority.sign(name, peer, there))
        node = NodeInNamespace(self.lab, name, data or self.lab.path / name, [n.doors["peer"] for n in join],
                               ["--allow-faults", *rights, "--memory", "256MiB", *flags])  # fmt: skip
        node.certificate = self.authority and self.authority.client
        node.space, node.number = space, number
        node.doors = {door: f"{peer if door == 'peer' else there}:0" for door in node.doors}
        self.lab.nodes.append(node)
        self._awake()
        return node

    # -- links --

    def between(self, ones, others, *, both_ways=True):
        """The links from `ones` to `others`, and back."""
        for one, other in itertools.product(ones, others):
            if one is not other:
                yield self.links[one.number, other.number]
                if both_ways:
                    yield self.links[other.number, one.number]

    def calm(self):
        for link in self.links.values():
            link.cut, link.loss, link.twice, link.late_ms = False, 0.0, 0.0, 0.0

    # -- the carrier --

    def _awake(self):
        os.write(self.waker, b"!")

    def _carry(self):
        while True:
            wait = max(0.0, self.late[0][0] - time.monotonic()) if self.late else None
            readable, _, _ = select.select([self.wake, *self.tuns], [], [], wait)
            if self.wake in readable and b"." in os.read(self.wake, 100):
                return
            for number, tun in enumerate(self.tuns):
                if tun in readable:
                    self._take(number, os.read(tun, LARGEST_PACKET))
            while self.late and self.late[0][0] <= time.monotonic():
                _, _, to, packet = heapq.heappop(self.late)
                os.write(self.tuns[to], packet)

    def _take(self, number, packet):
        to = packet[19] - 1 if packet[0] >> 4 == 4 else -1  # the last byte of the receiver's address
        link = self.links.get((number, to))
        if link is None or link.cut or self.dice.random() < link.loss:
            return
        for _ in range(2 if self.dice.random() < link.twice else 1):
            when = time.monotonic() + self.dice.random() * link.late_ms / 1000
            heapq.heappush(self.late, (when, next(self.numbers), to, packet))

    def close(self):
        os.write(self.waker, b".")
        self.carrier.join()
        for file in (*self.tuns, self.wake, self.waker):
            os.close(file)
        for number in range(len(self.tuns)):
            # Sockets that could not say goodbye keep a namespace and its devices for minutes. A later network may
            # need the same addresses.
            subprocess.run(["ip", "link", "delete", f"{self.tag}{number}"], check=False, capture_output=True)
            subprocess.run(["ip", "netns", "delete", f"{self.tag}{number}"], check=False)


class NodeInNamespace(Node):
    def command(self, *more):
        return ["nsenter", f"--net=/run/netns/{self.space}", *super().command(*more)]  # `ip netns exec` would copy mounts


def _ip(*command):
    done = subprocess.run(["ip", *command], capture_output=True, text=True)
    if done.returncode != 0:
        raise Skip(f"ip {' '.join(command)}: {done.stderr.strip()}")


def _tun_in(space):
    """Opens a TUN device in that namespace, from a new thread, because a thread cannot always return to its old namespace."""
    found = []

    def open_there():
        with open(pathlib.Path("/run/netns") / space) as namespace:
            if ctypes.CDLL(None, use_errno=True).setns(namespace.fileno(), CLONE_NEWNET) != 0:
                return
        tun = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", b"peers", IFF_TUN | IFF_NO_PI))
        found.append(tun)

    thread = threading.Thread(target=open_there)
    thread.start()
    thread.join()
    check(found, f"no TUN device in {space}")
    return found[0]
