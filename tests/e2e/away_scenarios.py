"""State transfer: nodes that were away for too long, or that join a cluster with truncated logs."""

import json
import time

from harness import check, check_equal, cut_off, eventually
from relay import SlowLink, distant_nodes
from resp_client import Connection, is_error

# These flags truncate the log within seconds. Truncation needs frequent checkpoints.
SHORT_LOG = ("--log-budget", "64K", "--checkpoint-bytes", "64K", "--checkpoint-age", "200")


def fill(node, name, count, size=200):
    """Writes so many strings that a state transfer needs several messages."""
    lines = (json.dumps({"db": 0, "key": f"{name}{i}", "type": "string", "value": "x" * size}) for i in range(count))
    node.ok("import", "-", stdin="\n".join(lines) + "\n", timeout=300)


def forgets(node):
    """True once the node's log lacks entries that a member needs, and no truncation is about to begin."""
    metrics = node.metrics()
    below = any(value == 1 for name, value in metrics.items() if name.startswith("starling_peer_below_log"))
    return below and metrics["starling_log_bytes"] < 64 << 10


def takes_over(node):
    return node.metrics()["starling_state_syncs_total"]


def check_same(nodes):
    # Exit code 9: a member is not here yet, as one that still takes over a state.
    eventually(lambda: nodes[0].kvctl("wait", "converged", "--all", "--timeout", "120s", timeout=150).returncode == 0, "all nodes agree", 120)
    digests = {node.name: node.digest() for node in nodes}
    check(len(set(digests.values())) == 1, f"different digests: {digests}")


def scenario_new_member_behind_a_slow_link(lab):
    """the state crosses the link once, though that takes longer than a node waits for an answer; no clock is blamed"""
    link = SlowLink(0.05, bytes_per_second=100_000)
    with distant_nodes(lab, "ab", link, SHORT_LOG) as (a, b):
        fill(a.start(), "k", 900, size=1000)
        eventually(lambda: a.metrics()["starling_log_bytes"] < 64 << 10, "a truncates its log")
        b.start()
        eventually(b.is_ready, "b is ready", 120)
        check_equal(takes_over(b), 1, "state transfers")
        skew = b.metric_of("a", "clock_skew_seconds")
        check(abs(skew) < 2, f"b takes the clock of a to be {skew} s ahead")
        check_same([a, b])
        check(900_000 < link.bytes < 1_700_000, f"{link.bytes} bytes were sent for values of 900,000")


def scenario_away_longer_than_the_log(lab):
    """both sides of a long partition have truncated their logs: no write is lost, and no removed value comes back"""
    a, b, c = nodes = lab.cluster("a", "b", "c", flags=SHORT_LOG)
    a.ok("set-add", "basket", "milk", "bread")
    a.ok("incr", "visits", "10")
    a.ok("set", "gone", "soon")
    a.wait_converged()
    with cut_off(b):
        a.ok("set-rem", "basket", "milk")
        a.ok("del", "gone")
        a.ok("incr", "visits", "5")
        b.ok("set-add", "basket", "eggs")
        b.ok("incr", "visits", "3")
        fill(a, "a", 5000)
        fill(b, "b", 5000)
        for node in nodes:  # also c, because its log could heal b
            eventually(lambda n=node: forgets(n), f"{node.name} has cut its log")
    check_same(nodes)
    check(takes_over(b) > 0, "b was healed by its log: this scenario proves nothing")
    for node in nodes:
        check_equal(node.ok("set-members", "basket"), "bread\neggs", f"basket on {node.name}")
        check_equal(node.ok("get", "visits"), "18", f"visits on {node.name}")
        check_equal(node.kvctl("get", "gone").stdout.strip(), "", f"gone on {node.name}")
        check_equal(node.ok("get", "b4999"), "x" * 200, f"b4999 on {node.name}")
    b.ok("incr", "visits")  # and it goes on
    b.wait_converged()
    check_equal(a.ok("get", "visits"), "19", "visits on a")


def scenario_log_budget(lab):
    """the log keeps to its budget while a member is away and the same keys are written again and again"""
    a, b = lab.cluster("a", "b", flags=("--log-budget", "8M", "--checkpoint-bytes", "8M"))
    b.kill()
    connection = Connection(a.doors["resp"], 2)
    commands = [[b"SET", b"key %d" % i, b"x" * 10_000] for i in range(200)]
    largest = 0
    for _ in range(150):  # 2 MB each
        connection.send(commands)
        check(not any([is_error(connection.read()) for _ in commands]), "SET failed")
        largest = max(largest, a.metrics()["starling_log_bytes"])
        time.sleep(0.08)
    connection.close()
    check(largest < 120 << 20, f"300 MB were written, and the log grew to {largest / 1e6:.0f} MB")
    b.start()
    check_same([a, b])
    return f"at most {largest / 1e6:.0f} MB"


def scenario_killed_while_taking_over(lab):
    """kill -9 at any time of a state transfer, on either side: the node ends with exactly the right data"""
    a, b = lab.cluster("a", "b", flags=SHORT_LOG)
    fill(a, "old", 5000)
    a.wait_converged()
    b.kill()
    a.ok("del", "old7")
    fill(a, "new", 20000)
    eventually(lambda: forgets(a), "a has cut its log")
    for after in (0.05, 0.2, 0.4, 0.8):
        b.launch()
        time.sleep(after)
        b.kill()
    b.start()
    time.sleep(0.1)
    a.kill()
    a.start()
    check_same([a, b])
    check_equal(b.kvctl("get", "old7").stdout.strip(), "", "a deleted key on b")
    check_equal(b.ok("get", "new19999"), "x" * 200, "new19999 on b")


def scenario_joins_a_cluster_without_a_past(lab):
    """a new node joins a cluster with truncated logs, is killed meanwhile, and serves once it has everything"""
    (a,) = lab.cluster("a", flags=SHORT_LOG)
    fill(a, "k", 20000)
    a.ok("incr", "visits", "7")
    eventually(lambda: a.status()["log_bytes"] < 2 << 20, "a has cut its log")
    b = lab.prepare("b", *SHORT_LOG, join=[a])
    for after in (0.05, 0.2, 0.4):
        b.launch()
        time.sleep(after)
        b.kill()
    b.start()
    check_equal(b.ok("get", "k19999"), "x" * 200, "the first thing that b is asked")
    check_equal(b.ok("get", "visits"), "7", "visits on b")
    check_same([a, b])


def scenario_forgotten_and_saved(lab):
    """a forgotten member is refused when it returns, says what to do, and the writes that only it has are salvaged"""
    a, b, c = nodes = lab.cluster("a", "b", "c")
    a.ok("incr", "visits", "10")
    c.ok("set-add", "basket", "bread")
    a.wait_converged()
    with cut_off(c):
        c.ok("incr", "visits", "5")
        c.ok("set-add", "basket", "eggs")
        a.ok("incr", "visits", "1")
        eventually(lambda: a.kvctl("forget", "c").returncode == 0, "a forgets c")
        refused = c.kvctl("forget", "a")  # c is cut off, so it must not decide alone
        check(refused.returncode != 0 and "--force" in refused.stderr, f"c, which is cut off, forgets a: {refused.stderr}")
    eventually(lambda: "kvctl salvage" in c.kvctl("status").stdout, "c says what to do")
    check(c.kvctl("incr", "visits").returncode != 0, "c takes writes that nobody will ever have")
    eventually(lambda: c.kvctl("salvage", a.doors["client"]).returncode == 0, "what only c has is saved")
    c.ok("salvage", b.doors["client"])  # a second salvage changes nothing
    a.wait_converged()
    for node in nodes[:2]:
        check_equal(node.ok("get", "visits"), "16", f"visits on {node.name}")
        check_equal(node.ok("set-members", "basket"), "bread\neggs", f"basket on {node.name}")


def scenario_forget_spares_a_member_that_others_hear(lab):
    """if only one link is down, no output suggests kvctl forget, and the command needs --force"""
    _, b, c = lab.cluster("a", "b", "c")
    b.ok("partition", "c")
    eventually(lambda: "a is connected to it" in c.kvctl("status", "--no-digest").stdout, "c knows that a hears b")
    for command in ("status", "doctor", "health"):
        said = c.kvctl(command)
        check("kvctl forget" not in said.stdout + said.stderr, f"kvctl {command} suggests to forget b: {said.stdout}")
    refused = c.kvctl("forget", "b")
    check(refused.returncode != 0 and "a is connected to it" in refused.stderr, f"kvctl forget: {refused}")
    b.ok("set", "k", "v")
    c.ok("forget", "--force", "b")
    eventually(lambda: not b.is_ready(), "b learns that it is forgotten")
