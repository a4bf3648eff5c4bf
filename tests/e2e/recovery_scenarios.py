"""The procedures of docs/operate: differences from a backup, --replace, and a cluster that is rebuilt."""

import json
import os
import re
import shutil

import manual
from backup_scenarios import ask_all, backup_into, first_mib, redis, restored, running_kvctl
from harness import ROOT, check, check_contains, check_equal, count_up, cut_off, eventually
from relay import relay

BACKUPS = "/var/backups/starling"


def ask(node, *lines):
    return ask_all(redis(node), *(line.split() for line in lines))


def empty_and_join(node, *members):
    node.kill()
    shutil.rmtree(node.data)
    node.join = [member.doors["peer"] for member in members]
    return node.start()


def join(node, member):
    node.join = [member.doors["peer"]]
    node.restart()


def await_refusal(new, old):
    sentence = f"the cluster of {new.name} was restored from a backup of the cluster of {old.name}"
    eventually(lambda: sentence in new.log() and sentence in old.log(), sentence)


def scenario_first_example(lab):
    """the first example of the manual runs, and backup and restore count the same keys"""
    a = lab.node("a")
    ask(a, "SADD cart:17 a b", "SADD cart:99 a b c", "MSET " + " ".join(f"cart:x{i} v" for i in range(4120)),
        "SCRIPT LOAD return(1)", "ACL SETUSER ann on")
    names = {BACKUPS: lab.path / "backups"}
    (backup, _), *restores = manual.transcript(manual.section("Back up and restore"))
    check_contains(manual.run(a, backup, names), "4122 keys", backup)
    names["2026-12-21T03-00-00Z.backup"] = next(names[BACKUPS].glob("*.backup")).name
    ask(a, "DEL cart:17 cart:99")
    for command, lines in restores:
        check_contains(manual.run(a, command, names), lines[-1], command)


def check_rebuild(lab, a, b, *options):
    """`a` loses its disk, and `b` returns after the restore."""
    names = {BACKUPS: lab.path / "backups", "old.backup": lab.path / "old.backup",
             "OLD-NODE": b.doors["client"], "NEW-NODE": a.doors["client"]}
    ask(a, "INCRBY balance 100", "RPUSH jobs j1 j2", "SET plan old")
    a.wait_converged()
    b.ok("backup", names[BACKUPS], *options)
    ask(b, "SET plan newer", "SET later v")
    b.stop()
    empty_and_join(a)
    manual.replay(a, manual.section("Rebuild a lost cluster"), names)
    a.kill()
    a.start()
    b.join = []
    b.start()
    await_refusal(a, b)
    eventually(lambda: "kvctl backup old.backup" in " ".join(a.status()["reasons"]), "the status has the remedy")
    reads = "GET balance", "LRANGE jobs 0 -1", "GET plan", "GET later"
    check_equal(ask(a, *reads), [b"100", [b"j1", b"j2"], b"old", None], "the new cluster")
    manual.replay(a, manual.section("A node of the old cluster returns"), names)
    empty_and_join(b, a).wait_converged()
    check_equal(ask(b, *reads), [b"100", [b"j1", b"j2"], b"newer", b"v"], "the data with the saved writes")


def scenario_rebuild(lab):
    """a rebuilt cluster refuses an old node, and the manual's commands save its newer writes"""
    check_rebuild(lab, *lab.cluster("a", "b"))


def scenario_rebuild_from_files(lab):
    """the same holds for a backup of files"""
    check_rebuild(lab, *lab.cluster("a", "b"), "--files")


def scenario_backups_after_a_rebuild(lab):
    """the backups that --keep names may be deleted, and a restore warns of a newest backup that is of an emptied node"""
    a, backups = lab.node("a"), lab.path / "backups"

    def fill():
        ask(a, "MSET " + " ".join(f"k{i} v" for i in range(100)))

    def back_up_and_follow_advice():
        said = a.kvctl("backup", backups, "--keep", "1").stderr
        named = re.findall(r"/\S+\.backup", "".join(line for line in said.splitlines() if "--keep spares" in line))
        for file in named:
            os.remove(file)
        a.ok("backup", "verify", backups)
        return named

    fill()
    a.ok("backup", backups)
    empty_and_join(a)
    fill()  # the next backup shares the blocks of the first one
    check_equal(back_up_and_follow_advice(), [], "files to delete")
    last = max(backups.glob("*.backup"))
    empty_and_join(a).ok("backup", backups)
    check_contains(a.kvctl("restore", backups, "--dry-run").stderr, f"warning: {last} has writes that this backup lacks", "the restore")
    a.ok("restore", last)
    check_contains(back_up_and_follow_advice(), str(last), "the backups of the old cluster")
    b = lab.node("b")
    b.ok("restore", backups)
    check_equal(ask(b, "DBSIZE"), [100], "keys of the last backup")


def scenario_all_members_refuse(lab):
    """earlier and later members, and the next rebuilt cluster, refuse a node that joined after the backup, whoever dials"""
    old = lab.node("old")
    ask(old, "INCR n")
    file = backup_into(old, lab.path / "x.backup")
    late = lab.node("late", join=[old])
    a, b = lab.cluster("a", "b")
    ask(a, "ACL SETUSER ann on >secret ~n +restore")
    a.ok("--user", "ann", "restore", file, "--keys", "n", env={"KVCTL_PASSWORD": "secret"})
    ask(a, "FLUSHALL")
    a.wait_converged()
    c, third = lab.node("c", join=[b]), lab.node("third")
    third.ok("restore", backup_into(c, lab.path / "y.backup"))
    for new in b, third:
        join(late, new)
        await_refusal(new, late)
    join(c, late)
    await_refusal(c, late)
    old.wait_converged()
    a.wait_converged()
    check_equal([ask(node, "GET n")[0] for node in (late, a, third)], [b"1", None, None], "the counter")


def scenario_nobody_else_is_refused(lab):
    """a restore into the same cluster and a dry run refuse nobody, and a restored cluster accepts an unrelated node with data"""
    a, b = lab.cluster("a", "b")
    ask(a, "INCR n")
    file = backup_into(a, lab.path / "x.backup")
    b.ok("restore", file)
    check_equal(b.status()["predecessors"], [], "predecessors after a restore into the same cluster")
    other = lab.node("other")
    other.ok("restore", file, "--dry-run")
    other.ok("restore", ROOT / "tests/golden/backup_1.backup")
    check(other.status()["predecessors"], "a backup of 0.2.0 names its nodes")
    join(other, a)
    eventually(lambda: count_up(other) == 2, "the clusters merge")
    other.wait_converged()
    check_equal(ask(b, "GET n", "GET counter"), [b"1", b"42"], "the merged data")


def scenario_killed_restore(lab):
    """a killed restore keeps the old nodes out, and the next run compares and replaces keys of several records"""
    old, new = lab.node("old"), lab.node("new")
    elements = [str(i).ljust(1000, "x") for i in range(3000)]
    ask_all(redis(old), *(["SET", f"k{i}", element] for i, element in enumerate(elements)))
    small = backup_into(old, lab.path / "small.backup")
    with relay(new.doors["client"], first_mib) as address, running_kvctl([address], "restore", small):
        eventually(lambda: ask(new, "DBSIZE")[0], "the restore has begun")
    join(old, new)
    await_refusal(new, old)
    ask_all(redis(old), ["RPUSH", "list", *elements], ["SADD", "set", *elements])
    file = backup_into(old, lab.path / "x.backup")
    check_equal(differences(new, file), {}, "the second run")
    ask(new, "LSET list -1 changed", "SADD set more")
    check_equal(differences(new, file), {"list": {"changed": 1}, "set": {"added": 1}}, "large keys")
    check_equal(restored(new, file, "--replace")["replaced"], 2, "replaced keys")
    check_equal(ask(new, "LRANGE list 0 -1", "SCARD set", "DBSIZE"), ask(old, "LRANGE list 0 -1", "SCARD set", "DBSIZE"), "the data")


def scenario_keys_that_differ(lab):
    """the manual's example names the keys that were written after a FLUSHALL, and replaces one"""
    a = lab.node("a")
    ask_all(redis(a), ["RPUSH", "orders", *range(2000)], ["INCRBY", "balance", 1500])
    file = backup_into(a, lab.path / "backups")
    ask(a, "FLUSHALL", "RPUSH orders new", "INCR balance", "ACL SETUSER ann on >secret ~* +restore")
    check_contains(a.fails(7, "--user", "ann", "restore", file, "--replace", env={"KVCTL_PASSWORD": "secret"}), "DEL", "without +del")
    manual.replay(a, manual.section("Keys that differ"), {BACKUPS: file.parent})
    check_equal(ask(a, "LLEN orders", "GET balance"), [2000, b"1"], "the data")


def differences(node, *args):
    found = restored(node, *args)["differences"]
    return {one["key"]: {name: value for name, value in one.items() if value and name != "key"} for one in found}


GROUP = "XADD @ 1 f v; XADD @ 2 f v; XGROUP CREATE @ g 0; XREADGROUP GROUP g c COUNT 1 STREAMS @ >"
# The writes before the backup, those after it, and the difference. @ is the key.
CHANGES = [
    ("INCRBY @ 5", "INCR @", {"changed": 1}),
    ("SET @ v", "EXPIRE @ 9000", {"other_ttl": True}),
    ("SET @ v EX 9000", "PERSIST @", {"other_ttl": True}),
    ("SADD @ a", "SET @ v", {"other_type": True}),
    ("SADD @ a b", "SREM @ a; SADD @ c", {"missing": 1, "added": 1}),
    ("HSET @ f 1 g 2", "HINCRBY @ f 1; HEXPIRE @ 9000 FIELDS 1 g; HINCRBY @ h 1", {"changed": 2, "added": 1}),
    ("HSET @ f 1; HEXPIRE @ 9000 FIELDS 1 f", "HPERSIST @ FIELDS 1 f", {"changed": 1}),
    ("ZADD @ 1 a 2 b", "ZINCRBY @ 1 a", {"changed": 1}),
    ("RPUSH @ a b", "RPUSH @ c", {"added": 1}),
    ("RPUSH @ a b", "RPOP @", {"missing": 1}),
    ("PFADD @ a", "PFADD @ b", {"changed": 1}),
    ("XADD @ 1 f v", "XADD @ 2 f v; XGROUP CREATE @ g 0", {"added": 2}),
    ("XGROUP CREATE @ g 0 MKSTREAM", "XADD @ 1 f v", {"added": 1}),
    (GROUP, "XACK @ g 1-0", {"missing": 1}),
    (GROUP, "XREADGROUP GROUP g c STREAMS @ >", {"changed": 1, "added": 1}),
]


def scenario_replace_every_type(lab):
    """a dry run finds each kind of difference, --replace removes it on all nodes, and a second run writes nothing"""
    a, b = lab.cluster("a", "b")

    def write(column):
        for key, change in enumerate(CHANGES):
            ask(b, *change[column].replace("@", str(key)).split(";"))
        a.wait_converged()

    with cut_off(b):
        a.ok("mv", "register", "from a")
        b.ok("mv", "register", "from b")
    write(0)
    file, saved = backup_into(a, lab.path / "x.backup"), a.export()
    check_equal(differences(a, file), {}, "differences without a change")
    for _ in range(2):  # the second time the keys are from a restore
        a.ok("mv", "register", "one")
        write(1)
        expected = {"register": {"changed": 1}} | {str(key): change[2] for key, change in enumerate(CHANGES)}
        check_equal(differences(a, file, "--dry-run", "--replace"), expected, "the differences")
        check_equal(restored(a, file, "--replace")["replaced"], len(expected), "replaced keys")
        a.wait_converged()
        check_equal(b.export(), saved, "the data")
        check_equal(restored(b, file, "--replace")["unchanged"], len(expected), "unchanged keys of a second run")
    a.ok("verify")


def scenario_ignore_ttl(lab):
    """--ignore-ttl restores keys and fields that have expired since the backup, and --replace alone leaves their successors"""
    a, file = lab.node("a"), lab.path / "x.backup"

    def backup_before_expiry():
        ask(a, "SET k v PX 2000", "HSETEX h PX 2000 FIELDS 1 f v")
        return json.loads(a.ok("backup", file, "-o", "json"))["keys"] == 2

    eventually(backup_before_expiry, "a backup has both keys")
    eventually(lambda: ask(a, "EXISTS k h") == [0], "the keys expire")
    check_equal(restored(a, file)["expired"], 2, "expired keys")
    a.ok("restore", file, "--ignore-ttl")
    a.ok("restore", file, "--replace")
    check_equal(ask(a, "GET k", "TTL k", "HTTL h FIELDS 1 f"), [b"v", -1, [-1]], "the data")
