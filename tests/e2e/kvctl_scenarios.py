"""kvctl as scripts use it: exit codes, pipes, import and export, the demo."""

import json
import os
import re
import select
import signal
import socket
import subprocess
import threading
import time

from harness import BIN, PATIENCE, PIPE_PATIENCE, TooLate, check, check_contains, check_equal, check_in_time, eventually, free_address
from harness import Failed, freeze, read_ndjson, run_kvctl
from resp_client import Connection, is_error
from terminal import Terminal


LINES = 100_000


def scenario_exit_codes(lab):
    """the exit codes of kvctl"""
    a = lab.node("a", "--max-value", "1MiB")
    check_equal(run_kvctl().returncode, 2, "kvctl alone")
    for words in (["no-such-command"], ["get"], ["get", "k", "too many"], ["get", "k", "--no-such-option"],
                  ["-n", "a:b:c", "get", "k"], ["get", "k", "-t", "soon"], ["incr", "k", "one"],
                  ["--db", "256", "get", "k"], ["wait", "forever"], ["-n", "", "get", "k"],
                  ["-n", ",", "get", "k"]):  # fmt: skip
        done = run_kvctl(*words)
        check_equal(done.returncode, 2, f"kvctl {' '.join(words)}: {done.stderr}")
        check(done.stderr, f"kvctl {' '.join(words)} says nothing")
    a.fails(3, "get", "absent")
    a.fails(3, "hget", "absent", "f")
    a.fails(3, "set-has", "absent", "e")
    a.ok("set", "text", "abc")
    a.fails(8, "incr", "text")
    a.fails(8, "set-add", "text", "e")
    a.fails(7, "set", "k", "-f", str(big_file(lab)))
    check_contains(a.fails(8, "incr", "text", "-o", "json"), '"error"', "an error as JSON")
    json.loads(a.fails(8, "incr", "text", "-o", "json"))
    a.fails(7, "partition") if "--allow-faults" not in a.flags else a.ok("heal")
    nobody = free_address()
    check_equal(run_kvctl("-n", nobody, "get", "k").returncode, 4, "a dead port")
    check_equal(run_kvctl("-n", nobody, "health").returncode, 6, "health of a dead port")
    check_equal(run_kvctl("-n", f"{nobody},{a.doors['client']}", "get", "text").stdout, "abc\n", "the second address")
    started = time.monotonic()
    with socket.create_server(("127.0.0.1", 0), backlog=0) as full, socket.create_connection(full.getsockname()):
        black_hole = run_kvctl("-n", f"127.0.0.1:{full.getsockname()[1]}", "-t", "1s", "get", "k")
    check(black_hole.returncode in (4, 5), f"an address that never answers: {black_hole.returncode}")
    check_in_time(time.monotonic() - started < 5, "kvctl does not keep to its timeout")
    # The peer door answers, so kvctl reports a wrong port. The other two wait for the end of a line, so kvctl times out.
    for door, codes, timeout in (("peer", {4}, "30s"), ("resp", {5}, "1s"), ("http", {4, 5}, "1s")):  # libmicrohttpd 1.0 closes
        done = run_kvctl("-n", a.doors[door], "-t", timeout, "get", "k")
        check(done.returncode in codes, f"kvctl at the {door} door: {done.returncode}, {done.stderr}")
        check_contains(done.stderr, "another listener", f"the likely cause at the {door} door")
    with silent_server(says=b"SSH-2.0-nobody\r\n") as address:
        done = run_kvctl("-n", address, "-t", "30s", "get", "k")
        check_equal(done.returncode, 4, f"a server that says something else: {done.stderr}")
    freeze(a.process)
    said = a.fails(5, "get", "text", "-t", "500ms")
    a.process.send_signal(signal.SIGCONT)
    check_contains(said, "handshake timed out", "of a node that is stuck")
    with silent_server() as address:
        done = run_kvctl("-n", address, "-t", "500ms", "get", "k")
        check_equal(done.returncode, 5, f"a server that says nothing: {done.stderr}")


def big_file(lab):
    path = lab.path / "big"
    path.write_bytes(b"x" * (2 << 20))
    return path


class silent_server:
    def __init__(self, says=b""):
        self.says = says

    def __enter__(self):
        self.socket = socket.create_server(("127.0.0.1", 0))
        if self.says:
            threading.Thread(target=lambda: self.socket.accept()[0].sendall(self.says)).start()
        return f"127.0.0.1:{self.socket.getsockname()[1]}"

    def __exit__(self, *_):
        self.socket.close()


def scenario_not_converged(lab):
    """wait converged gives up with exit code 6 and names who lags"""
    a, b = lab.cluster("a", "b")
    a.ok("wait", "converged")
    freeze(b.process)
    a.ok("set", "k", "v")
    said = a.fails(6, "wait", "converged", "--timeout", "1s")
    check_contains(said, "b", "who lags")
    b.process.send_signal(signal.SIGCONT)
    a.ok("wait", "converged", "--timeout", "20s")


def scenario_agreement_without_a_member(lab):
    """wait converged names a member that is cut off or down, and with --all it then exits with 9"""
    a, b, c = lab.cluster("a", "b", "c")
    a.ok("wait", "converged")
    a.ok("partition", "b")
    check_contains(a.ok("wait", "converged"), "not reachable: b", "wait converged without b")
    done = a.kvctl("wait", "converged", "--all")
    check_equal(done.returncode, 9, f"wait converged without b: {done.stdout}{done.stderr}")
    check_contains(done.stdout, "not reachable: b", "wait converged without b")
    told = json.loads(a.kvctl("wait", "converged", "-o", "json").stdout)
    check_equal((set(told["members"]), told["unreachable"]), ({"a", "c"}, ["b"]), "wait converged as JSON")
    a.ok("heal", "b")
    a.ok("wait", "converged", "--all")
    c.kill()
    eventually(lambda: a.kvctl("wait", "converged", "--all").returncode == 9, "c is missed")


def scenario_heal_of_one_link(lab):
    """after a partition from all, heal NODE restores that link; where the other side has cut it, too, heal says so"""
    a, b, _ = lab.cluster("a", "b", "c")
    a.ok("partition")
    check_equal(a.ok("heal", "b"), "links restored to b", "heal b")
    check_equal({m["name"]: m["state"] for m in a.status()["members"]}, {"b": "up", "c": "cut"}, "links of a")
    a.ok("partition", "b")
    b.ok("partition", "a")
    check_contains(a.ok("heal", "b"), "not connected yet: b", "heal of a link that b has cut, too")


def scenario_abandoned_waits(lab):
    """waits that gave up cost the next one nothing: one digest serves all who ask, and ends when nobody does"""
    a, *_ = nodes = lab.cluster("a", "b")
    connection = Connection(a.doors["resp"], 2)
    for first in range(0, 1_000_000, 50_000):
        elements = [b"%d" % n for n in range(first, first + 50_000)]
        commands = [[b"SADD", b"set %d" % first, *elements[i : i + 500]] for i in range(0, len(elements), 500)]
        connection.send(commands)
        check(not any([is_error(connection.read()) for _ in commands]), "SADD failed")
    connection.close()
    for node in nodes:
        node.wait_converged(120)  # the first one waits for checkpoints, too

    def seconds_of_a_wait(patience):
        begun = time.monotonic()
        a.ok("wait", "converged", "--timeout", f"{patience}s")
        return time.monotonic() - begun

    alone = seconds_of_a_wait(60)
    for _ in range(16):
        a.kvctl("wait", "converged", "--timeout", f"{max(50, int(alone * 200))}ms")
    after = seconds_of_a_wait(120)
    if after > 5 * alone + 1:
        raise TooLate(f"a wait takes {alone:.2f} s alone, and {after:.2f} s after 16 that gave up")
    return f"{alone:.2f} s alone, {after:.2f} s after 16 that gave up"


def scenario_output(lab):
    """output for scripts: raw bytes, no escapes, JSON on request, quiet when the reader leaves"""
    a = lab.node("a")
    value = "line\nand \x1b[31m red \udcff\udcfe"
    a.ok("set", "-f", "-", "k", stdin=value)
    check_equal(a.kvctl("get", "k").stdout, value + "\n", "a binary value off a terminal")
    check_equal(json.loads(a.ok("get", "k", "-o", "json"))["result"].keys(), {"b64"}, "a binary value as JSON")
    a.ok("set", "text", "Grüße")
    check_equal(json.loads(a.ok("get", "text", "-o", "json")), {"key": "text", "result": "Grüße"}, "JSON")
    a.ok("batch", "-", stdin="".join(f"set-add many element-{i:05}\n" for i in range(20_000)))
    piped = subprocess.run(
        ["bash", "-c", f"set -o pipefail; {BIN}/kvctl -n {a.doors['client']} set-members many | head -1"],
        capture_output=True, text=True, timeout=PIPE_PATIENCE,
    )  # fmt: skip
    check_equal((piped.stdout, piped.stderr), ("element-00000\n", ""), "| head -1")
    for words in (["status"], ["why", "text"], ["explain", "text"], ["help"], ["help", "import"]):
        check("\x1b" not in a.ok(*words, env={"TERM": "xterm"}), f"escape codes in kvctl {' '.join(words)}")
    check_equal(set(a.ok("scan", "te").splitlines()), {"text"}, "scan with a prefix")
    check_equal(len(a.ok("scan", "--limit", "1").splitlines()), 1, "scan with a limit")
    check_equal(a.ok("conflicts"), "no conflicts", "conflicts where there were none")
    a.fails(2, "conflicts", "--limit", "0")
    for words in (["status"], ["explain", "text"], ["why", "text"], ["conflicts"], ["conflicts", "text"]):
        json.loads(a.ok(*words, "-o", "json"))


def scenario_shell(lab):
    """kvctl shell: commands of kvctl and Redis over one connection, from a pipe and at a terminal with Tab and history"""
    a = lab.node("a")
    lines = ["set greeting 'hello  you'", "get greeting", "MULTI", "INCR n", "EXEC", "select 1", "dbsize", "get -o json greeting",
             "get greeting"]
    said = a.kvctl("shell", stdin="\n".join(lines) + "\n")
    check_equal((said.returncode, said.stdout.splitlines()[:6]), (3, ["ok", "hello  you", "OK", "QUEUED", "1", "OK"]), said.stderr)
    check_contains(a.fails(2, "shell", stdin="get -n 127.0.0.1:1 k\n"), "must be given to `kvctl shell`", "an option of the connection")
    home = lab.path / "home"
    home.mkdir()
    with Terminal(a, "shell", environment={"HOME": str(home)}) as terminal:
        terminal.type(b"")
        terminal.type(b"GETRAN\t greeting 0 3\n", b"hell")
        terminal.type(b"AUTH default secret\n")
        terminal.type(b"\x1b[A\n", b"hell")  # the line before AUTH, which is not kept
        terminal.press(b"\x04")
        check_equal(terminal.exit_status(), 0, "exit status after Ctrl-D")
    check("secret" not in (home / ".kvctl_history").read_text(), "a password is in the history")


def scenario_shell_keeps_characters(lab):
    """kvctl shell at a terminal keeps characters beyond ASCII, whatever the locale is"""
    a = lab.node("a")
    for locale in ("C.UTF-8", "C", "xx_XX.UTF-8"):
        with Terminal(a, "shell", environment={"LC_ALL": locale}) as terminal:
            terminal.type(b"")
            terminal.type(f'SET {locale} "Zürich 🔑"\n'.encode(), b"OK")
        check_equal(a.ok("get", locale), "Zürich 🔑", f"the value in the locale {locale}")


def scenario_shell_outlives_ctrl_c(lab):
    """Ctrl-C in kvctl shell drops the line or ends a wait, and INFO has lines of its own"""
    a = lab.node("a")
    with Terminal(a, "shell", "--timeout", "1h") as terminal:
        terminal.type(b"")
        terminal.type(b"SET dropped 1\x03", b"^C")
        terminal.press(b"SUBSCRIBE news\n")
        terminal.until(b"(integer) 1")
        terminal.type(b"\x03")
        terminal.press(b"BLPOP jobs 0\n")
        eventually(lambda: "blocked_clients:1" in a.ok("redis", "INFO", "clients"), "BLPOP waits")
        terminal.type(b"\x03", b"Ctrl-C has ended the wait")
        terminal.type(b"GET dropped\n", b"(nil)")
        terminal.type(b"INFO cpu\n", b"# CPU\r\nused_cpu")
        terminal.press(b"\x04")
        check_equal(terminal.exit_status(), 0, "exit status after Ctrl-D")


def scenario_shell_transactions(lab):
    """kvctl shell keeps lower-case commands in a transaction, and follows SELECT only if the node does"""
    a = lab.node("a")

    def shell(lines):
        return a.kvctl("shell", stdin=lines.replace("; ", "\n") + "\n").stdout.split()

    check_equal(shell("MULTI; set t 1; incr n; DISCARD; EXISTS t n"), ["OK", "QUEUED", "QUEUED", "OK", "0"], "a discarded transaction")
    check_equal(shell("multi; set-add s x; exec; EXISTS s"), ["OK", "0"], "a command of kvctl in a transaction")
    check_equal(shell("set k v ex 1000; PERSIST k"), ["OK", "1"], "SET with options in lower case")
    for number, (lines, db) in enumerate((
        ("MULTI; SELECT 3; DISCARD", 0),
        ("SELECT 3; RESET", 0),
        ("MULTI; SELECT 3; NONSENSE; EXEC", 0),
        ("MULTI; PING; SELECT 3; SELECT 99; EXEC", 3),
    )):  # fmt: skip
        check_equal(shell(f"{lines}; set where {number}; GET where")[-1], str(number), f"both kinds of commands after {lines}")
        check_equal(a.ok("--db", str(db), "get", "where"), str(number), f"the database after {lines}")


def scenario_shell_sends_no_half_transaction(lab):
    """a line that the shell cannot read fails the EXEC behind it, and input that ends before EXEC is an error"""
    a = lab.node("a")
    for line in ("INCR o'brien", "shell", "HELLO 3", "UNSUBSCRIBE a b"):
        check_contains(a.fails(1, "shell", stdin=f"MULTI\nINCR alice\n{line}\nEXEC\n"), "one of its lines could not be sent", line)
    check_contains(a.fails(1, "shell", stdin="MULTI\nINCR alice\n"), "ends before its EXEC", "the end of the input")
    check_equal(a.ok("shell", stdin="MULTI\n'\nEXEC\nEXISTS alice\nQUIT\nPING\n").split(), ["OK", "0"], "commands behind such an EXEC")


def scenario_shell_keeps_user_and_replies(lab):
    """AUTH in the shell counts for the commands of kvctl, too; UNSUBSCRIBE of two names shifts no reply; `scan 0` lists the keys"""
    a = lab.node("a")
    a.ok("set", "k", "v")
    a.ok("redis", "ACL", "SETUSER", "reader", "on", ">secret", "~*", "+@read", "+@connection")
    for login in ("AUTH reader secret", "HELLO 2 SETNAME x AUTH reader secret"):
        a.fails(7, "shell", stdin=f"{login}\ndel k\n")
    a.ok("redis", "ACL", "SETUSER", "reader", "-crdt.status", "+client")
    lines = "AUTH reader secret\nCLIENT KILL USER reader SKIPME no\nPING\nGET k\n"
    check_equal(a.ok("shell", stdin=lines).split()[-1], "v", "a new connection of a user who may not see the status")
    check_equal(a.ok("shell", stdin="UNSUBSCRIBE one two\nGET k\n").split()[-2:], ["0", "v"], "the reply behind UNSUBSCRIBE")
    check_equal(a.ok("shell", stdin="scan 0\n").split(), ["0", "k"], "scan 0")


def scenario_get_of_large_collections(lab):
    """kvctl get reads a stream of large entries, and says how to read a list that one reply cannot hold"""
    a = lab.node("a")
    connection, value = Connection(a.doors["resp"], 2), b"x" * 7_000_000
    for _ in range(10):
        connection.ask(b"RPUSH", b"list", value)
        connection.ask(b"XADD", b"stream", b"*", b"f", value)
    check_contains(a.fails(7, "get", "list"), "read it in parts", "a large list")
    check_equal(len(a.ok("get", "stream", "--timeout", f"{PATIENCE}s").splitlines()), 10, "entries of the stream")


def scenario_shell_loses_transaction(lab):
    """kvctl shell runs nothing of a transaction whose connection was lost"""
    a = lab.node("a")
    for before, after in (
        ("MULTI\nINCR n\n", "INCR n\nINCR n\nincr n\nEXEC\n"),
        ("PING\n", "MULTI\nINCR n\nDISCARD\n"),
        ("WATCH n\n", "GET n\nMULTI\nINCR n\nEXEC\n"),
    ):
        command = [BIN / "kvctl", "-n", a.doors["client"], "shell"]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as shell:
            shell.stdin.write(before)
            shell.stdin.flush()
            for _ in before.splitlines():
                shell.stdout.readline()
            a.ok("redis", "CLIENT", "KILL", "TYPE", "normal")
            said, errors = shell.communicate(after + "EXISTS n\n", timeout=PIPE_PATIENCE)
        check_equal(said.split()[-1:], ["0"], f"the counter exists after {before + after!r}: {errors}")
        check_contains(errors, "the transaction was lost", "the refusal")
        check("BLPOP" not in errors, f"the advice for a closed connection: {errors}")


def scenario_replies_of_redis_for_scripts(lab):
    """errors inside EXEC are errors, a pipe gets nothing for nil, and HELLO 3 is refused with a reason"""
    a = lab.node("a")
    lines = "MULTI\nSET s x\nLPUSH s y\nEXEC\n"
    done = a.kvctl("-o", "json", "shell", stdin=lines)
    stored, refused = json.loads(done.stdout.splitlines()[-1])
    check_equal((done.returncode, stored), (8, "OK"), "exit code and first reply of EXEC")
    check_contains(refused["error"]["what"], "WRONGTYPE", "an error inside EXEC")
    check_contains(a.kvctl("shell", stdin=lines).stdout, "\n(error) WRONGTYPE", "an error inside EXEC, as text")
    for words, printed in ((["GET", "none"], ""), (["LRANGE", "none", "0", "-1"], ""), (["MGET", "none", "s"], "\nx\n")):
        check_equal(a.kvctl("redis", *words).stdout, printed, f"{words} in a pipe")
    check_contains(a.fails(2, "redis", "HELLO", "3"), "RESP2", "HELLO 3")
    check_contains(a.fails(5, "--timeout", "2s", "redis", "BLPOP", "none", "0"), "--timeout", "a command that waits")


def scenario_usage_errors_as_json(lab):
    """with -o json a wrong command line is a JSON error, and kvctl cert prints its paths as JSON"""
    a = lab.node("a")
    for words in (["-o", "json", "nonsense"], ["get", "--output=json"], ["get", "k", "--wrong", "-ojson"], ["-o", "json"]):
        check_equal(json.loads(a.fails(2, *words))["error"]["code"], "usage", f"kvctl {words}")
    check(a.fails(2, "get", "--", "-o", "json").startswith("kvctl: "), "arguments behind -- are no options")
    for line in ("get", "'unclosed"):
        check_equal(json.loads(a.fails(2, "-o", "json", "shell", stdin=line + "\n"))["error"]["code"], "usage", f"the line {line}")
    for words, names in (
        (["new"], ["ca.crt", "ca.key"]),
        (["sign", "a"], ["a/tls.crt", "a/tls.key", "a/ca.crt"]),
        (["setup", "b"], ["b", "client"]),
    ):
        printed = json.loads(a.ok("cert", *words, "--dir", lab.path / "certs", "-o", "json"))
        check_equal(printed, {"paths": [f"{lab.path}/certs/{name}" for name in names]}, f"kvctl cert {words}")


def scenario_import_export(lab):
    """export, import elsewhere, export again: the same, binary keys and large collections included"""
    a = lab.node("a")
    lines = [
        {"db": 0, "key": "text", "type": "string", "value": "Grüße\n"},
        {"db": 0, "key": {"b64": "AP+A"}, "type": "string", "value": {"b64": "//4="}},
        {"db": 7, "key": "text", "type": "string", "value": "of database 7"},
        {"db": 0, "key": "sum", "type": "counter", "value": 40},
        {"db": 0, "key": "sum", "type": "counter", "value": 2},
        {"db": 0, "key": "set", "type": "set", "value": ["a", {"b64": "/w=="}, ""]},
        {"db": 0, "key": "hash", "type": "hash", "value": {"f": "1", "g": "x"}},
        {"db": 0, "key": "odd hash", "type": "hash", "value": [[{"b64": "/w=="}, "v"], ["f", {"b64": "/w=="}]]},
        {"db": 0, "key": "flag", "type": "flag", "value": True},
        {"db": 0, "key": "mv", "type": "mvreg", "value": ["one"]},
        {"db": 0, "key": "zset", "type": "zset", "value": [["a", "0.1"], ["b", "inf"], [{"b64": "/w=="}, "-2.5"]]},
        {"db": 0, "key": "long", "type": "set", "value": [f"element {i}" for i in range(10_000)]},
        {"db": 0, "key": "long", "type": "set", "value": [f"element {i}" for i in range(9_000, 20_000)]},
    ]
    path = lab.path / "in.ndjson"
    path.write_text("".join(json.dumps(line) + "\n" for line in lines))
    journal = lab.path / "journal"
    a.ok("import", str(path), "--session", "one", "--journal", str(journal))
    a.ok("import", str(path), "--session", "one")  # again: nothing counts twice
    expected = read_ndjson(map(json.dumps, [line for line in lines if line["type"] != "counter"]))
    expected[(0, "sum")] = ("string", "42")
    check_equal(a.export(), expected, "the first export")
    said = a.fails(1, "import", str(path), "--session", "one", "--journal", "/dev/full")
    check_contains(said, "/dev/full", "a journal on a full disk")
    acknowledged = {n for line in journal.read_text().splitlines() for n in range(*inclusive(line))}
    check_equal(acknowledged, set(range(1, len(lines) + 1)), "lines in the journal")
    exported = a.ok("export")
    b = lab.node("b")
    (lab.path / "out.ndjson").write_text(exported, encoding="utf-8")
    b.ok("import", str(lab.path / "out.ndjson"))
    check_equal(b.export(), expected, "the export of the import of the export")
    check_equal(b.ok("get", "--db", "7", "text"), "of database 7", "another database")
    for bad in ('{"db":0', "[]", '{"key":"k"}', '{"db":0,"key":"k","type":"tree","value":[]}',
                '{"db":999,"key":"k","type":"string","value":"v"}', '{"key":{"b64":"!"},"type":"string","value":"v"}',
                '{"db":0,"key":"k","type":"string","value":"v","unknown":1}'):  # fmt: skip
        said = b.fails(1, "import", "-", stdin='{"db":0,"key":"before","type":"string","value":"1"}\n' + bad + "\n")
        check_contains(said, "line 2", f"what import says about {bad}")
    check_equal(b.ok("get", "before"), "1", "what stood before the bad line")


def scenario_export_of_a_large_collection(lab):
    """export goes on in the middle of a collection that no message can hold, and has what lies behind it"""
    a = lab.node("a")
    padding = "x" * 1000
    path = lab.path / "in.ndjson"
    with open(path, "w") as file:
        for i in range(100):
            file.write(json.dumps({"key": f"small {i}", "type": "string", "value": "v"}) + "\n")
        for i in range(0, 90_000, 500):
            value = [f"{j:05}{padding}" for j in range(i, i + 500)]
            file.write(json.dumps({"key": "large", "type": "set", "value": value}) + "\n")
    a.ok("import", str(path))
    a.ok("export", str(lab.path / "out.ndjson"))
    keys, elements = set(), []
    with open(lab.path / "out.ndjson") as file:
        for line in map(json.loads, file):
            keys.add(line["key"])
            if line["key"] == "large":
                elements += [element[:5] for element in line["value"]]
    check_equal(keys, {"large", *(f"small {i}" for i in range(100))}, "exported keys")
    check_equal(sorted(elements), [f"{i:05}" for i in range(90_000)], "elements of the large set")


def scenario_import_export_of_deadlines(lab):
    """export writes the time that a key has left, import sets it; expired keys are not exported"""
    a, b = lab.node("a"), lab.node("b")
    lines = [
        {"db": 0, "key": "stays", "type": "string", "value": "v"},
        {"db": 0, "key": "goes", "type": "string", "value": "v", "ttl_ms": 600_000},
        {"db": 3, "key": "zset", "type": "zset", "value": [["m", 1.5]], "ttl_ms": 700_000},
        {"db": 0, "key": "long", "type": "set", "value": [f"e{i}" for i in range(10_000)], "ttl_ms": 800_000},
        {"db": 0, "key": "over", "type": "hash", "value": {"f": "v"}, "ttl_ms": 1},
    ]
    a.ok("import", "-", stdin="".join(json.dumps(line) + "\n" for line in lines))
    time.sleep(0.01)
    check_equal(set(a.ok("scan").splitlines()), {"stays", "goes", "long"}, "keys of database 0")
    check_equal(a.kvctl("hget", "over", "f").returncode, 3, "what is over")
    first = a.ok("export")
    b.ok("import", "-", stdin=first)
    second = b.ok("export")
    for text in (first, second):
        left = {}
        for line in map(json.loads, text.splitlines()):
            left.setdefault(line["key"], []).append(line.pop("ttl_ms", None))
        check_equal(set(left), {"stays", "goes", "zset", "long"}, "exported keys")
        check_equal(set(left["stays"]), {None}, "a key without a deadline")
        for key, most in (("goes", 600_000), ("zset", 700_000), ("long", 800_000)):
            check(all(most - 100_000 < ttl <= most for ttl in left[key]), f"{key} has {left[key]} ms left")
    check_equal(b.export(), a.export(), "but for the times the same")
    a.ok("import", "-", "--ignore-ttl", stdin=json.dumps({**lines[1], "key": "ignored"}))
    check("ttl_ms" not in next(line for line in a.ok("export").splitlines() if "ignored" in line), "--ignore-ttl")


def inclusive(line):
    first, last = map(int, line.split())
    return first, last + 1


def scenario_import_through_a_restart(lab):
    """an import goes on while its node is killed, and counts every line once"""
    a = lab.node("a")
    path = lab.path / "in.ndjson"
    with open(path, "w") as file:
        for i in range(LINES):
            file.write(json.dumps({"db": 0, "key": f"c{i % 10}", "type": "counter", "value": 1}) + "\n")
    done = []
    thread = threading.Thread(target=lambda: done.append(a.kvctl("import", str(path), "--batch-lines", "3")))
    thread.start()
    kills = 0
    while thread.is_alive() and kills < 3:
        time.sleep(0.15)
        a.kill()
        a.start()
        kills += 1
    thread.join()
    check_equal(done[0].returncode, 0, f"import: {done[0].stderr}")
    check_equal([a.ok("get", f"c{i}") for i in range(10)], [str(LINES // 10)] * 10, "the counters")
    return f"{kills} kills"


def scenario_demo(lab):
    """kvctl demo --auto runs through, and leaves nothing behind"""
    before = processes()
    done = subprocess.run(
        [BIN / "kvctl", "demo", "--auto"], capture_output=True, text=True, timeout=120, cwd=lab.path,
        env={**os.environ, "TMPDIR": str(lab.path)},
    )  # fmt: skip
    check_equal(done.returncode, 0, f"kvctl demo --auto: {done.stdout[-2000:]}{done.stderr}")
    check(re.search("converged", done.stdout), "the demo does not show that the nodes agree")
    check_equal(re.findall(r"SET lock:report \w+ NX\s+(\S+)", done.stdout), ["OK", "(nil)", "CLUSTERDOWN"], f"the lock in {done.stdout}")
    check_equal(done.stdout.count("greeting=ciao  visits=17  fruit=apple,fig,pear"), 3, f"nodes with the merged values in {done.stdout}")
    check(re.search("seen by east, (north and south|south and north)", done.stdout), f"who has seen the greeting: {done.stdout}")
    check_equal(list(lab.path.iterdir()), [], "files that the demo left")
    check(processes() <= before or not (processes() - before) & demo_processes(lab), "processes that the demo left")


def processes():
    return {int(pid) for pid in os.listdir("/proc") if pid.isdigit()}


def demo_processes(lab):
    found = set()
    for pid in processes():
        try:
            with open(f"/proc/{pid}/cmdline", "rb") as file:
                if str(lab.path).encode() in file.read():
                    found.add(pid)
        except OSError:
            pass
    return found


def scenario_databases(lab):
    """databases do not share keys"""
    a = lab.node("a")
    a.ok("set", "k", "zero")
    a.ok("--db", "3", "set", "k", "three")
    check_equal((a.ok("get", "k"), a.ok("get", "k", "--db", "3")), ("zero", "three"), "k")
    a.fails(3, "--db", "4", "get", "k")
    check_equal(a.ok("scan", "--db", "3"), "k", "scan of database 3")
    check_contains(a.fails(2, "--db", "20", "redis", "get", "k"), "0 to 15", "a database that Redis lacks")


def scenario_heal_and_wait(lab):
    """heal returns when the links are up again, so that `heal && wait converged` speaks of both sides"""
    a, b = lab.cluster("a", "b")
    for i in range(5):
        a.ok("partition")
        b.ok("set", "k", str(i))
        freeze(b.process)  # a slow answer to the first hello
        threading.Timer(0.2, b.process.send_signal, [signal.SIGCONT]).start()
        a.ok("heal")
        check_equal(re.sub(r"\d+ ms", "N ms", a.ok("wait", "converged")), "converged after N ms: a, b", "wait converged")
        check_equal(a.ok("get", "k"), str(i), "what a reads then")
    told = json.loads(a.ok("wait", "converged", "-o", "json"))
    check_equal((told["members"], told["unreachable"]), (["a", "b"], []), "wait converged as JSON")
    a.ok("partition")
    b.kill()
    a.ok("heal")  # there is no link to wait for


def scenario_redis_commands(lab):
    """`kvctl redis` sends anything, `get` prints every type, and a name of Redis is pointed there"""
    a = lab.node("a")
    check_equal(a.ok("redis", "RPUSH", "jobs", "one", "--db"), "2", "a word that looks like an option")
    check_equal(a.ok("get", "jobs"), "one\n--db", "get of a list")
    a.ok("redis", "ZADD", "board", "2.5", "ann", "-inf", "bob")
    check_equal(a.ok("get", "board"), "bob\n-inf\nann\n2.5", "get of a sorted set")
    a.ok("--db", "3", "redis", "SADD", "fruit", "pear")
    check_equal(a.ok("--db", "3", "get", "fruit"), "pear", "get of a set in another database")
    a.ok("redis", "XADD", "log", "5-1", "user", "ann", "text", "hi")
    a.ok("redis", "XADD", "log", "5-2", "user", "bob")
    check_equal(a.ok("get", "log"), "5-1 user ann text hi\n5-2 user bob", "get of a stream")
    a.ok("redis", "EVAL", "for i = 1, 2500 do redis.call('XADD', KEYS[1], i .. '-1', 'f', i) end return 1", "1", "long")
    check_equal([line.split()[2] for line in a.ok("get", "long").splitlines()], [str(i) for i in range(1, 2501)], "a long stream")
    a.ok("redis", "PFADD", "seen", "ann")
    check_equal(a.ok("get", "seen"), "1", "get of a HyperLogLog")
    check_equal(json.loads(a.ok("-o", "json", "redis", "EVAL", "return {1, 'two', {3}}", "0")), [1, "two", [3]], "a reply as JSON")
    a.fails(3, "redis", "GET", "nothing")
    check_contains(a.fails(8, "redis", "INCR", "jobs"), "WRONGTYPE", "an error of Redis")
    check_contains(a.fails(2, "lpush", "jobs", "two"), "kvctl redis lpush", "the way to commands of Redis")


def scenario_endless_replies(lab):
    """`kvctl redis SUBSCRIBE` and `MONITOR` print every message until Ctrl-C, also after a quiet time longer than --timeout"""
    a = lab.node("a")

    def messages(process, until):
        read = []
        while not read or until not in read[-1]:
            if not select.select([process.stdout], [], [], PATIENCE)[0]:
                raise Failed(f"{process.args} says {read}, without {until}")
            read.append(process.stdout.readline())
            check(read[-1], f"{process.args} has ended after {read[:-1]}")
        return read

    for words in (["-o", "json", "redis", "subscribe", "news"], ["-o", "json", "redis", "MONITOR"]):
        command = [BIN / "kvctl", "-n", a.doors["client"], "--timeout", "3s", *words]
        with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, bufsize=0) as process:
            try:
                messages(process, b"news" if "news" in words else b"OK")
                time.sleep(3.3)
                for text in ("one", "two"):
                    a.ok("redis", "PUBLISH", "news", text)
                    messages(process, text.encode())
                process.send_signal(signal.SIGINT)
                check_equal(process.wait(PATIENCE), -signal.SIGINT, f"Ctrl-C ends {words}")
            finally:
                process.kill()
    check_contains(a.fails(1, "redis", "SUBSCRIBE"), "wrong number of arguments", "a wrong SUBSCRIBE")


def scenario_doctor(lab):
    """the doctor names a member that clients cannot reach, and an open directory"""
    a, b = lab.cluster("a", "b")
    found = {line["text"]: line for line in json.loads(a.kvctl("doctor", "-o", "json").stdout)}
    check(found[f"b answers at {b.doors['client']}"]["fine"], "the other member answers")
    few = lab.node("few", "--max-clients", "13")
    check("clients (--max-clients)" not in few.kvctl("doctor").stdout, "a limit that somebody chose is no finding")
    a.data.chmod(0o755)
    told = a.fails(6, "doctor") + a.kvctl("doctor").stdout
    check_contains(told, f"chmod 0700 {a.data}", "the mend of an open directory")


def scenario_doctor_finds_directory(lab):
    """the doctor checks a data directory whose path is relative and not UTF-8"""
    a = lab.prepare("a", data=os.fsdecode(b"d\xe4ta"))
    a.working_directory = lab.path
    a.start()
    texts = [line["text"] for line in json.loads(a.kvctl("doctor", "-o", "json").stdout)]
    check(any(text.endswith(f"are free at {lab.path.resolve()}/d\ufffdta") for text in texts), f"the free space in {texts}")


def scenario_doctor_without_rights(lab):
    """the doctor says which checks it could not make, and why"""
    a = lab.node("a")
    a.ok("redis", "ACL", "SETUSER", "watcher", "on", ">secret", "+crdt.status")
    said = a.kvctl("--user", "watcher", "doctor", env={"KVCTL_PASSWORD": "secret"}).stdout
    for subject in ("the load", "the limit of clients", "the data directory"):
        check(re.search(f"warn  {subject} could not be checked: .*NOPERM", said), f"{subject} in {said}")


def scenario_text_of_windows(lab):
    """passwords, users, batches and lines of the shell may have a byte order mark and CRLF"""
    password, users = lab.path / "password", lab.path / "users.acl"
    password.write_bytes(b"\xef\xbb\xbftop\r\n")
    users.write_bytes(b"\xef\xbb\xbfuser ann on >top ~* +@all\r\n")
    a = lab.node("a", "--default-password-file", password, "--acl-file", users)
    login = {"KVCTL_USER": "default", "KVCTL_PASSWORD": "top"}
    check_equal(a.ok("shell", stdin="\ufeffSET c 3\r\nINCR c\r\n", env=login), "OK\n4", "the shell")
    check_equal(a.ok("batch", "-", stdin="\ufeffincr c\r\n", env=login), "5", "a batch")
    check_equal(a.ok("--user", "ann", "--password-file", password, "redis", "ACL", "WHOAMI"), "ann", "the user of the file")
    check_equal(a.ok("--password-file", password, "redis", "ACL", "WHOAMI"), "default", "a password without a user")
    password.write_text("top\n", encoding="utf-16")
    check_contains(a.fails(2, "--password-file", password, "status"), "save it as UTF-8", "a password in UTF-16")
    check_contains(a.fails(2, "batch", password, env=login), "save it as UTF-8", "a batch in UTF-16")


def scenario_stderr_gone(lab):
    """a message that cannot be written changes neither the work nor the exit code"""
    a = lab.node("a")
    for redirection in ("2>/dev/full", "2>&-"):
        for words, code in ((["--trace", "incr", "n"], 0), (["nonsense"], 2), (["restore", lab.path / "none"], 1)):
            command = ["sh", "-c", f'exec "$@" {redirection}', "sh", BIN / "kvctl", "-n", a.doors["client"], *words]
            check_equal(subprocess.run(command, capture_output=True, timeout=60).returncode, code, f"{words} {redirection}")
    check_equal(a.ok("get", "n"), "2", "the work")


def scenario_first_node_hangs(lab):
    """kvctl -n A,B goes to B in time if A hangs"""
    a, b = lab.node("a"), lab.node("b")
    b.ok("set", "k", "of b")
    freeze(a.process)
    try:
        done = run_kvctl("-n", f"{a.doors['client']},{b.doors['client']}", "--timeout", "4s", "get", "k")
    finally:
        a.process.send_signal(signal.SIGCONT)
    if done.returncode == 5:
        raise TooLate(f"b has not answered in time: {done.stderr}")
    check_equal((done.returncode, done.stdout), (0, "of b\n"), "the answer")
