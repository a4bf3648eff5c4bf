"""Clients, queues, locks and rate limiters of npm, unmodified and in the versions of tests/npm/package-lock.json, on a cluster of two."""

import contextlib
import fcntl
import pathlib
import shutil
import subprocess

from harness import BIN, PIPE_PATIENCE, ROOT, Failed, Skip
from redis_py_scenarios import await_cluster_nodes

PROGRAMS = ROOT / "tests" / "npm"


def installed(programs=PROGRAMS):
    """A directory below build/ with the programs and their packages; npm fetches them once for each lock file."""
    if not shutil.which("npm"):
        raise Skip("npm is not installed (./dev deps tools node)")
    directory = BIN.parent / programs.name
    directory.mkdir(exist_ok=True)
    with open(directory / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        wanted, there = programs / "package-lock.json", directory / "package-lock.json"
        fresh = there.exists() and there.read_bytes() == wanted.read_bytes() and (directory / "complete").exists()
        for file in filter(pathlib.Path.is_file, programs.iterdir()):
            copy = directory / file.name
            if not copy.exists() or copy.read_bytes() != file.read_bytes():  # another scenario may be reading it
                copy.write_bytes(file.read_bytes())
        if not fresh:
            (directory / "complete").unlink(missing_ok=True)
            done = subprocess.run(["npm", "ci", "--cache", directory / "cache"], cwd=directory, capture_output=True, text=True, timeout=600)
            if done.returncode != 0:
                raise Failed(f"npm ci: {done.stderr}")
            (directory / "complete").touch()
    return directory


def start(node, other):
    """Both see each other afterwards. Else clients of a cluster would soon learn of a change, and ask for the nodes again."""
    node.start()
    await_cluster_nodes(node, other)


def run(lab, program, *arguments, flags=()):
    """Each step is a line; `restart`, `kill` and `start` are requests."""
    directory = installed()
    a, b = lab.cluster("a", "b", flags=flags)
    if "--redis-cluster" in flags:
        await_cluster_nodes(a, b)
    orders = {"restart\n": a.restart, "kill\n": a.kill, "start\n": lambda: start(a, b)}
    command = ["node", directory / program, a.doors["resp"], b.doors["resp"], *arguments]
    steps = 0
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as process:
        try:
            for line in process.stdout:
                if line in orders:
                    orders[line]()
                    print("done", file=process.stdin, flush=True)
                elif line.startswith("ok: "):
                    steps += 1
                else:
                    raise Failed(line + process.stdout.read())
            if process.wait(PIPE_PATIENCE) != 0:
                raise Failed(f"{program} ended with {process.returncode}")
        finally:
            with contextlib.suppress(ProcessLookupError):
                process.kill()
    return f"{steps} steps"


def scenario_ioredis(lab):
    """ioredis 6: pipelines, transactions, scans, messages, blocking pops, bytes, and a node that restarts"""
    return run(lab, "ioredis.mjs")


def scenario_redis_with_resp2(lab):
    """redis 6 of npm, RESP2: the same"""
    return run(lab, "redis.mjs", "2")


def scenario_redis_with_resp3(lab):
    """redis 6 of npm, RESP3: the same"""
    return run(lab, "redis.mjs", "3")


def scenario_clients_that_only_speak_to_a_cluster(lab):
    """`Cluster` of ioredis and createCluster of redis: they use the master, and another one when it dies"""
    return run(lab, "cluster.mjs", flags=["--redis-cluster"])


def scenario_scripts_from_node(lab):
    """scripts, functions and locks of ioredis, redis and redlock: a script that was loaded at a runs at b"""
    return run(lab, "scripts.mjs")


def scenario_bullmq(lab):
    """BullMQ: delayed, repeated, failed and retried jobs, flows and events; the queue at a, its worker at b"""
    return run(lab, "bullmq.mjs")


def scenario_applications_of_npm_with_scripts(lab):
    """Bull, rate-limiter-flexible and redis-semaphore: jobs of a are done at b, and limits and locks are exact"""
    return run(lab, "applications.mjs")
