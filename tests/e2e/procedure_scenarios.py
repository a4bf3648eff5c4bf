"""The procedures of docs/operate/membership.md and troubleshoot.md, run by their literal commands."""

import json
import re
import shutil

import manual
from backup_scenarios import ask_all, redis
from harness import check, check_contains, check_equal, count_up, cut_off, eventually, free_address
from manual import section
from recovery_scenarios import ask, empty_and_join
from resp_client import is_error


def numbered_steps(heading):
    return manual.commands(section(heading).split("\n1. ")[1].split("\n\n")[0])


def task(name):
    return manual.commands(re.search(rf"\| {name} \|.*", section("Change the cluster"))[0])


def run_once_possible(node, command, names=None):
    eventually(lambda: manual.attempt(node, command, names).returncode == 0, command, step=0.3)


def scenario_change_the_cluster(lab):
    """a node is added, moved, replaced and removed, and its writes stay"""
    a, _, c = lab.cluster("a", "b", "c")
    c.doors["peer"] = free_address()
    ask(c.restart(), "INCR n")
    c.wait_converged()
    ask(empty_and_join(c, a), "INCR n")
    (forget,) = task("replace a node that lost its disk")
    run_once_possible(a, forget, {"NAME": "c"})
    wait, forget = task("remove a node")
    run_once_possible(c, wait)
    c.stop()
    run_once_possible(a, forget, {"NAME": "c"})
    check_equal(([member["name"] for member in a.status()["members"]], a.ok("get", "n")), (["b"], "2"), "members and data")


def scenario_forgotten_member_returns(lab):
    """the writes of a forgotten member are salvaged, and it joins again"""
    a, b, c = lab.cluster("a", "b", "c")
    with cut_off(c):
        ask(c, "INCRBY n 5")
        forget = manual.commands(section("Unreachable members").split("will not return**")[1])[0]
        run_once_possible(a, forget, {"NAME": "c"})
    eventually(lambda: not c.is_ready(), "c is refused")
    (salvage,) = numbered_steps("A forgotten member that returns")
    run_once_possible(c, salvage, {"ADDRESS-OF-THE-REFUSED-NODE": c.doors["client"]})
    empty_and_join(c, b).wait_converged()
    check_equal(c.ok("get", "n"), "5", "the salvaged counter")


def scenario_verify_and_repair(lab):
    """a node replaces its state on request"""
    a, b = lab.cluster("a", "b")
    ask(a, "INCR n")
    a.wait_converged()
    verify, _, repair_by_majority, repair_by_name, wait = manual.commands(section("Corrupt data"))
    for count, repair in enumerate([repair_by_majority, repair_by_name], 1):
        run_once_possible(a, wait)
        run_once_possible(a, repair, {"NODE": b.doors["client"], "NAME": "a"})
        eventually(lambda n=count: b.metrics()["starling_state_syncs_total"] == n and b.is_ready(), "b has copied the state")
    run_once_possible(a, verify)
    check_equal(b.ok("get", "n"), "1", "the counter")


def scenario_copied_directory(lab):
    """two processes on copies of one directory become two members, with the writes of both"""
    a, b = lab.cluster("a", "b")
    b.stop()
    shutil.copytree(b.data, lab.path / "twin")
    ask(b.start(), "INCR n")
    twin = lab.node("twin")
    ask(twin, "INCR n")
    (wait,) = numbered_steps("Copied directories")
    run_once_possible(twin, wait)
    empty_and_join(twin, a)
    b.restart()
    eventually(lambda: count_up(b) == 2, "b sees the others")
    b.wait_converged()
    check_equal(twin.ok("get", "n"), "2", "the counter")


def conflict(*writes):
    """Takes pairs of a node and its commands. The last node wins, because its writes are the latest."""
    for node, _ in writes:
        node.ok("partition")
    for node, commands in writes:
        ask_all(redis(node), *commands)
        node.status()  # takes more than the millisecond by which clocks count
    for node, _ in writes:
        node.ok("heal")
    writes[0][0].wait_converged()


def lost(node, key):
    return [json.loads(line) for line in node.ok("lost", key, "-o", "json").splitlines()]


def scenario_recover_a_value(lab):
    """a value that lost is read whole after a restart, and one command makes it the winner"""
    a, b = lab.cluster("a", "b")
    long = bytes(range(128, 256)) * 4000
    conflict((a, [["MSET", "greeting", "hello", "doc", long]]), (b, [["MSET", "greeting", "hi", "doc", "short"]]))
    b.restart()
    manual.replay(b, section("Recover a value that lost"), {"berlin:31622400:7": lost(a, "greeting")[0]["id"]})
    check_equal(b.ok("lost", "doc", lost(b, "doc")[0]["id"]).encode(errors="surrogateescape"), long, "the long value")
    for command in numbered_steps("Wrong clocks"):
        manual.run(b, command, {"KEY": "doc"})
    b.wait_converged()
    check_equal(ask(a, "GET doc"), [long], "the promoted value")
    for command in "lost", "promote":
        check_contains(a.fails(3, command, "doc"), "no value that lost", command)


def scenario_several_losers(lab):
    """one of several losers needs its ID and the permission to write, and TTLs stay"""
    a, b = lab.cluster("a", "b")
    conflict((a, [["HSET", "h", "f", "af", "g", "ag"], ["SET", "k", "a"]]), (b, [["HSET", "h", "f", "bf", "g", "bg"], ["SET", "k", "b"]]))
    ask(a, "EXPIREAT k 4102444800", "HEXPIREAT h 4102444800 FIELDS 1 f", "ACL SETUSER reader on >secret %R~* +@all")
    ids = {value["element"]: value["id"] for value in lost(a, "h")}
    check(is_error(redis(a).ask(b"CRDT.PROMOTE", b"h")), "a promotion without an ID is refused")
    a.fails(3, "promote", "h", "b:1:1")
    a.ok("--user", "reader", "lost", "h", env={"KVCTL_PASSWORD": "secret"})
    a.fails(7, "--user", "reader", "promote", "h", ids["f"], env={"KVCTL_PASSWORD": "secret"})
    check_equal(ask(a, f"CRDT.PROMOTE h {ids['f']}", "CRDT.PROMOTE k", "HMGET h f g", "HEXPIRETIME h FIELDS 1 f", "EXPIRETIME k"),
                [1, 1, [b"af", b"bg"], [4102444800], 4102444800], "the data")


# The write that loses, the one that wins, the output of `lost`, and a read with its reply after the promotion.
LOSERS = [
    ("ZADD score 1.5 m", "ZADD score 2 m", ["1.5"], "ZRANGE score 0 -1 WITHSCORES", [b"m", b"1.5"]),
    ("LSET element 1 a", "LSET element 1 b", ["a"], "LRANGE element 0 -1", [b"x", b"a"]),
    ("INCRBY sum 5", "SET sum text", ["5"], "INCR sum", 6),
    ("HINCRBY field f 5", "HSET field f text", ["5"], "HGET field f", b"5"),
    ("SET string v", "HINCRBY string f 1", ["v"], "GET string", b"v"),
    ("HINCRBY hash f 1", "RPUSH hash x", ["f", "1"], "HGETALL hash", [b"f", b"1"]),
    ("RPUSH list x y", "SET list v", ["x", "y"], "LRANGE list 0 -1", [b"x", b"y"]),
    ("SADD set x", "ZADD set 1 m", ["x"], "SCARD set", 1),
    ("ZADD zset 1 m", "XADD zset 1 f v", ["m", "1"], "ZCARD zset", 1),
    ("XADD stream 1 f v", "PFADD stream x", ["1-0", "1", "f", "v"], "XLEN stream", 1),
]


def scenario_every_kind_of_loser(lab):
    """scores, list elements, hidden increments and hidden types are read and promoted"""
    a, b = lab.cluster("a", "b")
    ask(a, "RPUSH element x y")
    a.wait_converged()
    conflict((a, [row[0].split() for row in LOSERS]), (b, [row[1].split() for row in LOSERS]))
    for write, _, value, _, _ in LOSERS:
        key = write.split()[1]
        check_equal([one["value"] for one in lost(b, key)], [value], f"the loser of {key}")
        b.ok("promote", key)
        b.fails(3, "lost", key)
    b.wait_converged()
    a.ok("verify")
    check_equal(ask(a, *(row[3] for row in LOSERS)), [row[4] for row in LOSERS], "the promoted values")
