"""JSON documents on real nodes: merges, the disk, and the features around them."""

import concurrent.futures
import json

from harness import check, check_contains, check_equal, cut_off, eventually, need_redis_py
from notification_scenarios import Listener
from strong_scenarios import Client, add_rule, ask

OK = (b"+", b"OK")


def put(node, key, value, path="$"):
    check_equal(Client(node).ask(b"JSON.SET", key.encode(), path.encode(), json.dumps(value).encode()), OK, f"JSON.SET of {key}")


def document(node, key):
    return json.loads(ask(node, f"JSON.GET {key}"))


def cells(node, key):
    return len(json.loads(node.kvctl("explain", key, "-o", "json").stdout)["cells"])


def scenario_edits_of_three_nodes_are_kept(lab):
    """members, increments and inserts of three nodes survive a partition, a crash and a restart, and reach a new member"""
    nodes = a, b, c = lab.cluster("a", "b", "c")
    put(a, "d", {"count": 0, "log": [], "by": {}})
    a.wait_converged()

    def write(node):
        for i in range(100):
            Client(node).pipeline("JSON.NUMINCRBY d $.count 1", f"JSON.ARRAPPEND d $.log '[\"{node.name}\",{i}]'",
                                  f"JSON.SET d $.by.{node.name} {i}", *(["BGSAVE"] if i == 50 else []))

    with cut_off(c), concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(write, nodes))
    b.kill()
    b.start()
    a.wait_converged()
    c.restart()
    merged = document(a, "d")
    check_equal((merged["count"], merged["by"]), (300, {"a": 99, "b": 99, "c": 99}), "the sum and the members")
    for node in nodes:
        check_equal([i for name, i in merged["log"] if name == node.name], list(range(100)), f"the elements of {node.name}")
    for node in (b, c, lab.node("d", join=[a])):
        check_equal(ask(node, "JSON.GET d"), ask(a, "JSON.GET d"), f"the text at {node.name}")


def scenario_a_delete_leaves_nothing(lab):
    """edits inside a deleted subtree and a deleted key are invisible, and their cells go, also from documents on disk"""
    a, b = lab.cluster("a", "b")
    for key in ("part", "whole"):
        put(a, key, {"keep": 1, "sub": {f"m{i}": [i] for i in range(2000)}})
    a.wait_converged()
    with cut_off(b):
        check_equal(Client(a).pipeline("JSON.DEL part $.sub", "DEL whole"), [1, 1], "the deletes")
        for key in ("part", "whole"):
            Client(b).pipeline(f"JSON.ARRAPPEND {key} $.sub.* '{{\"x\":[1]}}'", f"JSON.NUMINCRBY {key} $.sub.m1[0] 1")
        a.restart("--no-preload")
    eventually(lambda: ask(b, "DBSIZE") == 1, "the delete arrives")
    for node in (a, b):
        check_equal(document(node, "part"), {"keep": 1}, f"the document at {node.name}")
        # the header, the root, its head, `keep`, and the size that each writer has added
        eventually(lambda n=node: (cells(n, "part"), cells(n, "whole")) == (6, 0), f"{node.name} has no orphans")
    a.wait_converged()


def scenario_large_values_are_removed_in_parts(lab):
    """a delete, a replacement and a merge patch remove more values than --command-memory holds, and leave no cell"""
    a, b = lab.cluster("a", "b", flags=("--command-memory", "8M", "--max-value", "256K"))
    put(a, "small", {"n": 1})
    for command in "JSON.DEL d $.v", "JSON.SET d $ {}", """JSON.MERGE d $ '{"v":null}'""":
        put(a, "d", {"n": 1, "v": {}})
        check_equal(ask(a, "EXPIRE d 1000"), 1, "EXPIRE")
        for part in range(8):
            put(a, "d", [0] * 5000, f"$.v.p{part}")
        check(ask(a, command) in (1, OK), f"{command} is refused")
        put(a, "d", 1, "$.n")
        a.wait_converged()
        for node in a, b:
            check_equal(document(node, "d"), {"n": 1}, f"the document after {command}")
            check_equal(cells(node, "d"), cells(node, "small") + 1, f"the cells after {command}, with that of the TTL")


def scenario_a_conflict_is_explained(lab):
    """the journal and kvctl why name the path, both values and the increments"""
    a, b = lab.cluster("a", "b")
    put(a, "d", {"n": 1, "users": [{}]})
    a.wait_converged()
    with cut_off(b):
        put(a, "d", {"city": "Oslo"}, "$.users[0].address")
        Client(a).pipeline("JSON.NUMINCRBY d $.n 5", "WAITAOF 1 0 0")
        put(b, "d", {"zip": 7}, "$.users[0].address")
    a.wait_converged()
    for node in (a, b):
        line, = json.loads(node.ok("conflicts", "d", "-o", "json"))["conflicts"]
        check_equal((line["path"], {line["lost"]["value"], line["won"]["value"]}),
                    ("$.users[0].address", {'{"city":"Oslo"}', '{"zip":7}'}), "the line of the journal")
        check_contains(line["sentence"], f"lost to {line['won']['value']} by", "JSON text without further quotes")
        check_contains(node.ok("why", "d", "$..address"), "neither had seen the other", "kvctl why")
    check_contains(b.ok("why", "d", ".n"), "$.n is 6, set to 1 by a", "the number")
    check_contains(str(ask(b, "CRDT.WHY d $.n")), "5 was added to it by a", "the increment")
    check_contains(b.kvctl("why", "d", "$.none").stdout, "has no value at", "a path without a match")
    check_contains(b.kvctl("why", "d", "$[").stderr, "position 3", "an invalid path")


def scenario_tiny_increments_of_a_huge_number_add_up(lab):
    """after a number has fallen from 1e18 to 0, an increment by 0.1 is exact and keeps a concurrent one"""
    a, b = lab.cluster("a", "b")
    Client(a).pipeline("JSON.SET d $ 1e18", "JSON.NUMINCRBY d $ -1e18", "WAIT 1 0")
    Client(b).pipeline("JSON.NUMINCRBY d $ 100", "WAIT 1 0")
    with cut_off(b):
        ask(b, "JSON.NUMINCRBY d $ 5000")
        check_equal(Client(a).pipeline("JSON.NUMINCRBY d $ -100", "JSON.NUMINCRBY d $ 0.1", "JSON.GET d")[-1], b"0.1", "the number at a")
    a.wait_converged()
    check_equal([document(node, "d") for node in (a, b)], [5000.1, 5000.1], "the sum")


def scenario_a_lost_document_is_recovered(lab):
    """kvctl lost prints the whole document that lost, and promote brings it back with the TTL"""
    a, b = lab.cluster("a", "b")
    lost = {"items": [{"id": i} for i in range(100)]}
    with cut_off(b):
        for node, value in ((a, lost), (b, {"other": [1]})):
            put(node, "same", lost)
            put(node, "d", value)
            Client(node).pipeline("EXPIRE d 1000", "WAITAOF 1 0 0")
    a.wait_converged()
    check_equal(json.loads(b.ok("lost", "d").splitlines()[1]), lost, "the document that lost")
    check_equal(ask(b, "CRDT.LOST same"), [], "the losers among equal documents")
    b.ok("promote", "d")
    a.wait_converged()
    for node in (a, b):
        check_equal((document(node, "d"), ask(node, "CRDT.LOST d"), ask(node, "TTL d") > 0), (lost, [], True), f"the key at {node.name}")


def cells_visited(node):
    for _ in range(2):  # the metrics are a copy, and the first new one may have been taken earlier
        commands = node.metrics()["starling_commands_total"]
        ask(node, "EXISTS none")
        eventually(lambda seen=commands: node.metrics()["starling_commands_total"] > seen, "the metrics are up to date")
    return node.metrics()["starling_cells_visited_total"]


def concurrent_writes(size):
    """For each case: the command that creates the key, the commands at a, and the later ones at b."""
    def create(value):
        return f"JSON.SET k $ '{json.dumps({'v': value, 'n': 0})}'"

    numbers, other = list(range(size)), ["JSON.NUMINCRBY k $.n 1"]
    elements = " ".join(map(str, numbers))
    return {
        "a replaced array": (create(numbers), ["JSON.SET k $.v []"], other),
        "deleted objects": (create({f"m{i}": {"x": i} for i in numbers}), ["JSON.DEL k $.v"], other),
        "a cleared array": (create(numbers), ["JSON.CLEAR k $.v"], other),
        "edits in a deleted array": (create(numbers), ["JSON.DEL k $.v"], ["JSON.SET k $.v[*] 1"]),
        "conflicts in all elements": (create(numbers), ["JSON.SET k $.v[*] 1"], ["JSON.SET k $.v[*] 2"]),
        "many writes against an array": (create(0), [f"JSON.SET k $.v {i}" for i in range(size // 20)], [f"JSON.SET k $.v '{numbers}'"]),
        "the first SETBIT": (f"SET k {'x' * 128 * size}", ["SETBIT k 0 1"], ["BITFIELD k INCRBY u8 8 1"]),
        "a set against a hash": (f"SADD k {elements}", [f"SREM k {elements}", "SADD k new"], ["DEL k", f"HSET k {elements} {elements}"]),
    }


def scenario_concurrent_entries_take_linear_work(lab):
    """both nodes merge concurrent writes of large values with a few visited cells for each element"""
    nodes = a, b = lab.cluster("a", "b")
    size, counts = 2000, []
    for name, (create, at_a, at_b) in concurrent_writes(size).items():
        Client(a).pipeline("DEL k", create)
        a.wait_converged()
        for node in nodes:
            ask(node, "SAVE")  # a removed cell stays in memory only if it has a row on disk
        with cut_off(b):
            for node, lines in ((a, at_a), (b, at_b)):
                errors = [reply for reply in Client(node).pipeline(*lines, "WAITAOF 1 0 0") if isinstance(reply, str)]
                check_equal(errors, [], f"the errors of {name}")
            before = [cells_visited(node) for node in nodes]
        a.wait_converged()
        counts.append(max(cells_visited(node) - count for node, count in zip(nodes, before)) / size)
        check(0 < counts[-1] < 25, f"{name}: {counts[-1]} cells for each element")
    return " ".join(f"{count:.1f}" for count in counts)


def scenario_edits_skip_deleted_arrays(lab):
    """an edit of each element does not pass the cells of a deleted array again for each one"""
    a = lab.node("a")
    put(a, "d", [list(range(500))] * 20)
    Client(a).pipeline("SAVE", "JSON.DEL d $[::2]")
    before = cells_visited(a)
    put(a, "d", 1, "$[*][*]")
    visited = cells_visited(a) - before
    check(5000 <= visited < 100_000, f"{visited} cells for 5000 elements")


def scenario_paths_of_conflicts_follow_inserts(lab):
    """the journal has the index that an element had when its conflict was found"""
    a, b = lab.cluster("a", "b")
    put(a, "d", [0, 0, 0])
    a.wait_converged()
    with cut_off(b):
        Client(a).pipeline("JSON.SET d $[1] 1", "JSON.ARRINSERT d $ 0 7 8", "JSON.SET d $[4] 1")
        put(b, "d", 2, "$[*]")
    a.wait_converged()
    lines = json.loads(b.ok("conflicts", "d", "-o", "json"))["conflicts"]
    check_equal(sorted(line["path"] for line in lines), ["$[1]", "$[4]"], "the paths")


def scenario_an_edit_logs_its_delta(lab):
    """a member of a document of 1 MB is set with less than 256 bytes of log"""
    a = lab.node("a")
    put(a, "d", {f"field{i}": "x" * 20 for i in range(30_000)})
    a.restart()
    client = Client(a)
    for i in range(100):
        check_equal(client(f"JSON.SET d $.field{i * 7} '\"new value\"'"), OK, "the edit")
    eventually(lambda: a.metrics()["starling_log_records_total"] >= 100, "the metrics show the writes")
    each = a.metrics()["starling_log_bytes_total"] / 100
    check(each < 256, f"an edit logs {each} bytes")
    return f"{each:.0f} bytes"


def scenario_transactions_scripts_users_and_events(lab):
    """documents in MULTI, WATCH and scripts, the category @json, and notifications at both nodes"""
    need_redis_py()
    a, b = lab.cluster("a", "b")
    listeners = [Listener(node.doors["resp"]) for node in (a, b)]
    for listener in listeners:
        listener.redis.config_set("notify-keyspace-events", "EA")
    client = Client(a)
    for line, here, there in (("JSON.SET d $ '{\"o\":{\"n\":1}}'", "json.set", "json.set"),
                              ("JSON.SET d $ '{\"o\":{\"n\":2}}'", "json.set", "json.set"),
                              ("JSON.NUMINCRBY d $.o.n 1", "json.numincrby", "json.set"),
                              ("JSON.SET d $.o []", "json.set", "json.set"),
                              ("JSON.SET d $.other 1", "json.set", "json.set"),
                              ("JSON.FORGET d $.o", "json.del", "json.del"),
                              ("JSON.DEL d", "json.del", "del")):
        client.pipeline(line, "WAIT 1 0")
        check_equal([listener.since() for listener in listeners],
                    [[(f"__keyevent@0__:{event}", "d")] for event in (here, there)], f"the events of {line}")

    replies = client.pipeline("MULTI", "JSON.SET d $ '{\"a\":[]}'", "JSON.ARRAPPEND d .a 1", "JSON.ARRINSERT d .a 5 2",
                              "JSON.ARRAPPEND d .a 3", "JSON.GET d", "EXEC")[-1]
    check_equal(replies[3:], [2, b'{"a":[1,3]}'], "a transaction sees its edits, and not the refused one")
    script = "redis.call('JSON.SET', KEYS[1], '$.b', ARGV[1]) return cjson.decode(redis.call('JSON.GET', KEYS[1])).b"
    check_equal(client.pipeline(f'EVAL "{script}" 1 d 7', "WAIT 1 0", "WATCH d")[0], 7, "a script")
    Client(b).pipeline("JSON.NUMINCRBY d .b 1", "WAIT 1 0")
    check(not isinstance(client.pipeline("MULTI", "JSON.DEL d", "EXEC")[-1], list), "WATCH notices the edit of another node")

    client.pipeline("ACL SETUSER reader on nopass %R~d* +@json", "AUTH reader x")
    check_equal(client("JSON.GET d .b"), b"8", "a read of the user")
    for line in ("JSON.SET d .b 1", "JSON.GET other", "JSON.DEBUG MEMORY other", "JSON.MGET d other .", "GET d"):
        check_contains(client(line), "NOPERM", line)


def scenario_strong_documents(lab):
    """three nodes that increment and pop a strong document get each number and each element once"""
    nodes = add_rule(lab.cluster("a", "b", "c"))
    put(nodes[1], "s:d", {"id": 0, "jobs": list(range(60))})
    with concurrent.futures.ThreadPoolExecutor() as pool:
        replies = list(pool.map(lambda node: Client(node).pipeline(*["JSON.NUMINCRBY s:d .id 1", "JSON.ARRPOP s:d .jobs 0"] * 20), nodes))
    check_equal(sorted(int(reply) for some in replies for reply in some[::2]), list(range(1, 61)), "the numbers")
    check_equal(sorted(int(reply) for some in replies for reply in some[1::2]), list(range(60)), "the elements")


def scenario_redis_py(lab):
    """the JSON interface of redis-py, with legacy paths and with JSONPath"""
    need_redis_py()
    import redis

    host, port = lab.node("a").doors["resp"].rsplit(":", 1)
    docs = redis.Redis(host, int(port), decode_responses=True).json()
    user = {"name": "Zoë", "age": 41, "on": False, "tags": ["a"], "home": {"name": "Oslo"}}
    for got, wanted in (
        (docs.set("u", ".", user), True), (docs.set("u", ".", 1, nx=True), None), (docs.get("u"), user),
        (docs.get("u", "$..name"), ["Zoë", "Oslo"]), (docs.get("u", ".age", ".on"), {".age": 41, ".on": False}),
        (docs.mget(["u", "none"], ".age"), [41, None]), (docs.type("u", "$.*"), ["string", "integer", "boolean", "array", "object"]),
        (docs.numincrby("u", ".age", 0.5), 41.5), (docs.numincrby("u", "$.age", 1), [42.5]), (docs.toggle("u", ".on"), True),
        (docs.strappend("u", "!", "$..name"), [5, 5]), (docs.strlen("u", ".name"), 5), (docs.objkeys("u", ".home"), ["name"]),
        (docs.objlen("u"), 5), (docs.arrappend("u", ".tags", "c", {"d": 1}), 3), (docs.arrinsert("u", "$.tags", 1, "b"), [4]),
        (docs.arrindex("u", ".tags", "c"), 2), (docs.arrpop("u", ".tags"), {"d": 1}), (docs.arrtrim("u", ".tags", 1, 5), 2),
        (docs.arrlen("u", "$.*"), [None, None, None, 2, None]), (docs.resp("u", ".tags"), ["[", "b", "c"]),
        (docs.clear("u", ".tags"), 1), (docs.debug("MEMORY", "u") > 0, True), (docs.delete("u", "$..name"), 2),
        (docs.pipeline().set("p", "$", [1]).get("p").execute(), [True, [1]]), (docs.forget("u"), 1), (docs.get("u"), None),
    ):
        check_equal(got, wanted, "a reply")
