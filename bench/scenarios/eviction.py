#!/usr/bin/env python3
"""How good is eviction? Compares the hit rate with that of Redis, and follows the size of the data under steady writes.

Hit rate: clients read keys of a Zipf distribution, and write those that they miss. All servers replay the same requests, and
have room for the same number of keys. The first third of the requests warms the cache and does not count.
Size: redis-benchmark writes new keys at full speed, while DBSIZE is read at every node.
CPU: the same writes at one node, with and without a bound.
"""

import argparse
import contextlib
import itertools
import pathlib
import random
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "tests" / "e2e" / "support"))

from harness import Lab, Node, check, eventually  # noqa: E402
from redis_tools import cpu_us_after_checkpoint, load, load_command  # noqa: E402
from resp_client import OK, Connection  # noqa: E402
from servers import Redis  # noqa: E402

VALUE = b"v" * 200
KEY_SIZE = 32 + 16 + 16 + len(VALUE)  # as --max-data counts it, with a name of 16 bytes
BATCH = 50


def zipf_requests(keys: int, exponent: float, count: int) -> list[bytes]:
    weights = list(itertools.accumulate(rank**-exponent for rank in range(1, keys + 1)))
    return [b"key:%012d" % rank for rank in random.Random(1).choices(range(keys), cum_weights=weights, k=count)]


def replay(addresses: list[str], requests: list[bytes], rate: int) -> tuple[float, float]:
    """Returns the hit rate in percent, and the mean number of keys. Each key is read at only one of the servers."""
    clients = [Connection(address, 2) for address in addresses]
    hits, counted, sizes = 0, 0, []
    begun = time.monotonic()
    for first in range(0, len(requests), BATCH):
        time.sleep(max(begun + first / rate - time.monotonic(), 0))
        counts = first >= len(requests) // 3
        for number, client in enumerate(clients):
            keys = [key for key in requests[first : first + BATCH] if int(key[4:]) % len(clients) == number]
            client.send([(b"GET", key) for key in keys])
            missed = [key for key in keys if client.read() is None]
            client.send([(b"SET", key, VALUE) for key in missed])
            check(all([client.read() == OK for _ in missed]), "a write was refused")
            hits += counts * (len(keys) - len(missed))
            counted += counts * len(keys)
        if counts and first % (20 * BATCH) == 0:
            sizes.append(clients[0].ask(b"DBSIZE"))
    for client in clients:
        client.close()
    return 100 * hits / counted, sum(sizes) / len(sizes)


def start_cache(lab: Lab, nodes: int, room: int, policy: str) -> list[Node]:
    flags = "--max-data", str(room * KEY_SIZE), "--maxmemory-policy", policy
    cluster: list[Node] = lab.cluster(*"abc"[:nodes], flags=flags)
    eventually(lambda: len({node.status()["data"]["evictor"] for node in cluster}) == 1, "the nodes agree on an evictor")
    time.sleep(0.5)  # a new bound is not enforced at once
    return cluster


def used_memory(client: Connection) -> int:
    return int(client.ask(b"INFO", b"memory").split(b"used_memory:")[1].split()[0])


def hit_rate_of_redis(requests: list[bytes], room: int, policy: str, rate: int) -> tuple[float, float]:
    """Its maxmemory is what it uses for so many keys."""
    with Redis("--maxmemory-policy", policy) as redis, contextlib.closing(Connection(redis.address, 2)) as client:
        for number in range(room):
            client.ask(b"SET", b"key:%012d" % number, VALUE)
        client.ask(b"CONFIG", b"SET", b"maxmemory", b"%d" % used_memory(client))
        client.ask(b"FLUSHALL")
        return replay([redis.address], requests, rate)


def compare_hit_rates(options: argparse.Namespace) -> None:
    requests = zipf_requests(options.keys, options.exponent, options.requests)
    for nodes in 1, 3:
        with Lab() as lab:
            addresses = [node.doors["resp"] for node in start_cache(lab, nodes, options.room, options.policy)]
            rate, keys = replay(addresses, requests, options.rate)
        print(f"Starling, readers at {nodes} node(s)  {rate:5.1f} % hits with {keys:9,.0f} keys", flush=True)
        if nodes == 1:
            room = round(keys)  # the data of Starling lies a little above its bound
    rate, keys = hit_rate_of_redis(requests, room, options.policy, options.rate)
    print(f"Redis                           {rate:5.1f} % hits with {keys:9,.0f} keys", flush=True)


def follow_size(options: argparse.Namespace, nodes: int) -> None:
    with Lab() as lab, contextlib.ExitStack() as stack:
        cluster = start_cache(lab, nodes, options.room, options.policy)
        clients = [stack.enter_context(contextlib.closing(Connection(node.doors["resp"], 2))) for node in cluster]
        writes = options.turnovers * options.room // nodes
        begun, most = time.monotonic(), 0
        commands = [load_command(node, writes, f"SET {node.name}:k:# {VALUE.decode()}", 16, 10**9, clients=4) for node in cluster]
        writers = [stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL)) for command in commands]
        while any(writer.poll() is None for writer in writers):
            most = max(most, *(client.ask(b"DBSIZE") for client in clients))
            time.sleep(0.01)
        check(all(writer.returncode == 0 for writer in writers), "redis-benchmark has failed")
        speed = writes * nodes / (time.monotonic() - begun)
        print(f"writers at {nodes} node(s)  {speed:9,.0f} new keys a second, at most {most / options.room:.3f} of the bound", flush=True)


def compare_cpu(options: argparse.Namespace) -> None:
    """The same new keys go to a node without a bound and to one that evicts."""
    writes = options.turnovers * options.room

    def cost(node: Node) -> float:
        before = cpu_us_after_checkpoint(node)
        load(node, writes, f"SET k:# {VALUE.decode()}", 16)
        time.sleep(1)  # an eviction after BGSAVE would wait for the next periodic checkpoint
        return cpu_us_after_checkpoint(node) - before

    ratios = []
    for _ in range(3):
        with Lab() as lab:
            unbounded = cost(lab.cluster("a")[0])
        with Lab() as lab:
            ratios.append(cost(start_cache(lab, 1, options.room, options.policy)[0]) / unbounded)
    print(f"a SET takes {min(ratios):.1f} to {max(ratios):.1f} times the CPU of one without a bound", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--keys", type=int, default=1_000_000, help="that are requested")
    parser.add_argument("--room", type=int, default=100_000, help="keys that fit into the bound; at least 4000")
    parser.add_argument("--exponent", type=float, default=0.99, help="of the Zipf distribution")
    parser.add_argument("--requests", type=int, default=3_000_000)
    parser.add_argument("--rate", type=int, default=20_000, help="most requests a second: Redis's LRU clock counts seconds")
    parser.add_argument("--turnovers", type=int, default=10, help="the steady writes fill the bound so many times")
    parser.add_argument("--policy", default="allkeys-lru")
    options = parser.parse_args()
    compare_hit_rates(options)
    for nodes in 1, 3:
        follow_size(options, nodes)
    compare_cpu(options)


if __name__ == "__main__":
    main()
