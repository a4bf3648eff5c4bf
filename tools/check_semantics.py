#!/usr/bin/env python3
"""Every line of the table of docs/reference/merge-rules.md has rows in tests/semantics.txt, and every heading there is such a line.

usage: check_semantics.py [--self-test]
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
PAGE = ROOT / "docs/reference/merge-rules.md"
ROWS = ROOT / "tests" / "semantics.txt"


def lines_of(page: str) -> set[str]:
    table = page.split("| Operations | Result on every node |\n|---|---|\n")[1].split("\n\n")[0]
    return {line.split(" | ")[0].removeprefix("| ").replace("`", "") for line in table.splitlines()}


def headings_with_rows(rows: str) -> set[str]:
    return set(re.findall(r"^([^ #\n].*)\n  [^ ]", rows, re.MULTILINE))


def differences(page: str, rows: str) -> list[str]:
    lines, headings = lines_of(page), headings_with_rows(rows)
    return ([f"{PAGE.relative_to(ROOT)}: no row of tests/{ROWS.name} tests '{line}'" for line in sorted(lines - headings)]
            + [f"tests/{ROWS.name}: {PAGE.relative_to(ROOT)} has no line '{heading}'" for heading in sorted(headings - lines)])


def self_test() -> int:
    page = "| Operations | Result on every node |\n|---|---|\n| `SET` ‖ `SET` | the later |\n| `SET` ‖ `DEL` | the SET |\n\n## Expiry\n"
    fine = "# comment\n\nSET ‖ SET\n  a sentence\n    a: SET K x\n\nSET ‖ DEL\n  a sentence\n    a: SET K x\n"
    wrong = [
        *differences(page, fine),
        *(["a line without rows is not told"] if len(differences(page, fine.replace("SET ‖ DEL\n  a", "SET ‖ DEL\n\n  a"))) != 1 else []),
        *(["a heading without a line is not told"] if len(differences(page, fine + "\nINCR\n  a sentence\n")) != 1 else []),
    ]
    print("\n".join([*wrong, f"check_semantics self-test: {len(wrong)} mistakes"]))
    return 1 if wrong else 0


def main() -> int:
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    found = differences(PAGE.read_text(), ROWS.read_text())
    print("\n".join(found), end="\n" if found else "")
    return 1 if found else 0


if __name__ == "__main__":
    sys.exit(main())
