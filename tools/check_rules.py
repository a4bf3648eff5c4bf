#!/usr/bin/env python3
"""Checks what the code cites: rules (R5.2), invariants (I6), decisions (0017).

Each cited rule has a heading in docs/internals/replication.md, and each heading there is
cited somewhere else or ends in "(general)". Each cited decision has a file in
docs/internals/decisions/, and the list of that folder links to each file.

usage: check_rules.py              prints the mistakes and exits 1
       check_rules.py --self-test  plants mistakes and proves that each is found
"""

import pathlib
import re
import subprocess
import sys
from collections.abc import Iterator

ROOT = pathlib.Path(__file__).resolve().parent.parent
RULES = "docs/internals/replication.md"
DECISIONS = "docs/internals/decisions/"
RULE = re.compile(r"\b(?:R\d+\.\d+|I\d+)\b")
DECISION = re.compile(r"\bdecisions?[ /](0\d{3})\b", re.IGNORECASE)
HEADING = re.compile(r"### (R\d+\.\d+|I\d+) .*")
# This file plants mistakes.
SKIPPED = ("tools/check_rules.py", "tests/golden/", "docs/images/")


def tracked_files() -> dict[str, str]:
    """The text of each tracked file by its path, binary files left out."""
    listed = subprocess.run(
        ["git", "-C", str(ROOT), "ls-files", "-z"],
        check=True, capture_output=True, text=True).stdout
    files = {}
    for path in listed.split("\0"):
        if path and not path.startswith(SKIPPED) and (ROOT / path).is_file():
            try:
                files[path] = (ROOT / path).read_text(encoding="utf-8")
            except UnicodeDecodeError:
                continue
    return files


def mistakes(files: dict[str, str]) -> Iterator[str]:
    headings: dict[str, tuple[int, str]] = {}
    for number, line in enumerate(files.get(RULES, "").splitlines(), 1):
        if heading := HEADING.fullmatch(line):
            if heading[1] in headings:
                yield f"{RULES}:{number}: {heading[1]} has two headings"
            headings[heading[1]] = (number, line)
    listed = files.get(DECISIONS + "README.md", "")
    for path in files:
        name = path.removeprefix(DECISIONS)
        if path.startswith(DECISIONS) and name != "README.md" and f"({name})" not in listed:
            yield f"{path}: {DECISIONS}README.md does not list it"
    decisions = {path.removeprefix(DECISIONS)[:4]
                 for path in files if path.startswith(DECISIONS)}
    cited = set()
    for path, text in files.items():
        for number, line in enumerate(text.splitlines(), 1):
            for rule in RULE.findall(line):
                if path != RULES:
                    cited.add(rule)
                if rule not in headings:
                    yield f"{path}:{number}: {rule} has no heading in {RULES}"
            for decision in DECISION.findall(line):
                if decision not in decisions:
                    yield f"{path}:{number}: there is no decision {decision}"
    for rule, (number, line) in headings.items():
        if rule not in cited and not line.endswith("(general)"):
            yield f"{RULES}:{number}: nothing cites {rule}"


def self_test() -> int:
    rules = "### R1.1 One\n### R1.2 Two (general)\n### I1 Three\n"
    right = {RULES: rules, "a.cc": "// R1.1, I1, decision 0001\n",
             DECISIONS + "0001-a-title.md": "# 0001\n",
             DECISIONS + "README.md": "- [0001](0001-a-title.md) A title\n"}
    planted = [
        ("a rule without a heading", {"b.cc": "// R1.3\n"}),
        ("an invariant without a heading", {"b.cc": "// (I2)\n"}),
        ("a rule cited by the page alone", {RULES: rules + "See R2.1.\n"}),
        ("a heading that nothing cites", {RULES: rules + "### R1.3 Four\n"}),
        ("a heading twice", {RULES: rules + "### R1.1 One\n"}),
        ("a decision without a file", {"b.cc": "// decision 0002\n"}),
        ("a decision that is not in the list", {DECISIONS + "0002-b.md": "# 0002\n"}),
        ("a link to no decision", {"b.md": "(decisions/0002-gone.md)\n"}),
    ]
    failed = [f"no mistake, but: {found}" for found in mistakes(right)]
    for name, files in planted:
        if len(list(mistakes({**right, **files}))) != 1:
            failed.append(f"not found, or not alone: {name}")
    print("\n".join([*failed, f"check_rules self-test: {len(planted)} mistakes"
                     f" planted, {len(failed)} failures"]))
    return 1 if failed else 0


def main() -> int:
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    found = list(mistakes(tracked_files()))
    for mistake in found:
        print(mistake)
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
