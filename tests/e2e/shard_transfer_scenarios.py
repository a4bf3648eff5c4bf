"""Backups, imports and exports of a cluster with shards, and the command that starts a local one."""

import json
import re
import signal
import subprocess

from follow_scenarios import Follower, Writer, source
from harness import BIN, check, check_contains, check_equal, count_up, eventually, need_redis_py, read_ndjson, run_kvctl
from redis_contents import Door, check_same, contents
from servers import Redis
from shards import ShardedCluster, ask, key_in

LIBRARY = "#!lua name=answers\nredis.register_function('answer', function() return 42 end)"


def commands_of_all_types(count):
    for i in range(count):
        yield ["SET", f"text:{i}", i, "PXAT", 4_000_000_020_000]
        yield ["INCRBY", f"counter:{i}", i]
        yield ["RPUSH", f"list:{i}", "a", "b", "a"]
        yield ["HSET", f"hash:{i}", "field", i]
        yield ["ZADD", f"scores:{i}", i, "member"]
        yield ["XADD", f"stream:{i}", "1-1", "field", i]
        yield ["XGROUP", "CREATE", f"stream:{i}", "group", "0"]


def fill(cluster, count=40):
    for shard in cluster.shards:
        Door(shard.nodes[0].doors["resp"]).run(*commands_of_all_types(count))  # foreign keys get MOVED
    cluster.nodes[0].ok("--all-shards", "redis", "FUNCTION", "LOAD", LIBRARY)


def contents_of(cluster):
    for shard in cluster.shards:
        check_equal(ask(shard.nodes[0], "FCALL", "answer", 0), 42, f"the function at {shard.name}")
    return contents(*(shard.nodes[0].doors["resp"] for shard in cluster.shards))


def last_json(text):
    return json.loads(text.splitlines()[-1])


def scenario_restore_into_other_layouts(lab):
    """a backup of three shards is restored into two shards and into a plain node, and that of the plain node into shards"""
    three, backups = ShardedCluster(lab, 3), lab.path / "backups"
    fill(three)
    three.nodes[0].ok("--all-shards", "redis", "ACL", "SETUSER", "app", "on", ">secret", "~*", "+@all")
    expected = contents_of(three)
    check_equal(len(expected), 6 * 40 + 1, "keys and libraries")
    check_equal(last_json(three.nodes[1].ok("backup", backups, "-o", "json"))["shards"], 3, "shards in the manifest")
    check_equal(run_kvctl("backup", "verify", backups).stdout.count("valid"), 3, "verified files")

    two = ShardedCluster(lab, 2, prefix="two-")
    summary = last_json(two.nodes[1].ok("restore", backups, "-o", "json"))
    check_equal((summary["restored"], summary["users"]), (240, ["app"]), "the summary")
    check_same(contents_of(two), expected, "two shards")
    for node in two.nodes:
        check(b"app" in ask(node, "ACL", "USERS"), f"{node.name} lacks the user")
    check_equal(last_json(two.nodes[0].ok("restore", backups, "-o", "json"))["unchanged"], 240, "keys of a second restore")

    plain = lab.node("plain")
    plain.ok("restore", backups)
    check_same(contents(plain.doors["resp"]), expected, "a node without shards")
    plain.ok("backup", lab.path / "plain.backup")
    three.nodes[0].ok("--all-shards", "redis", "FLUSHALL")
    three.nodes[0].ok("restore", lab.path / "plain.backup")
    check_same(contents_of(three), expected, "shards, from a plain backup")


def scenario_manifests_are_complete(lab):
    """a dead shard leaves no manifest and prunes nothing; an incomplete manifest restores nothing; a file needs --this-shard"""
    cluster, backups = ShardedCluster(lab, 2), lab.path / "backups"
    first, second = cluster.nodes
    fill(cluster, 10)
    for _ in range(3):
        first.ok("backup", backups, "--keep", "2", "--full")
    manifests = sorted(backups.glob("*.manifest"))
    check_equal((len(manifests), len(list(backups.glob("*/*.backup")))), (2, 4), "manifests and backups after --keep 2")

    check_contains(first.fails(2, "backup", lab.path / "one.backup"), "--this-shard", "a file for two shards")
    first.ok("user", "set", "saver", "on", ">secret", "%R~*", "+dump", "+acl|list")
    first.ok("--user", "saver", "backup", lab.path / "one.backup", "--this-shard", env={"KVCTL_PASSWORD": "secret"})
    check_contains(second.kvctl("restore", lab.path / "one.backup").stderr, "with the slots 0-8191", "a restore of one shard")

    second.kill()
    check_contains(first.fails(4, "backup", backups, "--keep", "1", "--full"), "shard s2 is not saved", "a dead shard")
    check_equal(sorted(backups.glob("*.manifest")), manifests, "manifests after the failure")
    check_equal(run_kvctl("backup", "verify", backups).returncode, 0, "verification after the failure")

    orphan = max((backups / "s1").glob("*.backup"))
    whole = orphan.read_bytes()
    orphan.write_bytes(whole[:-1])
    check_equal(run_kvctl("backup", "verify", backups).returncode, 1, "verification of a file that no manifest names")
    orphan.write_bytes(whole)

    plain = lab.node("plain")
    head, of_first, of_second = manifests[-1].read_text().splitlines()
    for lines, problem in (([of_first], "no backup of the slots 8192-16383"), ([of_first, of_first, of_second], "two backups of the slots"),
                           ([of_first, "../" + of_second], "corrupt in line 3")):
        manifests[-1].write_text("\n".join([head, *lines]) + "\n")
        check_contains(plain.fails(1, "restore", backups), problem, "a restore")
        check_equal(run_kvctl("backup", "verify", backups).returncode, 1, f"verification with {problem}")
    check_equal(plain.export(), {}, "keys after the refused restores")


def scenario_keep_counts_complete_runs(lab):
    """a run that fails at one shard does not count for --keep at the other; backups from before the shards are named"""
    first, backups = ShardedCluster(lab, 2).nodes[0], lab.path / "backups"
    first.ok("backup", backups, "--this-shard")
    first.ok("backup", backups, "--full")
    (backups / "s2").rename(lab.path / "s2")
    (backups / "s2").touch()
    check_contains(first.fails(1, "backup", backups, "--full"), "shard s2 is not saved", "a file in place of the folder")
    (backups / "s2").unlink()
    (lab.path / "s2").rename(backups / "s2")
    check_contains(first.kvctl("backup", backups, "--full", "--keep", "2").stderr, "not the 1 backups directly in", "the note")
    check_equal(len(list(backups.glob("*.manifest"))), 2, "manifests")
    first.ok("backup", backups, "--full", "--keep", "2")
    check_equal(len(list(backups.glob("s1/*.backup"))), 2, "backups of s1, once that of the failed run is old")


def scenario_restore_of_a_lost_shard(lab):
    """a restore fails if it cannot ask a shard, and brings back no user or library that another shard has changed"""
    (kept, lost), backups = ShardedCluster(lab, 2).nodes, lab.path / "backups"

    def everywhere(*command):
        kept.ok("--all-shards", "redis", *command)

    ask(lost, "SET", "a", 1)
    for user in "former", "app":
        everywhere("ACL", "SETUSER", user, "on", ">old")
    everywhere("ACL", "SETUSER", "same", "on", "nopass")
    everywhere("FUNCTION", "LOAD", LIBRARY)
    kept.ok("backup", backups)
    everywhere("ACL", "DELUSER", "former")
    everywhere("ACL", "SETUSER", "app", "resetpass", ">new")
    everywhere("FUNCTION", "LOAD", "REPLACE", LIBRARY.replace("42", "43"))
    lost.kill()
    eventually(lambda: kept.kvctl("shard", "forget", "s2", "--force").returncode == 0, "s2 is forgotten")
    new = lab.node("new", "--shard", "s2", "--slots", "8192-16383", "--meet", kept.doors["peer"])
    for node in kept, new:
        eventually(lambda: node.kvctl("shard", "status").stdout.count("  ready") == 2, f"{node.name} reaches both shards")

    ask(kept, "ACL", "SETUSER", "default", "-restore")
    check_contains(new.fails(7, "restore", backups), "(shard s1); nothing was restored", "a shard that refuses")
    check_contains(new.fails(7, "restore", backups / "s2"), "cannot ask shard s1", "a shard that refuses to compare users")
    check_equal(ask(new, "DBSIZE"), 0, "keys after the refusals")
    ask(kept, "ACL", "SETUSER", "default", "+@all")
    for path in backups, backups / "s2":
        check_contains(new.kvctl("restore", path).stderr, "the user former was not restored", f"the restore of {path}")
        found = [ask(new, "GET", "a"), sorted(ask(new, "ACL", "USERS")), ask(new, "FUNCTION", "LIST")]
        check_equal(found, [b"1", [b"default", b"same"], []], "key, users and libraries")
    check_equal(last_json(new.ok("restore", backups / "s2", "--force", "-o", "json"))["users"], ["app", "former"], "users with --force")


def scenario_restore_of_a_second_lost_shard(lab):
    """a shard that was restored earlier is left out; a library that another shard has replaced under a new name stays away"""
    (first, second), backups = ShardedCluster(lab, 2).nodes, lab.path / "backups"

    def rebuild(lost, kept, shard, slots):
        lost.kill()
        eventually(lambda: kept.kvctl("shard", "forget", shard, "--force").returncode == 0, f"{shard} is forgotten")
        new = lab.node(f"new-{shard}", "--shard", shard, "--slots", slots, "--meet", kept.doors["peer"])
        for node in kept, new:
            eventually(lambda: node.kvctl("shard", "status").stdout.count("  ready") == 2, f"{node.name} reaches both shards")
        return new, new.kvctl("restore", backups).stderr

    ask(first, "SET", "b", 1)
    ask(second, "RPUSH", "a", "job")
    first.ok("--all-shards", "redis", "FUNCTION", "LOAD", LIBRARY)
    ask(second, "FUNCTION", "LOAD", LIBRARY.replace("answer", "local"))
    first.ok("backup", backups)
    first.ok("--all-shards", "redis", "FUNCTION", "DELETE", "answers")
    first.ok("--all-shards", "redis", "FUNCTION", "LOAD", LIBRARY.replace("answers", "successor"))
    second, notes = rebuild(second, first, "s2", "8192-16383")
    check_contains(notes, "the library answers was not restored", "a replaced library")
    check_contains(notes, "shard s1 lacks the library locals", "a library of one shard")
    check_equal([ask(second, "FCALL", "local", 0), ask(second, "LPOP", "a")], [42, b"job"], "the restored shard")
    ask(first, "DEL", "b")
    first.ok("restore", backups, "--keys", "b")
    check_equal(ask(first, "GET", "b"), b"1", "a key of the shard that was not lost")
    first, notes = rebuild(first, second, "s1", "0-8191")
    check_contains(notes, "shard s2 was restored before, and is left out", "the second loss")
    check_equal([ask(first, "GET", "b"), ask(second, "EXISTS", "a")], [b"1", 0], "the keys of both shards")
    check_contains(first.kvctl("restore", backups, "--dry-run").stderr, "warning: shard s2 was restored before", "a repeat")


def scenario_restore_beside_users_and_strong_keys(lab):
    """one shard with keys keeps the default user of all; --replace takes strong and ordinary keys together; --keep spares other clusters"""
    (first, second), backups = ShardedCluster(lab, 2).nodes, lab.path / "backups"
    first.ok("strong", "add", "--prefix", "{b}lock", "--voters", first.name, "--wait")
    Door(first.doors["resp"]).ok("SET {b}lock old", "SET {b}plain old")
    first.ok("backup", backups)
    Door(first.doors["resp"]).ok("SET {b}lock new", "SET {b}plain new")
    check_equal(last_json(second.ok("restore", backups, "--replace", "-o", "json"))["replaced"], 2, "replaced keys")
    check_equal([ask(first, "GET", key) for key in ("{b}lock", "{b}plain")], [b"old", b"old"], "their values")

    first.ok("user", "password", "default", stdin="secret\n")
    first.ok("backup", backups, env={"KVCTL_USER": "default", "KVCTL_PASSWORD": "secret"})
    target = ShardedCluster(lab, 2, flags=["--cluster", "other"], prefix="other-")
    target.ask("SET", "a", "in use")
    check(not last_json(target.nodes[0].ok("restore", backups, "-o", "json"))["needs_login"], "the restore has locked clients out")
    check_equal(target.ask("GET", "{b}plain"), b"old", "a key of the shard that was empty")
    target.nodes[0].ok("backup", backups, "--keep", "1")
    check_equal(len(list(backups.glob("*.manifest"))), 3, "manifests after --keep of another cluster")


def scenario_split_after_an_import(lab):
    """the resume point of --follow does not prevent a split; a SORT by keys of other shards is read from the source"""
    a = lab.node("a", "--shard", "s1", "--slots", "0-16383")
    b = lab.node("b", join=[a])
    with source() as redis:
        follow = ("import", "--from-redis", redis.address, "--follow", "--until-caught-up")
        Door(redis.address).ok("RPUSH ids 0 1 2", "MSET w_0 3 w_1 2 w_2 1")
        a.ok(*follow)
        a.ok("shard", "split", "s1", "--new", "s2", "--slots", "8192-16383", "--members", "b", "--yes")
        a.ok(*follow)
        Door(redis.address).ok(*(f"SORT ids BY w_*{suffix} STORE {{ids}}out{suffix}" for suffix in ("", "a", "b", "c")))
        a.ok(*follow)
        check_same(contents(a.doors["resp"], b.doors["resp"]), contents(redis.address), "after following")


def scenario_foreign_rows_are_not_restored(lab):
    """backups during a split hold rows of the other half, and each counts only for the slots of its own"""
    a = lab.node("a", "--shard", "s1", "--slots", "0-16383")
    b, c = (lab.node(name, join=[a]) for name in "bc")
    eventually(lambda: count_up(a) == 2, "a sees its members")
    stays, moves = key_in(range(8192)), key_in(range(8192, 16384))
    ask(a, "MSET", stays, "old", moves, "old")
    a.wait_converged()
    c.kill()  # so the split stays at its first step
    a.ok("shard", "split", "s1", "--new", "s2", "--slots", "8192-16383", "--members", "b", "--yes", "--no-wait")
    eventually(lambda: b.status()["shard"]["slots"] == "8192-16383", "b has the plan")
    for content in ([], ["--files"]):
        a.ok("backup", lab.path / f"backups{len(content)}", *content)
    for number, folder in enumerate(("backups0", "backups1")):
        plain = lab.node(f"plain{number}")
        plain.ok("restore", lab.path / folder / "s1")
        check_equal(set(plain.export()), {(0, stays)}, f"keys of the first half in {folder}")
        plain.ok("restore", lab.path / folder)
        check_equal(set(plain.export()), {(0, stays), (0, moves)}, f"keys of both halves in {folder}")


def scenario_every_kind_of_import(lab):
    """a server, a dump, an append-only file and an export reach the owners of their keys, and an export reads all shards"""
    cluster = ShardedCluster(lab, 3)
    node = cluster.nodes[2]
    with Redis("--appendonly", "yes", "--appendfsync", "always") as redis, Redis() as empty:
        Door(redis.address).ok(*commands_of_all_types(40), ["FUNCTION", "LOAD", LIBRARY], "MSET a 1 b 2 c 3", "DEL a b missing",
                               "SADD {s}1 x", "SUNIONSTORE {s}2 {s}1 {s}3", "SAVE")
        expected = contents(redis.address)
        for arguments in (["--from-redis", redis.address], [f"{redis.directory}/dump.rdb", "--journal", lab.path / "journal"],
                          [f"{redis.directory}/appendonlydir"]):
            node.ok("--all-shards", "redis", "FLUSHALL")
            node.ok("--all-shards", "redis", "FUNCTION", "FLUSH")
            summary = json.loads(node.ok("import", *arguments, "-o", "json"))
            check_equal((summary["keys"], summary["left_out"]), (len(expected) - 1, {}), f"the summary of {arguments}")
            check_same(contents_of(cluster), expected, f"after {arguments}")
        node.ok("export", "--to-redis", empty.address)
        check_same(contents(empty.address), expected, "exported to a Redis")
    exported = node.ok("export") + "\n"
    check_equal(len(read_ndjson(exported.splitlines())), len(expected) - 1, "exported keys")
    before = node.export()
    node.ok("--all-shards", "redis", "FLUSHALL")
    for repeated in (0, exported.count("\n")):
        summary = json.loads(node.ok("import", "-", "--session", "once", "--batch-lines", "50", "-o", "json", stdin=exported))
        check_equal(summary["repeated_lines"], repeated, "lines that had counted before")
        check_equal(node.export(), before, "after an import of the export")


def scenario_import_of_a_redis_cluster(lab):
    """three masters of a Redis Cluster move into two shards, by a copy and with --follow"""
    need_redis_py()
    from redis_cluster import RedisCluster

    cluster = ShardedCluster(lab, 2)
    with RedisCluster() as redis:
        masters = [node.address for node in redis.nodes]
        for address in masters:
            Door(address).run(*commands_of_all_types(20), ["FUNCTION", "LOAD", LIBRARY])
        cluster.nodes[0].ok("import", "--from-redis", redis.address)
        check_same(contents_of(cluster), contents(*masters), "after the copy")
        follower = Follower(lab, cluster.nodes[0], redis.address)
        follower.await_line("caught up")
        for address in masters:
            Door(address).run(*commands_of_all_types(30))
        follower.finish()
        check_same(contents_of(cluster), contents(*masters), "after following")


def scenario_follow_under_load(lab):
    """--follow of one busy Redis into three shards, with changes across shards and a kill: each change counts once"""
    cluster = ShardedCluster(lab, 3)
    with source() as redis:
        Door(redis.address).ok(["FUNCTION", "LOAD", LIBRARY], *(["SET", shard.key(), 1] for shard in cluster.shards))
        writer = Writer(redis.address)
        writer.start()
        try:
            follower = Follower(lab, cluster.nodes[0], redis.address)
            for shard in cluster.shards:
                follower.await_line(f"shard {shard.name}: copied")
            before = writer.writes
            eventually(lambda: writer.writes > before + 1000, "the source takes writes")
            follower.process.kill()
            follower.process.wait()
            follower = Follower(lab, cluster.nodes[1], redis.address)
            follower.await_line("resuming")
        finally:
            writer.stop()
        follower.await_line("caught up")
        subscriber = Door(cluster.nodes[2].doors["resp"])
        subscriber.ok("SUBSCRIBE news")
        Door(redis.address).ok("PUBLISH news first", "PUBLISH news second")
        check_equal([subscriber.read()[-1] for _ in range(2)], [b"first", b"second"], "messages, each once")
        follower.finish()
        check_same(contents_of(cluster), contents(redis.address), "after following")


def scenario_local_cluster(lab):
    """kvctl demo --shards starts shards that serve until Ctrl-C, and leaves nothing behind"""
    demo = subprocess.Popen([BIN / "kvctl", "demo", "--shards", "3", "--members", "2"], stdout=subprocess.PIPE, text=True,
                            stderr=subprocess.DEVNULL, env={"TMPDIR": str(lab.path)})
    with demo:
        try:
            listing = ""
            while "Ctrl-C" not in listing and (line := demo.stdout.readline()):
                listing += line
            addresses = re.findall(r"kvctl -n (\S+)", listing)
            check_equal(len(addresses), 6, f"nodes in {listing}")
            status = json.loads(run_kvctl("-n", addresses[-1], "shard", "status", "-o", "json").stdout)
            check_equal([(shard["slots"], len(shard["members"])) for shard in status["shards"]],
                        [("0-5460", 2), ("5461-10921", 2), ("10922-16383", 2)], "the shards")
        finally:
            demo.send_signal(signal.SIGINT)
    check_equal((demo.returncode, list(lab.path.iterdir())), (130, []), "exit code and files after Ctrl-C")
    check_equal(run_kvctl("demo", "--shards", "0").returncode, 2, "exit code without a shard")
