"""The rules of docs/reference/merge-rules.md on real nodes that are cut off from each other, through every protocol."""

import re
import time

from harness import check, check_contains, check_equal, cut_off, eventually
from semantics_doors import Kvctl, NativeWrites, Resp
from semantics_table import TABLE, read_rows

PAIRS = {
    "RESP": (Resp, Resp),
    "kvctl": (Kvctl, Kvctl),
    "native": (NativeWrites, NativeWrites),
    "RESP on a, kvctl on b": (Resp, Kvctl),
    "kvctl on a, RESP on b": (Kvctl, Resp),
}


class Play:
    """Plays one row through one pair of doors, with its own keys."""

    def __init__(self, number, row, pair, doors):
        self.row, self.pair, self.doors, self.prefix = row, pair, doors, f"row{number}-{pair.partition(' ')[0]}"
        if " " in pair:
            self.prefix += "-mixed"

    def words_of(self, command):
        return [self.prefix + word[1:] if re.fullmatch(r"K\d?", word) else word for word in command.words]

    def run(self, side, node, step):
        door = self.doors[side]
        for command in self.row.commands(step):
            words = self.words_of(command)
            reply = door.ask(*words)
            if command.has_reply:
                expected = set(command.reply) if isinstance(reply, set) else command.reply
                check_equal(reply, expected, f"{self} {' '.join(words)} on {node.name}")
            else:
                check("refused" not in repr(reply), f"{self} {' '.join(words)} on {node.name}: {reply!r}")

    def check_why(self, side, node):
        if "why" in self.row.steps:
            said = self.doors[side].why(self.prefix)
            for part in self.row.steps["why"]:
                check_contains(said, part, f"{self} why on {node.name}")

    def check_siblings(self, side, node):
        if "siblings" in self.row.steps:
            siblings = self.doors[side].siblings(self.prefix)
            check_equal(siblings, self.row.number("siblings"), f"{self} siblings on {node.name}")

    def __str__(self):
        return f"'{self.row}' by {self.pair}:"


def plays(rows, nodes, pairs):
    """Combines each row with each pair of doors that knows all its commands. Rows of one database share its connections."""
    doors = {}

    def door(kind, node, db):
        if (kind, node.name, db) not in doors:
            doors[kind, node.name, db] = kind(node, db)
        return doors[kind, node.name, db]

    all_plays = []
    for number, row in enumerate(rows):
        db = row.number("db") or 0
        commands = [c for step in ("before", "a", "b", "both", "then b", "then both") for c in row.commands(step)]
        for pair, kinds in pairs.items():
            play = Play(number, row, pair, None)
            if all(kind.speaks(play.words_of(command), db) for kind in kinds for command in commands):
                play.doors = [door(kind, node, db) for kind, node in zip(kinds, nodes)]
                all_plays.append(play)
    return all_plays


def scenario_every_row_of_the_semantics(lab):
    """every row of the semantics, on two cut-off nodes, by RESP, by kvctl, by the native protocol, and by two of them"""
    rows = read_rows(TABLE.read_text())
    a, b = lab.cluster("a", "b", flags=("--expiry-wait", "0"))  # the table has deletes that cross writes of the other side
    playing = plays(rows, (a, b), PAIRS)
    check_equal({id(play.row) for play in playing}, {id(row) for row in rows}, "rows that some pair of doors can play")
    for play in playing:
        play.run(0, a, "before")
    a.wait_converged()
    with cut_off(a):
        eventually(lambda: b.status()["members"][0]["state"] != "up", "b notices that a is cut off")
        for play in playing:
            play.run(0, a, "a")
        expired = sum(len(keys.split()) for play in playing for keys in play.row.steps.get("a expires", []))
        eventually(lambda: a.metrics()["starling_expired_keys_total"] >= expired, f"a deletes {expired} expired keys")
        time.sleep(0.01)  # clocks count milliseconds
        for play in playing:
            play.run(1, b, "b")
    converge(a, b)
    for side, node in enumerate((a, b)):
        for play in playing:
            play.run(side, node, "both")
            play.check_why(side, node)
    for play in playing:
        play.run(1, b, "then b")
    converge(a, b)
    for side, node in enumerate((a, b)):
        for play in playing:
            play.run(side, node, "then both")
            play.check_siblings(side, node)
    return f"{len(rows)} rows, played {len(playing)} times"


def converge(*nodes):
    for node in nodes:
        eventually(
            lambda n=node: all(member["state"] == "up" for member in n.status()["members"]), f"{node.name} sees all"
        )
    for node in nodes:
        node.wait_converged()


def scenario_batches_are_visible_all_at_once(lab):
    """a batch is all or nothing, and visible all at once on the other node"""
    a, b = lab.cluster("a", "b")
    for i in range(1, 31):
        a.ok("batch", "-", stdin=f"set left {i}\nincr sum\nset-add even-more {i}\nset right {i}\n")
        answers = b.ok("batch", "-", stdin="get left\nget right\nget sum\n").splitlines()
        check(len(set(answers)) <= 1, f"b shows a part of a batch: {answers}")
    a.ok("set", "text", "abc")
    a.fails(8, "batch", "-", stdin="set left refused\nincr text\nset right refused\n")
    check_equal(a.ok("get", "left"), "30", "a batch of which one command is refused")
    a.wait_converged()
    check_equal([b.ok("get", k) for k in ("left", "right", "sum")], ["30"] * 3, "what b shows in the end")


def scenario_values_that_are_newer_than_a_deadline(lab):
    """a node that returns with deadlines that only it knew deletes no key or field that was written after them"""
    a, b = lab.cluster("a", "b")
    converge(a, b)
    b.stop()
    for command in ("SET text old PX 1000", "HSET hash field old", "HPEXPIRE hash 1000 FIELDS 1 field", "SET ended old PX 1000"):
        a.ok("redis", *command.split())
    a.stop()
    b.start()
    time.sleep(3.5)
    b.ok("set", "text", "new")
    b.ok("hset", "hash", "field", "new")
    a.start()
    converge(a, b)
    for node in (a, b):
        eventually(lambda n=node: "keys=2,expires=0" in n.ok("redis", "INFO", "keyspace"), f"{node.name} has no deadline left")
        check_equal([node.ok("get", "text"), node.ok("hgetall", "hash")], ["new", "field\nnew"], f"the values at {node.name}")


def scenario_three_sides_of_a_partition(lab):
    """three nodes, each cut off from the others: the writes of all are there afterwards"""
    nodes = lab.cluster("a", "b", "c")
    for node in nodes:
        node.ok("partition")
    for node in nodes:
        eventually(lambda n=node: all(m["state"] != "up" for m in n.status()["members"]), f"{node.name} is alone")
    for i, node in enumerate(nodes):
        node.ok("set-add", "names", node.name, "all")
        node.ok("incr", "visits", str(10**i))
        node.ok("hset", "by", node.name, "here")
        node.ok("mv", "draft", node.name)
    for node in nodes:
        node.ok("heal")
    converge(*nodes)
    for node in nodes:
        check_equal(node.ok("set-members", "names"), "a\nall\nb\nc", "names")
        check_equal(node.ok("get", "visits"), "111", "visits")
        check_equal(node.ok("hgetall", "by"), "a\nhere\nb\nhere\nc\nhere", "by")
        check_equal(node.ok("mv", "draft"), "a\nb\nc", "draft")
