"""--max-data and the eviction policies, on real nodes."""

import concurrent.futures
import contextlib
import random

from harness import PATIENCE, check, check_contains, check_equal, count_up, eventually
from resp_client import OK, QUEUED, Connection, is_error, is_nil
from shards import ShardedCluster, ask, words_of

BOUND = 1 << 20
KEY_SIZE = 1024  # of each key that `fill` writes: 32 + 16 bytes, a name of 10 bytes, and its value
VALUE = "v" * (KEY_SIZE - 32 - 16 - 10)
ROOM = BOUND // KEY_SIZE
OOM = (b"-", b"OOM command not allowed when used memory > 'maxmemory'.")


def bounded(policy):
    return "--max-data", "1M", "--maxmemory-policy", policy


def connected(node):
    return contextlib.closing(Connection(node.doors["resp"], 2))


def pipeline(node, commands):
    replies = []
    with connected(node) as client:
        for first in range(0, len(commands), 50):
            part = [words_of(*command) for command in commands[first : first + 50]]
            client.send(part)
            replies += [client.read() for _ in part]
    return replies


def names(prefix, count, first=0):
    return [f"{prefix}{number:0{10 - len(prefix)}}" for number in range(first, first + count)]


def fill(node, keys, *options):
    check_equal(set(pipeline(node, [("SET", key, VALUE, *options) for key in keys])), {OK}, "replies to SET")


def read(node, keys):
    pipeline(node, [("STRLEN", key) for key in keys])


def present(node, keys):
    return ask(node, "EXISTS", *keys)


def info(node):
    return dict(line.split(":", 1) for line in ask(node, "INFO").decode().splitlines() if ":" in line)


def await_size(node, size):
    eventually(lambda: info(node).get("data_bytes") == str(size), f"{node.name} has measured {size} bytes")


def await_evictor(*nodes):
    """Returns the evictor and the other nodes."""
    name = eventually(lambda: len(found := {info(node).get("evictor") for node in nodes}) == 1 and found.pop(), "one evictor")
    return sorted(nodes, key=lambda node: node.name != name)


def scenario_three_nodes_evict_the_excess_once(lab):
    """with writers at three nodes the data ends at the bound, and each node counts and announces every eviction once"""
    nodes = lab.cluster("a", "b", "c", flags=(*bounded("allkeys-lru"), "--notify-keyspace-events", "Ege"))
    await_evictor(*nodes)
    keys = names("k", 3 * ROOM)
    with contextlib.ExitStack() as stack:
        subscribers = [stack.enter_context(connected(node)) for node in nodes]
        for subscriber in subscribers:
            subscriber.ask(b"PSUBSCRIBE", b"__keyevent@0__:*")
        for turn, first in enumerate(range(0, len(keys), 128)):
            fill(nodes[turn % 3], keys[first : first + 128])
        eventually(lambda: all(ask(node, "DBSIZE") <= ROOM for node in nodes), "the excess is evicted")
        nodes[0].wait_converged()
        left = {key.decode() for key in ask(nodes[0], "KEYS", "*")}
        check(len(left) >= 0.9 * ROOM, f"only {len(left)} keys are left, and there is room for {ROOM}")
        for node, subscriber in zip(nodes, subscribers):
            check_equal(int(info(node)["evicted_keys"]), len(keys) - len(left), f"evicted_keys of {node.name}")
            eventually(lambda: node.metrics()["starling_evicted_keys_total"] == len(keys) - len(left), "the metric counts")
            events = [subscriber.read()[2:] for _ in range(len(keys) - len(left))]
            wanted = [[b"__keyevent@0__:evicted", key.encode()] for key in keys if key not in left]
            check_equal(sorted(events), wanted, f"events at {node.name}")
            await_size(node, len(left) * KEY_SIZE)
    check_equal(present(nodes[0], keys[:ROOM]), 0, "the oldest keys that are left")


def scenario_hot_keys_survive_the_evictor(lab):
    """keys that only one node reads stay, also when the evictor is killed and when it returns"""
    evictor, reader, third = await_evictor(*lab.cluster("a", "b", "c", flags=bounded("allkeys-lru")))
    hot, cold = names("hot", 50), names("cold", 50)
    fill(reader, hot + cold)

    def flood(prefix):
        for first in range(0, 2 * ROOM, 64):
            read(reader, hot)
            present(reader, cold)  # no use
            fill(third, names(prefix, 64, first))
        eventually(lambda: len(ask(reader, "KEYS", "*")) <= ROOM, "the excess is evicted")
        check_equal((present(reader, hot), present(reader, cold)), (50, 0), "hot and cold keys")

    flood("x")
    evictor.kill()
    flood("y")
    evictor.start()
    eventually(lambda: count_up(evictor) == 2, "the node is back")
    check(await_evictor(evictor, reader, third)[0] is not evictor, "a node that has restarted knows no uses, and must not evict")
    flood("z")


def scenario_policies_choose_their_keys(lab):
    """LFU keeps frequent keys, volatile-ttl the latest deadlines, and no volatile policy evicts a key without a TTL"""
    node = lab.node("a", *bounded("allkeys-lfu"))
    frequent = names("often", 20)
    fill(node, frequent)
    read(node, frequent * 100)
    fill(node, names("once", 2 * ROOM))
    await_size(node, BOUND)
    check_equal(present(node, frequent), 20, "frequent keys after a scan")
    check(ask(node, "OBJECT", "FREQ", frequent[0]) > 2, "OBJECT FREQ counts")
    for policy in "volatile-lru", "volatile-lfu", "volatile-random", "volatile-ttl", "allkeys-random":
        check_equal(pipeline(node, [("FLUSHALL",), ("CONFIG", "SET", "maxmemory-policy", policy.upper())]), [OK, OK], policy)
        lasting, late = names("lasting", 300), names("late", 100)
        fill(node, lasting)
        fill(node, late, "EX", 100_000)
        fill(node, names("soon", 2 * ROOM), "EX", 1000)
        eventually(lambda: ask(node, "DBSIZE") == ROOM, f"{policy} evicts the excess")
        check_equal(present(node, lasting) == 300, policy != "allkeys-random", f"{policy} keeps all keys without a TTL")
        check_equal(present(node, late) == 100, policy == "volatile-ttl", f"{policy} keeps all late deadlines")


def scenario_without_evictable_keys_writes_get_oom(lab):
    """under noeviction, and a volatile policy without TTLs, every node refuses writes that add, and serves all else"""
    a, b = lab.cluster("a", "b")
    keys = names("k", ROOM + 100)
    fill(a, keys)
    a.wait_converged()
    for policy in "noeviction", "volatile-lru":
        for node in a, b:
            check_equal(ask(node, "CONFIG", "SET", "maxmemory", "1mb", "maxmemory-policy", policy), OK, "CONFIG SET")
        for node in a, b:
            eventually(lambda: "no key can be evicted" in str(node.status()["reasons"]), f"{node.name} reports that it is full")
            check_equal(ask(node, "SET", "new", "1"), OOM, f"SET under {policy}")
    check_contains(b.kvctl("set", "new", "1").stderr, "--max-data", "the error for a native client")
    check_equal(pipeline(b, [("MULTI",), ("GET", "new"), ("INCR", "new"), ("EXEC",)])[:3], [OK, QUEUED, OOM], "a transaction")
    check_contains(ask(b, "EVAL", "return redis.call('set', 'new', 1)", 0)[1], b"OOM command", "a script that adds")
    check_equal(ask(b, "EVAL", "redis.call('del', KEYS[1]) return redis.call('incr', 'n')", 1, keys.pop()), 1, "a delete, then a write")
    check_equal(ask(b, "EVAL", "#!lua flags=allow-oom\nreturn redis.call('incr', 'n')", 0), 2, "a script with allow-oom")
    check_equal((ask(b, "GET", keys[0]), ask(b, "DBSIZE"), info(b)["evicted_keys"]), (VALUE.encode(), ROOM + 100, "0"), "the data")
    check_equal(pipeline(b, [("EXPIRE", key, 1000) for key in keys[:200]]), [1] * 200, "EXPIRE")
    eventually(lambda: not is_error(ask(a, "SET", "new", "1")) and ask(a, "DBSIZE") < ROOM + 10, "keys with a TTL make room")


def scenario_strong_keys_users_and_functions_stay(lab):
    """allkeys-lru evicts no strong key, user, function or script, however old they are"""
    nodes = lab.cluster("a", "b", flags=bounded("allkeys-lru"))
    a, b = nodes
    a.ok("strong", "voters", "a", "--timeout", f"{PATIENCE}s")
    a.ok("strong", "add", "--prefix", "lock", "--timeout", f"{PATIENCE}s")
    locks = names("lock", 50)
    fill(a, locks)
    check_equal(ask(a, "ACL", "SETUSER", "ann", "on", "nopass", "+get"), OK, "ACL SETUSER")
    ask(a, "FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('one', function() return 1 end)")
    script = ask(a, "SCRIPT", "LOAD", "return 2").decode()
    fill(b, names("k", 3 * ROOM))
    eventually(lambda: ask(b, "DBSIZE") <= ROOM, "the excess is evicted")
    a.wait_converged()
    for node in nodes:
        found = present(node, locks), ask(node, "ACL", "USERS"), ask(node, "FCALL", "one", 0), ask(node, "EVALSHA", script, 0)
        check_equal(found, (50, [b"ann", b"default"], 1, 2), f"strong keys, users, a function and a script at {node.name}")


def scenario_different_settings_are_reported(lab):
    """the smallest bound applies to all members, each reports the difference, and CONFIG REWRITE keeps a bound"""
    file = lab.path / "b.toml"
    file.write_text("")
    a = lab.node("a")
    b = lab.node("b", "--config", file, join=[a])
    fill(a, names("k", 2 * ROOM))
    a.wait_converged()
    for words in ("SET", "maxmemory", "1mb"), ("SET", "maxmemory-policy", "allkeys-lru"), ("REWRITE",):
        check_equal(ask(b, "CONFIG", *words), OK, f"CONFIG {words}")
    eventually(lambda: ask(a, "DBSIZE") == ROOM, "a follows the bound of b")
    check_contains(str(a.status()["reasons"]), "b has --max-data 1048576 with allkeys-lru, but this node has no", "the status of a")
    check_contains(str(b.status()["reasons"]), "a has no --max-data", "the status of b")
    b.restart()
    check_equal(ask(b, "CONFIG", "GET", "maxmemory", "maxmemory-policy")[1::2], [b"1048576", b"allkeys-lru"], "after a restart")
    check_equal(ask(a, "CONFIG", "SET", "max-data", "1M", "maxmemory-policy", "allkeys-lru"), OK, "CONFIG SET")
    eventually(lambda: not a.status()["reasons"] and not b.status()["reasons"], "equal settings are no problem")
    for node in a, b:
        check_equal(ask(node, "CONFIG", "SET", "maxmemory", "0"), OK, "CONFIG SET")
    eventually(lambda: "data_bytes" not in info(a) and "data_bytes" not in info(b), "no bound is in force")
    fill(a, names("more", ROOM))
    check_equal(ask(a, "DBSIZE"), 2 * ROOM, "keys without a bound")


def scenario_collections_on_disk_are_measured_and_evicted(lab):
    """after a restart the size of large collections is known again, overwrites evict nothing, and counters go as a whole"""
    node = lab.node("a", *bounded("allkeys-lru"), "--no-preload", "--checkpoint-age", "50")
    fields = names("f", 3000)
    pipeline(node, [("HINCRBY", "hash", field, 1) for field in fields])
    pipeline(node, [("SADD", "set", *fields), ("RPUSH", "gone", *fields), ("DEL", "gone")])
    size = 32 + 4 + 3000 * (16 + 10 + 8) + 32 + 3 + 3000 * (16 + 10)
    await_size(node, size)
    node.restart()
    await_size(node, size)
    keys = names("k", 700)
    fill(node, keys + random.Random(1).choices(keys, k=3 * ROOM))
    await_size(node, size + 700 * KEY_SIZE)
    check_equal(info(node)["evicted_keys"], "0", "evictions below the bound")
    fill(node, names("new", 2 * ROOM))
    await_size(node, BOUND)
    check_equal(present(node, ["hash", "set"]), 0, "the oldest keys that are left")


VISIT = """
if redis.call('exists', KEYS[1]) == 0 then
  redis.call('hset', KEYS[1], 'user', ARGV[1], 'token', string.rep('t', 900))
  redis.call('expire', KEYS[1], 3600)
end
redis.call('hset', KEYS[1], 'seen', ARGV[1])
if redis.call('incr', KEYS[2]) == 1 then redis.call('expire', KEYS[2], 3600) end"""
TORN = """local torn = {}
for _, key in ipairs(redis.call('keys', '*')) do
  if redis.call('ttl', key) == -1 or (key:find('^session') and redis.call('hlen', key) % 3 ~= 0) then table.insert(torn, key) end
end
return torn"""


def scenario_writers_at_other_nodes_meet_whole_keys(lab):
    """sessions and counters that two other members keep writing lose no field and no TTL, and none counts as expired"""
    nodes = await_evictor(*lab.cluster("a", "b", "c", flags=bounded("allkeys-random")))

    def visit(node):
        users = random.Random(node.name).choices(range(2 * ROOM), k=12_000)
        return set(pipeline(node, [("EVAL", VISIT, 2, f"session:{user}", f"rate:{user}", user) for user in users]))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        check(all(is_nil(reply) for replies in pool.map(visit, nodes[1:]) for reply in replies), "a script has failed")
    eventually(lambda: ask(nodes[0], "DBSIZE") <= 3 * ROOM, "the evicted keys are deleted")
    nodes[0].wait_converged()
    check(int(info(nodes[0])["evicted_keys"]) > ROOM, "too few keys were evicted for a race")
    for node in nodes:
        check_equal((ask(node, "EVAL", TORN, 0), info(node)["expired_keys"]), ([], "0"), f"torn and expired keys at {node.name}")


def scenario_a_hash_of_counters_goes_at_once(lab):
    """a reader sees all fields of a large hash or none, and the eviction is its only event"""
    node = lab.node("a", *bounded("allkeys-lru"), "--notify-keyspace-events", "Kxe")
    fields = names("f", 20_000)
    pipeline(node, [("HINCRBY", "hash", field, 1) for field in fields])
    with connected(node) as subscriber:
        subscriber.ask(b"SUBSCRIBE", b"__keyspace@0__:hash", b"end")
        subscriber.read()
        sizes = set()
        with connected(node) as reader:
            reader.ask(b"CLIENT", b"NO-TOUCH", b"ON")
            for key in names("k", ROOM // 2):
                reader.ask(*words_of("SET", key, VALUE))
                sizes.add(reader.ask(b"HLEN", b"hash"))
            eventually(lambda: sizes.add(reader.ask(b"HLEN", b"hash")) or 0 in sizes, "the hash is evicted")
        check_equal(sizes, {0, len(fields)}, "the sizes of the hash")
        eventually(lambda: ask(node, "DBSIZE") == len(ask(node, "KEYS", "*")), "the hash is deleted")
        ask(node, "PUBLISH", "end", "end")
        check_equal([subscriber.read()[2] for _ in range(2)], [b"evicted", b"end"], "the events of the hash")


def scenario_texts_of_scripts_displace_no_key(lab):
    """EVAL with ever new texts, twice as large as the bound together, evicts nothing"""
    node = lab.node("a", *bounded("allkeys-lru"))
    keys = names("k", ROOM // 2)
    fill(node, keys)
    pipeline(node, [("EVAL", f"--{VALUE}\nreturn {number}", 0) for number in range(2 * ROOM)])
    fill(node, names("new", 1))
    await_size(node, (len(keys) + 1) * KEY_SIZE)
    check_equal((present(node, keys), info(node)["evicted_keys"]), (len(keys), "0"), "the keys, and evictions")


def scenario_eviction_does_not_read_what_it_leaves(lab):
    """a write costs as many visited cells beside 100,000 keys without a TTL as beside 1,000, and few beside a hot sorted set"""

    def visits_per_write(name, policy, lasting, size, touch):
        node = lab.node(name, "--max-data", str(size + BOUND), "--maxmemory-policy", policy)
        pipeline(node, lasting)
        await_size(node, size)
        visited = []
        for keys in names("a", 2 * ROOM), names("b", 8 * ROOM):
            pipeline(node, [command for key in keys for command in (("SET", key, VALUE, "EX", 1000), touch)])
            cells = int(info(node)["evicted_keys"])
            eventually(lambda: node.metrics()["starling_evicted_keys_total"] >= cells, "the metrics are current")
            visited.append(node.metrics()["starling_cells_visited_total"])
        check(cells > 8 * ROOM, f"{name} has evicted only {cells} keys")
        node.kill()
        return (visited[1] - visited[0]) / (8 * ROOM)

    def strings(count):
        commands = [("MSET", *(word for key in names("p", 500, first) for word in (key, "v"))) for first in range(0, count, 500)]
        return commands, count * (32 + 10 + 16 + 1), ("PING",)

    few, many = (visits_per_write(f"n{count}", "volatile-lru", *strings(count)) for count in (1000, 100_000))
    check(many < 2 * few, f"a write visits {few:.0f} cells beside few keys without a TTL, and {many:.0f} beside many")
    members = [("ZADD", "hot", *(word for name in names("m", 500, first) for word in (1, name))) for first in range(0, 200_000, 500)]
    beside_set = visits_per_write("set", "allkeys-lru", members, 32 + 3 + 200_000 * (16 + 10 + 8), ("ZCARD", "hot"))
    check(beside_set < 200, f"a write visits {beside_set:.0f} cells beside a sorted set that it does not change")


def scenario_a_member_is_down(lab):
    """ended fields displace no key while they wait for a member, and evicted keys stop waiting before they are many"""
    a, b = lab.cluster("a", "b", flags=bounded("allkeys-lru"))
    live = names("live", 100)
    fill(a, live)
    eventually(lambda: not is_error(ask(a, "HSETEX", "probe", "PX", 1, "FIELDS", 1, "f", "v")), "fields may have TTLs")
    a.wait_converged()
    b.kill()
    for first in range(0, 1000, 250):
        pipeline(a, [("HSETEX", key, "PX", 100, "FIELDS", 1, "f", VALUE * 2) for key in names("h", 250, first)])
        await_size(a, len(live) * KEY_SIZE)
    check_equal((present(a, live), info(a)["evicted_keys"]), (len(live), "0"), "live keys, and evictions")
    fill(a, names("k", 10 * ROOM))
    eventually(lambda: ask(a, "DBSIZE") < 4 * ROOM, "most evicted keys are deleted")


def scenario_overwrites_make_room_under_a_volatile_policy(lab):
    """new keys take the room of values that have shrunk, and nothing is evicted"""
    node = lab.node("a", "--max-data", "32M", "--maxmemory-policy", "volatile-lru")
    await_size(node, 0)
    keys = names("k", 28 * ROOM)
    fill(node, keys, "EX", 1000)
    pipeline(node, [("SET", key, "v", "KEEPTTL") for key in keys])
    fill(node, names("new", len(keys)), "EX", 1000)
    check_equal(info(node)["evicted_keys"], "0", "evictions below the bound")


def scenario_a_collection_that_is_being_loaded_stays(lab):
    """under a random policy, a hash that arrives in large parts displaces other keys, and not its own first parts"""
    node = lab.node("a", "--max-data", "4M", "--maxmemory-policy", "allkeys-random")
    pipeline(node, [("SET", key, VALUE * 64) for key in names("k", 64)])
    commands = []
    for part in range(100):
        commands += [("HSET", "hash", *(word for field in names("f", 20, 20 * part) for word in (field, VALUE)))]
        commands += [("SET", key, VALUE * 64) for key in names("n", 3, 3 * part)]
    pipeline(node, commands)
    check_equal(ask(node, "HLEN", "hash"), 2000, "the fields of the hash")
    check(int(info(node)["evicted_keys"]) > 200, "too few keys were evicted to meet the hash")


def scenario_each_shard_has_its_own_bound(lab):
    """two shards hold twice the bound"""
    cluster = ShardedCluster(lab, flags=bounded("allkeys-lru"))
    commands = [("SET", key, VALUE) for key in names("k", 3 * ROOM)]
    for node in cluster.nodes:
        pipeline(node, commands)  # the keys of the other shard get MOVED
    for node in cluster.nodes:
        eventually(lambda: ask(node, "DBSIZE") == ROOM - 1, f"{node.name} has evicted its excess")  # its claim counts, too
