"""Which node deletes an expired key, and when, on real nodes with right and wrong clocks."""

import pathlib
import signal
import time

from harness import Skip, check, check_contains, check_equal, check_in_time, count_up, cut_off, eventually, freeze
from resp_scenarios import speaks

HOUR = 3600


def clock_off(by):
    """The environment of a process whose wall clock is this many seconds ahead. Its monotonic clock stays right."""
    library = next(pathlib.Path("/usr/lib").glob("*/faketime/libfaketime.so.1"), None)
    if library is None:
        raise Skip("a wrong clock needs Debian package faketime")
    return {"LD_PRELOAD": str(library), "FAKETIME": f"{by:+d}", "DONT_FAKE_MONOTONIC": "1"}


def three_nodes(lab, off_by):
    a, b = lab.cluster("a", "b")
    wrong = lab.prepare("c", join=[a])
    wrong.environment = clock_off(off_by)
    wrong.start()
    for node in (a, b, wrong):
        eventually(lambda n=node: count_up(n) == 2, f"{node.name} sees the others")
    eventually(lambda: abs(abs(skew(wrong, "a") or 0) - abs(off_by)) < 5, "the clock of c is off")
    return a, b, wrong


def skew(node, other):
    return node.metric_of(other, "clock_skew_seconds")


def is_past(deadline):
    """Waits until the millisecond after the deadline."""
    while time.time() * 1000 <= deadline:
        time.sleep(0.001)


def killed_by(*nodes):
    return sum(node.metrics()["starling_expired_keys_total"] for node in nodes)


def scenario_fast_clock_kills_nothing_early(lab):
    """a node whose clock is an hour ahead hides no key early, kills none, and gives deadlines that others keep"""
    a, b, fast = three_nodes(lab, HOUR)
    with speaks(a) as on_a, speaks(b) as on_b, speaks(fast) as on_fast:
        on_a.ask(b"SET", b"from:a", b"v", b"EX", b"100")
        on_a.ask(b"HSET", b"hash:a", b"f", b"v")
        on_a.ask(b"EXPIRE", b"hash:a", b"100")
        on_fast.ask(b"SET", b"from:c", b"v", b"EX", b"100")
        eventually(lambda: on_b.ask(b"EXISTS", b"from:a", b"hash:a", b"from:c") == 3, "b has all of it")
        eventually(lambda: on_fast.ask(b"EXISTS", b"from:a", b"hash:a", b"from:c") == 3, "c has all of it")
        time.sleep(2)  # several heartbeats and sweeps
        for name, client in (("a", on_a), ("b", on_b), ("c", on_fast)):
            for key in (b"from:a", b"hash:a", b"from:c"):
                left = client.ask(b"TTL", key)
                check(90 <= left <= 100, f"TTL of {key.decode()} on {name} is {left}")
            check_equal(client.ask(b"GET", b"from:a"), b"v", f"what {name} reads")
    check_equal(killed_by(a, b, fast), 0, "keys that somebody took away")


def scenario_corrected_clock_kills_nothing_early(lab):
    """a key of a slow clock keeps its TTL if all nodes stop while that clock is corrected, also at a new member"""
    nodes = three_nodes(lab, -HOUR)
    nodes[2].ok("redis", "SET", "session", "v", "EX", "1800")
    nodes[2].wait_converged()
    time.sleep(2)  # a node notes the clocks once a second
    for node in nodes:
        node.stop()
    nodes[2].environment = {}
    for node in reversed(nodes):
        node.start()
    for node in *nodes, lab.node("d", join=[nodes[2]]):
        left = int(node.ok("redis", "TTL", "session"))
        check(1500 < left <= 1801, f"the TTL at {node.name} is {left}")


def scenario_backup_warns_of_slow_time(lab):
    """a backup warns while a slow clock is the cluster's time, and no longer when that member is forgotten"""
    a, backup = lab.node("a"), str(lab.path / "a.backup")
    slow = lab.prepare("b", join=[a])
    slow.environment = clock_off(-HOUR)
    slow.start()
    eventually(lambda: count_up(a) == 1, "a sees b")
    for options in [], ["--files"]:
        check_contains(a.kvctl("backup", backup, *options).stderr, "s behind this machine's", "the warning")
    slow.stop()
    eventually(lambda: count_up(a) == 0, "b is down")
    a.ok("forget", "b", "--force")
    done = a.kvctl("backup", backup)
    check_equal((done.returncode, "behind" in done.stderr), (0, False), f"the backup after {done.stderr!r}")


def scenario_slow_clock_holds_up_its_own_only(lab):
    """a node whose clock is an hour behind loses expired keys when others delete them"""
    a, b, slow = three_nodes(lab, -HOUR)
    with speaks(a) as on_a, speaks(slow) as on_slow:
        on_a.ask(b"SET", b"k", b"v", b"PX", b"300")
        on_a.ask(b"SET", b"end", b"v")
        eventually(lambda: on_slow.ask(b"EXISTS", b"end") == 1, "c has all of it")
        eventually(lambda: on_slow.ask(b"EXISTS", b"k") == 0, "c is told that the key has gone")
        eventually(lambda: killed_by(a, b, slow) == 1, "one node kills it, once")
    for node in (a, b, slow):
        node.wait_converged()
        check_equal(node.export(), {(0, "end"): ("string", "v")}, f"what {node.name} holds")


def scenario_hidden_at_once_killed_once(lab):
    """an expired key is hidden on every node at its deadline, before a node deletes it, and is deleted once"""
    a, b = lab.cluster("a", "b", flags=("--expiry-wait", "3"))
    keys = [b"k%d" % i for i in range(50)]
    with speaks(a) as on_a, speaks(b) as on_b, cut_off(b):
        on_b.send([[b"SET", key, b"v"] for key in keys])
        deadline = int((time.time() + 1.5) * 1000)
        on_b.send([[b"PEXPIREAT", key, b"%d" % deadline] for key in keys])
        check_equal([on_b.read() for _ in range(2 * len(keys))], [(b"+", b"OK")] * 50 + [1] * 50, "what b says")
        visible = on_b.ask(b"EXISTS", *keys)
        check_in_time(time.time() * 1000 < deadline - 10, "the deadline came before b had answered")
        check_equal(visible, 50, "before the deadline")
        is_past(deadline)
        check_equal(on_b.ask(b"EXISTS", *keys), 0, "right behind the deadline, on the node that is cut off")
        check_equal(on_b.ask(b"KEYS", b"*"), [], "what KEYS shows there")
        check_equal(on_a.ask(b"EXISTS", *keys), 0, "on the other side")
        eventually(lambda: killed_by(b) == 50, "b kills them while it is alone")  # else a might do so, too
    for node in (a, b):
        node.wait_converged()
    eventually(lambda: killed_by(a, b) == 50, "each is killed, once")
    time.sleep(1)
    check_equal(killed_by(a, b), 50, "kills")
    check_equal((a.export(), b.export()), ({}, {}), "what is left")


def scenario_write_to_a_hidden_key(lab):
    """a write to an expired key that is not deleted yet makes a new key, without a deadline"""
    a, b = lab.cluster("a", "b")
    with speaks(b) as on_b:
        for make in (["HSET", "h", "old", "1"], ["SADD", "s", "old"], ["ZADD", "z", "1", "old"], ["INCRBY", "n", "41"]):
            on_b.ask(*(word.encode() for word in make))
        b.wait_converged()
        with cut_off(b):
            deadline = int((time.time() + 0.5) * 1000)
            for key in (b"h", b"s", b"z", b"n"):
                check_equal(on_b.ask(b"PEXPIREAT", key, b"%d" % deadline), 1, "PEXPIREAT")
            is_past(deadline)
            on_b.send([[b"HSET", b"h", b"new", b"1"], [b"SADD", b"s", b"new"], [b"ZADD", b"z", b"2", b"new"], [b"INCR", b"n"]])
            check_equal([on_b.read() for _ in range(4)], [1, 1, 1, 1], "each is new")
    for node in (a, b):
        node.wait_converged()
        with speaks(node) as client:
            check_equal(client.ask(b"HGETALL", b"h"), [b"new", b"1"], f"the hash on {node.name}")
            check_equal(client.ask(b"SMEMBERS", b"s"), [b"new"], f"the set on {node.name}")
            check_equal(client.ask(b"ZRANGE", b"z", b"0", b"-1"), [b"new"], f"the sorted set on {node.name}")
            check_equal(client.ask(b"GET", b"n"), b"1", f"the counter on {node.name}")
            check_equal([client.ask(b"TTL", key) for key in (b"h", b"s", b"z", b"n")], [-1] * 4, f"TTLs on {node.name}")


def scenario_renewed_without_a_node(lab):
    """a node that was frozen, down or cut off while the deadlines of keys moved deletes none of them"""
    a, b = lab.cluster("a", "b")
    faults = {
        "frozen": (lambda: freeze(b.process), lambda: b.process.send_signal(signal.SIGCONT)),
        "down": (b.stop, b.start),
        "cut off": (lambda: b.ok("partition"), lambda: b.ok("heal")),
    }
    with speaks(a) as here:
        def ask_all(commands):
            here.send(commands)
            return [here.read() for _ in commands]

        for name, (begin, end) in faults.items():
            keys = [b"%s %d" % (name.encode(), i) for i in range(200)]
            deadline = int(time.time() * 1000) + 3000
            ask_all([[b"SET", key, b"v", b"PXAT", b"%d" % deadline] for key in keys])
            a.wait_converged()
            begin()
            time.sleep(0.3)  # some heartbeats wait for a frozen node, and are old when it reads them
            ask_all([[b"SET", b"other", b"x" * 1000]] * 10_000)
            renewed = ask_all([[b"PERSIST", key] for key in keys])
            check_in_time(renewed == [1] * len(keys), "the keys were renewed before their deadline")
            is_past(deadline + 1000)
            end()
            eventually(lambda: b.is_ready() and count_up(b) == 1, "b is back")
            a.wait_converged()
            check_equal(here.ask(b"EXISTS", *keys), len(keys), f"keys after b was {name}")


def scenario_old_hello(lab):
    """a node that wakes up takes no Hello that has waited for it as proof that it has all writes"""
    a, b = lab.cluster("a", "b")
    keys = [b"k%d" % i for i in range(200)]
    with speaks(a) as on_a, speaks(b) as on_b:
        deadline = int(time.time() * 1000) + 7500
        on_b.send([[b"SET", key, b"v", b"PXAT", b"%d" % deadline] for key in keys])
        check_equal([on_b.read() for _ in keys], [(b"+", b"OK")] * len(keys), "what b says")
        a.wait_converged()
        freeze(b.process)
        try:
            time.sleep(5.5)  # a has given up the link and dialled again
            on_a.send([[b"PERSIST", key] for key in keys])
            check_in_time([on_a.read() for _ in keys] == [1] * len(keys), "the keys were renewed before their deadline")
            is_past(deadline + 500)
        finally:
            b.process.send_signal(signal.SIGCONT)
        eventually(lambda: count_up(a) == 1, "b is back")
        a.wait_converged()
        check_equal(on_a.ask(b"EXISTS", *keys), len(keys), "keys")


def scenario_a_link_that_carries_only_hellos(lab):
    """expiry goes on after --expiry-wait, also at a node that is greeted again and again and then hears nothing"""
    a, b = lab.cluster("a", "b", flags=("--expiry-wait", "8"))
    a.ok("partition", "b")
    with speaks(b) as on_b:
        on_b.ask(b"SET", b"k", b"v", b"PX", b"1000")
    eventually(lambda: killed_by(b) == 1, "b deletes the key")
