"""Clients for Redis Sentinel, unmodified, with the Redis ports of the nodes as their Sentinels."""

import concurrent.futures
import contextlib
import re
import signal
import subprocess
import time

from certificates import Authority
from harness import PATIENCE, ROOT, check, check_contains, check_equal, count_up, cut_off, eventually, freeze, need_redis_py
from node_client_scenarios import installed
from resp_client import NIL_ARRAY, Closed, Connection
from shards import ShardedCluster, ask
from strong_library_scenarios import Cluster, Phase, need_library
from strong_scenarios import add_rule
from unfit_nodes import full_disk, prepare_for_disk_faults

NAME = "starling"  # of the cluster


def address_of(node):
    host, port = node.doors["resp"].split(":")
    return host, int(port)


def words_for(node):
    return node.doors["resp"].encode().split(b":")


def await_master(master, *nodes):
    for node in nodes:
        eventually(lambda: ask(node, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", NAME) == words_for(master), f"{node.name} names {master.name}")


def ports_in(reply):
    return [int(dict(zip(fields[::2], fields[1::2]))[b"port"]) for fields in reply]


def scenario_nodes_name_one_master_and_announce_a_change(lab):
    """all nodes name the first member, announce its loss once, and keep the new master when it returns"""
    a, b, c = lab.cluster("a", "b", "c")
    await_master(a, a, b, c)
    eventually(lambda: ports_in(ask(c, "SENTINEL", "REPLICAS", NAME)) == [address_of(b)[1], address_of(c)[1]], "the replicas are b and c")
    check_equal(ports_in(ask(c, "SENTINEL", "SENTINELS", NAME)), [address_of(a)[1], address_of(b)[1]], "the other Sentinels")
    check_equal(ask(b, "SENTINEL", "GET-MASTER-ADDR-BY-NAME", "mymaster"), NIL_ARRAY, "the master of another name")
    check_contains(ask(b, "SENTINEL", "MASTER", "mymaster")[1], b"'starling' (kvd --cluster)", "the error for another name")
    check_contains(ask(b, "SENTINEL", "FAILOVER", NAME)[1], b"choose the master themselves", "SENTINEL FAILOVER")
    with contextlib.closing(Connection(c.doors["resp"], 2)) as subscriber:
        subscriber.ask(b"PSUBSCRIBE", b"+*")
        a.kill()
        old, new = (b" ".join(words_for(node)) for node in (a, b))
        events = (subscriber.read()[2:] for _ in range(9))
        about_a = (event for event in events if old in event[1].partition(b" @ ")[0])
        check_equal(next(about_a), [b"+sdown", b"master starling " + old], "the first event of a lost master")
        check_equal(next(about_a), [b"+switch-master", b"starling %b %b" % (old, new)], "the second one")
        a.start()
        check_equal(next(about_a), [b"+slave", b"slave %b %b @ starling %b" % (a.doors["resp"].encode(), old, new)], "its return")
    await_master(b, a, b, c)


def scenario_role_is_slave_only_for_clients_of_sentinel(lab):
    """every node has the role master until a client asks for a master; from that answer on, the listed replicas have the role slave"""
    a, b, c = nodes = lab.cluster("a", "b", "c")
    check_equal([ask(node, "ROLE")[0] for node in nodes], [b"master"] * 3, "the roles without Sentinel")
    eventually(lambda: len(ask(c, "SENTINEL", "REPLICAS", NAME)) == 2, "the replicas are b and c")
    host, port = address_of(a)
    check_equal([ask(node, "ROLE")[:4] for node in (b, c)], [[b"slave", host.encode(), port, b"connected"]] * 2, "the replicas")
    check_equal((ask(a, "ROLE")[0], ask(b, "INCR", "n")), (b"master", 1), "the role of the master, and a write at a replica")


def scenario_predis(lab):
    """Predis in its default setup writes at the master and reads at a replica"""
    need_library(["php", "-r", "require 'Predis/autoload.php';"], "php-predis")
    program = """require 'Predis/autoload.php';
        $client = new Predis\\Client(array_slice($argv, 2), ['replication' => 'sentinel', 'service' => 'starling']);
        $answer = $argv[1] == 'set' ? $client->set('k', 'v') : $client->get('k');
        echo $answer, ' ', $client->getConnection()->getCurrent();"""
    a, b, c = nodes = lab.cluster("a", "b", "c")

    def run(command):
        sentinels = [f"tcp://{node.doors['resp']}" for node in nodes]
        return subprocess.check_output(["php", "-r", program, command, *sentinels], text=True, timeout=PATIENCE)

    check_equal(run("set"), f"OK {a.doors['resp']}", "a write, and its node")
    a.wait_converged()
    check(run("get") in [f"v {node.doors['resp']}" for node in (b, c)], "a read goes to a replica")


def scenario_node_redis_leaves_a_hung_master(lab):
    """with the options of the manual, node-redis moves on when the master hangs, although that node was its first Sentinel"""
    program = installed() / "sentinel.mjs"
    options = re.search("`sentinelClientOptions: (.*?)`", (ROOT / "docs/guide/failover.md").read_text())[1]
    check_contains(program.read_text(), f"sentinelClientOptions = {options};", "the options of the manual")
    a, b, c = nodes = lab.cluster("a", "b", "c")
    await_master(a, *nodes)
    with Phase(lab, "faults") as phase:
        phase.start("node", program, "node-redis", NAME, *(node.doors["resp"] for node in nodes))
        phase.wait(lambda: phase.counts("wrote")["a"] > 0, "node-redis writes at a")
        phase.wait(lambda: ask(b, "PUBSUB", "NUMPAT") > 0, "node-redis listens to b")
        freeze(a.process)
        phase.wait(lambda: phase.counts("wrote")["b"] > 0, "node-redis writes at b")
    a.process.send_signal(signal.SIGCONT)


def scenario_busy_clients_leave_a_full_leader(lab):
    """clients that always wait for the leader of strong keys are disconnected, too, when their node's disk is full"""
    nodes = []
    for name in "abc":
        nodes.append(prepare_for_disk_faults(lab, name, join=nodes[:1]).start())
    eventually(lambda: all(count_up(node) == 2 for node in nodes), "all are connected")
    leader = add_rule(nodes)[0]
    await_master(leader, *nodes)

    def increment_until_closed(client):
        with contextlib.closing(client), contextlib.suppress(Closed, ConnectionError):
            end = time.monotonic() + PATIENCE
            while time.monotonic() < end:
                client.ask(b"INCR", b"s:n")
            return "still connected"

    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        results = pool.map(increment_until_closed, [Connection(leader.doors["resp"], 2) for _ in range(6)])
        with full_disk(leader):
            check_equal(list(results), [None] * 6, "the clients")


def scenario_redis_py_leaves_a_full_master(lab):
    """a client that is connected to the master, and listens to no events, moves on when that disk is full"""
    redis = need_redis_py()
    a = prepare_for_disk_faults(lab, "a").start()
    nodes = [a, *(lab.node(name, join=[a]) for name in "bc")]
    client = redis.Sentinel([address_of(node) for node in nodes]).master_for(NAME)
    check_equal((client.incr("n"), client.info()["node_name"]), (1, "a"), "a write, and its node")
    a.wait_converged()

    def increment():
        with contextlib.suppress(redis.ResponseError, redis.ConnectionError):
            return client.incr("n")

    with full_disk(a):
        check_equal((eventually(increment, "a write succeeds"), client.info()["node_name"]), (2, "b"), "the next write, and its node")


def scenario_with_strong_keys_redis_py_follows_the_leader(lab):
    """the master is the leader; a node without one names no master, so redis-py goes on to the majority"""
    redis = need_redis_py()
    cluster = Cluster(lab, "--prefix", "lock:")
    leader = eventually(cluster.leader, "the voters have a leader")
    others = [node for node in cluster.voters if node is not leader]
    await_master(leader, *cluster.voters)
    connected = redis.Sentinel([address_of(node) for node in cluster.voters]).master_for(NAME)
    connected.set("lock:b", 1)
    with cut_off(leader):
        eventually(lambda: ask(leader, "SENTINEL", "MASTERS") == [], "the old leader names no master")
        name = eventually(lambda: (found := others[0].status()["strong"]["leader"]) != leader.name and found, "the others elect a leader")
        follower = next(node for node in others if node.name == name)
        await_master(follower, *others)
        client = redis.Sentinel([address_of(node) for node in (leader, *others)]).master_for(NAME)
        check_equal((client.set("lock:a", 1, nx=True), client.info()["node_name"]), (True, follower.name), "a write, and its node")

        def has_moved():
            with contextlib.suppress(redis.RedisError):
                return connected.get("lock:b") == b"1"
        eventually(has_moved, "a client that was connected to the old leader goes on to the majority")


def scenario_redis_py_with_tls_and_a_login(lab):
    """redis-py writes and reads from a replica, as a user without @admin over TLS, and goes on when the master is killed"""
    redis = need_redis_py()
    authority = Authority(lab)
    a = authority.node(lab, "a")
    nodes = [a, *(authority.node(lab, name, join=[a]) for name in "bc")]
    files = a.certificate
    tls = {"ssl": True, "ssl_ca_certs": files / "ca.crt", "ssl_certfile": files / "tls.crt", "ssl_keyfile": files / "tls.key"}
    admin = redis.Redis(*address_of(a), **tls)
    admin.execute_command("ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all", "-@admin")
    eventually(lambda: count_up(nodes[1]) == 2 and admin.execute_command("WAIT", 2, 1000) == 2, "all nodes have the user")
    options = {**tls, "username": "app", "password": "secret"}
    sentinel = redis.Sentinel([address_of(node) for node in nodes], sentinel_kwargs=options, **options)
    master, replica = sentinel.master_for(NAME, ssl=True), sentinel.slave_for(NAME, ssl=True)
    check_equal((master.incr("n"), master.info()["node_name"]), (1, "a"), "a write, and its node")
    eventually(lambda: replica.get("n") == b"1" and master.wait(2, 1000) == 2, "the replicas have the write")
    check(replica.info()["node_name"] != "a", "the replica is another node")
    a.kill()

    def increment():
        with contextlib.suppress(redis.ConnectionError):
            return master.incr("n")

    check_equal((eventually(increment, "a write succeeds"), master.info()["node_name"]), (2, "b"), "the next write, and its node")


def scenario_ioredis(lab):
    """ioredis moves to the next node when the master is killed, and again when the master is cut off"""
    program = installed() / "sentinel.mjs"
    a, b, c = lab.cluster("a", "b", "c")
    await_master(a, a, b, c)
    with Phase(lab, "faults") as phase:
        phase.start("node", program, "ioredis", NAME, c.doors["resp"], b.doors["resp"])
        for change, master in (lambda: None, a), (a.kill, b), (a.start, b), (lambda: b.ok("partition"), a):
            change()
            phase.wait(lambda: phase.events("wrote")[-5:] == [[master.name]] * 5, f"ioredis writes at {master.name}")


def scenario_ioredis_during_an_election(lab):
    """ioredis asks the nodes again and again while they name no master, and then writes at the new leader"""
    program = installed() / "sentinel.mjs"
    cluster = Cluster(lab, "--db", "0")
    with Phase(lab, "faults") as phase:
        phase.start("node", program, "ioredis", NAME, *(node.doors["resp"] for node in cluster.voters))
        phase.wait_for_more("wrote")
        eventually(cluster.leader, "the voters have a leader").kill()
        leader = eventually(cluster.leader, "the others elect a leader")
        phase.wait(lambda: phase.counts("wrote")[leader.name] > 0, f"ioredis writes at {leader.name}")
        phase.wait_for_more("wrote", 120)  # until after the announcement


def scenario_sidekiq(lab):
    """Sidekiq on strong keys runs jobs before and after the master is killed"""
    need_library(["ruby", "-e", "require 'sidekiq'"], "ruby-sidekiq")
    cluster = Cluster(lab, "--db", "1")
    sentinels = ",".join(node.doors["resp"] for node in cluster.voters)
    with Phase(lab, "faults") as phase:
        phase.start("env", f"SENTINELS={sentinels}", "sidekiq", "-r", "./strong_sidekiq.rb", "-c", "2", "-q", phase.name)
        phase.start("env", f"SENTINELS={sentinels}", "ruby", "strong_sidekiq.rb", "sidekiq", NAME, phase.name, "Infinity")
        phase.wait_for_more("ran")
        master = eventually(cluster.leader, "the voters have a leader")
        await_master(master, *cluster.voters)
        master.kill()
        eventually(cluster.leader, f"a leader follows {master.name}")
        phase.wait_for_more("accepted")
        later = {number for number, _ in phase.events("accepted")[-3:]}
        phase.wait(lambda: later <= phase.counts("ran").keys(), "jobs run that were accepted after the kill")


def scenario_shards_refuse_sentinel(lab):
    """a cluster of two shards has no master, and --redis-cluster alone has one"""
    check_contains(ask(ShardedCluster(lab).nodes[0], "SENTINEL", "MASTERS")[1], b"use a client for Redis Cluster", "the error")
    node = lab.node("single", "--redis-cluster")
    await_master(node, node)
