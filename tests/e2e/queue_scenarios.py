"""Work queues: lists whose consumers wait, on several nodes."""

import collections
import contextlib
import threading
import time

from harness import check, check_equal, check_in_time, cut_off, eventually
from resp_client import is_nil
from resp_scenarios import speaks

JOBS = 10_000
# Without turns, about half of the jobs run twice. With turns, some do whenever a busy machine stalls the active node for 40 ms.
# The simulator has no such stalls, and allows no such job of a list (shared_by_distant_nodes).
MAX_SHARE_TWICE = 0.1


def _work(node, done, pause=0.0):
    """Takes jobs until a job tells it to stop."""
    with speaks(node) as connection:
        while True:
            reply = connection.ask(b"BLPOP", b"jobs", b"5")
            if is_nil(reply):  # another node keeps the turn
                continue
            job = reply[1]
            if job == b"end":
                connection.ask(b"RPUSH", b"jobs", b"end")
                return
            done.append(job)
            time.sleep(pause)


def scenario_queue_on_three_nodes(lab):
    """10,000 jobs pushed on one node, consumers wait on three: all are done, and hardly any twice"""
    nodes = lab.cluster("a", "b", "c")
    done = {node.name: [] for node in nodes}
    workers = [threading.Thread(target=_work, args=(node, done[node.name]), daemon=True) for node in nodes]
    for worker in workers:
        worker.start()
    with speaks(nodes[0]) as producer:
        for job in range(JOBS):
            producer.ask(b"RPUSH", b"jobs", b"%d" % job)
        nodes[0].wait_converged()
        eventually(lambda: producer.ask(b"LLEN", b"jobs") == 0, "everything is taken")
        producer.ask(b"RPUSH", b"jobs", b"end")
    for worker in workers:
        worker.join(30)
        check(not worker.is_alive(), "a consumer still waits")
    times = collections.Counter(job for jobs in done.values() for job in jobs)
    check_equal(len(times), JOBS, "jobs that were done")
    twice = sum(times.values()) - JOBS
    again = sorted(int(job) for job, count in times.items() if count > 1)
    check(twice < MAX_SHARE_TWICE * JOBS, f"{twice} of {JOBS} jobs were done twice: {again}")
    return ", ".join(f"{name} did {len(jobs)}" for name, jobs in done.items()) + f"; {twice} twice"


def _read_group(node, done):
    """Reads a consumer group until an entry tells it to stop."""
    with speaks(node) as connection:
        while True:
            reply = connection.ask(*b"XREADGROUP GROUP g".split(), node.name.encode(), *b"COUNT 5 BLOCK 500 STREAMS jobs >".split())
            for entry_id, (_, job) in [] if is_nil(reply) else reply[0][1]:
                if job == b"end":
                    return
                done.append(job)
                connection.ask(b"XACK", b"jobs", b"g", entry_id)


def scenario_consumer_group_on_three_nodes(lab):
    """10,000 entries added on one node, consumers of one group on three: all get delivered, and hardly any twice"""
    nodes = lab.cluster("a", "b", "c")
    done = {node.name: [] for node in nodes}
    with speaks(nodes[0]) as producer:
        producer.ask(b"XGROUP", b"CREATE", b"jobs", b"g", b"0", b"MKSTREAM")
        nodes[0].wait_converged()
        workers = [threading.Thread(target=_read_group, args=(node, done[node.name]), daemon=True) for node in nodes]
        for worker in workers:
            worker.start()
        for job in range(JOBS):
            producer.ask(b"XADD", b"jobs", b"*", b"job", b"%d" % job)
        eventually(lambda: len({job for jobs in done.values() for job in jobs}) == JOBS, "everything is delivered")

        def all_have_ended():
            producer.ask(b"XADD", b"jobs", b"*", b"job", b"end")
            return not any(worker.is_alive() for worker in workers)

        eventually(all_have_ended, "each consumer gets an entry that tells it to stop")
    times = collections.Counter(job for jobs in done.values() for job in jobs)
    twice = sum(times.values()) - JOBS
    check(twice < MAX_SHARE_TWICE * JOBS, f"{twice} of {JOBS} entries were delivered twice")
    return ", ".join(f"{name} got {len(jobs)}" for name, jobs in done.items()) + f"; {twice} twice"


def scenario_consumer_group_with_a_backlog(lab):
    """two nodes take turns at entries that were there before their consumers came"""
    nodes = lab.cluster("a", "b")
    backlog = 2000
    with speaks(nodes[0]) as producer:
        producer.ask(b"XGROUP", b"CREATE", b"jobs", b"g", b"0", b"MKSTREAM")
        for job in range(backlog):
            producer.ask(b"XADD", b"jobs", b"*", b"job", b"%d" % job)
    nodes[0].wait_converged()
    done = {node.name: [] for node in nodes}

    def read(node):
        with speaks(node) as connection:
            while True:
                found = connection.ask(b"XREADGROUP", b"GROUP", b"g", node.name.encode(), b"BLOCK", b"500", b"COUNT", b"1", b"STREAMS", b"jobs", b">")
                if not is_nil(found):
                    done[node.name] += [fields[1] for _, fields in found[0][1]]
                elif len(set().union(*done.values())) == backlog:  # else a node has stood still
                    return

    workers = [threading.Thread(target=read, args=(node,), daemon=True) for node in nodes]
    for worker in workers:
        worker.start()
    for worker in workers:
        worker.join(60)
        check(not worker.is_alive(), f"a consumer still reads; they have {[len(jobs) for jobs in done.values()]} entries")
    times = collections.Counter(job for jobs in done.values() for job in jobs)
    check_equal(len(times), backlog, "entries that were delivered")
    twice = sum(times.values()) - backlog
    check(twice < MAX_SHARE_TWICE * backlog, f"{twice} of {backlog} entries were delivered twice")
    return ", ".join(f"{name} got {len(jobs)}" for name, jobs in done.items()) + f"; {twice} twice"


def scenario_queue_of_slow_jobs(lab):
    """consumers on all nodes share slow jobs"""
    nodes = lab.cluster("a", "b", "c")
    done = {node.name: [] for node in nodes}
    workers = [threading.Thread(target=_work, args=(node, done[node.name], 0.5), daemon=True) for node in nodes]
    for worker in workers:
        worker.start()
    with speaks(nodes[0]) as producer:
        producer.ask(b"RPUSH", b"jobs", *(b"%d" % job for job in range(12)))
        eventually(lambda: producer.ask(b"LLEN", b"jobs") == 0, "everything is taken")
        producer.ask(b"RPUSH", b"jobs", b"end")
    for worker in workers:
        worker.join(30)
    times = collections.Counter(job for jobs in done.values() for job in jobs)
    check_equal(len(times), 12, "jobs that were done")
    check_in_time(all(done.values()), f"somebody did nothing: {done}")
    return f"{sum(times.values()) - 12} of 12 were done twice"


def scenario_queue_cut_off(lab):
    """cut off, both sides may take the same element; nobody loses one"""
    a, b = lab.cluster("a", "b")
    with speaks(a) as on_a, speaks(b) as on_b:
        on_a.ask(b"RPUSH", b"jobs", b"1")
        a.wait_converged()
        with cut_off(a):
            check_equal(on_a.ask(b"BLPOP", b"jobs", b"5"), [b"jobs", b"1"], "job on a")
            check_equal(on_b.ask(b"BLPOP", b"jobs", b"5"), [b"jobs", b"1"], "job on b")
            on_a.ask(b"RPUSH", b"jobs", b"2")
        a.wait_converged()
        check_equal(on_b.ask(b"BLPOP", b"jobs", b"5"), [b"jobs", b"2"], "what was pushed meanwhile")


def scenario_queue_clients_that_go(lab):
    """a client that hangs up while something else holds up its BLPOP gets no job; nor does one in WAIT stay"""
    for flags in ((), ("--io-threads", "2")):
        node = lab.node(f"n{len(flags)}", *flags)
        with speaks(node) as other:
            other.ask(b"SADD", b"big", *(b"%d" % i for i in range(10_000)))
            for waits in ((b"BLPOP", b"jobs", b"0"), (b"WAIT", b"1", b"0")):
                with speaks(node) as client:
                    client.send([(b"SMEMBERS", b"big"), waits])
                    check_equal(len(client.read()), 10_000, "members")
            eventually(lambda: other.ask(b"CLIENT", b"LIST").count(b"\n") == 1, "those who went are forgotten")
            other.ask(b"RPUSH", b"jobs", b"job")
            check_equal(other.ask(b"LLEN", b"jobs"), 1, "jobs that are left")


def scenario_queue_pushed_elsewhere(lab):
    """three clients wait at one node: each gets an element that is pushed at another"""
    a, b = lab.cluster("a", "b")
    with contextlib.ExitStack() as stack:
        clients = [stack.enter_context(speaks(a)) for _ in range(3)]
        producer = stack.enter_context(speaks(b))
        slowest = 0.0
        for number in range(5):
            for client in clients:
                client.send([(b"BLPOP", b"jobs%d" % number, b"5")])
            time.sleep(0.05)
            start = time.monotonic()
            producer.ask(b"RPUSH", b"jobs%d" % number, b"1", b"2", b"3")
            got = sorted(client.read()[1] for client in clients)
            slowest = max(slowest, time.monotonic() - start)
            check_equal(got, [b"1", b"2", b"3"], "elements")
    check_in_time(slowest < 1, f"an element and a client met after {slowest:.2f} s")
    return f"the slowest after {slowest * 1000:.0f} ms"


def _ask(connection, line):
    return connection.ask(*line.encode().split())


def _catch_up(connection, other):
    connection.ask(b"SESSION", other.ask(b"SESSION"))


def scenario_only_consumer_gets_order(lab):
    """the only consumer gets Redis's order while it moves between nodes, and others remove, claim and read other groups"""
    kinds = (  # add, take, the job in its reply, commands at another node
        ("RPUSH l {}", "BLPOP l 0.01", lambda reply: reply[1], ["LREM l 1 {last}", "LTRIM l 0 -2"]),
        ("LPUSH m {}", "BLMOVE m done RIGHT LEFT 5", lambda reply: reply, ["LREM m 1 {last}"]),
        ("ZADD z {0} {0}", "BZPOPMIN z 5", lambda reply: reply[1], ["ZREM z {last}"]),
        ("XADD s {0}-1 job {0}", "XREADGROUP GROUP g only COUNT 1 BLOCK 20 STREAMS s >", lambda reply: reply[0][1][0][1][1],
         ["XREADGROUP GROUP other c COUNT 2 BLOCK 1 STREAMS s >", "XCLAIM s g c 0 {job}-1", "XTRIM s MINID {job}"]),
    )
    with contextlib.ExitStack() as stack:
        pool = [stack.enter_context(speaks(node)) for node in lab.cluster("a", "b", "c")]
        other = pool[0]
        for group in ("g", "other"):
            _ask(other, f"XGROUP CREATE s {group} 0 MKSTREAM")
        for add, take, job_of, disturbances in kinds:
            for job in range(60):
                _ask(other, add.format(job))
            for job, at in enumerate([1] * 6 + [2] * 4 + [0, 1, 2] * 2):
                _catch_up(pool[at], other)
                check_equal(job_of(_ask(pool[at], take)), b"%d" % job, take)
                other = pool[at - 1]
                _catch_up(other, pool[at])
                for line in disturbances:
                    _ask(other, line.format(job=job, last=59 - 2 * job))


def scenario_followers_get_no_old_entries(lab):
    """entries that a restore or a copy writes again do not reach a client that follows the stream at another node"""
    a, b = lab.cluster("a", "b")
    backup = str(lab.path / "one.backup")
    with speaks(a) as writer, speaks(b) as follower:
        for number in range(1, 21):
            _ask(writer, f"XADD s {number}-1 f v")
        _ask(writer, "COPY s spare")
        a.ok("backup", backup)
        _catch_up(follower, writer)
        check_equal(len(_ask(follower, "XREAD STREAMS s 0")[0][1]), 20, "entries")
        for change in ("XTRIM s MAXLEN 5", "XDEL s 7-1", "DEL s", "COPY spare s REPLACE", "FLUSHALL"):
            _ask(writer, change)
            a.ok("restore", backup)
            _catch_up(follower, writer)
            check_equal(_ask(follower, "XLEN s"), 20, f"entries after {change} and a restore")
            check(is_nil(_ask(follower, "XREAD STREAMS s 20-1")), f"old entries after {change} and a restore")
        with cut_off(a):
            _ask(writer, "XADD s 21-1 f late")
            _ask(follower, "XADD s 22-1 f v")
            _ask(follower, "XREAD STREAMS s 20-1")
        check_equal(_ask(follower, "XREAD BLOCK 20000 STREAMS s 22-1")[0][1], [[b"21-1", [b"f", b"late"]]], "a late entry")
