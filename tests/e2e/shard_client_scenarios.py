"""Unchanged clients for Redis Cluster, with several shards: docs/reference/clients.md."""

import collections
import contextlib
import itertools
import json
import re
import subprocess

from failover_scenarios import CLUSTER_PROGRAMS, ClusterClient, clients_of, proxy
from harness import (
    HANG_TIMEOUT, Failed, check, check_contains, check_equal, check_in_time, count_up, eventually, free_address, need_program,
)  # fmt: skip
from node_client_scenarios import installed
from redis_tools_scenarios import cli_ok, port_of
from shards import SLOTS, ShardedCluster, ask, count_ready, error_of, key_in, problems_of

LOW, HIGH = range(8192), range(8192, SLOTS)


@contextlib.contextmanager
def cluster_clients(lab, seed, with_redis_cli=True):
    host, port = seed.split(":")
    commands = {name: [*command, port, host] for name, command in clients_of(lab, CLUSTER_PROGRAMS).items()}
    if with_redis_cli:
        need_program("redis-cli", "redis-tools")
        commands["redis-cli"] = ["redis-cli", "-c", "--json", "-h", host, "-p", port]
    with contextlib.ExitStack() as stack:
        yield [stack.enter_context(contextlib.closing(ClusterClient(command, name))) for name, command in commands.items()]


def go_on(clients):
    for client in clients:
        try:
            client.goes_on()
        except Failed as error:
            error.add_note(f"the last errors of {client.name}: {client.errors[-3:]}")
            raise


def check_tools(nodes):
    """`nodes` has one member of each shard."""
    report = cli_ok(nodes[0], "--cluster", "check", nodes[0].doors["resp"])
    for line in ("All nodes agree about slots configuration", f"All {SLOTS} slots covered", f"in {len(nodes)} masters"):
        check_contains(report, line, "redis-cli --cluster check")
    tests = ["set", "get", "incr", "lpush", "sadd", "hset", "zadd", "mset"]
    command = ["redis-benchmark", "--cluster", "-p", port_of(nodes[0].doors["resp"]), "-t", ",".join(tests), "--csv"]
    done = subprocess.run([*command, "-n", "600", "-c", "6"], capture_output=True, text=True, timeout=HANG_TIMEOUT)
    check_equal((done.returncode, done.stderr), (0, ""), "exit code and errors of redis-benchmark")
    check_equal(re.findall(r'^"([A-Z]+)', done.stdout, re.MULTILINE), [test.upper() for test in tests], "tests of redis-benchmark")
    check("MOVED" not in done.stdout, f"redis-benchmark was redirected: {done.stdout[:500]}")
    for node in nodes:
        check(ask(node, "KEYS", "counter:*"), f"redis-benchmark has written nothing at {node.name}")


def scenario_fixed_shards(lab):
    """clients reach the owner of each key, may name several keys with one hash tag, and get an error for keys of several slots"""
    cluster = ShardedCluster(lab, shards=3, members=2)
    with cluster_clients(lab, cluster.shards[1].nodes[1].doors["resp"]) as clients:
        for client in clients:
            for shard in cluster.shards:
                key, neighbour = shard.key(client.name), shard.key(f"{client.name}-neighbour")
                one, other = f"{{{key}}}:one", f"other:{{{key}}}"
                commands = [f"INCRBY {key} 7", f"SADD {one} a b", f"SADD {other} b c", f"SUNIONSTORE {one} {one} {other}", f"SCARD {one}"]
                check_equal([client.ask(command) for command in commands], ["7", "2", "2", "3", "3"], f"replies to {client.name}")
                refusal = client.ask(f"SUNIONSTORE {key} {neighbour}")
                check(re.match("error.*(CROSSSLOT|same (key )?slot)", refusal), f"{client.name} with keys of two slots: {refusal}")
                eventually(lambda: ask(shard.nodes[1], "GET", key) == b"7", f"{shard.name} has the write of {client.name}")
    check_tools([shard.nodes[0] for shard in cluster.shards])


def scenario_two_splits(lab):
    """clients that count while a single shard is split, and split again, meet no error, and every counter is exact"""
    cluster = ShardedCluster(lab, shards=1, members=4)
    a, b, c, d = cluster.nodes
    with cluster_clients(lab, a.doors["resp"]) as clients:
        for client in clients:
            client.repeat(lambda number: f"INCR count:{number % 40}")
        go_on(clients)
        a.ok("shard", "split", "s1", "--new", "s2", "--slots", "8192-16383", "--members", f"{c.name},{d.name}", "--yes")
        go_on(clients)
        a.ok("shard", "split", "s2", "--new", "s3", "--slots", "8192-9999,15000-16383", "--members", c.name)  # the clients' node moves
        go_on(clients)
    counts = collections.Counter(key for client in clients for key in client.acknowledged)
    a.wait_converged()
    stored = [(key.decode(), int(ask(node, "GET", key))) for node in (b, c, d) for key in ask(node, "KEYS", "*")]
    errors = {client.name: client.errors[:3] for client in clients if client.errors}
    if errors or sorted(stored) != sorted(counts.items()):
        pause = max(later - sooner for client in clients for sooner, later in itertools.pairwise(client.times))
        check_in_time(pause < 1, f"a client has timed out after a second, and sent its command again: {errors}")
    check_equal(errors, {}, "errors")
    check_equal(sorted(stored), sorted(counts.items()), "the counters")
    check_tools([a, c, d])
    return f"{counts.total()} increments"


def two_shards(lab, *flags):
    """The one node of s1, and the three of s2, which get the flags."""
    first = lab.node("first", "--shard", "s1", "--slots", "0-8191")
    members = [lab.node("a", "--shard", "s2", "--slots", "8192-16383", "--meet", first.doors["peer"], *flags)]
    members += [lab.node(name, *flags, join=members) for name in "bc"]
    for node in members:
        eventually(lambda: count_up(node) == 2 and not problems_of(node), f"{node.name} sees all others")
    eventually(lambda: count_ready(first) == 4, "s1 sees all members of s2")
    first.ok("shard", "status")
    return first, members


def scenario_a_member_dies(lab):
    """when the member that they use is killed, clients keep the other shard, and continue as docs/reference/clients.md says"""
    first, (a, _, _) = two_shards(lab)
    low, high = key_in(LOW), key_in(HIGH)
    with cluster_clients(lab, first.doors["resp"]) as clients:
        def await_write(client):
            eventually(lambda: all(client.ask(f"INCR {key}").isdigit() for key in (low, high, low)), f"{client.name} writes to both shards")

        for client in clients:
            await_write(client)
        a.kill()
        eventually(lambda: a.doors["resp"] not in error_of(ask(first, "GET", high)), "s1 redirects to another member")
        for client in clients:
            if client.name == "redis":
                check_contains(client.ask(f"INCR {high}"), "error", "node-redis, which waits for the dead member")
                check(client.ask(f"INCR {low}").isdigit(), "node-redis writes to the other shard")
            else:
                await_write(client)
        a.start()
        for client in clients:
            await_write(client)


def scenario_a_member_dies_behind_a_proxy(lab):
    """with one address for all members of a shard, as with the Helm chart, clients continue when a member is killed, and lose no write"""
    front, keys = free_address(), [key_in(LOW), key_in(HIGH)]
    first, members = two_shards(lab, "--advertise-resp", front)
    with proxy(lab, members, front=front), cluster_clients(lab, first.doors["resp"], with_redis_cli=False) as clients:
        for client in clients:
            client.repeat(lambda number, name=client.name: f"SADD {keys[number % 2]} {name}-{number}")
        go_on(clients)
        check(ask(members[0], "CLIENT", "LIST").count(b"\n") > 1, "the clients use the first member")
        members[0].kill()
        go_on(clients)
    members[0].start().wait_converged()
    kept = {element.decode() for node, key in zip((first, members[1]), keys, strict=True) for element in ask(node, "SMEMBERS", key)}
    check_equal([each for client in clients for each in client.acknowledged if each not in kept], [], "acknowledged writes that are lost")


def check_socket_io(seed):
    output = subprocess.check_output(["node", installed() / "socket_io.mjs", seed.doors["resp"]], text=True, timeout=HANG_TIMEOUT)
    clients = "ioredis", "ioredis-sharded", "node-redis", "node-redis-sharded"
    check_equal([json.loads(line) for line in output.splitlines()], [[client, 2, ["here"]] for client in clients], "servers and answers")


def scenario_socket_io_counts_its_servers(lab):
    """both Redis adapters of socket.io count two servers with both clients, on two shards and on a cluster without shards"""
    check_socket_io(ShardedCluster(lab, members=2).nodes[0])
    check_socket_io(lab.cluster("a", "b", flags=["--redis-cluster"])[0])
