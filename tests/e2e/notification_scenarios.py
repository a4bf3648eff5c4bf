"""Keyspace notifications: the same events as redis-server, and events for changes by other nodes."""

import random

from harness import check, check_equal, check_in_time, cut_off, eventually, need_redis_py
from resp_client import OK, Connection
from semantics_scenarios import converge

COMMANDS = """
SET k v|SET k w EX 100|SET k w KEEPTTL|SET k x|SET k y NX|SET k y XX PX 100000|GETEX k PERSIST|GETEX k EX 50|GETEX k|GET k
SETNX k v|SETNX n v|SETEX k 100 v|PSETEX k 100000 v|GETSET k w|APPEND k x|SETRANGE k 1 abc|GETDEL k|GETDEL k|GET nothing
GETEX nothing|GETSET nothing x|SET fresh x GET|SET fresh get|DEL nothing fresh
MSET a 1 b 2 c 3|MSETNX a 1 zz 2|MSETNX y 1 zz 2|INCR a|DECR a|INCRBY a 5|DECRBY a 2|INCRBYFLOAT a 1.5|INCR new
EXPIRE a 100|EXPIRE nothing 100|PEXPIRE a 100000|EXPIREAT a 4000000000|PERSIST a|PERSIST a|EXPIRE a -1|DEL a b nothing|UNLINK c y
SETBIT bits 7 1|BITFIELD bits SET u8 0 5|BITOP NOT inverse bits|BITOP AND gone nothing|BITOP AND inverse nothing
LPUSH l a b|RPUSH l c|LPUSHX l d|RPUSHX nothing x|LINSERT l BEFORE a x|LSET l 0 y|LREM l 1 y|LREM l 1 nothing|LTRIM l 0 2|LPOP l|RPOP l
RPUSH l 1 2 3 4|LMOVE l m LEFT RIGHT|RPOPLPUSH l m|LMOVE l l LEFT RIGHT|LMPOP 1 l LEFT COUNT 2|BLPOP l 1|BRPOP m 1|BLMOVE m l LEFT LEFT 1|LTRIM l 5 6|LPOP l 9
RPUSH m z|BRPOPLPUSH m o 1|LPOP o|DEL m l
HSET h a 1 b 2|HSET h a 1|HSETNX h a 2|HSETNX h c 3|HMSET h d 4|HINCRBY h a 1|HINCRBYFLOAT h a 1.5|HDEL h a nothing|HDEL h nothing|HDEL h b c d
SADD s a b c|SADD s a|SREM s a|SREM s nothing|SMOVE s t b|SMOVE s t nothing|SADD u c x|SINTERSTORE i s u|SUNIONSTORE i s u|SDIFFSTORE i s u|SINTERSTORE i s nothing
SPOP s|SPOP s|SMOVE t u b|SPOP u 9
ZADD z 1 a 2 b 3 c 4 d|ZADD z INCR 1 a|ZINCRBY z 1 a|ZREM z a|ZREM z nothing|ZPOPMIN z|ZPOPMAX z|ZADD z 1 a 2 b 3 e 4 f 5 g
ZUNIONSTORE zu 1 z|ZINTERSTORE zu 2 z z|ZDIFFSTORE zu 2 z z|ZRANGESTORE zr z 0 1|ZRANGESTORE zr z 7 8|ZMPOP 1 z MIN|BZPOPMIN z 1|BZPOPMAX z 1
ZREMRANGEBYRANK z 0 0|ZREMRANGEBYSCORE z 9 10|ZREMRANGEBYSCORE z 0 10|ZADD z 1 a|ZREMRANGEBYLEX z - +
PFADD p a b|PFADD p a|PFADD q c|PFMERGE p q|PFCOUNT p|GEOADD g 13 52 x 14 53 y|GEOSEARCHSTORE near g FROMLONLAT 13 52 BYRADIUS 200 km|GEORADIUS g 13 52 200 km STORE near
GEOSEARCHSTORE near g FROMLONLAT 1 1 BYRADIUS 1 km|RPUSH o 2 1|SORT o STORE sorted|SORT o LIMIT 5 1 STORE sorted|DEL p q g o
SET from 1 EX 100|RENAME from to|SET old x|RENAME to old|RENAMENX old to|COPY to copy|COPY copy to REPLACE|COPY to copy|MOVE to 3|SELECT 3|DEL to|SELECT 0
MULTI|SET tx 1|INCR tx|DEL tx|EXEC|MULTI|RPUSH tl a|LPOP tl|RPUSH tl b|EXEC|FLUSHDB
"""


def client(address):
    host, port = address.rsplit(":", 1)
    return need_redis_py().Redis(host, int(port), socket_timeout=60)


class Listener:
    """Collects the notifications of each command. A published message marks the end of a command."""

    def __init__(self, address):
        self.redis, self.mark, self.marks = client(address), f"mark {address}", 0  # unique, because other nodes get it, too
        self.heard = self.redis.pubsub(ignore_subscribe_messages=True)
        self.heard.psubscribe("__key*", self.mark)
        eventually(lambda: self.redis.pubsub_numpat() == 2, "it listens")

    def since(self):
        self.marks += 1
        self.redis.publish(self.mark, self.marks)
        found = []
        while True:
            message = self.heard.get_message(timeout=60)
            if message and message["channel"] == self.mark.encode():
                return found
            if message:
                found.append((message["channel"].decode(), message["data"].decode()))


def scenario_the_events_of_redis(lab):
    """each command gives the events that it gives on redis-server, in their order"""
    need_redis_py()
    from servers import Redis

    node = lab.node("a")
    with Redis() as server:
        sides = []
        for address in (node.doors["resp"], server.address):
            caller = client(address).connection_pool.get_connection("")
            listener = Listener(address)
            listener.redis.config_set("notify-keyspace-events", "KEAmn")
            sides.append((caller, listener))
        commands = [command for line in COMMANDS.strip().splitlines() for command in line.split("|")]
        wrong = []
        for command in commands:
            told = []
            for caller, listener in sides:
                caller.send_command(*command.split(" "))
                try:
                    caller.read_response()
                except need_redis_py().ResponseError as error:
                    wrong.append(f"{command}: {error}")
                told.append(listener.since())
            if told[0] != told[1]:
                wrong.append(f"{command}\n  here  {told[0]}\n  Redis {told[1]}")
        check(not wrong, "\n".join(wrong))
        for letters in ("", "KEA", "Kg", "KEAm", "AK", "g$lshzxetdE", "KEx", "E$"):
            shown = []
            for _, listener in sides:
                listener.redis.config_set("notify-keyspace-events", letters)
                shown.append(listener.redis.config_get("notify-keyspace-events"))
            check_equal(shown[0], shown[1], f"the setting {letters!r}")
    return f"{len(commands)} commands"


def scenario_changes_from_elsewhere(lab):
    """changes by another node, by kvctl and by expiry give events too, once on each node, and only to clients that asked"""
    a, b = lab.cluster("a", "b")
    on_a, on_b = Listener(a.doors["resp"]), Listener(b.doors["resp"])
    writer = client(a.doors["resp"])
    writer.set("quiet", 1)
    converge(a, b)
    on_a.redis.config_set("notify-keyspace-events", "EA")
    on_b.redis.config_set("notify-keyspace-events", "EA")
    check_equal(on_a.since() + on_b.since(), [], "before anybody asked")

    def both(act):
        act()
        converge(a, b)
        return [listener.since() for listener in (on_a, on_b)]

    def event(name, key):
        return f"__keyevent@0__:{name}", key

    check_equal(both(lambda: writer.set("k", 1)), [[event("set", "k")]] * 2, "SET")
    check_equal(both(lambda: writer.hset("h", mapping={"a": 1, "b": 2})), [[event("hset", "h")]] * 2, "HSET")
    check_equal(both(lambda: writer.hdel("h", "a", "b")), [[event("hdel", "h"), event("del", "h")]] * 2, "HDEL")
    check_equal(both(lambda: b.ok("set-add", "s", "x")), [[event("sadd", "s")]] * 2, "kvctl")
    check_equal(both(lambda: writer.delete("k")), [[event("del", "k")]] * 2, "DEL")
    for line in ("SET m 1|SET x 1|SET m 2|SET x 2|DEL m", "DEL x|SET m 1|SET x 2", "DEL s|SADD s y", "INCR m|DEL m",
                 "SREM s y|SADD s u v|SREM s u"):
        pipe = writer.pipeline()
        for command in line.split("|"):
            pipe.execute_command(*command.split())
        here, there = both(pipe.execute)
        check_equal(there, here, line)
    both(lambda: writer.set("k", 1, ex=100))
    check_equal(both(lambda: writer.persist("k")), [[event("persist", "k")]] * 2, "PERSIST")
    both(lambda: writer.expire("k", 100))
    check_equal(both(lambda: writer.set("k", 2)), [[event("set", "k")]] * 2, "SET of a key with a deadline")
    both(lambda: writer.hset("h", "a", 1))
    for command, name in (("HEXPIRE h 100", "hexpire"), ("HPERSIST h", "hpersist"), ("HEXPIRE h 0", "hdel")):
        ends = [event(name, "h")] + ([event("del", "h")] if name == "hdel" else [])
        check_equal(both(lambda line=command: writer.execute_command(*line.split(), "FIELDS", 1, "a")), [ends] * 2, command)
    short = [f"short:{i}" for i in range(20)]
    for key in short:
        writer.hset(key, "visits", 1)
        writer.hincrby(key, "visits", 1)
        writer.pexpire(key, 50)
    heard = {"a": [], "b": []}

    def expired():
        heard["a"] += on_a.since()
        heard["b"] += on_b.since()
        return all(sum(name.endswith("expired") for name, _ in found) >= len(short) for found in heard.values())

    eventually(expired, "both hear that all have expired")
    converge(a, b)
    expired()
    for node, found in heard.items():
        ends = sorted(one for one in found if one[0].endswith((":expired", ":del")))
        check_equal(ends, sorted(event("expired", key) for key in short), f"each expired key once, at {node}")


def scenario_fields_that_end(lab):
    """each node reports `hexpired` once for a field that ends, and `hdel` for one that is deleted before its deadline"""
    a, b = lab.cluster("a", "b")
    listeners = [Listener(node.doors["resp"]) for node in (a, b)]
    writer = client(a.doors["resp"])
    for key in ("deleted", "partly", "wholly"):
        writer.hset(key, mapping={"text": "x"})
        writer.hincrby(key, "counter", 1)
    writer.execute_command("HEXPIRE", "deleted", 100, "FIELDS", 1, "text")
    converge(a, b)
    for listener in listeners:
        listener.redis.config_set("notify-keyspace-events", "Ehg")
    writer.hdel("deleted", "text")
    writer.execute_command("HPEXPIRE", "partly", 200, "FIELDS", 1, "counter")
    writer.execute_command("HPEXPIRE", "wholly", 200, "FIELDS", 2, "text", "counter")
    heard = [[], []]

    def all_have_ended():
        for found, listener in zip(heard, listeners, strict=True):
            found += [(name.rpartition(":")[2], key) for name, key in listener.since() if not name.endswith(":hexpire")]
        return all(len(found) >= 4 for found in heard)

    eventually(all_have_ended, "both nodes report the ends")
    converge(a, b)
    all_have_ended()
    expected = [("hdel", "deleted"), ("hexpired", "partly"), ("hexpired", "wholly"), ("del", "wholly")]
    check_equal([sorted(found, key=lambda event: event[1]) for found in heard], [expected] * 2, "the events")


def scenario_renewed_key(lab):
    """a key that has ended on one side of a cut, and was renewed on the other one, is not reported there as expired"""
    a, b = lab.cluster("a", "b", flags=("--expiry-wait", "0"))
    on_a, on_b = Listener(a.doors["resp"]), Listener(b.doors["resp"])
    for listener in (on_a, on_b):
        listener.redis.config_set("notify-keyspace-events", "Ex")
    ended = ("__keyevent@0__:expired", "session")
    on_a.redis.set("session", "old", px=3000)
    a.wait_converged()
    with cut_off(b):
        check_in_time(on_b.redis.set("session", "new", ex=100, get=True), "the key has ended before it was renewed")
        eventually(lambda: ended in on_a.since(), "the key has ended on one side")
    a.wait_converged()
    check_equal(on_b.since(), [], "events of the other side")
    check_equal([listener.redis.get("session") for listener in (on_a, on_b)], [b"new"] * 2, "the key")


class NearCache:
    """A client that keeps what it has read until the node says that it is old."""

    def __init__(self, address):
        self.connection, self.values = Connection(address, 3), {}
        check_equal(self.connection.ask(b"CLIENT", b"TRACKING", b"ON"), OK, "CLIENT TRACKING")

    def ask(self, *command):
        self.connection.send([command])
        while True:
            reply = self.connection.read()
            if type(reply) is not tuple or reply[0] != b">":
                return reply
            for key in reply[1][1] or list(self.values):
                self.values.pop(key, None)

    def get(self, key):
        if key not in self.values:
            self.values[key] = None  # a message about it may come with the reply
            value = self.ask(b"GET", key)
            self.values[key] = value
        return self.values[key]


def scenario_near_caches(lab):
    """a client that keeps values is right after writes at both nodes, by expiry, and after a cut"""
    a, b = lab.cluster("a", "b")
    writers = [client(node.doors["resp"]) for node in (a, b)]
    truth, cache = client(b.doors["resp"]), NearCache(b.doors["resp"])
    keys = [b"k%d" % i for i in range(40)]
    draw = random.Random(7)
    kept = 0

    def write():
        key, writer = draw.choice(keys), draw.choice(writers)
        draw.choice([lambda: writer.set(key, draw.random()), lambda: writer.delete(key), lambda: writer.set(key, "brief", px=1)])()

    def is_right():
        cache.ask(b"PING")  # reads the messages that have arrived
        return {key: cache.get(key) for key in keys} == dict(zip(keys, truth.mget(keys), strict=True))

    for _ in range(10):
        for _ in range(10):
            write()
        a.wait_converged()
        cache.ask(b"PING")
        kept += len(cache.values)
        eventually(is_right, "the cache is right")  # an expired key is reported a moment after its end
    check(kept > 200, f"only {kept} of 400 values were kept")
    with cut_off(b):
        for _ in range(20):
            write()
        eventually(is_right, "the cache is right on one side of a cut")
    a.wait_converged()
    eventually(is_right, "the cache is right after the cut")


def scenario_no_false_events(lab):
    """a set that keeps the elements of another node gives no del; scripts and users give no events at all"""
    a, b = lab.cluster("a", "b")
    at_a, on_b = client(a.doors["resp"]), Listener(b.doors["resp"])
    at_a.sadd("s", "x")
    converge(a, b)
    with cut_off(a):
        at_a.srem("s", "x")
        on_b.redis.sadd("s", "y")
        on_b.redis.config_set("notify-keyspace-events", "EA")
    converge(a, b)
    at_a.script_load("return 1")
    at_a.execute_command("ACL", "SETUSER", "app", "on")
    converge(a, b)
    check_equal((on_b.since(), on_b.redis.smembers("s")), ([("__keyevent@0__:srem", "s")], {b"y"}), "events and elements at b")


def scenario_concurrent_deletes(lab):
    """a key or an element that two nodes delete is reported once, and a key that was made anew gives no del"""
    a, b = lab.cluster("a", "b", flags=("--notify-keyspace-events", "EA"))
    at_a, on_b = client(a.doors["resp"]), Listener(b.doors["resp"])
    at_a.mset({"gone": 1, "anew": 1})
    at_a.rpush("jobs", "first", "second")
    converge(a, b)
    on_b.since()
    with cut_off(a):
        for node in (at_a, on_b.redis):
            node.delete("gone", "anew")
            node.lpop("jobs")
        on_b.redis.set("anew", 2)
    converge(a, b)
    own = [("del", "gone"), ("del", "anew"), ("lpop", "jobs"), ("set", "anew")]
    check_equal(on_b.since(), [(f"__keyevent@0__:{name}", key) for name, key in own], "events at b")


def scenario_del_means_gone(lab):
    """a DEL that leaves values of another node gives no del, and neither does a write that arrives after its deadline"""
    a, b = lab.cluster("a", "b", flags=("--notify-keyspace-events", "EA"))
    at_a, on_b = client(a.doors["resp"]), Listener(b.doors["resp"])
    at_a.sadd("set", "x")
    at_a.incr("counter")
    at_a.mset({"short": 1, "gone": 1})
    converge(a, b)
    with cut_off(a):
        at_a.delete("set", "counter")
        at_a.pexpire("short", 1)
        at_a.expire("gone", 100)
        on_b.redis.sadd("set", "y")
        on_b.redis.incr("counter")
        on_b.redis.delete("gone")
        on_b.since()
    converge(a, b)
    eventually(lambda: on_b.redis.dbsize() == 2, "expiry has deleted the short key")
    events = [("srem", "set"), ("set", "counter"), ("expire", "short"), ("expired", "short")]
    check_equal(on_b.since(), [(f"__keyevent@0__:{name}", key) for name, key in events], "events at b")
