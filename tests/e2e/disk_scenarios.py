"""The disk: full, damaged, and what a digest says about it."""

import json
import random
import re
import shutil
import subprocess
import threading
import time

import native
from harness import check, check_contains, check_equal, eventually
from power_cuts import Resp

MIB = 1 << 20


def scenario_full_disk(lab):
    """a disk that fills up: writes are refused before it is full, nothing is lost, it recovers"""
    data = lab.tmpfs("small", 96)
    a = lab.prepare("a", "--memory", "64MiB", data=data)
    a.start()
    b = lab.node("b", join=[a])
    stored, refusal = 0, None
    with native.Connection(a.doors["client"], timeout=60) as client:
        while refusal is None and stored < 4000:
            try:
                client.call("set", b"big %d" % stored, incompressible(stored))
                stored += 1
            except native.NodeError as error:
                refusal = error
        check(refusal and refusal.code == "no_space", f"after {stored} writes of 64 KiB: {refusal}")
        check_contains(str(refusal), "full", "what the node says")
        check_equal(client.call("get", b"big 0"), incompressible(0), "reads still work")
        check_equal(client.call("get", b"big %d" % (stored - 1)), incompressible(stored - 1), "the last write")
    check(b"no space" not in a.log().encode().lower(), "the disk was filled to the last byte")

    def small_writes_are_refused_too():  # large writes are refused first, and a checkpoint may free space in between
        with native.Connection(a.doors["client"], timeout=60) as client:
            try:
                for i in range(4000):
                    client.call("set", b"small %d" % i, incompressible(i)[:4096])
            except native.NodeError:
                refused = a.kvctl("set", "k", "v")
                status, reasons = a.http("/readyz")
                return refused.returncode == 7 and "full" in refused.stderr and status == 503 and "disk" in reasons

    eventually(small_writes_are_refused_too, "a node with a full disk is not ready, and it and kvctl say why")
    b.ok("set", "from b", "arrives or waits")  # a peer's writes must not break it either
    check(a.alive(), "the node ended")

    filler = data / "filler"  # another program takes the rest, and the space that log truncation frees

    def every_write_is_refused():
        take_the_rest(filler)
        return all(a.kvctl("set", "k", "v").returncode == 7 for _ in range(20))

    eventually(every_write_is_refused, "writes on a disk with no byte left are refused")
    check(a.alive(), f"the node ended on a full disk\n{a.log_tail()}")
    check_equal(a.http("/livez")[0], 200, "liveness")
    filler.unlink()
    subprocess.run(["mount", "-o", "remount,size=256m", data], check=True)
    eventually(lambda: a.kvctl("set", "k", "v").returncode == 0, "writes are accepted again")
    eventually(a.is_ready, "ready again")
    a.kill()
    a.start()
    with native.Connection(a.doors["client"], timeout=60) as client:
        for i in range(stored):
            check_equal(client.call("get", b"big %d" % i), incompressible(i), f"big {i}")
    eventually(lambda: b.kvctl("get", "k").stdout == "v\n", "b has everything")
    b.wait_converged()
    check_equal(a.ok("get", "from b"), "arrives or waits", "what b wrote meanwhile")
    return f"{stored} writes of 64 KiB on a disk of 96 MiB"


def scenario_health_of_full_disk(lab):
    """kvctl health, top and doctor agree with /readyz about a disk that is nearly full"""
    disk = lab.tmpfs("small", 80)
    a = lab.node("a", "--memory", "64MiB", data=disk / "data")
    a.ok("health")
    (disk / "filler").write_bytes(bytes(shutil.disk_usage(disk).free - 12 * MIB))  # more than a tenth stays free
    eventually(lambda: not a.is_ready(), "the node notices the full disk")
    check_contains(a.fails(6, "health"), "the disk is nearly full", "kvctl health")
    check_contains(a.ok("top"), "not ready: a", "kvctl top")
    findings = json.loads(a.kvctl("doctor", "-o", "json").stdout)
    check_equal([line["fine"] for line in findings if "are free at" in line["text"]], [False], "the doctor about the free space")


def scenario_verify_and_a_member_that_lags(lab):
    """kvctl verify does not take a member whose full disk keeps it behind for a damaged one"""
    a = lab.node("a")
    data = lab.tmpfs("small", 96)
    b = lab.prepare("b", join=[a], data=data).start()
    eventually(b.is_ready, "b is ready")
    a.ok("set", "before", "v")
    a.ok("redis", "ACL", "SETUSER", "monitor", "on", "nopass", "+crdt.status")
    a.ok("verify")
    (data / "filler").write_bytes(bytes(shutil.disk_usage(data).free - 12 * MIB))  # the reserve is 16 MiB
    eventually(lambda: b.http("/readyz")[0] == 503, "b has noticed it")
    a.ok("set", "after", "v")
    found = a.kvctl("verify", "-o", "json", "--user", "monitor", env={"KVCTL_PASSWORD": "any"})
    check_equal(found.returncode, 6, f"exit code of verify, which said {found.stdout} {found.stderr}")
    check_equal([json.loads(found.stdout)[part] for part in ("lagging", "diverged", "damaged")], [["b"], [], []], "the findings")
    check_contains(b.kvctl("backup", str(lab.path / "b.backup")).stderr, "the backup lacks operations", "a backup at b")
    check_contains(b.kvctl("status").stdout, "not ready", "the status of b")


def scenario_room_by_deleting(lab):
    """a full disk that nobody uses stays as it is, deletes are served, and they make room"""
    data = lab.tmpfs("small", 160)
    node = lab.prepare("a", "--memory", "64MiB", data=data)
    node.start()
    with native.Connection(node.doors["client"], timeout=60) as client:

        def fill(stored):
            refused = 0
            while refused < 20 and stored < 4000:  # a checkpoint may free space in between
                try:
                    client.call("set", b"big %d" % stored, incompressible(stored))
                    stored += 1
                except native.NodeError:
                    refused += 1
                    time.sleep(0.1)
            return stored

        def is_refused():
            try:
                client.call("set", b"one more", b"v")
                return False
            except native.NodeError as refusal:
                return refusal.code == "no_space"

        def is_quiet():
            before = written_bytes(node)
            time.sleep(5)
            return written_bytes(node) - before < MIB

        stored = rounds = 0
        while rounds == 0 or not is_refused():  # the last checkpoint may have made room
            rounds += 1
            stored = fill(stored)
            eventually(is_quiet, "a node without load that does not write")
            check(rounds < 10, "the disk is never full")
        free = shutil.disk_usage(data).free
        check(free > 16 * MIB, f"only {free} bytes of the reserve are left")

        for number in range(stored * 2 // 3):
            check_equal(client.call("del", b"big %d" % number), 1, f"delete {number}")
        eventually(lambda: not is_refused(), "the deletes have made room")
        for number in range(stored * 2 // 3, stored):
            check_equal(client.call("get", b"big %d" % number), incompressible(number), f"big {number}")
        check(shutil.disk_usage(data).free > free, "the deletes have freed nothing")
    eventually(lambda: "the disk has room again" in node.log(), "the log names the end of the refusals")
    begins = node.log().count("the disk is nearly full: writes are refused")
    check(1 <= begins <= rounds, f"{begins} lines name their begin in {rounds} rounds")
    return f"{stored} values of 64 KiB on a disk of 160 MB"


def written_bytes(node):
    with open(f"/proc/{node.process.pid}/io", encoding="ascii") as file:
        return int(re.search(r"wchar: (\d+)", file.read()).group(1))


def take_the_rest(path):
    with open(path, "ab", buffering=0) as file:
        try:
            while True:
                file.write(bytes(MIB))
        except OSError:
            pass


def incompressible(number):
    return random.Random(number).randbytes(65536)


def scenario_next_log_file_is_ready(lab):
    """a node makes the next file of its log before a write has to wait for it"""
    node = lab.node("a")
    with Resp(node) as client:
        client.ask(b"SET", b"big", b"x" * (2 << 20))
    eventually(lambda: len(list((node.data / "log").glob("*.segment"))) == 2, "the second file exists")
    node.kill()
    check_equal(len(node.start().ok("get", "big")), 2 << 20, "the value after a kill")


def scenario_idle_log_shrinks(lab):
    """a node without writes keeps no file of its log, and goes on writing afterwards"""
    node = lab.node("a")
    with Resp(node) as client:
        for i in range(30):
            client.ask(b"SET", b"big %d" % i, b"x" * (1 << 20))
    segments = node.data / "log"
    check(len(list(segments.glob("*.segment"))) > 3, "the writes fill several files")
    eventually(lambda: not list(segments.glob("*.segment")), "no file is left")
    with Resp(node) as client:
        for i in range(30, 40):
            client.ask(b"SET", b"big %d" % i, b"x" * (1 << 20))
    node.kill()
    node.start()
    with Resp(node) as client:
        check_equal(client.ask(b"DBSIZE"), 40, "keys after a crash")


def scenario_flipped_byte(lab):
    """one flipped byte of a state file changes the digest or is reported: never served as if nothing were"""
    a, b = lab.cluster("a", "b")
    a.ok("batch", "-", stdin="".join(f"set key{i} value-{i:06}-{'x' * 50}\n" for i in range(2000)))
    a.wait_converged()
    digest, cells = a.digest()
    check_equal(b.digest(), (digest, cells), "digest of the other node")
    check_equal(cells, 2000 + headers(a), "cells")
    a.restart()
    check_equal(a.digest(), (digest, cells), "digest after a restart: it is recomputed from stored cells")
    a.stop()
    b.stop()  # it would heal the other one at once
    table = max((a.data / "state").rglob("*.sst"), key=lambda path: path.stat().st_size)
    shutil.copytree(a.data, lab.path / "sound")
    for position in (100, table.stat().st_size // 3, table.stat().st_size // 2):
        bad = bytearray(table.read_bytes())
        bad[position] ^= 1
        table.write_bytes(bad)
        a.launch()
        eventually(lambda: a.is_live() or not a.alive(), "the node serves or ends")
        if a.alive():
            status = json.loads(a.kvctl("status", "-o", "json").stdout)
            noticed = status.get("digest") != digest and not status["converged"]
            check(noticed, f"byte {position} of {table.name} was flipped and nobody noticed: {status}")
            check_equal(absent_keys(a), [], "keys that read as absent instead of as damaged")
            check(a.kvctl("export").returncode != 0, "an export of a damaged state ends as if it were whole")
            a.kill()
        else:
            check(a.process.returncode != 0, "exit code")
            check_contains(a.log(), str(a.data), "why the node did not start")
        shutil.rmtree(a.data)
        shutil.copytree(lab.path / "sound", a.data)
    a.start()
    check_equal(a.digest(), (digest, cells), "digest once the byte is back")


def absent_keys(node):
    absent = []
    with native.Connection(node.doors["client"]) as client:
        for i in range(2000):
            try:
                if client.call("get", b"key%d" % i) is None:
                    absent.append(i)
            except native.NodeError as refusal:
                check_equal(refusal.code, "storage", "what a read of damaged bytes says")
    return absent


def headers(node):
    """Counts the header cells, which only have the creation time of a key."""
    return node.digest()[1] - 2000


def scenario_writes_during_checkpoints(lab):
    """kill -9 while checkpoints are written: every acknowledged write is there"""
    a = lab.prepare("a", "--checkpoint-bytes", "256K", "--memory", "64MiB")
    a.start()
    written, stop = {}, threading.Event()

    def write():
        number = 0
        while not stop.is_set():
            try:
                with native.Connection(a.doors["client"]) as client:
                    while not stop.is_set():
                        key, value = b"k%d" % (number % 500), b"%d-" % number + b"x" * 3000
                        client.call("set", key, value)
                        written[key] = value
                        number += 1
            except (OSError, native.NodeError):
                written.pop(b"k%d" % (number % 500), None)  # not known whether it counted

    thread = threading.Thread(target=write)
    thread.start()
    for _ in range(6):
        eventually(lambda: a.metrics().get("starling_checkpoints_total", 0) >= 2, "two checkpoints")
        a.kill()
        a.start()
    stop.set()
    thread.join()
    a.kill()
    a.start()
    with native.Connection(a.doors["client"]) as client:
        for key, value in written.items():
            check_equal(client.call("get", key), value, f"value of {key}")
    check(len(written) > 100, "too few writes to say anything")
