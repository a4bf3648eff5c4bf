#!/usr/bin/env python3
"""Writes the tables of docs/internals/simulation.md (checkers, mutants, scenarios) from the sources of the simulator.

usage: simulation_tables.py [--check | --self-test]    --check changes nothing and fails if the page is not up to date
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
PAGE = ROOT / "docs/internals/simulation.md"
SIMULATOR = ROOT / "tests" / "sim"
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


def mutants(source: str) -> list[tuple[str, ...]]:
    found = re.findall(rf"Mutant\{{\s*{TEXT},\s*{TEXT},\s*{TEXT},\s*(\d+)(?:,\s*\"[^\"]+\")?\}}", source)
    return [(f"`{joined(name)}`", joined(mistake), f"`{joined(scenario)}`" if joined(scenario) else f"{seeds} seeds")
            for name, mistake, scenario, seeds in found]


def scenarios(source: str) -> list[tuple[str, ...]]:
    found = re.findall(rf"Scenario\{{\s*{TEXT},\s*{TEXT},\s*\w+\}}", source)
    return [(f"`{joined(name)}`", joined(sentence)) for name, sentence in found]


def with_tables(page: str, source: str) -> str:
    """The page with each table replaced by the one that the source gives."""
    tables = {
        "checkers": table("| Rule | Property |", checkers(source)),
        "mutants": table("| Mutant | Mistake | Found by |", mutants(source)),
        "scenarios": table("| Scenario | Shows |", scenarios(source)),
    }
    for name, text in tables.items():
        begin, end = f"<!-- {name}: made by tools/simulation_tables.py -->\n", f"<!-- end of {name} -->"
        if begin not in page or end not in page:
            raise ValueError(f"{PAGE.name} has no place for the table of {name}")
        page = page[: page.index(begin) + len(begin)] + text + page[page.index(end) :]
    return page


def not_hunted(source: str, shipped: str) -> list[str]:
    """Mutants that are planted and not hunted, or the other way round."""
    planted = set(re.findall(r'\bmutant\("(\w+)"\)', shipped))
    hunted = {row[0].strip("`") for row in mutants(source)}
    return ([f"mutant {name} is planted, and tests/sim/mutants.cc does not hunt it" for name in sorted(planted - hunted)]
            + [f"mutant {name} of tests/sim/mutants.cc is not planted" for name in sorted(hunted - planted)])


def text_of(folder: pathlib.Path) -> str:
    return "".join(path.read_text() for path in sorted(folder.rglob("*")) if path.suffix in (".h", ".cc"))


def self_test() -> int:
    source = ('NoLoss() : Checker("I7", "a write \\"stays\\"") {}\n'
              'Mutant{"late", "a reply "\n    "comes late", "", 50},\nMutant{"early", "it comes early", "too_soon", 0},\n'
              'Scenario{"too_soon", "SET || SET: the later", too_soon},\n')
    page = "".join(f"text\n<!-- {name}: made by tools/simulation_tables.py -->\nold\n<!-- end of {name} -->\n"
                   for name in ("checkers", "mutants", "scenarios"))
    written = with_tables(page, source)
    expected = ['| I7 | a write "stays" |', "| `late` | a reply comes late | 50 seeds |", "| `early` | it comes early | `too_soon` |",
                "| `too_soon` | SET ‖ SET: the later |"]
    wrong = [f"missing: {line}" for line in expected if line not in written.splitlines()]
    wrong += ["the old table is still there"] if "old" in written else []
    wrong += ["a second run changes something"] if with_tables(written, source) != written else []
    wrong += ["a new scenario changes nothing"] if with_tables(written, source + 'Scenario{"new", "new", f}') == written else []
    wrong += ["a mutant that nobody hunts is not told"] if len(not_hunted(source, 'mutant("late") mutant("lost")')) != 2 else []
    print("\n".join([*wrong, f"simulation_tables self-test: {len(wrong)} mistakes"]))
    return 1 if wrong else 0


def main() -> int:
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    source, page = text_of(SIMULATOR), PAGE.read_text()
    wrong = not_hunted(source, "".join(text_of(ROOT / folder) for folder in SHIPPED))
    written = with_tables(page, source)
    if sys.argv[1:] == ["--check"]:
        wrong += [f"{PAGE.relative_to(ROOT)} is not up to date: run tools/simulation_tables.py"] if written != page else []
    else:
        PAGE.write_text(written)
    print("\n".join(wrong), end="\n" if wrong else "")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
