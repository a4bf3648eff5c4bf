"""The procedures of docs/operate/strong-keys.md, run by their literal commands."""

import json

import manual
from follow_scenarios import client, source
from harness import check_contains, check_equal, count_up, eventually
from manual import section
from procedure_scenarios import run_once_possible
from recovery_scenarios import BACKUPS, empty_and_join, join
from resp_client import OK
from strong_scenarios import Client, add_rule, ask, ids_drawn_at, leader_first, strong_status


def commands(heading):
    return [command for command, _ in manual.transcript(section(heading))]


def voters(node):
    """name -> whether it is connected"""
    return {voter["name"]: voter["connected"] for voter in strong_status(node)["voters"]}


def check_is_strong(node):
    check_contains(ask(node, "MGET lock:id plain"), "strong key", f"a mixed request at {node.name}")


def scenario_endless_script(lab):
    """SCRIPT KILL at the leader stops a script that a follower has forwarded"""
    leader, follower, other = add_rule(lab.cluster("a", "b", "c"), "lock:")
    check_equal(ask(leader, "CONFIG SET lua-time-limit 100"), OK, "the time after which a script can be stopped")
    looping = Client(follower).begin("EVAL \"redis.call('GET', KEYS[1]) while true do end\" 1 lock:id")
    eventually(lambda: "SCRIPT KILL" in leader.kvctl("strong", "status").stdout, "the status of the leader names the remedy")
    (kill,) = commands("Stop an endless script")
    run_once_possible(other, kill, {"LEADER": leader.doors["client"]})
    check_contains(looping.reply(), "Script killed", "the reply to the script")
    check_equal(ask(other, "INCR lock:id"), 1, "the next strong request")


def scenario_backup_and_restore(lab):
    """backups of both kinds bring back strong keys but no rules, into a cluster with rules and into a new one"""
    old = lab.cluster("a", "b", "c")
    manual.replay(old[0], section("Name voters and add rules"))
    _, follower, other = leader_first(old)
    Client(follower).pipeline("INCRBY lock:id 41", "RPUSH lock:jobs x y", "SET lock:report holder EX 5000", "SET plain v")
    reads, values = ("GET lock:id", "LRANGE lock:jobs 0 -1", "GET lock:report"), [b"41", [b"x", b"y"], b"holder"]
    restore, add, restore_part = commands("Back up and restore strong keys")
    for kind, options in ("logical", []), ("files", ["--files"]):
        follower.ok("backup", lab.path / kind, *options)
        check_equal(ask(other, "DEL lock:id lock:jobs lock:report"), 3, "the deleted keys")
        check_contains(manual.run(follower, restore_part, {BACKUPS: lab.path / kind}), "restored 3 keys", f"the {kind} backup")
        check_equal(Client(other).pipeline(*reads), values, f"the keys of the {kind} backup")
    ask(other, "FLUSHALL")
    check_contains(manual.run(follower, restore, {BACKUPS: lab.path / "logical"}), "restored 4 keys", "a restore of both kinds of keys")
    check_is_strong(other)
    for node in old:
        node.stop()

    new = lab.cluster("x", "y", "z")
    for kind in "files", "logical":
        ask(new[0], "FLUSHALL")
        check_contains(manual.run(new[0], restore, {BACKUPS: lab.path / kind}), "restored 4 keys", f"the {kind} backup")
        check_equal(strong_status(new[0]), None, f"voters and rules of the {kind} backup")
    manual.run(new[0], add, {"a,b,c": "x,y,z"})
    check_equal(Client(new[2]).pipeline(*reads, "TTL plain"), [*values, -1], "the keys of the new cluster")
    check_equal(ask(new[1], "TTL lock:report") // 1000, 4, "the TTL of the lock, in thousands of seconds")
    check_is_strong(new[2])

    single = lab.node("single")
    add_rule([single], "lock:")
    said = manual.run(single, restore, {BACKUPS: lab.path / "logical"})
    check_contains(said, "the backup is of another cluster", "a restore into another cluster with rules")
    check_equal(Client(single).pipeline(*reads), values, "the keys of that cluster")
    check_is_strong(lab.node("joined", join=[single]))


def scenario_import(lab):
    """an import loads a file in which strong and ordinary keys alternate; --follow stops at a strong key, and resumes without the rule"""
    _, follower, other = add_rule(lab.cluster("a", "b", "c"), "lock:")
    values = {"string": "v", "counter": 7, "list": ["x", "y"], "hash": {"f": "v"}, "set": ["x"], "zset": [["m", 1]]}
    lines = [{"db": 0, "key": f"{prefix}{type_}{i}", "type": type_, "value": value}
             for i in range(20) for type_, value in values.items() for prefix in ("lock:", "")]
    (lab.path / "keys.ndjson").write_text("".join(json.dumps(line) + "\n" for line in lines))
    manual.replay(follower, section("Import strong keys"), {"keys.ndjson": lab.path / "keys.ndjson"})
    check_equal(Client(other).pipeline("INCR lock:counter19", "LRANGE lock:list0 0 -1"), [8, [b"x", b"y"]], "imported strong keys")
    follower.wait_converged()
    check_equal(ask(other, "DBSIZE"), len(lines), "the number of keys")

    with source() as redis:
        follow = ("import", "--from-redis", redis.address, "--follow", "--until-caught-up")
        client(redis.address).incr("lock:followed")
        follower.ok(*follow)
        client(redis.address).incr("lock:followed")
        check_contains(follower.fails(1, *follow), "--follow cannot change strong keys", "following a strong key")
        follower.ok("strong", "remove", "--prefix", "lock:")
        follower.ok(*follow)
    check_equal(ask(follower, "GET lock:followed"), b"2", "the followed key, without the rule")


def scenario_join_repair_and_replace(lab):
    """a node joins, voters are repaired, one is replaced and one loses its disk, and no ID is lost or repeated"""
    a, b, c = nodes = lab.cluster("a", "b", "c")
    leader, follower, other = add_rule(nodes, "lock:")
    with ids_drawn_at(other, key="lock:id"):
        d = lab.node("d", join=[a])
        check_is_strong(d)
        eventually(lambda: count_up(d) == 3, "d sees the others")
        (repair,) = commands("Join or repair a node with strong keys")
        run_once_possible(a, repair, {"NODE": follower.doors["client"]})
        eventually(lambda: follower.metrics()["starling_state_syncs_total"] and follower.is_ready(), "the voter has copied the state")
    name, forget = commands("Replace a voter")
    c.stop()
    leader_first([a, b, d])
    with ids_drawn_at(a, d, key="lock:id"):
        check_contains(a.fails(1, "forget", "c"), "is a voter", "forgetting a voter")
        manual.run(a, name)
        run_once_possible(a, forget)
    check_equal(voters(b), {"a": True, "b": True, "d": True}, "the new voters")

    last = ask(d, "INCR lock:id")
    empty_and_join(d, a)
    leader_first([a, b, d])
    check_equal(voters(a)["d"], False, "the empty node is a voter")
    for command in commands("A voter has lost its disk"):
        run_once_possible(a, command, {" c": " d"})
    a.kill()
    leader_first([b, d])
    check_equal(ask(d, "INCR lock:id"), last + 1, "the next ID, for which the new voter is needed")

    e = lab.node("e")
    ask(e, "SET lock:id 0")
    join(e, b)
    eventually(lambda: "has voters of strong keys" in b.ok("status", "--no-digest"), "b refuses a node that joins with data")
    check_equal(ask(b, "INCR lock:id"), last + 2, "the next ID after that")


def scenario_lost_majority(lab):
    """after --accept-loss the last voter serves; salvage saves the ordinary writes of a lost voter, and names its strong ones"""
    a, b, c = nodes = lab.cluster("a", "b", "c")
    add_rule(nodes, "lock:")
    check_equal(Client(c).pipeline("INCR lock:id", "SET lock:report holder EX 5000"), [1, OK], "the first writes")
    c.ok("partition")
    leader_first([a, b])
    check_equal(Client(a).pipeline("INCRBY lock:id 100", "SET plain kept"), [101, OK], "the writes that c lacks")
    a.stop()
    b.kill()
    c.ok("heal")
    accept, salvage = manual.transcript(section("A majority of the voters is lost"))
    manual.run_and_compare(c, *accept)
    check_equal(Client(c).pipeline("INCR lock:id", "SET lock:report other NX"), [2, None], "the strong keys of c")

    a.launch()
    eventually(lambda: a.is_live() and "salvage" in a.http("/readyz")[1], "a is refused")
    said = eventually(lambda: (done := manual.attempt(a, salvage[0], {"OLD-VOTER": a.doors["client"]})).returncode == 0 and done, "salvage")
    manual.check_output(said, salvage[1], salvage[0])
    check_equal(Client(c).pipeline("GET plain", "GET lock:id"), [b"kept", b"2"], "the keys after the salvage")
    for node in a, b:
        empty_and_join(node, c)
    c.ok("strong", "voters", "a", "b", "c", "--wait")
    check_equal(ask(a, "INCR lock:id"), 3, "the next ID, with three voters again")


def scenario_rolling_restart(lab):
    """all voters restart in turn, and no request at another node fails; a restart of all at once loses nothing"""
    nodes = add_rule(lab.cluster("a", "b", "c"), "lock:")
    for node in nodes:
        with ids_drawn_at(*(other for other in nodes if other is not node), key="lock:id"):
            node.restart()
            for command in commands("Restart or upgrade voters"):
                run_once_possible(node, command)
    last = ask(nodes[0], "INCR lock:id")
    for node in nodes:
        node.kill()
    for node in nodes:
        node.start()
    check_equal(ask(leader_first(nodes)[1], "INCR lock:id"), last + 1, "the next ID")
