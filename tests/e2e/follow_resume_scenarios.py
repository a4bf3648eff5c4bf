"""import --follow ends at a bad moment, or another import comes between two runs. Each change must count once."""

import shutil
import signal
import threading

from follow_scenarios import Follower, client, source
from harness import check_contains, check_equal, count_up, eventually, freeze, need_redis_py
from redis_contents import Door
from relay import arrivals, relay

EXEC = b"*1\r\n$4\r\nEXEC\r\n"


def follow(node, address):
    node.ok("import", "--from-redis", address, "--follow", "--until-caught-up")


def cut_a_transaction(has_goal):
    """For a relay: a resumed stream waits for its first EXEC, and then arrives without it."""

    def pass_on(follower, redis):
        asked, held = b"", None
        for sender, data in arrivals(follower, redis):
            if sender is follower:
                asked += data
                redis.sendall(data)
            elif held is None and b"+CONTINUE" in data and not has_goal.is_set():
                line, end, held = data.partition(b"\r\n")
                follower.sendall(line + end)
            elif held is None:
                follower.sendall(data)
                if b"SCAN" in asked and b"master_repl_offset" in data:
                    has_goal.set()
            elif EXEC not in held and EXEC in (held := held + data):
                follower.sendall(held.partition(EXEC)[0])

    return pass_on


def scenario_a_run_that_ends_within_a_transaction(lab):
    """the next run gets the whole transaction"""
    need_redis_py()
    a = lab.node("a")
    has_goal = threading.Event()
    with source() as redis, relay(redis.address, cut_a_transaction(has_goal)) as address:
        there = client(redis.address)
        there.set("n", 0)
        follow(a, address)
        there.incr("n")
        has_goal.clear()
        follower = Follower(lab, a, address, "--until-caught-up")
        eventually(has_goal.is_set, "the import knows where it will end")
        there.pipeline(transaction=True).incr("n").incr("n").execute()
        check_equal(follower.process.wait(30), 0, f"exit code of the import, which said {follower.said()!r}")
        follow(a, address)
        check_equal(a.ok("get", "n"), "3", "the counter")


def scenario_a_new_copy_after_half_of_a_transaction(lab):
    """the half is dropped, because the copy has all of the transaction"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        there = client(redis.address)
        there.set("n", 0)
        there.config_set("repl-backlog-size", 16384)
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        freeze(follower.process)
        there.eval("for i = 1, 3000 do redis.call('INCR', 'n') redis.call('SET', 'pad', string.rep('x', 10000)) end", 0)
        there.ping()  # the first part has left by now
        there.execute_command("CLIENT", "KILL", "TYPE", "replica")
        for _ in range(300):  # Redis trims its backlog in small steps
            there.set("pad", b"x" * 9000)
        follower.process.send_signal(signal.SIGCONT)
        eventually(lambda: follower.said().count("following the changes") == 2, "the second copy has ended")
        there.pipeline(transaction=True).incr("n").incr("n").execute()
        follower.finish()
        check_equal(a.ok("get", "n"), "3002", "the counter")


def scenario_a_kill_within_a_transaction_that_is_too_large(lab):
    """the node takes it in parts; the next run brings the missing ones"""
    need_redis_py()
    from servers import Redis

    a = lab.node("a")
    here = client(a.doors["resp"])
    with Redis("--repl-diskless-sync-delay", "0", "--repl-backlog-size", "200mb") as redis:
        there = client(redis.address)
        there.set("stays", 1)
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        there.eval("for i = 1, 200 do redis.call('SET', 'k' .. i, string.rep('v', 500000)) end", 0)
        eventually(lambda: here.exists("k1"), "the first part arrives", step=0.001)
        follower.process.kill()
        follower.process.wait()
        follow(a, redis.address)
        check_equal(here.dbsize(), 201, "keys")


def scenario_a_kill_during_a_flush(lab):
    """the next run deletes the rest"""
    need_redis_py()
    a = lab.node("a")
    here = client(a.doors["resp"])
    with source() as redis:
        there = client(redis.address)
        there.eval("for i = 1, 50000 do redis.call('SET', 'k' .. i, i) end", 0)
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        there.pipeline(transaction=False).set("k1", 0).flushall().set("after", 1).execute()
        eventually(lambda: here.dbsize() < 50_000, "the first keys are deleted", step=0.001)
        follower.process.kill()
        follower.process.wait()
        follow(a, redis.address)
        check_equal(here.dbsize(), 1, "keys")


def scenario_the_old_master_after_its_promoted_replica(lab):
    """the copy of the replica ends the place at the old master, whose id the replica still accepts"""
    need_redis_py()
    a = lab.node("a")
    for more in ["--follow", "--until-caught-up"], []:
        with source() as first, source() as second:
            old, new = client(first.address), client(second.address)
            new.replicaof(*first.address.rsplit(":", 1))
            eventually(lambda: new.info("replication")["master_link_status"] == "up", "the replica has its copy")
            old.set("n", 0)
            follow(a, first.address)
            old.incrby("n", 5)
            old.execute_command("FAILOVER")
            eventually(lambda: old.info("replication").get("master_link_status") == "up", "the roles have changed")
            a.ok("import", "--from-redis", second.address, *more)
            follow(a, first.address)
            check_equal(a.ok("get", "n"), "5", f"the counter after an import with {more}")


def scenario_a_dump_from_before_the_first_run(lab):
    """the dump does not name the stream, but the next run begins with a copy all the same"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        there = client(redis.address)
        there.set("n", 1)
        there.save()
        dump = shutil.copy(redis.directory + "/dump.rdb", lab.path)
        there.set("n", 100)
        follow(a, redis.address)
        check_contains(a.kvctl("import", dump).stderr, "begins with a full copy", "the import of the dump")
        there.incr("n")
        follow(a, redis.address)
        check_equal(a.ok("get", "n"), "101", "the counter")


def scenario_a_new_copy_while_changes_wait(lab):
    """no change of the old stream is applied behind the copy"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        there = client(redis.address)
        there.set("n", 0)
        there.config_set("repl-backlog-size", 16384)
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        for copies in range(2, 6):  # the import is behind in most rounds
            loss = ["MULTI", "CLIENT KILL TYPE replica", ["SET", "pad", "x" * 3_000_000], "DEL pad", "EXEC"]
            Door(redis.address).ok(*["INCR n", "RPUSH list x"] * 50_000, *loss, *["SET pad 1"] * 50)
            eventually(lambda n=copies: follower.said().count("following the changes") >= n, "the next copy has ended")
            there.incr("end")
            eventually(lambda: a.kvctl("get", "end").stdout.strip() == there.get("end").decode(), "the import has caught up")
            check_equal(a.ok("get", "n"), there.get("n").decode(), "the counter")
        follower.finish()


def scenario_a_kill_behind_a_flush(lab):
    """the next run does not repeat the flush"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        there = client(redis.address)
        there.set("old", 1)
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        check_equal(there.pipeline(transaction=False).flushdb().wait(1, 10_000).execute()[-1], 1, "replicas with the flush")
        a.ok("set", "mine", "1")
        follower.process.kill()
        follower.process.wait()
        follow(a, redis.address)
        check_equal(a.ok("get", "mine"), "1", "the key of the node")


def scenario_a_run_that_has_stood_still(lab):
    """it ends with an error if another run has gone on meanwhile"""
    need_redis_py()
    a = lab.node("a")
    with source() as redis:
        there = client(redis.address)
        there.set("n", 0)
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        freeze(follower.process)
        there.incrby("n", 5)
        for key in a.ok("scan", "--db", "254").splitlines():
            if key.startswith("follow now"):
                a.ok("del", key, "--db", "254")  # the lease would run out after 20 s
        follow(a, redis.address)
        follower.process.send_signal(signal.SIGCONT)
        check_equal(follower.process.wait(30), 1, f"exit code of the first run, which said {follower.said()!r}")
        check_contains(follower.said(), "another run has imported", "the first run")
        check_equal(a.ok("get", "n"), "5", "the counter")


class LateRequest:
    """For a relay to a node: it keeps the first request with `text` until `release`, although its sender is gone by then."""

    def __init__(self, text):
        self.text = text
        self.is_kept, self.may_pass, self.is_answered = (threading.Event() for _ in range(3))

    def pass_on(self, sender, node):
        for end, data in arrivals(sender, node):
            if end is sender and self.text in data and not self.is_kept.is_set():
                self.is_kept.set()
                self.may_pass.wait(60)
                node.sendall(data)
                node.recv(1)
                self.is_answered.set()
                return
            (node if end is sender else sender).sendall(data)

    def release(self):
        self.may_pass.set()
        eventually(self.is_answered.is_set, "the node answers the late request")


def scenario_a_request_of_a_killed_run_that_arrives_late(lab):
    """it takes no effect behind the next run, or behind an import without --follow"""
    need_redis_py()
    a = lab.node("a")
    for more in ["--follow", "--until-caught-up"], []:
        late = LateRequest(b"the counter")
        with source() as redis, relay(a.doors["client"], late.pass_on) as address:
            there = client(redis.address)
            there.set("other", 0)
            a.kvctl("del", "the counter")
            follower = Follower(lab, a, redis.address, door=address)
            follower.await_line("caught up")
            there.incrby("the counter", 5)
            eventually(late.is_kept.is_set, "the import sends the increment")
            follower.process.kill()
            follower.process.wait()
            a.ok("import", "--from-redis", redis.address, *more)
            late.release()
            check_equal(a.ok("get", "the counter"), "5", f"the counter after an import with {more}")


def scenario_a_kill_before_the_summary(lab):
    """the next run says once that data was left out"""
    need_redis_py()
    a = lab.node("a", "--max-value", "64K")
    with source() as redis:
        client(redis.address).mset({"small": 1, "large": b"x" * 100_000})
        follower = Follower(lab, a, redis.address)
        follower.await_line("caught up")
        follower.process.kill()
        follower.process.wait()
        said = [a.kvctl("import", "--from-redis", redis.address, "--follow", "--until-caught-up").stderr for _ in range(2)]
        check_equal(["an earlier run has left out" in text for text in said], [True, False], f"the next runs, which said {said}")


def scenario_another_node_that_is_behind(lab):
    """it goes on only when it has the writes of the node of the last run"""
    need_redis_py()
    a, b = lab.cluster("a", "b")
    with source() as redis:
        there = client(redis.address)
        there.set("n", 0)
        follow(a, redis.address)
        a.wait_converged()
        a.ok("partition")
        for _ in range(40):
            there.eval("for i = 1, 1000 do redis.call('INCR', 'n') redis.call('SET', 'k' .. i, string.rep('v', 1000)) end", 0)
        follow(a, redis.address)
        eventually(lambda: count_up(b) == 0, "b misses a")
        a.ok("heal")
        words = ["import", "--from-redis", redis.address, "--follow", "--until-caught-up"]
        eventually(lambda: b.kvctl(*words).returncode == 0, "a run at b", step=0.001)
        a.wait_converged()
        check_equal(a.ok("get", "n"), "40000", "the counter")


def scenario_another_node_without_the_status(lab):
    """a user who may not see the status does not resume while the node of the last run is unreachable"""
    need_redis_py()
    a, b = lab.cluster("a", "b")
    a.ok("redis", "ACL", "SETUSER", "mover", "on", ">secret", "~*", "&*", "+@all", "-crdt.status")
    with source() as redis:
        there = client(redis.address)
        words = ["--user", "mover", "import", "--from-redis", redis.address, "--follow", "--until-caught-up"]
        password = {"KVCTL_PASSWORD": "secret"}
        there.set("n", 0)
        a.ok(*words, env=password)
        a.wait_converged()
        a.ok("partition")
        there.incr("n")
        a.ok(*words, env=password)
        eventually(lambda: count_up(b) == 0, "b misses a")
        check_contains(b.fails(1, *words, env=password), "the node a, which is unreachable", "the refusal")
        a.ok("heal")
        a.wait_converged()
        check_equal(b.ok("get", "n"), "1", "the counter")


def scenario_import_that_cannot_see_resume_points(lab):
    """an import by a user who cannot delete the resume point warns, and its advice keeps a counter right"""
    need_redis_py()
    a = lab.node("a")
    a.ok("redis", "ACL", "SETUSER", "app", "on", ">secret", "~app:*", "+@all")
    with source() as redis:
        there = client(redis.address)
        there.set("app:n", 1)
        follow(a, redis.address)
        there.incr("app:n", 10)
        done = a.kvctl("--user", "app", "import", "--from-redis", redis.address, env={"KVCTL_PASSWORD": "secret"})
        check_contains(done.stderr, "needs --fresh", "the warning")
        a.ok("import", "--from-redis", redis.address, "--follow", "--until-caught-up", "--fresh")
        check_equal(a.ok("get", "app:n"), "11", "the counter")
