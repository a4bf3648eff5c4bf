"""Clients are sent only to fit nodes: each unfit state, at each place that names a node. And a redirection keeps their writes."""

import contextlib
import json
import os
import signal
import time

from harness import PATIENCE, check, check_contains, check_equal, check_in_time, count_up, cut_off, eventually, freeze, need_redis_py
from resp_client import Connection
from shards import ask, count_ready, error_of, key_in, words_of
from shim import Shim
from unfit_nodes import full_disk, hung_disk, prepare_for_disk_faults

KEY = key_in(range(8192))  # of the shard s1


def port_of(node):
    return int(node.doors["resp"].split(":")[1])


# ---------------------------------------------------------------- unfit states; `other` is a fit member


@contextlib.contextmanager
def with_full_disk(node, other):
    with full_disk(node):
        yield "cannot_store"


@contextlib.contextmanager
def with_hung_disk(node, other):
    with hung_disk(node):
        ask(other, "SET", KEY, "to be synced")
        yield "cannot_store"


@contextlib.contextmanager
def with_missing_writes(node, other):
    """A script keeps the writes of the others waiting. A master would be kept, so the node restarts first."""
    node.restart()
    ask(node, "CONFIG", "SET", "busy-reply-threshold", 600_000)
    with contextlib.closing(Connection(node.doors["resp"], 2)) as script:
        script.send([words_of("EVAL", "while true do redis.call('GET', KEYS[1]) end", 1, KEY)])
        eventually(lambda: ask(other, "SET", KEY, "missed") and node.status()["fitness"] == "behind", f"{node.name} lags")
        yield "behind"
        ask(node, "SCRIPT", "KILL")


@contextlib.contextmanager
def frozen(node, other):
    freeze(node.process)
    try:
        yield None
    finally:
        node.process.send_signal(signal.SIGCONT)


@contextlib.contextmanager
def stopped(node, other):
    node.stop()
    yield None
    node.start()


STATES = {"a full disk": with_full_disk, "a hung disk": with_hung_disk, "missing writes": with_missing_writes,
          "a frozen process": frozen, "a stopped process": stopped}  # fmt: skip


# ---------------------------------------------------------------- places; each gives the ports to which a node sends clients


def sentinel_master(node):
    return [int(ask(node, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "starling")[1])]


def sentinel_replicas(node):
    return [int(fields[5]) for fields in ask(node, "SENTINEL", "REPLICAS", "starling")]


def cluster_slots(node):
    return [member[1] for member in ask(node, "CLUSTER", "SLOTS")[0][2:]]


def cluster_shards(node):
    members = [dict(zip(fields[::2], fields[1::2])) for fields in ask(node, "CLUSTER", "SHARDS")[0][3]]
    return [member[b"port"] for member in members if member[b"health"] == b"online"]


def moved(node):
    error = error_of(ask(node, "GET", KEY))
    return [int(error.split(":")[-1])] if error.startswith("MOVED") else []


def fitness_at(node, name):
    """(in the status, on the page)"""
    status, health = node.status(), json.loads(node.http("/health")[1])
    if name == node.name:
        return status["fitness"], health["fitness"]
    return tuple(next(one["fitness"] for one in members if one["name"] == name) for members in (status["members"], health["peers"]))


def await_places(expected):
    """`expected`: (place, node) -> ports"""
    for (place, node), ports in expected.items():
        wanted = [port_of(one) for one in ports]
        eventually(lambda: place(node) == wanted, f"{place.__name__} at {node.name} names {[one.name for one in ports]}")


def three_members(lab, *flags_of_a, flags=()):
    a = prepare_for_disk_faults(lab, "a", *flags_of_a, *flags).start()
    nodes = a, lab.node("b", *flags, join=[a]), lab.node("c", *flags, join=[a])
    for node in nodes:
        eventually(lambda: count_up(node) == 2, f"{node.name} sees the others")
    return nodes


def two_shards(lab):
    a, b, c = three_members(lab, "--shard", "s1", "--slots", "0-8191")
    other = lab.node("other", "--shard", "s2", "--slots", "8192-16383", "--meet", a.doors["peer"])
    for node in a, b, c, other:
        eventually(lambda: count_ready(node) == 4, f"{node.name} reaches all nodes")
    return a, b, c, other


def check_one_cluster(lab, state):
    a, b, c = nodes = three_members(lab, flags=["--redis-cluster"])
    await_places({(sentinel_master, node): [a] for node in nodes} | {(cluster_slots, b): [a, b, c]})
    with state(a, b) as fitness:
        asked = nodes if fitness else (b, c)
        await_places({(place, node): ports for node in asked for place, ports in
                      {sentinel_master: [b], sentinel_replicas: [c], cluster_slots: [b, c], cluster_shards: [b, c]}.items()})  # fmt: skip
        for node in asked:
            wanted = [(fitness, fitness)] if fitness else [("silent", "silent"), ("not_serving", "not_serving")]
            eventually(lambda: fitness_at(node, "a") in wanted, f"{node.name} shows a as {wanted}")
        if fitness:
            check_equal((a.is_ready(), a.kvctl("health").returncode), (False, 6), "/readyz and kvctl health at a")
            check(fitness.replace("_", " ") in b.ok("status", "--no-digest"), "kvctl status shows the fitness of a")
            check_equal(ask(a, "EXISTS", "missing"), 0, "a read at the unfit node")
        eventually(lambda: b.is_ready() and c.is_ready(), "the others are ready")
    eventually(a.is_ready, "a is ready again")
    await_places({(sentinel_master, node): [b] for node in nodes} | {(sentinel_replicas, c): [a, c], (cluster_slots, c): [a, b, c]})


def check_shards(lab, state):
    a, b, c, other = two_shards(lab)
    with state(a, b):
        await_places({(moved, other): [b], (cluster_slots, other): [b, c], (cluster_shards, other): [b, c], (cluster_slots, c): [b, c]})
        check_equal(count_ready(other), 3, "the ready nodes in kvctl shard status")
        on_page = json.loads(other.http("/health")[1])["shards"][0]["members"]
        check_equal(sorted(one["name"] for one in on_page if one["fitness"] == "fit"), ["b", "c"], "the fit members on the page")
    await_places({(moved, other): [a]})


def _add_scenario(check_places, places, name, state):
    def scenario(lab):
        check_places(lab, state)

    scenario.__doc__ = f"a node with {name} gets no clients from {places}"
    scenario.__module__ = __name__
    globals()[f"scenario_{check_places.__name__.removeprefix('check_')}_{state.__name__}"] = scenario


for _name, _state in STATES.items():
    _add_scenario(check_one_cluster, "Sentinel, CLUSTER, /readyz, the status and the page", _name, _state)
    _add_scenario(check_shards, "MOVED, CLUSTER, the status and the page of another shard", _name, _state)


def scenario_member_that_cannot_store_becomes_no_voter(lab):
    """kvctl strong voters refuses a member whose disk hangs, and strong keys stay available"""
    a = lab.node("a")
    b = lab.prepare("b", join=[a])
    shim = Shim(b)
    b.start()
    a.ok("strong", "add", "--prefix", "s:", "--voters", "a", "--wait")
    shim.delay_syncs(600)
    ask(a, "SET", KEY, "to be synced")
    eventually(lambda: [member.get("fitness") for member in a.status()["members"]] == ["cannot_store"], "a knows that b cannot store")
    check_contains(a.fails(7, "strong", "voters", "b"), "b cannot store", "the refusal")
    check_equal(ask(a, "INCR", "s:id"), 1, "a strong write")
    b.kill()


# ---------------------------------------------------------------- starts and partitions


def scenario_restarted_node_is_named_when_it_has_caught_up(lab):
    """from its first answer on, a restarted node is ready or named only with the writes that it had missed"""
    a, b, _ = three_members(lab, flags=["--redis-cluster"])
    a.stop()
    for _ in range(5):
        ask(b, "EVAL", "for i = 1, 20000 do redis.call('SET', 'k' .. i, ARGV[1]) end", 0, os.urandom(100))
    ask(b, "INCRBY", "id", 1000)
    a.launch()
    eventually(a.is_live, "a listens", step=0.001)
    places = {"/readyz": a.is_ready, "/readyz?for=reads": lambda: a.http("/readyz?for=reads")[0] == 200,
              "CLUSTER SLOTS at a": lambda: port_of(a) in cluster_slots(a), "CLUSTER SLOTS at b": lambda: port_of(a) in cluster_slots(b),
              "SENTINEL at a": lambda: port_of(a) in sentinel_master(a) + sentinel_replicas(a)}  # fmt: skip
    end = time.monotonic() + PATIENCE
    while places and time.monotonic() < end:
        for place in [place for place, names_a in places.items() if names_a()]:
            check_equal(ask(a, "GET", "id"), b"1000", f"the counter at a, which is named by {place}")
            del places[place]
    check_equal(list(places), [], "places that never name a")


def scenario_each_side_of_a_partition_serves(lab):
    """each side has a ready master; after the partition all name that of the majority, and nobody was told to leave it"""
    a, b, c = nodes = three_members(lab)
    await_places({(sentinel_master, node): [a] for node in nodes})
    with contextlib.closing(Connection(c.doors["resp"], 2)) as subscriber:
        subscriber.ask(b"SUBSCRIBE", b"+switch-master")
        with cut_off(c):
            await_places({(sentinel_master, c): [c], (sentinel_master, a): [a]})
            eventually(lambda: all(node.is_ready() for node in nodes), "all nodes are ready")
            check_equal([ask(node, "INCR", "n") for node in (a, c)], [1, 1], "writes on both sides")
            time.sleep(3)  # an announcement would come within two seconds
            check_equal(subscriber.ask(b"PING"), [b"pong", b""], "the first message to a subscriber at the isolated node")
        await_places({(sentinel_master, node): [a] for node in nodes})


# ---------------------------------------------------------------- redirections


def pipeline(connection, *lines):
    connection.send([line.encode().split() for line in lines])
    return [connection.read() for _ in lines]


def scenario_member_change_redirects_only_a_lone_read(lab):
    """after a member has gone, a READONLY connection gets MOVED for a read of its own, and for no part of a pipeline"""
    a, b, c, _ = two_shards(lab)
    with contextlib.closing(Connection(a.doors["resp"], 2)) as client:
        client.ask(b"READONLY")
        c.stop()
        await_places({(cluster_slots, a): [a, b]})
        ask(a, "READONLY")  # the node looks at its members at once
        check_equal(pipeline(client, f"DEL {KEY}", f"RPUSH {KEY} x", f"LLEN {KEY}"), [0, 1, 1], "a pipeline of writes")
        check_equal(pipeline(client, f"LLEN {KEY}", f"RPUSH {KEY} y"), [1, 2], "a pipeline that begins with a read")
        check_equal(pipeline(client, f"RPUSH {KEY} z"), [3], "a write")
        check(error_of(pipeline(client, f"LLEN {KEY}")[0]).startswith("MOVED"), "the read gets MOVED")
        check_equal(pipeline(client, f"LLEN {KEY}"), [3], "the next read")


def scenario_full_node_redirects_the_rest_of_a_pipeline(lab):
    """without shards a full node serves reads and DEL; another write gets MOVED, and so does all behind it"""
    a, b, c = three_members(lab, flags=["--redis-cluster"])
    ask(a, "MSET", "k", "old", "large", "x")
    with full_disk(a), contextlib.closing(Connection(a.doors["resp"], 2)) as client:
        await_places({(cluster_slots, a): [b, c]})
        replies = pipeline(client, "GET k", "DEL large", "LPOP jobs", "DEL k", "GET k")
        check_equal(replies[:2], [b"old", 1], "a read and a delete")
        check_equal([error_of(reply).split()[-1] for reply in replies[2:]], [b.doors["resp"]] * 3, "the targets of MOVED")
        later = error_of(pipeline(client, "SET k new", "DEL k")[0]), error_of(pipeline(client, "DEL k")[0])
        check_in_time(all(error.startswith("MOVED") for error in later), f"a later part of the pipeline gets {later}")
        eventually(lambda: pipeline(client, "GET k") == [b"old"], "the connection serves reads again")


def scenario_cluster_clients_leave_a_full_member(lab):
    """a reader and a waiting worker that are connected to a member of a shard move on when its disk is full"""
    redis = need_redis_py()
    a, b, *_ = two_shards(lab)
    reader = redis.RedisCluster("127.0.0.1", port_of(a))
    reader.set(KEY, "old")
    with contextlib.closing(Connection(a.doors["resp"], 2)) as worker:
        worker.send([words_of("BLPOP", "{" + KEY + "}jobs", 0)])
        eventually(lambda: b"blocked_clients:1" in ask(a, "INFO", "clients"), "the worker waits")
        with full_disk(a):
            check_equal(error_of(worker.read()).split()[-1], b.doors["resp"], "the target of the worker's MOVED")
            ask(b, "SET", KEY, "new")
            check_equal(reader.get(KEY), b"new", "a read of the cluster client")


def scenario_split_redirects_when_the_new_member_has_the_writes(lab):
    """a client that follows MOVED to a member that lagged pops no job twice and loses no APPEND"""
    redis = need_redis_py()
    # A split takes only a connected member, and c is frozen for as long as the writes take.
    a = lab.node("a", "--shard", "s1", "--slots", "0-16383", "--peer-timeout-ms", str(PATIENCE * 1000))
    c = lab.node("c", join=[a])
    tag = "{" + key_in(range(8192, 16384)) + "}"
    client = redis.RedisCluster("127.0.0.1", port_of(a), decode_responses=True)
    client.rpush(f"{tag}jobs", "one", "two")
    a.wait_converged()

    def step(letter):
        return [client.lpop(f"{tag}jobs"), client.incr(f"{tag}id"), client.append(f"{tag}text", letter)]

    split = "shard", "split", "s1", "--new", "s2", "--slots", "8192-16383", "--members", "c", "--yes"
    with frozen(c, a):
        for _ in range(3):
            ask(a, "EVAL", "for i = 1, 20000 do redis.call('SET', '{b}' .. i, ARGV[1]) end", 0, os.urandom(100))
        first = step("x")
        a.ok(*split, "--no-wait")
    second = step("y")
    a.ok(*split, "--timeout", f"{PATIENCE}s")
    check_equal([first, second, client.get(f"{tag}text")], [["one", 1, 1], ["two", 2, 2], "xy"], "the replies")


def scenario_scan_finds_all_slots_while_a_split_waits(lab):
    """a cluster client with its seed in another shard scans the keys of both halves"""
    redis = need_redis_py()
    a, b, c, other = two_shards(lab)
    keys = {f"key{number}".encode() for number in range(400)}
    writer = redis.RedisCluster("127.0.0.1", port_of(other))
    for key in keys:
        writer.set(key, "x")
    a.wait_converged()
    c.stop()
    a.ok("shard", "split", "s1", "--new", "s3", "--slots", "4096-8191", "--members", "b", "--no-wait")
    eventually(lambda: len(ask(other, "CLUSTER", "SLOTS")) == 3, "the other shard names both halves")
    check_equal(set(redis.RedisCluster("127.0.0.1", port_of(other)).scan_iter()), keys, "the keys of a scan")
    check_equal(a.status()["shard"]["split"]["step"], "collect", "the step of the split")
