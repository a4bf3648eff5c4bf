"""The C++ library as the base of a service: scripts, waits, streams, locks, cancellation, and the job service example."""

import contextlib
import os
import re
import shutil
import signal
import subprocess

from feeds import addresses
from harness import BIN, PATIENCE, ROOT, check, check_equal, eventually, freeze
from shards import ShardedCluster
from strong_scenarios import add_rule, ask, leader_first


def run_suites(suites, a, b):
    environment = {**os.environ, "NODE_A": addresses(a), "NODE_B": addresses(b), "PID_OF_A": str(a.process.pid)}
    done = subprocess.run([BIN / "live_service_test", f"--test-suite={suites}"], env=environment, capture_output=True, text=True,
                          timeout=8 * PATIENCE)  # fmt: skip
    check_equal(done.returncode, 0, done.stdout + done.stderr)
    check(re.search(r"test cases: +[1-9]", done.stdout), f"some tests have run: {done.stdout}")


def scenario_calls(lab):
    """both clients of the library set with conditions, run scripts, wait, read streams, lock and cancel"""
    leader, follower, _ = add_rule(lab.cluster("a", "b", "c"))
    leader.ok("strong", "add", "--prefix", "brief:", "--wait")
    follower.ok("redis", "ACL", "SETUSER", "no-select", "on", ">secret", "~*", "+@all", "-select")
    follower.ok("redis", "ACL", "SETUSER", "select-3", "on", ">secret", "~*", "+@all", "-select", "+select|3")
    run_suites("any cluster,one shard", follower, leader)


def scenario_calls_with_shards(lab):
    """scripts, waits and locks of the library find the shard of their key"""
    cluster = ShardedCluster(lab)
    for node in cluster.nodes:
        add_rule([node])
    run_suites("any cluster", *cluster.nodes)


def scenario_timeouts(lab):
    """every call of the library returns within its timeout while its node hangs or is dead"""
    node, = add_rule([lab.node("a")])
    try:
        run_suites("failing node", node, node)
    finally:
        node.kill()


def build_job_service(lab):
    """Builds a copy of the example against the installed library."""
    source, build, prefix = (lab.path / name for name in ("source", "build", "prefix"))
    shutil.copytree(ROOT / "client/examples/job_service", source)
    cache = (BIN.parent / "CMakeCache.txt").read_text()
    compiler = re.search(r"^CMAKE_CXX_COMPILER:\w+=(.*)", cache, re.MULTILINE)[1]
    sanitizers = re.search(r"^STARLING_SANITIZE:\w+=(.+)", cache, re.MULTILINE)
    flags = f"-fsanitize={sanitizers[1]}" if sanitizers else ""
    for arguments in (["--install", BIN.parent, "--prefix", prefix, "--component", "client"],
                      ["-S", source, "-B", build, f"-DCMAKE_PREFIX_PATH={prefix}", f"-DCMAKE_CXX_COMPILER={compiler}",
                       f"-DCMAKE_CXX_FLAGS={flags}"],
                      ["--build", build]):  # fmt: skip
        done = subprocess.run(["cmake", *arguments], capture_output=True, text=True, timeout=10 * PATIENCE)
        check_equal(done.returncode, 0, done.stdout + done.stderr)
    return build / "job_service"


class Instance:
    """A process of the job service."""

    def __init__(self, program, name, nodes):
        self.log = program.with_name(f"{name}.log")
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen([program, name, *map(addresses, nodes)], stdout=log, stderr=log)

    def close(self):
        self.process.kill()
        self.process.wait()

    def output(self):
        return self.log.read_text()

    def tokens(self):
        return [int(token) for token in re.findall(r"scheduler with token (\d+)\n", self.output())]


def await_scheduler(instances, above=0):
    """Returns the instance with the greatest token, once that is above the given one."""
    eventually(lambda: any(token > above for one in instances for token in one.tokens()), "an instance gets the lock")
    return max(instances, key=lambda one: max(one.tokens(), default=0))


def await_progress(node):
    def finished():
        return eventually(lambda: [count for count in [ask(node, "HLEN {jobs}:results")] if type(count) is int], "a count")[0]
    before = finished()
    eventually(lambda: finished() >= before + 10, "ten more jobs are finished")


def scenario_job_service(lab):
    """the job service, built outside the checkout, runs each job once while nodes and instances are killed"""
    program = build_job_service(lab)
    nodes = lab.cluster("a", "b", "c")
    with contextlib.ExitStack() as stack:
        def start(name):
            return stack.enter_context(contextlib.closing(Instance(program, name, nodes)))

        early = start("early")
        eventually(lambda: "kvctl strong add --prefix '{jobs}:'" in early.output(), "the service names the missing rule")
        early.close()
        add_rule(nodes, "{jobs}:")
        instances = [start(name) for name in ("one", "two", "three")]
        await_progress(nodes[0])

        for victim in (leader_first(nodes)[0], *nodes):
            victim.kill()
            await_progress(next(node for node in nodes if node is not victim))
            victim.start()
            leader_first(nodes)

        paused = await_scheduler(instances)
        freeze(paused.process)
        losses = paused.output().count("lost the lock")
        successor = await_scheduler(instances, above=max(paused.tokens()))
        paused.process.send_signal(signal.SIGCONT)
        eventually(lambda: paused.output().count("lost the lock") > losses, "the paused scheduler learns of its loss")
        successor.close()
        survivors = [one for one in instances if one is not successor]
        await_scheduler(survivors, above=max(successor.tokens()))
        await_progress(nodes[0])

        # A greater token fences the scheduler, so the workers empty the queue.
        check_equal(ask(nodes[0], "HSET {jobs}:schedule token 1000000000"), 0, "the test fences all schedulers")
        eventually(lambda: ask(nodes[0], "XLEN {jobs}:queue") == 0, "the queue is empty")
        for one in survivors:
            one.process.terminate()
            check_equal(one.process.wait(PATIENCE), 0, f"the exit code after SIGTERM: {one.output()}")

        tokens = [token for one in instances for token in one.tokens()]
        check_equal(len(set(tokens)), len(tokens), f"no token is given twice: {tokens}")
    results = ask(nodes[0], "HGETALL {jobs}:results")
    jobs = int(ask(nodes[0], "HGET {jobs}:schedule jobs"))
    check_equal(dict(zip(map(int, results[::2]), map(int, results[1::2]))), {n: n * n for n in range(1, jobs + 1)}, "the results")
