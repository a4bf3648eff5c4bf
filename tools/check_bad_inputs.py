#!/usr/bin/env python3
"""tests/bad-inputs.md has every row of our list of bad inputs, and every test that it names exists."""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
PAGE = ROOT / "tests/bad-inputs.md"
# The list has gaps where rows were joined.
MISSING = {4, 8, 12, 16, 20, 24, 28, 32, 36, 40, 44, 48, 52, 56, 60, 64, 68, 72, 76, 80, 84, 88, 92, 96, 100, 104, 108, 112}
MISSING |= {116, 120, 124, 128, 132, 136, 140, 144, 148}
ROWS = set(range(1, 151)) - MISSING


def rows_of(text):
    found = set()
    for numbers in re.findall(r"^\| ([0-9, ]+) \|", text, re.M) + re.findall(r"\b[Rr]ows? ([0-9][0-9, and]*)", text):
        found |= {int(number) for number in re.findall(r"[0-9]+", numbers)}
    return found


def main():
    text = PAGE.read_text()
    sources = [path for path in (ROOT / "tests").rglob("*") if path.suffix in (".cc", ".py")]
    # A long name is written in parts that the compiler joins.
    tests = re.sub(r'"\s*\n\s*"', "", "\n".join(path.read_text() for path in sources))
    wrong = [f"row {row} is missing" for row in sorted(ROWS - rows_of(text))]
    named = [name for line in text.splitlines() if line.startswith("|") for name in re.findall(r'"([^"]+)"', line)]
    wrong += [f'there is no test "{name}"' for name in named if name not in tests]
    for reason in wrong:
        print(f"{PAGE.relative_to(ROOT)}: {reason}", file=sys.stderr)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
