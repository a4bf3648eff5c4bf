"""The online split on real nodes: refusals, the time of an open plan, lost members, and faults at each step."""

import concurrent.futures
import itertools
import json
import random
import shutil
import subprocess

import split_faults
from certificates import Authority
from harness import BIN, check, check_contains, check_equal, check_in_time, count_up, eventually
from procedure_scenarios import run_once_possible
from recovery_scenarios import empty_and_join
from resp_client import OK, QUEUED
from shard_scenarios import CROSSSLOT, LIBRARY, moved, subscriber
from shards import ShardedCluster, key_in, problems_of
from split_faults import await_links, await_split, split_command
from strong_scenarios import Client, add_rule, ask, ids_drawn_at, leader_first, strong_status

# The keys b and c stay in s1, and the key a moves to s2.


def whole_shard(lab, names):
    nodes = lab.cluster(*names)
    nodes[0].ok("shard", "init", "s1")
    await_links(*nodes)
    return nodes


def begin_split(node, *members):
    node.ok(*split_command(*members), "--yes", "--no-wait")


def have_parted(*nodes):
    return all(node.status()["shard"]["epoch"] > 1 for node in nodes)


def await_waiting(node, reason):
    eventually(lambda: reason in node.kvctl("shard", "status").stdout, f"the split waits because {reason}")


def scenario_refusals(lab):
    """a split that cannot work is refused with the remedy, and changes nothing"""
    a, b = lab.cluster("a", "b")
    split = [*split_command(b), "--yes"]

    def refusal(*changes):
        words = list(split)
        for option, value in zip(changes[::2], changes[1::2]):
            words[words.index(option) + 1] = value
        done = a.kvctl(*words)
        check(done.returncode != 0, f"a split with {changes} has begun")
        return done.stderr

    check_contains(refusal(), "kvctl shard init", "a cluster without shards")
    check_contains(a.fails(7, "shard", "init", "s1", "--slots", "0-8191"), "leave out --slots", "init with a part of the slots")
    a.ok("shard", "init", "s1")
    await_links(a, b)
    check_contains(a.fails(7, "shard", "init", "other"), "belongs to shard s1 already", "a second init")
    check_contains(a.fails(7, *split[:-1]), "confirm that with --yes", "the first split without a confirmation")
    for option, value, remedy in [("--new", "s1", "a name of its own"), ("--new", "s 2", "name"), ("--slots", "0-16383", "but not all"),
                                  ("--slots", "8-16384", "--slots"), ("--members", "b,x", "first joins s1"),
                                  ("--members", "a,b", "no member would stay"), ("split", "s9", "there is no shard s9")]:
        check_contains(refusal(option, value), remedy, f"{option} {value}")
    a.ok("--db", "3", "set", "k", "v")
    check_contains(refusal(), "database 3 has keys", "keys in another database")
    a.ok("--db", "3", "del", "k")
    a.ok("strong", "voters", "b", "--wait")
    check_contains(refusal(), "all voters must stay", "a voter that would move")
    check_equal([ask(node, "MSET a 1 b 2") for node in (a, b)], [OK, OK], "a write of two slots after all that")


def check_open_plan(a, c):
    """Node a stays and c moves."""
    check_equal(Client(a).pipeline("GET a", "MGET b c", "KEYS ?", "SCAN 0 MATCH ? COUNT 1000", "CLUSTER COUNTKEYSINSLOT 15495"),
                [moved("a", c), CROSSSLOT, [b"b"], [b"0", [b"b"]], 0], "the keys at a member that stays")
    check_contains(ask(a, """EVAL "return redis.call('GET', 'a')" 0"""), "belongs to another shard", "a script that reads a moved key")
    check_equal(a.ok("scan").split().count("a"), 1, "how often kvctl scan lists a moved key")
    for change in "FLUSHALL", "FLUSHDB", "ACL SETUSER ann on", "ACL DELUSER app", "CONFIG SET requirepass x", "FUNCTION FLUSH":
        for node in a, c:
            check_contains(ask(node, change), "until the halves of this shard have parted", f"{change} at {node.name}")
    check_contains(a.fails(7, *split_command(a, new="s3", slots=range(5))), "another split", "a second plan")


def scenario_member_down_with_strong_keys(lab):
    """with strong keys a split is refused while a member is down, because those that move would be unavailable until it returns"""
    a, b, c = whole_shard(lab, "abc")
    a.ok("strong", "add", "--prefix", "lock:", "--voters", "a", "--wait")
    b.kill()
    eventually(lambda: [member["name"] for member in a.status()["members"] if member["state"] == "up"] == ["c"], "a misses b")
    check_contains(a.fails(7, *split_command(c), "--yes", "--no-wait"), "until b is reachable", "the refusal")
    key = key_in(split_faults.MOVES, "lock")
    for node in a, c:
        eventually(lambda: ask(node, f"SET {key} 1") == OK, f"{node.name} serves a strong key that would move")


def scenario_partitioned_member(lab):
    """a split waits for a partitioned member and names it; meanwhile the halves serve their slots, and its writes arrive at the end"""
    a, b, c = whole_shard(lab, "abc")
    Client(a).pipeline("INCRBY a 10", "SET b old", "ACL SETUSER app on")
    a.ok("redis", "FUNCTION", "LOAD", LIBRARY)
    a.wait_converged()
    b.ok("partition")
    said = a.fails(5, *split_command(c), "--yes", "--timeout", "1s")
    check_in_time("the split continues" in said, f"a split that does not end in time says: {said}")
    await_waiting(c, "collect; waiting: b is unreachable")
    eventually(lambda: ask(c, "GET b") == moved("b", a) and ask(a, "GET a") == moved("a", c), "the halves redirect to each other")
    check_open_plan(a, c)
    check_equal([ask(c, "INCR a"), a.ok("incr", "a"), ask(c, "WAIT 1 100")], [11, "12", 0], "writes of a moved key")
    check_equal(Client(b).pipeline("INCRBY a 100", "MSET {a}late 1 b new"), [110, OK], "writes at the member that lacks the plan")
    b.ok("heal")
    done = a.kvctl(*split_command(c))
    check_contains(done.stdout, "the split is complete", f"the repeated command, which says {done.stderr}")
    check_contains(done.stderr, "seal; waiting", "its progress")
    check_equal(Client(c).pipeline("MGET a {a}late", "DBSIZE"), [[b"112", b"1"], 2], "the keys of s2")
    await_split(a, b)
    check_equal([Client(node).pipeline("GET b", "DBSIZE") for node in (a, b)], [[b"new", 1]] * 2, "the keys of s1")
    check_equal([[member["name"] for member in node.status()["members"]] for node in (a, c)], [["b"], []], "the other members")
    check_equal([ask(a, "FLUSHALL"), ask(a, "ACL DELUSER app"), ask(c, "GET a")], [OK, 1, b"112"], "changes of s1 after the split")


def scenario_waiting_clients(lab):
    """the plan redirects blocked clients, open transactions and shard subscribers, and invalidates client-side caches"""
    a, b = whole_shard(lab, "ab")
    Client(a).pipeline("SET a old", "XGROUP CREATE {a}s g $ MKSTREAM")
    lines = "BLPOP {a}list 0", "BZPOPMIN {a}zset 0", "XREAD BLOCK 0 STREAMS {a}s $", "XREADGROUP GROUP g me BLOCK 0 STREAMS {a}s >"
    leaving = [Client(a).begin(line) for line in lines]
    staying, both = Client(a).begin("BLPOP {b}list 0"), Client(a).begin("BLPOP {b}other {a}list 0")
    eventually(lambda: b"blocked_clients:6" in ask(a, "INFO clients"), "the clients are blocked")
    transaction, caching = Client(a), Client(a, protocol=3)
    check_equal(transaction.pipeline("MULTI", "SET a lost"), [OK, QUEUED], "the open transaction")
    check_equal(caching.pipeline("CLIENT TRACKING ON", "GET a"), [OK, b"old"], "the cached key")
    sharded, listener = subscriber(a, "SSUBSCRIBE a"), subscriber(a, "SUBSCRIBE news")

    begin_split(a, b)
    for line, client in zip(lines, leaving):
        check_equal(client.reply(), moved("a", b), line)
    check_equal([both.reply(), transaction("EXEC")], [CROSSSLOT, moved("a", b)], "a pop of two slots, and the transaction")
    check_equal(sharded.read(), [b"sunsubscribe", b"a", 0], "the end of the subscription")
    eventually(lambda: have_parted(a, b), "the halves have parted")
    check_equal([ask(a, "RPUSH {b}list job"), staying.reply()], [1, [b"{b}list", b"job"]], "the client whose key stays")
    eventually(lambda: ask(b, "PUBLISH news hello") == 1, "the new shard knows the subscriber")
    check_equal(listener.read()[2], b"hello", "a message from the new shard")
    check_equal(ask(b, "SET a new GET"), b"old", "the moved key")
    check_equal(caching.read(), (b">", [b"invalidate", None]), "the message to the client with a cache")


def start_kvctl(node, *args, **options):
    return subprocess.Popen([BIN / "kvctl", "-n", node.doors["client"], *args], stdout=subprocess.PIPE, text=True, **options)


def scenario_library_follows(lab):
    """a client of the library counts without an error through a split, and a scan that spans the parting lists each key once"""
    a, b = whole_shard(lab, "ab")
    split_faults.pipeline(a, [["SET", key, "x"] for key in split_faults.FILLERS])
    a.wait_converged()
    with start_kvctl(a, "scan", "filler:") as scan, start_kvctl(a, "--timeout", "60s", "shell", stdin=subprocess.PIPE) as shell:
        first_key = scan.stdout.readline()  # the full pipe now stops the scan
        counts = itertools.count(1)

        def count():
            print("incr a", file=shell.stdin, flush=True)
            check_equal(shell.stdout.readline(), f"{next(counts)}\n", "the counter")

        count()
        begin_split(a, b)
        eventually(lambda: count() or have_parted(a, b), "the halves have parted", step=0)
        count()
        check_equal(sorted([first_key.strip(), *scan.stdout.read().split()]), sorted(split_faults.FILLERS), "the scanned keys")
    check_equal(ask(b, "INCR a"), next(counts), "the counter at its new owner")


def fill(node, tag):
    """Keys of each type and with each kind of TTL."""
    lines = ["SET #string v EX 5000", "SET #soon v PX 8000", "HINCRBY #hash n 5", "HSET #hash f v", "HEXPIRE #hash 5000 FIELDS 1 f",
             "SADD #set x y", "ZADD #zset 1 x", "RPUSH #list x y z", "BLPOP #list 0", "SETBIT #bits 70000 1", "PFADD #visitors x",
             "XADD #stream 1-1 f v", "XADD #stream 2-1 f v", "XGROUP CREATE #stream g 0", "XREADGROUP GROUP g me COUNT 1 STREAMS #stream >",
             "SET #deleted v", "DEL #deleted"]
    check_equal([reply for reply in Client(node).pipeline(*(line.replace("#", tag) for line in lines)) if type(reply) is str], [], "errors")


def check_filled(node, tag):
    client = Client(node)
    expected = {"GET #string": b"v", "HMGET #hash n f": [b"5", b"v"], "SCARD #set": 2, "ZSCORE #zset x": b"1", "BITCOUNT #bits": 1,
                "LRANGE #list 0 -1": [b"y", b"z"], "PFCOUNT #visitors": 1, "XPENDING #stream g": [1, b"1-1", b"1-1", [[b"me", b"1"]]]}
    check_equal({line: client(line.replace("#", tag)) for line in expected}, expected, f"the keys at {node.name}")
    ttls = [client(f"TTL {tag}string"), *client(f"HTTL {tag}hash FIELDS 1 f")]
    check_equal([ttl // 1000 for ttl in ttls], [4, 4], f"the TTLs at {node.name}, in thousands of seconds")
    eventually(lambda: client("DBSIZE") == 8, f"{node.name} has neither foreign, expired nor deleted keys")


def scenario_inheritance(lab):
    """both halves keep values, TTLs, queues, users, functions, scripts and the parent's tokens, also after restarts and for new members"""
    a, b, c, d = nodes = whole_shard(lab, "abcd")
    fill(a, "{a}")  # each half gets keys that a member of the other one has written
    fill(c, "{b}")
    a.ok("redis", "FUNCTION", "LOAD", LIBRARY)
    _, sha, token = Client(a).pipeline("ACL SETUSER app on >secret ~* +@all", "SCRIPT LOAD 'return 7'", "SESSION")
    a.wait_converged()
    a.ok("redis", "CONFIG", "SET", "notify-keyspace-events", "Eg")
    events = subscriber(a, "SUBSCRIBE __keyevent@0__:del")
    a.ok(*split_command(c, d), "--yes")
    await_split(*nodes)
    Client(a).pipeline("SET b 1", "DEL b")
    check_equal(events.read()[2], b"b", "the first delete that a subscriber hears of")
    check_contains(ask(c, f"SESSION {ask(a, 'SESSION').decode()}"), "not one of shard s2", "a token of the other half")

    d.kill()
    d.start()  # its --join names a member of the other half
    for tag, members in ("{b}", [a, b]), ("{a}", [c, d]):
        members.append(lab.node(f"after-{members[0].name}", join=members[:1]))
        await_links(*members)
        members[0].wait_converged()
        for node in members:
            check_filled(node, tag)
            check_equal(Client(node).pipeline("AUTH app secret", f"SESSION {token.decode()}", f"EVALSHA {sha.decode()} 0"), [OK, OK, 7],
                        f"user, token and script at {node.name}")
            eventually(lambda: not problems_of(node), f"{node.name} is healthy")
        client = Client(members[1])
        check_equal(client.pipeline(f"FCALL bump 1 {tag}n", f"BLPOP {tag}list 20"), [1, [f"{tag}list".encode(), b"y"]], "function and list")
        check_equal(client(f"XREADGROUP GROUP g me BLOCK 20000 STREAMS {tag}stream >")[0][1][0][0], b"2-1", "the next entry of the group")


def scenario_split_beside_other_shards(lab):
    """with TLS and a password, a shard splits twice; a shard that was down meanwhile learns the new owners"""
    cluster = ShardedCluster(lab, authority=Authority(lab))
    one, two = cluster.nodes
    three, four = (cluster.start_node(name, join=[two]) for name in ("three", "four"))
    await_links(two, three, four)
    keys = {node: key_in(range(first, first + 2000)) for node, first in ((one, 0), (two, 8192), (three, 12000), (four, 14000))}
    for key in keys.values():
        one.ok("incr", key)
    one.ok("--all-shards", "redis", "CONFIG", "SET", "requirepass", "secret")
    login = {"env": {"KVCTL_USER": "default", "KVCTL_PASSWORD": "secret"}}
    one.ok(*split_command(three, four, parent="s2", new="s3", slots=range(12000, 16384)), **login)
    one.stop()
    two.ok(*split_command(four, parent="s3", new="s4", slots=range(14000, 16384)), **login)
    one.start()
    eventually(lambda: one.kvctl("shard", "status", **login).returncode == 0, "s1 reaches all shards")
    shards = json.loads(one.ok("shard", "status", "-o", "json", **login))["shards"]
    check_equal([(shard["name"], shard["slots"], [member["name"] for member in shard["members"]]) for shard in shards],
                [("s1", "0-8191", ["s1a"]), ("s2", "8192-11999", ["s2a"]),
                 ("s3", "12000-13999", ["three"]), ("s4", "14000-16383", ["four"])], "the shards")
    for node, key in keys.items():
        check_equal(one.ok("incr", key, **login), "2", f"the key of {node.name}")
        check_equal(Client(node).pipeline("AUTH secret", "DBSIZE"), [OK, 1], f"the number of keys at {node.name}")


def scenario_concurrent_plans(lab):
    """of two plans that were made on both sides of a partition the later wins, and the writes under the other one survive"""
    a, b, c = whole_shard(lab, "abc")
    b.ok("partition")
    begin_split(a, c)
    begin_split(b, b)
    eventually(lambda: ask(c, "GET b") == moved("b", a), "c has the earlier plan")
    check_equal([ask(c, "INCRBY a 1"), ask(b, "INCRBY a 10"), ask(a, "INCR b")], [1, 10, 1], "writes under both plans")
    b.ok("heal")
    await_split(a, b, c)
    check_equal([ask(node, "GET a") for node in (a, b, c)], [moved("a", b), b"11", moved("a", b)], "the moved key")
    check_equal(Client(c).pipeline("GET b", "DBSIZE"), [b"1", 1], "the keys of the member that stays after all")


def scenario_strong_keys(lab):
    """strong keys that stay never pause; those that move get voters of their own, and no ID is drawn twice"""
    a, b, c, d = nodes = whole_shard(lab, "abcd")
    add_rule([a, b, c], "lock:")
    check_equal(ask(d, "SET lock:{a}report holder EX 5000"), OK, "a lock that moves")

    def draw_until_moved():
        client, ids = Client(b), []
        while type(reply := client("INCR lock:{a}id")) is int:
            ids.append(reply)
        check_equal(reply.split()[0], "MOVED", f"the first error, {reply}")
        return ids

    with concurrent.futures.ThreadPoolExecutor() as pool, ids_drawn_at(b, key="lock:{b}id"):
        drawing = pool.submit(draw_until_moved)
        eventually(lambda: ask(d, "GET lock:{a}id"), "IDs are drawn")
        begin_split(a, d)
        ids = drawing.result()
        eventually(lambda: ask(d, "GET lock:{a}report") == b"holder", "the new shard serves strong keys")
    check_equal(ids + [ask(d, "INCR lock:{a}id")], list(range(1, len(ids) + 2)), "the IDs from before and after the split")
    await_split(*nodes)
    check_equal([[voter["name"] for voter in strong_status(node)["voters"]] for node in (a, d)], [list("abc"), ["d"]], "the voters")
    d.kill()
    leader_first([d.start()])
    check_equal(Client(d).pipeline("SET lock:{a}report other NX", "INCR lock:{a}id", "DBSIZE"), [None, len(ids) + 2, 2], "s2 after a crash")
    check_equal(ask(d, "TTL lock:{a}report") // 1000, 4, "the TTL of the lock, in thousands of seconds")
    check_equal(ask(c, "DBSIZE"), 1, "the number of keys in s1")


def scenario_old_directory(lab):
    """both halves refuse a directory from before the plan, and salvage gives each of them its writes"""
    a, b, c = nodes = whole_shard(lab, "abc")
    Client(a).pipeline("INCRBY a 10", "INCRBY b 10")
    a.wait_converged()
    c.stop()
    shutil.copytree(c.data, lab.path / "copy")
    await_links(a, b, c.start())
    a.ok(*split_command(b, c), "--yes")
    for node in nodes:
        node.stop()
    c.data = lab.path / "copy"
    check_equal(Client(c.start()).pipeline("INCR a", "INCR b"), [11, 11], "writes at the old directory")
    a.start()
    b.start()
    eventually(lambda: "split without it" in c.http("/readyz")[1], "the old directory is refused")
    check_equal([ask(a, "GET b"), ask(b, "GET a"), count_up(a), count_up(b)], [b"10", b"10", 0, 0], "keys and members of both halves")
    b.ok("forget", "--force", "c")
    run_once_possible(c, "kvctl salvage a")
    for node, key in (a, "b"), (b, "a"):
        eventually(lambda: Client(node).pipeline(f"GET {key}", "DBSIZE") == [b"11", 1], f"{node.name} has its write, and no foreign key")
    check_equal(ask(empty_and_join(c, b), "GET a"), b"11", "the key at the node that has joined again")


def under_load(fault):
    def scenario(lab):
        return split_faults.run(lab, fault, random.randrange(1 << 30))

    scenario.__doc__ = f"{fault}: at the steps of a split under load, no acknowledged write is lost or doubled"
    return scenario


scenario_kill = under_load("kill -9")
scenario_partition = under_load("partition")
scenario_power_cut = under_load("power cut of all nodes, with --sync always")
