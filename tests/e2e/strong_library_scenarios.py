"""Queue and lock libraries, unmodified, on strong keys. A balancer spreads their connections at random over three voters.

Each library runs in two phases on one cluster. In the phase `calm` it must behave as with one Redis. In the phase `faults` leaders
are killed and restarted: a call may fail and a job may run twice, but nothing that was acknowledged may be lost.

An application is a program with the arguments LIBRARY ADDRESS PHASE COUNT. It makes COUNT numbered calls, or fewer if its standard
input ends, and waits $RESULT_TIMEOUT seconds for each result. It and its workers append events to the file $EVENTS:

    ["accepted", 7, "12"]   call 7 was acknowledged, with the ID 12
    ["ran", 7]              a worker ran job 7
    ["result", 7, 7]        the caller of job 7 got a result; the right one is the number of the job
    ["error", "…"]          the library reported an error
    ["end"]                 the application makes no more calls
"""

import collections
import contextlib
import json
import os
import signal
import subprocess
import time

from balancer import balancer
from harness import HANG_TIMEOUT, PATIENCE, ROOT, Skip, check, check_equal, eventually
from node_client_scenarios import installed
from redis_py_scenarios import client_of

SUPPORT = ROOT / "tests" / "e2e" / "support"
PYTHON = "/usr/bin/python3"  # has Debian's packages
KILLS = 2


class Cluster:
    """Three voters with one rule. The member `spare`, if there is one, is no voter and is never killed."""

    def __init__(self, lab, *rule, has_spare=False):
        self.lab = lab
        self.prefix = rule[1] if rule[0] == "--prefix" else None
        nodes = lab.cluster("a", "b", "c", *(["spare"] if has_spare else []))
        self.voters, self.spare = nodes[:3], nodes[3] if has_spare else None
        nodes[0].ok("strong", "voters", "a", "b", "c", "--timeout", f"{PATIENCE}s")
        nodes[0].ok("strong", "add", *rule, "--timeout", f"{PATIENCE}s")

    def leader(self):
        """The voter that all running voters call their leader, or None."""
        running = {node.name: node for node in self.voters if node.alive()}
        names = {json.loads(node.kvctl("strong", "status", "-o", "json").stdout or "{}").get("leader") for node in running.values()}
        return running.get(names.pop()) if len(names) == 1 else None

    def ordinary_keys(self):
        """The keys of database 0 that the rule does not cover."""
        return [key for key in client_of(self.voters[0]).keys() if not (self.prefix and key.startswith(self.prefix))]


class Phase:
    """The processes of an application and their events."""

    def __init__(self, lab, name):
        self.name = name
        self.events_path, self.log_path = lab.path / f"{name}.events", lab.path / f"{name}.log"
        self.events_path.touch()
        self.processes = []

    def __enter__(self):
        return self

    def __exit__(self, kind, error, _):
        for process in self.processes:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            process.communicate()
        if error and self.processes:
            error.add_note(f"phase {self.name}; errors: {dict(self.counts('error'))}")
            error.add_note(f"output of the application: {self.log_path.read_text(errors='replace')[-5000:]}")

    def start(self, *command):
        environment = {**os.environ, "PYTHONDONTWRITEBYTECODE": "1", "EVENTS": str(self.events_path),
                       "RESULT_TIMEOUT": str(PATIENCE if self.name == "calm" else 1)}  # fmt: skip
        with open(self.log_path, "ab") as log:
            self.processes.append(subprocess.Popen(command, cwd=SUPPORT, env=environment, stdin=subprocess.PIPE, stdout=log,
                                                   stderr=log, start_new_session=True))  # fmt: skip
        return self.processes[-1]

    def events(self, kind):
        """The values of each event of this kind."""
        lines = self.events_path.read_text().split("\n")[:-1]
        return [json.loads(line)[1:] for line in lines if line.startswith(f'["{kind}"')]

    def counts(self, kind):
        """How often each first value occurs."""
        return collections.Counter(event[0] for event in self.events(kind))

    def wait(self, truth, what, seconds=HANG_TIMEOUT):
        def is_true():
            check_equal([process.args for process in self.processes if process.poll() is not None], [], "processes that ended")
            return truth()

        eventually(is_true, what, seconds, step=0.1)

    def wait_for_more(self, kind, count=10):
        wanted = len(self.events(kind)) + count
        self.wait(lambda: len(self.events(kind)) >= wanted, f"{count} more events {kind!r}")


def repeated(values):
    return {value: count for value, count in collections.Counter(values).items() if count > 1}


def kill_leaders(cluster, phase, progress):
    """The application must go on without each leader, and after its return."""
    for _ in range(KILLS):
        phase.wait_for_more(progress)
        leader = eventually(cluster.leader, "the voters have a leader")
        leader.kill()
        eventually(cluster.leader, f"a leader follows {leader.name}")
        phase.wait_for_more(progress)
        leader.start()
    phase.wait_for_more(progress)


def run(cluster, application, count, check_phase, progress="accepted", workers=lambda phase, address: []):
    """Runs both phases. `progress` is the event that shows that the application works; `workers` gives commands."""
    report = []
    with balancer([node.doors["resp"] for node in cluster.voters]) as address:
        for name in "calm", "faults":
            with Phase(cluster.lab, name) as phase:
                has_faults, start = name == "faults", time.monotonic()
                for command in workers(name, cluster.spare.doors["resp"] if has_faults and cluster.spare else address):
                    phase.start(*command)
                process = phase.start(*application, address, name, "Infinity" if has_faults else str(count))
                if has_faults:
                    kill_leaders(cluster, phase, progress)
                    process.stdin.close()
                    process.stdin = None
                phase.wait(lambda: phase.events("end"), "the application makes its last call")
                check_phase(phase)
                check_equal(repeated(id for _, id in phase.events("accepted")), {}, "IDs that were given twice")
                if not has_faults:
                    check_equal(phase.events("error"), [], "errors")
                    check_equal(cluster.ordinary_keys(), [], "keys that the rule does not cover")
                    check_equal(sorted(phase.counts("accepted")), list(range(count)), "acknowledged calls")
                calls, errors = len(phase.events("accepted")), len(phase.events("error"))
                report.append(f"{name}: {calls} calls and {errors} errors in {time.monotonic() - start:.0f} s")
    return "; ".join(report)


def check_jobs(phase, has_results=True, may_be_wrong=lambda number: False):
    def lost():
        return sorted(phase.counts("accepted").keys() - phase.counts("ran").keys())

    try:
        phase.wait(lambda: not lost(), "each acknowledged job runs")
    except AssertionError as error:
        error.add_note(f"lost jobs: {lost()}")
        raise
    wrong = [event for event in phase.events("result") if event[0] != event[1] and not may_be_wrong(event[0])]
    check_equal(wrong, [], "callers with a wrong result")
    if phase.name == "calm":
        check_equal(repeated(number for number, in phase.events("ran")), {}, "jobs that ran twice")
        if has_results:
            check_equal(sorted(phase.counts("accepted") - phase.counts("result")), [], "callers without a result")


def need_library(command, package):
    try:
        subprocess.run(command, capture_output=True, check=True)
    except (OSError, subprocess.CalledProcessError):
        raise Skip(f"the Debian package {package} is not installed") from None


def node_application(library):
    return ["node", installed() / "strong.mjs", library]


def python_application(library, module):
    need_library([PYTHON, "-c", f"import {module}"], f"python3-{module}")
    return [PYTHON, "strong_application.py", library]


def run_node_queue(lab, library, prefix):
    application = node_application(library)
    return run(Cluster(lab, "--prefix", prefix), application, 200, check_jobs, "ran")


def scenario_bullmq(lab):
    """BullMQ on strong keys: each job runs once and its caller gets its result; killed leaders lose no job"""
    return run_node_queue(lab, "bullmq", "bull:")


def scenario_bull_4(lab):
    """Bull on strong keys: the same"""
    return run_node_queue(lab, "bull", "bull:")


def scenario_bee_queue(lab):
    """bee-queue on strong keys: the same"""
    return run_node_queue(lab, "bee-queue", "bq:")


# Celery, RQ and Sidekiq take a job with a plain BRPOP or BLPOP. As with Redis, that job is lost if the connection of the worker
# dies before the reply arrives. While leaders are killed, their workers therefore use the spare node.


def scenario_celery_chords(lab):
    """Celery on a strong database: each chord finishes once, with its own parts; killed leaders lose no chord"""
    application = python_application("celery", "celery")

    def workers(_, address):
        url = f"redis://{address}/1"
        return [[PYTHON, "-m", "celery", "-A", "strong_chords", "-b", url, "--result-backend", url, "worker",
                 "--concurrency", "2", "--hostname", f"worker{i}", "--without-mingle"] for i in range(2)]  # fmt: skip

    def check_chords(phase):
        def twice():
            return repeated(map(tuple, phase.events("part")))

        # A caller whose connection dies sends its part again. As with Redis, two workers may then see the full count, and the
        # second one finds the results deleted.
        check_jobs(phase, may_be_wrong=lambda number: any(number == chord for chord, _ in twice()))
        if phase.name == "calm":
            check_equal(twice(), {}, "parts that ran twice")

    return run(Cluster(lab, "--db", "1", has_spare=True), application, 40, check_chords, "ran", workers)


def scenario_rq(lab):
    """RQ on strong keys: each job runs once and its caller gets its result; killed leaders lose no job"""
    application = python_application("rq", "rq")

    def workers(queue, address):
        # Workers that fork for each job would seldom ask for a job at the same moment.
        return [[PYTHON, "-m", "rq.cli", "worker", "--url", f"redis://{address}", "-w", "rq.SimpleWorker", "--quiet", queue]] * 4

    return run(Cluster(lab, "--prefix", "rq:", has_spare=True), application, 120, check_jobs, "ran", workers)


def scenario_sidekiq(lab):
    """Sidekiq on a strong database: each job runs once; killed leaders lose no job"""
    need_library(["sidekiq", "--version"], "ruby-sidekiq")

    def workers(queue, address):
        return [["env", f"REDIS_URL=redis://{address}/1", "sidekiq", "-r", "./strong_sidekiq.rb", "-c", "3", "-q", queue]] * 3

    cluster = Cluster(lab, "--db", "1", has_spare=True)
    return run(cluster, ["ruby", "strong_sidekiq.rb", "sidekiq"], 600, lambda phase: check_jobs(phase, has_results=False), "ran", workers)


def scenario_redlock(lab):
    """Redlock on strong keys: each tick of six timers has one winner, and a lock never has two holders, also if leaders are killed"""

    def check_locks(phase):
        check_equal(repeated(tick for tick, in phase.events("won")), {}, "ticks with several winners")
        if phase.name == "calm":
            check_equal(sorted(phase.counts("accepted") - phase.counts("won")), [], "ticks without a winner")
        steps = phase.events("holder")
        check(steps, "nobody got the lock")
        check_equal([pair for pair in zip(steps, steps[1:]) if pair[0][0] == pair[1][0] == "enters"], [], "two holders of the lock")

    application = node_application("redlock")
    return run(Cluster(lab, "--prefix", "lock:"), application, 40, check_locks, "won")


def run_counter(lab, library, count):
    """The ID of a call is the value that it wrote, so a lost update shows as an ID that was given twice."""
    application = python_application(library, "redis")
    cluster = Cluster(lab, "--prefix", "id:")

    def check_counter(phase):
        ids = [id for _, id in phase.events("accepted")]
        for node in cluster.voters:
            value = int(client_of(node).get(f"id:{phase.name}"))
            check(value >= max(ids), f"the counter at {node.name} is {value}, but {max(ids)} was acknowledged")
            if phase.name == "calm":
                check_equal(value, count, f"the counter at {node.name}")

    return run(cluster, application, count, check_counter)


def scenario_incr_as_ids(lab):
    """INCR of a strong key gives no ID twice, also if leaders are killed"""
    return run_counter(lab, "incr", 600)


def scenario_watch(lab):
    """WATCH of a strong key loses no update, also if leaders are killed"""
    return run_counter(lab, "watch", 100)
