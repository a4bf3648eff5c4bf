"""Damaged state files: how a node reports them, and how it repairs its state from a peer."""

import concurrent.futures
import contextlib
import itertools
import json
import random
import re
import shlex
import subprocess
import threading

from harness import BIN, ROOT, check, check_contains, check_equal, count_up, eventually, freeze, need_program, run_kvctl
from power_cuts import Resp
from relay import balancer
from resp_client import Connection

KEYS = 20_000
SMALL_TABLES = ("--state-file-bytes", "64K", "--checkpoint-bytes", "256K", "--memory", "64MiB")


def write_keys(node):
    """Writes in several rounds with a checkpoint after each, so that compactions create many tables."""
    values = random.Random(1)
    with Resp(node) as client:
        for _ in range(5):
            for first in range(0, KEYS, 1000):
                client.ask_all([(b"SET", b"key %d" % i, values.randbytes(50)) for i in range(first, first + 1000)])
            node.digest()
    eventually(lambda: len(tables(node)) > 10, "the state has many tables")


def tables(node):
    return sorted((node.data / "state").glob("*.sst"))


def compacted_tables(node):
    """A block of these has neighbouring keys. One block of a small checkpoint may span nearly all keys."""
    return [table for table in tables(node) if b"external_sst_file" not in table.read_bytes()]


def flip_first_blocks(all_tables):
    """Flips a bit in the first block of every third table except the first. A scan enters a table there."""
    for table in all_tables[1::3]:
        damaged = bytearray(table.read_bytes())
        damaged[100] ^= 1
        table.write_bytes(damaged)


def reasons(node):
    return "; ".join(node.status()["reasons"])


def scenario_damaged_tables_heal(lab):
    """a node whose tables are damaged says so, takes the state of another one, and keeps what only it has"""
    a, b = lab.cluster("a", "b", flags=SMALL_TABLES)
    write_keys(a)
    a.wait_converged()
    digest = b.digest()
    a.ok("partition")
    a.ok("set", "only at a", "kept")
    a.restart()
    check(len(tables(a)) > 10, f"the state has only {len(tables(a))} tables")
    a.stop()
    b.stop()  # so that b does not heal a meanwhile
    flip_first_blocks(tables(a))
    a.launch()  # it may find the damage before it is ready
    eventually(a.is_live, "the damaged node begins")
    check_equal(a.kvctl("export").returncode == 0, False, "an export of damaged tables ends as if it were whole")
    eventually(lambda: not a.is_ready(), "a damaged node is not ready")
    check_contains(reasons(a), "stored data is corrupt", "why it is not ready")
    c = lab.prepare("c", *SMALL_TABLES, join=[a])
    c.launch()
    eventually(c.is_live, "a new node begins, while only a damaged one is there")
    b.start()
    eventually(a.is_ready, "the damaged node has taken the state of the other one")
    c.await_ready_line()
    a.wait_converged()
    check_equal(a.ok("get", "only at a"), "kept", "what only the damaged node had")
    check_equal(a.digest(), c.digest(), "digest of the node that joined meanwhile")
    check(a.digest() != digest, "the write that only a had is in the digest")
    checked = json.loads(a.ok("verify", "-o", "json"))
    check(checked["sound"] and len(checked["read"]) == 3, f"verify after all that says {checked}")
    with Resp(a) as client:
        found = client.ask(b"EXISTS", *(b"key %d" % i for i in range(KEYS)))
        check_equal(found, KEYS, "keys at the node that was damaged")
    return f"{len(tables(a))} tables"


def scenario_damaged_log_is_bypassed(lab):
    """a member that needs a damaged record of the log gets the state instead, and nobody is told to wipe a node"""
    a, b = lab.cluster("a", "b")
    b.stop()
    a.ok("set", "early", "a value to find in the log")
    a.ok("set", "late", "too")
    a.digest()  # a checkpoint
    a.stop()
    segment = next(path for path in (a.data / "log").glob("*.segment") if b"to find in the log" in path.read_bytes())
    segment.write_bytes(segment.read_bytes().replace(b"to find in the log", b"to find in the fog"))
    a.start()
    b.start()
    a.wait_converged()
    check_equal([b.ok("get", "early"), b.ok("get", "late")], ["a value to find in the log", "too"], "the keys at b")
    check_contains(a.log(), "cannot read the log for b", "the log of a")
    check("--join" not in a.log(), f"advice to start anew in {a.log()}")


def scenario_verify_names_damage(lab):
    """kvctl verify reads on behind damage and names keys; a sole member goes on serving what it can read"""
    a = lab.node("a", *SMALL_TABLES)
    write_keys(a)
    a.ok("verify")
    check_equal(a.metrics()["starling_data_damaged"], 0, "the metric of a sound node")
    a.restart()
    a.stop()
    flip_first_blocks(compacted_tables(a))
    a.start()
    done = a.kvctl("verify", "-o", "json")
    check_equal(done.returncode, 6, f"exit code of verify, which said {done.stdout[:500]}")
    found = json.loads(done.stdout)
    check(not found["sound"] and found["damaged"], f"verify says {found}")
    check(found["read"][0]["cells"] > KEYS * 0.9, "verify ends at the first damage")
    eventually(lambda: not a.is_ready(), "not ready after that")
    check_equal(a.metrics()["starling_data_damaged"], 1, "the metric that the alert reads")
    a.fails(7, "repair")
    a.ok("set", "new", "written")
    check_equal(a.ok("get", "new"), "written", "what a damaged node serves")
    a.stop()
    a.launch()
    eventually(lambda: "an earlier start has found this" in a.log(), "the next start logs the damage, too")


def scenario_damage_names_no_key(lab):
    """only the log names corrupt keys; without a login, /readyz does not even quote the error"""
    a = lab.node("a", "--no-preload")
    values = random.Random(3)
    with Resp(a) as client:
        client.ask_all([(b"SET", b"key %d" % i, values.randbytes(200)) for i in range(3000)])
    a.digest()  # a checkpoint
    a.stop()
    table = max(tables(a), key=lambda one: one.stat().st_size)
    with table.open("r+b") as file:
        file.seek(table.stat().st_size // 2)
        file.write(bytes(64))
    a.start()
    with contextlib.closing(Connection(a.doors["resp"], 2)) as client:
        for i in range(3000):
            client.ask(b"GET", b"key %d" % i)
    eventually(lambda: re.search(r"first seen at .*key \d", a.log()), "the log names a corrupt key")
    eventually(lambda: "stored data is corrupt" in a.http("/faults")[1], "the fault is listed")
    for path in "/readyz", "/readyz?for=reads", "/health", "/faults", "/metrics":
        check(not re.search(r"key \d", a.http(path)[1]), f"{path} names a key: {a.http(path)[1][:500]}")
    a.ok("redis", "ACL", "SETUSER", "admin", "on", "nopass", "~*", "+@all")
    a.ok("redis", "ACL", "SETUSER", "default", "resetkeys")
    check_contains(a.kvctl("verify").stderr, "no permission", "verify without a login")
    a.ok("--user", "admin", "redis", "ACL", "SETUSER", "default", ">secret", env={"KVCTL_PASSWORD": "any"})
    eventually(lambda: "stored data is corrupt\n" in a.http("/readyz")[1], "/readyz gives only the kind of the problem")


def change_stored_text(node, old, new):
    """Changes a row of a stopped node as bad memory would: its checksums are right afterwards."""
    need_program("ldb", "rocksdb-tools")
    ldb = ["ldb", f"--db={node.data / 'state'}", "--hex", "--try_load_options=false"]
    rows = subprocess.check_output([*ldb, "scan"], text=True).splitlines()
    key, value = next(row for row in rows if old.hex().upper() in row).split(" : ")
    subprocess.run([*ldb, "put", key, value.replace(old.hex().upper(), new.hex().upper())], check=True, stdout=subprocess.DEVNULL)


def churn(node, stop):
    """Sets and deletes keys of all buckets. Some exist only for a moment, so that a snapshot of one member has them."""
    numbers = random.Random(2)
    with Resp(node) as client:
        while not stop.wait(0.005):
            client.ask_all([(b"SET", b"key %d" % numbers.randrange(KEYS), b"newer") for _ in range(20)])
            client.ask_all([(b"DEL", b"job %d" % numbers.randrange(20)) for _ in range(10)])
            client.ask_all([(b"SADD", b"job %d" % numbers.randrange(20), b"runs") for _ in range(10)])


def scenario_verify_beside_writes(lab):
    """kvctl verify names the one key that has diverged while clients write, and costs each member a few checkpoints"""
    a, b = lab.cluster("a", "b")
    with Resp(a) as client:
        client.ask_all([(b"SET", b"key %d" % i, b"value") for i in range(KEYS)])
    a.ok("set", "quiet", "the right text")
    a.wait_converged()
    b.stop()
    change_stored_text(b, b"the right text", b"the wrong text")
    b.start()
    eventually(lambda: all(member["state"] == "up" for member in a.status()["members"]), "b is back")
    before = a.metrics()["starling_checkpoints_total"]
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writers = [pool.submit(churn, node, stop) for node in (a, b)]
        try:
            done = a.kvctl("verify", "-o", "json")
        finally:
            stop.set()
        for writer in writers:
            writer.result()
    check_equal(done.returncode, 6, f"exit code of verify, which said {done.stdout[:500]} {done.stderr}")
    found = json.loads(done.stdout)
    check_equal(found["diverged"], [{"db": 0, "key": "quiet", "between": ["a", "b"]}], "the keys that have diverged")
    checkpoints = a.metrics()["starling_checkpoints_total"] - before
    check(checkpoints <= 10, f"verify has caused {checkpoints:.0f} checkpoints")


def plant(nodes, node, old, new):
    node.stop()
    change_stored_text(node, old, new)
    node.start()
    for one in nodes:
        eventually(lambda: all(member["state"] == "up" for member in one.status()["members"]) and one.is_ready(), "all are connected")


def scenario_majority_outvotes(lab):
    """the weekly unit saves and repairs the outvoted member beside writes, also through a load balancer, and only with a majority"""
    need_program("systemd-analyze", "systemd")
    units = [lab.path / f"kvctl-verify.{kind}" for kind in ("service", "timer")]
    for unit in units:
        unit.write_text((ROOT / "deploy/package" / unit.name).read_text().replace("/usr/bin/", f"{BIN}/"))
    done = subprocess.run(["systemd-analyze", "verify", "--man=no", *units], capture_output=True, text=True, timeout=60)
    check_equal((done.returncode, [line for line in done.stderr.splitlines() if "kvctl-verify" in line]), (0, []), "findings of systemd")
    weekly = shlex.split(re.search(r"ExecStart=\S+ (.*) \$VERIFY_OPTIONS", units[0].read_text()).group(1))
    weekly[weekly.index("--save-to") + 1] = saved = lab.path / "outvoted"
    age = "starling_last_verify_age_seconds"

    a, b, c = nodes = lab.cluster("a", "b", "c")
    a.ok("set", "quiet", "the right text")
    a.wait_converged()
    plant(nodes, a, b"the right text", b"the wrong text")
    check_equal(json.loads(b.kvctl("verify", "-o", "json").stdout)["outvoted"], ["a"], "the outvoted members")
    eventually(lambda: "a (equal version, DIFFERENT digest)" in b.fails(6, "wait", "converged", "--timeout", "2s"), "wait names a")
    c.stop()
    check_contains(a.fails(6, *weekly), "no intact member is in a majority", "one against one")
    c.start()
    check_equal([(node.ok("get", "quiet")[4:9], age in node.metrics()) for node in nodes],
                [("wrong", False), ("right", False), ("right", False)], "values and metrics before a repair")  # fmt: skip
    eventually(lambda: all(member["state"] == "up" for node in nodes for member in node.status()["members"]), "c is back")
    refused = a.kvctl("verify", "--repair", "--save-to", units[0] / "below-a-file")
    check_contains(refused.stderr, "a is outvoted, but not repaired", "without a place for the old state")
    check_equal((refused.returncode, a.ok("get", "quiet")), (1, "the wrong text"), "exit code and value")
    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool, balancer([node.doors["client"] for node in nodes]) as front:
        writer = pool.submit(churn, b, stop)
        try:
            done = subprocess.run([BIN / "kvctl", "-n", front, *weekly], capture_output=True, text=True, timeout=300)
        finally:
            stop.set()
        writer.result()
    check_equal(done.returncode, 0, f"exit code of the weekly run, which said {done.stdout} {done.stderr}")
    check_contains(done.stdout, "repairing a from", "its output")
    check_equal([node.ok("get", "quiet") for node in nodes], ["the right text"] * 3, "the values after the repair")
    check("starling_last_backup_age_seconds" not in b.metrics(), "the saved state counts as no backup of the cluster")
    empty = lab.node("empty")
    empty.ok("restore", saved)
    check_equal(empty.ok("get", "quiet"), "the wrong text", "the saved value")
    plant(nodes, b, b"the right text", b"the other text")
    plant(nodes, c, b"the right text", b"the third text")
    check(all(node.metrics()[age] < 600 for node in nodes), "each member keeps the time of the clean run")
    a.fails(6, *weekly)
    check_equal([node.ok("get", "quiet")[4:9] for node in nodes], ["right", "other", "third"], "the values without a majority")


@contextlib.contextmanager
def hot_field(node):
    """A client changes one field of the hash `account` all the time."""
    def write():
        with Resp(node) as client:
            for number in itertools.takewhile(lambda _: not stop.wait(0.002), itertools.count()):
                client.ask_all([(b"HSET", b"account", b"seen", b"%d" % number)])

    stop = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            stop.set()
        writer.result()


def scenario_no_repair_copies_a_wrong_hot_key(lab):
    """no repair takes its state from a member that is wrong in a key which clients change all the time"""
    a, b, c = nodes = lab.cluster("a", "b", "c")
    a.ok("set", "quiet", "the right text")
    a.ok("redis", "HSET", "account", "owner", "balance=100")
    a.wait_converged()
    plant(nodes, a, b"balance=100", b"balance=900")
    plant(nodes, b, b"the right text", b"the wrong text")
    with hot_field(c):
        check_contains(c.fails(7, "repair"), "no majority", "kvctl repair at the only right member")
        eventually(lambda: a.kvctl("verify", "--repair", "--save-to", lab.path / "outvoted") and "right" in b.kvctl("get", "quiet").stdout,
                   "b is repaired")
    check_equal([node.ok("redis", "HGET", "account", "owner") for node in (b, c)], ["balance=100"] * 2, "the hot key")


def restart_without_row(node, word):
    """Deletes the first row whose key contains the word. No checksum shows that."""
    need_program("ldb", "rocksdb-tools")
    node.stop()
    ldb = ["ldb", f"--db={node.data / 'state'}", "--hex", "--try_load_options=false"]
    keys = (row.split()[0] for row in subprocess.check_output([*ldb, "scan"], text=True).splitlines())
    subprocess.check_output([*ldb, "delete", next(key for key in keys if word.hex().upper() in key)])
    node.launch()
    eventually(node.is_live, "the node runs")


def scenario_verify_keeps_findings(lab):
    """verify finds a key that is missing as a whole, and does not cancel a repair that waits for its source"""
    a, b, c = lab.cluster("a", "b", "c")
    a.ok("set", "victim", "precious")
    a.wait_converged()
    freeze(b.process)
    a.ok("repair", "--from", "b")
    b.kill()
    a.stop()
    a.launch()
    eventually(lambda: a.is_live() and count_up(a) == 1, "a is back")
    c.ok("verify")
    check(not a.is_ready(), "a still waits for b")

    sole = lab.node("sole")
    sole.ok("set", "victim", "precious")
    sole.ok("verify")
    restart_without_row(sole, b"victim")
    check_contains(sole.kvctl("verify").stdout, "0 keys of database 0 where 1 were counted", "the report")
    check(not sole.is_ready(), "the node stays unready")


def scenario_lost_row_stays_local(lab):
    """a node that has lost a row gives its state to nobody, and a backup saves the writes that only it has"""
    a, b, c = lab.cluster("a", "b", "c", flags=("--log-budget", "64K", "--checkpoint-bytes", "64K", "--checkpoint-age", "200"))
    a.ok("redis", "SADD", "set", "victim", *(f"member{i}" for i in range(3000)))
    a.wait_converged()
    a.ok("partition")
    with Resp(a) as client:
        for first in range(0, 3000, 500):
            client.ask_all([(b"SET", b"key %d" % i, random.randbytes(200)) for i in range(first, first + 500)])
            a.digest()
    restart_without_row(a, b"victim")
    eventually(lambda: "kvctl backup" in " ".join(a.status()["reasons"]), "a finds the loss, and names the remedy")
    check_equal([node.ok("redis", "SCARD", "set") for node in (b, c)], ["3001"] * 2, "the set at the others")

    saved = a.kvctl("backup", str(lab.path / "saved.backup"))
    check_equal(saved.returncode, 0, "the backup")
    check_contains(saved.stderr, "may lack keys or items", "its warning")
    a.stop()
    eventually(lambda: b.kvctl("forget", "a").returncode == 0, "a is forgotten", step=0.3)
    b.ok("restore", str(lab.path / "saved.backup"))
    b.wait_converged()
    check_equal([c.ok("redis", *command) for command in (["SCARD", "set"], ["DBSIZE"])], ["3001", "3001"], "the set and all keys")


def scenario_watch_passes_corrupt_node(lab):
    """a new watch whose first node awaits a repair begins at the second"""
    a, b, c = lab.cluster("a", "b", "c")
    freeze(c.process)
    a.ok("repair", "--from", "c")
    c.kill()
    b.ok("set", "key", "1")
    done = run_kvctl("-n", f"{a.doors['client']},{b.doors['client']}", "watch", "--once")
    check_equal((done.returncode, done.stderr), (0, ""), "the end of the watch")
    check_contains(done.stdout, "key", "its output")


def scenario_repair_without_data(lab):
    """a member that has never had a write is a source for a repair"""
    a, b = lab.cluster("a", "b")
    a.ok("repair", "--from", "b")
    eventually(lambda: a.metrics()["starling_state_syncs_total"] == 1 and a.is_ready(), "a has copied the state")
    check(b.is_ready(), "b is ready")
