"""Nodes with little memory, by short runs of bench/scenarios/small_memory.py (needs a memory cgroup, so root), and memory that is freed."""

import contextlib
import json
import subprocess
import time

from certificates import Authority
from door_scenarios import resident_mib
from harness import BIN, ROOT, Skip, check, check_equal, eventually, need_redis_py
from resp_scenarios import speaks
from start_scenarios import cpu_seconds
from tls_scenarios import redis_py


def small_memory(lab, *args):
    done = subprocess.run(
        [ROOT / "bench/scenarios" / "small_memory.py", *args, "--kvd", BIN / "kvd", "--dir", lab.path],
        capture_output=True, text=True, timeout=300,
    )  # fmt: skip
    if done.returncode == 3:
        raise Skip(done.stderr.strip())
    check_equal(done.returncode, 0, f"exit code of small_memory.py {' '.join(args)}: {done.stdout}{done.stderr}")
    result = json.loads(done.stdout)
    check_equal(result["at_the_end"]["kills"], 0, "kills by the kernel")
    return result


def scenario_more_data_than_memory(lab):
    """data larger than a memory cgroup: no kill, every answer right"""
    result = small_memory(lab, "capped", "--limit", "128M", "--data", "160M", "--seconds", "2")
    check(result["at_the_end"]["own_mib"] < 128, f"memory of the process: {result}")
    return f"{result['per_second']} commands a second, {result['at_the_end']['own_mib']} MiB"


def scenario_edge_node(lab):
    """a node with the flags for small machines serves sensors within 64 MiB"""
    result = small_memory(lab, "edge", "--seconds", "5")
    check(result["readings"] > 100, f"too few readings: {result}")
    return f"{result['readings']} readings, {result['own_mib_most']} MiB"


def is_idle(node):
    """True if the process has used less than a twentieth of a core for two seconds."""
    before = cpu_seconds(node)
    time.sleep(2)
    return cpu_seconds(node) - before < 0.1


def scenario_freed_memory(lab):
    """some seconds after FLUSHALL the system has the memory of 300,000 values back"""
    node = lab.node("a")
    empty = resident_mib(node)
    with speaks(node) as client:
        value = bytes(300)
        for begin in range(0, 300_000, 10_000):
            pairs = [word for i in range(begin, begin + 10_000) for word in (b"key:%d" % i, value)]
            check_equal(client.ask(b"MSET", *pairs), (b"+", b"OK"), "MSET")
        eventually(lambda: is_idle(node), "the checkpoint after the load has ended")
        full = resident_mib(node)
        check(full > empty + 90, f"{full} MiB with the values, {empty} MiB before")
        check_equal(client.ask(b"FLUSHALL"), (b"+", b"OK"), "FLUSHALL")
    eventually(lambda: resident_mib(node) < empty + (full - empty) / 2, "half of the memory is back")
    return f"{empty} MiB empty, {full} full, {resident_mib(node)} afterwards"


def page_faults(node):
    with open(f"/proc/{node.process.pid}/stat") as stat:
        return int(stat.read().rpartition(")")[2].split()[7])


def scenario_large_values_reuse_memory(lab):
    """a node that takes large values with little CPU does not get new pages for each of them"""
    node = lab.node("a")
    value = bytes(1 << 20)
    faults = []
    with speaks(node) as client:
        def reuses_memory():
            before = page_faults(node)
            for _ in range(40):
                check_equal(client.ask(b"SET", b"key", value), (b"+", b"OK"), "SET")
                time.sleep(0.05)
            faults.append((page_faults(node) - before) // 40)
            return faults[-1] < len(value) // 4096 // 2

        eventually(reuses_memory, "a value needs fewer page faults than half of its pages")
    return f"{faults[-1]} page faults for a value of 1 MiB"


def scenario_gaps_between_pages(lab):
    """an idle node returns the memory of deleted values that lie between others"""
    node = lab.node("a")
    with speaks(node) as client:
        for i in range(600):
            check_equal(client.ask(b"SET", b"key:%d" % i, bytes(250_000)), (b"+", b"OK"), "SET")
        eventually(lambda: is_idle(node), "the checkpoint after the load has ended")
        full = resident_mib(node)
        # A node keeps freed memory only while it is busy.
        end = time.monotonic() + 2.5
        while time.monotonic() < end:
            client.ask(b"EVAL", b"for i = 1, 1e6 do end", b"0")
        check_equal(client.ask(b"DEL", *(b"key:%d" % i for i in range(600) if i % 4)), 450, "DEL")
    eventually(lambda: resident_mib(node) < full - 80, "most of the 107 MiB are back")


def scenario_pool_with_large_values(lab):
    """no connection of a pool is cut off because each has once sent a large value"""
    node = lab.node("a", "--memory", "256MiB")  # all connections together may hold 160 MiB
    with contextlib.ExitStack() as stack:
        pool = [stack.enter_context(speaks(node)) for _ in range(40)]
        for client in pool:
            client.ask(b"SETNX", b"key", bytes(5 << 20))
        check_equal(node.rejected("resp"), 0, "connections that were cut off")
        check_equal([client.ask(b"STRLEN", b"key") for client in pool], [5 << 20] * 40, "STRLEN")


def scenario_idle_connections_shrink(lab):
    """idle connections keep no room for their largest request and reply, also with TLS and I/O threads"""
    authority = Authority(lab)
    plain, secure = lab.node("a"), authority.node(lab, "b", "--io-threads", "1")
    host, port = plain.doors["resp"].split(":")
    pools = {plain: [need_redis_py().Redis(host=host, port=int(port)) for _ in range(20)],
             secure: [redis_py(secure, authority.client) for _ in range(20)]}
    empty = {node: resident_mib(node) for node in pools}
    for pool in pools.values():
        pool[0].hset("hash", mapping={i: bytes(40_000) for i in range(100)})
        for client in pool:
            check_equal(len(client.echo(bytes(4 << 20))), 4 << 20, "ECHO")
            check_equal(len(client.hgetall("hash")), 100, "HGETALL")
            check_equal(client.exists(*[b"k"] * 70_000), 0, "EXISTS")
    for node in pools:
        eventually(lambda n=node: resident_mib(n) < empty[n] + 40, f"{node.name} has freed the buffers")
    return ", ".join(f"{resident_mib(node) - empty[node]} MiB more" for node in pools)


def scenario_large_collections_shrink(lab):
    """some seconds after its load a large set takes less than half of the memory, and still has every member"""
    node = lab.node("a")
    empty = resident_mib(node)
    with speaks(node) as client:
        for begin in range(0, 600_000, 10_000):
            check_equal(client.ask(b"SADD", b"s", *(b"member:%d" % i for i in range(begin, begin + 10_000))), 10_000, "SADD")
        full = resident_mib(node)
        eventually(lambda: resident_mib(node) < empty + 36, "a member takes less than 63 bytes")
        small = resident_mib(node)
        check_equal(client.ask(b"SADD", b"s", *(b"member:%d" % i for i in range(0, 600_001, 20))), 1, "new members")
    return f"{empty} MiB empty, {full} after the load, {small} afterwards"
