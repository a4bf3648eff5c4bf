"""Each way in which a wait for a strong key ends, for each blocking command, at the leader and at another node (R10.10).

Every way is played twice. Idle clients must get the expected reply, and take nothing afterwards. Then workers take a steady flow of
jobs, and a ledger must find each job either at a worker or in its queue.
"""

import concurrent.futures
import contextlib
import signal
import threading
import time
from dataclasses import dataclass
from typing import Callable

from disk_scenarios import take_the_rest
from harness import check, check_equal, count_up, eventually, freeze, shown
from relay import arrivals, distant_nodes
from resp_client import OK, Closed, Silent, is_nil
from shim import Shim
from split_faults import await_links, await_split, split_command
from strong_scenarios import Client, add_rule, ask, blocked, leader_first

LIST = ("RPUSH {key} job{n}", "LRANGE {key} 0 -1")
SORTED_SET = ("ZADD {key} {n} job{n}", "ZRANGE {key} 0 -1")
ADD_ENTRY = "XADD {key} {n}-0 f job{n}"
# The command that waits, the one that adds a job, and the one that lists the jobs that no worker has got.
COMMANDS = {
    "blpop": ("BLPOP {key} {seconds}", *LIST),
    "brpop": ("BRPOP {key}:empty {key} {seconds}", *LIST),
    "blmpop": ("BLMPOP {seconds} 1 {key} LEFT COUNT 2", *LIST),
    "blmove": ("BLMOVE {key} {key}:taken LEFT RIGHT {seconds}", *LIST),
    "brpoplpush": ("BRPOPLPUSH {key} {key}:taken {seconds}", *LIST),
    "bzpopmin": ("BZPOPMIN {key} {seconds}", *SORTED_SET),
    "bzpopmax": ("BZPOPMAX {key} {seconds}", *SORTED_SET),
    "bzmpop": ("BZMPOP {seconds} 1 {key} MIN", *SORTED_SET),
    "xread": ("XREAD BLOCK {ms} STREAMS {key} {last}", ADD_ENTRY, "XREAD STREAMS {key} {last}"),
    "xreadgroup": ("XREADGROUP GROUP g block COUNT 1 BLOCK {ms} STREAMS {key} >", ADD_ENTRY, "XREADGROUP GROUP g last STREAMS {key} >"),
}
CLOSED, NIL, JOB = "a closed connection", "nil", "the job"
KEPT_SLOT, MOVED_SLOT = "{b}", "{a}"


def jobs_in(reply):
    if isinstance(reply, (list, tuple)):
        return [job for part in reply for job in jobs_in(part)]
    return [int(reply[3:])] if isinstance(reply, bytes) and reply.startswith(b"job") else []


class Queue:
    """The key of one command, and the ledger of its jobs."""

    def __init__(self, name, tag, node):
        self.name, self.key = name, f"s:{tag}:{name}"
        self.added, self.taken, self.numbers = [], [], iter(range(1, 10**9))
        if name == "xreadgroup":
            ask(node, f"XGROUP CREATE {self.key} g $ MKSTREAM")

    def line(self, which, seconds=0, **more):
        values = {"key": self.key, "seconds": seconds, "ms": int(seconds * 1000), "last": f"{max(self.taken, default=0)}-0", **more}
        return COMMANDS[self.name][which].format(**values)

    def add(self, client):
        number = next(self.numbers)
        if not isinstance(client(self.line(1, n=number)), str):  # an error
            self.added.append(number)

    def check_ledger(self, node):
        def read():
            reply = ask(node, self.line(2))
            return not isinstance(reply, str) and [jobs_in(reply)]
        found = self.taken + eventually(read, f"{self.key} is served")[0]
        check_equal(sorted(set(self.added) - set(found)), [], f"the lost jobs of {self.name}")
        check_equal(len(found), len(set(found)), f"the number of jobs of {self.name}, with those that were taken twice")


class Stage:
    """Three voters and a fourth member. `node` has the waiting clients, and `producer` adds the jobs."""

    def __init__(self, lab, way, at_leader):
        self.nodes, self.way, self.at_leader = [], way, at_leader
        for name in "abcd":
            data = lab.tmpfs(f"disk-{name}", 128) / "data" if way.act is full_disk else None
            self.nodes.append(lab.node(name, join=self.nodes[:1], data=data))
        for node in self.nodes:
            eventually(lambda: count_up(node) == 3, f"{node.name} sees all others")
        self.leader, self.producer, *_ = add_rule(self.nodes)
        self.node = self.leader if at_leader else self.nodes[3]
        # A split takes the slot away from the node.
        self.queues = [Queue(name, MOVED_SLOT if at_leader else KEPT_SLOT, self.node) for name in COMMANDS]
        self.owner, self.clients = self.producer, {}
        if way.act is split:
            self.leader.ok("shard", "init", "s1")
            await_links(*self.nodes)

    def add_jobs(self):
        for queue in self.queues:
            count = len(queue.added)
            with contextlib.closing(Client(self.owner)) as client:
                eventually(lambda: queue.add(client) or len(queue.added) > count, f"{queue.key} takes a job")

    def check_ledgers(self):
        for queue in self.queues:
            queue.check_ledger(self.owner)


# -- the ways: each lasts for the time of a `with` block --


@contextlib.contextmanager
def job_arrives(stage):
    stage.add_jobs()
    yield


@contextlib.contextmanager
def timeout(_):
    yield


@contextlib.contextmanager
def close(stage):
    for client, number in stage.clients.values():
        client.close()
        eventually(lambda: not ask(stage.node, f"CLIENT LIST ID {number}"), "the client has left")
    stage.clients.clear()
    yield


def unblock_with(stage, how):
    for _, number in list(stage.clients.values()):
        ask(stage.node, f"CLIENT UNBLOCK {number} {how}")
    return contextlib.nullcontext()


def client_unblock(stage):
    return unblock_with(stage, "TIMEOUT")


def client_unblock_error(stage):
    return unblock_with(stage, "ERROR")


@contextlib.contextmanager
def client_kill(stage):
    ask(stage.node, "CLIENT KILL TYPE normal")
    yield


@contextlib.contextmanager
def sigterm(stage):
    stage.node.stop()
    yield
    stage.node.start()


@contextlib.contextmanager
def repair(stage):
    stage.node.ok("repair")
    eventually(lambda: stage.node.metrics()["starling_state_syncs_total"] > 0, "the state is replaced")
    leader_first(stage.nodes)
    stage.add_jobs()
    yield


@contextlib.contextmanager
def full_disk(stage):
    filler = stage.node.data.parent / "filler"
    eventually(lambda: take_the_rest(filler) or "CLUSTERDOWN" in str(ask(stage.node, f"EXISTS {stage.queues[0].key}")), "the disk is full")
    yield
    filler.unlink()


@contextlib.contextmanager
def split(stage):
    stage.leader.ok(*split_command(stage.nodes[3]), "--yes")
    await_split(*stage.nodes)
    stage.owner = stage.nodes[3] if stage.at_leader else stage.owner
    yield


@contextlib.contextmanager
def failover(stage):
    """A leader with waiting clients is not killed, but loses its place among the voters."""
    if stage.at_leader:
        stage.producer.ok("strong", "voters", *(node.name for node in stage.nodes if node is not stage.leader))
    else:
        stage.leader.kill()
    stage.add_jobs()
    yield


@contextlib.contextmanager
def lost_majority(stage):
    lost = [voter for voter in stage.nodes[:3] if voter is not stage.leader]
    for voter in lost:
        voter.stop()
    yield
    for voter in lost:
        voter.start()


@dataclass
class Way:
    act: Callable
    ending: str | None  # of an idle client; the start of an error
    seconds: float = 0  # the timeout of an idle client
    rounds: int = 1  # under a flow of jobs; 0: it may lose the job of a try that is on its way


WAYS = [
    Way(job_arrives, JOB), Way(timeout, NIL, seconds=2, rounds=5), Way(close, None, rounds=0), Way(client_unblock, NIL, rounds=10),
    Way(client_unblock_error, "UNBLOCKED", rounds=10), Way(client_kill, CLOSED, rounds=10), Way(sigterm, CLOSED, rounds=3),
    Way(repair, JOB), Way(full_disk, "CLUSTERDOWN"), Way(split, "MOVED"), Way(failover, JOB), Way(lost_majority, "CLUSTERDOWN", rounds=0),
]


def reply_or_closed(client):
    try:
        return client.reply()
    except Silent:
        raise
    except (Closed, ConnectionError):
        return CLOSED


def ending_of(client, queue):
    reply = reply_or_closed(client)
    queue.taken += jobs_in(reply)
    return reply if isinstance(reply, str) else NIL if is_nil(reply) else JOB


def play_idle(stage):
    for queue in stage.queues:
        line = queue.line(0, stage.way.seconds, last="$")
        stage.clients[queue] = (Client(stage.node).begin(line), None) if stage.way.seconds else blocked(stage.node, line)
    with stage.way.act(stage):
        for queue, (client, _) in stage.clients.items():
            ending = ending_of(client, queue)
            check(ending.startswith(stage.way.ending), f"{queue.name} ends with {ending}, not with {stage.way.ending}")
    stage.add_jobs()
    time.sleep(0.3)  # for a wait that has wrongly stayed
    stage.check_ledgers()


def work(stage, queue, stopped):
    while not stopped.is_set():
        with contextlib.suppress(Closed, ConnectionError), contextlib.closing(Client(stage.node)) as client:
            stage.clients[queue] = client, client("CLIENT ID")
            while not stopped.is_set():
                ending = ending_of(client.begin(queue.line(0, 0.005 if stage.way.act is timeout else 0.2)), queue)
                if ending not in (JOB, NIL):
                    break
        stopped.wait(0.02)


def produce(stage, stopped):
    with contextlib.closing(Client(stage.producer)) as client:
        while not stopped.wait(0.002):
            for queue in stage.queues:
                queue.add(client)


def play_flow(stage):
    stopped = threading.Event()

    def await_flow():
        counts = {queue: len(queue.taken) for queue in stage.queues}
        eventually(lambda: any(job.done() for job in jobs) or all(len(queue.taken) > count + 1 for queue, count in counts.items()),
                   "each worker takes jobs", step=0.01)
    with concurrent.futures.ThreadPoolExecutor(len(COMMANDS) + 1) as pool:
        jobs = [pool.submit(produce, stage, stopped), *(pool.submit(work, stage, queue, stopped) for queue in stage.queues)]
        try:
            stage.add_jobs = lambda: None  # the producer does that
            for _ in range(stage.way.rounds):
                await_flow()
                with stage.way.act(stage):
                    pass
            if stage.way.act is not split:
                await_flow()
        finally:
            stopped.set()
    for job in jobs:
        job.result()
    stage.check_ledgers()


def _scenario(way, at_leader, play):
    def scenario(lab):
        play(Stage(lab, way, at_leader))

    outcome = f"idle clients get {way.ending or 'nothing'}" if play is play_idle else "busy workers lose no job"
    scenario.__doc__ = f"{way.act.__name__.replace('_', ' ')} at {'the leader' if at_leader else 'another node'}: {outcome}"
    scenario.__module__ = __name__
    return scenario


for _way in WAYS:
    for _place in ("leader", "member"):
        globals()[f"scenario_{_way.act.__name__}_idle_at_{_place}"] = _scenario(_way, _place == "leader", play_idle)
        if _way.rounds:
            globals()[f"scenario_{_way.act.__name__}_busy_at_{_place}"] = _scenario(_way, _place == "leader", play_flow)


def scenario_every_blocking_command(lab):
    """the table has every command that blocks on keys"""
    table = ask(lab.node("a"), "COMMAND")
    names = {name.decode() for name, _, flags, *_, key_specs, _ in table if (b"+", b"blocking") in flags and key_specs}
    check_equal(sorted(COMMANDS), sorted(names), "the commands")


def scenario_entry_in_the_batch_of_the_first_try(lab):
    """XREAD with $ gets an entry that is added while its first try is on the way"""
    leader, member, _ = add_rule(lab.cluster("a", "b", "c"))
    ask(member, "XADD s:events 1-0 f old")
    with contextlib.closing(Client(member)) as reader, contextlib.closing(Client(member)) as writer:
        freeze(leader.process)
        for client, line in (reader, "XREAD BLOCK 0 STREAMS s:events $"), (writer, "XADD s:events 2-0 f new"):
            client.begin(line)
            eventually(lambda: f"cmd={line.split()[0].lower()}" in str(ask(member, "CLIENT LIST")), "the node has the command")
        leader.process.send_signal(signal.SIGCONT)
        check_equal(writer.reply(), b"2-0", "XADD")
        check_equal(reader.reply(), [[b"s:events", [[b"2-0", [b"f", b"new"]]]]], "XREAD")


def scenario_try_at_a_paused_leader(lab):
    """CLIENT PAUSE at the leader delays no write of another node's client, and no try, whose client might be gone when the pause ends"""
    leader, member, _ = add_rule(lab.cluster("a", "b", "c"))
    ask(member, "RPUSH s:jobs job1")
    ask(leader, "CLIENT PAUSE 600000 WRITE")
    check_equal(ask(member, "BLPOP s:jobs 0"), [b"s:jobs", b"job1"], "BLPOP")
    check_equal(ask(member, "SET s:lock holder NX"), OK, "SET")


def sole_voter_and_member(lab):
    voter = lab.prepare("a")
    voter.shim = Shim(voter)
    member = lab.node("b", join=[voter.start()])
    member.ok("strong", "add", "--prefix", "s:", "--voters", "a", "--wait")
    return voter, member


@contextlib.contextmanager
def slow_commit(voter):
    """A sync that begins in the next 3 s takes 7 s. After 5 s the leader answers that the outcome of its calls is unknown."""
    voter.shim.delay_syncs(7)
    end = threading.Timer(3, voter.shim.delay_syncs, [0])
    end.start()
    try:
        yield
    finally:
        end.join()


def scenario_large_group_read_in_a_slow_commit(lab):
    """XREADGROUP ends with its slow commit although its reply is too large for a receipt, and the entry stays pending"""
    voter, member = sole_voter_and_member(lab)
    value = b"x" * 300_000
    ask(member, "XGROUP CREATE s:events g 0 MKSTREAM")
    check_equal(Client(member).ask(b"XADD", b"s:events", b"1-0", b"f", value), b"1-0", "XADD")

    def read():
        """None if the try has not run, because an earlier batch got the slow sync."""
        with slow_commit(voter):
            reply = reply_or_closed(Client(member).begin("XREADGROUP GROUP g c BLOCK 1000 STREAMS s:events >"))
        return None if is_nil(reply) or "CLUSTERDOWN" in reply else reply
    reply = eventually(read, "the try runs")
    check(reply in (CLOSED, [[b"s:events", [[b"1-0", [b"f", value]]]]]), f"XREADGROUP ends with {shown(reply)}")
    eventually(lambda: ask(member, "XPENDING s:events g")[0] == 1, "the entry is pending")


class ResettingLink:
    """Once armed, closes the connection that carries the next BLPOP, and loses that request."""

    is_armed = False

    def pass_on(self, client, server):
        for sender, data in arrivals(client, server):
            if self.is_armed and b"BLPOP" in data:
                self.is_armed = False
                return
            (server if sender is client else client).sendall(data)


def scenario_try_lost_in_a_reset(lab):
    """a try that is lost with the connection to the leader does not keep the job from the next worker"""
    link = ResettingLink()
    with distant_nodes(lab, "ab", link) as (voter, member):
        voter.start()
        member.start().ok("strong", "add", "--prefix", "s:", "--voters", "a", "--wait")
        first, second = (blocked(member, "BLPOP s:jobs 0")[0] for _ in range(2))
        check_equal(ask(member, "INCR s:barrier"), 1, "a write behind the first tries")
        link.is_armed = True
        ask(voter, "RPUSH s:jobs job1")
        reply = reply_or_closed(first)
        check_equal(second.reply() if reply == CLOSED else reply, [b"s:jobs", b"job1"], "BLPOP")
        check(not link.is_armed, "no try was lost")


def scenario_stop_during_a_slow_commit(lab):
    """a stopping node waits for the job that a slow commit pops for its worker"""
    voter, member = sole_voter_and_member(lab)
    check_equal(ask(member, "RPUSH s:jobs job1 job2"), 2, "RPUSH")
    with slow_commit(voter):
        worker = Client(member).begin("BLPOP s:jobs 0")
        eventually(lambda: "cmd=blpop" in str(ask(member, "CLIENT LIST")), "the node has the command")
        member.stop()
    taken = jobs_in(reply_or_closed(worker))  # none if an earlier batch got the slow sync
    left = eventually(lambda: jobs_in(ask(voter, "LRANGE s:jobs 0 -1")), "the queue is served")
    check_equal(taken + left, [1, 2], "the jobs of the worker and of the queue")
