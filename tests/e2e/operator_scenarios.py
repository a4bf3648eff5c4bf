"""Sizing, upgrade and troubleshooting in the manual: their commands work, and their figures and messages are those of today."""

import contextlib
import re
import shlex
import subprocess
import threading
import time

from format_scenarios import cluster_of_format_1
from harness import BIN, PATIENCE, ROOT, check, check_contains, check_equal, count_up, eventually, need_program
from expiry_scenarios import HOUR, clock_off
from manual import section, transcript
from tutorial_scenarios import Shell, commands_and_outputs

SIZING, UPGRADE, TROUBLES = (ROOT / f"docs/operate/{name}.md" for name in ("sizing", "upgrade", "troubleshoot"))
MESSAGES = ROOT / "docs/reference/messages.md"


def size(text):
    """'22 MB' -> 22000000; '220 bytes a write' -> 220"""
    number, unit = text.split()[:2]
    return float(number) * {"bytes": 1, "KB": 1e3, "MB": 1e6, "GB": 1e9}[unit]


def is_settled(node):
    """Whether checkpoints have written everything and given its memory back."""
    before = node.metrics()
    time.sleep(3)
    return before["starling_log_bytes"] == 0 and node.metrics()["starling_table_bytes"] == before["starling_table_bytes"]


def scenario_sizing(lab):
    """the sample of docs/operate/sizing.md takes the memory, disk and traffic that stand there"""
    need_program("curl", "curl")
    a = lab.node("a", "--checkpoint-age", "2000")
    b = lab.node("b", join=[a])
    eventually(lambda: count_up(a) == 1, "the nodes are connected")
    commands = [command for command, _ in commands_and_outputs(SIZING)]
    for shown, real in {"/tmp/sample": f"{lab.path}/sample", "/tmp/a/": f"{a.data}/", "127.0.0.1:7080": a.doors["http"]}.items():
        commands = [command.replace(shown, real) for command in commands]
    check_equal(len(commands), 4, "commands on the page")
    with Shell({"KVCTL_NODE": a.doors["client"], "PATH": f"{BIN}:/usr/bin:/bin"}) as shell:
        for command in commands[:2]:
            check("kvctl:" not in (said := shell.type(command)), said)
        eventually(lambda: is_settled(a), "checkpoints have everything", seconds=4 * PATIENCE)
        metrics, disk = (shell.type(command) for command in commands[2:])
    measured = dict(re.findall(r"^(starling_\w+)\S* (\d+)$", metrics, re.MULTILINE)) | {"state": disk.split()[0]}
    check_equal(len(measured), 3, "figures")
    for name, value in measured.items():
        (row,) = re.findall(rf"^\| `{name}`.*", SIZING.read_text(), re.MULTILINE)
        sample, one, _ = (cell.strip() for cell in row.split("|")[2:5])
        for shown, real in ((size(sample), float(value)), (size(one), float(value) / 100_000)):
            check(0.75 < real / shown < 1.33, f"{name}: the page says {shown:.0f}, measured {real:.0f}")
    b.stop()
    return ", ".join(f"{name} {value}" for name, value in measured.items())


def scenario_upgrade(lab):
    """the steps of docs/operate/upgrade.md, node by node while clients write; a program that is too old refuses the directory"""
    nodes = cluster_of_format_1(lab, "a", "b", "c")
    commands = [shlex.split(command, comments=True) for command, _ in commands_and_outputs(UPGRADE)]
    check_equal([words[1] for words in commands], ["status", "backup", "health", "redis", "status", "health", "verify", "raise-format"],
                "the steps")

    def run(node, words, expected):
        check_equal(words[0], "kvctl", "the program")
        arguments = [lab.path / word if word.endswith(".backup") else word for word in words[1:]]
        check_contains(node.ok(*arguments), expected, shlex.join(words))

    stopped, written = threading.Event(), []

    def write():
        while not stopped.is_set():
            for node in nodes:
                with contextlib.suppress(AssertionError):
                    node.ok("set-add", "written", str(len(written)))
                    written.append(str(len(written)))
                    break

    writer = threading.Thread(target=write)
    writer.start()
    try:
        run(nodes[0], commands[0], "up")
        run(nodes[0], commands[1], "keys")
        for node in nodes:
            node.restart()  # as `apt install` does
            eventually(lambda n=node: count_up(n) == 2, f"{node.name} sees the others")
            run(node, commands[2], "ready")
            run(node, commands[3], "starling_version")
            run(node, commands[4], "this node")
            eventually(lambda n=node: all(member["ahead_ops"] < 50 for member in n.status()["members"]), f"{node.name} has caught up")
    finally:
        stopped.set()
        writer.join()
    nodes[0].wait_converged()
    run(nodes[0], commands[5], "ready")
    run(nodes[0], commands[6], "all are equal")
    run(nodes[0], commands[7], "the cluster has disk format 4")
    for node in nodes:
        kept = set(node.ok("set-members", "written").splitlines())
        check_equal(set(written) - kept, set(), f"acknowledged writes that {node.name} lacks")

    a = nodes[0]
    a.stop()
    format_file = a.data / "FORMAT"
    known = format_file.read_text()
    format_file.write_text(re.sub(r"format \d+", "format 99", known))
    (message,) = re.findall(r"`(was written by a newer Starling)`", UPGRADE.read_text())
    check_contains(a.refuses_to_start(1), message, "an older program")
    format_file.write_text(known)
    a.start()
    check_equal(set(written) - set(a.ok("set-members", "written").splitlines()), set(), "writes that the refusal has cost")
    return f"{len(written)} writes"


def scenario_users_and_functions_raise_the_format(lab):
    """a program that would let everybody in, or delete functions, cannot open the directory of any member"""
    library = "#!lua name=lib\nredis.register_function('f', function() return 1 end)"
    for number, command in enumerate((["ACL", "SETUSER", "app", "on", "nopass"], ["FUNCTION", "LOAD", library])):
        nodes = cluster_of_format_1(lab, f"a{number}", f"b{number}")
        nodes[0].ok("redis", "SCRIPT", "LOAD", "return 1")
        check_contains((nodes[0].data / "FORMAT").read_text(), "format 1", "the format with a script")
        nodes[0].ok("redis", *command)
        nodes[0].wait_converged()
        for node in nodes:
            check_contains((node.data / "FORMAT").read_text(), "format 2", f"the format of {node.name} after {command[0]}")


def scenario_database_255(lab):
    """all keys of database 255 but those of the cluster are ordinary data"""
    a, other = lab.node("a"), lab.node("other")
    sha = a.ok("redis", "SCRIPT", "LOAD", "return 1")
    a.ok("--db", "255", "set", "mine", "precious")
    a.ok("--db", "255", "hincr", "counts", "n", "5")
    check_contains(a.kvctl("--db", "255", "del", "scripts").stderr, "belong to the cluster", "a key of the cluster")
    exported = a.ok("export")
    check_equal(sorted(re.findall(r'"key":"(\w+)"', exported)), ["counts", "mine"], "the keys of an export")
    other.ok("import", "-", stdin=exported + "\n")
    check_equal(other.ok("--db", "255", "get", "mine"), "precious", "the imported value")
    a.ok("backup", str(lab.path / "all.backup"))
    a.ok("redis", "FLUSHALL")
    check_equal(a.ok("export"), "", "the keys after FLUSHALL")
    check_equal(a.ok("redis", "EVALSHA", sha, "0"), "1", "the script after FLUSHALL")
    a.ok("restore", str(lab.path / "all.backup"), "--keys", "mine")
    check_contains(a.ok("export"), "precious", "the data after a restore of one key")
    a.ok("restore", str(lab.path / "all.backup"))
    check_equal([a.ok("--db", "255", "get", "mine"), a.ok("--db", "255", "hget", "counts", "n")], ["precious", "5"], "the restored values")


def first_column(text):
    """Whether a message stands in the first column of a table."""
    return any(text in line.split("|")[1] for line in MESSAGES.read_text().splitlines() if line.startswith("|"))


def scenario_troubles_at_the_start(lab):
    """kvd says what docs/reference/messages.md lists when it cannot start"""
    a = lab.node("a")
    foreign = lab.path / "foreign"
    foreign.mkdir()
    (foreign / "notes").write_text("not Starling's")
    other = lab.prepare("b")
    troubles = {
        "another process listens there, perhaps another kvd": (1, ["--peer", a.doors["peer"]]),
        "this host does not have that address": (1, ["--peer", "192.0.2.1:7002", "--insecure"]),
        "is not a loopback address, and without TLS": (2, ["--resp", "0.0.0.0:6380"]),
        "listens everywhere, so other nodes cannot know where to dial": (2, ["--peer", "0.0.0.0:7002", "--insecure"]),
        "is in use by process": (1, ["--data", a.data]),
        "does not exist or is not a directory": (1, ["--data", lab.path / "no" / "where"]),
        "has no FORMAT file, so it is not Starling's": (1, ["--data", foreign]),
    }
    for message, (code, flags) in troubles.items():
        check(first_column(message), f"the page lacks '{message}'")
        usual = other.command()
        for flag in flags[::2]:
            if flag in usual and flag != "--insecure":
                at = usual.index(flag)
                del usual[at : at + 2]
        ended = subprocess.run([*usual, *flags], capture_output=True, text=True, timeout=PATIENCE)
        check_equal(ended.returncode, code, f"exit code for {flags}: {ended.stderr}")
        check_contains(ended.stderr, message, f"kvd with {flags}")
    need_program("ss", "iproute2")
    sockets = subprocess.run(["ss", "-ltnp"], capture_output=True, text=True, timeout=PATIENCE).stdout
    check(re.search(rf"{a.doors['peer']} .*pid={a.process.pid}\b", sockets), "ss names the process that has the port")
    a.stop()
    check_contains(a.refuses_to_start(1, "--cluster", "other"), "this directory belongs to cluster", "another cluster")
    lonely = lab.prepare("lonely")
    lonely.launch("--join", lonely.doors["peer"])
    eventually(lambda: "an empty directory and no --join" in lonely.log(), "the node says that it has reached itself")
    lonely.stop()
    lonely.launch()
    eventually(lambda: "its first start had --join" in lonely.kvctl("health").stderr, "the node says why it is not ready")
    return f"{len(troubles) + 1} messages"


def scenario_mends(lab):
    """every kvctl command of the four pages does what it is there for, from a member that is away to one that was forgotten"""
    a, b, c = lab.cluster("a", "b", "c")
    a.ok("set", "KEY", "old")
    a.ok("set", "KEY", "new")
    a.wait_converged()
    c.ok("partition")
    c.ok("set", "only c has it", "yes")
    c.kill()
    eventually(lambda: "c is unreachable" in a.http("/faults")[1], "c is unreachable")
    check_contains(a.ok("status"), "if it will not return, run `kvctl forget c`", "the reason")
    first_look = [command.replace("127.0.0.1:7080", a.doors["http"]) for command, _ in transcript(section("Troubleshoot"))]
    with Shell({"KVCTL_NODE": a.doors["client"], "PATH": f"{BIN}:/usr/bin:/bin"}) as shell:
        for command, part in zip(first_look, ("warn  c is unreachable", "c is unreachable", '"c'), strict=True):
            check_contains(shell.type(command), part, command)
    expected = {  # command -> (exit codes, a part of the output)
        "doctor": ((6,), "c is unreachable"),
        "status": ((0,), "is unreachable"),
        "health": ((0,), "ready"),
        "wait converged": ((0,), "not reachable: c"),
        "why KEY": ((0,), "written by a"),
        "conflicts KEY": ((0,), ""),
        "heal": ((0,), "links"),
        "partition": ((0,), "partitioned"),
        "verify": ((0, 6), "cells read"),
        "verify --repair": ((0,), "c: unreachable, and not checked"),
        "export": ((0,), '"new"'),
        "forget NAME": ((0,), ""),
    }
    # Run by other scenarios, because they need another situation.
    elsewhere = {"backup", "restore", "import", "cert", "raise-format", "repair", "salvage", "strong", "top", "redis",
                 "shard", "--all-shards", "-n", "--user", "--tls-ca", "--timeout"}  # fmt: skip
    pages = "\n".join(page.read_text() for page in (SIZING, UPGRADE, TROUBLES, MESSAGES))
    shown = {re.sub(r"\s+", " ", found) for found in re.findall(r"`kvctl ([^`]+)`", pages)}
    unknown = {command for command in shown if command not in expected and command.split()[0] not in elsewhere}
    unknown -= {"forget", "forget --force", "conflicts", "promote KEY", "wait converged --all"}  # procedure_scenarios runs these
    check_equal(unknown, set(), "commands that no scenario runs")
    for command, (codes, part) in expected.items():
        done = a.kvctl(*command.replace("NAME", "c").split())
        check(done.returncode in codes, f"kvctl {command}: {done.returncode}: {done.stdout}{done.stderr}")
        check_contains(done.stdout + done.stderr, part, f"kvctl {command}")
        if command == "partition":
            a.ok("heal")
            eventually(lambda: count_up(a) == 1, "a and b are connected")
    c.launch()
    eventually(lambda: c.is_live() and "refuse this node for good" in c.http("/readyz")[1], "c is refused")
    eventually(lambda: c.kvctl("salvage", "a").returncode == 0, "the members agree on what they keep of c")
    eventually(lambda: b.kvctl("get", "only c has it").stdout == "yes\n", "what only c had is saved")


def scenario_wrong_clock(lab):
    """the log names a wrong clock once, and `kvctl why` shows the deadlines of its node as all others see them"""
    a = lab.node("a")
    b = lab.prepare("b", join=[a])
    b.environment = clock_off(HOUR)
    b.start()
    eventually(lambda: "the clock of b is" in a.log(), "a names the wrong clock")
    b.ok("redis", "SET", "k", "v", "EX", "100")
    eventually(lambda: a.kvctl("get", "k").stdout == "v\n", "a has the key")
    expires = int(a.ok("redis", "EXPIRETIME", "k"))
    shown = {time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(expires + off)) for off in (-1, 0, 1)}
    why = a.ok("why", "k")
    check(any(second in why for second in shown), f"`kvctl why` shows none of {shown}: {why}")
    check_equal(a.log().count("the clock of b is"), 1, "lines about the clock")
    b.stop()
    eventually(lambda: "lost the connection to b: it stops" in a.log(), "a names the member that stops")
    eventually(lambda: "a wrong clock was corrected" in a.log(), "the end of the fault")
