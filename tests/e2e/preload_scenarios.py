"""A node reads small keys into memory after its start."""

import os
import time

from harness import check, check_contains, check_equal, eventually
from resp_scenarios import speaks

WRITES_AND_READS = [
    ("SET # value EX 3600", "GET #"),
    ("INCRBY # 5", "GET #"),
    ("HSET # a 1 b 2", "HGETALL #"),
    ("SADD # " + " ".join(f"member:{i}" for i in range(100)), "SMEMBERS #"),
    ("ZADD # 2 a 1 b", "ZRANGE # 0 -1 WITHSCORES"),
    ("RPUSH # a b c", "LRANGE # 0 -1"),
    ("XADD # 1-1 f v", "XRANGE # - +"),
    ("PFADD # a b c", "PFCOUNT #"),
]
WRITES, READS = zip(*WRITES_AND_READS)
KEYS = 800


def run_on_all_keys(node, commands):
    with speaks(node) as client:
        return [client.ask(*commands[i % len(commands)].replace("#", f"key:{i}").encode().split()) for i in range(KEYS)]


def searches(node):
    time.sleep(0.3)  # the node may serve metrics that are 250 ms old
    return node.metrics()["starling_state_searches_total"]


def scenario_preload_of_all_types(lab):
    """after a restart and on a new member, small keys need no disk; with --no-preload they do"""
    a = lab.node("a")
    run_on_all_keys(a, WRITES)
    answers = run_on_all_keys(a, READS)
    a.digest()  # writes a checkpoint
    a.restart("--no-preload")
    before = searches(a)
    check_equal(run_on_all_keys(a, READS), answers, "the answers from the disk")
    check(searches(a) >= before + KEYS and "the preload" not in a.log(), "a node with --no-preload reads from the disk")
    a.restart()
    eventually(lambda: a.metrics()["starling_log_bytes"] == 0, "a new member needs the state")
    for node in (a, lab.node("b", join=[a])):
        eventually(lambda: f"the preload has read {KEYS} keys" in node.log(), f"{node.name} has all keys in memory")
        before = searches(node)
        check_equal(run_on_all_keys(node, READS), answers, f"the answers of {node.name}")
        check(searches(node) < before + KEYS / len(READS), f"{node.name} reads no type from the disk")


def scenario_no_preload_beyond_memory(lab):
    """a state that is larger than memory stays on the disk"""
    node = lab.node("a", "--memory", "32MiB")
    with speaks(node) as client:
        for batch in range(40):
            client.ask(b"MSET", *(word for i in range(500) for word in (b"%d:%d" % (batch, i), os.urandom(2000))))
    node.digest()  # writes a checkpoint
    node.restart()
    eventually(lambda: "the preload has read" in node.log(), "the preload ends")
    check_contains(node.log(), "0 keys into memory; the state is larger than --memory", "the log")
    check(node.metrics()["starling_table_bytes"] < 1 << 20, "the memtable is nearly empty")
