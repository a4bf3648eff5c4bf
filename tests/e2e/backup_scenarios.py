"""kvctl backup and kvctl restore: an exact cut of everything, and a merge that only adds."""

import contextlib
import json
import os
import pathlib
import resource
import select
import shutil
import signal
import socket
import struct
import subprocess
import threading
import time

import native
from harness import BIN, PATIENCE, ROOT, check, check_contains, check_equal, check_in_time, cut_off, eventually, freeze, run_kvctl
from relay import arrivals, relay
from resp_client import OK, Connection, is_error


class OldNode:
    """Answers every command as a node does that does not know it."""

    def __enter__(self):
        self.socket = socket.create_server(("127.0.0.1", 0))
        threading.Thread(target=self.serve, daemon=True).start()
        return f"127.0.0.1:{self.socket.getsockname()[1]}"

    def __exit__(self, *_):
        self.socket.close()

    def serve(self):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self.socket.accept()
                threading.Thread(target=self.answer, args=(client,), daemon=True).start()

    @staticmethod
    def answer(client):
        with client, contextlib.suppress(OSError, struct.error):
            read = client.makefile("rb").read
            read(struct.unpack("<II", read(8))[0])
            hello = native.Builder()
            data, pointers = hello.struct(0, 1, 1)
            hello.put("H", data, 1)
            fields, _ = hello.struct(pointers, 2, 3)
            hello.put("I", fields, 1)
            client.sendall(native.frame(hello.body()))
            while True:
                request = native.Reader(read(struct.unpack("<II", read(8))[0]))
                response = native.Builder()
                data, pointers = response.struct(0, 1, 1)
                response.put("H", data, 3)
                fields, parts = response.struct(pointers, 2, 2)
                response.put("Q", fields, request.get("Q", request.struct(request.struct(0)[1])[0]))
                result = response.structs(parts + 1, 1, 2, 1)
                response.put("H", 8 * result, 5)
                error, texts = response.struct(result + 2, 1, 1)
                response.put("H", error, 13)
                response.text(texts, "this node does not know that command")
                client.sendall(native.frame(response.body()))


def redis(node):
    return Connection(node.doors["resp"], 2)


def ask_all(connection, *commands):
    """Runs commands given as text; none may fail."""
    replies = []
    for command in commands:
        replies.append(connection.ask(*(word if isinstance(word, bytes) else str(word).encode() for word in command)))
        check(not is_error(replies[-1]), f"{command}: {replies[-1]}")
    return replies


def restored(node, *args):
    return json.loads(node.ok("restore", *args, "-o", "json", timeout=300).splitlines()[-1])


def scenario_everything_returns(lab):
    """a restore into an empty cluster brings back every type, all databases, groups, deadlines, scripts, functions and users"""
    check_everything_returns(lab)


def scenario_everything_returns_of_files(lab):
    """a backup of files brings back every type, all databases, groups, deadlines, scripts, functions and users"""
    check_everything_returns(lab, "--files")


def check_everything_returns(lab, *options):
    a, b = lab.cluster("a", "b")
    r = redis(a)
    at = int(time.time()) + 5000
    ask_all(
        r, ["SET", "text", b"\x00\xff"], ["INCRBY", "counter", 42], ["SADD", "set", *range(500)], ["RPUSH", "list", "x", "y", "x"],
        ["HSET", "hash", "f", "1", "g", "2"], ["HPEXPIREAT", "hash", at * 1000, "FIELDS", 1, "f"], ["ZADD", "zset", 1.5, "a", "inf", "b"],
        ["PFADD", "visitors", *range(1000)], ["SET", "short", "v", "EXAT", at], ["XADD", "stream", "1-1", "f", "v"],
        ["XADD", "stream", "2-1", "f", "v"], ["XADD", "stream", "3-1", "f", "v"], ["XGROUP", "CREATE", "stream", "g", 0],
        ["XREADGROUP", "GROUP", "g", "bob", "COUNT", 2, "STREAMS", "stream", ">"], ["XACK", "stream", "g", "1-1"],
        ["SELECT", 15], ["SET", "elsewhere", "v"], ["SELECT", 0],
        ["FUNCTION", "LOAD", "#!lua name=lib\nredis.register_function('answer', function() return 42 end)"],
        ["ACL", "SETUSER", "ann", "on", ">secret", "~ann:*", "+get"],
    )  # fmt: skip
    script = ask_all(r, ["SCRIPT", "LOAD", "return 7"])[0]
    a.ok("flag", "flag", "on")
    a.ok("--db", "200", "set", "far away", "v")
    with cut_off(b):
        a.ok("mv", "register", "from a")
        b.ok("mv", "register", "from b")
    a.wait_converged()
    file = lab.path / "all.backup"
    check_contains(a.ok("backup", file, *options), str(file), "the answer of backup")
    check_equal(os.stat(file).st_mode & 0o777, 0o600, "rights of the file")
    check_contains(run_kvctl("backup", "verify", file).stdout, "valid", "verify")

    c = lab.node("c", "--cluster", "another")
    counts = restored(c, file)
    check_equal((counts["unchanged"], counts["expired"], counts["other_type"]), (0, 0, 0), f"the rest of {counts}")
    before, after = a.export(), c.export()
    check_equal(after, before, "the data after a restore")
    check_equal(after[(0, "register")], ("mvreg", ["from a", "from b"]), "the register")
    r = redis(c)
    check_equal(ask_all(r, ["EXPIRETIME", "short"], ["HEXPIRETIME", "hash", "FIELDS", 1, "f"]), [at, [at]], "deadlines")
    check_equal(ask_all(r, ["EVALSHA", script, 0], ["FCALL", "answer", 0]), [7, 42], "script and function")
    check_equal(ask_all(r, ["XPENDING", "stream", "g"])[0], [1, b"2-1", b"2-1", [[b"bob", b"1"]]], "pending entries")
    entries = ask_all(r, ["XREADGROUP", "GROUP", "g", "bob", "STREAMS", "stream", ">"])[0]
    check_equal([entry[0] for entry in entries[0][1]], [b"3-1"], "the entries that the group has not delivered yet")
    check_equal(r.ask(b"AUTH", b"ann", b"secret"), OK, "the password of ann")
    check(is_error(r.ask(b"SET", b"ann:1", b"v")), "ann may write")
    digest = c.digest()
    check_equal(restored(c, file)["restored"], 0, "keys of a second restore")
    check_equal(c.digest(), digest, "the digest after a second restore")


def scenario_merge(lab):
    """a restore into a living cluster returns what was deleted, keeps what was written, and --dry-run says it before"""
    check_merge(lab)


def scenario_merge_of_files(lab):
    """a backup of files merges into a living cluster, with --dry-run and --keys"""
    check_merge(lab, "--files")


def check_merge(lab, *options):
    a = lab.node("a")
    r = redis(a)
    ask_all(
        r, ["SADD", "set", "a", "b"], ["SET", "deleted", "v"], ["SET", "changed", "old"], ["INCRBY", "counter", 5], ["RPUSH", "list", 1, 2],
        ["SET", "other type", "v"], ["SET", "soon gone", "v", "PX", 3000], ["HSET", "user:1", "name", "Ada"],
        ["HSET", "user:2", "name", "Bob"],
    )  # fmt: skip
    backups = lab.path / "backups"
    a.ok("backup", backups, *options)
    check_in_time(r.ask(b"EXISTS", b"soon gone"), "a key has expired before the backup was done")
    ask_all(
        r, ["SREM", "set", "a"], ["SADD", "set", "c"], ["DEL", "deleted", "user:1", "user:2", "other type"], ["SET", "changed", "new"],
        ["INCRBY", "counter", 5], ["RPUSH", "list", 3], ["SADD", "other type", "now a set"],
    )  # fmt: skip
    eventually(lambda: not r.ask(b"EXISTS", b"soon gone"), "the key expires")
    check_equal(sorted(a.ok("restore", backups, "--dry-run").splitlines()), ["deleted", "set", "user:1", "user:2"], "a dry run")
    check_equal(ask_all(r, ["EXISTS", "deleted"])[0], 0, "keys that a dry run wrote")
    check_equal(restored(a, backups, "--keys", "user:[1]")["restored"], 1, "keys like user:[1]")
    check_equal(ask_all(r, ["EXISTS", "user:1", "user:2"])[0], 1, "keys after a restore of user:1")
    counts = restored(a, backups)
    check_equal((counts["restored"], counts["expired"], counts["other_type"]), (3, 1, 1), f"keys in {counts}")
    check_equal(
        ask_all(r, ["GET", "deleted"], ["GET", "changed"], ["GET", "counter"], ["LRANGE", "list", 0, -1], ["TYPE", "other type"],
                ["EXISTS", "soon gone"]),
        [b"v", b"new", b"10", [b"1", b"2", b"3"], (b"+", b"set"), 0],
        "the data after a merge",
    )  # fmt: skip
    check_equal(set(ask_all(r, ["SMEMBERS", "set"])[0]), {b"a", b"b", b"c"}, "the set after a merge")
    check_equal(restored(a, backups)["restored"], 0, "keys of a second restore")
    a.fails(3, "restore", backups, "--keys", "nothing:*")


def scenario_cut(lab):
    """a backup is one exact cut while clients write, and a restore that is killed goes on where it stood"""
    a = lab.node("a")
    r = redis(a)
    element = b"x" * 1000
    for _ in range(60):
        r.send([[b"RPUSH", b"long list", *[b"%d" % i + element for i in range(100)]]])
        r.read()
    r.send([[b"MSET", *[part for i in range(j, j + 100) for part in (b"k%d" % i, element)]] for j in range(0, 20_000, 100)])
    check_equal([r.read() for _ in range(200)], [OK] * 200, "MSET")
    stop = threading.Event()

    def write():
        connection = redis(a)
        while not stop.is_set():
            connection.send([[b"MULTI"], [b"INCR", b"one"], [b"INCR", b"other"], [b"EXEC"]])
            for _ in range(4):
                connection.read()

    writer = threading.Thread(target=write)
    writer.start()
    try:
        eventually(lambda: r.ask(b"EXISTS", b"one"), "the client writes")
        file = lab.path / "busy.backup"
        a.ok("backup", file)
    finally:
        stop.set()
        writer.join()
    b = lab.node("b", "--cluster", "another")
    restore = subprocess.Popen([BIN / "kvctl", "-n", b.doors["client"], "restore", file], stderr=subprocess.DEVNULL)
    rb = redis(b)
    eventually(lambda: ask_all(rb, ["DBSIZE"])[0] >= 3000, "the restore has begun", step=0.001)
    restore.kill()
    restore.wait()
    restored(b, file)
    one, other, keys, length = ask_all(rb, ["GET", "one"], ["GET", "other"], ["DBSIZE"], ["LLEN", "long list"])
    check_equal((one, keys, length), (other, 20_003, 6000), "the cut")
    check_equal(ask_all(rb, ["LINDEX", "long list", 5999])[0], b"99" + element, "the last element")


def scenario_increments(lab):
    """a backup in a directory stores what has changed; --keep deletes what no kept backup needs; a missing file is named"""
    a = lab.node("a")
    r = redis(a)
    r.send([[b"MSET", *[part for i in range(j, j + 500) for part in (b"k%d" % i, b"%d" % (i * i))]] for j in range(0, 50_000, 500)])
    check_equal([r.read() for _ in range(100)], [OK] * 100, "MSET")
    directory = lab.path / "backups"

    def backup(*more):
        return json.loads(a.ok("backup", directory, "-o", "json", *more))

    first = backup()
    ask_all(r, ["SET", "k5", "changed"], ["DEL", "k6"])
    second = backup()
    name = pathlib.Path(first["file"]).name
    check_equal((first["needs"], second["needs"], second["keys"]), ([], [name], 49_999), "the needed files")
    check(second["file_bytes"] < first["file_bytes"] / 3, f"{second['file_bytes']} bytes for two keys")
    third = backup("--keep", "1")
    check_equal((third["deleted"], sorted(os.listdir(directory))),
                (0, sorted(pathlib.Path(x["file"]).name for x in (first, second, third))), "files that are needed")  # fmt: skip
    ask_all(r, ["FLUSHALL"])
    check_equal(restored(a, directory)["restored"], 49_999, "keys from an incremental backup")
    check_equal(ask_all(r, ["GET", "k5"], ["EXISTS", "k6"], ["GET", "k7"]), [b"changed", 0, b"49"], "three of them")
    moved = lab.path / "moved"
    shutil.move(first["file"], moved)
    said = run_kvctl("backup", "verify", second["file"])
    check_equal(said.returncode, 1, "verify without the first file")
    check_contains(said.stderr, f"needs {name}, which is missing", "verify without the first file")
    check_contains(a.fails(1, "restore", directory), "missing", "a restore without the first file")
    shutil.move(moved, first["file"])
    full = backup("--full", "--keep", "1")
    check_equal((full["deleted"], os.listdir(directory)), (3, [pathlib.Path(full["file"]).name]), "files after a full backup")


def scenario_damage(lab):
    """verify names the place of a changed or missing byte, and a restore of a damaged file writes nothing"""
    a = lab.node("a")
    r = redis(a)
    r.send([[b"MSET", *[part for i in range(3000) for part in (b"k%d" % i, b"%d" % (i * i))]]])
    check_equal(r.read(), OK, "MSET")
    file = lab.path / "x.backup"
    a.ok("backup", file)
    whole = file.read_bytes()
    ask_all(r, ["FLUSHALL"])
    places = [0, 17, 30, len(whole) // 3, len(whole) // 2, len(whole) - 100, len(whole) - 12, len(whole) - 1]
    damaged = [whole[:i] + bytes([whole[i] ^ 1]) + whole[i + 1 :] for i in places] + [whole[: i + 1] for i in places[:-1]] + [b""]
    for bytes_ in damaged:
        file.write_bytes(bytes_)
        done = run_kvctl("backup", "verify", file)
        check_equal(done.returncode, 1, f"verify of {len(bytes_)} bytes: {done.stdout}{done.stderr}")
        a.fails(1, "restore", file)
    check_contains(run_kvctl("backup", "verify", file).stderr, "not a Starling backup", "an empty file")
    file.write_bytes(damaged[3])
    check_contains(run_kvctl("backup", "verify", file).stderr, "is corrupt: its checksum is wrong", "a changed byte")
    check_equal(ask_all(r, ["DBSIZE"])[0], 0, "keys of damaged backups")
    check_contains(a.fails(1, "backup", lab.path / "none" / "x.backup"), "No such file", "a backup to nowhere")


def scenario_full_disk(lab):
    """a disk that is full leaves no file that looks whole, and the earlier one stays"""
    a = lab.node("a")
    r = redis(a)
    r.send([[b"SET", b"k%d" % i, os.urandom(50_000)] for i in range(40)])
    check_equal([r.read() for _ in range(40)], [OK] * 40, "SET")
    file = lab.path / "small.backup"
    earlier = b"starling backup 1\nthe earlier one"
    file.write_bytes(earlier)

    def with_little_room():
        resource.setrlimit(resource.RLIMIT_FSIZE, (1 << 20, 1 << 20))

    done = subprocess.run([BIN / "kvctl", "-n", a.doors["client"], "backup", file], capture_output=True, text=True, timeout=60,
                          preexec_fn=with_little_room)  # fmt: skip
    check_equal(done.returncode, 1, f"a backup without room: {done.stderr}")
    check_contains(done.stderr, "the disk is full", "a backup without room")
    check_equal(file.read_bytes(), earlier, "the earlier file")
    check_equal([name for name in os.listdir(lab.path) if "small" in name], ["small.backup"], "files that are left")


def backup_into(node, target, *more):
    return pathlib.Path(json.loads(node.ok("backup", target, "-o", "json", *more))["file"])


def scenario_shared_directory(lab):
    """--keep spares files with names of their own and those of another cluster; a restore says which file it takes"""
    a, other = lab.node("a"), lab.node("other", "--cluster", "another")
    directory = lab.path / "backups"
    a.ok("set", "k", "v")
    backup_into(a, directory)
    own = backup_into(a, directory / "before-upgrade.backup")
    check_contains(a.kvctl("restore", directory).stderr, f"using the newest backup, {own}", "a restore")
    foreign = backup_into(other, directory)
    fresh = backup_into(a, directory, "--full", "--keep", "1")
    check_equal(set(directory.iterdir()), {own, foreign, fresh}, "the files that stay")
    check_contains(a.fails(1, "restore", directory), f"the newest of the cluster another is {foreign}", "a restore of two clusters")
    check_contains(a.fails(2, "backup", lab.path / "db1.example.com", "--keep", "3"), "db1.example.com/", "a name with dots")
    check_contains(a.fails(2, "restore", own, "--keys", "k1", "--keys", "k2"), "more than once", "two patterns")


def scenario_chain_of_files(lab):
    """a link to an incremental backup works, a needed file is not replaced, and a damaged one does not stop --keep"""
    a = lab.node("a")
    directory = lab.path / "backups"
    a.ok("set", "k", "v")
    first, second = backup_into(a, directory), backup_into(a, directory)
    (lab.path / "latest.backup").symlink_to(second)
    a.ok("restore", lab.path / "latest.backup")
    check_contains(a.fails(1, "backup", first), f"{second} needs it", "a backup over a needed file")
    os.truncate(first, 100)
    for _ in range(2):
        done = a.kvctl("backup", directory, "--keep", "5")
        check_equal(done.returncode, 0, f"--keep beside a damaged file: {done.stderr}")
        check_contains(done.stderr, "delete it by hand", "the remedy")
    lines = run_kvctl("-o", "json", "backup", "verify", directory).stdout.splitlines()
    check_equal([json.loads(line)["sound"] for line in lines], [False, False, True, True], "verify as JSON")


def scenario_damaged_block_in_chain(lab):
    """verify blames each backup that needs a damaged block, and the next backup does not build upon it"""
    a = lab.node("a")
    directory = lab.path / "backups"
    a.ok("set", "k", "v")
    first, _ = backup_into(a, directory), backup_into(a, directory)
    whole = first.read_bytes()
    first.write_bytes(whole[:30] + bytes([whole[30] ^ 1]) + whole[31:])
    done = a.kvctl("backup", directory)
    check_contains(done.stderr, "making a full backup", "the next backup")
    lines = run_kvctl("-o", "json", "backup", "verify", directory).stdout.splitlines()
    check_equal([json.loads(line)["sound"] for line in lines], [False, False, True], "verify")


def scenario_backup_of_wiped_node(lab):
    """backups of a node that has lost its directory warn, and --keep spares the last good one"""
    a, wiped = lab.node("a"), lab.node("wiped")
    directory = lab.path / "backups"
    a.ok("set", "k", "v")
    good = backup_into(a, directory)
    check_contains(wiped.kvctl("backup", directory, "--keep", "1").stderr, f"{good} has writes that this backup lacks", "a warning")
    check_contains(wiped.kvctl("backup", directory, "--keep", "1").stderr, "--keep spares", "the second backup")
    check(good.exists(), "the good backup stays")


def library(name, function, answer):
    return ["FUNCTION", "LOAD", "REPLACE", f"#!lua name={name}\nredis.register_function('{function}', function() return {answer} end)"]


def scenario_taken_function(lab):
    """a library whose function is now in another library stays away and is named"""
    a = lab.node("a")
    r = redis(a)
    ask_all(r, library("app_v1", "f", 1), library("tools", "g", 3))
    file = backup_into(a, lab.path / "x.backup")
    ask_all(r, ["FUNCTION", "FLUSH"], library("app_v2", "f", 2))
    for more, verb, libraries in ((["--dry-run"], "would be", 1), ([], "were", 2)):
        said = a.kvctl("restore", file, *more).stderr
        check_contains(said, "the library app_v1 was not restored: Function f already exists", "the warning")
        check_contains(said, f"libraries that {verb} restored: tools\n", "the other library")
        check_equal(len(r.ask(b"FUNCTION", b"LIST")), libraries, "libraries")
    check_equal(ask_all(r, ["FCALL", "f", 0], ["FCALL", "g", 0], library("app_v2", "f", 2)), [2, 3, b"app_v2"], "the functions")


def scenario_concurrent_libraries(lab):
    """of two libraries that nodes have loaded under one name while apart, the one that runs comes back"""
    a, b = lab.cluster("a", "b")
    with cut_off(b):
        for node, name, answer in ((a, "one", 1), (b, "one", 2), (b, "two", 1), (a, "two", 2)):
            ask_all(redis(node), library(name, name, answer))
    a.wait_converged()
    empty = lab.node("empty")
    empty.ok("restore", backup_into(a, lab.path / "x.backup"))
    calls = (["FCALL", "one", 0], ["FCALL", "two", 0])
    check_equal(ask_all(redis(empty), *calls), ask_all(redis(a), *calls), "the answers of the functions")


def scenario_default_user(lab):
    """the password of default comes back into an empty cluster, into one with keys only on request, and kvctl says so"""
    a, living, empty = (lab.node(name) for name in ("a", "living", "empty"))
    ask_all(redis(a), ["SET", "k", "v"], ["ACL", "SETUSER", "ann", "on"], ["ACL", "SETUSER", "gone"], ["ACL", "DELUSER", "gone"],
            ["CONFIG", "SET", "requirepass", "top"])  # fmt: skip
    file = lab.path / "x.backup"
    a.ok("backup", file, env={"KVCTL_USER": "default", "KVCTL_PASSWORD": "top"})
    living.ok("--db", "200", "set", "mine", "v")
    said = living.kvctl("restore", file).stderr
    check_contains(said, "users that were restored: ann\n", "a restore into a cluster with keys")
    check_contains(said, "the default user stays open", "a restore into a cluster with keys")
    check_equal(living.ok("get", "k"), "v", "a read without a login")
    said = empty.kvctl("restore", file, "--dry-run").stderr
    check_contains(said, "users that would be restored: ann, default\n", "a dry run")
    check_contains(said, "every client would need a login", "a dry run")
    for node, more in ((empty, []), (living, ["--default-user"])):
        check_contains(node.kvctl("restore", file, *more).stderr, "from now on every client needs a login", node.name)
        check(is_error(redis(node).ask(b"GET", b"k")), f"{node.name} serves a client without a login")
    again = living.kvctl("restore", file, "--default-user", env={"KVCTL_USER": "default", "KVCTL_PASSWORD": "top"})
    check_contains(again.stderr, "--default-user changes nothing", "a second restore")
    check_contains(living.fails(2, "restore", file, "--default-user", "--keys", "*"), "restore no users", "--default-user with --keys")


def scenario_group_of_a_stream_that_began_anew(lab):
    """a restored group has no negative lag, although its stream has counted its entries anew"""
    a, file = lab.node("a"), lab.path / "x.backup"
    r = redis(a)
    ask_all(r, *(["XADD", "s", i, "f", "v"] for i in range(1, 11)), ["XGROUP", "CREATE", "s", "g", 0],
            ["XREADGROUP", "GROUP", "g", "c", "STREAMS", "s", ">"], ["XTRIM", "s", "MAXLEN", 1])  # fmt: skip
    a.ok("backup", file)
    ask_all(r, ["DEL", "s"], ["XADD", "s", 100, "f", "v"])
    a.ok("restore", file)
    group = ask_all(r, ["XINFO", "GROUPS", "s"])[0][0]
    check_equal(group[group.index(b"lag") + 1], 1, "the lag")


def scenario_restore_without_rights(lab):
    """a user who may restore only keys is told how, before anything is written"""
    a = lab.node("a")
    ask_all(redis(a), ["SET", "k", "v"], ["ACL", "SETUSER", "keys", "on", ">secret", "~*", "+restore"])
    file = backup_into(a, lab.path / "x.backup")
    a.ok("del", "k")
    said = a.fails(7, "--user", "keys", "restore", file, env={"KVCTL_PASSWORD": "secret"})
    check("--keys '*'" in said and "password is wrong" not in said, f"cause and remedy in {said}")
    a.fails(3, "get", "k")
    a.ok("--user", "keys", "restore", file, "--keys", "*", env={"KVCTL_PASSWORD": "secret"})


def scenario_node_apart(lab):
    """a node that is cut off warns; a forgotten one adds nothing to a directory, but can be saved in a single file"""
    a, _, c = lab.cluster("a", "b", "c")
    directory = lab.path / "backups"
    with cut_off(c):
        for command in ("backup", "restore"):
            done = c.kvctl(command, directory)
            check_equal(done.returncode, 0, f"{command} at a node that is cut off: {done.stderr}")
            check_contains(done.stderr, "warning: c cannot reach ", command)
        eventually(lambda: a.kvctl("forget", "c").returncode == 0, "a forgets c")
    eventually(lambda: "kvctl salvage" in c.kvctl("status").stdout, "c knows that it is forgotten")
    before = os.listdir(directory)
    check_contains(c.fails(6, "backup", directory, "--keep", "1"), "refuse this node for good", "a backup of a forgotten node")
    check_equal(os.listdir(directory), before, "the files")
    done = c.kvctl("backup", lab.path / "c.backup")
    check_equal((done.returncode, "this is an old state" in done.stderr), (0, True), f"a single file: {done.stderr}")


@contextlib.contextmanager
def running_kvctl(addresses, *words):
    command = [BIN / "kvctl", "-n", ",".join(addresses), *words]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as kvctl:
        try:
            yield kvctl
        finally:
            kvctl.kill()


def next_message(kvctl):
    check(select.select([kvctl.stderr], [], [], PATIENCE)[0], "kvctl is silent")
    return kvctl.stderr.readline()


def first_mib(client, node):
    """For a relay: the node gets only the first MiB. The connection ends with the node."""
    passed = 0
    for sender, data in arrivals(node, client):
        if sender is node:
            client.sendall(data)
        elif passed < 1 << 20:
            node.sendall(data)
            passed += len(data)


def scenario_node_goes_away(lab):
    """backup and restore say that they wait for a node, and a backup names the death of its node as the cause"""
    a, b = lab.cluster("a", "b")
    r = redis(a)
    for first in range(0, 60_000, 1000):
        ask_all(r, ["MSET", *[part for i in range(first, first + 1000) for part in (f"k{i}", os.urandom(100))]])
    file, partial = backup_into(a, lab.path / "x.backup"), lab.path / ".slow.backup.partial"
    with running_kvctl([a.doors["client"], b.doors["client"]], "backup", lab.path / "slow.backup", "--rate", "1") as kvctl:
        eventually(lambda: partial.exists() and partial.stat().st_size > 1000, "the backup has begun")
        freeze(a.process)
        check_contains(next_message(kvctl), "no answer from the node a yet", "a backup of a stopped node")
        a.kill()
        check_contains(next_message(kvctl), "the node became unreachable during the backup", "a backup of a killed node")
    empty = lab.node("empty")
    with (
        relay(empty.doors["client"], first_mib) as address,  # so that the restore cannot end first
        running_kvctl([address, b.doors["client"]], "restore", file) as kvctl,
    ):
        check_contains(next_message(kvctl), "the backup is of another cluster", "the first message")
        connection = redis(empty)
        eventually(lambda: ask_all(connection, ["DBSIZE"])[0] > 0, "the restore has begun")
        empty.kill()
        check_contains(next_message(kvctl), "then continues at another node of -n", "a restore to a killed node")


def scenario_signals(lab):
    """a backup that a signal ends leaves no partial file, and one under nohup goes on"""
    a, directory = lab.node("a"), lab.path / "backups"
    for first in range(0, 50_000, 1000):
        ask_all(redis(a), ["MSET", *[part for i in range(first, first + 1000) for part in (f"k{i}", os.urandom(100))]])
    directory.mkdir()
    for handling, ending in (("--default", signal.SIGINT), ("--default", signal.SIGTERM), ("--ignore", signal.SIGHUP)):
        command = [BIN / "kvctl", "-n", a.doors["client"], "backup", directory / "x.backup", "--rate", "1"]
        with subprocess.Popen(["env", f"{handling}-signal={ending.name}", *command], stdout=subprocess.DEVNULL) as kvctl:
            eventually(lambda: any(file.stat().st_size for file in directory.iterdir()), "the backup has begun")
            kvctl.send_signal(ending)
            expected = (-ending, []) if handling == "--default" else (0, ["x.backup"])
            check_equal((kvctl.wait(PATIENCE), os.listdir(directory)), expected, f"the end by {ending.name}")


def scenario_old_node(lab):
    """a node of an older version makes kvctl say that it has to be upgraded"""
    a = lab.node("a")
    a.ok("set", "k", "v")
    file = lab.path / "x.backup"
    a.ok("backup", file)
    with OldNode() as address:
        for words in (["backup", lab.path / "y.backup"], ["backup", lab.path / "y.backup", "--files"], ["restore", file]):
            done = run_kvctl("-n", address, *words)
            check_equal(done.returncode, 7, f"kvctl {words[0]} at an old node: {done.stderr}")
            check_contains(done.stderr, "upgrade the node", f"kvctl {words[0]} at an old node")
    check_equal([name for name in os.listdir(lab.path) if "y.backup" in name], [], "files of the refused backup")


def scenario_format_1(lab):
    """a backup that the first version has written can be restored"""
    check_golden(lab, "backup_1.backup")


def scenario_format_2(lab):
    """a backup of files that their first version has written can be restored"""
    check_golden(lab, "backup_2.backup")


def check_golden(lab, name):
    a = lab.node("a")
    counts = restored(a, ROOT / "tests" / "golden" / name)
    check_equal((counts["restored"], counts["scripts"], counts["expired"]), (11, 1, 0), f"keys in {counts}")
    exported = a.export()
    check_equal(
        {key[1]: value for key, (_, value) in exported.items() if key[0] == 0 and key[1] != "visitors"},
        {
            "text": "hello", "counter": "42", "set": {"a", "b"}, "list": ["x", "x", "y"], "hash": {"f": "1", "g": "2"},
            "zset": {"a": "1.5", "b": "inf"}, "flag": True, "register": ["from a", "from b"], "expires": "v",
            "stream": exported[(0, "stream")][1],
        },
        "the data",
    )  # fmt: skip
    r = redis(a)
    check_equal(
        ask_all(r, ["PFCOUNT", "visitors"], ["XLEN", "stream"], ["EXPIRETIME", "expires"], ["HEXPIRETIME", "hash", "FIELDS", 1, "f"]),
        [2, 2, 4102444800, [4102444800]],
        "counts and deadlines",
    )
    check_equal(ask_all(r, ["XPENDING", "stream", "g"])[0][:3], [1, b"1-1", b"1-1"], "the pending entry")


def scenario_merged_values(lab):
    """values that only a merge makes: a restore doubles no entries of one ID, and DUMP ignores a hidden hash"""
    a, b = lab.cluster("a", "b")
    at_a, at_b = Connection(a.doors["resp"], 2), Connection(b.doors["resp"], 2)
    with cut_off(a):
        at_a.ask(b"XADD", b"s", b"1-1", b"from", b"a")
        at_b.ask(b"XADD", b"s", b"1-1", b"from", b"b")
        at_b.ask(b"XADD", b"s", b"1-2", b"from", b"b again")
        at_a.ask(b"HSET", b"k", b"f", b"1")
        at_a.ask(b"HEXPIRE", b"k", b"900", b"FIELDS", b"1", b"f")
        time.sleep(0.01)
        at_b.ask(b"RPUSH", b"k", b"a", b"b", b"12345678")
    a.wait_converged()
    a.ok("backup", lab.path / "merged.backup")
    a.ok("restore", lab.path / "merged.backup")
    check_equal(len(at_a.ask(b"XRANGE", b"s", b"-", b"+")), 3, "entries after a restore")
    check_equal(at_a.ask(b"RESTORE", b"copy", b"0", at_a.ask(b"DUMP", b"k")), OK, "RESTORE")
    check_equal(at_a.ask(b"LRANGE", b"copy", b"0", b"-1"), [b"a", b"b", b"12345678"], "the copy")


def scenario_group_with_long_names(lab):
    """a group comes back whole although its key and its name, repeated for each pending entry, are more than an entry takes"""
    a = lab.node("a")
    here, key, group = Connection(a.doors["resp"], 2), b"k" * 32_000, b"g" * 32_000
    here.ask(b"XGROUP", b"CREATE", key, group, b"0", b"MKSTREAM")
    for consumer in range(40):  # these alone fill the first record
        for _ in range(30):
            here.ask(b"XADD", key, b"*", b"f", b"v")
        here.ask(b"XREADGROUP", b"GROUP", group, b"c%d" % consumer, b"STREAMS", key, b">")
    a.ok("backup", lab.path / "x.backup")
    b = lab.node("b")
    b.ok("restore", lab.path / "x.backup")
    pending = Connection(b.doors["resp"], 2).ask(b"XPENDING", key, group)
    check_equal(pending[0], 1200, "pending entries")
    check_equal(pending, here.ask(b"XPENDING", key, group), "XPENDING")
