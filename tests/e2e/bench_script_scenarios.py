"""Each Python program in bench/scenarios runs to its end with little data. No test judges a figure."""

import re
import shlex
import subprocess
import sys

from harness import BIN, ROOT, check, check_equal, need_program, need_redis_py

FOLDER = ROOT / "bench" / "scenarios"
ARGUMENTS = {
    "backup": "2000 100 1",
    "distant_queues": "--delays 1 --rates 0 --work 1 --jobs 40",
    "eviction": "--keys 20000 --room 4000 --requests 6000 --turnovers 2",
    "failover": "--faults kill --runs 1",
    "feed": "--seconds 0.5 --readers 20 --pairs 1",
    "job_pickup": "{kvd} {kvd} --jobs 5",
    "json_documents": "--requests 320 --documents 20",
    "large_collections": "--kvd {kvd} --elements 2000 --rounds 1 --only SMEMBERS",
    "large_state": "--keys 20000 --kvd-flag=--checkpoint-age=200",
    "long_streams": "--entries 2000 --seconds 0.1",
    "migration": "2000",
    "pauses": "--events trim",
    "regions": "--seconds 0.1 --calls 1",
    "scan": "--keys 2000 --pairs 1",
    "shards": "--shards 1 2 --members 2 --keys 2000 --rounds 1",
    "two_builds": "{kvd} {kvd} --workloads SET --commands 2000 --keys 1000 --pairs 1",
}
OTHERS = {"redis_tools", "small_memory"}  # a module, and the program of memory_scenarios


def make_scenario(program):
    def scenario(lab):
        need_program("redis-benchmark", "redis-tools")
        need_program("redis-server", "redis-server")
        need_redis_py()
        check(program.stem in ARGUMENTS, f"add {program.stem} to ARGUMENTS, with a small size")
        arguments = [word.format(kvd=BIN / "kvd") for word in shlex.split(ARGUMENTS[program.stem])]
        done = subprocess.run([sys.executable, program, *arguments], cwd=lab.path, capture_output=True, text=True, timeout=300)
        check_equal(done.returncode, 0, f"exit code after {done.stdout}{done.stderr}")
        check(re.search(r"\d.*\s*\Z", done.stdout), f"the last line has no figure: {done.stdout}")

    scenario.__doc__ = f"bench/scenarios/{program.name} prints its figures"
    return scenario


globals().update({f"scenario_{path.stem}": make_scenario(path) for path in FOLDER.glob("*.py") if path.stem not in OTHERS})
