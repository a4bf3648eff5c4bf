"""Nodes on which long commands and scripts never end, or follow each other without a gap."""

from busy_clients import BusyClients
from harness import check, check_contains, check_equal, eventually
from resp_scenarios import speaks

OK = (b"+", b"OK")
SPIN = b"""local function now() local t = redis.call('TIME') return t[1] + t[2] / 1e6 end
local begun = now() while now() < begun + ARGV[1] do end """


def check_progress(lab, load):
    a, b = lab.cluster("a", "b")
    with speaks(a) as here, speaks(b) as there:
        here.ask(b"SADD", b"big", *(b"%d" % i for i in range(20_000)))
        here.ask(b"ACL", b"SETUSER", b"old", b"on", b"nopass")
        a.wait_converged()
        with BusyClients(a, [load] * 8):
            check_equal(here.ask(b"SADD", b"big", b"here"), 1, "a write")
            a.ok("redis", "SADD", "big", "native")
            large = [b"%d" % i + bytes(1_000_000) for i in range(10)]  # more than the hold buffer
            check_equal(there.ask(b"SADD", b"big", *large), 10, "SADD at b")
            check_equal(there.ask(b"ACL", b"DELUSER", b"old"), 1, "DELUSER at b")
            eventually(lambda: here.ask(b"ACL", b"USERS") == [b"default"], "a has the writes of b")
            check_equal(here.ask(b"SCARD", b"big"), 20_012, "members")
            check_equal(here.ask(b"SET", b"brief", b"x", b"PX", b"50"), OK, "SET")
            eventually(lambda: here.ask(b"DBSIZE") == 1, "the expired key is deleted")


def scenario_progress_beside_readers(lab):
    """writes, native requests, replication and expiry go on while long reads of one key overlap"""
    check_progress(lab, (b"SINTERCARD", b"2", b"big", b"big"))


def scenario_progress_beside_scripts(lab):
    """writes, native requests, replication and expiry go on between long scripts"""
    check_progress(lab, (b"EVAL", SPIN, b"0", b"0.02"))


def scenario_stall_is_reported(lab):
    """health, doctor and a metric of both nodes report replication that an endless script stops"""
    a, b = lab.cluster("a", "b")
    with speaks(a) as script, speaks(a) as admin, speaks(b) as there:
        script.send([(b"EVAL", b"while true do end", b"0")])
        eventually(lambda: there.ask(b"INCR", b"n") and a.metric_of("b", "stalled_seconds") > 0, "a stall begins")
        for node, text in (a, "replication from b has made no progress"), (b, "replication to a has made no progress"):
            eventually(lambda: text in node.http("/health")[1], f"the health of {node.name} reports it")
            check_contains(node.kvctl("doctor").stdout, text, "doctor")
        check_equal(admin.ask(b"SCRIPT", b"KILL"), OK, "SCRIPT KILL")
    eventually(lambda: a.metric_of("b", "stalled_seconds") == b.metric_of("a", "stalled_seconds") == 0, "the stall ends")


def scenario_horizon_waits_for_script(lab):
    """no node's horizon passes an entry that a running script is going to add"""
    a, b = lab.cluster("a", "b")
    with speaks(a) as script, speaks(a) as here, speaks(b) as there:
        script.send([(b"EVAL", SPIN + b"return redis.call('XADD', 's', '*', 'f', 'v')", b"0", b"1")])
        horizons = []

        def has_entry(client):
            horizon = int(client.ask(b"CRDT.HORIZON").split(b"-")[0])
            return client.ask(b"XLEN", b"s") or horizons.append(horizon)

        eventually(lambda: all([has_entry(here), has_entry(there)]), "both nodes have the entry")
        entry_ms = int(script.read().split(b"-")[0])
        check(max(horizons) <= entry_ms, f"a horizon was {max(horizons) - entry_ms} ms beyond the missing entry")
