"""Everything that a node does on several threads, at the same time. `./dev tsan --server` runs it under ThreadSanitizer."""

import threading
import time

from harness import PATIENCE, check, cut_off, eventually, need_redis_py
from redis_py_scenarios import client_of

SECONDS = 20


class Users:
    """Threads that each repeat one action until all of them are stopped."""

    def __init__(self):
        self.end = time.monotonic() + SECONDS
        self.rounds, self.errors, self.threads = {}, [], []

    def add(self, do):
        self.rounds[do.__name__] = 0
        self.threads.append(threading.Thread(target=self.repeat, args=(do,)))
        self.threads[-1].start()

    def repeat(self, do):
        try:
            while time.monotonic() < self.end and not self.errors:
                do(self.rounds[do.__name__])
                self.rounds[do.__name__] += 1
        except Exception as error:  # noqa: BLE001: told by the scenario
            self.errors.append(f"{do.__name__}: {error!r}")

    def join(self):
        for thread in self.threads:
            thread.join()
        check(not self.errors, f"users failed: {self.errors}")
        check(all(self.rounds.values()), f"a user never got through: {self.rounds}")


def scenario_everything_at_once(lab):
    """both doors, waiting and long commands, messages, checkpoints, a cut link, health checks and a restart, all at once"""
    redis = need_redis_py()
    flags = ("--io-threads", "2", "--checkpoint-age", "200", "--long-cells", "100", "--turn-us", "200")
    a, b, c = lab.cluster("a", "b", "c", flags=flags)
    client_of(a).sadd("large", *range(3000))
    a.wait_converged()
    users = Users()

    def pipelines(i):
        pipe = client_of(a if i % 2 else b).pipeline(transaction=i % 3 == 0)
        for j in range(100):
            pipe.set(f"k{j}", i).incr("sum").hset("h", j, i).sadd("s", i).zadd("z", {j: i}).rpush("l", i).lpop("l")
            pipe.set(f"short{j}", i, px=50)
        pipe.execute()

    def long_commands(i):
        r = client_of(b)
        r.sort("large", alpha=True)
        r.sunionstore("copy", "large", "s")
        r.keys("*")
        other = client_of(b, db=1)
        other.set(f"k{i}", i)
        other.flushdb()

    def jobs(i):
        client_of(a).rpush("jobs", i)

    def consumers(i):
        client_of(c).blpop(["jobs"], timeout=1)

    def messages(i):
        with client_of(b).pubsub() as heard:
            heard.subscribe("news")
            client_of(c).publish("news", i)
            heard.get_message(timeout=0.1)

    def administrators(i):
        r = client_of(a)
        r.info()
        r.client_list()
        r.execute_command("CRDT.CONFLICTS")
        victim = client_of(a, retry=None)
        victim.ping()
        r.client_kill_filter(_id=victim.client_id())

    def native_clients(i):
        c.ok("incr", "native", "1")
        c.ok("scan")
        c.ok("status")

    def health_checks(i):
        for node in (a, b, c):
            for page in ("/metrics", "/health", "/readyz"):
                node.http(page, timeout=PATIENCE)
        time.sleep(0.1)

    def cuts(i):
        with cut_off(c):
            client_of(c).set("k1", "from c")
            client_of(a).set("k1", "from a")

    for do in (pipelines, long_commands, jobs, consumers, messages, administrators, native_clients, health_checks, cuts):
        users.add(do)
    users.join()
    a.wait_converged(120)

    # Requests to a node that stops meanwhile. Any answer is right.
    def ask(i):
        try:
            client_of(b).incr("until the end")
        except redis.RedisError:
            time.sleep(0.01)

    last = Users()
    last.end = time.monotonic() + 5
    last.add(ask)
    time.sleep(1)
    b.restart()
    last.join()
    eventually(b.is_ready, "b is ready again")
    return ", ".join(f"{name} {count}" for name, count in users.rounds.items())


def scenario_transfers_beside_snapshots(lab):
    """a member copies the state, falls behind the log and joins it, beside writes, cold reads, rewrites, backups and verifications"""
    flags = ("--checkpoint-age", "200", "--checkpoint-bytes", "256K", "--memory", "32MiB", "--log-budget", "1MiB")
    a = lab.node("a", *flags)

    def fill(node, prefix, keys):
        pipe = client_of(node).pipeline(transaction=False)
        for i in range(keys):
            pipe.set(f"{prefix} text {i}", "x" * 1000, ex=3600).hset(f"{prefix} hash {i}", "f", i).hincrby("large", i, 1)
        pipe.execute()

    fill(a, "first", 10_000)
    b = lab.node("b", *flags, join=[a])
    users = Users()

    def writes(i):
        fill(b, i % 10, 100)
        time.sleep(0.05)

    def reads(i):
        client_of(b).mget([f"first text {(i * 50 + j) % 10_000}" for j in range(50)])
        time.sleep(0.01)

    def snapshots(i):
        b.ok("backup", f"{lab.path}/backups/")
        done = b.kvctl("verify", "-o", "json")
        check('"damaged":[],"diverged":[]' in done.stdout, f"verify says {done.stdout} {done.stderr}")

    def rewrites(i):
        r = client_of(a if i % 2 else b)
        r.bgrewriteaof()
        r.info("persistence")
        time.sleep(0.5)

    def joins(i):
        before = b.log().count("rows were different")
        with cut_off(b):
            fill(a, f"apart {i}", 3000)
            eventually(lambda: any(member.get("below_log") for member in a.status()["members"]), "the log of a has left b behind")
        eventually(lambda: b.log().count("rows were different") > before, "b has joined the state of a")

    for do in (writes, reads, snapshots, rewrites, joins):
        users.add(do)
    users.join()
    a.wait_converged(120)
    a.ok("verify")
    return ", ".join(f"{name} {count}" for name, count in users.rounds.items())
