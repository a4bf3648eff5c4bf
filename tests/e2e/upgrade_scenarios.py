"""The steps of docs/operate/upgrade.md, with the programs of an older version from $STARLING_OLD_BIN. `./dev upgrade` builds them.

Without that variable the scenarios are skipped. A Redis gets the same writes, and tells which data the nodes must have.
"""

import concurrent.futures
import contextlib
import os
import pathlib
import random
import subprocess
import threading
import time

from balancer import balancer
from feeds import run_all
from format_scenarios import disk_format
from harness import BIN, PATIENCE, SkipAnywhere, check, check_contains, check_equal, count_up, cut_off, eventually
from recovery_scenarios import check_rebuild, empty_and_join
from redis_contents import Door, check_same, contents
from rewrite_scenarios import rewrite
from sentinel_scenarios import await_master
from servers import Redis
from shards import ask, count_ready, key_in
from strong_library_scenarios import Phase, check_jobs, node_application
from strong_scenarios import strong_status

OLD, NEW = pathlib.Path(os.environ.get("STARLING_OLD_BIN", BIN)), BIN
FLAGS = ("--checkpoint-bytes", "256K", "--log-budget", "1MiB")

# {key} makes many small objects. Collections without it grow large.
WRITES = [
    "SET text{key} {text}", "APPEND text{key} {n}", "SET session{key} {text} EXAT {later}", "PERSIST session{key}",
    "INCRBY counter{key} {n}", "SET counter{key} {n}", "EXPIREAT counter{key} {later}",
    "HSET hash{key} {few} {text}", "HINCRBY hash{key} count {n}", "HDEL hash{key} {few}", "EXPIREAT hash{key} {later}",
    "SADD set{key} {few} {n}", "SREM set{key} {few}",
    "ZADD zset{key} {n} {few}", "ZINCRBY zset{key} 0.5 {few}", "ZPOPMIN zset{key}",
    "LPUSH list{key} {text} {n}", "RPOP list{key}", "LTRIM list{key} 0 3",
    "DEL text{key} counter{key} hash{key} set{key} zset{key} list{key}",
    "HSET hash {n} {text}", "HINCRBY hash count{key} 1", "HDEL hash {n}", "SADD set {n}", "SREM set {n}",
    "ZADD zset {key} {n}", "ZREM zset {n}", "RPUSH list {n} {text}", "LPUSH list {n}", "LPOP list",
]


def door_of(node):
    return contextlib.closing(Door(node.doors["resp"]))


def start(node, version):
    node.program = version / "kvd"
    node.start()
    eventually(node.is_ready, f"{node.name} is ready")
    return node


def new_node(lab, name, version, *join):
    if OLD.resolve() == NEW.resolve():
        raise SkipAnywhere("STARLING_OLD_BIN names no older version; `./dev upgrade` builds the releases and runs this")
    return start(lab.prepare(name, *FLAGS, join=join), version)


def converge(*nodes):
    for node in nodes:
        eventually(lambda: count_up(node) == len(nodes) - 1, f"{node.name} sees the others")
    nodes[0].wait_converged()


class Model:
    """Sends each write to a node and to Redis."""

    def __init__(self, redis):
        self.redis, self.random = redis, random.Random(1)
        self.later = (int(time.time()) // 60 + 600) * 60

    def run(self, node, commands):
        with door_of(node) as ours, contextlib.closing(Door(self.redis.address)) as theirs:
            for command, actual, expected in zip(commands, ours.run(*commands), theirs.run(*commands)):
                check_equal(actual, expected, f"the reply of {node.name} to {str(command)[:80]}")

    def write(self, node):
        below = self.random.randrange
        self.run(node, [write.format(key=below(100), few=below(5), n=below(5000), text="x" * below(1, 200), later=self.later)
                        for write in self.random.choices(WRITES, k=3000)])

    def fill(self, node, megabytes):
        self.run(node, [["SET", f"blob{i}", self.random.randbytes(100_000)] for i in range(10 * megabytes)])

    def check(self, *nodes):
        converge(*nodes)
        expected = contents(self.redis.address, functions=False)
        for node in nodes:
            check_same(contents(node.doors["resp"], functions=False), expected, f"the data of {node.name}")

    def write_everywhere(self, *nodes):
        """Each node changes the keys that the others have written."""
        for node in nodes:
            converge(*nodes)
            self.write(node)
        self.check(*nodes)

    @contextlib.contextmanager
    def load_on(self, *nodes):
        """The nodes increment one counter at the same time."""
        end = threading.Event()

        def count(node):
            with door_of(node) as ours, contextlib.closing(Door(self.redis.address)) as theirs:
                while not end.wait(0.001):
                    ours.ok("INCR visits")
                    theirs.ok("INCR visits")

        with concurrent.futures.ThreadPoolExecutor() as pool:
            clients = pool.map(count, nodes)
            try:
                yield
            finally:
                end.set()
            list(clients)  # raises their errors


def number_of(version):
    return subprocess.check_output([version / "kvd", "--version"], text=True).split()[-1]


def is_first_release(version):
    return number_of(version) == "0.1.0"


def need_release_before_0_4():
    """`./dev systems` passes another build of this version as the older one."""
    if number_of(OLD) not in ("0.1.0", "0.2.0", "0.3.0"):
        raise SkipAnywhere("the older version has the rules of 0.4.0")


def check_streams_beside(old, new, model):
    """Streams wait for the upgrade of a member that does not know them."""
    if is_first_release(OLD):
        with door_of(new) as client:
            check_contains(str(client.run("XADD mixed 1-1 f v")), f"{old.name} has not said so: upgrade it", "XADD")
    else:
        model.run(new, ["XADD mixed 1-1 f v"])
        new.wait_converged()
        model.run(old, ["XRANGE mixed - +"])


def scenario_rolling_upgrade(lab):
    """three nodes are upgraded in turn under load, one after a kill -9; new types wait for the last, and the old kvctl still works"""
    with Redis() as redis:
        model = Model(redis)
        a = new_node(lab, "a", OLD)
        _, b, c = nodes = [a, new_node(lab, "b", OLD, a), new_node(lab, "c", OLD, a)]
        model.write_everywhere(*nodes)
        for node, end in ((a, a.stop), (b, b.kill), (c, c.stop)):
            if node is c:
                check_streams_beside(c, a, model)
            with model.load_on(*(other for other in nodes if other is not node)):
                model.write(node)
                end()
                start(node, NEW)
            model.write_everywhere(*nodes)
        model.run(a, ["XADD events 1-1 f v", "SET greeting hello"])
        model.check(*nodes)
        a.ok("verify")
        said = subprocess.check_output([OLD / "kvctl", "-n", c.doors["client"], "get", "greeting"], timeout=PATIENCE)
        check_equal(said, b"hello\n", "the answer to the old kvctl")


def scenario_rolling_upgrade_to_zones(lab):
    """nodes get zones and compression in turn; links to old nodes stay plain, and an old voter can be chosen as the leader"""
    a = new_node(lab, "a", OLD)
    nodes = [a, new_node(lab, "b", OLD, a), new_node(lab, "c", OLD, a)]
    converge(*nodes)
    if has_strong_keys(OLD):
        a.ok("strong", "add", "--prefix", "s:", "--voters", "a,b,c", "--wait")
    for upgraded, node in enumerate(nodes):
        node.stop()
        node.flags += ["--zone", node.name, "--compress-zones"]
        start(node, NEW)
        eventually(lambda: count_up(node) == 2, f"{node.name} sees the others")
        check_equal(sum(member["compressed"] for member in node.status()["members"]), upgraded, f"compressed links of {node.name}")
        if has_strong_keys(OLD) and strong_status(node)["leader"] in [one.name for one in nodes[: upgraded + 1]]:
            node.ok("strong", "lead", "auto")
            check_equal([type(ask(one, "INCR", "s:id")) for one in nodes], [int] * 3, "strong writes beside `lead auto`")
            node.ok("strong", "lead", "c")
        for one in nodes:
            one.ok("incr", "visits")
        converge(*nodes)
    check_equal([ask(node, "GET", "visits") for node in nodes], [b"9"] * 3, "the writes of all nodes")


def scenario_rolling_upgrade_of_edge_and_hub(lab):
    """the mirror goes on from the cursors of the old one, with an old hub and an old edge, and while each is upgraded"""
    hub, edge = new_node(lab, "hub", OLD), new_node(lab, "edge", OLD)
    if subprocess.run([OLD / "kvctl", "help", "mirror"], capture_output=True, timeout=PATIENCE).returncode != 0:
        raise SkipAnywhere("the older version has no mirror")
    once = "-n", edge.doors["client"], "mirror", "--hub", hub.doors["client"], "--down", "catalog:", "--up", "shop:", "--once"
    for turn, (version, upgraded) in enumerate([(OLD, None), (NEW, None), (NEW, edge), (NEW, hub)]):
        if upgraded:
            upgraded.stop()
            start(upgraded, NEW)
        for owner, key in (hub, "catalog:h"), (edge, "shop:h"):
            run_all(owner, f"HSET {key} {turn} 1", f"EXPIRE {key} {1000 * (turn + 1)}", f"SET {key}{turn} 1", f"DEL {key}{turn - 1}")
        subprocess.run([version / "kvctl", *once], check=True, capture_output=True, timeout=PATIENCE)
        for copy, key in (edge, "catalog:h"), (hub, "shop:h"):
            fields, ttl, keys = run_all(copy, f"HLEN {key}", f"TTL {key}", f"KEYS {key}?")
            check_equal((fields, round(ttl / 1000), keys), (turn + 1, turn + 1, [f"{key}{turn}".encode()]), f"{key} in turn {turn}")


def has_strong_keys(version):
    return subprocess.run([version / "kvctl", "help", "strong"], capture_output=True, timeout=PATIENCE).returncode == 0


def scenario_rolling_upgrade_under_bullmq(lab):
    """three voters are upgraded in turn under BullMQ on strong keys, with connections at all nodes, and every acknowledged job runs"""
    a = new_node(lab, "a", OLD)
    if not has_strong_keys(OLD):
        raise SkipAnywhere("the older version has no strong keys")
    nodes = [a, new_node(lab, "b", OLD, a), new_node(lab, "c", OLD, a)]
    converge(*nodes)
    a.ok("strong", "add", "--prefix", "bull:", "--voters", "a,b,c", "--wait", "--timeout", f"{PATIENCE}s")
    with balancer([node.doors["resp"] for node in nodes]) as address, Phase(lab, "faults") as phase:
        application = phase.start(*node_application("bullmq"), address, phase.name, "Infinity")
        for node in random.sample(nodes, len(nodes)):
            phase.wait_for_more("ran", 100)
            node.stop()
            phase.wait_for_more("ran", 100)
            start(node, NEW)
            eventually(lambda: count_up(node) == 2, f"{node.name} sees the others")
        phase.wait_for_more("ran", 100)
        application.stdin.close()
        application.stdin = None
        phase.wait(lambda: phase.events("end"), "the application makes its last call")
        check_jobs(phase)
        return f"{len(phase.events('accepted'))} jobs, {len(phase.events('error'))} errors"


def scenario_shards_of_both_versions(lab):
    """old and new nodes of two shards route to each other, also while a shard with members of both versions is split"""
    if not has_strong_keys(OLD):
        raise SkipAnywhere("the older version has no shards")
    a = start(lab.prepare("a", "--shard", "s1", "--slots", "0-8191"), NEW)
    c = start(lab.prepare("c", "--shard", "s2", "--slots", "8192-16383", "--meet", a.doors["peer"]), OLD)
    nodes = [a, new_node(lab, "b", OLD, a), c, new_node(lab, "d", NEW, c)]
    key = key_in(range(4096, 8192))
    a.ok("set", key, "moves")
    a.ok("shard", "split", "s1", "--new", "s3", "--slots", "4096-8191", "--members", "b", "--timeout", f"{PATIENCE}s")
    for node in nodes:
        eventually(lambda: count_ready(node) == 4 and len(ask(node, "CLUSTER", "SLOTS")) == 3, f"{node.name} knows three shards")
        check_equal(node.ok("get", key), "moves", f"the moved key through {node.name}")


def scenario_wiped_old_node(lab):
    """an old first node that has taken writes on a new disk is refused, also when it dials back"""
    a = new_node(lab, "a", OLD)
    need_release_before_0_4()
    b = new_node(lab, "b", NEW, a)
    a.ok("set", "price", "10")
    converge(a, b)
    b.stop()
    empty_and_join(a).ok("set", "price", "0")
    b.start()
    eventually(lambda: b.metrics()['starling_rejected_total{door="peer",reason="wrong_cluster"}'] >= 3, "b has refused a several times")
    check_equal(b.ok("get", "price"), "10", "the price")


def scenario_one_master_of_both_versions(lab):
    """old and new nodes name the same master for Sentinel, and its role is master"""
    a = new_node(lab, "a", OLD)
    if not has_strong_keys(OLD):
        raise SkipAnywhere("the older version has no Sentinel")
    need_release_before_0_4()
    nodes = [a, new_node(lab, "b", NEW, a), new_node(lab, "c", OLD, a)]
    a.stop()
    await_master(nodes[1], *nodes[1:])
    await_master(start(a, NEW), *nodes)
    check_equal(ask(a, "ROLE")[0], b"master", "the role")


def scenario_strong_keys_after_upgrade(lab):
    """strong keys are refused with a reason until the last member is upgraded; then the old kvd refuses the directory"""
    a = new_node(lab, "a", NEW)
    if has_strong_keys(OLD):
        raise SkipAnywhere("the older version has strong keys")
    b, c = new_node(lab, "b", NEW, a), new_node(lab, "c", OLD, a)
    c.ok("incr", "lock:id")
    converge(a, b, c)
    add = ("strong", "add", "--prefix", "lock:", "--voters", "a,b,c")
    check_contains(a.fails(7, *add), "the program of c has no strong keys; upgrade it", "a rule beside an old member")
    check_contains(c.fails(7, "strong", "voters", "a"), "upgrade every node", "voters at the old member")
    c.stop()
    start(c, NEW)
    a.ok(*add, "--wait")
    check_equal(c.ok("incr", "lock:id"), "2", "a counter from before the upgrade")
    c.stop()
    c.program = OLD / "kvd"
    check_contains(c.refuses_to_start(1), "newer Starling", "the old kvd")


def scenario_format_4_after_upgrade(lab):
    """a new member of an old cluster can roll back; format 4 waits for the last upgrade, and then the old kvd is refused"""
    with Redis() as redis:
        model = Model(redis)
        a = new_node(lab, "a", OLD)
        if disk_format(a) >= 4:
            raise SkipAnywhere("the older version has format 4")
        b = new_node(lab, "b", NEW, a)
        model.write_everywhere(a, b)
        check_contains(b.fails(7, "raise-format"), "a has not said so: upgrade it", "the command beside an old member")
        check_contains(a.fails(7, "raise-format"), "upgrade every node", "the command at the old member")
        for node, version in ((b, OLD), (a, NEW), (b, NEW)):
            node.kill()
            start(node, version)
            model.check(a, b)
        with model.load_on(a):
            b.ok("raise-format")
            model.write(b)
            b.kill()
            start(b, NEW)
        model.write_everywhere(a, b)
        a.ok("verify")
        a.stop()
        a.program = OLD / "kvd"
        check_contains(a.refuses_to_start(1), "newer Starling", "the old kvd")
        late = lab.prepare("late", join=[b])
        late.program = OLD / "kvd"
        late.launch()
        eventually(lambda: "which has disk format 4; upgrade it" in late.log(), "an old node learns why it cannot join")


def scenario_types_of_level_6_after_upgrade(lab):
    """the new types are refused beside an old member; after the first one, the old kvd is refused"""
    a = new_node(lab, "a", OLD)
    if disk_format(a) >= 4:
        raise SkipAnywhere("the older version has format 4")
    b = new_node(lab, "b", NEW, a)
    writes = [("rwset-add", "s", "x"), ("rwset-rem", "s", "y"), ("dwflag", "f", "on"), ("json-set", "j", "[1]")]
    for write in writes:
        check_contains(b.fails(7, *write), "a has not said so: upgrade it", f"{write[0]} beside an old member")
    a.kill()
    start(a, NEW)
    eventually(lambda: all(b.kvctl(*write).returncode == 0 for write in writes), "the writes work after the upgrade")
    b.wait_converged()
    check_equal([a.ok("get", "s"), a.ok("get", "f"), a.ok("get", "j")], ["x", "on", "[1]"], "the values at the upgraded member")
    a.stop()
    a.program = OLD / "kvd"
    check_contains(a.refuses_to_start(1), "newer Starling", "the old kvd")


def scenario_going_back(lab):
    """the old kvd reads the tables and the log of the new one, also after BGREWRITEAOF and a kill -9"""
    with Redis() as redis:
        model = Model(redis)
        a = new_node(lab, "a", OLD)
        model.write(a)
        a.kill()
        model.write_everywhere(start(a, NEW))
        check_equal(rewrite(a), ("ok", 1, 0), "the rewrite")
        model.write(a)
        a.kill()
        model.write_everywhere(start(a, OLD))


def scenario_transfers_between_versions(lab):
    """each version copies a large state from the other, and takes over its state after the log has left it behind"""
    for source_version, member_version in ((OLD, NEW), (NEW, OLD)):
        with Redis() as redis:
            model = Model(redis)
            source = new_node(lab, f"source{len(lab.nodes)}", source_version)
            model.write(source)
            model.fill(source, megabytes=40)  # enough for a copy of files
            source.digest()  # writes a checkpoint
            eventually(lambda: source.metrics()["starling_log_bytes"] < 5_000_000, "a new member cannot catch up from the log")
            member = new_node(lab, f"member{len(lab.nodes)}", member_version, source)
            if disk_format(source) > disk_format(member):
                check("its files were copied" not in member.log(), "an older program has got files of format 4")
            elif not is_first_release(OLD):
                eventually(lambda: "its files were copied" in member.log(), "the new member reports a copy of files")
            source.restart()  # version 0.1.0 would keep its log for five minutes after a transfer
            model.write_everywhere(member, source)
            transfers = member.log().count("rows were different")
            with cut_off(member):
                model.run(member, ["SET apart 1"])
                model.write(source)
                model.fill(source, megabytes=10)
                eventually(lambda: source.metrics()["starling_log_bytes"] < 5_000_000, "the log has left the member behind")
            model.check(member, source)
            check(member.log().count("rows were different") > transfers, "the member has taken over the state")


def scenario_conflicts_between_versions(lab):
    """both versions merge concurrent writes to the same result"""
    with Redis() as first, Redis() as second:
        old = new_node(lab, "old", OLD)
        new = new_node(lab, "new", NEW, old)
        converge(old, new)
        one, other = Model(first), Model(second)
        other.random.seed(2)
        with cut_off(new):
            one.write(old)
            other.write(new)
        converge(old, new)
        check_same(contents(new.doors["resp"]), contents(old.doors["resp"], functions=False), "the data of both")
        check_equal(new.digest(), old.digest(), "the digests")


def scenario_old_predecessor(lab):
    """a rebuilt cluster refuses an old node of the older version, whose newer writes can be saved"""
    a = new_node(lab, "a", NEW)
    b = new_node(lab, "b", OLD, a)
    if b.kvctl("backup", lab.path / "probe.backup").returncode == 7:
        raise SkipAnywhere("the older version has no backups")
    check_rebuild(lab, a, b)
