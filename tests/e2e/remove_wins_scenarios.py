"""Remove-wins sets and disable-wins flags on real nodes. tests/semantics.txt has their merge rules."""

import json

from format_scenarios import cluster_of_format_1, disk_format
from harness import check, check_contains, check_equal, cut_off, eventually
from notification_scenarios import Listener, client as redis_client
from resp_client import OK
from servers import Redis
from strong_scenarios import Client, add_rule, ask

QUICK_CHECKPOINTS = ("--checkpoint-age", "100")


def cells(node, key):
    return [cell["kind"] for cell in json.loads(node.kvctl("explain", key, "-o", "json").stdout)["cells"]]


def scenario_kvctl_commands(lab):
    """kvctl writes and reads both types, also in a batch, and refuses keys of other types"""
    a = lab.node("a")
    check_equal([a.ok("rwset-add", "s", "b", "a", "c"), a.ok("rwset-rem", "s", "c", "d")], ["3", "1"], "the counts")
    check_equal([a.ok("rwset-has", "s", "a"), a.ok("rwset-size", "s"), a.ok("type", "s")], ["1", "2", "rwset"], "the set")
    check_equal([a.ok("rwset-members", "s"), a.ok("get", "s")], ["a\nb"] * 2, "the elements")
    check_equal(a.kvctl("rwset-has", "s", "c").returncode, 3, "the exit code for a removed element")
    answers = a.ok("batch", "-", stdin="dwflag f on\ndwflag f\ndwflag f off\ndwflag f\ndwflag f on\ntype f\n")
    check_equal(answers.split(), ["ok", "on", "ok", "off", "ok", "dwflag"], "a batch")
    check_equal(a.ok("get", "f"), "on", "get of a flag")
    check_contains(a.fails(8, "set-add", "s", "x"), "holds a rwset", "an ordinary add")
    check_contains(a.fails(8, "rwset-rem", "f", "x"), "holds a dwflag", "a remove from a flag")
    check_contains(a.fails(2, "dwflag", "f", "maybe"), "'on' or 'off'", "a third state")


def scenario_tombstones_go_once_stable(lab):
    """tombstones stay while a member is away, survive a crash, and then go with the adds that they mask"""
    nodes = a, b, c = lab.cluster("a", "b", "c", flags=QUICK_CHECKPOINTS)
    elements = [f"e{i}" for i in range(700)]
    a.ok("rwset-add", "s", *elements)
    a.wait_converged()
    with cut_off(c):
        c.ok("rwset-add", "s", *elements[:300])
        c.ok("dwflag", "f", "on")
        check_equal([a.ok("del", "s"), a.ok("dwflag", "f", "off")], ["1", "ok"], "the revocations")
        written = a.metrics()["starling_checkpoints_total"]
        eventually(lambda: a.ok("incr", "n") and a.metrics()["starling_checkpoints_total"] > written + 2, "checkpoints pass")
        check_equal(cells(a, "s"), ["remove"] * 700, "the tombstones while c is away")
        check_equal(ask(a, "DBSIZE"), 1, "tombstones are no keys")
        a.kill()
        a.start()
        eventually(lambda: cells(a, "s") == ["remove"] * 700, "the tombstones are there after a crash")
    a.wait_converged()
    for node in nodes:
        check_equal([node.ok("rwset-size", "s"), node.ok("dwflag", "f")], ["0", "off"], f"the values at {node.name}")
    eventually(lambda: not any({"add", "remove", "enable", "disable"} & {*cells(node, "s"), *cells(node, "f")} for node in nodes),
               "tombstones and masked adds are gone")
    check_equal([ask(node, "DBSIZE") for node in nodes], [1] * 3, "the keys that are left")
    a.ok("verify")


def scenario_copies_leave_masked_elements_out(lab):
    """export, import, backups, DUMP, COPY and RENAME keep type and TTL, and bring back no element that has lost"""
    a, b, c = lab.cluster("a", "b", "c")
    c.kill()  # so that no checkpoint deletes the tombstones
    large = {f"{i:0100}" for i in range(15_000)}
    Client(a).ask(b"CRDT.RWADD", b"large", *(element.encode() for element in large))
    a.ok("rwset-add", "small", "in")
    a.ok("dwflag", "on", "on")
    ask(a, "EXPIRE small 10000")
    with cut_off(b):
        for key in ("small", "large", "empty"):
            b.ok("rwset-add", key, "out")
            a.ok("rwset-rem", key, "out")
    a.wait_converged(absent=["c"])
    expected = {(0, "large"): ("rwset", large), (0, "small"): ("rwset", {"in"}), (0, "on"): ("dwflag", True)}
    check_equal(a.export(), expected, "the export")
    a.ok("export", lab.path / "export")
    a.ok("backup", lab.path / "records")
    a.ok("backup", lab.path / "files", "--files")
    for name, verb in (("export", "import"), ("records", "restore"), ("files", "restore")):
        copy = lab.node(f"of-{name}")
        copy.ok(verb, lab.path / name)
        check_equal(copy.export(), expected, f"the copy by {name}")
        check(ask(copy, "TTL small") > 0, f"the copy by {name} has the TTL")
    client = Client(a)
    for key in (b"small", b"on", b"empty"):
        check_equal(client.ask(b"RESTORE", b"restored " + key, b"99000", client.ask(b"DUMP", key)), OK, "RESTORE")
    client.pipeline("COPY small copied", "RENAME on renamed", "COPY empty none")
    check_equal(client.pipeline("CRDT.RWMEMBERS 'restored small'", "CRDT.RWMEMBERS copied"), [[b"in"]] * 2, "copies of the set")
    check_equal(client.pipeline("CRDT.DWGET 'restored on'", "CRDT.DWGET renamed", "CRDT.DWGET on"), [1, 1, 0], "copies of the flag")
    check_equal(client("EXISTS 'restored empty' none"), 0, "copies of a set whose elements are all masked")
    with Redis() as redis:
        said = json.loads(a.ok("export", "--to-redis", redis.address, "-o", "json"))
        check_equal((redis_client(redis.address).smembers("small"), list(said["left_out"])), ({b"in"}, ["flag"]), "the export to Redis")


def scenario_neighbours(lab):
    """both types work with MULTI, scripts, notifications, TTLs, the key browser and permissions"""
    a, b = lab.cluster("a", "b")
    listeners = [Listener(node.doors["resp"]) for node in (a, b)]
    for listener in listeners:
        listener.redis.config_set("notify-keyspace-events", "EA")
    client = Client(a)
    for line, events in (("CRDT.RWADD s x y", ["rwadd"]), ("CRDT.RWREM none x", []), ("CRDT.RWREM s x y", ["rwrem", "del"]),
                         ("CRDT.DWENABLE f", ["dwenable"]), ("CRDT.DWDISABLE f", ["dwdisable", "del"])):
        client(line)
        a.wait_converged()
        check_equal([[channel.rpartition(":")[2] for channel, _ in one.since()] for one in listeners], [events] * 2, line)
    replies = client.pipeline("MULTI", "CRDT.RWADD s x y", "CRDT.RWREM s x", "CRDT.RWCARD s", "DEL s", "CRDT.RWADD s x", "EXEC")
    check_equal(replies[-1], [2, 1, 1, 1, 1], "a transaction reads its own writes")
    script = "redis.call('CRDT.RWADD', KEYS[1], 'z') redis.call('CRDT.RWREM', KEYS[1], 'x') return redis.call('CRDT.RWMEMBERS', KEYS[1])"
    check_equal(client(f'EVAL "{script}" 1 s'), [b"z"], "a script")
    check_equal([(key["key"], key["type"]) for key in json.loads(a.http("/keys?db=0&match=*&cursor=0")[1])["keys"]],
                [("s", "rwset")], "the key browser")
    check_contains(a.http("/why?db=0&key=s")[1], "is out: removed by a", "the explanation of the web page")
    client.pipeline("CRDT.DWENABLE f", "PEXPIRE f 1", "PEXPIRE s 1")
    eventually(lambda: client.pipeline("CRDT.RWCARD s", "CRDT.DWGET f") == [0, 0], "both keys expire")
    client("ACL SETUSER revoker on >secret ~s +crdt.rwrem")
    login = {"env": {"KVCTL_PASSWORD": "secret"}}
    a.ok("--user", "revoker", "rwset-rem", "s", "x", **login)
    check_contains(a.fails(7, "--user", "revoker", "rwset-add", "s", "x", **login), "CRDT.RWADD", "an add without permission")
    check_contains(a.fails(7, "--user", "revoker", "rwset-rem", "t", "x", **login), "the key 't'", "another key")


def scenario_strong_keys(lab):
    """a strong key has these types, too, and its leader deletes the tombstones"""
    nodes = add_rule(lab.cluster("a", "b", "c", flags=QUICK_CHECKPOINTS))
    nodes[1].ok("rwset-add", "s:admins", "ada", "bob")
    check_equal(ask(nodes[2], "CRDT.RWREM s:admins bob"), 1, "a remove at another follower")
    check_equal([node.ok("rwset-members", "s:admins") for node in nodes], ["ada"] * 3, "the reads right after it")
    eventually(lambda: all(cells(node, "s:admins") == ["header", "add"] for node in nodes), "the tombstone is gone")


def scenario_first_write_raises_the_format(lab):
    """even a lone tombstone moves an upgraded cluster to disk format 4"""
    nodes = a, _ = cluster_of_format_1(lab, "a", "b")
    check_equal([a.ok("dwflag", "f"), disk_format(a)], ["off", 1], "a read leaves the format alone")
    a.ok("dwflag", "f", "off")
    eventually(lambda: [disk_format(node) for node in nodes] == [4, 4], "both nodes have format 4")
