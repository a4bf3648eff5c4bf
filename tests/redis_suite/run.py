#!/usr/bin/env python3
"""Runs the test suite of Redis 7.0.15 against kvd. Prints a line for each unit and each failure, then 'N passed, N failed'.

The suite is Debian's source of redis-server, and is downloaded once into build/. hooks.tcl makes it start kvd. skipped.txt names
the tests that kvd does not pass, each with its reason. Some tests depend on timing, so a unit that fails runs again, alone,
unless it hung or lost its server. The summary counts these repeats.

With --strong all keys are strong, and the suite talks to a follower of three voters. skipped_when_strong.txt names more tests then.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import sys
import tarfile
import tempfile

HERE = pathlib.Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "e2e" / "support"))

import harness  # noqa: E402

ARCHIVE = "redis_7.0.15.orig.tar.gz"

# The units about commands. The others test the files, replication, cluster, memory, buffers, ports and shutdown of Redis.
QUICK_UNITS = """acl acl-v2 auth bitfield expire functions info info-command introspection introspection-2 keyspace latency-monitor
    multi pause pubsub pubsubshard quit scripting slowlog tracking type/incr type/list type/stream-cgroups""".split()
SLOW_UNITS = """bitops dump geo hyperloglog other protocol scan sort type/hash type/list-2 type/list-3 type/set type/stream
    type/string type/zset""".split()
# The suite's own marks on tests that need a replica or evict keys, and on those that look inside a HyperLogLog.
SKIPPED_TAGS = "repl needs:repl cluster needs:config-maxmemory needs:pfdebug".split()

PORTS_OF_UNIT = 24  # the suite takes its own port from the 32 below its first
ATTEMPTS = 3


@dataclasses.dataclass
class Outcome:
    unit: str
    passed: int
    skipped: set
    failures: list  # the text of each
    may_repeat: bool


def download():
    command = ["cmake", "-DSOURCE=redis", f"-DFOLDER={harness.BIN.parent}", "-P", harness.ROOT / "cmake" / "StarlingSources.cmake"]
    done = subprocess.run(command, capture_output=True, text=True)
    if done.returncode != 0:
        raise harness.Skip(done.stderr.strip())
    return harness.BIN.parent / ARCHIVE


def unpack(archive, place):
    with tarfile.open(archive) as source:
        source.extractall(place, [member for member in source if member.name.split("/")[1:2] == ["tests"]])
    (suite,) = pathlib.Path(place).iterdir()
    with open(suite / "tests" / "support" / "util.tcl", "a") as last_helper:
        last_helper.write(f"\nsource {{{HERE / 'hooks.tcl'}}}\n")
    return suite


def read_skipped(is_strong):
    """unit -> names of tests; "uses" -> patterns of their code"""
    skipped = {}
    text = (HERE / "skipped.txt").read_text() + ((HERE / "skipped_when_strong.txt").read_text() if is_strong else "")
    for line in text.splitlines():
        if line and not line.startswith("#"):
            unit, name = line.split(maxsplit=1)
            skipped.setdefault(unit, set()).add(name)
    return skipped


def run_unit(archive, unit, skipped, first_port, options):
    timeout = (12 if options.strong and unit in SLOW_UNITS else 3) * harness.PATIENCE  # some tests send 100,000 commands one by one
    command = ["tclsh", "tests/test_helper.tcl", "--single", f"unit/{unit}", "--clients", "1", "--durable", "--no-latency",
               "--ignore-encoding", "--ignore-digest", "--timeout", str(timeout),
               "--baseport", str(first_port), "--portcount", str(PORTS_OF_UNIT),
               "--tags", " ".join(f"-{tag}" for tag in SKIPPED_TAGS),
               *(word for name in skipped.get(unit, ()) for word in ("--skiptest", name))]  # fmt: skip
    environment = {**os.environ, "TERM": "dumb", "STARLING_BIN": str(harness.BIN), "STARLING_KVD_FLAGS": options.kvd_flags,
                   "STARLING_STRONG": str(options.strong), "STARLING_SKIPPED_CODE": "|".join(skipped["uses"])}  # fmt: skip
    with tempfile.TemporaryDirectory(prefix="starling-redis-suite-") as place, tempfile.TemporaryFile() as output:
        process = subprocess.Popen(command, cwd=unpack(archive, place), env=environment, stdout=output, stderr=output,
                                   start_new_session=True)  # fmt: skip
        try:
            process.wait()
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)  # the servers of a unit that has broken off
        output.seek(0)
        return read_outcome(unit, output.read().decode(errors="replace"))


def read_outcome(unit, output):
    reports = re.findall(r"^\[(\w+)\]: (.*?)(?=^\[|^ +The End|\Z)", output, re.MULTILINE | re.DOTALL)
    outcome = Outcome(
        unit,
        passed=sum(kind == "ok" for kind, _ in reports),
        skipped={text.strip() for kind, text in reports if kind == "skip"},
        failures=[text.strip() for kind, text in reports if kind in ("err", "exception", "TIMEOUT")],
        may_repeat=not re.search(r"\[TIMEOUT\]|I/O error reading reply|connection refused", output),
    )
    if not outcome.failures and (outcome.passed == 0 or "All tests passed" not in output):
        outcome.failures.append(f"the unit did not run to its end: {output[-1000:]}")
    return outcome


def report(outcome, expected_skips):
    if not outcome.failures:
        outcome.failures = [f"skipped.txt names a test that does not exist: {name}" for name in expected_skips - outcome.skipped]
    print(f"{'FAIL' if outcome.failures else 'ok':5} {outcome.unit}: {outcome.passed} tests, {len(outcome.skipped)} skipped", flush=True)
    for failure in outcome.failures:
        print("\n".join("      " + line[:300] for line in failure.splitlines()[:4]), flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("units", nargs="*", metavar="UNIT", help="such as multi or type/list; default: all")
    parser.add_argument("--quick", action="store_true", help="leave out the units that take long")
    parser.add_argument("--strong", action="store_true", help="on strong keys, at a follower")
    parser.add_argument("--kvd-flags", default="", help="for example '--long-cells 2 --checkpoint-age 50'")
    parser.add_argument("--attempts", type=int, default=ATTEMPTS, help="of a unit that fails; default: %(default)s")
    parser.add_argument("-j", "--jobs", type=int, default=3, choices=range(1, 16), metavar="N", help="units at a time")
    options = parser.parse_args()
    try:
        harness.need_program("tclsh", "tcl")
        archive = download()
    except harness.Skip as reason:
        is_needed = os.environ.get("CI") == "true"
        print(f"{'FAIL' if is_needed else 'SKIP'}    0.0 s  the test suite of Redis: {reason}")  # as tests/e2e/run prints it
        return harness.summarize(passed=0, failed=int(is_needed), skipped=int(not is_needed), repeated=0)

    if options.strong:
        harness.keep_files_in_memory()
    skipped = read_skipped(options.strong)
    units = options.units or (QUICK_UNITS if options.quick else SLOW_UNITS + QUICK_UNITS)
    free_ports = [harness.PORTS[32 + job * (32 + PORTS_OF_UNIT)] for job in range(options.jobs)]

    def run(unit):
        first_port = free_ports.pop()
        try:
            return run_unit(archive, unit, skipped, first_port, options)
        finally:
            free_ports.append(first_port)

    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        outcomes = list(pool.map(run, units))
    repeated = 0
    for i, unit in enumerate(units):
        for _ in range(options.attempts - 1):
            if outcomes[i].failures and outcomes[i].may_repeat:
                repeated += 1
                print(f"LATE    0.0 s  {unit}: {outcomes[i].failures[0].splitlines()[0][:200]}", flush=True)
                outcomes[i] = run(unit)
        report(outcomes[i], skipped.get(unit, set()))
    failed = sum(len(outcome.failures) for outcome in outcomes)
    skips = sum(len(outcome.skipped) for outcome in outcomes)
    print(f"SKIP    0.0 s  {skips} tests, for the reasons in skipped.txt")
    return harness.summarize(sum(outcome.passed for outcome in outcomes), failed, skips, repeated)


if __name__ == "__main__":
    sys.exit(main())
