#!/usr/bin/env python3
"""Reads CTest's JUnit file; prints what the tests measured or skipped, the end of each failed test's output, and the
lines 'N skipped, N repeated' and 'N passed, N failed'.

A doctest executable counts as many tests as it has cases, and a program that ends with those two lines as many as it says.
Anything else, and an executable that died, counts as one.
Exits 1 unless something passed and nothing failed.
"""

import re
import sys
import xml.etree.ElementTree

COLOURS = re.compile(r"\x1b\[[0-9;]*m")
# Output of a test besides its result: a doctest MESSAGE, the lines below a scenario, the totals of the differential test.
MESSAGE = re.compile(r"MESSAGE: (.*)")
SCENARIO = re.compile(r"(ok  |SKIP|LATE) +[\d.]+ s  (.*)")
TOTALS = re.compile(r"\d+ commands, \d+ differences")
# Lines that tell why a test failed.
TELLING = re.compile(r"ERROR: |FAIL|Failed: |^  [\w.]+(Error|Expired|Closed)\b|runtime error|Sanitizer")
DOCTEST = re.compile(r"test cases:\s*\d+\s*\|\s*(\d+) passed\s*\|\s*(\d+) failed\s*\|\s*(\d+) skipped")
OWN_COUNTS = re.compile(r"^(\d+) skipped, (\d+) repeated\n(\d+) passed, (\d+) failed$", re.MULTILINE)


def output_of(case):
    return COLOURS.sub("", case.findtext("system-out") or "")


def figures(case):
    """What a CTest test measured, a line each."""
    scenario = None
    for line in output_of(case).splitlines():
        if found := SCENARIO.match(line):
            scenario = None if found[1] == "LATE" else found[2]
            if found[1] in ("SKIP", "LATE"):
                yield line
        elif scenario and line.startswith("  "):
            yield f"{scenario}: {line.strip()}"
        else:
            scenario = None
            if found := MESSAGE.search(line):
                yield found[1]
            elif TOTALS.match(line):
                yield line


def failure(case):
    """The name of a failed CTest test and the lines that tell why; none for one that passed."""
    if count(case)[1] == 0:
        return
    yield f"FAILED {case.get('name')} after {float(case.get('time') or 0):.0f} s"
    lines = output_of(case).splitlines()
    telling = [i for i, line in enumerate(lines) if TELLING.search(line)]
    shown = {j for i in telling[:5] for j in range(i - 2, i + 4)} | set(range(len(lines) - 4, len(lines)))
    for i in sorted(shown & set(range(len(lines)))):
        yield f"  {lines[i][:300]}"


def count(case):
    """(passed, failed, skipped, repeated) of one CTest test."""
    ran_nothing = case.find("skipped[@message='SKIP_RETURN_CODE=77']") is not None
    succeeded = case.get("status") == "run" or ran_nothing
    output = output_of(case)
    if summaries := OWN_COUNTS.findall(output):
        skipped, repeated, passed, failed = map(int, summaries[-1])
    elif summary := DOCTEST.search(output):
        returned = output.count("MESSAGE: SKIP: ")  # doctest counts these cases as passed
        passed, failed, skipped, repeated = int(summary[1]) - returned, int(summary[2]), int(summary[3]) + returned, 0
    else:
        passed, failed, skipped, repeated = int(succeeded and not ran_nothing), 0, int(ran_nothing), 0
    if not succeeded and failed == 0:  # the cases passed, the process did not: a leak, a crash at exit
        failed = 1
    return passed, failed, skipped, repeated


def main():
    try:
        cases = xml.etree.ElementTree.parse(sys.argv[1]).getroot().iter("testcase")
        cases = [case for case in cases if case.get("status") != "disabled"]
        counts = [count(case) for case in cases]
        for case in cases:
            for line in figures(case):
                print(f"{case.get('name')}: {line}")
        for case in cases:
            for line in failure(case):
                print(line)
    except (OSError, xml.etree.ElementTree.ParseError) as error:
        print(f"no test results: {error}")
        counts = [(0, 1, 0, 0)]
    passed, failed, skipped, repeated = (sum(c[i] for c in counts) for i in range(4))
    print(f"{skipped} skipped, {repeated} repeated")
    print(f"{passed} passed, {failed} failed")
    return 0 if passed and not failed else 1


sys.exit(main())
