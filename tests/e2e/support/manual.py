"""Runs the commands of the manual as they are written. `names` maps placeholders and example values to those of the test."""

import re
import shlex

from harness import ROOT, check, check_contains, check_equal, run_kvctl


def section(heading):
    """The text under a heading of docs/operate, up to the next heading."""
    pages = "".join(page.read_text() for page in (ROOT / "docs/operate").glob("*.md"))
    found = re.findall(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#|\Z)", pages, re.DOTALL | re.MULTILINE)
    check_equal(len(found), 1, f"sections named '{heading}'")
    return found[0]


def commands(text):
    """The commands of kvctl inside sentences."""
    return re.findall(r"`(kvctl\s[^`]+)`", text)


def with_names(text, names):
    for name, value in (names or {}).items():
        text = text.replace(name, str(value))
    return text


def attempt(node, command, names=None):
    """Goes to `node` unless the command names one."""
    words = shlex.split(with_names(command, names), comments=True)[1:]
    return run_kvctl(*words) if "-n" in words else node.kvctl(*words)


def run(node, command, names=None):
    done = attempt(node, command, names)
    check_equal(done.returncode, 0, f"{command}: {done.stderr}")
    return done.stdout + done.stderr


def transcript(text):
    """Each command of the console blocks, with the lines that it prints."""
    found = re.findall(r"^\$ (.*)\n((?:[^$`].*\n)*)", text, re.MULTILINE)
    check(found, "the section has no commands")
    return [(command, output.splitlines()) for command, output in found]


def without_variable_parts(line):
    """Replaces what differs in each run: durations, sizes, addresses, the leader, and the order of converged members."""
    line = re.sub(r"^(converged after .*: )(.*)", lambda found: found[1] + ", ".join(sorted(found[2].split(", "))), line)
    line = re.sub(r"^leader  \w+, term \d+", "leader  NAME", line)
    return re.sub(r"[\d.]+(?= (ms|bytes)\b)|^[\d.]+:\d+(?= has taken)", "N", line)


def check_output(done, lines, command, names=None):
    """An example shows the whole output or none of it. It may leave out notes, which begin with `kvctl:` and depend on timing."""
    lines = [with_names(line, names) for line in lines]
    notes = [line for line in lines if line.startswith("kvctl:")]
    for note in notes:
        check_contains(done.stderr.splitlines(), note, command)
    if shown := [without_variable_parts(line) for line in lines if line not in notes]:
        printed = [line for line in (done.stdout + done.stderr).splitlines() if not line.startswith("kvctl:")]
        check_equal([without_variable_parts(line) for line in printed], shown, command)


def run_and_compare(node, command, lines, names=None):
    done = attempt(node, command, names)
    check_equal(done.returncode, 0, f"{command}: {done.stderr}")
    check_output(done, lines, command, names)


def replay(node, text, names=None):
    for command, lines in transcript(text):
        run_and_compare(node, command, lines, names)
