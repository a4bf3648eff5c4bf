#!/usr/bin/env python3
"""docs/reference/messages.md names every warning, error and reason of the server and every alert, and quotes no text that does not exist.

usage: check_messages.py [--self-test]
"""

import pathlib
import re
import sys

ROOT = pathlib.Path(__file__).resolve().parents[1]
PAGE = ROOT / "docs/reference/messages.md"
ALERTS = ROOT / "deploy" / "monitoring" / "alerts.yml"
TEXT = r'"((?:[^"\\]|\\.)*)"'
WRITTEN = re.compile(
    r"(?:event|report)\(\s*Severity::(?:warning|error),(.*?)\);"  # lines of the log by the core
    r"|\blog_?\.(?:warning|error)\((.*?)[,)]"  # and by the shell
    r"|reasons\s*\.(?:push_back|emplace_back)\((.*?)\);",  # /readyz, /health
    re.DOTALL,
)


def joined(source: str) -> str:
    """The compiler joins the parts of a long text."""
    return re.sub(r'(?<!\\)"\s*\n\s*"', "", source)


def messages(source: str) -> list[list[str]]:
    """The fixed parts of each message, without those that are too short to find it by."""
    found = [re.findall(TEXT, "".join(groups)) for groups in WRITTEN.findall(joined(source).replace('\\"', "'"))]
    return [[part for part in parts if len(part) >= 6] for parts in found if parts]


def quotations(page: str) -> list[str]:
    """The fixed parts of the messages in the first column, without alerts, words of Redis and names of fields."""
    cells = [line.split("|")[1] for line in page.splitlines() if line.startswith("| ")]
    quoted = [text for cell in cells for text in re.findall(r"`([^`]+)`", cell)]
    parts = [part.strip() for text in quoted for part in text.split("…")]
    return [part for part in parts if " " in part]


def mentions(page: str, message: list[str]) -> bool:
    """Whether the page quotes a part of the message that is long enough to be found."""
    return any(quoted in part or part in quoted for quoted in quotations(page) if len(quoted) >= 8 for part in message)


def problems(page: str, sources: str, alerts: str) -> list[str]:
    text = joined(sources).replace('\\"', '"')
    wrong = [f"no program says '{part}'" for part in quotations(page) if part not in text]
    wrong += [f"the message '{'…'.join(message)}' is missing" for message in messages(sources) if not mentions(page, message)]
    wrong += [f"the alert {alert} is missing" for alert in re.findall(r"alert: (\w+)", alerts) if f"`{alert}`" not in page]
    return wrong


def self_test() -> int:
    source = 'log.warning("a disk "\n  "is slow", {});\nreasons.push_back("the link to " + name + " is cut");\nclient("no such page");'
    page = "| `a disk is slow` | |\n| `the link to … is cut` | |\nalert `Slow`\n"
    cases = [
        (problems(page, source, "alert: Slow"), []),
        (problems(page, source, "alert: Fast"), ["the alert Fast is missing"]),
        (problems(page.replace("slow", "full"), source, ""),
         ["no program says 'a disk is full'", "the message 'a disk is slow' is missing"]),
    ]  # fmt: skip
    for found, expected in cases:
        if found != expected:
            print(f"expected {expected}, found {found}", file=sys.stderr)
            return 1
    return 0


def main() -> int:
    if sys.argv[1:] == ["--self-test"]:
        return self_test()
    folders = (ROOT / folder for folder in ("server", "storage", "client", "wire", "common"))
    files = sorted(path for folder in folders for path in folder.rglob("*") if path.suffix in (".cc", ".h"))
    wrong = problems(PAGE.read_text(), "\n".join(path.read_text() for path in files), ALERTS.read_text())
    for reason in wrong:
        print(f"{PAGE.relative_to(ROOT)}: {reason}", file=sys.stderr)
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
