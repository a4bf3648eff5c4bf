"""kvctl backup --files: a copy of the node's files, which restore and verify read through kvd."""

import contextlib
import json
import os
import resource
import shutil
import signal
import subprocess
import sys
import threading

from backup_scenarios import ask_all, redis, restored, running_kvctl
from harness import BIN, PATIENCE, check, check_contains, check_equal, eventually, need_root, run_kvctl


def fill(node, keys):
    connection = redis(node)
    for first in range(0, keys, 1000):
        ask_all(connection, ["MSET", *[part for i in range(first, first + 1000) for part in (f"k{i}", os.urandom(100))]])


def backup(node, target, *more):
    return json.loads(node.ok("backup", target, "--files", "-o", "json", *more))


def links_of(node):
    return list((node.data / "incoming").glob("backup-*"))


def temporary_folder(lab):
    (lab.path / "tmp").mkdir()
    return lab.path / "tmp"


def scenario_cut_of_files(lab):
    """the files are one exact cut while a client writes and checkpoints follow each other"""
    a = lab.node("a", "--checkpoint-age", "20")
    fill(a, 20_000)
    stop = threading.Event()

    def write():
        connection = redis(a)
        while not stop.is_set():
            ask_all(connection, ["MULTI"], ["INCR", "one"], ["INCR", "other"], ["EXEC"])

    writer = threading.Thread(target=write)
    writer.start()
    try:
        before = int(eventually(lambda: redis(a).ask(b"GET", b"one"), "the client writes"))
        file = backup(a, lab.path / "busy.backup", "--rate", "2")["file"]
    finally:
        stop.set()
        writer.join()
    eventually(lambda: not links_of(a), "the node deletes its links")
    b = lab.node("b", "--cluster", "another")
    restored(b, file)
    one, other, keys = ask_all(redis(b), ["GET", "one"], ["GET", "other"], ["DBSIZE"])
    check_equal((one, keys), (other, 20_002), "the cut")
    check(before <= int(one) < int(redis(a).ask(b"GET", b"one")), f"the backup has {one}, and the client had seen {before} before it")


def scenario_increments_of_files(lab):
    """a backup of files stores only the new files, also beside backups of records, and --keep spares what it needs"""
    a, directory = lab.node("a"), lab.path / "backups"
    empty = backup(a, directory)
    check_contains(run_kvctl("backup", "verify", empty["file"]).stdout, "valid; 0 keys", "a backup of an empty node")
    fill(a, 20_000)
    first = backup(a, directory, "--full")
    a.ok("backup", directory)
    ask_all(redis(a), ["SET", "k5", "changed"], ["DEL", "k6"])
    second = backup(a, directory, "--keep", "1")
    check_equal((second["needs"], second["deleted"]), ([os.path.basename(first["file"])], 2), "needed and deleted files")
    check(second["file_bytes"] * 20 < first["file_bytes"], f"the second backup is not small: {second}")
    done = run_kvctl("backup", "verify", directory, "--kvd", lab.path / "none")
    check_equal((done.returncode, done.stdout.count("not checked"), "corrupt" in done.stdout), (1, 2, False), "verify without kvd")
    b = lab.node("b", "--cluster", "another")
    restored(b, directory)
    check_equal(b.export(), a.export(), "the data after a restore")


def scenario_damaged_file_of_the_node(lab):
    """a backup of files fails on a changed byte in the state, and deletes no earlier backup"""
    a, directory = lab.node("a"), lab.path / "backups"
    fill(a, 20_000)
    good = backup(a, directory)["file"]
    table = max((a.data / "state").glob("*.sst"), key=lambda file: file.stat().st_size)
    with open(table, "r+b") as file:
        file.seek(table.stat().st_size // 2)
        file.write(b"rot" * 4)
    check_contains(a.fails(1, "backup", directory, "--files", "--keep", "1"), table.name, "the message")
    check_equal([str(file) for file in directory.glob("*.backup")], [good], "the backups")
    eventually(lambda: not a.status()["ready"], "the node knows of its damage")
    eventually(lambda: not links_of(a), "the node deletes its links")


def scenario_user_who_cannot_read_the_files(lab):
    """a user who may not read the data directory gets the files from the node"""
    need_root("another user")
    a = lab.node("a")
    lab.path.chmod(0o777)
    kvctl = shutil.copy(BIN / "kvctl", lab.path)
    done = subprocess.run([kvctl, "-n", a.doors["client"], "backup", lab.path / "x.backup", "--files"], user=65534, capture_output=True,
                          text=True, timeout=PATIENCE)
    check_equal(done.returncode, 0, f"the exit code: {done.stderr}")
    check_contains(run_kvctl("backup", "verify", lab.path / "x.backup").stdout, "valid", "the backup")


def scenario_node_on_another_machine(lab):
    """kvctl on a machine without the data directory gets the same blocks from the node"""
    need_root("a mount namespace")
    a = lab.node("a")
    fill(a, 30_000)
    command = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none "$0" && exec "$@"', a.data, BIN / "kvctl", "-n", a.doors["client"]]
    done = subprocess.run([*command, "backup", lab.path / "backups", "--files"], capture_output=True, text=True, timeout=PATIENCE)
    check_equal(done.returncode, 0, f"the exit code: {done.stderr}")
    check_contains(run_kvctl("backup", "verify", lab.path / "backups").stdout, "valid; 30000 keys", "the backup")
    local = backup(a, lab.path / "backups")
    check(local["file_bytes"] * 20 < local["bytes"], f"a local backup does not build upon it: {local}")
    eventually(lambda: not links_of(a), "the node deletes its links")


def scenario_links_of_a_killed_backup(lab):
    """the node deletes the links of a killed backup and keeps those of a slow one; a restart deletes all"""
    a = lab.node("a")
    ask_all(redis(a), *[["SET", f"k{i}", os.urandom(1 << 20)] for i in range(45)])
    with running_kvctl([a.doors["client"]], "backup", lab.path / "killed.backup", "--files", "--rate", "1"):
        killed = eventually(lambda: [link for link in links_of(a) if link.suffix != ".tmp"], "the backup has begun")[0]
    with running_kvctl([a.doors["client"]], "backup", lab.path / "slow.backup", "--files", "--rate", "1") as kvctl:
        eventually(lambda: not killed.exists(), "the links of the killed backup go", seconds=60 + PATIENCE)
        check_equal((kvctl.wait(60 + PATIENCE), kvctl.stderr.read()), (0, ""), "the end of the slow backup")
    with running_kvctl([a.doors["client"]], "backup", lab.path / "lost.backup", "--files", "--rate", "1") as kvctl:
        partial = lab.path / ".lost.backup.partial"
        eventually(lambda: partial.exists() and partial.stat().st_size > 1000, "the backup has begun")
        a.kill()
        a.start()
        check_equal(links_of(a), [], "links after a restart")
        check(kvctl.wait(60 + PATIENCE) != 0, "a backup succeeds whose files the node has not checked")
        check_contains(kvctl.stderr.read(), "run the backup again", "the message")
    check_equal(list(lab.path.glob("*lost.backup*")), [], "files that are left")


def scenario_too_many_backups_of_files(lab):
    """a node serves eight backups of files at a time, and tells the ninth to come later"""
    a = lab.node("a")
    ask_all(redis(a), *[["SET", f"k{i}", os.urandom(1 << 20)] for i in range(25)])
    with contextlib.ExitStack() as running:
        for i in range(8):
            running.enter_context(running_kvctl([a.doors["client"]], "backup", lab.path / f"{i}.backup", "--files", "--rate", "1"))
        eventually(lambda: len(links_of(a)) == 8, "eight backups have begun")
        done = a.kvctl("backup", lab.path / "ninth.backup", "--files", "--timeout", "2s")
        check(done.returncode != 0, "a ninth backup succeeds")
        check_contains(done.stderr, "too many backups are running", "the message")
        check_equal((len(links_of(a)), list(lab.path.glob("*ninth*"))), (8, []), "links and files")


def scenario_conversion_finds_damage(lab):
    """verify calls a backup damaged whose own checksums are right, and whose state has a changed byte"""
    a, directory = lab.node("a"), lab.path / "backups"
    fill(a, 20_000)
    for _ in range(2):
        backup(a, directory)
    rotting_kvd = lab.path / "rotting-kvd"  # changes a byte in the middle of the largest file
    rotting_kvd.write_text(f"""#!{sys.executable}
import subprocess, sys
def text():
    return sys.stdin.buffer.read(int.from_bytes(sys.stdin.buffer.read(8), "big"))
parts = [text()]
while name := text():
    parts += [name, bytearray(text())]
table = max(parts, key=len)
table[len(table) // 2] ^= 1
given = b"".join(len(part).to_bytes(8, "big") + part for part in [*parts, b""])
sys.exit(subprocess.run(["{BIN}/kvd", *sys.argv[1:]], input=given).returncode)
""")
    rotting_kvd.chmod(0o700)
    done = run_kvctl("backup", "verify", directory, "--kvd", rotting_kvd, "-o", "json")
    check_equal((done.returncode, [json.loads(line)["sound"] for line in done.stdout.splitlines()]), (1, [False, False]), "the verdicts")
    check_contains(done.stderr, "use an older backup", "the message")


def scenario_conversion_fails(lab):
    """a restore of files without kvd, without room or of a damaged backup says why, writes nothing and leaves nothing"""
    a, temporary = lab.node("a"), temporary_folder(lab)
    fill(a, 20_000)
    file = lab.path / "x.backup"
    backup(a, file)
    ask_all(redis(a), ["FLUSHALL"])
    environment = {"TMPDIR": str(temporary)}
    check_contains(a.fails(1, "restore", file, "--kvd", lab.path / "none", env=environment), "--kvd PATH", "without kvd")
    check_contains(a.fails(1, "restore", file, "--kvd", "/bin/false", env=environment), "exited early", "another program")
    check_contains(a.fails(1, "restore", file, env={"TMPDIR": str(lab.path / "none")}), "set TMPDIR", "without a directory")
    done = subprocess.run([BIN / "kvctl", "-n", a.doors["client"], "restore", file], capture_output=True, text=True, timeout=PATIENCE,
                          env={**os.environ, **environment},
                          preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20)))
    check_equal(done.returncode, 1, f"without room: {done.stderr}")
    check_contains(done.stderr, "set TMPDIR", "without room")
    whole = file.read_bytes()
    for place in (16, len(whole) // 2, len(whole) - 100):
        file.write_bytes(whole[:place] + bytes([whole[place] ^ 3]) + whole[place + 1:])
        check_contains(a.fails(1, "restore", file, env=environment), "corrupt", f"a restore with a changed byte {place}")
        check_equal(run_kvctl("backup", "verify", file, env=environment).returncode, 1, f"verify with a changed byte {place}")
    check_equal((ask_all(redis(a), ["DBSIZE"])[0], os.listdir(temporary)), (0, []), "keys and temporary files")


def scenario_conversion_is_interrupted(lab):
    """a restore of files leaves no temporary files after Ctrl-C or kill -9"""
    a, temporary = lab.node("a"), temporary_folder(lab)
    fill(a, 20_000)
    file = backup(a, lab.path / "x.backup")["file"]
    slow_kvd = lab.path / "slow-kvd"  # gets the first 100,000 bytes, and then nothing until the input ends
    slow_kvd.write_text(f"#!/bin/sh\n{{ head -c 100000; cat >/dev/null; true; }} | '{BIN}/kvd' \"$@\"\n")
    slow_kvd.chmod(0o700)
    for end in (lambda pid: os.killpg(pid, signal.SIGINT), lambda pid: os.kill(pid, signal.SIGKILL)):
        command = ["env", "--default-signal=INT", BIN / "kvctl", "-n", a.doors["client"], "restore", file, "--kvd", slow_kvd]
        with subprocess.Popen(command, env={**os.environ, "TMPDIR": str(temporary)}, start_new_session=True) as kvctl:
            try:
                eventually(lambda: list(temporary.glob("starling-state-*/*.sst")), "kvd unpacks the files")
            finally:
                end(kvctl.pid)
        eventually(lambda: not os.listdir(temporary), "the temporary files go")


def scenario_input_that_is_no_state(lab):
    """kvd --convert-backup refuses other input with a sentence, and writes only into its own folder"""
    temporary = temporary_folder(lab)

    def texts(*parts):
        return b"".join(len(part).to_bytes(8, "big") + part for part in parts)

    context = b"\x01" + bytes(8)
    for given, message in (
        (b"", "the input ends too early"),
        (b"\xff" * 100, "the input ends too early"),
        (texts(b"\x09" + bytes(8)), "use a newer kvd"),
        (texts(context, b"../outside", b"x", b""), "is not that of `kvctl restore`"),
        (texts(context, b"CURRENT", b"MANIFEST-1\n")[:-3], "the input ends too early"),
        (texts(context, b""), "opening the state"),
        (texts(context, b"CURRENT", b"MANIFEST-000001\n", b"MANIFEST-000001", os.urandom(500), b""), "opening the state"),
    ):
        done = subprocess.run([BIN / "kvd", "--convert-backup"], input=given, capture_output=True, timeout=PATIENCE,
                              env={**os.environ, "TMPDIR": str(temporary)})
        check_equal((done.returncode, done.stdout, os.listdir(temporary)), (1, b"", []), f"the end after {given[:40]}")
        check_contains(done.stderr.decode(errors="replace"), message, f"the message for {given[:40]}")
    done = subprocess.run([BIN / "kvd", "--convert-backup", "--data", lab.path / "a"], capture_output=True, timeout=PATIENCE)
    check_equal(done.returncode, 2, "the exit code with another flag")
