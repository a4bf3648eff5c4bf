"""Moving a Redis in and out: dump files, a running server, and back."""

import json
import pathlib
import signal
import subprocess
import time

from harness import BIN, check, check_contains, check_equal, cut_off, eventually, free_address, freeze, need_redis_py

# With each of these settings Redis encodes the same values differently, in memory and so in dump files.
FORMS = {
    "packed": {},
    "plain": {f"{kind}-max-{form}-entries": 0 for kind, form in [("hash", "listpack"), ("zset", "listpack"), ("set", "intset")]},
    "large nodes": {"list-max-listpack-size": -5, "list-compress-depth": 1, "hash-max-listpack-entries": 10_000},
    "not compressed": {"rdbcompression": "no", "list-max-listpack-size": 2},
}
INTEGERS = [0, 12, 13, 127, 128, -1, -128, -129, 4095, 4096, -4096, -4097, 32767, 32768, -32768, -32769, 8388607, 8388608,
            -8388608, -8388609, 2**31 - 1, 2**31, -(2**31), -(2**31) - 1, 2**63 - 1, -(2**63)]  # fmt: skip
TEXTS = [b"", b"a", b"x" * 63, b"y" * 64, b"z" * 4095, b"z" * 4096, bytes(range(256)), b"ab" * 20_000, *map(str, INTEGERS)]


def source():
    from servers import Redis

    class Source(Redis):
        def __enter__(self):
            super().__enter__()
            self.client = client(self.address)
            return self

    return Source()


def client(address, db=0):
    host, port = address.rsplit(":", 1)
    return need_redis_py().Redis(host, int(port), db=db, socket_timeout=60)


def fill(r):
    """Every type, small and large, in two databases, some with a time to live."""
    pipe = r.pipeline(transaction=False)
    for i, text in enumerate(TEXTS):
        pipe.set(f"text:{i}", text)
    pipe.rpush("list", *TEXTS).rpush("long list", *range(25_000)).rpush("sizes", *[b"s" * n for n in range(16_370, 16_390)])
    pipe.sadd("integers", *INTEGERS).sadd("short integers", *range(50)).sadd("set", *TEXTS[1:]).sadd("large set", *range(25_000))
    pipe.hset("hash", mapping={f"f{i}": text for i, text in enumerate(TEXTS)})
    pipe.hset("large hash", mapping={f"field {i}": i for i in range(25_000)})
    pipe.zadd("zset", {"a": 1.5, "b": float("inf"), "c": float("-inf"), "d": -0.1, "e": 1e300, "f": 3})
    pipe.zadd("large zset", {f"member {i}": i / 7 for i in range(25_000)})
    for i in range(2500):
        pipe.xadd("stream", {"f": i, "same name": "x"} if i % 7 else {"other": TEXTS[i % len(TEXTS)]}, id=f"{i // 3 + 1}-{i % 3}")
    pipe.xdel("stream", "2-1", "100-0")
    pipe.set("short", "x", px=10_000_000).expire("hash", 20_000).expire("long list", 30_000)
    pipe.execute_command("SELECT", 7)
    pipe.set("elsewhere", "x").rpush("list", "other")
    pipe.execute_command("SELECT", 0)
    pipe.execute()


def contents(address):
    """(db, key) -> (value, approximate time to live)"""
    r, found = client(address), {}
    read = {
        b"string": r.get,
        b"list": lambda key: r.lrange(key, 0, -1),
        b"set": r.smembers,
        b"hash": r.hgetall,
        b"zset": lambda key: r.zrange(key, 0, -1, withscores=True),
        b"stream": r.xrange,
    }
    for db in (0, 7):
        r.execute_command("SELECT", db)
        for key in r.scan_iter(count=1000):
            kind = r.type(key)
            if kind in read:
                found[db, key] = (read[kind](key), round(max(r.ttl(key), 0) / 1000))
    r.close()
    return found


def scenario_dump_files(lab):
    """dump.rdb of redis-server, every type in every form it packs them: the same keys here, also when loaded twice"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    for form, settings in FORMS.items():
        with source() as redis:
            for name, value in settings.items():
                redis.client.config_set(name, value)
            fill(redis.client)
            redis.client.xgroup_create("stream", "a group")
            redis.client.save()
            dump = pathlib.Path(redis.directory) / "dump.rdb"
            here.flushall()
            here.set("list", "of another type before")
            for _ in range(2):
                done = a.kvctl("import", dump)
                check_equal(done.returncode, 0, f"import of {form}: {done.stderr}")
                check("left out" not in done.stderr, f"nothing is left out: {done.stderr}")
            check_equal(contents(a.doors["resp"]), contents(redis.address), f"keys of a dump ({form})")
            check_equal(here.xinfo_groups("stream")[0]["name"], b"a group", "a consumer group")
            damaged = lab.path / "damaged.rdb"
            whole = dump.read_bytes()
            damaged.write_bytes(whole[:5000] + bytes([whole[5000] ^ 1]) + whole[5001:])
            here.flushall()
            a.fails(1, "import", damaged)
            check_equal(here.dbsize(), 0, "keys of a damaged file")
    return f"{len(FORMS)} forms"


def scenario_a_running_redis_and_back(lab):
    """import --from-redis and export --to-redis: the same keys on all three, also when run twice"""
    need_redis_py()
    a, b = lab.cluster("a", "b")
    with source() as redis, source() as target:
        fill(redis.client)
        for _ in range(2):
            said = json.loads(a.ok("import", "--from-redis", redis.address, "-o", "json"))
            check_equal(said["left_out"], {}, "what is left out")
        wanted = contents(redis.address)
        check_equal(said["keys"], len(wanted), "keys")
        check_equal(contents(a.doors["resp"]), wanted, "keys here")
        a.wait_converged()
        check_equal(contents(b.doors["resp"]), wanted, "keys on the other node")
        a.ok("flag", "a flag", "on")
        target.client.set("list", "of another type before")
        for _ in range(2):
            said = json.loads(b.ok("export", "--to-redis", target.address, "-o", "json"))
            check_equal(contents(target.address), wanted, "keys in the other Redis")
    a.fails(1, "import", "--from-redis", redis.address)
    a.fails(2, "import")
    return f"{len(wanted)} keys"


def scenario_hyperloglogs_move_both_ways(lab):
    """HyperLogLogs of Redis go on counting here, and back in Redis"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        redis.client.pfadd("small", "x", "y")
        redis.client.pfadd("large", *range(20_000))
        a.ok("import", "--from-redis", redis.address)
        counts = lambda r: [r.pfcount("small"), r.pfcount("large"), r.pfcount("small", "large")]
        check_equal(counts(here), counts(redis.client), "counts after the import")
        here.pfadd("small", "y", "z")
        here.pfadd("large", *range(10_000, 30_000))
        a.ok("export", "--to-redis", redis.address)
        check_equal(counts(redis.client), counts(here), "counts after the export")
        check_equal(here.pfcount("small"), 3, "of the small one")


def scenario_an_import_that_was_interrupted(lab):
    """import --from-redis, killed on its way, goes on where it stood, and ends with the same keys"""
    need_redis_py()
    a = lab.node("a")
    journal = lab.path / "journal"
    command = [BIN / "kvctl", "-n", a.doors["client"], "import", "--journal", journal, "--from-redis"]
    with source() as redis:
        pipe = redis.client.pipeline(transaction=False)
        for i in range(300_000):
            pipe.set(f"key:{i}", i)
        pipe.execute()
        with subprocess.Popen([*command, redis.address, "--rate", "20000"], stderr=subprocess.DEVNULL) as process:
            eventually(lambda: journal.exists() and journal.read_text().count("\n") > 6, "some pages are loaded", step=0.001)
            process.kill()
        here = client(a.doors["resp"])
        before = here.dbsize()
        check(0 < before < 300_000, f"{before} keys when it was killed")
        commands = redis.client.info("commandstats")["cmdstat_get"]["calls"]
        done = subprocess.run([*command, redis.address], capture_output=True, text=True, timeout=300)
        check_equal(done.returncode, 0, f"the second run: {done.stderr}")
        again = redis.client.info("commandstats")["cmdstat_get"]["calls"] - commands
        check(again < 300_000, f"the second run reads {again} values")
        check_equal(here.dbsize(), 300_000, "keys")
        check(not journal.exists(), "nothing is left to go on with")
    return f"{before} keys before, {again} read again"


def scenario_a_redis_that_refuses_the_import(lab):
    """a wrong password and a missing certificate are named, without the advice to run the same command again"""
    from certificates import Authority
    from servers import Redis

    a = lab.node("a")
    authority, secure = Authority(lab), free_address()
    files = authority.sign("redis")
    flags = [part for name, file in (("cert", "tls.crt"), ("key", "tls.key"), ("ca-cert", "ca.crt"))
             for part in (f"--tls-{name}-file", str(files / file))]  # fmt: skip
    with Redis("--tls-port", secure.rsplit(":", 1)[1], "--tls-auth-clients", "yes", *flags) as redis:
        for more in [], ["--retry-for", "30s"]:
            said = a.fails(1, "import", "--from-redis", f"redis://nobody:no@{redis.address}", *more)
            check_contains(said, "it refuses the login: WRONGPASS", "a wrong password")
            check("run the same command again" not in said, f"the advice: {said}")
        said = a.fails(1, "import", "--from-redis", f"rediss://{secure}", "--redis-ca", files / "ca.crt")
        check_contains(said, "--redis-cert", "a server that wants a certificate")
        pair = ["--redis-ca", files / "ca.crt", "--redis-cert", files / "tls.crt", "--redis-key", files / "tls.key"]
        a.ok("import", "--from-redis", f"rediss://{secure}", *pair)


def scenario_a_connection_that_is_lost_during_an_import(lab):
    """the summary counts each key once"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        pipe = redis.client.pipeline(transaction=False)
        for i in range(20_000):
            pipe.set(f"key:{i}", i)
        pipe.execute()
        command = [BIN / "kvctl", "-n", a.doors["client"], "import", "--rate", "4000", "--from-redis", redis.address]
        with subprocess.Popen(command, stderr=subprocess.PIPE, text=True) as process:
            here = client(a.doors["resp"])
            for wanted in 2000, 6000:
                eventually(lambda: here.dbsize() > wanted, "a part is loaded", step=0.001)
                redis.client.execute_command("CLIENT", "KILL", "TYPE", "normal", "SKIPME", "yes")
            said = process.stderr.read()
        check_contains(said, "trying again", "the connection was lost")
        check_contains(said, "imported 20000 keys; the source has 20000, too", "the summary")


def scenario_an_export_to_a_redis_with_fewer_databases(lab):
    """keys of databases that the Redis does not have are counted and named, and touch no other key"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        redis.client.set("counted", 1)
        a.ok("import", "--from-redis", redis.address, "--follow", "--until-caught-up")  # leaves its place in database 254
        here = client(a.doors["resp"])
        here.set("key", "zero")
        client(a.doors["resp"], db=9).set("key", "nine")
        a.ok("set", "key", "twenty", "--db", "20")
        a.ok("set", "other", "twenty", "--db", "20")
        for _ in range(2):
            said = a.kvctl("export", "--to-redis", redis.address)
            check_equal(said.returncode, 0, said.stderr)
            check_contains(said.stderr, "exported 3 keys", "the summary")
            check_contains(said.stderr, 'left out: 2 × in database 20, which that Redis does not have: "key", "other"', "the reason")
            check_equal(said.stderr.count("left out"), 1, f"kinds of data in {said.stderr!r}")
            check_equal(sorted(redis.client.keys()), [b"counted", b"key"], "keys of database 0")
            check_equal(redis.client.get("key"), b"zero", "the value of database 0")
            check_equal(client(redis.address, db=9).get("key"), b"nine", "the value of database 9")


def scenario_guards_of_an_export(lab):
    """an export refuses a node of its own cluster, and warns at a Redis with keys and at a partitioned node"""
    need_redis_py()
    a, b = lab.cluster("a", "b")
    a.ok("set", "kept", "1")
    with source() as redis:
        client(redis.address, db=3).set("deleted since", 1)
        check_contains(a.kvctl("export", "--to-redis", redis.address).stderr, "has 1 keys", "a Redis with keys")
        for node in a, b:
            check_contains(a.fails(1, "export", "--to-redis", node.doors["resp"]), "of this cluster itself", node.name)
        with cut_off(a):
            for target in [lab.path / "a.ndjson"], ["--to-redis", redis.address]:
                eventually(lambda: "warning: a cannot reach b" in a.kvctl("export", *target).stderr, f"the warning for {target}")


def scenario_groups_follow_renumbered_entries(lab):
    """export --to-redis gives entries that share an ID new ones, and each job stays pending, acknowledged or undelivered"""
    need_redis_py()
    a, b = lab.cluster("a", "b")
    here = client(a.doors["resp"])
    here.xadd("jobs", {"job": "done"}, id="1-0")
    a.wait_converged()
    with cut_off(a):
        for node in a, b:
            client(node.doors["resp"]).xadd("jobs", {"job": node.name}, id="6-0")
    a.wait_converged()
    here.xadd("jobs", {"job": "done"}, id="6-1")
    here.xgroup_create("jobs", "workers", "0")
    here.xreadgroup("workers", "one", {"jobs": ">"})
    here.xack("jobs", "workers", "1-0", "6-1")
    here.xadd("jobs", {"job": "new"}, id="6-2")
    with source() as redis:
        said = a.kvctl("export", "--to-redis", redis.address)
        check_equal((said.returncode, said.stderr.count("left out")), (0, 0), said.stderr)
        for start, jobs in ("0", [b"a", b"b"]), (">", [b"new"]):
            [[_, entries]] = redis.client.xreadgroup("workers", "one", {"jobs": start})
            check_equal(sorted(fields[b"job"] for _, fields in entries), jobs, f"the jobs from {start}")


def scenario_group_delivers_a_late_entry(lab):
    """export --to-redis leaves a job undelivered that has arrived behind the position of its group"""
    need_redis_py()
    a, b = lab.cluster("a", "b")
    here = client(a.doors["resp"])
    here.xgroup_create("jobs", "workers", "0", mkstream=True)
    a.wait_converged()
    with cut_off(a):
        client(b.doors["resp"]).xadd("jobs", {"job": "late"}, id="1-0")
        here.xadd("jobs", {"job": "done"}, id="2-0")
        here.xreadgroup("workers", "one", {"jobs": ">"}, noack=True)
    a.wait_converged()
    with source() as redis:
        a.ok("export", "--to-redis", redis.address)
        [[_, entries]] = redis.client.xreadgroup("workers", "one", {"jobs": ">"}, count=1)
        check_equal(entries, [(b"1-0", {b"job": b"late"})], "the next job")


def scenario_consumer_groups_go_back(lab):
    """export --to-redis copies the groups of a stream, their places and their pending entries"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        for i in range(3000):
            here.xadd("stream", {"n": i}, id=f"1-{i + 1}")
        here.xgroup_create("stream", "workers", "0")
        here.xgroup_create("stream", "idle", "1-7")
        here.xreadgroup("workers", "one", {"stream": ">"}, count=1500)
        here.xack("stream", "workers", *[f"1-{i + 1}" for i in range(100)])
        here.xadd("next", {"n": 1})
        said = a.kvctl("export", "--to-redis", redis.address)
        check_equal((said.returncode, said.stderr.count("left out")), (0, 0), said.stderr)

        def groups(r):
            return sorted((group["name"], group["pending"], group["last-delivered-id"]) for group in r.xinfo_groups("stream"))

        check_equal(groups(redis.client), groups(here), "groups")
        check_equal(redis.client.xpending("stream", "workers")["pending"], 1400, "pending entries")
        check_equal(redis.client.xlen("stream"), 3000, "entries")
        check_equal(redis.client.xreadgroup("workers", "two", {"stream": ">"}, count=1)[0][1][0][0], b"1-1501", "the next entry")


def scenario_a_stream_expires_on_its_way_back(lab):
    """export --to-redis: the groups of a stream that has expired meanwhile do not create it again"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        for name, ttl_ms in [("short", 2000), ("long", 600_000)]:
            here.xadd(name, {"n": 1})
            here.xgroup_create(name, "workers", "0")
            here.pexpire(name, ttl_ms)
        redis.client.execute_command("CLIENT", "PAUSE", 2500, "WRITE")
        said = a.kvctl("export", "--to-redis", redis.address)
        check_equal((said.returncode, said.stderr.count("left out")), (0, 0), said.stderr)
        eventually(lambda: redis.client.keys() == [b"long"], "only the stream with the late deadline is left")
        check(redis.client.pttl("long") > 0, "the stream has its deadline")


def scenario_groups_that_the_user_may_not_see(lab):
    """export --to-redis names the streams whose groups the node does not show to this user"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    here.xadd("jobs", {"n": 1})
    here.xgroup_create("jobs", "workers", "0")
    here.execute_command("ACL", "SETUSER", "mover", "on", ">secret", "~*", "+@all", "-xinfo")
    password = lab.path / "password"
    password.write_text("secret\n")
    with source() as redis:
        said = a.kvctl("--user", "mover", "--password-file", password, "export", "--to-redis", redis.address)
        check_contains(said.stderr, "consumer groups or last ID of a stream: NOPERM", "the summary")
        check_equal(redis.client.xlen("jobs"), 1, "entries")


def scenario_chosen_keys_of_an_append_only_file(lab):
    """import appendonlydir --keys: other keys stay, and a key whose value depends on them is left out and named"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a")
    here = client(a.doors["resp"])
    with Redis("--appendonly", "yes", "--appendfsync", "no") as redis:
        there, three = client(redis.address), client(redis.address, db=3)
        there.mset({"user:1": 1, "user:2": 2, "other": "theirs"})
        there.rename("user:1", "away")
        there.delete("user:2", "gone")
        there.sadd("t", "a"), there.sadd("user:s", "b")
        there.sunionstore("user:u", "t", "user:s")
        there.sadd("user:u", "c")
        there.sunionstore("user:v", "t", "user:s")
        there.set("user:v", "new")
        there.sunionstore("user:w", "t"), there.rename("user:w", "user:x"), there.sadd("user:w", "known again")
        three.set("user:m", 1)
        three.move("user:m", 0)
        there.copy("user:s", "user:c", 3)
        here.mset({"other": "ours", "away": "ours", "gone": "ours", "user:u": "older"})
        folder = pathlib.Path(redis.directory) / "appendonlydir"
        said = a.kvctl("import", folder, "--keys", "user:*")
        check_equal(said.returncode, 7, said.stderr)
        check_contains(said.stderr, '2 × key whose value depends on keys that are left out: "user:u", "user:x"', "the reason")
        check_equal(sorted(here.keys()), [b"away", b"gone", b"other", b"user:m", b"user:s", b"user:v", b"user:w"], "keys")
        check_equal(here.mget("other", "away", "gone", "user:v"), [b"ours", b"ours", b"ours", b"new"], "values")
        check_equal(client(a.doors["resp"], db=3).smembers("user:c"), {b"b"}, "a copy in another database")
        said = a.kvctl("import", folder, "--db", "3:7")
        check_contains(said.stderr, '1 × key whose value depends on keys that are left out: "user:c"', "a copy from another database")


def scenario_changes_that_are_left_out_fail_the_import(lab):
    """an append-only file with a change that the node cannot take ends with exit code 7"""
    a = lab.node("a")
    path = lab.path / "changes.aof"
    for lines in (["SELECT 20", "SET k 1"], ["BF.ADD k x"], ["GEOADD g 1 1 m", "GEOSEARCHSTORE k g BYPOLYGON 3 0 0 0 3 3 0"]):
        commands = [line.encode().split() for line in ["SELECT 0", "SET a 1", *lines]]
        path.write_bytes(b"".join(b"*%d\r\n" % len(c) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in c) for c in commands))
        done = a.kvctl("import", path)
        check_equal(done.returncode, 7, done.stderr)
        check_contains(done.stderr, '"k"', "the key that is left out")


def scenario_deadlines_stay_while_the_import_waits(lab):
    """keys expire at the same moment after a transfer in which the node, the Redis or kvctl has stood still"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        pipe = redis.client.pipeline(transaction=False)
        for i in range(60_000):
            pipe.set(f"key:{i}", i, px=1_000_000)
        pipe.execute()
        names = [f"key:{i}" for i in range(0, 60_000, 50)]

        def deadlines(r):
            return [r.execute_command("PEXPIRETIME", name) for name in names]

        wanted = deadlines(redis.client)
        for target, command in [
            (here, ["import", "--from-redis", redis.address]),
            (redis.client, ["export", "--to-redis", redis.address]),
        ]:
            target.flushall()
            running = subprocess.Popen([BIN / "kvctl", "-n", a.doors["client"], *command], stderr=subprocess.DEVNULL)
            eventually(target.dbsize, "the transfer has begun", step=0.001)
            for process in (a.process, running, redis.process) * 2:
                freeze(process)
                time.sleep(0.7)
                process.send_signal(signal.SIGCONT)
                time.sleep(0.005)
            check_equal(running.wait(60), 0, f"exit code of {command[0]}")
            late = max(abs(found - at) for found, at in zip(deadlines(target), wanted))
            check(late < 300, f"a deadline has moved by {late} ms in the {command[0]}")
