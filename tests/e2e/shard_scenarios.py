"""Fixed shards on real nodes: routing, lost and conflicting shards, and what each other feature does with them."""

import contextlib
import json
import subprocess
import time

import native
from certificates import Authority
from format_scenarios import cluster_of_format_1, disk_format
from harness import check_contains, check_equal, count_up, eventually, need_program
from procedure_scenarios import run_once_possible
from recovery_scenarios import empty_and_join
from resp_client import OK, QUEUED
from shards import ShardedCluster, key_in, problems_of, slot_of
from strong_scenarios import Client, add_rule, ask, leader_first

CROSSSLOT = "CROSSSLOT Keys in request don't hash to the same slot"
LIBRARY = "#!lua name=lib\nredis.register_function('bump', function(keys) return redis.call('INCR', keys[1]) end)"
# With two shards, the keys b and c belong to s1, and the key a to s2.


def moved(key, node):
    return f"MOVED {slot_of(key)} {node.doors['resp']}"


def await_problem(node, text):
    eventually(lambda: text in problems_of(node), f"{node.name} reports '{text}'")


def launch(lab, name, *flags, **options):
    """A node that runs, but may never become ready."""
    node = lab.prepare(name, *flags, **options)
    node.launch()
    eventually(node.is_live, f"{name} runs")
    return node


def subscriber(node, line):
    client = Client(node)
    check_equal(client(line)[2], 1, f"the subscriptions after {line}")
    return client


def native_refusal(node, key, **options):
    with native.Connection(node.doors["client"]) as client:
        try:
            return f"the value {client.call('get', key, **options)}"
        except native.NodeError as refusal:
            return str(refusal)


def scenario_redirections(lab):
    """a foreign key gets MOVED and keys of several slots CROSSSLOT, also in transactions and scripts; nothing is written then"""
    one, two = ShardedCluster(lab).nodes
    client = Client(one)
    check_equal(client.pipeline("SET b 1", "SET a 1", "GET a", "CRDT.WHY a", "WATCH a", "BLPOP a 0", "XREAD STREAMS a 0"),
                [OK] + [moved("a", two)] * 6, "an own key, and a foreign one")
    check_equal(ask(two, "GET b"), moved("b", one), "the other direction")
    check_equal(client.pipeline("MSET b 2 a 2", "MSET b 2 c 2", "RENAME b c", "EVAL 'return 1' 2 b c"), [CROSSSLOT] * 4, "several slots")
    check_equal(client.pipeline("MSET {b}1 x cart:{b} y", "MGET b {b}1", "MSET {a}1 x {a}2 y"), [OK, [b"1", b"x"], moved("a", two)], "tags")
    for key in "{}b", "{{b}}", "x{b}{a}", "{b", "}b{":
        check_equal(client(f"CLUSTER KEYSLOT {key}"), slot_of(key), f"the slot of {key}")

    *queued, refusal = client.pipeline("MULTI", "INCR b", "INCR a", "EXEC")
    check_equal((queued, refusal.split()[0]), ([OK, QUEUED, moved("a", two)], "EXECABORT"), "a transaction with a foreign key")
    check_equal(client.pipeline("MULTI", "INCR b", "INCR c", "EXEC")[-1], CROSSSLOT, "a transaction with two slots")
    check_equal(client("EVAL 'return 1' 1 a"), moved("a", two), "a script that declares a foreign key")
    check_contains(client("""EVAL "redis.call('INCR', KEYS[1]) redis.pcall('SET', 'a', 1)" 1 b"""), "belongs to another shard", "a script")
    check_equal(client.pipeline("GET b", "DBSIZE") + [ask(two, "DBSIZE")], [b"1", 3, 0], "the keys after the refusals")

    check_equal(Client(two).pipeline("SET a kept", "KEYS *", "SCAN 0", "RANDOMKEY"), [OK, [b"a"], [b"0", [b"a"]], b"a"], "the keys of s2")
    check_equal(client.pipeline("FLUSHALL", "DBSIZE"), [OK, 0], "a flush of s1")
    check_contains(one.kvctl("--db", "255", "del", "starling.shard").stderr, "belong to the cluster", "a client that deletes the claim")
    one.kill()
    one.start()
    eventually(lambda: ask(one, "GET a") == moved("a", two), "s1 has its claim and its map after a flush and a crash")
    check_equal(ask(two, "GET a"), b"kept", "a key of s2 after the flush of s1")


def scenario_cluster_replies(lab):
    """every node describes all shards in CLUSTER SLOTS, SHARDS, NODES and INFO, and redis-cli follows them"""
    need_program("redis-cli", "redis-tools")
    cluster = ShardedCluster(lab, shards=3, members=2)
    ids = {node: ask(node, "CLUSTER MYID") for node in cluster.nodes}
    ports = {node: int(node.doors["resp"].rpartition(":")[2]) for node in cluster.nodes}
    slots = [[shard.slots[0], shard.slots[-1], *([b"127.0.0.1", ports[node], ids[node], []] for node in shard.nodes)]
             for shard in cluster.shards]
    for node in cluster.nodes:
        eventually(lambda: ask(node, "CLUSTER SLOTS") == slots, f"CLUSTER SLOTS at {node.name} lists all members")
        shards, lines, info = Client(node).pipeline("CLUSTER SHARDS", "CLUSTER NODES", "CLUSTER INFO")
        check_equal([(ranges, [member[1] for member in members]) for _, ranges, _, members in shards],
                    [(row[:2], [member[2] for member in row[2:]]) for row in slots], f"CLUSTER SHARDS at {node.name}")
        rows = [line.split() for line in lines.splitlines()]
        check_equal([row[0] for row in rows if b"myself" in row[2]], [ids[node]], "the node that calls itself myself")
        check_equal([row[8] for row in rows if b"master" in row[2]], [b"0-5460", b"5461-10921", b"10922-16383"], "the masters")
        for line in b"cluster_state:ok", b"cluster_slots_ok:16384", b"cluster_known_nodes:6", b"cluster_size:3":
            check_contains(info.split(), line, f"CLUSTER INFO at {node.name}")

    def redis_cli(*words, stdin=""):
        return subprocess.run(["redis-cli", *words], input=stdin, capture_output=True, text=True, timeout=60, check=True).stdout

    keys = [f"key:{number}" for number in range(60)]
    redis_cli("-c", "-p", str(ports[cluster.nodes[-1]]), stdin="".join(f"SET {key} {key}\n" for key in keys))
    cluster.wait_converged()
    for shard in cluster.shards:
        own = sorted(key.encode() for key in keys if slot_of(key) in shard.slots)
        check_equal([sorted(ask(node, "KEYS *")) for node in shard.nodes], [own, own], f"the keys of {shard.name}")
    check_contains(redis_cli("--cluster", "check", cluster.nodes[0].doors["resp"]), "All 16384 slots covered", "redis-cli --cluster check")


def scenario_regions_apart(lab):
    """two regions with a member of each shard keep writing all slots while they are apart, and merge afterwards"""
    cluster = ShardedCluster(lab, members=2)
    east, west = zip(*(shard.nodes for shard in cluster.shards))
    # From both sides: otherwise a node that dials has a link until the other one has read its name.
    for here, there in (east, west), (west, east):
        for node in here:
            node.ok("partition", *(other.name for other in there))
    for one, two in east, west:
        for node in one, two:
            eventually(lambda: count_up(node) == 0 and b"known_nodes:2" in ask(node, "CLUSTER INFO"), f"{node.name} sees only its region")
        check_equal([ask(one, "GET a"), ask(two, "GET b")], [moved("a", two), moved("b", one)], "the redirections")
        check_equal([one.ok("incr", "a"), two.ok("incr", "b"), ask(two, "INCR a"), ask(one, "INCR b")], ["1", "1", 2, 2], "the counters")
        check_equal(problems_of(one), "", f"the problems of {one.name}")
        eventually(one.is_ready, f"{one.name} is ready")
    west[0].restart()
    eventually(lambda: ask(west[0], "GET a") == moved("a", west[1]), "a node that restarts meanwhile finds the shard of its region")
    for node in cluster.nodes:
        node.ok("heal")
    cluster.wait_converged()
    check_equal([ask(node, f"GET {key}") for key, node in zip("bbaa", cluster.nodes)], [b"4"] * 4, "the merged counters")


def scenario_dead_shard(lab):
    """a dead member costs nothing, a dead shard only its slots; every error names that shard"""
    cluster = ShardedCluster(lab, members=2)
    one, _, two, spare = cluster.nodes
    one.ok("set", "a", "kept")
    cluster.wait_converged()
    two.kill()
    eventually(lambda: ask(one, "GET a") == moved("a", spare), "MOVED names the member that is left")
    check_equal(one.ok("get", "a"), "kept", "kvctl without one member")
    spare.kill()
    await_problem(one, "no ready member is reachable for the slots 8192-16383 of shard s2")
    one.restart()
    check_contains(ask(one, "GET a"), "CLUSTERDOWN no ready member of shard s2", "a key of the dead shard, after a restart")
    check_equal([ask(one, "INCR b"), one.ok("incr", "b"), ask(one, "PUBLISH news x")], [1, "2", 0], "the other slots")
    eventually(one.is_ready, "the node is ready without the other shard")
    check_contains(ask(one, "CLUSTER INFO").split(), b"cluster_slots_fail:8192", "CLUSTER INFO")
    check_contains([problem["code"] for problem in json.loads(one.http("/health")[1])["problems"]], "shard_unreachable", "/health")
    for command in ["shard", "status"], ["doctor"]:
        done = one.kvctl(*command)
        check_equal((done.returncode, "slots 8192-16383 of shard s2" in done.stdout), (6, True), f"{command} says {done.stdout}")
    check_contains(one.fails(4, "--all-shards", "redis", "DBSIZE"), "failed at 1 of 2 shards: s2", "a command for all shards")
    for command in ["get", "a"], ["scan"]:
        check_contains(one.fails(4, *command), "shard s2", f"kvctl {command}")
    two.start()
    eventually(lambda: not problems_of(one), "s2 is back")
    check_equal(one.ok("get", "a"), "kept", "a key of the shard that is back")


def scenario_missing_and_taken_slots(lab):
    """slots without an owner give a clear error; a shard whose slots or name are taken serves nothing; shards start in any order"""
    one = lab.prepare("one", "--shard", "s1", "--slots", "0-8191")
    meet = ["--meet", one.doors["peer"]]
    early = launch(lab, "early", "--shard", "s2", "--slots", "8192-9999,16000", *meet)
    await_problem(early, "no node of --meet was reached")
    one.start()
    early.await_ready_line()
    await_problem(one, "no shard owns the slots 10000-15999,16001-16383")
    check_equal(ask(one, "SET b kept"), OK, "an own key")
    check_contains(ask(one, "SET a 1"), "CLUSTERDOWN Hash slot not served", "a key without an owner")
    for command in ["get", "a"], ["scan"], ["--all-shards", "redis", "DBSIZE"]:
        check_contains(one.fails(6, *command), "no shard", f"kvctl {command}")

    wrong = lab.prepare("wrong")
    usual = wrong.flags
    for name, slots, problem in ("s3", "0-9,10000-15999", "0-9 of shard s3 overlap with shard s1"), ("s2", "10000-15999", "is called s2"):
        wrong.flags = [*usual, "--shard", name, "--slots", slots, *meet]
        wrong.launch()
        eventually(wrong.is_live, "the node runs")
        await_problem(wrong, problem)
        check_contains(wrong.fails(6, "set", "a", "1"), "serves no slots", "a write there")
        check_equal((wrong.is_ready(), ask(wrong, "GET b")), (False, moved("b", one)), "its readiness, and a key of s1 there")
        wrong.stop()
    wrong.flags = [*usual, "--shard", "s3", "--slots", "10000-15999,16001-16383", *meet]
    wrong.start()
    eventually(lambda: not problems_of(early), "the corrected shard has the missing slots")
    check_equal([early.ok("set", "a", "1"), early.ok("get", "b")], ["ok", "kept"], "keys of both other shards")
    for flags in ["--slots", "0-5"], ["--shard", "s", "--slots", "5-16384"], ["--shard", "s", "--slots", "9-5"]:
        check_contains(lab.prepare("unused").refuses_to_start(2, *flags), "--slots", f"kvd {flags}")


def scenario_overlap_met_later(lab):
    """shards that overlap and meet later report it and keep their keys; no shard takes a node with other data as a member"""
    one = lab.node("one", "--shard", "s1", "--slots", "0-9999")
    two = lab.node("two", "--shard", "s2", "--slots", "8192-16383")
    plain = lab.node("plain")
    key = key_in(range(8192, 10000))
    for node in one, two, plain:
        ask(node, f"SET {key} {node.name}")
    two.restart("--meet", one.doors["peer"])
    for node in one, two:
        await_problem(node, "two claims conflict")
    check_contains(one.fails(7, "shard", "forget", "s2"), "running member", "forgetting a shard that runs")
    for node, refusal in (two, "belongs to another shard"), (plain, "only with an empty directory"):
        node.stop()
        node.launch("--join", one.doors["peer"])
        eventually(lambda: refusal in node.log(), f"{node.name} is told why it cannot join")
    check_equal([ask(node, f"GET {key}") for node in (one, two)], [b"one", b"two"], "the key in both shards")
    check_equal(count_up(one), 0, "the members of s1")
    plain.kill()
    plain.start("--shard", "s3", "--slots", "0-5")
    eventually(lambda: "--shard counts only for a new directory" in plain.log(), "a node with data warns of --shard")
    check_equal(ask(plain, f"MGET {key} b"), [b"plain", None], "its keys")


def scenario_wiped_members(lab):
    """members that have all lost their disks do not claim their old --slots again"""
    nodes = [lab.prepare(name, "--shard", "s1", "--slots", "0-16383") for name in "ab"]
    for node in nodes:
        node.join = [member.doors["peer"] for member in nodes]
        node.launch()
    for node in nodes:
        eventually(node.is_live, f"{node.name} runs")
        await_problem(node, "waits for a member of its shard, or for `kvctl shard init`")
        check_contains(ask(node, "SET a 1"), "CLUSTERDOWN", "a write")
    nodes[0].ok("shard", "init", "s1", "--slots", "0-16383", "--wait")
    eventually(lambda: ask(nodes[1], "SET a 1") == OK, "the other member serves")


def scenario_wiped_founder(lab):
    """a founder that loses its disk and claims its --slots again gets no clients from the other shards, and can be forgotten"""
    cluster = ShardedCluster(lab, members=2)
    founder, member, two, _ = cluster.nodes
    ask(member, "SET b kept")
    member.ok("partition", founder.name)  # otherwise it stops the wiped founder
    for _ in range(20):  # ids are random, and a lower one must not win
        claim = empty_and_join(founder).status()["shard"]["id"]
        await_problem(two, "two claims conflict")
        check_equal([ask(two, "GET b"), two.ok("get", "b")], [moved("b", member), "kept"], "a key of s1, asked at s2")
        founder.stop()
        run_once_possible(two, "kvctl shard forget s1")
        eventually(lambda: not problems_of(two), "the conflict has ended")
        if claim < member.status()["shard"]["id"]:
            break
    empty_and_join(founder)
    member.ok("heal")
    eventually(lambda: "without --join" in founder.http("/readyz")[1], "the founder refuses itself when the member dials it")
    check_equal(ask(empty_and_join(founder, member), "GET b"), b"kept", "the key at the founder, with --join")


def scenario_kvctl(lab):
    """kvctl finds the owner of each key, scans all shards, keeps a batch in one slot, and says when a command covers only one shard"""
    cluster = ShardedCluster(lab, shards=3)
    node = cluster.nodes[1]
    keys = [shard.key() for shard in cluster.shards]
    for key in keys:
        for command, answer in (("incr", key, "5"), "5"), (("redis", "INCR", key), "6"), (("--db", "3", "set-add", key, "x"), "1"):
            check_equal(node.ok(*command), answer, f"kvctl {command}")
        check_equal(cluster.ask("GET", key), b"6", "the key at its owner")
        check_contains(node.ok("why", key), cluster.owner(key).nodes[0].name, "kvctl why")
        check_equal(node.ok("batch", "-", stdin=f"incr {key}\nhset {{{key}}}h f v\ndel {{{key}}}h\n").split(), ["7", "1", "1"], "a batch")
    check_contains(node.fails(1, "batch", "-", stdin=f"incr {keys[1]}\nincr {keys[2]}\n"), "one hash tag", "a batch with two slots")
    check_equal(node.ok("shell", stdin="".join(f"get {key}\nGET {key}\n" for key in keys)).split(), ["7"] * 6, "the shell")
    check_equal(node.ok("del", *keys), "3", "a delete of keys in three shards")

    many = [f"many:{number}" for number in range(6000)]
    for shard in cluster.shards:
        Client(shard.nodes[0]).pipeline(*(f"SET {key} v" for key in many if slot_of(key) in shard.slots))
    check_equal(sorted(node.ok("scan", "many:").split()), sorted(many), "a scan")
    check_equal(len(set(node.ok("scan", "--limit", "2500").split())), 2500, "a scan that ends in the second shard")
    sizes = [json.loads(line) for line in node.ok("--all-shards", "-o", "json", "redis", "DBSIZE").splitlines()]
    check_equal(([line["shard"] for line in sizes[::2]], sum(sizes[1::2])), (["s1", "s2", "s3"], len(many)), "DBSIZE of all shards")
    for command in ["redis", "DBSIZE"], ["verify"], ["wait", "converged"], ["conflicts"]:
        check_contains(node.kvctl(*command).stderr, "covers only shard s2", f"kvctl {command}")
        check_contains(node.ok("--all-shards", *command), "s3:", f"kvctl --all-shards {command}")
    check_contains(node.fails(2, "--all-shards", "incr", "a"), "does not apply", "--all-shards with a key")
    for command in "status", "doctor":
        check_contains(node.kvctl(command).stdout, "shard s2, slots 5461-10921", f"kvctl {command}")
    node.ok("--all-shards", "redis", "FLUSHALL")
    check_equal(node.ok("scan"), "", "the keys after a flush of all shards")


def scenario_pubsub(lab):
    """PUBLISH reaches each subscriber of all shards once and in order; SPUBLISH and keyspace events stay in their shard"""
    cluster = ShardedCluster(lab, members=2)
    one, _, two, spare = cluster.nodes
    pattern = subscriber(two, "PSUBSCRIBE sport.*")
    listeners = [subscriber(node, "SUBSCRIBE news") for node in cluster.nodes]
    check_equal([ask(node, "PUBSUB NUMSUB news")[1] for node in cluster.nodes], [1] * 4, "the subscribers of each node")
    # Each node tells its subscriptions in order, and only PUBLISH counts those of other nodes.
    listeners_of_probe = [subscriber(node, "SUBSCRIBE probe") for node in cluster.nodes]
    eventually(lambda: ask(one, "PUBLISH probe x") == len(listeners_of_probe), "the publisher knows all subscribers")
    check_equal(Client(one).pipeline(*(f"PUBLISH news {number}" for number in range(200))), [4] * 200, "the numbers of receivers")
    for listener in listeners:
        check_equal([int(listener.read()[2]) for _ in range(200)], list(range(200)), "the messages")
    ask(one, "PUBLISH sport.chess e4")
    check_equal(pattern.read(), [b"pmessage", b"sport.*", b"sport.chess", b"e4"], "a message for a pattern")

    check_equal(Client(one).pipeline("SSUBSCRIBE a", "SPUBLISH a x", "SSUBSCRIBE b c"), [moved("a", two)] * 2 + [CROSSSLOT], "at s1")
    sharded = subscriber(spare, "SSUBSCRIBE a")
    check_equal([ask(node, "PUBSUB SHARDNUMSUB a")[1] for node in (two, spare)], [0, 1], "the subscribers of each member")
    with contextlib.closing(subscriber(spare, "SSUBSCRIBE {a}probe")):
        eventually(lambda: ask(two, "SPUBLISH {a}probe x") == 1, "the other member knows the subscriber")
    check_equal(one.ok("redis", "SPUBLISH", "a", "hello"), "1", "SPUBLISH by kvctl")
    check_equal(sharded.read(), [b"smessage", b"a", b"hello"], "the message of a shard channel")

    one.ok("--all-shards", "redis", "CONFIG", "SET", "notify-keyspace-events", "E$")
    events = subscriber(one, "SUBSCRIBE __keyevent@0__:set")
    Client(two).pipeline("SET a 1", "PUBLISH news end")
    for listener in listeners:
        check_equal(listener.read()[2], b"end", "the next message")
    ask(one, "SET b 1")
    check_equal(events.read()[2], b"b", "the first event at s1")


def scenario_users_functions_and_scripts(lab):
    """users, functions and scripts belong to one shard; health reports a difference, and --all-shards removes it"""
    one, two = ShardedCluster(lab).nodes
    user = ["ACL", "SETUSER", "app", "on", ">secret", "~a", "~b", "+@read", "+@write"]
    for command, kind in (user, "users"), (["FUNCTION", "LOAD", "REPLACE", LIBRARY], "functions"):
        check_contains(one.kvctl("redis", *command).stderr, "covers only shard s1", f"a change of {kind}")
        await_problem(two, f"s1 has other {kind}")
        one.ok("--all-shards", "redis", *command)
        eventually(lambda: not problems_of(one) + problems_of(two), f"the {kind} are equal")
    check_equal([one.ok("redis", "FCALL", "bump", "1", key) for key in "aab"], ["1", "2", "1"], "the function in both shards")
    sha = ask(one, "SCRIPT LOAD 'return 7'").decode()
    check_contains(ask(two, f"EVALSHA {sha} 1 a"), "NOSCRIPT", "a script of the other shard")

    one.ok("--all-shards", "redis", "ACL", "SETUSER", "default", "off")
    check_contains(ask(one, "GET a"), "NOAUTH", "a foreign key without a login")
    login = {"env": {"KVCTL_USER": "app", "KVCTL_PASSWORD": "secret"}}
    check_equal(one.ok("incr", "a", **login), "3", "a user with few permissions, at s2")
    check_contains(one.fails(7, "set", "{a}other", "1", **login), "permission", "a key of s2 that the user must not write")
    check_contains(one.fails(7, "shard", "forget", "s2", **login), "permission", "a change of shards by that user")


def scenario_password_flag(lab):
    """shards with the same --acl-file and --default-password-file have equal users, also after a restart"""
    (lab.path / "password").write_text("secret\n")
    (lab.path / "users.acl").write_text("user app on >other ~* +@all\n")
    flags = "--acl-file", lab.path / "users.acl", "--default-password-file", lab.path / "password"
    one = lab.node("one", "--shard", "s1", "--slots", "0-8191", *flags)
    two = lab.node("two", "--shard", "s2", "--slots", "8192-16383", "--meet", one.doors["peer"], *flags)
    check_contains(ask(two, "GET a"), "NOAUTH", "a client without a login at the new shard")
    check_equal(Client(two).pipeline("AUTH app other", "INCR a"), [OK, 1], "a user of the file there")
    one.restart()
    time.sleep(2.5)  # nodes compare their users once a second, and report nothing before
    eventually(lambda: one.kvctl("shard", "status", "--password-file", lab.path / "password").returncode == 0, "all shards are healthy")


def scenario_ttls_and_blocked_clients(lab):
    """keys expire and blocked clients wake within their shard, also while the other shard is down"""
    cluster = ShardedCluster(lab, members=2)
    one, other, *lost = cluster.nodes
    for node in lost:
        node.kill()
    waiting = Client(other).begin("BLMOVE {b}jobs {b}taken LEFT LEFT 0")
    check_equal(Client(one).pipeline("SET b soon PX 200", "SET c late EX 5000", "RPUSH {b}jobs job"), [OK, OK, 1], "the writes")
    check_equal(waiting.reply(), b"job", "the reply to the blocked client")
    check_equal(Client(one).pipeline("INCR {b}n", "DEL {b}n", "WAIT 1 30000")[-1], 1, "the replicas that WAIT counts")
    eventually(lambda: ask(other, "DBSIZE") == 2, "the expired key is deleted")
    check_equal(ask(other, "TTL c") // 1000, 4, "the other TTL, in thousands of seconds")


def scenario_session_tokens(lab):
    """a session token holds at the members of its shard, and any other shard refuses it at once"""
    cluster = ShardedCluster(lab, members=2)
    one, other, two, _ = cluster.nodes
    other.ok("partition", one.name)
    token = Client(one).pipeline("SET b mine", "SESSION")[1].decode()
    check_contains(ask(two, f"SESSION {token}"), "not one of shard s2", "the token at another shard")
    with native.Connection(one.doors["client"]) as client:
        native_token = client.ask(("get", b"b", [], 0)).token
    check_contains(native_refusal(other, b"b", token=native_token, deadline_ms=50), "behind", "a member that lacks the write")
    check_contains(native_refusal(two, b"b"), "belongs to another shard", "a native client that does not route")
    other.ok("heal")
    eventually(lambda: count_up(other) == 1, "the members see each other")
    check_equal(Client(other).pipeline(f"SESSION {token}", "GET b"), [OK, b"mine"], "the token at a member")


def scenario_strong_keys(lab):
    """each shard has its own voters and rules, and one without a majority does not hold up the other"""
    cluster = ShardedCluster(lab, members=3)
    first, second = (add_rule(shard.nodes, "lock:") for shard in cluster.shards)
    check_equal([node.ok("incr", "lock:{a}") for node in cluster.nodes], list("123456"), "IDs of s2, drawn through all nodes")
    check_equal([ask(node, "SET lock:{b} holder NX") for node in first], [OK, None, None], "a lock of s1")
    check_equal(ask(first[1], "INCR lock:{a}"), moved("a", cluster.shards[1].nodes[0]), "a strong key of s2 at a follower of s1")
    check_contains(ask(first[1], """EVAL "redis.call('DEL', KEYS[1]) redis.call('INCR', 'lock:{a}')" 1 lock:{b}"""),
                   "belongs to another shard", "a script that the leader runs")
    first[0].ok("--all-shards", "strong", "add", "--prefix", "id:")
    check_equal(first[0].ok("--all-shards", "strong", "status").count("--prefix id:"), 2, "the shards with the new rule")
    second[0].kill()
    check_equal(ask(leader_first(second[1:])[1], "INCR lock:{a}"), 7, "the next ID after the loss of a leader")
    second[1].kill()
    check_equal(Client(first[2]).pipeline("GET lock:{b}", "INCR id:{b}"), [b"holder", 1], "strong keys of s1, while s2 has no majority")


def scenario_tls(lab):
    """with TLS, guest links, redirections and kvctl work, and a node with a certificate of another CA learns no slot map"""
    cluster = ShardedCluster(lab, authority=Authority(lab))
    one, two = cluster.nodes
    listener = subscriber(two, "SUBSCRIBE news")
    eventually(lambda: ask(one, "PUBLISH news hello") == 1, "s1 knows the subscriber")
    check_equal(listener.read()[2], b"hello", "the message")
    check_equal([ask(one, "GET a"), one.ok("incr", "a"), one.ok("redis", "INCR", "a")], [moved("a", two), "1", "2"], "a key of s2")
    check_contains(one.ok("--all-shards", "verify"), "s2a", "a command for all shards")

    other_ca = Authority(lab, "other")
    stranger = lab.prepare("stranger", *other_ca.flags("stranger"), "--shard", "s3", "--slots", "0-5", "--meet", one.doors["peer"])
    stranger.certificate = other_ca.client
    stranger.launch()
    eventually(stranger.is_live, "the node runs")
    await_problem(stranger, "certificate")
    check_equal((ask(stranger, "CLUSTER SLOTS"), problems_of(one)), ([], ""), "its slot map, and the health of s1")


def scenario_older_disk_format(lab):
    """shard init moves a cluster of an older disk format to format 4, also a member that is down, and changes no reply"""
    a, b, c = nodes = cluster_of_format_1(lab, "a", "b", "c")
    Client(a).pipeline("HSET a field value", "INCRBY b 5")
    a.wait_converged()
    c.kill()
    a.ok("shard", "init", "s1")
    c.start()
    a.wait_converged()
    for node in nodes:
        check_equal((disk_format(node), node.status()["shard"]["slots"]), (4, "0-16383"), f"format and slots of {node.name}")
        check_equal(Client(node).pipeline("HGET a field", "MGET b c"), [b"value", [b"5", None]], f"the keys at {node.name}")
        check_contains(ask(node, "CLUSTER SLOTS"), "cluster support disabled", "CLUSTER SLOTS")
    check_equal(Client(b).pipeline("SELECT 2", "MULTI", "SET a 1", "SET b 1", "EXEC")[-1], [OK, OK], "a transaction with two slots")
