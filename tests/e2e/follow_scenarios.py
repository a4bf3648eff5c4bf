"""Moving in from a Redis that goes on being written: import --follow."""

import contextlib
import random
import re
import signal
import subprocess
import threading
import time

from harness import BIN, TooLate, check, check_contains, check_equal, eventually, free_address, freeze, need_redis_py
from relay import arrivals, relay

RATE = 5000  # writes a second


def client(address):
    host, port = address.rsplit(":", 1)
    return need_redis_py().Redis(host, int(port), socket_timeout=60)


def source():
    from servers import Redis

    return Redis("--repl-diskless-sync-delay", "0", "--repl-backlog-size", "64mb")


class Writer(threading.Thread):
    """Writes all types at RATE. It counts its increments and remembers the elements that it adds, so no server has to be
    believed for them."""

    def __init__(self, address):
        super().__init__()
        self.redis, self.random, self.ended = client(address), random.Random(7), threading.Event()
        self.increments, self.elements, self.writes = 0, set(), 0
        self.script = self.redis.register_script("redis.call('SADD', KEYS[1], ARGV[1]); return redis.call('SPOP', KEYS[1])")

    def run(self):
        begin = time.monotonic()
        while not self.ended.is_set():
            pipe = self.redis.pipeline(transaction=self.writes % 700 == 0)
            for _ in range(100):
                self.write(pipe)
            pipe.execute()
            time.sleep(max(0, begin + self.writes / RATE - time.monotonic()))

    def stop(self):
        self.ended.set()
        self.join()

    def write(self, r):
        self.writes += 1
        i, n = self.writes, self.random.randrange(200)
        kind = self.random.randrange(20)
        if kind < 4:
            r.incr("counted")
            self.increments += 1
        elif kind < 6:
            r.sadd("remembered", i)
            self.elements.add(str(i).encode())
        elif kind == 6:
            r.set(f"text:{n}", i, ex=3600 if n % 2 else None)
        elif kind == 7:
            r.delete(f"text:{n}", f"hash:{n}") if n % 4 else r.unlink(f"list:{n % 20}")
        elif kind == 8:
            r.rpush(f"list:{n % 20}", i, i + 1)
        elif kind == 9:
            r.lpop(f"list:{n % 20}") if n % 2 else r.rpoplpush(f"list:{n % 20}", f"list:{(n + 1) % 20}")
        elif kind == 10:
            r.hset(f"hash:{n}", mapping={"f": i, "g": n})
        elif kind == 11:
            r.hincrby(f"hash:{n}", "count", n) if n % 2 else r.hdel(f"hash:{n}", "f")
        elif kind == 12:
            r.zadd(f"zset:{n % 10}", {f"m{n}": i / 7})
        elif kind == 13:
            r.zincrby(f"zset:{n % 10}", 1.5, f"m{n}") if n % 2 else r.zrem(f"zset:{n % 10}", f"m{n}")
        elif kind == 14:
            r.xadd("stream", {"n": i}, maxlen=1000, approximate=False)
        elif kind == 15:
            r.incrbyfloat(f"float:{n % 10}", 0.5) if n % 2 else r.append(f"log:{n % 10}", "x")
        elif kind == 16:
            self.script(keys=[f"popped:{n % 10}"], args=[i], client=r) if n % 2 else r.spop(f"set:{n % 10}")
        elif kind == 17:
            r.sadd(f"set:{n % 10}", n, i)
        elif kind == 18:
            r.pexpire(f"hash:{n}", 3_600_000) if n % 2 else r.persist(f"text:{n}")
        else:
            r.setbit(f"bits:{n % 5}", n, 1) if n % 2 else r.pfadd("visitors", i % 1000)  # few, so that both keep the sparse form


def contents(address):
    r = client(address)
    found = contents_of(r)
    r.close()
    return found


def contents_of(r, pattern="*"):
    """key -> (value, whether it expires)"""
    read = {
        b"string": lambda pipe, key: pipe.get(key),
        b"list": lambda pipe, key: pipe.lrange(key, 0, -1),
        b"set": lambda pipe, key: pipe.smembers(key),
        b"hash": lambda pipe, key: pipe.hgetall(key),
        b"zset": lambda pipe, key: pipe.zrange(key, 0, -1, withscores=True),
        b"stream": lambda pipe, key: pipe.xrange(key),
    }
    keys, pipe = list(r.scan_iter(pattern, count=1000)), r.pipeline(transaction=False)
    for key in keys:
        pipe.type(key)
    for key, kind in zip(keys, pipe.execute()):
        read[kind](pipe, key)
        pipe.ttl(key)
    answers = pipe.execute()
    return dict(zip(keys, ((value, left > 0) for value, left in zip(answers[::2], answers[1::2]))))


def differences(here, there):
    return {key: (here.get(key), there.get(key)) for key in here.keys() | there.keys() if here.get(key) != there.get(key)}


class Follower:
    """kvctl import --follow in the background."""

    def __init__(self, lab, node, address, *more, door=None):
        self.log = lab.path / f"follow-{time.monotonic()}.log"
        command = [BIN / "kvctl", "-n", door or node.doors["client"], "import", "--from-redis", address, "--follow", *more]
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(command, stderr=log, stdout=log)

    def said(self):
        return self.log.read_text()

    def await_line(self, text):
        eventually(lambda: text in self.said() or self.process.poll() is not None, f"the import says '{text}'", step=0.01)
        check_contains(self.said(), text, "the import")

    def finish(self, exit_code=0):
        """Ctrl-C"""
        self.process.send_signal(signal.SIGINT)
        check_equal(self.process.wait(30), exit_code, f"exit code of the import, which said {self.said()!r}")


def scenario_a_redis_under_load_moves_over(lab):
    """5,000 writes a second of all types move over while two nodes serve; the switch loses nothing and takes less than 2 s"""
    need_redis_py()
    a, b = lab.cluster("a", "b")
    with source() as redis:
        there = client(redis.address)
        pipe = there.pipeline(transaction=False)
        for i in range(5_000):
            pipe.set(f"old:{i}", i)
        pipe.execute()
        writer = Writer(redis.address)
        writer.start()
        try:
            time.sleep(0.5)
            follower = Follower(lab, a, redis.address)
            follower.await_line("caught up")
            here = client(b.doors["resp"])
            for _ in range(100):
                here.incr("counted")  # a client of ours that has moved already
            there.execute_command("CLIENT", "KILL", "TYPE", "replica")  # a lost connection
            follower.await_line("nothing is missing")
            time.sleep(1)
            follower.process.kill()  # and a lost kvctl
            follower.process.wait()
            follower = Follower(lab, a, redis.address)
            follower.await_line("resuming where the last run stopped")
            time.sleep(1)
        finally:
            begin = time.monotonic()
            writer.stop()
        follower.finish()
        client(a.doors["resp"]).set("after the switch", 1)
        seconds = time.monotonic() - begin
        a.wait_converged()
        for node in (a, b):
            found = contents(node.doors["resp"])
            check_equal(found.pop(b"after the switch")[0], b"1", "a write after the switch")
            check_equal(int(found[b"counted"][0]), writer.increments + 100, f"increments on {node.name}")
            check_equal(found[b"remembered"][0], writer.elements, f"elements on {node.name}")
            wanted = contents(redis.address)
            found.pop(b"counted"), wanted.pop(b"counted")
            check_equal(differences(found, wanted), {}, f"what differs between {node.name} and the Redis")
    if seconds >= 2:
        raise TooLate(f"the switch took {seconds:.2f} s")
    return f"{writer.writes} writes; the switch took {seconds:.2f} s"


def scenario_changes_that_name_no_key(lab):
    """FLUSHALL, MOVE and expiry arrive; --until-caught-up ends by itself; --keys and --db choose"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        there.mset({f"key:{i}": i for i in range(2500)})
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        check_equal(here.dbsize(), 2500, "keys of the copy")
        there.flushall()
        follower.await_line("the source was flushed")
        there.set("short", 1, px=300)
        there.set("kept", 1)
        there.move("kept", 3)
        there.execute_command("HSET", "h", "f", "v")
        eventually(lambda: here.keys() == [b"h"], "all but the new hash is gone")
        follower.finish()
        check_equal(need_redis_py().Redis(*a.doors["resp"].split(":"), db=3).get("kept"), b"1", "a key that was moved")
        there.mset({"user:1": "x", "other": "y"})
        here.flushall()
        said = a.kvctl("import", "--from-redis", redis.address, "--follow", "--until-caught-up", "--keys", "user:*", "--db", "0:5")
        check_equal(said.returncode, 0, said.stderr)
        five = need_redis_py().Redis(*a.doors["resp"].split(":"), db=5)
        check_equal((here.dbsize(), five.keys()), (0, [b"user:1"]), "the chosen keys")


def scenario_changes_that_the_server_has_forgotten(lab):
    """if the backlog is too short for a lost connection, a new full copy takes its place, and deletions still arrive"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        there.mset({f"key:{i}": i for i in range(100)})
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        here.set("ours", 1)
        there.config_set("repl-backlog-size", 16384)
        with there.pipeline(transaction=True) as pipe:  # at once: the connection is lost, and much changes
            pipe.execute_command("CLIENT", "KILL", "TYPE", "replica")
            pipe.delete(*(f"key:{i}" for i in range(50)))
            pipe.set("large", b"x" * 1_000_000)
            pipe.incr("key:99")
            pipe.execute()
        follower.await_line("copying everything again")
        eventually(lambda: here.exists("key:0") == 0, "the keys that were deleted meanwhile are gone")
        there.incr("key:99")
        follower.finish()
        check_equal((here.dbsize(), here.get("key:99"), here.get("ours")), (52, b"101", b"1"), "keys here")


def scenario_the_node_of_the_last_run_is_away(lab):
    """another node does not go on while the node of the last run may have later changes; nothing counts twice"""
    need_redis_py()
    a, b = lab.cluster("a", "b")
    with source() as redis:
        there = client(redis.address)
        words = ["import", "--from-redis", redis.address, "--follow", "--until-caught-up"]
        there.incr("n")
        a.ok(*words)
        a.wait_converged()
        a.ok("partition")
        there.incr("n")
        a.ok(*words)
        eventually(lambda: not any(up for name, up in b.metrics().items() if name.startswith("starling_peer_connected")), "b misses a")
        for more in [], ["--fresh"]:
            check_contains(b.fails(1, *words, *more), "kvctl forget a", f"a run at the other node with {more}")
        check_contains(b.kvctl("import", "--from-redis", redis.address, "--keys", "x").stderr, "b cannot reach a", "a plain import")
        a.ok("heal")
        a.wait_converged()
        b.ok(*words)
        check_equal(b.ok("get", "n"), "2", "the counter")


def scenario_a_source_that_restarts(lab):
    """Ctrl-C before the new copy of a restarted server is no success, and a server that comes back empty deletes nothing"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        there = client(redis.address)
        there.mset({f"key:{i}": i for i in range(100)})
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        freeze(follower.process)
        redis.restart()
        there.config_set("repl-diskless-sync-delay", 20)
        there.set("late", 1)
        follower.process.send_signal(signal.SIGCONT)
        follower.process.send_signal(signal.SIGINT)
        check_equal(follower.process.wait(30), 1, f"exit code of the import, which said {follower.said()!r}")

        redis.restart()
        there.mset({f"key:{i}": i for i in range(100)})
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        redis.restart()
        follower.await_line("may have restarted without its data")
        check_equal((follower.process.wait(30), client(a.doors["resp"]).dbsize()), (1, 100), "exit code, and keys here")


def scenario_a_source_that_lets_nobody_in_any_more(lab):
    """a new password or a lost right: no "caught up", the cause is named, and Ctrl-C ends the command with an error"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        there.set("early", 1)
        for change, back, reason in [
            (["CONFIG", "SET", "requirepass", "pw"], ["CONFIG", "SET", "requirepass", ""], "it requires a login"),
            (["ACL", "SETUSER", "default", "-psync"], ["ACL", "SETUSER", "default", "+psync"], "the permissions +psync"),
        ]:
            follower = Follower(lab, a, redis.address)
            follower.await_line("following the changes")
            there.execute_command(*change)
            there.execute_command("CLIENT", "KILL", "TYPE", "replica")
            follower.await_line(reason)
            there.set("late", reason)
            time.sleep(2.5)  # two looks at the server
            follower.process.send_signal(signal.SIGINT)
            check_equal(follower.process.wait(60), 1, f"exit code of the import, which said {follower.said()!r}")
            said = follower.said()
            check("caught up" not in said.partition("was lost")[2], f"it is not caught up: {said}")
            check_contains(said, "changes that it may have written later are missing", "the end")
            check_contains(said, "run the same command again", "the advice")
            there.execute_command(*back)
            a.ok("import", "--from-redis", redis.address, "--follow", "--until-caught-up")
            check_equal(here.get("late"), reason.encode(), "the late change after the same command")
        follower = Follower(lab, a, redis.address, "--retry-for", "3s")
        follower.await_line("following the changes")
    check_equal(follower.process.wait(60), 1, f"exit code without the server, after {follower.said()!r}")
    check_contains(follower.said(), "Connection refused", "the reason")


def scenario_a_first_copy_that_is_interrupted(lab):
    """a connection that is lost during the first copy, and a server that starts later, end no import"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a")
    late = free_address()
    follower = Follower(lab, a, late, "--retry-for", "30s", "--until-caught-up")
    follower.await_line("trying again")
    redis = Redis("--port", late.rsplit(":", 1)[1], "--repl-diskless-sync-delay", "0")
    redis.address = late
    with redis:
        check_equal(follower.process.wait(30), 0, f"exit code of the import, which said {follower.said()!r}")
    with source() as redis:
        there = client(redis.address)
        there.config_set("repl-diskless-sync", "yes")
        there.config_set("rdb-key-save-delay", 1000)
        there.mset({f"key:{i}": "v" * 100 for i in range(10_000)})
        follower = Follower(lab, a, redis.address)
        eventually(lambda: there.info("stats")["total_net_repl_output_bytes"] > 1000, "a part of the copy is sent")
        there.config_set("rdb-key-save-delay", 0)  # for the next copy
        there.execute_command("CLIENT", "KILL", "TYPE", "replica")
        follower.await_line("beginning the copy again")
        follower.await_line("caught up")
        follower.finish()
        here = client(a.doors["resp"])
        check_equal(here.dbsize(), 10_000, "keys here")
        names = [f"key:{i}" for i in range(10_000)]
        there.mset(dict.fromkeys(names, "new"))
        there.incr("counted")  # a copy that was killed leaves no place to go on
        follower = Follower(lab, a, redis.address, "--fresh", "--rate", "1000")
        eventually(lambda: b"new" in here.mget(names[::50]), "a part of the new copy is here")
        follower.process.kill()
        follower.process.wait()
        follower = Follower(lab, a, redis.address)
        follower.await_line("copied 10001 keys")
        follower.finish()
        check_equal(here.get("counted"), b"1", "the counter")


def write_across_a_choice(r, three):
    """Commands over keys of which some match user:*, and over databases"""
    r.mset({"user:9": 9, "oth": "theirs"})
    r.rename("user:0", "away")
    r.rename("t3", "user:named")
    r.delete("user:8", "oth2")
    r.sunionstore("user:u", "t1", "user:s")
    r.sadd("user:u", "later")
    r.copy("t1", "user:c")
    r.sunionstore("away2", "user:s")
    r.bitop("OR", "user:bits", "n", "user:n")
    r.smove("user:s", "t1", "x")
    r.rpoplpush("t2", "user:l")
    r.sort("user:l", by="w_*", store="user:sorted")
    for _ in range(5):  # after a value that was read ahead
        r.execute_command("RENAME", "n", "user:count")
        r.incr("user:count", 10)
        r.execute_command("COPY", "user:count", "n", "REPLACE")
        r.incr("user:count")
    r.execute_command("COPY", "user:s", "user:from", "DB", 3)
    r.set("user:mover", 1)
    r.move("user:mover", 3)
    three.sadd("user:back", "b")
    three.move("user:back", 0)


def scenario_changes_over_keys_that_were_not_chosen(lab):
    """--follow --keys: other keys stay as they are, and values that depend on other keys are right, also after a kill"""
    need_redis_py()
    from servers import Redis

    for choice in ["--keys", "user:*"], ["--keys", "user:*", "--db", "3:0"], ["--keys", "user:*", "--db", "0:5,3:6"]:
        a = lab.node("-".join(["a", *choice[3:]]).replace(":", "").replace(",", ""))
        places = {"": {0: 0, 3: 3}, "3:0": {3: 0}, "0:5,3:6": {0: 5, 3: 6}}["".join(choice[3:])]
        host, port = a.doors["resp"].rsplit(":", 1)
        here = {db: need_redis_py().Redis(host, int(port), db=place) for db, place in places.items()}
        with Redis("--repl-diskless-sync-delay", "0") as redis:
            there = {db: need_redis_py().Redis("127.0.0.1", int(redis.address.rsplit(":", 1)[1]), db=db) for db in (0, 3)}
            r = there[0]
            r.mset({f"user:{i}": i for i in range(9)} | {"n": 5, "user:n": 2, "t3": "x", "oth2": 1, "w_1": 3, "w_2": 1})
            r.sadd("t1", "t"), r.sadd("user:s", "x", "y"), r.rpush("t2", 2, 1), r.rpush("user:l", 2)
            for one in here.values():
                one.mset({"oth": "ours", "away": "ours", "oth2": "ours"})
            follower = Follower(lab, a, redis.address, *choice)
            follower.await_line("caught up")
            write_across_a_choice(r, there[3])
            follower.process.kill()
            follower.process.wait()
            r.incr("user:count", 100)
            follower = Follower(lab, a, redis.address, *choice)
            follower.await_line("resuming where the last run stopped")
            r.incr("user:count", 1000)
            follower.finish()
            check("left out" not in follower.said(), f"nothing is left out: {follower.said()}")
            for db, one in here.items():
                check_equal(one.mget("oth", "away", "oth2"), [b"ours"] * 3, f"other keys of database {db} with {choice}")
                found = contents_of(one, "user:*")
                check_equal(differences(found, contents_of(there[db], "user:*")), {}, f"keys of database {db} with {choice}")
                check_equal(one.dbsize(), len(found) + 3, f"number of keys of database {db} with {choice}")


def scenario_keys_that_were_flushed_between_two_runs(lab):
    """after FLUSHDB here the same command copies everything again; if clients have written since, it names the missing keys"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        there.mset({f"key:{i}": i for i in range(300)})
        follow = ["import", "--from-redis", redis.address, "--follow", "--until-caught-up"]
        check_contains(a.kvctl(*follow).stderr, "all that the source had is here", "the first run")
        check_contains(a.kvctl(*follow).stderr, "all that the source had is here", "a second run")
        here.flushdb()
        said = a.kvctl(*follow).stderr
        check_contains(said, "copying everything again", "the run after FLUSHDB")
        check_equal(here.dbsize(), 300, "keys after FLUSHDB")
        here.flushdb()
        here.set("ours", 1)
        said = a.kvctl(*follow).stderr
        check_contains(said, "some keys of the source are not here", "the run after FLUSHDB and a write")
        check_contains(said, "100 × key that is not here, of 100 that were looked at; --fresh copies all keys again", "the advice")
        a.ok(*follow, "--fresh")
        check_equal(here.dbsize(), 301, "keys after --fresh")
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        here.flushdb()
        follower.finish()
        check_contains(follower.said(), "some keys of the source are not here", "the end after FLUSHDB during a run")


def scenario_keys_that_expire_between_two_runs(lab):
    """a key that has expired here, and has got a write and a later deadline at the source, comes back with its whole value"""
    need_redis_py()
    a = lab.node("a", "--max-value", "16KiB")  # too little for a mark that lists the new keys
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        there.pipeline().hset("session", "user", "ada").incr("hits", 41).rpush("log", "a").incr("shared").execute()
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        there.pipeline().expire("session", 3).expire("hits", 3).expire("log", 3).execute()
        follower.finish()
        here.incr("shared", 10)
        with there.pipeline(transaction=False) as pipe:
            pipe.hset("session", "seen", "now").incr("hits").rpush("log", "b").incr("shared")
            for key in ("session", "hits", "log", "shared"):
                pipe.expire(key, 9999)
            for i in range(1500):
                pipe.incr(f"new:{i}").expire(f"new:{i}", 9999)
            if pipe.execute()[1] != 42:
                raise TooLate("the first deadline was over before the source had extended it")
        eventually(lambda: here.keys() == [b"shared"], "the keys expire here")
        a.ok("import", "--from-redis", redis.address, "--follow", "--until-caught-up", "--strict")
        check_equal(differences(contents_of(here), contents_of(there)), {b"shared": ((b"12", True), (b"2", True))}, "differences")


def scenario_a_kill_between_a_write_to_an_expired_key_and_its_deadline(lab):
    """a run makes an expired key anew and is killed; the next run reads the key when it gets its deadline"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        there.mset({"stays": 1, "hits": 40})
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        there.expire("hits", 4)
        follower.finish()
        there.incr("hits")
        for _ in range(300):
            there.set("filler", b"x" * 100_000)
        if not there.expire("hits", 9999):
            raise TooLate("the first deadline was over before the source had extended it")
        eventually(lambda: not here.exists("hits"), "the key expires here")
        follower = Follower(lab, a, redis.address)
        eventually(lambda: here.exists("hits"), "the increment arrives", step=0.001)
        follower.process.kill()
        follower.process.wait()
        a.ok("import", "--from-redis", redis.address, "--follow", "--until-caught-up", "--strict")
        check_equal(here.get("hits"), b"41", "the counter")


def scenario_a_resumed_run_before_any_deadline(lab):
    """while no key can have expired here, a resumed run reads no key from the source, and needs no rights for that"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        there = client(redis.address)
        there.execute_command("ACL SETUSER mover on >secret +psync +replconf +info +ping")
        there.set("old", 1, ex=9999)
        follow = ["import", "--from-redis", f"redis://mover:secret@{redis.address}", "--follow", "--until-caught-up", "--strict"]
        a.ok(*follow)
        there.pipeline().incr("new").expire("new", 9999).execute()
        a.ok(*follow)
        check_equal(differences(contents(a.doors["resp"]), contents_of(there)), {}, "differences")


def scenario_conditions_that_the_source_has_checked(lab):
    """SET XX, SETNX and their relatives take effect here, too, whatever the node has"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        there.set("gone here", 1)
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        here.pipeline().delete("gone here").mset({"one": "ours", "first": "ours"}).hset("hash", "f", "ours").execute()
        there.pipeline().set("gone here", 2, xx=True).setnx("one", 1).msetnx({"first": 1, "second": 2}).hsetnx("hash", "f", 1).execute()
        follower.finish()
        check_equal(differences(contents_of(here), contents_of(there)), {}, "differences")


def scenario_changes_with_one_element_that_is_too_large(lab):
    """the other elements of the change arrive, and a string whose new value is refused does not keep its old one"""
    need_redis_py()
    a = lab.node("a", "--max-value", "1MiB")
    here = client(a.doors["resp"])
    large = b"x" * 2_000_000
    with source() as redis:
        there = client(redis.address)
        there.set("text", "old")
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        there.hset("hash", mapping={"a": 1, "b": large})
        there.lpush("list", "a", large, "c")
        there.set("text", large)
        follower.finish(7)
        check_equal((here.hgetall("hash"), here.lrange("list", 0, -1), here.get("text")), ({b"a": b"1"}, [b"c", b"a"], None), "values")
        for command in ("HSET", "LPUSH", "SET"):
            check_contains(follower.said(), f"1 × {command}, refused by the node", "the summary")


def scenario_a_restore_between_two_runs(lab):
    """a restore does not bring back an old place, from which changes would count twice"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        there = client(redis.address)
        there.set("n", 0)
        follow = ["import", "--from-redis", redis.address, "--follow", "--until-caught-up"]
        a.ok(*follow)
        a.ok("backup", lab.path / "old.backup")
        there.incrby("n", 100)
        a.ok("import", "--from-redis", redis.address)
        a.ok("restore", lab.path / "old.backup")
        a.ok(*follow)
        check_equal(a.ok("get", "n"), "100", "the counter")


def scenario_two_imports_of_one_server(lab):
    """a second one at the same time is refused; after a plain import the next --follow copies anew; nothing counts twice"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        there.set("counted", 1)
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        port = redis.address.rsplit(":", 1)[1]
        for address in redis.address, f"localhost:{port}":
            for more in ["--follow"], []:
                said = a.fails(1, "import", "--from-redis", address, *more)
                check_contains(said, f"another import follows this server now (process {follower.process.pid} on", "the reason")
        a.ok("import", "--from-redis", redis.address, "--dry-run")
        here.flushall()  # deletes the note of the first one, which renews it
        eventually(lambda: "follow now" in a.ok("scan", "--db", "254"), "the note is renewed")
        check_contains(a.fails(1, "import", "--from-redis", redis.address), "another import follows", "after FLUSHALL")
        there.incr("counted")
        follower.finish()
        a.ok("import", "--from-redis", redis.address, "--follow", "--until-caught-up", "--fresh")
        there.incr("counted", 10)
        there.save()
        for again in ["--from-redis", redis.address], [redis.directory + "/dump.rdb"]:
            check_contains(a.kvctl("import", *again).stderr, "begins with a full copy", "the plain import")
            check_equal(int(here.get("counted")), int(there.get("counted")), "the counter after the plain import")
            a.ok("import", "--from-redis", redis.address, "--follow", "--until-caught-up")
            check_equal(int(here.get("counted")), int(there.get("counted")), "the counter after --follow")


def write_at_random(choose, r, other):
    """One command over keys u:… and o:…, and over the databases r and other"""

    def key(kind):
        return f"{choose.choice('uo')}:{kind}{choose.randrange(4)}"

    n, element = choose.randrange(15), choose.randrange(50)
    there = other.connection_pool.connection_kwargs["db"]
    if n < 5:
        r.incrby(key("n"), element)
    elif n == 5:
        r.rename(key("n"), key("n"))
    elif n == 6:
        r.copy(key("n"), key("n"), replace=True)
    elif n == 7:
        r.sadd(key("s"), element), r.rpush(key("l"), element)
    elif n == 8:
        r.sunionstore(key("s"), key("s"), key("s"))
    elif n == 9:
        r.smove(key("s"), key("s"), element), r.lmove(key("l"), key("l"))
    elif n == 10:
        r.delete(key("n"), key("s"), key("l"))
    elif n == 11:
        r.mset({key("n"): 1, key("n"): 2})
    elif n == 12:
        r.move(key("n"), there)
    elif n == 13:
        r.copy(key("s"), key("s"), there, replace=True)
    else:
        pipe = r.pipeline()
        pipe.incr(key("n")).rename(key("n"), key("n")).incr(key("n")).lmove(key("l"), key("l")).execute(raise_on_error=False)


def scenario_random_changes_over_chosen_keys(lab):
    """--follow of chosen keys and databases, killed again and again under load, ends with the values of the source"""
    need_redis_py()
    seed = random.randrange(1000)
    a = lab.node("a")
    with source() as redis:

        def databases(address, places):
            host, port = address.rsplit(":", 1)
            return [need_redis_py().Redis(host, int(port), db=place) for place in places]

        there, here = databases(redis.address, (0, 3)), databases(a.doors["resp"], (5, 6))
        ended, writes = threading.Event(), []

        def write():
            choose = random.Random(seed)
            while not ended.is_set():
                writes.append(choose.randrange(2))
                with contextlib.suppress(need_redis_py().ResponseError):  # there is no such key
                    write_at_random(choose, there[writes[-1]], there[1 - writes[-1]])

        writer = threading.Thread(target=write)
        writer.start()
        choice = ["--keys", "u:*", "--db", "0:5,3:6"]
        try:
            for _ in range(4):
                follower = Follower(lab, a, redis.address, *choice)
                follower.await_line("following the changes")
                time.sleep(0.5)
                follower.process.kill()
                follower.process.wait()
        finally:
            ended.set()
            writer.join()
        follower = Follower(lab, a, redis.address, *choice)
        follower.await_line("resuming where the last run stopped")
        follower.finish()
        for one, wanted in zip(here, there):
            check_equal(differences(contents_of(one), contents_of(wanted, "u:*")), {}, f"what differs with seed {seed}")
    return f"{len(writes)} commands, seed {seed}"


def scenario_transactions_that_the_node_does_not_take_whole(lab):
    """a script with 300,000 writes arrives in pieces, and a transaction arrives without the value that is too large"""
    need_redis_py()
    a = lab.node("a", "--max-value", "1MiB")
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        follower = Follower(lab, a, redis.address)
        follower.await_line("following the changes")
        there.eval("for i = 1, 300000 do redis.call('INCR', 'key:' .. i % 1000) end", 0)
        with there.pipeline(transaction=True) as pipe:
            for i in range(50):
                pipe.set(f"large:{i}", b"x" * (2_000_000 if i == 20 else 10))
            pipe.set("end", 1).execute()
        eventually(lambda: here.exists("end"), "all changes are here")
        follower.finish(7)
        check_contains(follower.said(), "1 × SET, refused by the node: a value has 2000000 bytes", "the reason")
        check_equal((here.dbsize(), here.get("key:7")), (1050, b"300"), "keys here")


def ping_behind_the_copy(follower, redis):
    """For a relay: a PING comes in one packet with the mark that ends a diskless copy."""
    seen = b""
    for sender, data in arrivals(follower, redis):
        if sender is redis:
            seen += data
            data += b"*1\r\n$4\r\nPING\r\n" if re.search(rb"\$EOF:(\w{40}).*\1\Z", seen, re.DOTALL) else b""
        (follower if sender is redis else redis).sendall(data)


def scenario_changes_right_behind_the_copy(lab):
    """the end of a diskless copy is found also if the stream of changes begins in the same packet"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis, relay(redis.address, ping_behind_the_copy) as address:
        client(redis.address).set("k", "v")
        follower = Follower(lab, a, address)
        try:
            follower.await_line("caught up")
            check_equal(a.ok("get", "k"), "v", "the key of the copy")
        finally:
            follower.process.kill()
            follower.process.wait()
