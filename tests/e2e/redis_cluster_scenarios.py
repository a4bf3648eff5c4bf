"""Moving a Redis Cluster in and out, while its slots move."""

import json
import logging
import threading
import time

from harness import check_contains, check_equal, eventually, need_redis_py


def client(address):
    host, port = address.rsplit(":", 1)
    return need_redis_py().Redis(host, int(port), socket_timeout=60)


def keys_of(node):
    return set(client(node.doors["resp"]).scan_iter(count=1000))


def scenario_a_cluster_arrives_whole_while_slots_move(lab):
    """import --from-redis of one node of a Redis Cluster: the keys of all masters, also those of slots that move meanwhile"""
    need_redis_py()
    from redis_cluster import RedisCluster

    a = lab.node("a")
    with RedisCluster() as cluster:
        r = cluster.client()
        wanted = {f"key:{i}".encode() for i in range(6000)} | {f"{{tag}}:{i}".encode() for i in range(300)}
        for key in wanted:
            r.set(key, key)
        r.rpush("{tag}list", *range(3000))
        wanted.add(b"{tag}list")
        tag = r.keyslot("{tag}")
        owner = tag * 3 // 16384
        other = (owner + 1) % 3
        cluster.open_slot(tag, owner, other)  # it stays half moved during the first import
        check_equal(cluster.move_keys(tag, owner, other, 150), 150, "keys that moved")
        said = json.loads(a.ok("import", "--from-redis", cluster.address, "-o", "json"))
        check_equal(said["keys"], len(wanted), "keys in the summary")
        check_equal(said["left_out"], {}, "what is left out")
        check_equal(keys_of(a), wanted, "keys here")
        here = client(a.doors["resp"])
        check_equal(here.llen("{tag}list"), 3000, "elements of a list")
        cluster.clients[0].execute_command("ACL", "SETUSER", "blind", "on", ">x", "~*", "+@all", "-cluster")
        said = a.fails(1, "import", "--from-redis", f"redis://blind:x@{cluster.address}")
        check_contains(said, "needs the permission +cluster", "a user who cannot see the other masters")
        cluster.move_keys(tag, owner, other)
        cluster.close_slot(tag, other)

        moves, ended = [0], threading.Event()

        def move_slots():
            slot = 0
            while not ended.is_set():
                source = 0 if slot < 2500 else 2  # down from the first master, up from the last one
                cluster.move_slot(slot if source == 0 else 16383 - slot, source, 1)
                moves[0] += 1
                slot += 1

        def import_meets_moves():
            here.flushall()
            before = moves[0]
            a.ok("import", "--from-redis", cluster.address, "--rate", "8000")
            moved = moves[0] - before
            check_equal(keys_of(a), wanted, "keys here after an import while slots moved")
            return moved > 10 and moved

        mover = threading.Thread(target=move_slots)
        mover.start()
        try:
            moved = eventually(import_meets_moves, "more than 10 slots move during one import")
        finally:
            ended.set()
            mover.join()
    return f"{moved} slots moved during the last import"


def scenario_keys_go_to_their_masters(lab):
    """export --to-redis one node of a Redis Cluster: each key goes to its master, also while its slot moves"""
    need_redis_py()
    from redis_cluster import RedisCluster

    a = lab.node("a")
    here = client(a.doors["resp"])
    pipe = here.pipeline(transaction=False)
    for i in range(2000):
        pipe.set(f"key:{i}", i)
    pipe.rpush("{tag}list", *range(2500)).hset("{tag}hash", mapping={"f": 1}).zadd("{tag}zset", {"a": 1.5})
    pipe.execute()
    with RedisCluster() as cluster:
        r = cluster.client()
        slot = r.keyslot("{tag}")
        owner = slot * 3 // 16384
        r.set("{tag}list", "of another type before")
        cluster.open_slot(slot, owner, (owner + 1) % 3)
        check_contains(a.kvctl("export", "--to-redis", cluster.address).stderr, "has 1 keys", "a key at one of the masters")
        for _ in range(2):
            said = json.loads(a.ok("export", "--to-redis", cluster.address, "-o", "json"))
            check_equal(said, {"keys": 2003, "left_out": {}}, "the summary")
        cluster.move_keys(slot, owner, (owner + 1) % 3)
        cluster.close_slot(slot, (owner + 1) % 3)
        check_equal(sum(c.dbsize() for c in cluster.clients), 2003, "keys in the cluster")
        r = cluster.client()
        check_equal([int(x) for x in r.lrange("{tag}list", 0, -1)], list(range(2500)), "a list")
        check_equal((r.get("key:7"), r.hgetall("{tag}hash"), r.zscore("{tag}zset", "a")), (b"7", {b"f": b"1"}, 1.5), "values")


def scenario_following_a_cluster(lab):
    """--follow of a Redis Cluster: increments and deletions of all masters count once, also while slots move"""
    need_redis_py()
    from follow_scenarios import Follower
    from redis_cluster import RedisCluster

    a = lab.node("a")
    with RedisCluster() as cluster:
        r, ended, counts = cluster.client(), threading.Event(), {}
        slots = range(11_000, 16_300, 60)
        names = {}  # a key in each of these slots, which are those that move
        for i in range(200_000):
            names.setdefault(r.keyslot(f"key:{i}"), f"key:{i}")
        names = [names[slot] for slot in slots]

        def write():
            logging.disable()  # the client tells of every redirection
            done = 0
            while not ended.is_set():
                name = names[done % len(names)]
                r.incr(name)
                counts[name] = counts.get(name, 0) + 1
                done += 1
                if done % 50 == 0:  # deletions arrive, too, and do not come back
                    r.delete(name)
                    counts.pop(name)
            logging.disable(logging.NOTSET)

        writer = threading.Thread(target=write)
        writer.start()
        try:
            time.sleep(0.3)
            follower = Follower(lab, a, cluster.address)
            follower.await_line("caught up")
            for slot in slots[:45]:
                # To the first master, whose changes are read before those of the last one.
                cluster.open_slot(slot, 2, 0)
                time.sleep(0.005)
                cluster.move_keys(slot, 2, 0)
                time.sleep(0.005)
                cluster.close_slot(slot, 0)
        finally:
            ended.set()
            writer.join()
        follower.finish()
        here = client(a.doors["resp"])
        found = {name: int(value) for name, value in zip(names, here.mget(names)) if value is not None}
        wrong = {name: (found.get(name), counts.get(name), slots[names.index(name)]) for name in names
                 if found.get(name) != counts.get(name)}  # fmt: skip
        check_equal(wrong, {}, f"wrong counts; the import said {follower.said()}")
    return f"{sum(counts.values())} increments"


def scenario_following_a_failover(lab):
    """--follow of a Redis Cluster goes on at a replica that takes the place of a master, dead or alive; each increment counts once"""
    need_redis_py()
    from follow_scenarios import Follower
    from redis_cluster import RedisCluster

    a = lab.node("a")
    with RedisCluster() as cluster:
        heirs = [cluster.add_replica(master) for master in (0, 1)]
        slot_of = cluster.client().keyslot
        names = [next(f"n{i}" for i in range(1000) if slot_of(f"n{i}") * 3 // 16384 == master) for master in range(3)]

        def count(masters):
            for _ in range(300):
                for name, master in zip(names, masters):
                    master.incr(name)

        follower = Follower(lab, a, cluster.address)
        follower.await_line("caught up")
        count(cluster.clients)
        check_equal(cluster.clients[0].wait(2, 10_000), 2, "the replica and the import have everything")
        heirs[1].execute_command("CLUSTER FAILOVER")  # asks the other masters, so all have to be there
        eventually(lambda: heirs[1].info("replication")["role"] == "master", "a replica has taken over from a living master")
        cluster.nodes[0].process.kill()
        heirs[0].execute_command("CLUSTER FAILOVER", "TAKEOVER")
        eventually(lambda: heirs[0].info("replication")["role"] == "master", "a replica has taken over from a dead master")
        count([*heirs, cluster.clients[2]])
        follower.await_line("nothing is missing")
        eventually(lambda: follower.said().count("has replaced") == 2, "the import knows both")
        count([*heirs, cluster.clients[2]])
        follower.finish()
        here = client(a.doors["resp"])
        check_equal([int(n) for n in here.mget(names)], [900] * 3, f"increments; the import said {follower.said()}")


def scenario_slots_that_move_between_two_runs(lab):
    """a slot goes there and back between two runs of --follow, or loses keys and moves; no key is lost, and none is left over"""
    need_redis_py()
    from follow_scenarios import Follower
    from redis_cluster import RedisCluster

    a = lab.node("a")
    with RedisCluster() as cluster:

        def keys_after_a_run():
            follower = Follower(lab, a, cluster.address)
            follower.await_line("caught up")
            follower.finish()
            return keys_of(a)

        slot = cluster.client().keyslot("{b}")  # of the first master
        keys = {b"{b}still", b"{b}gone", b"{b}old"}
        cluster.clients[0].mset(dict.fromkeys(keys, 1))
        check_equal(keys_after_a_run(), keys, "keys of the copy")
        for source, target in ((0, 1), (1, 0), (0, 2), (2, 0)):
            cluster.move_slot(slot, source, target)
            cluster.await_agreement()
        check_equal(keys_after_a_run(), keys, "keys after the moves there and back")
        cluster.clients[0].delete("{b}gone")
        cluster.clients[0].rename("{b}old", "{b}new")
        cluster.move_slot(slot, 0, 1)
        check_equal(keys_after_a_run(), {b"{b}still", b"{b}new"}, "keys after a delete and a move")


def scenario_a_second_copy_of_one_master(lab):
    """if a master of a cluster has forgotten changes, its new copy deletes the keys that it has no more, and no others"""
    need_redis_py()
    from follow_scenarios import Follower
    from redis_cluster import RedisCluster

    a = lab.node("a")
    with RedisCluster(flags=["--repl-backlog-size", "16384"]) as cluster:
        for key in ("{b}gone", "{b}stays", "{a}elsewhere"):
            cluster.client().set(key, 1)
        follower = Follower(lab, a, cluster.address)
        follower.await_line("caught up")
        with cluster.clients[0].pipeline(transaction=True) as pipe:
            pipe.execute_command("CLIENT", "KILL", "TYPE", "replica").delete("{b}gone").set("{b}large", b"x" * 1_000_000).execute()
        follower.await_line("copied 2 keys")
        follower.finish()
        check_equal(keys_of(a), {b"{b}stays", b"{b}large", b"{a}elsewhere"}, "keys here")
