"""Backups, exports, mirrors, restores and imports at a node that has lost a row. The loss must reach no good copy."""

import json
import random
import shutil
import signal
import subprocess

from damage_scenarios import restart_without_row
from follow_scenarios import client, source
from harness import BIN, check, check_contains, check_equal, eventually, run_kvctl
from power_cuts import Resp
from relay import arrivals, relay


def login_for_backups(lab, node):
    """Returns the options of a user who has only the permissions of a backup."""
    node.ok("redis", "ACL", "SETUSER", "backup", "on", ">secret", "%R~*", "+dump", "+acl|list")
    (lab.path / "password").write_text("secret\n")
    return "--user", "backup", "--password-file", str(lab.path / "password")


def repair(node):
    syncs = node.metrics()["starling_state_syncs_total"]
    node.ok("repair", "--from", "b")
    eventually(lambda: node.metrics()["starling_state_syncs_total"] > syncs and node.is_ready(), "the node is repaired")


def restart(node):
    node.stop()
    node.start()
    eventually(node.is_ready, "the node is ready again")


def scenario_lost_key_spares_copies(lab):
    """a node that has lost a key deletes it neither at its hub, nor at a reader of the feed, nor in its backups"""
    edge, hub = lab.node("edge", "--feed-retention", "1h"), lab.node("hub")
    backup = (*login_for_backups(lab, edge), "backup")
    backups = [(*backup, str(lab.path / "backups"), "--files", "--keep", "1"), (*backup, str(lab.path / "nightly.backup"))]
    mirror = ("mirror", "--hub", hub.doors["client"], "--up", "p:", "--once")
    watch = ("watch", "--prefix", "p:", "--once", "--cursor-file", str(lab.path / "cursor"))
    edge.ok("redis", "MSET", "p:victim", "precious", "p:other", "1")
    for command in *backups, mirror, watch:
        edge.ok(*command)
    good = {path: path.read_bytes() for path in lab.path.rglob("*.backup")}
    check_equal(len(good), 2, "the backups")
    edge.ok("set", "p:victim", "newer")  # the log names this key to the readers
    edge.digest()
    restart_without_row(edge, b"victim")
    check_equal(edge.kvctl("verify").returncode, 6, "verify")

    edge.ok("redis", "CRDT.CHANGES", "NOW")  # an MQTT bridge needs it for its start
    for command in *backups, mirror, watch, ("watch", "--once"):
        refused = edge.kvctl(*command)
        check(refused.returncode != 0, f"{command} fails")
        check_contains(refused.stderr, "corrupt", f"the error of {command}")
    check({path: path.read_bytes() for path in lab.path.rglob("*.backup")} == good, "the backups are unchanged")
    check_equal(hub.ok("get", "p:victim"), "precious", "the key at the hub")


def scenario_restored_corrupt_edge_spares_hub(lab):
    """an edge that is restored from a backup of its corrupt state deletes no item at its hub"""
    edge, hub = lab.node("edge"), lab.node("hub")
    mirror = ("mirror", "--hub", hub.doors["client"], "--up", "p:", "--once")
    edge.ok("redis", "SADD", "p:set", "victim", *(f"member{i}" for i in range(3000)))
    edge.ok(*mirror)
    login = login_for_backups(lab, edge)
    edge.digest()
    restart_without_row(edge, b"victim")
    check_equal(edge.kvctl("verify").returncode, 6, "verify")
    for name, options in ("records", []), ("files", ["--files"]):
        file = str(lab.path / f"{name}.backup")
        edge.ok(*login, "backup", file, *options)
        new = lab.node(name)
        check_contains(new.kvctl("restore", file).stderr, "edge had corrupt data", "the warning of the restore")
        check_equal(new.ok("redis", "SCARD", "p:set"), "3000", "the restored set")
        for command in mirror, (*mirror, "--adopt"):
            check_contains(new.kvctl(*command).stderr, "restored without the cursors", f"the refusal of {command}")
        check_equal(hub.ok("redis", "SCARD", "p:set"), "3001", "the set at the hub")


def scenario_export_of_corrupt_edge_spares_hub(lab):
    """the export of a corrupt edge warns and lacks the cursors of its uploads, so its import deletes no item at the hub"""
    edge, hub, new = lab.node("edge"), lab.node("hub"), lab.node("new")
    mirror = ("mirror", "--hub", hub.doors["client"], "--up", "p:", "--once")
    edge.ok("redis", "SADD", "p:set", "victim", *(f"member{i}" for i in range(3000)))
    edge.ok(*mirror)
    with Resp(edge) as client:
        client.ask_all([(b"SET", b"starling.mirror:up:\xff", b"of a prefix that is no text")])
    file = lab.path / "export.ndjson"
    export = (*login_for_backups(lab, edge), "export", str(file))
    edge.ok(*export)
    check_equal(len(file.read_text().splitlines()), 3, "the lines of an intact edge")
    restart_without_row(edge, b"victim")
    check_equal(edge.kvctl("verify").returncode, 6, "verify")

    check_contains(edge.kvctl(*export).stderr, "edge has found corrupt data", "the warning")
    check_equal([json.loads(line)["key"] for line in file.read_text().splitlines()], ["p:set"], "the exported keys")
    new.ok("import", str(file))
    new.ok(*mirror, "--adopt")
    check_equal([node.ok("redis", "SCARD", "p:set") for node in (hub, new)], ["3001"] * 2, "the set at both sides")


def scenario_corruption_during_backup(lab):
    """a backup during which the node finds corruption fails and displaces no other"""
    node = lab.node("sole")
    node.ok("redis", "SADD", "set", "victim", *(f"member{i}" for i in range(3000)))
    with Resp(node) as client:
        client.ask_all([(b"SET", b"key %d" % i, random.randbytes(4000)) for i in range(1500)])
    node.ok("backup", str(lab.path / "backups"))
    (good,) = (lab.path / "backups").iterdir()
    restart_without_row(node, b"victim")
    command = [BIN / "kvctl", "-n", node.doors["client"], "backup", lab.path / "backups", "--keep", "1", "--rate", "1", "--full"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as backup:
        eventually(lambda: len(list((lab.path / "backups").iterdir())) > 1, "the backup has begun")
        backup.send_signal(signal.SIGSTOP)
        verified = node.kvctl("verify")
        backup.send_signal(signal.SIGCONT)
        check_equal(verified.returncode, 6, "verify")
        check_contains(backup.communicate()[1], "has found corrupt data", "the error of the backup")
        check(backup.returncode != 0, "the backup fails")
    check_equal(list((lab.path / "backups").iterdir()), [good], "the backups")


def scenario_repair_during_backup(lab):
    """a backup of files fails and displaces no other if the node is repaired meanwhile"""
    a, _ = lab.cluster("a", "b")
    backups = lab.path / "backups"
    with Resp(a) as client:
        client.ask_all([(b"SET", b"key %d" % i, random.randbytes(4000)) for i in range(1500)])
    a.wait_converged()
    a.ok("backup", str(backups), "--files")
    (good,) = backups.iterdir()
    command = [BIN / "kvctl", "-n", a.doors["client"], "backup", backups, "--files", "--keep", "1", "--rate", "1", "--full"]
    with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as backup:
        eventually(lambda: len(list(backups.iterdir())) > 1, "the backup has begun")
        backup.send_signal(signal.SIGSTOP)
        try:
            repair(a)
        finally:
            backup.send_signal(signal.SIGCONT)
        check_contains(backup.communicate()[1], "has found corrupt data", "the error of the backup")
    check_equal((backup.returncode, list(backups.iterdir())), (1, [good]), "its exit code, and the backups")


def scenario_no_load_at_corrupt_node(lab):
    """a node that has lost a counter refuses restores and imports, which would double it after the repair"""
    a, b = lab.cluster("a", "b")
    a.ok("redis", "INCRBY", "victim", "100")
    a.wait_converged()
    loads = [("restore", str(lab.path / "good.backup")), ("import", str(lab.path / "good.ndjson"))]
    a.ok("backup", loads[0][1])
    a.ok("export", loads[1][1])
    b.stop()
    restart_without_row(a, b"victim")
    check_equal(a.kvctl("verify").returncode, 6, "verify")
    for load in loads:
        check_contains(a.fails(7, *load), "a has found corrupt data", f"the refusal of {load[0]}")
    b.start()
    eventually(a.is_ready, "a has repaired itself")
    check_equal(a.ok("get", "victim"), "100", "the counter")


def lose_counter(lab, save):
    """Returns two members, of which only the first runs and has lost a counter, and the file that `save` has written before."""
    a, b = lab.cluster("a", "b")
    file = str(lab.path / f"good.{'backup' if save == 'backup' else 'ndjson'}")
    a.ok("redis", "HSET", "hash", *(word for i in range(3000) for word in (f"field{i}", "1")))
    a.ok("redis", "HINCRBY", "hash", "victim", "100")
    a.wait_converged()
    a.ok(save, file)
    b.stop()  # so that no repair comes first
    restart_without_row(a, b"victim")
    eventually(a.is_ready, "the start does not find the loss")
    return a, b, file


def check_counter(*nodes):
    nodes[0].wait_converged()
    check_equal([node.ok("redis", "HGET", "hash", "victim") for node in nodes], ["100"] * len(nodes), "the counter")


def scenario_restore_finds_lost_counter(lab):
    """a restore by a user with few permissions is the first to miss a counter, and does not double it at the other member"""
    a, b, backup = lose_counter(lab, "backup")
    a.ok("redis", "ACL", "SETUSER", "restorer", "on", ">secret", "~*", "+restore", "+scan")
    (lab.path / "password").write_text("secret\n")
    login = "--user", "restorer", "--password-file", str(lab.path / "password")
    check_contains(a.fails(7, *login, "restore", backup, "--keys", "*"), "a has found corrupt data", "the refusal")
    b.start()
    eventually(a.is_ready, "a has repaired itself")
    check_counter(a, b)


def scenario_import_finds_lost_counter(lab):
    """an import is the first to miss a counter and fails, and its advice gives the right value"""
    a, b, lines = lose_counter(lab, "export")
    done = a.kvctl("import", lines)
    check_contains(done.stderr, "a has found corrupt data", "the error")
    check_equal(done.returncode, 7, "the exit code")
    b.start()
    eventually(a.is_ready, "a has repaired itself")
    a.wait_converged()
    a.ok("import", lines)
    check_counter(a, b)


def scenario_write_keeps_evidence_of_loss(lab):
    """a write to a collection that has lost an item makes the node corrupt, so no backup is displaced"""
    for size in 200, 3000:
        node, backups = lab.node(f"of{size}"), str(lab.path / str(size))
        node.ok("redis", "SADD", "set", "victim", *(f"member{i}" for i in range(size)))
        node.ok("backup", backups)
        restart_without_row(node, b"victim")
        eventually(node.is_ready, "the start does not find the loss")
        node.ok("redis", "SADD", "set", "new")
        node.digest()
        eventually(lambda: not node.is_ready(), "the checkpoint has found the loss")
        check_equal(node.kvctl("verify").returncode, 6, "verify")
        check_contains(node.fails(1, "backup", backups, "--keep", "1", "--full"), "has found corrupt data", "the backup")


def scenario_copies_find_lost_item(lab):
    """a backup or an export is the first to miss an item, of a collection that fills one page or several"""
    for size in 3000, 100_000:
        node = lab.node(f"of{size}")
        names = [b"victim", *(b"field %032d" % i for i in range(size))]
        with Resp(node) as redis:
            for first in range(0, len(names), 1000):
                redis.ask_all([(b"HSET", b"hash", name, b"1") for name in names[first:first + 1000]])
            redis.ask_all([(b"HINCRBY", b"hash", name, b"1") for name in (b"new", *names[1:100])])
        backups, files, lines = (str(lab.path / f"{size}{name}") for name in ("", ".backup", ".ndjson"))
        node.ok("backup", backups)
        node.ok("backup", files, "--files")
        node.ok("backup", "verify", files)
        check("corrupt" not in node.kvctl("export", lines).stderr and node.is_ready(), "an intact node is found intact")
        good = list((lab.path / str(size)).iterdir())

        restart_without_row(node, b"victim")
        eventually(node.is_ready, "the start does not find the loss")
        files = str(lab.path / f"{size}-new.backup")  # it displaces no backup, so the node makes no check
        node.ok("backup", files, "--files")
        check_contains(node.fails(1, "backup", "verify", files), "may lack keys or items", "the check of the files")
        new = lab.node(f"restored{size}")
        check_contains(new.kvctl("restore", files).stderr, "had corrupt data", "the warning of the restore")
        check_equal(new.ok("redis", "HLEN", "hash"), str(size + 1), "the other fields")

        node.stop()
        twin = lab.node(f"twin{size}", data=shutil.copytree(node.data, lab.path / f"copy{size}"))
        check_contains(twin.kvctl("export", lines).stderr, "has found corrupt data", "the warning of the export")
        node.start()
        check_contains(node.fails(1, "backup", backups, "--keep", "1", "--full"), "has found corrupt data", "the backup")
        check_equal(list((lab.path / str(size)).iterdir()), good, "the backups")


def scenario_backup_of_files_finds_lost_item(lab):
    """a backup of files is the first to miss an item, and displaces no other"""
    node = lab.node("sole")
    node.ok("redis", "SADD", "set", "victim", *(f"member{i}" for i in range(3000)))
    backup = (*login_for_backups(lab, node), "backup", "--files")
    targets = (str(lab.path / "backups"), "--keep", "1"), (str(lab.path / "nightly.backup"),)
    for target in targets:
        node.ok(*backup, *target)
    good = {path: path.read_bytes() for path in lab.path.rglob("*.backup")}
    node.stop()
    for number, target in enumerate(targets):
        twin = lab.node(f"twin{number}", data=shutil.copytree(node.data, lab.path / f"copy{number}"))
        restart_without_row(twin, b"victim")
        eventually(twin.is_ready, "the start does not find the loss")
        check_contains(twin.fails(1, *backup, *target), "has found corrupt data", f"the backup to {target}")
    check({path: path.read_bytes() for path in lab.path.rglob("*.backup")} == good, "the backups are unchanged")


def edge_with_set(lab):
    """Returns the edge, the hub, and the arguments of a mirror whose user may not run `verify`."""
    edge, hub = lab.node("edge", "--feed-retention", "1h"), lab.node("hub")
    edge.ok("redis", "ACL", "SETUSER", "mirror", "on", ">secret", "~p:*", "~starling.mirror:*", "+@all", "-crdt.status")
    (lab.path / "password").write_text("secret\n")
    edge.ok("redis", "SADD", "p:set", "victim", *(f"member{i}" for i in range(3000)))
    edge.digest()
    login = ("--user", "mirror", "--password-file", str(lab.path / "password"))
    return edge, hub, (*login, "mirror", "--hub", hub.doors["client"], "--up", "p:")


def scenario_comparison_finds_lost_item(lab):
    """a mirror that compares all keys is the first to miss an item, and does not delete it at the hub"""
    edge, hub, mirror = edge_with_set(lab)
    edge.ok(*mirror, "--once")
    restart_without_row(edge, b"victim")
    eventually(edge.is_ready, "the start does not find the loss")
    check_contains(edge.kvctl(*mirror, "--overwrite").stderr, "corrupt", "the error of the mirror")
    check_equal((hub.ok("redis", "SCARD", "p:set"), edge.is_ready()), ("3001", False), "the set at the hub, and the edge")


def scenario_running_mirror_finds_lost_item(lab):
    """a mirror that runs while its edge restarts without an item does not delete that item at the hub"""
    edge, hub, mirror = edge_with_set(lab)
    with subprocess.Popen([BIN / "kvctl", "-n", edge.doors["client"], *mirror], stderr=subprocess.DEVNULL) as process:
        try:
            eventually(lambda: hub.ok("redis", "SCARD", "p:set") == "3001", "the set is at the hub")
            restart_without_row(edge, b"victim")
            for change in "SREM", "SADD":  # so the mirror compares this element
                hub.ok("redis", change, "p:set", "victim")
            eventually(lambda: "corrupt" in edge.http("/readyz")[1] or hub.ok("redis", "SCARD", "p:set") != "3001", "it has compared")
        finally:
            process.kill()
    check_equal(hub.ok("redis", "SCARD", "p:set"), "3001", "the set at the hub")


def interrupting_relay(node, interrupt):
    """Calls `interrupt` before the node gets the first write of the key "marker"."""
    pending = [interrupt]

    def pass_on(sender, server):
        for end, data in arrivals(sender, server):
            if end is sender and b"marker" in data and pending:
                pending.pop()()
            (server if end is sender else sender).sendall(data)

    return relay(node.doors["client"], pass_on)


def scenario_repair_during_load(lab):
    """a restore, an import and the full copy of --follow fail if their node is repaired meanwhile, which can double a lost counter"""
    a, _ = lab.cluster("a", "b")
    backup, lines = str(lab.path / "good.backup"), str(lab.path / "good.ndjson")
    a.ok("set", "marker", "1")
    a.ok("backup", backup)
    a.ok("export", lines)
    with source() as redis:
        client(redis.address).set("marker", 1)
        follow = ("import", "--from-redis", redis.address, "--follow")
        for load in ("restore", backup), ("import", lines), follow:
            a.wait_converged()
            with interrupting_relay(a, lambda: repair(a)) as address:
                done = run_kvctl("-n", address, "--timeout", "60s", *load)
            check_contains(done.stderr, "has found corrupt data meanwhile", f"the error of {load}")
            check_equal(done.returncode, 7, "its exit code")
        check("resuming" not in a.kvctl(*follow, "--until-caught-up").stderr, "the next run begins the copy again")


def scenario_repair_and_restart_during_load(lab):
    """a restore and an import fail also if their node restarts after its repair"""
    a, _ = lab.cluster("a", "b")
    loads = [("restore", str(lab.path / "good.backup")), ("import", str(lab.path / "good.ndjson"))]
    a.ok("set", "marker", "1")
    a.ok("backup", loads[0][1])
    a.ok("export", loads[1][1])

    def repair_and_restart():
        repair(a)
        restart(a)

    for load in loads:
        a.wait_converged()
        with interrupting_relay(a, repair_and_restart) as address:
            done = run_kvctl("-n", address, "--timeout", "60s", *load)
        check_contains(done.stderr, "has found corrupt data meanwhile", f"the error of the {load[0]}")
        check_equal(done.returncode, 7, "its exit code")


def scenario_restart_during_load(lab):
    """an import warns of a restart of its node only if the node may have evicted keys"""
    lines = str(lab.path / "good.ndjson")
    for node, warns in (lab.node("plain"), False), (lab.node("cache", "--max-data", "64MiB"), True):
        node.ok("set", "marker", "1")
        node.ok("export", lines)
        with interrupting_relay(node, lambda: restart(node)) as address:
            done = run_kvctl("-n", address, "--timeout", "60s", "import", lines)
        check_equal((done.returncode, "warning" in done.stderr), (0, warns), f"the exit code and the warning in {done.stderr!r}")


def scenario_repair_before_resumed_load(lab):
    """each load that may resume an interrupted one warns of a recent repair, also after a restart and at another node"""
    a, b = lab.cluster("a", "b")
    backup, lines = str(lab.path / "good.backup"), str(lab.path / "good.ndjson")
    a.ok("set", "key", "1")
    a.ok("backup", backup)
    a.ok("export", lines)
    with source() as redis:
        client(redis.address).set("key", 1)
        live = ("import", "--from-redis", redis.address)
        follow = (*live, "--follow", "--until-caught-up")
        resuming = [("restore", backup), ("import", lines, "--session", "s"), (*live, "--journal", str(lab.path / "journal")), follow]
        replacing = [("restore", backup, "--replace"), ("import", lines), live, (*follow, "--fresh")]

        def loads_that_warn(node):
            runs = {load: node.kvctl(*load) for load in resuming + replacing}
            check_equal([run.stderr for run in runs.values() if run.returncode != 0], [], "the errors")
            return [load for load, run in runs.items() if "warning: the node a found corrupt data at 20" in run.stderr]

        check_equal(loads_that_warn(a), [], "the warnings before the repair")
        a.wait_converged()
        repair(a)
        restart(a)
        check_equal(loads_that_warn(a), resuming, "the warnings after it")
        b.wait_converged()
        check_equal(loads_that_warn(b), resuming, "the warnings at the other member")


def scenario_no_overview_at_start_of_import(lab):
    """an import that could not ask its node before the first write warns"""
    node = lab.node("sole")
    lines = str(lab.path / "good.ndjson")
    node.ok("set", "marker", "1")
    node.ok("export", lines)
    node.ok("del", "marker")

    def drop_overviews(sender, server):
        for end, data in arrivals(sender, server):
            if end is sender and b"overview" in data and node.kvctl("get", "marker").returncode != 0:
                return
            (server if end is sender else sender).sendall(data)

    with relay(node.doors["client"], drop_overviews) as address:
        done = run_kvctl("-n", address, "--timeout", "1s", "import", lines)
    check_contains(done.stderr, f"could not check the node at {address}", "the warning")
    check_equal((done.returncode, node.ok("get", "marker")), (0, "1"), "the exit code, and the key")


def scenario_repair_while_following(lab):
    """an endless --follow fails at its end if its node was repaired after the full copy"""
    a, _ = lab.cluster("a", "b")
    with source() as redis:
        command = [BIN / "kvctl", "-n", a.doors["client"], "import", "--from-redis", redis.address, "--follow"]
        with subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True) as follower:
            try:
                check(any("following the changes" in line for line in follower.stderr), "the full copy ends")
                repair(a)
            finally:
                follower.terminate()
            check_contains(follower.stderr.read(), "has found corrupt data meanwhile", "the error")
    check_equal(follower.returncode, 7, "the exit code")


def scenario_repair_during_export(lab):
    """an export fails if its node is repaired meanwhile"""
    a, _ = lab.cluster("a", "b")
    with Resp(a) as redis:
        redis.ask_all([(b"SET", b"key %d" % i, b"x" * 4000) for i in range(1500)])
    a.wait_converged()
    command = [BIN / "kvctl", "-n", a.doors["client"], "export"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as export:
        export.stdout.readline()  # the full pipe stops the export
        repair(a)
        check_contains(export.communicate()[1], "has replaced its state", "the error")
    check(export.returncode != 0, "the export fails")
