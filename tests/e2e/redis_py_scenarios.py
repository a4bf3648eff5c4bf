"""python3-redis, unmodified, as applications use it: against redis-server for the same replies, and on a cluster."""

import asyncio
import contextlib
import random
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from an_application import error_of, steps, steps_with_any_bytes
from harness import check, check_equal, count_up, cut_off, eventually, freeze, need_redis_py
from resp_client import Connection
from semantics_scenarios import converge

MIB = 1 << 20
PATIENCE = 60  # seconds that a client waits for one reply


def client(address, **options):
    redis = need_redis_py()
    host, port = address.rsplit(":", 1)
    return redis.Redis(host, int(port), **{"decode_responses": True, "socket_timeout": PATIENCE, **options})


def client_of(node, **options):
    return client(node.doors["resp"], **options)


def await_cluster_nodes(*nodes):
    """Waits until each node names all of them in CLUSTER NODES. A node names a member once it has heard that this one is ready."""
    for node in nodes:
        with contextlib.closing(Connection(node.doors["resp"], 2)) as door:
            eventually(lambda: door.ask(b"CLUSTER", b"NODES").count(b"\n") == len(nodes), f"{node.name} names all nodes")


def scenario_an_application_cannot_tell_the_difference(lab):
    """an application on python3-redis gets the same from kvd and from redis-server, as text and as bytes"""
    need_redis_py()
    from servers import Redis

    node = lab.node("a")
    with Redis() as server:
        calls = 0
        for decode in (True, False):
            ours, theirs = client_of(node, decode_responses=decode), client(server.address, decode_responses=decode)
            for what, call in steps() if decode else steps_with_any_bytes():
                check_equal(error_of(lambda: call(ours)), error_of(lambda: call(theirs)), f"{what} (decoded: {decode})")
                calls += 1
    return f"{calls} steps"


def scenario_pipelines(lab):
    """20,000 commands in pipelines: each its own reply in its own place, errors among them"""
    a, b = lab.cluster("a", "b")
    r = client_of(a)
    for transaction in (False, True):
        pipe = r.pipeline(transaction=transaction)
        for i in range(2500):
            pipe.set(f"k{i}", i).get(f"k{i}").incr("sum").hset("h", i, i)
        replies = pipe.execute()
        check_equal([int(x) for x in replies[1::4]], list(range(2500)), "GETs between the SETs")
        start = 2500 * transaction
        check_equal(replies[2::4], list(range(start + 1, start + 2501)), "INCRs in order")
    replies = r.pipeline(transaction=False).set("t", "x").incr("t").hget("t", "f").get("t").execute(raise_on_error=False)
    check_equal([type(x).__name__ for x in replies], ["bool", "ResponseError", "ResponseError", "str"], "errors in place")
    a.wait_converged()
    check_equal([client_of(b).get("sum"), client_of(b).hlen("h"), client_of(b).dbsize()], ["5000", 2500, 2503], "on b")


def scenario_optimistic_transactions(lab):
    """WATCH with retries: four threads move money between accounts of one node, and none is lost or made"""
    a, b = lab.cluster("a", "b")
    accounts, rounds = [f"account:{i}" for i in range(3)], 40
    client_of(a).mset(dict.fromkeys(accounts, 1000))
    attempts, problems = [], []

    def move(seed):
        rng, r = random.Random(seed), client_of(a)
        try:
            for _ in range(rounds):
                source, target = rng.sample(accounts, 2)

                def transfer(pipe):
                    attempts.append(1)
                    left, there = int(pipe.get(source)), int(pipe.get(target))
                    pipe.multi()
                    pipe.mset({source: left - 7, target: there + 7})
                    pipe.incr("transfers")

                r.transaction(transfer, source, target)
        except Exception as error:  # noqa: BLE001: told by the test, not by the thread
            problems.append(error)

    threads = [threading.Thread(target=move, args=(seed,)) for seed in range(4)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    check_equal(problems, [], "problems of the threads")
    a.wait_converged()
    for node in (a, b):
        r = client_of(node)
        check_equal(sum(map(int, r.mget(accounts))), 3000, f"money on {node.name}")
        check_equal(r.get("transfers"), str(4 * rounds), f"transfers on {node.name}")
    return f"{len(attempts)} attempts for {4 * rounds} transfers"


def scenario_iterators(lab):
    """scan_iter, hscan_iter, sscan_iter and zscan_iter return every element that stays, while others come and go"""
    a, _ = lab.cluster("a", "b")
    r = client_of(a)
    names = [f"stays:{i}" for i in range(2000)]
    pipe = r.pipeline(transaction=False)
    for i, name in enumerate(names):
        pipe.set(name, i).hset("hash", name, i).sadd("set", name).zadd("zset", {name: i})
    pipe.execute()
    stop = threading.Event()

    def restless():
        other, i = client_of(a), 0
        while not stop.is_set():
            i += 1
            name = f"comes:{i % 500}"
            pipe = other.pipeline(transaction=False)
            pipe.set(name, i).hset("hash", name, i).sadd("set", name).zadd("zset", {name: i})
            if i % 3 == 0:
                gone = f"comes:{i // 2 % 500}"
                pipe.delete(gone).hdel("hash", gone).srem("set", gone).zrem("zset", gone)
            pipe.execute()

    thread = threading.Thread(target=restless)
    thread.start()
    try:
        for count in (None, 10, 1000):
            kept = lambda met: {name for name in met if name.startswith("stays:")}  # noqa: E731
            check_equal(kept(r.scan_iter(count=count)), set(names), f"keys, count {count}")
            check_equal(kept(dict(r.hscan_iter("hash", count=count))), set(names), f"fields, count {count}")
            check_equal(kept(r.sscan_iter("set", count=count)), set(names), f"elements, count {count}")
            scores = {name: score for name, score in r.zscan_iter("zset", count=count) if name.startswith("stays:")}
            check_equal(scores, {name: float(i) for i, name in enumerate(names)}, f"members, count {count}")
        some = {name for name in names if name.endswith("7")}
        check_equal(set(r.scan_iter(match="stays:*7", count=100)), some, "keys that match")
        check_equal({f for f, _ in r.hscan_iter("hash", match="stays:*7")}, some, "fields that match")
        check_equal(set(r.scan_iter(_type="zset")), {"zset"}, "keys of a type")
    finally:
        stop.set()
        thread.join()


def scenario_expiry(lab):
    """keys of a cache expire on every node, for readers and in the count of keys"""
    a, b = lab.cluster("a", "b")
    on_a, on_b = client_of(a), client_of(b)
    for i in range(100):
        on_a.psetex(f"brief:{i}", 50 + i, "v")
        on_a.hset(f"session:{i}", mapping={"user": i})
        on_a.pexpire(f"session:{i}", 50 + i)
    on_a.set("lasting", "v", ex=1000)
    on_a.set("kept", "v", ex=1000)
    check(on_a.persist("kept"), "PERSIST")
    a.wait_converged()  # else b may have two keys because the others are still on their way
    for r in (on_a, on_b):
        eventually(lambda r=r: r.dbsize() == 2, "all other keys go")
        check_equal(set(r.scan_iter()), {"lasting", "kept"}, "keys that stay")
        check_equal([r.exists("brief:1"), r.ttl("brief:1"), r.ttl("kept")], [0, -2, -1], "what is said of them")
        check(900 < r.ttl("lasting") <= 1000, "the deadline of a lasting key")


def scenario_large_binary_values(lab):
    """values of 5 MB, of any bytes, in strings, fields and pipelines; what is too large is refused, and the connection lives"""
    redis = need_redis_py()
    a, b = lab.cluster("a", "b", flags=("--memory", "512MiB"))
    on_a, on_b = client_of(a, decode_responses=False), client_of(b, decode_responses=False)
    blob = random.Random(5).randbytes(5 * MIB)
    edge = (bytes(range(256)) * (5 * MIB // 256))[: 5 * MIB - 7] + b"\r\n+OK\r\n"
    replies = on_a.pipeline(transaction=True).set("blob", blob).hset("h", "edge", edge).mget("blob", "h").execute()
    check(replies[2][0] == blob, "the blob in the same transaction")
    a.wait_converged(60)
    for r in (on_a, on_b):
        check(r.get("blob") == blob and r.hget("h", "edge") == edge, "large values differ")
        check_equal([r.strlen("blob"), r.hstrlen("h", "edge")], [5 * MIB, 5 * MIB], "sizes")
        check(r.getrange("blob", 3 * MIB, 3 * MIB + 99) == blob[3 * MIB : 3 * MIB + 100], "a part")
    try:
        on_a.set("too large", bytes(9 * MIB))
        check(False, "a value beyond --max-value is taken")
    except redis.ResponseError as error:
        check("9437184" in str(error), f"what is said of a value that is too large: {error}")
    check_equal(on_a.append("blob", b"."), 5 * MIB + 1, "afterwards")


def scenario_publish_and_subscribe(lab):
    """channels and patterns between clients of one node, in order, while another subscriber leaves"""
    a = lab.node("a")
    publisher, r = client_of(a), client_of(a)
    listener = r.pubsub(ignore_subscribe_messages=True)
    listener.subscribe("news", "weather")
    listener.psubscribe("log.*")
    leaving = r.pubsub()
    leaving.subscribe("news")
    eventually(lambda: publisher.pubsub_numsub("news") == [("news", 2)], "both listen")
    eventually(lambda: publisher.pubsub_numpat() == 1, "the pattern is counted")
    check_equal(sorted(publisher.pubsub_channels()), ["news", "weather"], "channels")
    for i in range(500):
        check_equal(publisher.publish("log.app", f"line {i}"), 1, "listeners of a pattern")
    leaving.close()
    eventually(lambda: publisher.publish("news", "extra") == 1, "the one that left is forgotten")
    publisher.publish("weather", "sunny")
    heard = []
    while not heard or heard[-1]["data"] != "sunny":
        message = listener.get_message(timeout=PATIENCE)
        if message:
            heard.append(message)
    check_equal([m["data"] for m in heard if m["pattern"] == "log.*"], [f"line {i}" for i in range(500)], "the log")
    listener.unsubscribe()
    listener.punsubscribe()
    eventually(lambda: publisher.pubsub_channels() == [], "all are forgotten")

    handled = []
    handler = r.pubsub(ignore_subscribe_messages=True)
    handler.subscribe(jobs=lambda message: handled.append(message["data"]))
    thread = handler.run_in_thread(sleep_time=0.01)
    try:
        eventually(lambda: publisher.pubsub_numsub("jobs") == [("jobs", 1)], "the handler listens")
        publisher.publish("jobs", "one")
        publisher.publish("jobs", "two")
        eventually(lambda: handled == ["one", "two"], "the handler's thread hears both")
    finally:
        thread.stop()
        thread.join()


def scenario_publish_to_other_nodes(lab):
    """subscribers of all nodes get the messages of one node in order, also after their node has restarted"""
    a, b, c = lab.cluster("a", "b", "c")
    on_a = client_of(a, decode_responses=False)
    listeners = []
    for node in (a, b, c):
        listener = client_of(node, decode_responses=False).pubsub(ignore_subscribe_messages=True)
        if node is c:
            listener.psubscribe("lo*")  # first, so that a knows of the pattern when it counts this subscriber
        listener.subscribe("news")
        listeners.append(listener)
        wanted = (len(listeners), int(node is c))
        eventually(lambda n=node, w=wanted: (client_of(n).pubsub_numsub("news")[0][1], client_of(n).pubsub_numpat()) == w, "all listen")
    eventually(lambda: on_a.pubsub_numsub("news") == [(b"news", 3)], "a counts the subscribers of all nodes")

    def heard(listener, count):
        found = []
        while len(found) < count:
            message = listener.get_message(timeout=PATIENCE)
            if message:
                found.append(message["data"])
        return found

    lines = [b"line %d " % i + bytes(range(256)) for i in range(2000)]
    with on_a.pipeline(transaction=False) as pipe:
        for line in lines:
            pipe.publish("news", line)
        check_equal(set(pipe.execute()), {3}, "listeners at all nodes")
    for listener in listeners:
        check_equal(heard(listener, len(lines)), lines, "what a listener hears")
    with on_a.pipeline(transaction=True) as pipe:
        pipe.set("k", "v").publish("log", "written").publish("nobody", "x").execute()
    check_equal(heard(listeners[2], 1), [b"written"], "what a pattern catches")
    check_equal(client_of(c).get("k"), "v", "what was written before the message")
    eventually(lambda: a.metrics()["starling_messages_sent_total"] == 4002, "c is sent all, because of its pattern")
    eventually(lambda: b.metrics()["starling_messages_received_total"] == 2000, "b is sent what it wants")

    b.restart()
    listener = client_of(b, decode_responses=False).pubsub(ignore_subscribe_messages=True)
    listener.subscribe("news")

    def hears_again():
        on_a.publish("news", "again")
        message = listener.get_message(timeout=0.1)
        return message and message["data"] == b"again"

    eventually(hears_again, "who subscribes after a restart hears")


def scenario_many_messages_at_once(lab):
    """100 subscribers get a message of 1 MB, and a subscriber at another node gets the 110,000 events of one MSET"""
    a, b = lab.cluster("a", "b")
    on_a, on_b = client_of(a), client_of(b)
    listeners = [Connection(a.doors["resp"], 2) for _ in range(100)]
    for listener in listeners:
        listener.ask(b"SUBSCRIBE", b"news")
    check_equal(on_a.publish("news", "x" * 1_000_000), 100, "receivers")
    check_equal({len(listener.read()[2]) for listener in listeners}, {1_000_000}, "the sizes of the messages")

    on_b.config_set("notify-keyspace-events", "E$")
    listener = Connection(b.doors["resp"], 2)
    listener.ask(b"SUBSCRIBE", b"__keyevent@0__:set")
    on_a.mset({f"k{i}": 1 for i in range(110_000)})
    check_equal(len({listener.read()[2] for _ in range(110_000)}), 110_000, "keys with an event")


def scenario_a_publisher_waits_for_a_peer(lab):
    """a pipeline of 40 MB loses no message for a peer that rests for a moment, and a peer that hangs does not stop it"""
    a, b = lab.cluster("a", "b")
    on_a = client_of(a)
    listener = Connection(b.doors["resp"], 2)
    listener.ask(b"SUBSCRIBE", b"news")
    eventually(lambda: on_a.pubsub_numsub("news") == [("news", 1)], "a knows of the subscriber")

    def publish_all():
        with on_a.pipeline(transaction=False) as pipe:
            for i in range(400):
                pipe.publish("news", f"{i} " + "x" * 100_000)
            pipe.execute()

    with ThreadPoolExecutor(1) as pool:
        freeze(b.process)
        published = pool.submit(publish_all)
        eventually(lambda: int(on_a.info("commandstats").get("cmdstat_publish", {"calls": 0})["calls"]) > 50, "the queue to b is long")
        time.sleep(0.1)
        b.process.send_signal(signal.SIGCONT)
        check_equal([int(listener.read()[2].split()[0]) for _ in range(400)], list(range(400)), "the messages at b")
        published.result()

    freeze(b.process)
    try:
        publish_all()
        eventually(lambda: a.metrics()["starling_messages_dropped_total"] > 0, "messages for the peer that hangs are dropped")
    finally:
        b.process.send_signal(signal.SIGCONT)


def scenario_a_late_entry_among_many_streams(lab):
    """a reader that blocks on 21,000 streams gets a late entry, although others read 25,000 streams meanwhile"""
    a, b = lab.cluster("a", "b")
    on_a, on_b = client_of(a), client_of(b)
    reader = Connection(a.doors["resp"], 2)
    with cut_off(b):
        late = on_b.xadd("s", {"from": "b"})
        time.sleep(0.01)  # IDs have milliseconds
        last = on_a.xadd("s", {"from": "a"})
        streams = [b"s", *(b"quiet:%d" % i for i in range(21_000))]
        reader.send([[b"XREAD", b"BLOCK", b"30000", b"STREAMS", *streams, *[last.encode()] * len(streams)]])
        eventually(lambda: on_a.info("clients")["blocked_clients"] == 1, "the reader blocks")
        for first in range(0, 25_000, 500):
            on_a.xread({f"other:{i}": 0 for i in range(first, first + 500)})
    check_equal(reader.read(), [[b"s", [[late.encode(), [b"from", b"b"]]]]], "the reply")


def scenario_late_entries_far_behind_a_group(lab):
    """consumers that block get each late entry once, although 10,000 delivered entries lie between two of them"""
    a, b = lab.cluster("a", "b")
    on_a, on_b = client_of(a), client_of(b)
    on_a.xgroup_create("s", "g", "0", mkstream=True)
    eventually(lambda: on_b.exists("s"), "the stream is at b")
    consumers = [Connection(a.doors["resp"], 2) for _ in range(3)]
    with cut_off(b):
        with on_a.pipeline(transaction=False) as pipe:
            for i in range(1, 30_001):
                pipe.xadd("s", {"from": "a"}, id=f"{i}-0")
            pipe.xreadgroup("g", "first", {"s": ">"}, noack=True).execute()
        late = [on_b.xadd("s", {"from": "b"}, id=f"{i}-1") for i in (1, 10_000, 20_000)]
        for consumer in consumers:
            consumer.send([b"XREADGROUP GROUP g c COUNT 1 BLOCK 30000 STREAMS s >".split()])
        eventually(lambda: on_a.info("clients")["blocked_clients"] == 3, "the consumers block")
    delivered = [consumer.read()[0][1][0][0].decode() for consumer in consumers]
    check_equal(sorted(delivered), sorted(late), "the delivered entries")
    check_equal(on_a.xreadgroup("g", "c", {"s": ">"}, block=1), [], "further entries")


def scenario_readers_of_a_stream(lab):
    """a client that follows a stream with XREAD gets the entries of all nodes, also those that arrive late"""
    a, b = lab.cluster("a", "b")
    on_a, on_b = client_of(a), client_of(b)

    class Follower:
        """One connection that goes on behind the last entry of its last reply."""

        def __init__(self, last):
            self.client = client_of(a, single_connection_client=True)
            self.last = last

        def read(self, **options):
            for _, entries in self.client.xread({"s": self.last}, **options):
                self.last = entries[-1][0]
                return [fields["from"] for _, fields in entries]
            return []

    on_a.xadd("s", {"from": "a1"})
    eventually(lambda: on_b.xlen("s") == 1, "the entry is at b")
    with cut_off(b):
        on_b.xadd("s", {"from": "b1"})
        on_b.xadd("s", {"from": "b2"})
        time.sleep(0.01)  # IDs have milliseconds
        on_a.xadd("s", {"from": "a2"})
        follower = Follower("0")
        check_equal(follower.read(), ["a1", "a2"], "the entries at a")
        passed = follower.last
    check_equal(follower.read(block=10_000, count=1), ["b1"], "the first late entry")
    check_equal(follower.read(block=10_000), ["b2"], "the other one")
    on_a.xadd("s", {"from": "a3"})
    check_equal(follower.read(block=10_000), ["a3"], "each entry comes once")
    check_equal(Follower(passed).read(), ["a3"], "a new connection knows only the ID")

    follower = Follower("$")
    count = 1000
    heard = []

    def write(client, node):
        for i in range(count):
            client.xadd("s", {"from": f"{node} {i}"})

    check_equal(follower.read(block=1), [], "no new entry")
    follower.last = on_a.xrevrange("s", count=1)[0][0]
    writers = [threading.Thread(target=write, args=(client, node)) for client, node in ((on_a, "a"), (on_b, "b"))]
    for writer in writers:
        writer.start()
    while len(heard) < 2 * count:
        entries = follower.read(block=30_000)
        check(entries, f"{len(heard)} of {2 * count} entries came")
        heard += entries
    for writer in writers:
        writer.join()
    check_equal(sorted(heard), sorted(f"{node} {i}" for node in "ab" for i in range(count)), "every entry comes once")


def scenario_asyncio(lab):
    """the asyncio client: 200 tasks share a pool, and every increment counts"""
    need_redis_py()
    import redis.asyncio

    a, b = lab.cluster("a", "b")

    async def run():
        host, port = a.doors["resp"].rsplit(":", 1)
        pool = redis.asyncio.BlockingConnectionPool(host=host, port=int(port), max_connections=20, decode_responses=True)
        r = redis.asyncio.Redis(connection_pool=pool)

        async def task(i):
            async with r.pipeline(transaction=True) as pipe:
                await pipe.incr("sum").sadd("tasks", i).execute()
            return int(await r.get("sum")) > 0

        done = await asyncio.gather(*(task(i) for i in range(200)))
        check(all(done), "a task read nothing")
        check_equal(len([e async for e in r.sscan_iter("tasks")]), 200, "tasks")
        await pool.disconnect()

    asyncio.run(run())
    a.wait_converged()
    check_equal(client_of(b).get("sum"), "200", "the sum on b")


def scenario_a_node_is_killed_under_its_clients(lab):
    """clients reconnect by themselves while their node is killed and restarted, and nothing acknowledged is lost"""
    redis = need_redis_py()
    from redis.backoff import ConstantBackoff
    from redis.retry import Retry

    a, b = lab.cluster("a", "b")
    stop, acknowledged, problems = threading.Event(), {}, []

    def write(name):
        # OSError: redis-py does not count a refused connection as a ConnectionError when it retries.
        r = client_of(a, retry=Retry(ConstantBackoff(0.05), 600), retry_on_error=[redis.ConnectionError, OSError])
        i = 0
        try:
            while not stop.is_set():
                i += 1
                r.set(f"{name}:{i}", i)  # a repeated SET does no harm
                r.sadd(name, i)
                acknowledged[name] = i
        except Exception as error:  # noqa: BLE001: told by the test, not by the thread
            problems.append(error)

    writers = [f"writer{n}" for n in range(3)]
    threads = [threading.Thread(target=write, args=(name,)) for name in writers]
    for thread in threads:
        thread.start()
    try:
        for _ in range(3):
            before = dict(acknowledged)
            eventually(
                lambda: problems or all(acknowledged.get(w, 0) > before.get(w, 0) + 20 for w in writers),
                "all writers go on",
            )
            check_equal(problems, [], "problems of the writers")
            a.kill()
            time.sleep(0.05)  # let them run into it
            a.start()
    finally:
        stop.set()
        for thread in threads:
            thread.join()
    check_equal(problems, [], "problems of the writers")
    eventually(a.is_ready, "a is ready")
    converge(a, b)
    for node in (a, b):
        r = client_of(node)
        for name, last in acknowledged.items():
            check(r.scard(name) >= last, f"{name} on {node.name}: {r.scard(name)} of {last} elements")
            values = r.mget([f"{name}:{i}" for i in range(1, last + 1)])
            check_equal(values, [str(i) for i in range(1, last + 1)], f"values of {name} on {node.name}")
    return f"{sum(acknowledged.values())} writes, 3 kills"


def scenario_pooled_connections(lab):
    """a pool of connections: named, listed, killed by an administrator, and made anew"""
    redis = need_redis_py()
    a = lab.node("a")
    host, port = a.doors["resp"].rsplit(":", 1)
    pool = redis.BlockingConnectionPool(
        host=host, port=int(port), max_connections=8, decode_responses=True, client_name="app", timeout=PATIENCE
    )
    r, admin = redis.Redis(connection_pool=pool), client_of(a)
    counts = []

    def work():
        for _ in range(50):
            counts.append(r.incr("n"))

    threads = [threading.Thread(target=work) for _ in range(16)]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    check_equal(sorted(counts), list(range(1, 801)), "every increment has its own reply")
    mine = [c for c in admin.client_list() if c["name"] == "app"]
    check(1 <= len(mine) <= 8, f"{len(mine)} connections of the pool")
    for connection in mine:
        admin.client_kill_filter(_id=connection["id"])
    eventually(lambda: not [c for c in admin.client_list() if c["name"] == "app"], "they are gone")
    for _ in range(len(mine)):  # each connection notices the kill at its next use, and reconnects at the one after
        try:
            r.incr("n")
        except redis.ConnectionError:
            pass
    check(800 < r.incr("n") <= 801 + len(mine), "the pool works again")


def scenario_redis_cluster(lab):
    """RedisCluster uses the master; made again, it uses another one when that dies"""
    redis = need_redis_py()
    a, b = lab.cluster("a", "b", flags=["--redis-cluster"])
    await_cluster_nodes(a, b)
    seeds = [node.doors["resp"].rsplit(":", 1) for node in (a, b)]

    def cluster():
        nodes = [redis.cluster.ClusterNode(host, int(port)) for host, port in seeds]
        return redis.RedisCluster(startup_nodes=nodes, read_from_replicas=True, decode_responses=True)

    one = cluster()
    for i in range(50):
        one.set(f"k{i}", i)
    check_equal([node.name for node in one.get_primaries()], [a.doors["resp"]], "the node for writes")
    check_equal([node.name for node in one.get_replicas()], [b.doors["resp"]], "the other node")
    check_equal(client_of(a).dbsize(), 50, "keys at a")
    a.wait_converged()
    check_equal([one.get("k7") for _ in range(4)], ["7"] * 4, "reads at both nodes")
    a.kill()
    # Version 4.3 cannot ask for the nodes again once the first one that it knows is dead.
    other = cluster()
    check(other.set("later", 1), "a write at b")
    check_equal([node.name for node in other.get_primaries()], [b.doors["resp"]], "the node that is left")
    check_equal(other.get("k7"), "7", "a key at b")


def scenario_one_master(lab):
    """all nodes give a client the same master, also if they advertise host names, and after that master has stopped"""
    nodes = []
    for name in "bac":
        nodes.append(lab.prepare(name, "--redis-cluster", join=nodes[:1]))
        nodes[-1].start("--advertise", nodes[-1].doors["peer"].replace("127.0.0.1", "localhost"))
    b, a, c = nodes

    def master_at(node):
        with contextlib.closing(Connection(node.doors["resp"], 2)) as client:
            return f"127.0.0.1:{client.ask(b'CLUSTER', b'SLOTS')[0][2][1]}"

    for running in ([a, b, c], [b, c]):
        await_cluster_nodes(*running)
        check_equal({master_at(node) for node in running}, {running[0].doors["resp"]}, "the masters")
        running[0].stop()


def scenario_replicas_tell_that_a_member_has_gone(lab):
    """a READONLY connection gets MOVED after a member has gone, also if that was there for a moment only"""
    redis = need_redis_py()
    a, b = lab.cluster("a", "b", flags=["--redis-cluster"])
    b.ok("redis", "SET", "k", "7")
    a.kill()
    eventually(lambda: count_up(b) == 0, "b misses a")
    time.sleep(1.1)  # b looks at its members once a second
    a.start()
    await_cluster_nodes(a, b)
    with client_of(b).client() as client:
        client.execute_command("READONLY")
        check_equal(client.get("k"), "7", "a read at a replica")
        a.kill()

        def moved():
            try:
                return client.get("k") != "7"
            except redis.ResponseError as error:
                return str(error).startswith("MOVED")

        eventually(moved, "the client learns that a member has gone")
        check_equal(client.get("k"), "7", "the next read")
