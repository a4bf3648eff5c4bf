"""The test tools themselves: they fail when they should, and count skips as skips."""

import os
import subprocess

from harness import HANG_TIMEOUT, ROOT, Failed, check, check_equal, cut_off, need_program

SAMPLES = """
import harness
runs = []
def is_repeat():
    runs.append(1)
    return len(runs) > 1
def scenario_hang(lab):
    done = is_repeat()
    harness.eventually(lambda: done, "the end", seconds=0)
def scenario_timeout(lab):
    if not is_repeat():
        raise TimeoutError
def scenario_slow(lab):
    harness.check_in_time(is_repeat(), "too slow")
def scenario_tool(lab):
    harness.need_program("no-such-program", "none")
"""
RUN_SAMPLE = [str(ROOT / "tests" / "e2e" / "run"), "samples", "-k"]


def ending_of(lab, *command, ci=""):
    """(exit code, last line but one, last line)"""
    (lab.path / "samples.py").write_text(SAMPLES)
    environment = {**os.environ, "PYTHONPATH": str(lab.path), "CI": ci}
    done = subprocess.run(command, cwd=lab.path, env=environment, capture_output=True, text=True, timeout=HANG_TIMEOUT)
    return done.returncode, *done.stdout.splitlines()[-2:]


def scenario_repeats_and_skips(lab):
    """only a missed bound on time is repeated; a missing tool is a skip, and in CI a failure"""
    failure = (1, "0 skipped, 0 repeated", "0 passed, 1 failed")
    check_equal(ending_of(lab, *RUN_SAMPLE, "hang"), failure, "a hang")
    check_equal(ending_of(lab, *RUN_SAMPLE, "timeout"), failure, "a timeout")
    check_equal(ending_of(lab, *RUN_SAMPLE, "slow"), (0, "0 skipped, 1 repeated", "1 passed, 0 failed"), "a missed bound")
    check_equal(ending_of(lab, *RUN_SAMPLE, "tool"), (77, "1 skipped, 0 repeated", "0 passed, 0 failed"), "a missing tool")
    check_equal(ending_of(lab, *RUN_SAMPLE, "tool", ci="true"), failure, "a missing tool in CI")


def scenario_summary(lab):
    """the summary of CTest's results counts no skip as passed, and a missing program as failed"""
    need_program("ctest", "cmake")
    run = " ".join(f'"{word}"' for word in RUN_SAMPLE)
    (lab.path / "CTestTestfile.cmake").write_text(f"""
        add_test(slow {run} slow)
        add_test(tool {run} tool)
        set_tests_properties(tool PROPERTIES SKIP_RETURN_CODE 77)
        add_test(unit echo "MESSAGE: SKIP: needs root\n[doctest] test cases: 5 | 5 passed | 0 failed | 2 skipped")
        add_test(missing no-such-program)
    """)
    ending_of(lab, "ctest", "--output-junit", "results.xml")
    summary = ending_of(lab, ROOT / "tools" / "test_summary.py", "results.xml")
    check_equal(summary, (1, "4 skipped, 1 repeated", "5 passed, 1 failed"), "the summary")


def scenario_partition_is_no_convergence(lab):
    """wait_converged fails during a partition, unless the absent member is named"""
    a, b = lab.cluster("a", "b")
    with cut_off(b):
        b.ok("set", "k", "v")
        b.wait_converged(absent=["a"])
        message = ""
        try:
            b.wait_converged(5)
        except Failed as failure:
            message = str(failure)
        check(message, "wait_converged passes while only b has the key")
    a.wait_converged()
    check_equal(a.ok("get", "k"), "v", "the key after the partition")
