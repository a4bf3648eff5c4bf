"""The switch from a Redis that is in use: the manual's procedure, queues, Pub/Sub, FAILOVER and SHUTDOWN."""

import os
import re
import signal
import subprocess

from follow_scenarios import Follower, source
from harness import BIN, HANG_TIMEOUT, ROOT, check, check_contains, check_equal, eventually
from redis_contents import Door
from relay import arrivals, relay
from servers import Redis, current_server

MANUAL = (ROOT / "docs/operate/migrate.md").read_text()
NO_DELAY = ("--repl-diskless-sync-delay", "0")


def block_of(heading):
    """The lines of the first code block under a heading of the manual."""
    return re.search(rf"## {heading}\n.*?```\w*\n(.*?)```", MANUAL, re.DOTALL)[1].splitlines()


def start(lab, node, command, redis=None):
    """Runs a line of the manual in a shell. Only the address of the example is replaced."""
    command = command.removeprefix("$ ").replace("redis.example:6379", redis.address if redis else "")
    environment = {**os.environ, "PATH": f"{BIN}:{os.environ['PATH']}", "KVCTL_NODE": node.doors["client"]}
    return subprocess.Popen(f"exec {command}", shell=True, cwd=lab.path, env=environment, stderr=subprocess.PIPE, text=True)


def check_output(process, lines):
    """The process prints the lines of the manual, with other numbers."""
    for line in lines:
        check_equal(re.sub(r"\d+", "N", process.stderr.readline().strip()), re.sub(r"\d+", "N", line), "the output")


def subscriber(node, command):
    connection = Door(node.doors["resp"])
    connection.ok(command)
    return connection


def scenario_the_switch_of_the_manual(lab):
    """the manual's dry run and switch print what it shows; readers, subscribers and counters move first"""
    a = lab.node("a")
    here = Door(a.doors["resp"])
    with Redis(*NO_DELAY, "--maxmemory-policy", "allkeys-lru", "--notify-keyspace-events", "Ex") as redis:
        there = Door(redis.address)
        there.ok("ACL SETUSER app on >secret ~* +@all -@admin", "SET visits 1")
        command, *output = block_of("Check the source")
        dry_run = start(lab, a, command, redis)
        check_output(dry_run, output)
        check_equal((dry_run.wait(HANG_TIMEOUT), here.ok("DBSIZE")), (0, 0), "exit code and keys of the dry run")
        said = a.kvctl("import", "--from-redis", f"redis://app:secret@{redis.address}", "--dry-run").stderr
        check("users of the source: unknown (ACL: NOPERM" in said and "allkeys-lru" in said, said)

        command, *output = block_of("Switch without downtime")
        follower, interrupt = start(lab, a, command, redis), output.index("^C")
        check_output(follower, output[:interrupt])
        news = subscriber(a, "SUBSCRIBE news")
        here.ok("INCR visits")
        there.ok("INCR visits", "PUBLISH news counted")
        check_equal((news.read()[-1], here.ok("GET visits")), (b"counted", b"3"), "a message, and the write before it")
        there.ok("SET last 1")
        follower.send_signal(signal.SIGINT)
        check_output(follower, output[interrupt + 1:])
        check_equal((follower.wait(HANG_TIMEOUT), here.ok("INCR last")), (0, 2), "exit code, and the first write here")


def scenario_the_files_of_the_manual(lab):
    """the manual's commands import a table and JSON"""
    a = lab.node("a")
    (lab.path / "people.csv").write_text("id,name\n7,Ada\n")
    (lab.path / "orders.json").write_text('[{"nr": 1, "item": "tea"}]')
    (lab.path / "settings.json").write_text('{"theme": "dark"}')
    for command in block_of("Tables and JSON"):
        check_equal(start(lab, a, command).wait(HANG_TIMEOUT), 0, command)
    values = Door(a.doors["resp"]).run("HGET 7 name", "GET user:7", "HGET order:1 item", "GET theme")
    check_equal(values, [b"Ada", b"Ada", b"tea", b"dark"], "the values")


def scenario_messages(lab):
    """messages arrive once and in order, also after a kill of kvctl or a restart of the node; the others are named"""
    a = lab.node("a")
    with source() as redis:
        there, news = Door(redis.address), subscriber(a, "PSUBSCRIBE *")
        follower = Follower(lab, a, redis.address, "--keys", "news*")
        follower.await_line("following the changes")
        there.ok("PUBLISH __sentinel__:hello 0", "PUBLISH other 0", "PUBLISH news 1", "MULTI", "PUBLISH news 2", "EXEC")
        check_equal([news.read()[-1], news.read()[-1]], [b"1", b"2"], "the messages")
        follower.await_line('exclude, such as "other"')
        follower.process.kill()
        follower.process.wait()
        there.ok("PUBLISH news 3")
        follower = Follower(lab, a, redis.address, "--keys", "news*")
        check_equal(news.read()[-1], b"3", "the first message of the resumed run")
        a.stop()
        a.start()
        news = subscriber(a, "SSUBSCRIBE news")
        there.ok("SPUBLISH news 4")
        check_equal(news.read()[-1], b"4", "a message after the restart")
        Door(a.doors["resp"]).ok("ACL SETUSER default -publish")
        there.ok("PUBLISH news 5")
        follower.await_line("leaving out: PUBLISH, refused by the node: NOPERM")
        follower.finish()


def scenario_a_queue_in_use(lab):
    """a list that loses a job before each LRANGE arrives without a gap, or the import fails"""
    a = lab.node("a")
    with Redis() as redis:
        here, there = Door(a.doors["resp"]), Door(redis.address)

        def work(client, server):
            for sender, data in arrivals(client, server):
                if sender is client and b"LRANGE" in data:
                    there.ok("LPOP jobs")
                (server if sender is client else client).sendall(data)

        with relay(redis.address, work) as busy:
            for length in 2_500, 21_000:
                there.ok("DEL jobs", ["RPUSH", "jobs", *range(length)], "EXPIRE jobs 9000")
                check_contains(a.kvctl("import", "--from-redis", busy).stderr, "the source is in use", "the warning")
                check(here.ok("LRANGE jobs 0 -1") == there.ok("LRANGE jobs 0 -1") and here.ok("TTL jobs") > 0, f"{length} jobs")
            there.ok("ACL SETUSER default -dump")
            check_contains(a.fails(1, "import", "--from-redis", busy), "import with --follow", "a source without DUMP")
        a.ok("import", "--from-redis", redis.address)
        check(here.ok("LRANGE jobs 0 -1") == there.ok("LRANGE jobs 0 -1"), "a list at rest needs no DUMP")


def fail_over(lab, program):
    a = lab.node("a")
    with Redis(*NO_DELAY, program=program) as old, Redis(program=program) as new:
        master, replica = Door(old.address), Door(new.address)
        follower = Follower(lab, a, old.address)
        follower.await_line("following the changes")
        master.ok("INCR n")
        eventually(lambda: master.ok("WAIT 1 1000") == 1, "WAIT counts the import")
        master.ok("FAILOVER")
        follower.await_line("run FAILOVER ABORT")
        check_contains(master.ok("INFO replication").decode(), "waiting-for-sync", "a master without another replica")
        master.ok("FAILOVER ABORT")
        replica.ok(["REPLICAOF", *old.address.split(":")])
        eventually(lambda: master.ok("WAIT 2 1000") == 2, "the replica is in sync")
        master.ok("FAILOVER")
        eventually(lambda: b"role:master" in replica.ok("INFO replication"), "the replica is promoted")
        replica.ok("INCR n")
        eventually(lambda: a.ok("get", "n") == "2", "a write of the new master arrives")
        follower.finish()


def scenario_failover_of_redis(lab):
    """FAILOVER never promotes the import, which goes on behind the new master"""
    fail_over(lab, "redis-server")


def scenario_failover_of_valkey(lab):
    """nor does that of Valkey"""
    fail_over(lab, current_server("valkey-server-9.1"))


def scenario_shutdown(lab):
    """a source that shuts down does not wait for its timeout"""
    a = lab.node("a")
    with Redis(*NO_DELAY, "--shutdown-timeout", "9000") as redis:
        follower = Follower(lab, a, redis.address, "--retry-for", "1s")
        follower.await_line("following the changes")
        Door(redis.address).ok("SET last 1")
        redis.process.terminate()
        redis.process.wait(HANG_TIMEOUT)
        check_equal((follower.process.wait(HANG_TIMEOUT), a.ok("get", "last")), (1, "1"), "exit code and last write")
