#!/usr/bin/env python3
"""Writes the flags of kvd and the help of kvctl into their pages in docs/reference.

usage: usage_tables.py KVCTL [--check]    --check changes nothing and fails if a page is not up to date
"""

import re
import subprocess
import sys

from simulation_tables import ROOT, TEXT, joined, table

BEGIN, END = "<!-- usage: made by tools/usage_tables.py -->\n", "<!-- end of usage -->"
KINDS = {"": "", "while_running": "live", "command_line": "command line only", "test": "for tests"}


def kvd_usage() -> str:
    """Reads the source, because the layout of `kvd --help` depends on the version of CLI11."""
    source = (ROOT / "server/config/flags.cc").read_text()
    flags = re.findall(rf"Flag\{{\s*{TEXT},\s*{TEXT},\s*{TEXT}(?:,\s*Flag::Kind::(\w+))?\}}", source)
    if len(flags) != source.count("Flag{"):
        sys.exit("usage_tables: a row of flags.cc has an unknown form")
    rows = [(f"`{joined(name)} {joined(value)}".strip() + "`", joined(text), KINDS[kind]) for name, value, text, kind in flags]
    return table("| Flag | Meaning | Kind |", [*rows])


def kvctl_usage(kvctl: str) -> str:
    overview = subprocess.check_output([kvctl, "help"], text=True)
    sections = [f"```text\n{overview}```\n"]
    for command in re.findall(r"^  (?!kvctl)([a-z][a-z-]*) ", overview, re.MULTILINE):
        text = subprocess.check_output([kvctl, "help", command], text=True)
        without_global_options = text.rsplit("\n\n", 1)[0]
        sections.append(f"### kvctl {command}\n\n```text\n{without_global_options}\n```\n")
    return "\n".join(sections)


def main() -> None:
    if len(sys.argv) < 2 or sys.argv[1].startswith("-") or sys.argv[2:] not in ([], ["--check"]):
        sys.exit(__doc__)
    kvctl, check = sys.argv[1], bool(sys.argv[2:])
    for name, usage in ("kvd", kvd_usage()), ("kvctl", kvctl_usage(kvctl)):
        page = ROOT / f"docs/reference/{name}.md"
        old = page.read_text()
        new = old[: old.index(BEGIN)] + BEGIN + usage + old[old.index(END) :]
        if not check:
            page.write_text(new)
        elif new != old:
            sys.exit(f"{page.relative_to(ROOT)} is not up to date: run tools/usage_tables.py {kvctl}")


if __name__ == "__main__":
    main()
