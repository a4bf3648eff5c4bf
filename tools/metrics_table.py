#!/usr/bin/env python3
"""Writes the table of docs/reference/metrics.md, which has every metric of the page /metrics, from its source.

usage: metrics_table.py [--check | --self-test]    --check changes nothing and fails if the page is not up to date
"""

import pathlib
import re
import sys

from simulation_tables import TEXT, joined, table

ROOT = pathlib.Path(__file__).resolve().parents[1]
PAGE = ROOT / "docs/reference/metrics.md"
SOURCE = ROOT / "server" / "http" / "pages.cc"
BEGIN, END = "<!-- metrics: made by tools/metrics_table.py -->\n", "<!-- end of metrics -->"


def metrics(source: str) -> list[tuple[str, ...]]:
    """Name, type, labels and meaning of each metric. Its labels stand between its name and the next metric."""
    found = list(re.finditer(rf"\.(gauge|counter|histogram)\(\s*{TEXT},\s*{TEXT}\)", source))
    rows = []
    for one, following in zip(found, [*found[1:], None], strict=True):
        kind, name, meaning = one.groups()
        samples = source[one.end() : following.start() if following else len(source)]
        labels = dict.fromkeys(re.findall(r'\{"(\w+)",', samples.split("\n}\n")[0]))
        labels |= dict.fromkeys(["peer", "node"] if re.search(r"\bper_(heard_)?peer\(", samples) else [])
        labels |= dict.fromkeys(["service", "direction", "db", "subject"] if "per_service(" in samples else [])
        rows.append((f"`{joined(name)}`", kind, " ".join(f"`{label}`" for label in labels), joined(meaning)))
    return sorted(rows)


def with_table(page: str, source: str) -> str:
    begin = page.index(BEGIN) + len(BEGIN)
    return page[:begin] + table("| Metric | Type | Labels | Meaning |", metrics(source)) + page[page.index(END) :]


def self_test() -> int:
    source = ('text.gauge("b_bytes", "Memory "\n    "of b.").sample(b);\ntext.counter("a_total", "All a.");\n'
              'for (x : all) {\n  text.sample(x, {{"door", "peer"}, {"reason", x}});\n}\n')
    written = with_table(f"text\n{BEGIN}old\n{END}\n", source)
    expected = ["| `a_total` | counter | `door` `reason` | All a. |", "| `b_bytes` | gauge |  | Memory of b. |"]
    wrong = [f"missing: {line}" for line in expected if line not in written.splitlines()]
    wrong += ["the old table is still there"] if "old" in written else []
    print("\n".join([*wrong, f"metrics_table self-test: {len(wrong)} mistakes"]))
    return 1 if wrong else 0


def main() -> int:
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    page = PAGE.read_text()
    written = with_table(page, SOURCE.read_text())
    if sys.argv[1:] != ["--check"]:
        PAGE.write_text(written)
    elif written != page:
        print(f"{PAGE.relative_to(ROOT)} is not up to date: run tools/metrics_table.py")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())
