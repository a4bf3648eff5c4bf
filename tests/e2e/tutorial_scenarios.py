"""docs/guide: every command prints the output that stands there, and the tutorial's code is that of the examples."""

import os
import re
import shlex
import subprocess
import textwrap

from harness import BIN, PIPE_PATIENCE, ROOT, TooLate, check, check_contains, check_equal, need_program, need_redis_py
from semantics_scenarios import converge

README = ROOT / "README.md"
QUICKSTART = ROOT / "docs/guide/quickstart.md"
TUTORIAL = ROOT / "docs/guide/tutorial.md"
PATTERNS = ROOT / "docs/guide/patterns.md"
EXAMPLES = ROOT / "examples"
DOORS = {"client": "127.0.0.1:7001", "peer": "127.0.0.1:7002", "resp": "127.0.0.1:6380", "http": "127.0.0.1:7080"}


def blocks(page, kind):
    """The code blocks of the page that are of this kind."""
    return re.findall(rf"^```{kind}\n(.*?)^```$", page.read_text(), re.MULTILINE | re.DOTALL)


def commands_and_outputs(page):
    """Returns the commands after '$ ' and the output below each."""
    for block in blocks(page, "console"):
        for part in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]:
            command, _, output = part.partition("\n")
            yield command, output


def numbers_aside(text):
    """Replaces the numbers that differ in each run: times, operations and durations."""
    text = re.sub(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z", "TIME", text)
    return re.sub(r"converged after \d+ ms", "converged after N ms", re.sub(r"operation \d+", "operation N", text))


class Shell:
    """A bash process that runs one command after the other and keeps its variables."""

    def __init__(self, env):
        self.process = subprocess.Popen(
            ["bash"], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, cwd=ROOT,
            env={**os.environ, **env},
        )  # fmt: skip

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait(PIPE_PATIENCE)
        self.process.stdout.close()

    def type(self, command):
        """Runs a command and returns its output."""
        self.process.stdin.write(f"{command}\necho END OF THIS COMMAND\n")
        self.process.stdin.flush()
        said = []
        while (line := self.process.stdout.readline()) != "END OF THIS COMMAND\n":
            check(line, f"bash ended at {command}: {''.join(said)}")
            said.append(line)
        return "".join(said)


def starts_a_node(line):
    return line.startswith("build/bin/kvd ")


def nodes_of(lab, lines):
    """Starts nodes with the flags in these lines, but on free ports. Also returns the port in the text for each real one."""
    nodes, ports = {}, {}
    for line in lines:
        words = shlex.split(line)
        check_equal(words.pop(), "&", f"end of {line}")
        flags = {}
        for word in words[1:]:
            if word.startswith("--"):
                flags[word] = None
                last = word
            else:
                flags[last] = word
        doors = {door: flags.pop(f"--{door}", address) for door, address in DOORS.items()}
        flags.pop("--data")
        met = [node for node, theirs in nodes.values() if theirs["peer"] == flags.get("--join")]
        check_equal(len(met), "--join" in flags, f"nodes that {line} joins")
        flags.pop("--join", None)
        name = flags.pop("--name")
        more = [word for pair in flags.items() for word in pair if word]
        node = lab.node(name, *(word for word in more if word != "--allow-faults"), join=met)
        nodes[name] = node, doors
        ports.update({doors[door].rsplit(":", 1)[1]: node.doors[door].rsplit(":", 1)[1] for door in doors})
    return [node for node, _ in nodes.values()], ports


def replaced(text, ports):
    return re.sub(r"(127\.0\.0\.1:|redis-cli -p )(\d+)", lambda found: found[1] + ports.get(found[2], found[2]), text)


def play(lab, starts, typed):
    """Runs each command in a shell beside these nodes, and compares its output. Returns the number of commands."""
    nodes, ports = nodes_of(lab, starts)
    converge(*nodes)
    back = {real: shown for shown, real in ports.items()}
    count = 0
    # FAKETTY makes redis-cli print as on a terminal.
    with Shell({"KVCTL_NODE": nodes[0].doors["client"], "FAKETTY": "1"}) as shell:
        shell.type(f"shopt -s expand_aliases; build/bin/kvctl() {{ {BIN}/kvctl \"$@\"; }}")
        for command, shown in typed:
            said = replaced(shell.type(replaced(command, ports)), back)
            if " WAIT " in command and said == "(integer) 0\n":
                raise TooLate(f"the timeout of {command} is over")
            told = [sorted(numbers_aside(text).splitlines()) if " why " in command else numbers_aside(text).splitlines()
                    for text in (said, shown)]  # fmt: skip
            check_equal(told[0], told[1], f"$ {command}")
            count += 1
    return count


def scenario_the_quickstart_is_true(lab):
    """every command in the quickstart prints the output that stands there"""
    need_program("redis-cli", "redis-tools")
    typed = list(commands_and_outputs(QUICKSTART))
    starts = [command for command, _ in typed if starts_a_node(command)]
    count = play(lab, starts, [(command, shown) for command, shown in typed if not starts_a_node(command)])
    check(count > 5, f"only {count} commands in {QUICKSTART}")
    return f"{count} commands"


def scenario_the_readme_is_true(lab):
    """the session in the README prints the output that stands there, at the nodes of the quickstart"""
    need_program("redis-cli", "redis-tools")
    starts = [command for command, _ in commands_and_outputs(QUICKSTART) if starts_a_node(command)]
    count = play(lab, starts, commands_and_outputs(README))
    check(count > 3, f"only {count} commands in {README}")
    return f"{count} commands"


def scenario_the_tutorial_is_true(lab):
    """every command in the tutorial prints the output that stands there, and its code is that of the examples"""
    need_redis_py()
    need_program("redis-cli", "redis-tools")
    starts = [line for block in blocks(TUTORIAL, "bash") for line in block.splitlines() if starts_a_node(line)]
    count = play(lab, starts, [*commands_and_outputs(TUTORIAL), *commands_and_outputs(PATTERNS)])
    sources = {path.name: path.read_text() for path in EXAMPLES.glob("*.py")}
    for block in blocks(TUTORIAL, "python") + blocks(PATTERNS, "python") + blocks(PATTERNS, "lua"):
        as_in_a_class = [textwrap.indent(block, " " * depth) for depth in (0, 4, 8)]
        found = any(text in source for text in as_in_a_class for source in sources.values())
        check(found, f"code of the tutorial that is in no example:\n{block}")
    for name in sources:
        check_contains(TUTORIAL.read_text() + PATTERNS.read_text(), name, "the tutorial")
    return f"{count} commands"
