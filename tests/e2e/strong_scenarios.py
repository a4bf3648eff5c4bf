"""Strong keys on real nodes: kvctl strong, requests at followers, the quorum, and the advice of kvctl doctor."""

import concurrent.futures
import contextlib
import json
import re
import shlex
import shutil
import threading
import time

from certificates import Authority
from format_scenarios import cluster_of_format_1, disk_format
from harness import check, check_contains, check_equal, check_in_time, count_up, cut_off, eventually, tls_context
from procedure_scenarios import conflict
from resp_client import NIL_ARRAY, OK, QUEUED, Connection, is_error


class Client(Connection):
    """Takes commands as lines of a shell. An error is returned as text."""

    def __init__(self, node, protocol=2):
        super().__init__(node.doors["resp"], protocol)
        if node.certificate:
            self.socket = tls_context(node.certificate).wrap_socket(self.socket, server_hostname="127.0.0.1")

    def begin(self, *lines):
        self.send([[word.encode() for word in shlex.split(line)] for line in lines])
        return self

    def reply(self):
        reply = self.read()
        return reply[1].decode() if is_error(reply) else reply

    def pipeline(self, *lines):
        self.begin(*lines)
        return [self.reply() for _ in lines]

    def __call__(self, line):
        return self.pipeline(line)[0]


def ask(node, line):
    with contextlib.closing(Client(node)) as client:
        return client(line)


def strong_status(node):
    """None without voters."""
    done = node.kvctl("strong", "status", "-o", "json")
    check(done.returncode in (0, 6), f"kvctl strong status on {node.name}: {done.stderr}")
    return json.loads(done.stdout)


def leader_first(nodes):
    """Waits until these nodes agree on a leader among them."""
    def agreed():
        names = {(strong_status(node) or {}).get("leader") for node in nodes}
        return len(names) == 1 and names <= {node.name for node in nodes} and names.pop()
    leader = eventually(agreed, "the nodes agree on a leader")
    return sorted(nodes, key=lambda node: node.name != leader)


def add_rule(nodes, prefix="s:"):
    """The first three nodes become the voters."""
    nodes[0].ok("strong", "add", "--prefix", prefix, "--voters", ",".join(node.name for node in nodes[:3]), "--wait")
    return leader_first(nodes)


def check_without_voters(a):
    check_contains(a.ok("strong", "status"), "no voters", "the status")
    check_equal(strong_status(a), None, "the status as JSON")
    check_contains(a.fails(7, "strong", "add", "--prefix", "s:"), "kvctl strong voters", "a rule without voters")
    check_equal([name for name in a.metrics() if "strong" in name], [], "metrics of strong keys")


def check_bad_input(a):
    for words, code, message in [
        ("promote", 2, "status, voters, lead, add or remove"),
        ("lead", 2, "one voter, or auto"),
        ("lead a b", 2, "one voter, or auto"),
        ("voters", 2, "1, 3 or 5"),
        ("voters a b", 1, "1, 3 or 5"),
        ("voters a b b", 1, "named twice"),
        ("voters a b nobody", 7, '"nobody"'),
        ("add", 2, "--prefix, --db or both"),
        ("add s:", 2, "'s:' is not needed"),
        ("add --db 255", 1, "0 to 254"),
        ("add --prefix " + "x" * 5000, 1, "the prefix of a rule may have"),
        ("add --prefix x --accept-loss", 2, "--accept-loss is for voters"),
        ("status --prefix x", 2, "--prefix is for add and remove"),
        ("remove --prefix x --voters a", 2, "--voters is for add"),
        ("remove --prefix absent:", 3, "there is no rule --prefix absent:"),
        ("voters a --accept-loss", 1, "leave out --accept-loss"),
    ]:
        check_contains(a.fails(code, "strong", *words.split()), message, words[:40])


def scenario_rules(lab):
    """kvctl strong names voters, adds and removes rules, and refuses bad input; keys stay, and so does the format until then"""
    a, b, c = nodes = cluster_of_format_1(lab, "a", "b", "c")
    check_without_voters(a)
    Client(c).pipeline("SET s:text old", "INCRBY s:id 41", "RPUSH s:list x y", "SET s:lock holder EX 5000", "SELECT 1", "SET job 1")
    a.wait_converged()
    check_equal([disk_format(node) for node in nodes], [1, 1, 1], "the formats without rules")

    check_contains(b.ok("strong", "voters", "a", "b", "c"), "voters  ", "the output of voters")
    for _ in range(2):
        check_contains(c.ok("strong", "add", "--prefix", "s:").splitlines(), "rule    --prefix s:", "the output of add")
    check_equal(Client(a).pipeline("INCR s:id", "GET s:text", "LRANGE s:list 0 -1", "SET s:lock other NX"),
                [42, b"old", [b"x", b"y"], None], "the keys from before the rule")
    check(4000 < ask(b, "TTL s:lock") <= 5000, "the lock keeps its TTL")
    a.ok("strong", "add", "--db", "1")
    a.ok("strong", "add", "--db", "2", "--prefix", "two words")
    rules = [(None, "s:"), (1, ""), (2, "two words")]
    check_bad_input(b)
    check_equal([(rule["db"], rule["prefix"]) for rule in strong_status(a)["rules"]], rules, "the rules")
    check_equal([disk_format(node) for node in nodes], [3, 3, 3], "the formats with rules")

    check_contains(ask(b, "MGET s:id plain"), "strong key", "a mixed request")
    b.ok("strong", "remove", "--prefix", "s:")
    check_equal(ask(b, "MGET s:id plain"), [b"42", None], "the same request without the rule")
    check_equal(b.ok("--db", "1", "incr", "job"), "2", "a key of a strong database")
    a.wait_converged()
    a.ok("verify")


def check_ids(*nodes):
    def draw(node):
        client = Client(node)
        return [client("INCR s:ids") for _ in range(50)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        check_equal(sorted(sum(pool.map(draw, nodes), [])), list(range(1, 151)), "the IDs of three nodes")


def check_kvctl(_, one, other):
    for write, read, value in [("set s:k v", "get s:k", "v"), ("incr s:n 5", "get s:n", "5"), ("hset s:h f v", "hget s:h f", "v"),
                               ("set-add s:set x", "set-members s:set", "x"), ("redis RPUSH s:l x", "redis LPOP s:l", "x"),
                               ("del s:k", "del s:k", "0")]:
        one.ok(*write.split())
        check_equal(other.ok(*read.split()), value, f"{read} after {write}")
    one.ok("batch", "-", stdin="incr s:n\nset s:k batch\n")
    check_equal(ask(other, "MGET s:n s:k"), [b"6", b"batch"], "the keys of a batch")
    check_equal(Client(other, 3)("HGETALL s:h"), (b"%", [b"f", b"v"]), "a reply in RESP3")


def check_pipeline(*nodes):
    for node in nodes:
        replies = Client(node).pipeline(*[f"INCR s:piped-{node.name}", f"INCRBY piped-{node.name} -1", "ECHO x"] * 40)
        check_equal(replies, [reply for n in range(1, 41) for reply in (n, -n, b"x")], f"the replies of {node.name}")


def check_mixed_requests(leader, one, _):
    script = "EVAL \"redis.call('SET', 'mixed', 1) redis.call('SET', 's:mixed', 1)\" 0"
    for node in leader, one:
        client = Client(node)
        for lines in ["MSET s:mixed 1 mixed 1"], ["MULTI", "SET mixed 1", "SET s:mixed 1", "EXEC"], [script]:
            check_contains(client.pipeline(*lines)[-1], "strong key 's:mixed' of database 0 and the ordinary key 'mixed'", str(lines))
        check_contains(node.fails(1, "batch", "-", stdin="set s:mixed 1\nset mixed 1\n"), "ordinary key", "a mixed batch")
        check_equal(client.pipeline("GET s:mixed", "GET mixed"), [None, None], "the keys of refused requests")


def check_watch(_, one, other):
    client = Client(one)
    client("WATCH s:watched")
    ask(other, "SET s:watched theirs")
    check_equal(client.pipeline("MULTI", "SET s:watched ours", "EXEC"), [OK, QUEUED, NIL_ARRAY], "EXEC after a write at another node")
    check_equal(client.pipeline("WATCH s:watched", "MULTI", "GETSET s:watched ours", "EXEC")[-1], [b"theirs"], "EXEC without one")


def check_scripts(_, one, other):
    client = Client(one)
    digest = client("SCRIPT LOAD \"return redis.call('INCR', KEYS[1])\"").decode()
    check_equal(client(f"EVALSHA {digest} 1 s:script"), 1, "a script that was just loaded at a follower")
    check_equal(ask(other, "EVAL \"return redis.call('INCR', 's:script')\" 0"), 2, "a script with an undeclared key")
    client("FUNCTION LOAD \"#!lua name=ids\nredis.register_function('next', function(keys) return redis.call('INCR', keys[1]) end)\"")
    check_equal(client("FCALL next 1 s:script"), 3, "a function")
    check_contains(client("EVAL \"return redis.call('LPOP', KEYS[1])\" 1 s:script"), "WRONGTYPE", "the error of a script")


def check_long_script(leader, one, other):
    client = Client(one).begin("EVAL \"redis.call('INCR', KEYS[1]) for i = 1, 5e7 do end return redis.call('INCR', KEYS[1])\" 1 s:long")
    check_equal(ask(leader, "INCR beside"), 1, "an ordinary request beside a long script")
    check(ask(other, "GET s:long") in (None, b"2"), "a long script is atomic")
    check_equal((client.reply(), ask(other, "GET s:long")), (2, b"2"), "the result of a long script")


def blocked(node, line):
    """A client that waits in this command, and its ID."""
    client = Client(node)
    number = client("CLIENT ID")
    client.begin(line)
    eventually(lambda: re.search(rb"flags=\w*b", ask(node, f"CLIENT LIST ID {number}")), f"{line} blocks")
    return client, number


def check_blocking_pops(*nodes):
    clients = [blocked(node, "BLPOP s:queue 0")[0] for node in nodes]
    ask(nodes[1], "RPUSH s:queue 1 2 3 4")
    check_equal(sorted(client.reply()[1] for client in clients), [b"1", b"2", b"3"], "the elements of three waiting clients")
    check_equal(Client(nodes[2]).pipeline("BLPOP s:queue 0.05", "BLPOP s:queue 0.05"), [[b"s:queue", b"4"], NIL_ARRAY], "timeouts")


def check_offered_key(_, one, other):
    ask(other, "XGROUP CREATE s:offered g $ MKSTREAM")
    ask(other, "XGROUP CREATE s:idle g $ MKSTREAM")
    for line, push, reply in [("BLPOP s:text s:pushed 0", "RPUSH s:pushed x", [b"s:pushed", b"x"]),
                              ("BLMPOP 0 2 s:text s:pushed LEFT COUNT 2", "RPUSH s:pushed x y", [b"s:pushed", [b"x", b"y"]]),
                              ("XREADGROUP GROUP g ann BLOCK 0 STREAMS s:idle s:offered > >", "XADD s:offered 1-1 f v",
                               [[b"s:offered", [[b"1-1", [b"f", b"v"]]]]])]:
        ask(other, "DEL s:text")
        client, _ = blocked(one, line)
        Client(other).pipeline("SET s:text v", push)
        check_equal(client.reply(), reply, f"{line}, after its first key has got another type")


def check_consumer_group(_, one, other):
    ask(other, "XGROUP CREATE s:stream g $ MKSTREAM")
    client, _ = blocked(one, "XREADGROUP GROUP g ann BLOCK 0 STREAMS s:stream >")
    ask(other, "XADD s:stream 1-1 f v")
    check_equal(client.reply(), [[b"s:stream", [[b"1-1", [b"f", b"v"]]]]], "the entry")
    check_equal(Client(other).pipeline("XREADGROUP GROUP g bob STREAMS s:stream >", "XACK s:stream g 1-1"), [NIL_ARRAY, 1], "the group")


def check_unblock(leader, one, _):
    for node in leader, one:
        client, number = blocked(node, "BLPOP s:unblocked 0")
        check_equal((ask(node, f"CLIENT UNBLOCK {number}"), client.reply()), (1, NIL_ARRAY), "CLIENT UNBLOCK")
        client, number = blocked(node, "BLPOP s:unblocked 0")
        ask(node, f"CLIENT UNBLOCK {number} ERROR")
        check_contains(client.reply(), "UNBLOCKED", "CLIENT UNBLOCK ERROR")
        check_equal(client.pipeline("RPUSH s:unblocked x", "LPOP s:unblocked"), [1, b"x"], "the list afterwards")


def check_disconnect(leader, one, _):
    for node in leader, one:
        client, number = blocked(node, "BLPOP s:left 0")
        client.close()
        eventually(lambda: not ask(node, f"CLIENT LIST ID {number}"), "the client has left")
        check_equal((ask(node, "RPUSH s:left x"), ask(node, "LPOP s:left")), (1, b"x"), "the element after a disconnect")


def check_ttl(_, one, other):
    start = time.monotonic()
    check_equal(ask(one, "SET s:lock one NX PX 400"), OK, "the lock")
    eventually(lambda: ask(other, "SET s:lock other NX EX 5000") == OK, "the lock expires", step=0.01)
    check(time.monotonic() - start >= 0.4, "the lock has expired early")
    check(4000 < ask(one, "TTL s:lock") <= 5000, "the TTL at another node")


def check_tracking(leader, one, other):
    for node in leader, one:
        client = Client(node, 3)
        client.pipeline("CLIENT TRACKING ON", "GET s:cached")
        ask(other, "INCR s:cached")
        check_equal(client.read(), (b">", [b"invalidate", [b"s:cached"]]), f"the invalidation at {node.name}")
        check_equal(client("PING"), (b"+", b"PONG"), "the next message")


def check_tracking_of_scripts(leader, one, other):
    for node in leader, one:
        client = Client(node, 3)
        client.pipeline("MSET s:current s:price s:price 10", "CLIENT TRACKING ON")
        check_equal(client.pipeline("EVAL_RO \"return redis.call('GET', redis.call('GET', KEYS[1]))\" 1 s:current", "PING"),
                    [b"10", (b"+", b"PONG")], "a script with an undeclared key, and no invalidation")
        ask(other, "INCR s:price")
        check_equal(client.read(), (b">", [b"invalidate", [b"s:price"]]), f"the invalidation at {node.name}")
        reply = client("EVAL \"local old = redis.call('GET', 's:price') redis.call('DEL', 's:price') return old\" 0")
        check_equal([reply, client.read()], [b"11", (b">", [b"invalidate", [b"s:price"]])], "a key that has changed before the reply")


def check_large_message(*nodes):
    subscribers = [Client(node) for node in nodes]
    for client in subscribers:
        client("SUBSCRIBE large")
    eventually(lambda: all(ask(node, "PUBSUB NUMSUB large")[1] == len(nodes) for node in nodes), "the subscriptions are known")
    script = "redis.call('INCR', 's:large') for i = 1, 2 do redis.call('PUBLISH', 'large', string.rep('x', ARGV[1])) end"
    for size in 5 << 20, 1 << 20, 1:  # the first two messages do not fit into a mark
        check_equal(ask(nodes[1], f'EVAL "{script}" 0 {size}'), None, "the script")
        for client in subscribers:
            check_equal([len(client.read()[2]) for _ in range(2)], [size, size], "the sizes of the messages")


def check_events(*nodes):
    subscribers = [Client(node) for node in nodes]
    for client in subscribers:
        client.pipeline("CONFIG SET notify-keyspace-events KA", "SUBSCRIBE __keyspace@0__:s:event")

    def expect(*events):
        for node, client in zip(nodes, subscribers):
            check_equal([client.read()[2].decode() for _ in events], list(events), f"the events at {node.name}")
    ask(nodes[1], "SET s:event 1")
    ask(nodes[0], "PEXPIRE s:event 300")
    expect("set", "expire", "expired")
    Client(nodes[2]).pipeline("MULTI", "RPUSH s:event x", "PUBLISH __keyspace@0__:s:event published", "EXEC")
    for client in subscribers:
        check_equal(sorted(client.read()[2] for _ in range(2)), [b"published", b"rpush"], "the messages of a transaction")
    ask(nodes[1], "DEL s:event")
    expect("del")


def check_flush(_, one, other):
    check_equal(Client(one).pipeline("SET s:flushed 1", "SET flushed 1", "FLUSHALL", "DBSIZE"), [OK, OK, OK, 0], "FLUSHALL")
    check_equal(ask(other, "GET s:flushed"), None, "a strong key after FLUSHALL")
    check_equal([rule["prefix"] for rule in strong_status(other)["rules"]], ["s:"], "the rules after FLUSHALL")


def scenario_requests(lab):
    """followers serve strong keys by both protocols: pipelines, transactions, scripts, blocking commands, TTLs, tracking and events"""
    nodes = add_rule(lab.cluster("a", "b", "c"))
    for step in (check_ids, check_kvctl, check_pipeline, check_mixed_requests, check_watch, check_scripts, check_long_script,
                 check_blocking_pops, check_offered_key, check_consumer_group, check_unblock, check_disconnect, check_ttl, check_tracking,
                 check_tracking_of_scripts, check_large_message, check_events, check_flush):
        step(*nodes)
    nodes[0].wait_converged()
    nodes[0].ok("verify")


def scenario_tls_and_users(lab):
    """with TLS, the permissions of a user at a follower hold at the leader, also inside scripts"""
    ca = Authority(lab)
    a = ca.node(lab, "a")
    nodes = [a, ca.node(lab, "b", join=[a]), ca.node(lab, "c", join=[a])]
    _, follower, _ = add_rule(nodes)
    admin, client = Client(follower), Client(follower)
    check_equal(admin("ACL SETUSER app on >secret ~s:app:* +@all -@admin -del"), OK, "a new user")
    check_equal(client.pipeline("AUTH app secret", "INCR s:app:id"), [OK, 1], "a permitted write")
    for line, refusal in [("INCR s:other", "NOPERM"), ("DEL s:app:id", "NOPERM"),
                          ("EVAL \"redis.call('GET', KEYS[1]) redis.call('INCR', 's:other')\" 1 s:app:id", "ACL failure|can't access"),
                          ("EVAL \"redis.call('GET', KEYS[1]) redis.call('DEL', KEYS[1])\" 1 s:app:id", "ACL failure|can't run")]:
        reply = client(line)
        check(re.search(refusal, str(reply)), f"{line}: {reply}")
    login = {"env": {"KVCTL_USER": "app", "KVCTL_PASSWORD": "secret"}}
    check_equal(follower.ok("incr", "s:app:id", **login), "2", "a permitted write of kvctl")
    for words in "incr s:other", "strong add --prefix x", "strong remove --prefix s:", "strong voters a":
        check_contains(follower.fails(7, *words.split(), **login), "permission", words)
    admin("ACL SETUSER app -incr")
    reply = client("EVAL \"redis.call('GET', KEYS[1]) redis.call('INCR', KEYS[1])\" 1 s:app:id")
    check(re.search("ACL failure|can't run", str(reply)), f"a permission that was just removed: {reply}")
    check_equal(admin("MGET s:app:id s:other"), [b"2", None], "the keys")


def check_reports_of_quorum(leader, follower):
    for node in leader, follower:
        eventually(lambda: strong_status(node)["commit_us"] > 0, f"{node.name} knows the commit latency")
        check_contains(node.ok("status"), f"leader of strong keys: {leader.name}, term", "kvctl status")
        check_contains(node.kvctl("doctor").stdout, f"their leader is {leader.name}", "kvctl doctor")
        check_equal(json.loads(node.http("/health")[1])["strong"]["leader"], leader.name, "the leader in /health")
        metrics = node.metrics()
        check_equal([metrics[f"starling_strong_{name}"] for name in ("quorum", "leader", "voters", "voters_connected")],
                    [1, node is leader, 3, 3], f"the metrics of {node.name}")
        check(metrics["starling_strong_commit_seconds"] > 0, "the commit latency is a metric")


def scenario_minority(lab):
    """a minority answers CLUSTERDOWN within seconds and serves other keys; status, health and metrics show the quorum"""
    old, *majority = nodes = add_rule(lab.cluster("a", "b", "c"))
    check_equal(ask(old, "SET s:lock holder NX"), OK, "the lock")
    check_reports_of_quorum(old, majority[0])
    with cut_off(old):
        start = time.monotonic()
        eventually(lambda: not strong_status(old)["quorum"], "the leader steps down")
        client = Client(old).begin("INCR s:id")
        check_equal(ask(old, "INCR plain"), 1, "an ordinary key in the minority")
        leader_first(majority)
        check_equal(Client(majority[0]).pipeline("INCR s:id", "SET s:lock other NX"), [1, None], "strong keys in the majority")
        check_contains(client.reply(), "CLUSTERDOWN", "a write in the minority")
        check_contains(client("GET s:lock"), "CLUSTERDOWN", "a read in the minority")
        check_in_time(time.monotonic() - start < 15, "CLUSTERDOWN comes within seconds")
        check_contains(old.kvctl("get", "s:lock").stderr, "majority", "kvctl in the minority")
        status = old.kvctl("strong", "status")
        check_equal((status.returncode, status.stdout.count("(unreachable)")), (6, 2), f"kvctl strong status: {status.stdout}")
        check_contains(old.http("/health")[1], "reaches 1 of 3 voters", "/health")
        eventually(old.is_ready, "the minority is ready")
        metrics = old.metrics()
        check_equal((metrics["starling_strong_quorum"], metrics["starling_strong_voters_connected"]), (0, 1), "the metrics")
        check(metrics['starling_strong_calls_total{outcome="no_quorum"}'] >= 2, "refused requests are counted")
        check_contains(majority[0].fails(7, "strong", "add", "--prefix", "x"), f"{old.name} is unreachable", "a rule without a member")
    leader_first(nodes)
    check_equal(ask(old, "INCR s:id"), 2, "the counter, without the refused increment")


@contextlib.contextmanager
def ids_drawn_at(*nodes, key="s:id"):
    """Clients increment the key before, during and after the block. No request may fail, and no ID may be repeated or left out."""
    ids, end = {node: [] for node in nodes}, threading.Event()

    def draw(node):
        client = Client(node)
        while not end.wait(0.002):
            ids[node].append(client(f"INCR {key}"))

    def await_progress():
        counts = {node: len(ids[node]) for node in nodes}
        eventually(lambda: any(job.done() for job in jobs) or all(len(ids[node]) > counts[node] + 5 for node in nodes), "more IDs")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        jobs = [pool.submit(draw, node) for node in nodes]
        try:
            await_progress()
            yield
            await_progress()
        finally:
            end.set()
    for job in jobs:
        job.result()
    drawn = sum(ids.values(), [])
    check_equal([reply for reply in drawn if type(reply) is not int], [], "errors")
    check_equal(sorted(drawn), list(range(min(drawn), min(drawn) + len(drawn))), "the IDs")


def scenario_handover(lab):
    """a stopping leader hands over: no request at another node fails, and a blocked client goes on waiting"""
    old, *others = add_rule(lab.cluster("a", "b", "c"))
    waiting = [blocked(node, f"BLPOP s:for-{node.name} 0")[0] for node in others]
    with ids_drawn_at(*others):
        old.stop()
    for node, client in zip(others, waiting):
        ask(others[0], f"RPUSH s:for-{node.name} job")
        check_equal(client.reply()[1], b"job", f"the element for the client of {node.name}")


def scenario_rolled_back_voter(lab):
    """a voter on an old copy of its directory stops serving, gives no ID twice, and is replaced as its message says"""
    leader, restored, lagging = add_rule(lab.cluster("a", "b", "c"))
    restored.stop()
    shutil.copytree(restored.data, lab.path / "copy")
    restored.start()
    lagging.kill()
    eventually(lambda: ask(leader, "EXISTS s:id") == 0, "two voters serve")
    check_equal(ask(leader, "INCR s:id"), 1, "the first ID")
    restored.kill()
    shutil.rmtree(restored.data)
    (lab.path / "copy").rename(restored.data)
    restored.launch()
    eventually(lambda: "old copy of its directory" in restored.log(), "the voter notices the rollback")
    check(not restored.is_ready(), "the voter is ready")
    leader.kill()
    lagging.start()
    check_contains(ask(lagging, "INCR s:id"), "CLUSTERDOWN", "a write without the only voter that has the ID")
    leader.start()
    leader_first([leader, lagging])

    restored.stop()
    shutil.rmtree(restored.data)
    restored.join = [leader.doors["peer"]]
    restored.start()
    eventually(lambda: leader.kvctl("strong", "voters", "a", "b", "c").returncode == 0, "the new node is a voter")
    leader.ok("forget", restored.name)
    check_equal(ask(restored, "INCR s:id"), 2, "the second ID")


def advice_of(node):
    return re.findall(r"kvctl (strong add .*)", node.kvctl("doctor").stdout)


def scenario_doctor(lab):
    """kvctl doctor prints a rule for the keys of libraries and for frequent conflicts, until the rule is added"""
    a, b, c = lab.cluster("a", "b", "c")
    ask(a, "SET cart:1 v")
    check_equal(advice_of(a), [], "the advice for ordinary keys")
    conflict(*((node, [["MSET", *(word for i in range(25) for word in (f"seat:{i}", node.name)), "rare:1", node.name]]) for node in (b, a)))
    Client(a).pipeline("INCR bull:mail:id", "SELECT 3", "SADD _kombu.binding.celery x")
    eventually(lambda: count_up(a) == 2, "a sees the others")
    advice = advice_of(a)
    check_equal([line.split(" --voters ")[0] for line in advice],
                ["strong add --prefix bull:", "strong add --db 3", "strong add --db 0 --prefix seat:"], "the advice")
    for line in advice:
        c.ok(*shlex.split(line))
    a.wait_converged()
    check_equal(advice_of(a), [], "the advice after the rules")


def scenario_stop_delivers_a_large_job(lab):
    """a stopping node sends the whole job that it has popped, also to a worker that reads slowly"""
    node = lab.node("a")
    job = b"x" * (8 << 20)
    check_equal(Client(node).ask(b"RPUSH", b"q", job), 1, "RPUSH")
    with node.connect("resp") as worker:
        worker.sendall(b"BLPOP q 0\r\n")
        received = len(worker.recv(1 << 16))
        node.process.terminate()
        while part := worker.recv(1 << 16):
            received += len(part)
            time.sleep(len(part) / (1 << 20) if received < 4 << 20 else 0)
    check_in_time(received > len(job), f"the worker has got {received} bytes")
    check_equal(node.process.wait(), 0, "the exit code")
