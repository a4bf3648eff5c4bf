#!/usr/bin/env python3
"""Writes the table of checkers in docs/internals/simulation.md from the simulator's sources, and checks that every mutant is hunted.

usage: simulation_tables.py [--check | --self-test]    --check changes nothing and fails if the page is not up to date
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
PAGE = ROOT / "docs/internals/simulation.md"
SIMULATOR = ROOT / "tests" / "sim"
BEGIN, END = "<!-- checkers: made by tools/simulation_tables.py -->\n", "<!-- end of checkers -->"
SHIPPED = ("crdt", "storage", "wire", "server", "client")  # folders in which mutants are planted
TEXT = r'((?:"(?:[^"\\]|\\.)*"\s*)+)'  # a C++ string, perhaps in several parts


def joined(parts: str) -> str:
    """The characters of a C++ string, for a cell of a table."""
    text = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', parts))
    return text.replace('\\"', '"').replace("||", "‖").replace("|", "\\|")


def table(heads: str, rows: list[tuple[str, ...]]) -> str:
    lines = [heads, re.sub(r"[^|]+", "---", heads), *("| " + " | ".join(row) + " |" for row in rows)]
    return "\n".join(lines) + "\n"


def checkers(source: str) -> list[tuple[str, ...]]:
    found = re.findall(rf"Checker\(\s*{TEXT},\s*{TEXT}\)", source)
    return sorted((joined(rule), joined(guarded)) for rule, guarded in found)


def mutants(source: str) -> set[str]:
    return set(re.findall(r'Mutant\{\s*"(\w+)"', source))


def with_table(page: str, source: str) -> str:
    """The page with its table replaced by the one that the source gives."""
    if BEGIN not in page or END not in page:
        raise ValueError(f"{PAGE.name} has no place for the table of checkers")
    return page[: page.index(BEGIN)] + BEGIN + table("| Rule | Property |", checkers(source)) + page[page.index(END) :]


def not_hunted(source: str, shipped: str) -> list[str]:
    """Mutants that are planted and not hunted, or the other way round."""
    planted = set(re.findall(r'\bmutant\("(\w+)"\)', shipped))
    hunted = mutants(source)
    return ([f"mutant {name} is planted, and tests/sim/mutants.cc does not hunt it" for name in sorted(planted - hunted)]
            + [f"mutant {name} of tests/sim/mutants.cc is not planted" for name in sorted(hunted - planted)])


def text_of(folder: pathlib.Path) -> str:
    return "".join(path.read_text() for path in sorted(folder.rglob("*")) if path.suffix in (".h", ".cc"))


def self_test() -> int:
    source = ('NoLoss() : Checker("I7", "a write \\"stays\\"") {}\n'
              'Mutant{"late", "a reply comes late", "", 50},\nMutant{"early", "it comes early", "too_soon", 0},\n')
    written = with_table(f"text\n{BEGIN}old\n{END}\n", source)
    wrong = ["the checker is missing"] if '| I7 | a write "stays" |' not in written.splitlines() else []
    wrong += ["the old table is still there"] if "old" in written else []
    wrong += ["a second run changes something"] if with_table(written, source) != written else []
    wrong += ["a new checker changes nothing"] if with_table(written, source + 'Checker("I8", "new")') == written else []
    wrong += ["a mutant that nobody hunts is not told"] if len(not_hunted(source, 'mutant("late") mutant("lost")')) != 2 else []
    print("\n".join([*wrong, f"simulation_tables self-test: {len(wrong)} mistakes"]))
    return 1 if wrong else 0


def main() -> int:
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    source, page = text_of(SIMULATOR), PAGE.read_text()
    wrong = not_hunted(source, "".join(text_of(ROOT / folder) for folder in SHIPPED))
    written = with_table(page, source)
    if sys.argv[1:] == ["--check"]:
        wrong += [f"{PAGE.relative_to(ROOT)} is not up to date: run tools/simulation_tables.py"] if written != page else []
    else:
        PAGE.write_text(written)
    print("\n".join(wrong), end="\n" if wrong else "")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
