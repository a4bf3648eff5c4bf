"""kvctl log and kvctl backup --from: the data as it was before a mistake."""

import contextlib
import datetime
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import threading
import time

import manual
from backup_scenarios import ask_all, redis, restored
from edge_scenarios import change_all_types, write_all_types
from expiry_scenarios import clock_off
from harness import BIN, ROOT, check, check_contains, check_equal, count_up, cut_off, eventually, freeze
from relay import SlowLink, arrivals, distant_nodes, relay
from shards import ShardedCluster, ask
from unfit_nodes import full_disk

RETENTION = "--feed-retention", "1h"
ID = r"[0-9a-f]+(?:-[0-9a-f]+){3}"


def log_of(node, *options):
    return [json.loads(line) for line in node.ok("log", "-o", "json", *options).splitlines()]


def back_up(node):
    return node.ok("backup", node.lab.path / "backups", "--files")


def undo_words(lab, *cut, name="undo.backup"):
    return "backup", lab.path / name, "--from", lab.path / "backups", *cut


def before_flush(node):
    return "--before", log_of(node)[-1]["id"]


def now():
    """A time after all earlier writes, and before all later ones."""
    time.sleep(0.02)
    moment = datetime.datetime.now(datetime.timezone(datetime.timedelta(hours=2))).isoformat(timespec="milliseconds")
    time.sleep(0.02)
    return moment


def undo(node, *cut):
    """Restores the result at the node. Returns the notes of the replay."""
    done = node.kvctl(*undo_words(node.lab, *cut))
    check_equal(done.returncode, 0, f"backup --from: {done.stderr}")
    restored(node, node.lab.path / "undo.backup")
    return done.stderr


def check_refused(node, code, reason, *cut):
    check_contains(node.fails(code, *undo_words(node.lab, *cut, name="refused.backup")), reason, "the refusal")
    check_equal(list(node.lab.path.glob("*refused.backup*")), [], "files that are left")


def write_megabytes(node, count):
    connection = redis(node)
    for number in range(count):
        ask_all(connection, ["SET", f"big{number % 3}", os.urandom(1 << 20)])


def await_truncation(node):
    """Fills a log with a small budget until it has lost its beginning."""
    def beginning():
        return re.findall("begins at.*", node.kvctl("log").stderr)

    first = eventually(lambda: ask(node, "SET", "big0", 0) and beginning(), "the log has an entry")  # a truncation may have emptied it
    ask_all(redis(node), ["CONFIG", "SET", "log-budget", "1M"])
    eventually(lambda: write_megabytes(node, 10) or ask(node, "SAVE") and beginning() != first, "the log is truncated", step=0.5)


@contextlib.contextmanager
def writers(nodes, prefix, db=0):
    """A client at each node adds new keys. Yields the list of the acknowledged ones."""
    written, stop = [], threading.Event()

    def write(node):
        connection = redis(node)
        ask_all(connection, ["SELECT", db])
        for number in range(1 << 30):
            if stop.wait(0.001):
                return
            ask_all(connection, ["INCR", key := f"{prefix}{node.name}:{number}"])
            written.append(key)

    threads = [threading.Thread(target=write, args=(node,)) for node in nodes]
    for thread in threads:
        thread.start()
    try:
        yield written
    finally:
        stop.set()
        for thread in threads:
            thread.join()


def await_more(written, count=100):
    goal = len(written) + count
    eventually(lambda: len(written) >= goal, "the clients write")


def scenario_the_page_under_load(lab):
    """the commands of 'Undo a mistake' bring back all types and every acknowledged write, while clients write at three nodes"""
    a, b, c = nodes = lab.cluster("a", "b", "c", flags=RETENTION)
    names = {"/var/backups/starling": lab.path / "backups", "undo.backup": lab.path / "undo.backup"}

    def without_orders(node):
        return {key: value for key, value in node.export().items() if not key[1].startswith("order:")}

    def shape(line):
        return re.sub(rf"{ID}|\d{{4}}-\S+Z|\d+(?= keys as)|[\d.]+ \w*B$|\S*undo.backup", "*", line)

    with writers(nodes, "order:") as written:
        write_all_types(c, "t:")
        await_more(written)
        back_up(c)
        change_all_types(c, "t:")
        write_all_types(c, "u:")
        ask_all(redis(a), ["HSET", "cart:17", "tea", 1, "milk", 2], ["SELECT", 3], ["SET", "elsewhere", 1])
        eventually(lambda: (0, "u:flag") in (seen := b.export()) and (3, "elsewhere") in seen, "b has the writes")
        before = without_orders(b)
        await_more(written)
        ask(b, "FLUSHALL")
        eventually(lambda: ask(a, "EXISTS", "cart:17") == 0, "the flush arrives")
        await_more(written)
        for command, lines in manual.transcript((ROOT / "docs/operate/undo.md").read_text()):
            done = manual.attempt(a, command, names)
            check_equal(done.returncode, 0, f"{command}: {done.stderr}")
            if lines:
                printed = [line for line in (done.stdout + done.stderr).splitlines() if not line.startswith("kvctl:")]
                check_equal([shape(line) for line in printed], [shape(line) for line in lines], command)
            if command == "kvctl log":
                names[lines[0].split()[0]] = done.stdout.split()[0]
    a.wait_converged()
    check_equal(ask(c, "MGET", *written), [b"1"] * len(written), "the acknowledged writes")
    check_equal(without_orders(c), before, "the other keys")


def scenario_a_delete(lab):
    """the log finds a DEL, the newest backup before it is used, and the result passes for no fresh backup"""
    a = lab.node("a", *RETENTION)
    ask_all(redis(a), ["SET", "cart:1", "old"])
    first = back_up(a).split(":")[0]
    ask_all(redis(a), ["SET", "cart:1", "new"], ["SET", "other", 1], ["DEL", "cart:1"], ["SELECT", 2], ["SET", "cart:\n", 1], ["FLUSHDB"])
    back_up(a)
    lines = log_of(a, "--keys", "cart:*")
    check_equal([line.get("flush") or (line["keys"][0]["key"], line["keys"][0]["change"]) for line in lines],
                [("cart:1", "write"), ("cart:1", "write"), ("cart:1", "delete"), ("cart:\n", "write"), [2]], "the changes")
    check_equal([line.split("  ")[-1] for line in a.ok("log", "--keys", "cart:*", "--db", "2").splitlines()],
                ["write cart:\\n", "flush db 2"], "the changes of one database")

    def age():
        return a.metrics().get('starling_last_backup_age_seconds{shard=""}', 0)

    eventually(lambda: age() >= 2, "the backup ages")
    files, cut = sorted((lab.path / "backups").iterdir()), ("--before", lines[2]["id"])
    check_contains(undo(a, *cut), first, "the backup that was used")
    check_equal(ask(a, "GET", "cart:1"), b"new", "the key")
    for target in "backups", "backups/undo.backup", "backups/../backups/s1/":
        check_contains(a.fails(2, *undo_words(lab, *cut, name=target)), "another directory", target)
    check_equal(sorted((lab.path / "backups").iterdir()), files, "the backups")
    known = age()
    eventually(lambda: age() != known, "the metric is renewed")
    check(2 <= known < age() < 600, f"the age of the last backup went from {known} to {age()}")
    for reason, words in {"either --before": (), "first column": ("--before", "17"), "its zone": ("--until", "2026-01-01T00:00:00"),
                          "with its zone": ("--until", "2026-02-30T00:00:00Z"), "future": ("--until", "2999-01-01T00:00:00Z"),
                          "--keep cannot": (*cut, "--keep", "1")}.items():
        check_contains(a.fails(2, *undo_words(lab, *words, name="new/")), reason, f"the refusal of {words}")
    check_refused(a, 1, "no entry 1-2-3-4", "--before", "1-2-3-4")
    check_refused(a, 1, "after the cut", "--until", "2020-01-01T00:00:00Z")


def scenario_a_clock_that_is_ahead(lab):
    """a cut by time warns of the writes that follow a later timestamp, and a cut by ID loses none"""
    a, b = lab.cluster("a", "b", flags=RETENTION)
    back_up(a)
    a.stop()
    b.stop()
    b.environment = clock_off(600)
    ask(b.start(), "SET", "early", 1)
    a.start()
    eventually(lambda: ask(a, "GET", "early") == b"1", "the write arrives")
    b.stop()
    ask_all(redis(a), *(["SET", f"k{number}", 1] for number in range(100)))
    time.sleep(1.1)  # the timestamps of a may be a second ahead
    until = now()
    ask(a, "FLUSHALL")
    done = a.kvctl(*undo_words(lab, "--until", until))
    check_contains(done.stderr, "warning: 100 writes with an earlier time are left out", "the cut by time")
    undo(a, *before_flush(a))
    check_equal(ask(a, "DBSIZE"), 101, "keys after the cut by ID")


def scenario_a_long_flush(lab):
    """a flush of many entries is one line; a cut by its ID or time brings back all counters, and one in its middle warns"""
    a = lab.node("a", *RETENTION)
    back_up(a)
    for part in range(10):
        ask(a, "EVAL", f"for i=1,5000 do redis.call('INCR','c{part}:'..i) end", 0)
    with writers([a], "other:", db=1) as written:
        await_more(written, 20)
        ask(a, "FLUSHDB")
    (flush,) = log_of(a)
    check_equal(log_of(a, "--keys", "c*")[10:], [flush], "the lines after the increments")
    middle = datetime.datetime.fromisoformat(flush["time"].replace("Z", "+00:00")) + datetime.timedelta(milliseconds=2)
    ids = [line["id"] for line in log_of(a, "--keys", "other:*")]
    earlier = ids.index(flush["id"])
    check(len(ids) > earlier + 2, "no other command ran during the flush")
    done = a.kvctl(*undo_words(lab, "--before", ids[earlier + 2], name="middle.backup"))
    check_contains(done.stderr, f"only a part of it; --before {flush['id']}", "the warning")
    ask_all(redis(a), ["SELECT", 1], ["FLUSHDB"])
    a.ok("restore", lab.path / "middle.backup", "--keys", "other:*")
    check_equal(a.ok("--db", "1", "redis", "DBSIZE").strip(), str(earlier + 1), "the other writes before the cut")
    for cut in ("--before", flush["id"]), ("--until", middle.isoformat()):
        check_contains(a.ok(*undo_words(lab, *cut)), f": {50_000 + earlier} keys", f"the result of {cut}")
    restored(a, lab.path / "undo.backup")
    check_equal(ask(a, "MGET", "c0:1", "c9:5000"), [b"1", b"1"], "counters")


def scenario_a_member_that_lags(lab):
    """an undo at a member that lags waits for the writes that the others have"""
    with distant_nodes(lab, "ab", SlowLink(0.01, 500_000), RETENTION) as (a, b):
        a.start()
        b.start()
        a.wait_converged()
        back_up(a)
        ask_all(redis(b), *(["SET", f"order:{number}", os.urandom(10_000)] for number in range(200)))
        check_contains(a.ok(*undo_words(lab, "--until", now())), ": 200 keys", "the result")


def scenario_a_gap_after_a_transfer(lab):
    """a log with a gap gives no file, and the whole log of another member is used instead"""
    a, b = lab.cluster("a", "b", flags=RETENTION)
    ask(a, "SET", "first", 1)
    a.wait_converged()
    c = lab.node("c", *RETENTION, join=[a])
    a.wait_converged()
    back_up(a)
    a.stop()
    for _ in range(2):  # the first truncation may take only writes that a has
        await_truncation(b)
    b.wait_converged(absent=["a"])
    c.stop()
    a.start()
    a.wait_converged(absent=["c"])
    check_contains(a.log(), "takes over the state", "the log of a")
    ask_all(redis(a), ["SET", "last", 1], ["FLUSHALL"])
    check_refused(a, 1, "the log lacks writes", *before_flush(a))
    c.start()
    eventually(lambda: count_up(a) == 2, "c returns")
    a.wait_converged()
    check_contains(undo(a, *before_flush(a)), "using that of c", "the notes")
    check_equal(ask(a, "DBSIZE"), 5, "keys")


def scenario_a_small_log_budget(lab):
    """a log that is truncated during the read gives no file, and the next backup warns"""
    a = lab.node("a", *RETENTION)
    back_up(a)
    check_equal(a.kvctl("backup", lab.path / "backups", "--files").stderr, "", "notes while the log is whole")
    write_megabytes(a, 8)
    ask(a, "FLUSHALL")
    words = undo_words(lab, *before_flush(a))
    passed, truncated = threading.Event(), threading.Event()

    def pause_in_the_log(client, server):
        size = 0
        for sender, data in arrivals(client, server):
            if (size := size + len(data)) > 2 << 20:
                passed.set()
                truncated.wait()
            (server if sender is client else client).sendall(data)

    with relay(a.doors["client"], pause_in_the_log) as address:
        with subprocess.Popen([BIN / "kvctl", "-n", address, *words], stderr=subprocess.PIPE, text=True) as kvctl:
            try:
                eventually(passed.is_set, "kvctl reads the log")
                await_truncation(a)
            finally:
                truncated.set()
            check_contains(kvctl.stderr.read(), "the log lacks writes", "the message")
            check_equal((kvctl.wait(), list(lab.path.glob("*undo*"))), (1, []), "exit code and files")
    check_contains(a.kvctl("backup", lab.path / "backups", "--files").stderr, "raise --feed-retention or --log-budget", "the warning")


def scenario_a_partitioned_member(lab):
    """a cut by ID keeps the later writes of a member that did not know of the flush, and a cut by time does not"""
    a, b = lab.cluster("a", "b", flags=RETENTION)
    back_up(a)
    ask(a, "INCRBY", "n", 100)
    a.wait_converged()
    with cut_off(b):
        until = now()
        ask(a, "FLUSHALL")
        ask(b, "INCRBY", "n", 2)
        eventually(lambda: "cannot reach b" in a.kvctl(*undo_words(lab, *before_flush(a))).stderr, "a warning")
    a.wait_converged()
    for cut, value in (before_flush(a), b"102"), (("--until", until), b"100"):
        a.ok(*undo_words(lab, *cut))
        restored(a, lab.path / "undo.backup", "--replace")
        check_equal(ask(a, "GET", "n"), value, f"the counter after {cut}")


def scenario_seals(lab):
    """origins that are sealed before and after the cut lose no write, and gain none"""
    a, b = lab.cluster("a", "b", flags=RETENTION)

    def restart_and_seal():
        before = ask(a, "SESSION")
        b.restart()
        eventually(lambda: ask(a, "SESSION") != before, "the seal, which is the only new entry")
        a.wait_converged()

    ask(b, "INCR", "n")
    a.wait_converged()
    back_up(a)
    ask(b, "INCRBY", "n", 2)
    a.wait_converged()
    restart_and_seal()
    ask_all(redis(b), ["INCR", "n"], ["FLUSHALL"], ["SET", "later", 1])
    a.wait_converged()
    restart_and_seal()
    ask(a, "INCR", "n")  # it depends on the flush only by way of the seal
    a.ok(*undo_words(lab, *before_flush(a)))
    c = lab.node("c", "--cluster", "another")
    restored(c, lab.path / "undo.backup")
    check_equal(ask(c, "MGET", "n", "later"), [b"4", None], "the keys")


def scenario_sealed_lost_writes(lab):
    """a seal does not hide that a backup has writes that the node has lost: --keep spares it, a restore names it, an undo skips it"""
    a, backups = lab.node("a", *RETENTION), lab.path / "backups"
    ask(a, "SET", "old", 1)
    back_up(a)
    sound = max(backups.iterdir())
    a.stop()
    shutil.copytree(a.data, lab.path / "snapshot")
    a.start()
    ask(a, "SET", "lost", 1)
    a.ok("backup", backups, "--files", "--full")
    richer = max(backups.iterdir())
    a.stop()
    shutil.rmtree(a.data)
    (lab.path / "snapshot").rename(a.data)
    a.start()
    ask(a, "SET", "new", 1)
    a.restart()  # the next seal covers the epoch of the lost process
    eventually(lambda: ask(a, "SESSION").startswith(b"01"), "the token has a seal")
    ask(a, "FLUSHALL")
    check_contains(a.kvctl(*undo_words(lab, *before_flush(a))).stderr, f"replayed the log onto {sound}", "the undo")
    ask(a, "MSET", "old", 1, "new", 1)
    warning = f"warning: {richer} has writes that this backup lacks"
    check_contains(a.kvctl("backup", backups, "--files", "--full").stderr, warning, "the next backup")
    check_contains(a.kvctl("restore", backups, "--dry-run").stderr, warning, "the restore")
    a.ok("backup", backups, "--keep", "1")
    check_equal(sorted(backups.iterdir())[:-1], [richer], "the older backups after --keep 1")


def scenario_lost_writes_of_strong_keys(lab):
    """strong writes that reuse the op numbers of lost ones do not hide the loss from --keep and from an undo"""
    a, backups = lab.node("a", *RETENTION), lab.path / "backups"
    a.ok("strong", "add", "--prefix", "order:", "--voters", "a", "--wait")
    ask(a, "SET", "order:old", 1)
    back_up(a)
    sound = max(backups.iterdir())
    a.process.send_signal(signal.SIGSTOP)  # a restart would write a seal, whose loss shows the rollback
    os.waitid(os.P_PID, a.process.pid, os.WSTOPPED | os.WNOWAIT)
    shutil.copytree(a.data, lab.path / "snapshot")
    a.process.send_signal(signal.SIGCONT)
    ask(a, "SET", "order:lost", 1)
    a.ok("backup", backups, "--files", "--full")
    richer = max(backups.iterdir())
    a.stop()
    shutil.rmtree(a.data)
    (lab.path / "snapshot").rename(a.data)
    a.start()
    eventually(lambda: a.kvctl("redis", "SET", "order:new", "1").returncode == 0, "a leader")
    for number in range(20):
        ask(a, "SET", f"order:{number}", 1)
    ask(a, "DEL", "order:old")
    cut = "--before", log_of(a, "--keys", "order:old")[-1]["id"]
    check_contains(a.kvctl(*undo_words(lab, *cut, name="undo")).stderr, f"replayed the log onto {sound}", "the undo")
    a.ok("backup", backups, "--keep", "1")
    check(richer.exists(), "--keep has deleted the backup with the lost write")


def scenario_lost_strong_writes_on_a_full_disk(lab):
    """--keep also spares a backup with lost strong writes that was made while the disk had room only for deletes"""
    a, backups = lab.node("a", *RETENTION, data=lab.tmpfs("disk", 160) / "data"), lab.path / "backups"
    a.ok("strong", "add", "--prefix", "order:", "--voters", "a", "--wait")
    a.ok("set", "order:old", "1")
    freeze(a.process)  # a restart would write a seal, whose loss shows the rollback
    shutil.copytree(a.data, lab.path / "snapshot")
    a.process.send_signal(signal.SIGCONT)
    eventually(lambda: a.kvctl("set", "order:lost", "1").returncode == 0, "a leader")
    with full_disk(a):
        a.ok("backup", backups)
        a.kill()
    richer = max(backups.iterdir())
    shutil.rmtree(a.data)
    shutil.copytree(lab.path / "snapshot", a.data)
    a.start()
    for number in range(20):
        eventually(lambda: a.kvctl("set", f"order:{number}", "1").returncode == 0, "a strong write")
    a.ok("backup", backups, "--full", "--keep", "1")
    check(richer.exists(), "--keep has deleted the backup with the lost write")


def scenario_many_restarts(lab):
    """the writes of more sealed origins than a node remembers are found in its log"""
    a = lab.node("a", *RETENTION)
    back_up(a)
    for _ in range(20):
        ask(a, "INCR", "n")
        a.restart()
    eventually(lambda: ask(a, "SESSION").startswith(b"01"), "the token has a seal")
    ask(a, "FLUSHALL")
    undo(a, *before_flush(a))
    check_equal(ask(a, "GET", "n"), b"20", "the counter")


def scenario_backups_that_do_not_fit(lab):
    """backups of records, of another cluster, and of another cluster with the same name are refused"""
    a = lab.node("a", *RETENTION)
    others = {"without --files": None, "the node lacks": lab.node("twin"), "of the cluster other": lab.node("b", "--cluster", "other")}
    for reason, other in others.items():
        ask(other or a, "SET", "k", 1)
        back_up(other) if other else a.ok("backup", lab.path / "backups")
        ask(a, "FLUSHALL")
        check_refused(a, 1, reason, *before_flush(a))


def scenario_shards(lab):
    """--until covers all shards, --before one, and a backup from before a split is refused"""
    cluster = ShardedCluster(lab, flags=RETENTION)
    one, two = cluster.nodes
    keys = [f"key:{number}" for number in range(40)]
    back_up(one)
    for key in keys:
        cluster.ask("SET", key, 1)
    until = now()
    for node in cluster.nodes:
        ask(node, "FLUSHALL")
    check_refused(two, 2, "--this-shard", *before_flush(two))
    undo(two, *before_flush(two), "--this-shard")
    check_equal([key for key in keys if cluster.ask("GET", key)], [key for key in keys if two in cluster.owner(key).nodes], "one shard")
    check_contains(one.ok(*undo_words(lab, "--until", until, name="undo")), ".manifest: 2 shards", "all shards")
    check_contains(one.fails(2, *undo_words(lab, "--until", until, name="undo")), "name a new directory", "a second result")
    restored(one, lab.path / "undo")
    check_equal([cluster.ask("GET", key) for key in keys], [b"1"] * len(keys), "all keys")
    cluster.start_node("s3a", join=[one])
    one.wait_converged()
    one.ok("shard", "split", "s1", "--new", "s3", "--members", "s3a", "--slots", "0-4095", "--yes")
    check_refused(one, 1, "before a split", "--until", now(), "--this-shard")


def scenario_strong_keys_and_ttls(lab):
    """strong keys under load return, and so do a renewed TTL and a TTL that a new leader with another clock has set"""
    a, b = lab.cluster("a", "b", flags=RETENTION)
    c = lab.prepare("c", *RETENTION, join=[a])
    c.environment = clock_off(-600)
    c.start()
    a.wait_converged()
    a.ok("strong", "add", "--prefix", "q:", "--voters", "a,b,c", "--wait")
    ask_all(redis(a), ["SET", "renewed", 1, "PX", 2000], ["SET", "q:old", 1, "EX", 300])
    back_up(a)
    ask_all(redis(a), ["SET", "renewed", 2, "EX", 300], ["SET", "ended", 1, "PX", 1])
    leader = next(node for node in (a, b, c) if node.name == a.status()["strong"]["leader"])
    for node in {leader, c}:
        node.restart()
        a.wait_converged()
    eventually(lambda: ask(c, "SET", "q:lock", 1, "EX", 300) == ask(c, "SET", "late", 1, "EX", 300), "a new leader")
    a.wait_converged()
    with writers((a, b, c), "q:") as written:
        await_more(written)
        acknowledged = list(written)
        ask(b, "FLUSHALL")
        await_more(written, 20)
        undo(b, *before_flush(b))
    check_equal(ask(b, "MGET", *acknowledged), [b"1"] * len(acknowledged), "strong counters")
    ttls = {key: ask(b, "TTL", key) for key in ("renewed", "late", "q:old", "q:lock")}
    check(all(200 < ttl <= 301 for ttl in ttls.values()), f"TTLs of 300 s are {ttls}")
    restored(b, lab.path / "undo.backup", "--ignore-ttl")
    check_equal(ask(b, "EXISTS", "ended"), 0, "a key that had expired before the cut")


def scenario_bounded_memory(lab):
    """the replay of a log that is far larger than --memory stays small"""
    a = lab.node("a", *RETENTION, "--log-budget", "1G")
    back_up(a)
    connection = redis(a)
    for first in range(0, 20_000, 100):
        ask_all(connection, ["MSET", *(part for number in range(first, first + 100) for part in (number, b"x" * 10_000))])
    ask(a, "FLUSHALL")
    command = [BIN / "kvctl", "-n", a.doors["client"], *undo_words(lab, *before_flush(a), "--memory", "16")]
    measure = "import resource as r, subprocess, sys; subprocess.run(sys.argv[1:]); print(r.getrusage(r.RUSAGE_CHILDREN).ru_maxrss)"
    done = subprocess.run([sys.executable, "-c", measure, *command], capture_output=True, text=True, timeout=300)
    check_contains(done.stdout, ": 20000 keys", done.stderr)
    peak_mib = int(done.stdout.split()[-1]) >> 10
    check(peak_mib < 120, f"the replay of 200 MB took {peak_mib} MiB")


def scenario_permissions(lab):
    """only a user who may make backups reads the log, and that leaves an audit line"""
    a = lab.node("a", *RETENTION)
    back_up(a)
    users = {"shop": ["~cart:*", "+@all"], "reader": ["~*", "+@all", "-acl"], "admin": ["~*", "+@all"]}
    ask_all(redis(a), *(["ACL", "SETUSER", name, "on", ">secret", *rules] for name, rules in users.items()), ["SET", "cart:1", 1])
    logins = {name: {"KVCTL_USER": name, "KVCTL_PASSWORD": "secret"} for name in users}
    for name in "shop", "reader":
        for words in ("log", "--keys", "cart:*"), undo_words(lab, "--until", now()):
            check_contains(a.fails(7, *words, env=logins[name]), "no permission", f"{words[0]} as {name}")
    check_contains(a.ok("log", "--keys", "*", env=logins["admin"]), "write cart:1", "the log")
    audit = eventually(lambda: [line for line in a.log().splitlines() if "request to read the log" in line], "an audit line")
    check(len(audit) == 1 and "admin" in audit[0], f"audit lines: {audit}")
